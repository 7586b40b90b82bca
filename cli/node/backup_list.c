/* millrace backup list and backup prune. */
#include <errno.h>

#include "broker/features/backup/catalog.h"
#include "broker/features/backup/moment.h"
#include "cli/commands.h"
#include "cli/node/store_options.h"
#include "cli/output/table.h"
#include "proto/base/json.h"

static void entry_json(const struct moment *m, const struct catalog_entry *e, const char *time)
{
    struct buffer b = {0};
    json_open(&b, '{');
    json_key_text(&b, "time", slice_from_text(time));
    json_key_text(&b, "kind", m->is_backup ? SLICE("backup") : SLICE("restore point"));
    json_key_text(&b, "cluster", moment_cluster_id(m));
    json_key_known(&b, "history", m->is_backup ? e->history : -1);
    json_key_known(&b, "partitions", e->partitions);
    json_key_known(&b, "bytes", e->bytes);
    json_key_text(&b, "state",
                  slice_from_text(e->is_read ? catalog_state_name(e->state) : nullptr));
    json_end(&b);
}

static void entry_add(const struct moment *m, const struct catalog_entry *e, const char *time,
                      struct table *table)
{
    char size[24] = "-";
    if (e->bytes >= 0)
        bytes_text(e->bytes, size);
    table_add(table, "%s", time);
    table_add(table, "%s", m->is_backup ? "backup" : "restore point");
    table_add_text(table, moment_cluster_id(m));
    table_add_known(table, m->is_backup ? e->history : -1);
    table_add_known(table, e->partitions);
    table_add(table, "%s", size);
    table_add(table, "%s", e->is_read ? catalog_state_name(e->state) : "-");
}

static void unfinished_tell(const struct moment *m)
{
    char size[24];
    int64_t bytes = 0;
    if (m->is_backup) {
        FOR_EACH (o, m->all.list.items, m->all.list.count)
            bytes += o->index > stored_newest_point(&m->all)->index ? o->bytes : 0;
    }
    bytes_text(bytes, size);
    if (bytes > 0)
        say(STATUS_DONE, "an unfinished backup has %s. The next `backup create` goes on from there",
            size);
}

/* Restore points are many, and change all the time, so they are not read. Nor are backups, if there
 * is no folder for temporary files. `table` NULL: JSON. */
static int cluster_list(struct moment *m, struct table *table)
{
    struct catalog catalog = {.stored = &m->stored, .all = &m->all, .scratch = m->scratch};
    bool reads = m->is_backup && (m->scratch[0] != '\0' || scratch_make(nullptr, m->scratch) == 0);
    int err = 0;
    catalog_fill(&catalog);
    FOR_EACH (e, catalog.list.items, catalog.list.count) {
        char time[32];
        time_text(e->point->written_ms, time);
        if (err == 0 && reads)
            err = catalog_read(&catalog, e);
        if (table == nullptr)
            entry_json(m, e, time);
        else
            entry_add(m, e, time, table);
    }
    unfinished_tell(m);
    catalog_deinit(&catalog);
    return err;
}

int run_backup_list(struct cluster *c, const struct args *a)
{
    struct table table = {.heads = "TIME|KIND|CLUSTER|>HISTORY|>PARTITIONS|>SIZE|STATE"};
    struct moment m = {.takes_any_cluster = true};
    struct config config;
    int rc = store_config_read(&config, a) ?: moment_find(&m, &config, a->words.items[0]);
    FOR_EACH (folder, m.clusters.list.items, m.clusters.list.count)
        rc = rc ?: moment_enter(&m, folder->text) ?: cluster_list(&m, c->json ? nullptr : &table);
    if (table.cells.count > 0)
        table_print(&table);
    moment_deinit(&m);
    config_deinit(&config);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int pruning_read(struct catalog_pruning *how, const struct args *a)
{
    *how = (struct catalog_pruning){.dry_run = arg(a, "dry-run") != nullptr, .tells = true};
    if (arg(a, "keep") == nullptr && arg(a, "delete") == nullptr)
        return say(STATUS_USAGE, "give --keep COUNT, or --delete TIME");
    return arg_number(a, "keep", 1, INT32_MAX, &how->keep)
               ?: store_time_read(a, "delete", &how->delete_ms);
}

int run_backup_prune(struct cluster *c, const struct args *a)
{
    struct catalog_pruning how;
    struct moment m = {.choice.cluster_id = arg(a, "cluster")};
    struct config config;
    (void)c;
    int rc = store_config_read(&config, a) ?: pruning_read(&how, a);
    if (rc == 0)
        rc = moment_find(&m, &config, a->words.items[0]);
    if (rc == 0 && !m.is_backup)
        rc = say(STATUS_REFUSED, "this is the store of a tier, whose brokers delete what is old");
    if (rc == 0)
        rc = scratch_make(nullptr, m.scratch) ?: catalog_prune(&m.stored, m.scratch, &how);
    moment_deinit(&m);
    config_deinit(&config);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
