/* Reads the options of kafka-storage, and leaves the first users in the node's folder. */
#include "cli/node/storage_command.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/core/access/users/first_users.h"
#include "broker/core/access/users/users_file.h"
#include "broker/node_data.h"
#include "cli/node/folder_owner.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"

constexpr int EXIT_USAGE = 2;

static const char LETTERS[] = "c:S:gt:r:f:sNI:";
static const struct option OPTIONS[] = {{"config", required_argument, nullptr, 'c'},
                                        {"add-scram", required_argument, nullptr, 'S'},
                                        {"ignore-formatted", no_argument, nullptr, 'g'},
                                        {0}};

struct format {
    const char *file;
    struct buffer users; /* as in create.users */
    bool ignores_formatted;
};

bool storage_command_is(const char *program)
{
    const char *name = basename(program);
    return strcmp(name, "kafka-storage") == 0 || strcmp(name, "kafka-storage.sh") == 0;
}

static int refuse(int status, const char *text, const char *detail)
{
    fprintf(stderr, "kafka-storage: %s%s\n", text, detail);
    return status;
}

static int folder_enter(const char *file, char dir[FS_PATH_MAX])
{
    struct config c;
    config_init(&c);
    log_set_level(LOG_LEVEL_ERROR);
    int rc = config_read_file(&c, file);
    if (rc == 0)
        rc = config_read_environment(&c, environ);
    if (rc == 0)
        rc = config_apply(&c);
    if (rc == 0)
        rc = config_quorum_dir(&c, dir, FS_PATH_MAX);
    if (rc == 0)
        rc = folder_owner_enter(&c);
    config_deinit(&c);
    return rc;
}

static int add_users(const struct format *f, struct arena *arena)
{
    char quorum[FS_PATH_MAX], dir[FS_PATH_MAX];
    struct image_user *users;
    int32_t count;
    const char *right = first_users_read(buffer_slice(&f->users), arena, &users, &count);
    if (right != nullptr)
        return refuse(EXIT_USAGE, "--add-scram needs ", right);
    if (f->file == nullptr)
        return refuse(EXIT_USAGE, "--add-scram needs ", "--config with the node's file");
    if (folder_enter(f->file, quorum) != 0)
        return EXIT_FAILURE;
    fs_folder_of(quorum, dir);
    if (access(quorum, F_OK) == 0)
        return refuse(f->ignores_formatted ? EXIT_SUCCESS : EXIT_FAILURE,
                      "no user was added, because a node has already run in ", dir);
    if (node_data_make_dirs(dir) != 0)
        return EXIT_FAILURE;
    umask(077);
    if (users_file_write(quorum, users, count) != 0)
        return EXIT_FAILURE;
    printf("The first users are in %s. All voters need the same ones.\n", dir);
    return EXIT_SUCCESS;
}

static int run_format(int argc, char **argv)
{
    struct format f = {0};
    struct arena arena;
    int option, status = EXIT_SUCCESS;
    opterr = 0;
    while ((option = getopt_long(argc, argv, LETTERS, OPTIONS, nullptr)) != -1) {
        if (option == 'c')
            f.file = optarg;
        else if (option == 'g')
            f.ignores_formatted = true;
        else if (option == 'S')
            buffer_printf(&f.users, "%s%s", f.users.size > 0 ? "," : "", optarg);
        else if (option == '?' && optopt == 'S')
            status = refuse(EXIT_USAGE, "--add-scram needs ", "a value");
        else if (option == '?' && optopt == 0) /* what stands behind "=" may be a password */
            fprintf(stderr, "kafka-storage: %.*s has no effect here\n",
                    (int)strcspn(argv[optind - 1], "="), argv[optind - 1]);
        else
            fprintf(stderr, "kafka-storage: -%c has no effect here\n",
                    option == '?' ? optopt : option);
    }
    arena_init(&arena, 0);
    if (status == EXIT_SUCCESS && f.users.size > 0)
        status = add_users(&f, &arena);
    else if (status == EXIT_SUCCESS)
        puts("Nothing is to be formatted: the broker makes its folders itself.");
    folder_owner_leave();
    arena_deinit(&arena);
    buffer_deinit(&f.users);
    return status;
}

int storage_command(int argc, char **argv)
{
    const char *verb = argc > 1 ? argv[1] : "";
    char id[UUID_TEXT_SIZE];
    if (strcmp(verb, "format") == 0)
        return run_format(argc - 1, argv + 1);
    if (strcmp(verb, "random-uuid") != 0)
        return refuse(EXIT_USAGE, "use ", "random-uuid or format");
    do
        uuid_to_text(rng_system_uuid(), id);
    while (*id == '-'); /* it would look like an option */
    puts(id);
    return EXIT_SUCCESS;
}
