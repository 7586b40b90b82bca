/* millrace backup, restore and tier verify. The work is done in broker/features/backup/. */
#include <sys/stat.h>

#include "broker/core/requests/descriptors.h"
#include "broker/features/backup/backup.h"
#include "broker/features/backup/from_store.h"
#include "broker/features/backup/moment.h"
#include "broker/features/backup/tier_verify.h"
#include "broker/features/backup/verify.h"
#include "broker/node.h"
#include "cli/commands.h"
#include "cli/node/folder_owner.h"
#include "cli/node/knock.h"
#include "cli/node/node_file.h"
#include "cli/node/store_options.h"
#include "cli/output/table.h"
#include "proto/base/json.h"
#include "proto/base/logging.h"
#include "proto/text/names.h"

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

/* The backup of one node has none of the choices of a store. */
static int refuse_store_options(const struct args *a, const char *dir)
{
    static const char *const NAMES[] = {"at",    "dry-run",      "accept-loss", "nodes",
                                        "owner", "store-config", "store-lost"};
    FOR_EACH (name, NAMES, ARRAY_COUNT(NAMES))
        if (arg(a, *name) != NULL)
            return say(STATUS_USAGE,
                       "--%s needs what `millrace backup create` wrote, and %s does not have that",
                       *name, dir);
    return STATUS_DONE;
}

int run_backup_verify(struct cluster *c, const struct args *a)
{
    struct restore_options restore = {.dir = a->words.items[0], .dry_run = true};
    struct config config;
    (void)c;
    prepare();
    if (!from_store_is_url(restore.dir))
        return (refuse_store_options(a, restore.dir) ?: verify_run(restore.dir)) == 0
                   ? EXIT_SUCCESS
                   : EXIT_FAILURE;
    int rc = store_config_read(&config, a) ?: restore_choice_read(&restore.choice, a);
    if (rc == 0)
        rc = from_store_run(&config, &restore);
    config_deinit(&config);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static void points_print(const struct moment *m, bool json)
{
    struct table table = {.heads = "TIME|KIND"};
    const char *kind = m->is_backup ? "backup" : "restore point";
    FOR_EACH (o, m->all.list.items, m->all.list.count) {
        struct buffer b = {0};
        char time[32];
        time_text(o->written_ms, time);
        if (!o->is_tail && json) {
            json_open(&b, '{');
            json_key_text(&b, "time", slice_from_text(time));
            json_key_text(&b, "kind", slice_from_text(kind));
            json_end(&b);
        } else if (!o->is_tail) {
            table_add(&table, "%s", time);
            table_add(&table, "%s", kind);
        }
    }
    if (!json)
        table_print(&table);
}

int run_backup_list(struct cluster *c, const struct args *a)
{
    struct moment m = {0};
    struct config config;
    int rc = store_config_read(&config, a) ?: moment_find(&m, &config, a->words.items[0]);
    if (rc == 0)
        points_print(&m, c->json);
    moment_deinit(&m);
    config_deinit(&config);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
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

static int nodes_read(struct restore_options *o, const char *list)
{
    struct slice rest = slice_from_text(list), word;
    while (names_next(&rest, &word)) {
        char text[24];
        int32_t id;
        snprintf(text, sizeof(text), SLICE_FMT, SLICE_ARG(word));
        if (word_number(text, INT32_MAX, "node id", &id) != STATUS_DONE)
            return STATUS_USAGE;
        vec_push(&o->nodes, id);
    }
    return STATUS_DONE;
}

static int restore_from_store(const struct config *c, struct restore_options *o,
                              const struct args *a)
{
    struct config store;
    const char *id = config_text(c, CONFIG_CLUSTER_ID);
    int rc = restore_choice_read(&o->choice, a);
    o->choice.cluster_id = id != NULL && *id != '\0' ? id : NULL;
    if (rc == 0 && arg(a, "nodes") != NULL)
        rc = nodes_read(o, arg(a, "nodes"));
    if (rc == 0 && o->nodes.count > 1 && arg(a, "at") != NULL && arg(a, "at")[0] == '-')
        rc = say(STATUS_USAGE,
                 "--at %s would be another time on each of --nodes. Name one from `millrace backup "
                 "list`",
                 arg(a, "at"));
    if (rc == 0 && arg(a, "store-config") != NULL) {
        rc = store_config_read(&store, a);
        o->store = &store;
    }
    if (rc == 0)
        rc = from_store_run(c, o);
    if (o->store != NULL)
        config_deinit(&store);
    o->store = NULL;
    vec_deinit(&o->nodes);
    return rc;
}

int run_restore(struct cluster *c, const struct args *a)
{
    struct restore_options restore = {.take_over = take_over,
                                      .answers = knock_is_answered,
                                      .takes_store = arg(a, "take-store") != NULL,
                                      .dir = a->words.items[1],
                                      .dry_run = arg(a, "dry-run") != NULL,
                                      .accepts_loss = arg(a, "accept-loss") != NULL,
                                      .store_is_lost = arg(a, "store-lost") != NULL,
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
    bool is_url = from_store_is_url(restore.dir);
    if (rc == 0 && !restore.dry_run)
        rc = folder_owner_enter(&config);
    if (rc == 0 && is_url)
        rc = restore_from_store(&config, &restore, a);
    else if (rc == 0)
        rc = refuse_store_options(a, restore.dir) ?: restore_run(&config, &restore);
    folder_owner_leave();
    config_deinit(&config);
    vec_deinit(&restore.with);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
