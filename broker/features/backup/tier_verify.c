/* Checks the objects that the node's metadata names. Then it rehearses a restore. */
#include "broker/features/backup/tier_verify.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "broker/features/backup/from_store.h"
#include "broker/features/backup/heads.h"
#include "broker/features/backup/places.h"
#include "coord/quorum/quorum.h"
#include "proto/text/progress.h"

constexpr int TRIES = 5;

/* The cluster runs, and may delete a point while it is checked. */
static int check_point(struct heads *w, const struct config *c, const struct point_file *file)
{
    struct restore_objects all = {0};
    struct restore_options options = {.dir = w->stored->url, .dry_run = true};
    options.choice.cluster_id = file->cluster_id;
    options.choice.owner = restore_points_owner(slice_from_text(file->store_id));
    options.checks_tails_only = true;
    options.reads_nothing = !w->reads_all;
    int err = 0;
    for (int64_t i = 0, index = -1; i < TRIES && (i == 0 || err != 0); i++) {
        int listed = stored_list_points(w->stored, &all);
        restore_points_keep_own(&all, options.choice.owner);
        const struct restore_object *point = stored_newest_point(&all);
        if (listed == 0 && point == nullptr)
            printf("The store has no restore point.\n");
        if (listed != 0 || point == nullptr || point->index == index) {
            err = listed != 0 ? listed : err;
            break;
        }
        if (i > 0)
            printf("There is a newer restore point now.\n");
        index = point->index;
        err = from_store_run(c, &options);
    }
    vec_deinit(&all.list);
    return err;
}

static int verify_in(struct heads *w, const struct config *c, const char *path)
{
    char quorum[FS_PATH_MAX];
    struct point_file file = {0};
    int err = place_report(config_quorum_dir(c, quorum, sizeof(quorum)), "use", "log.dirs");
    if (err == 0)
        err = quorum_backup(quorum, path);
    if (err == 0 && (err = point_file_read(path, true, &file)) != 0)
        fprintf(stderr, "millrace: %s\n", file.reason);
    tier_prefix(slice_from_text(file.cluster_id), w->stored->prefix);
    if (err == 0)
        err = stored_list_objects(w->stored, file.logs.items, file.logs.count);
    for (size_t i = 0; err == 0 && i < file.logs.count; i++) {
        const struct point_log *log = &file.logs.items[i];
        progress_show((int64_t)i, (int64_t)file.logs.count, "%s-%d", log->topic, log->partition);
        if (log->tiered || log->head.size > 0)
            err = heads_check(w, log);
    }
    progress_clear();
    point_file_deinit(&file);
    if (err != 0)
        return err;
    printf("%s %" PRId64 " objects of %" PRId64 " partitions, %.1f MB: %" PRId64
           " are missing or damaged.\n",
           w->reads_all ? "Read" : "Looked for", w->objects, w->partitions, (double)w->bytes / 1e6,
           w->faults);
    if (w->unnamed > 0)
        printf("%" PRId64 " more are not in the metadata: they are new, or wait to be deleted.\n",
               w->unnamed);
    return check_point(w, c, &file);
}

int tier_verify_run(const struct config *c, bool reads_all)
{
    char dir[SCRATCH_SIZE], path[FS_PATH_MAX];
    struct stored stored = {0};
    struct heads w = {.stored = &stored, .reads_all = reads_all};
    int err = scratch_make(nullptr, dir);
    snprintf(path, sizeof(path), "%s/" BACKUP_METADATA, dir);
    if (err == 0)
        err = stored_open(&stored, c);
    if (err == 0)
        err = verify_in(&w, c, path);
    scratch_remove(dir);
    stored_close(&stored);
    return err == 0 && w.faults > 0 ? -EBADMSG : err;
}
