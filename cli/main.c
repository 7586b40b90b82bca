/* The program's entry. cli/commands.c has the table of its commands. */
#include <openssl/crypto.h>
#include <sys/stat.h>

#include "broker/core/config/config_foreign.h"
#include "cli/cli.h"
#include "cli/kafka_tools/kafka_names.h"
#include "cli/node/storage_command.h"
#include "cli/records/job.h"
#include "coord/database/mapped_files.h"
#include "coord/database/query.h"
#include "proto/base/check.h"
#include "proto/base/log_format.h"
#include "proto/base/logging.h"

int main(int argc, char **argv)
{
    /* A command may end while another thread still uses OpenSSL, so exit() must not free it. */
    CHECK(OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr) == 1);
    /* Whatever a library or a command creates, other users cannot read it. */
    mode_t callers = umask(0);
    umask(callers | S_IWGRP | S_IRWXO);
    job_set_umask(callers);
    mapped_files_allocate();
    if (argc == 2 && strcmp(argv[0], QUERY_PROGRAM) == 0)
        query_serve(argv[1], config_may_be_secret);
    if (argc > 0 && storage_command_is(argv[0]))
        return storage_command(argc, argv);
    if (argc > 0 && kafka_names_know(argv[0]))
        return kafka_names_run(argc, argv);
    log_detect_journal();
    return cli_run(argc, argv);
}
