/* millrace backup, restore and tier verify. The work is done in broker/features/backup/. */
#include <sys/stat.h>

#include "broker/core/requests/descriptors.h"
#include "broker/features/backup/backup.h"
#include "broker/features/backup/from_store.h"
#include "broker/features/backup/tier_verify.h"
#include "broker/features/backup/verify.h"
#include "broker/node.h"
#include "cli/commands.h"
#include "cli/node/folder_owner.h"
#include "cli/node/knock.h"
#include "cli/node/node_file.h"
#include "proto/base/logging.h"

static void prepare(void)
{
    log_set_level(LOG_LEVEL_ERROR);
    descriptors_raise(); /* all segments of a partition are open at once */
}

int run_backup(struct cluster *c, const struct args *a)
{
    struct config config;
    (void)c;
    umask(077); /* the folder may exist already, and be open to all */
    prepare();
    int rc = node_file_read(&config, a);
    if (rc == 0)
        rc = backup_run(&config, a->words.items[1], arg(a, "link-dest"));
    config_deinit(&config);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

int run_backup_verify(struct cluster *c, const struct args *a)
{
    (void)c;
    prepare();
    return verify_run(a->words.items[0]) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

int run_tier_verify(struct cluster *c, const struct args *a)
{
    struct config config;
    (void)c;
    prepare();
    int rc = node_file_read(&config, a);
    if (rc == 0)
        rc = tier_verify_run(&config, arg(a, "read") != NULL);
    config_deinit(&config);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int take_over(const struct config *c, const char *file)
{
    struct node *n = mem_zalloc(sizeof(*n));
    n->config = *c;
    int rc = node_restore(n, file);
    free(n);
    return rc;
}

int run_restore(struct cluster *c, const struct args *a)
{
    struct restore_options restore = {.take_over = take_over,
                                      .answers = knock_is_answered,
                                      .takes_store = arg(a, "take-store") != NULL,
                                      .dir = a->words.items[1],
                                      .first = arg(a, "first"),
                                      .uncut = arg(a, "uncut") != NULL,
                                      .uncut_compacted = arg(a, "uncut-compacted") != NULL,
                                      .read_only = arg(a, "read-only") != NULL,
                                      .skip_damaged = arg(a, "skip-damaged") != NULL};
    struct config config;
    const char *other;
    (void)c;
    if (restore.read_only && restore.takes_store)
        return say(STATUS_USAGE, "use either --read-only or --take-store");
    for (size_t at = 0; (other = arg_next(a, "with", &at)) != NULL;)
        vec_push(&restore.with, other);
    prepare();
    int rc = node_file_read(&config, a);
    if (rc == 0)
        rc = folder_owner_enter(&config);
    if (rc == 0)
        rc = (from_store_is_url(restore.dir) ? from_store_run : restore_run)(&config, &restore);
    folder_owner_leave();
    config_deinit(&config);
    vec_deinit(&restore.with);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
