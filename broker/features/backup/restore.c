/* During the whole restore, each log folder has the file FOLDER_RESTORING. A node does not start
 * while that file exists. */
#include "broker/features/backup/restore.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/features/backup/cut.h"
#include "broker/features/backup/former.h"
#include "broker/features/backup/newer.h"
#include "broker/features/backup/places.h"
#include "broker/features/backup/rebuild.h"
#include "broker/features/backup/tally.h"
#include "broker/features/backup/verify.h"
#include "coord/database/point_file.h"
#include "proto/text/progress.h"
#include "replication/copy/log_copy.h"

struct restoring {
    const struct restore_options *options;
    struct places places;
    struct backup_file own, first;
    char own_path[FS_PATH_MAX], first_path[FS_PATH_MAX];
    char joined_path[FS_PATH_MAX]; /* a copy of first_path joined with the others; "": none */
    int damages;
    bool read_only;
    bool lacks_store; /* there are tiered topics, but the node's file names no store */
    struct tally tally;
    struct stored stored;
    struct point_file heads; /* of `first` */
    struct map tiered;       /* struct piece_key -> its struct point_log */
};

/* --- Before anything is written --- */

/* `backup` is a folder, or its metadata's file. */
static int read_file(const char *backup, char path[FS_PATH_MAX], struct backup_file *out)
{
    struct stat status;
    bool is_dir = stat(backup, &status) == 0 && S_ISDIR(status.st_mode);
    snprintf(path, FS_PATH_MAX, "%s%s", backup, is_dir ? "/" BACKUP_METADATA : "");
    return backup_file_read(path, out);
}

static int bear_damage(struct restoring *r, int err)
{
    if (err != -EBADMSG)
        return err;
    r->damages++;
    if (r->options->skip_damaged)
        return 0;
    fprintf(stderr, "millrace: use another backup, or add --accept damaged to restore the rest\n");
    return err;
}

static int read_files(struct restoring *r)
{
    const char *first = r->options->first != nullptr ? r->options->first : r->options->dir;
    snprintf(r->own_path, FS_PATH_MAX, "%s/" BACKUP_METADATA, r->options->dir);
    int err = backup_file_read(r->own_path, &r->own);
    if (err == 0)
        err = bear_damage(r, verify_metadata(r->options->dir));
    return err == 0 ? read_file(first, r->first_path, &r->first) : err;
}

static bool began_before(const struct backup_file *a, const struct backup_file *b)
{
    return a->applied_index < b->applied_index && a->taken_ms < b->taken_ms;
}

static int check_files(const struct restoring *r, const struct config *c)
{
    const struct backup_file *own = &r->own, *first = &r->first;
    const char *dir = r->options->dir, *cluster_id = config_text(c, CONFIG_CLUSTER_ID);
    if (own->node_id != config_number(c, CONFIG_NODE_ID))
        fprintf(stderr, "millrace: %s is a backup of node %d, but node.id is %" PRId64 "\n", dir,
                own->node_id, config_number(c, CONFIG_NODE_ID));
    else if (cluster_id != nullptr && *cluster_id != '\0' &&
             strcmp(cluster_id, own->cluster_id) != 0)
        fprintf(stderr, "millrace: %s is a backup of the cluster %s, but cluster.id is %s\n", dir,
                own->cluster_id, cluster_id);
    else if (r->options->first == nullptr && own->brokers_count > 1)
        fprintf(stderr,
                "millrace: the cluster had several brokers. Name the backup that began first, the "
                "same one on each node. If it is this one, add: --first %s\n",
                dir);
    else if (strcmp(own->cluster_id, first->cluster_id) != 0)
        fprintf(stderr, "millrace: %s and %s belong to different clusters\n", dir, r->first_path);
    else if (own->node_id == first->node_id && own->taken_ms != first->taken_ms)
        fprintf(stderr, "millrace: %s belongs to another backup of this node\n", r->first_path);
    else if (began_before(own, first))
        fprintf(stderr,
                "millrace: %s began before the backup of node %d, and may lack records that were "
                "committed then. Name it with --first, on each node\n",
                dir, first->node_id);
    else
        return 0;
    return -EINVAL;
}

/* The store is not asked yet. The metadata of older versions has no heads, and cannot be read. */
static int read_heads(struct restoring *r, const struct config *c)
{
    if (point_file_read(r->first_path, false, &r->heads) != 0)
        return 0;
    FOR_EACH (log, r->heads.logs.items, r->heads.logs.count) {
        struct piece_key key = {log->topic_id, log->partition};
        log->log_end_offset = INT64_MAX; /* unless this backup has it */
        if (log->tiered && store_is_wanted(c))
            map_put(&r->tiered, MAP_KEY(key), log);
        else if (log->tiered)
            r->lacks_store = true;
    }
    tier_prefix(slice_from_text(r->first.cluster_id), r->stored.prefix);
    return r->tiered.count > 0 ? stored_open(&r->stored, c) : 0;
}

/* The first node's metadata decides for all. When the others are restored, it may run already. */
static int check_former(struct restoring *r, const struct config *c)
{
    char address[FORMER_ADDRESS_SIZE];
    if (r->lacks_store)
        fprintf(stderr, "millrace: the older records of tiered topics cannot be read until this "
                        "node's file has the cluster's remote.* settings\n");
    if (r->own.node_id != r->first.node_id)
        return 0;
    if (store_is_wanted(c))
        return former_check_gone(r->options, r->first_path, r->first.cluster_id);
    if (!r->lacks_store)
        return 0;
    int err = former_find(r->options, r->first_path, r->first.cluster_id, address);
    if (address[0] != '\0') { /* the node may get those settings later */
        printf("The former cluster still runs at %s. This one will never write to the store.\n",
               address);
        r->read_only = true;
    }
    return err;
}

/* --- Which replicas may lead --- */

static const char *metadata_path(const struct restoring *r)
{
    return r->joined_path[0] != '\0' ? r->joined_path : r->first_path;
}

static int join_one(const struct restoring *r, const char *backup)
{
    char path[FS_PATH_MAX];
    struct backup_file other;
    int err = read_file(backup, path, &other);
    if (err == 0 &&
        (strcmp(other.cluster_id, r->first.cluster_id) != 0 || began_before(&other, &r->first))) {
        fprintf(stderr, "millrace: %s belongs to a different cluster than %s, or began before it\n",
                path, r->first_path);
        err = -EINVAL;
    }
    backup_file_deinit(&other);
    return err == 0 ? backup_file_join(r->joined_path, path) : err;
}

static int join_others(struct restoring *r)
{
    snprintf(r->joined_path, FS_PATH_MAX, "%s/" BACKUP_METADATA, r->places.log_dirs.items[0]);
    int err = backup_file_copy(r->first_path, r->joined_path);
    for (size_t i = 0; err == 0 && i < r->options->with.count; i++)
        err = join_one(r, r->options->with.items[i]);
    return err;
}

static int set_read_only(const struct restoring *r)
{
    char reason[POINT_REASON_SIZE];
    int err = point_file_set_read_only(r->joined_path, reason);
    if (err != 0)
        fprintf(stderr, "millrace: %s\n", reason);
    return err;
}

/* An empty replica that counts as in sync may lead. The others would then delete their records. */
static int check_lacking(const struct restoring *r)
{
    struct backup_file lacking;
    bool knows_all = r->options->with.count > 0 || r->first.brokers_count <= 1;
    int err = backup_file_lacking(metadata_path(r), r->own_path, &lacking);
    FOR_EACH (log, lacking.logs.items, lacking.logs.count)
        fprintf(stderr, "millrace: %s-%d %s\n", log->topic, log->partition,
                knows_all ? "is in sync in none of the backups, and comes back empty"
                          : "is not in this backup");
    if (err == 0 && lacking.logs.count > 0 && !knows_all) {
        fprintf(stderr,
                "millrace: an empty replica could lead, and erase the copies on other nodes. "
                "Restore each node again, also node %d, and name every backup with --with\n",
                r->first.node_id);
        err = -EINVAL;
    }
    backup_file_deinit(&lacking);
    return err;
}

/* --- The files beside the logs --- */

static size_t disk_of(const struct restoring *r, const struct backup_log *log)
{
    return (size_t)log->disk % r->places.log_dirs.count;
}

/* Without this checkpoint, the node would take a gap between compacted segments for the log's
 * end. */
static int write_cleaned_offsets(const struct restoring *r, size_t disk)
{
    struct buffer lines = {0}, text = {0};
    int count = 0;
    FOR_EACH (log, r->own.logs.items, r->own.logs.count) {
        if (log->cleaned_offset <= 0 || disk_of(r, log) != disk)
            continue;
        buffer_printf(&lines, "%s %d %" PRId64 "\n", log->topic, log->partition,
                      log->cleaned_offset);
        count++;
    }
    buffer_printf(&text, "0\n%d\n" SLICE_FMT, count, SLICE_ARG(buffer_slice(&lines)));
    buffer_append(&text, "", 1);
    int err = places_write(&r->places, disk, "cleaner-offset-checkpoint", (const char *)text.data);
    buffer_deinit(&lines);
    buffer_deinit(&text);
    return err;
}

/* --- The logs --- */

/* One pass over a log of the backup. */
struct pass {
    struct backup_cut cut;
    struct log_copied copied;
    struct tally *tally; /* NULL: the log was counted before */
    int64_t next_offset; /* -1: no batch was seen */
    int64_t gap_bytes;   /* where the first gap is that compaction does not explain */
};

static struct pass pass_of(const struct restoring *r, const struct backup_log *log)
{
    return (struct pass){
        .cut = cut_of(&r->first, &r->own, log), .next_offset = -1, .gap_bytes = INT64_MAX};
}

static void on_batch(void *arg, const struct batch_header *h)
{
    struct pass *p = arg;
    int64_t expected = p->next_offset >= 0 ? p->next_offset : p->copied.end_offset;
    if (h->base_offset > MAX(expected, p->cut.log->cleaned_offset))
        p->gap_bytes = MIN(p->gap_bytes, p->cut.seen_bytes);
    p->next_offset = batch_next_offset(h);
    cut_see(&p->cut, h, p->copied.written_ms);
    if (p->tally != nullptr)
        tally_batch(p->tally, h);
}

/* Copies the log again, as far as the pass before found it sound. */
static int keep_beginning(const struct restoring *r, struct backup_log *log,
                          const struct log_copy *copy, struct pass *p)
{
    int64_t bytes = MIN(p->copied.sound_bytes, p->gap_bytes);
    bool with_start = !p->copied.start_is_damaged;
    *p = pass_of(r, log);
    int err = log_copy_beginning(copy, bytes, with_start, &p->copied);
    cut_deinit(&p->cut);
    if (err != 0)
        return p->copied.write_failed ? place_report(err, "write", copy->to)
                                      : place_report(err, "read", copy->from);
    log->cleaned_offset = MIN(log->cleaned_offset, p->copied.end_offset);
    printf("%s-%d is damaged. It keeps %" PRId64 " of its %" PRId64
           " bytes, and ends at offset %" PRId64 ".\n",
           log->topic, log->partition, p->copied.bytes, log->bytes, p->copied.end_offset);
    return 0;
}

/* Records that left the disk after the metadata was taken may have later transactions. So they are
 * fetched from the store, and the pass is repeated with them. */
static int add_front(struct restoring *r, const struct backup_log *log, const char *dir,
                     struct pass *p)
{
    struct piece_key key = {log->topic_id, log->partition};
    struct rebuild front = {.log = map_find(&r->tiered, MAP_KEY(key))};
    struct rebuild_parts parts = {.stored = &r->stored,
                                  .generation = r->heads.generation,
                                  .metadata = &r->first,
                                  .skip_damaged = r->options->skip_damaged};
    int err = front.log != nullptr ? bear_damage(r, rebuild_front(&front, &parts, dir)) : 0;
    vec_deinit(&front.sources);
    if (err != 0 || front.bytes == 0)
        return err;
    struct log_copy again = {.fs = &fs_real,
                             .from = dir,
                             .topic_id = log->topic_id,
                             .from_backup = true,
                             .each = on_batch,
                             .arg = p};
    *p = pass_of(r, log);
    err = log_copy(&again, &p->copied);
    cut_deinit(&p->cut);
    return place_report(err, "read", dir);
}

static void note_end(struct restoring *r, const struct backup_log *log, int64_t end_offset)
{
    struct piece_key key = {log->topic_id, log->partition};
    struct point_log *head = map_find(&r->tiered, MAP_KEY(key));
    if (head != nullptr)
        head->log_end_offset = MAX(end_offset, head->end_offset);
}

/* Nothing is lost before the node starts. */
static void tell_newer(struct restoring *r, const struct config *c)
{
    char path[FS_PATH_MAX + 32];
    snprintf(path, sizeof(path), "%s/.millrace-download", r->places.log_dirs.items[0]);
    struct newer newer = {.stored = &r->stored, .file = &r->heads, .path = path};
    if (r->read_only || !store_is_wanted(c) || r->heads.store_id[0] == '\0')
        return;
    if ((r->tiered.count == 0 && stored_open(&r->stored, c) != 0) || newer_find(&newer) != 0)
        fprintf(stderr, "millrace: the store may have newer records than this backup\n");
    else if (newer_tell(&newer) > 0)
        fprintf(stderr,
                "millrace: to keep those, do not start this node, and see docs/backup.md\n");
    newer_deinit(&newer);
}

static int keep_or_refuse(const struct restoring *r, const struct backup_log *log)
{
    if (r->options->uncut_compacted) {
        printf("%s-%d stays whole, with transactions that are newer than the metadata.\n",
               log->topic, log->partition);
        return 0;
    }
    fprintf(stderr,
            "millrace: %s-%d was compacted during the backup. Without its newer transactions, keys "
            "could lose their only value. Use another backup, or add --accept "
            "compacted-transactions on each node\n",
            log->topic, log->partition);
    return -EINVAL;
}

static int restore_log(struct restoring *r, struct backup_log *log)
{
    char from[FS_PATH_MAX], to[FS_PATH_MAX];
    struct pass p = pass_of(r, log);
    struct log_copy copy = {.fs = &fs_real,
                            .from = from,
                            .to = to,
                            .topic_id = log->topic_id,
                            .from_backup = true,
                            .each = on_batch,
                            .arg = &p};
    place_of_log(r->options->dir, log, from);
    place_of_log(r->places.log_dirs.items[disk_of(r, log)], log, to);
    p.tally = &r->tally;
    tally_begin(&r->tally, log);
    int err = verify_copy(&copy, log, &p.copied);
    cut_deinit(&p.cut);
    if (err == -EBADMSG && bear_damage(r, err) == 0)
        err = keep_beginning(r, log, &copy, &p);
    if (err == 0 && !r->options->uncut)
        err = add_front(r, log, to, &p);
    note_end(r, log, p.copied.end_offset);
    bool of_queues = cut_is_of_queues(log);
    if (err == 0 && p.cut.keeps_later && !r->options->uncut) {
        progress_clear();
        fprintf(stderr,
                "millrace: %s-%d was compacted after the first backup began, so it keeps its part "
                "of newer transactions\n",
                log->topic, log->partition);
    }
    if (err != 0 || p.cut.bytes == p.copied.bytes || (r->options->uncut && !of_queues))
        return err;
    progress_clear();
    if (cut_loses_keys(&p.cut, &p.copied))
        return keep_or_refuse(r, log);
    printf("%s-%d ends at offset %" PRId64 ", not %" PRId64 ": %s.\n", log->topic, log->partition,
           p.cut.end_offset, p.copied.end_offset,
           of_queues ? "jobs that may have ended after the first backup began come again"
                     : "a transaction there is newer than the metadata");
    return place_report(log_copy_shorten(&fs_real, to, p.cut.bytes), "write", to);
}

static int fill(struct restoring *r, const struct config *c)
{
    bool is_first = r->own.node_id == r->first.node_id;
    int err = places_restore_begin(&r->places, r->own.cluster_id, r->own.node_id);
    r->tally = tally_of(&r->own);
    for (size_t i = 0; err == 0 && i < r->own.logs.count; i++)
        if (r->own.logs.items[i].copied)
            err = restore_log(r, &r->own.logs.items[i]);
    progress_clear();
    if (err == 0 && is_first)
        err = r->options->take_over(c, metadata_path(r));
    for (size_t i = 0; err == 0 && i < r->places.log_dirs.count; i++)
        err = write_cleaned_offsets(r, i);
    if (err == 0)
        err = places_restore_end(&r->places);
    if (err == 0)
        tell_newer(r, c);
    if (err == 0 && r->damages > 0)
        printf("The backup is damaged. `millrace dump` can read the records after the damage.\n");
    if (err != 0)
        fprintf(stderr, "millrace: empty this node's folders before you try again\n");
    else if (is_first)
        printf("Node %d is restored, with the cluster's metadata. Start it before any other.\n",
               r->own.node_id);
    else
        printf("Node %d is restored. Start it when node %d runs.\n", r->own.node_id,
               r->first.node_id);
    return err;
}

int restore_run(const struct config *c, const struct restore_options *options)
{
    struct restoring r = {.options = options, .read_only = options->read_only};
    int err = places_init(&r.places, c);
    if (err == 0)
        err = read_files(&r);
    if (err == 0)
        err = check_files(&r, c);
    if (err == 0)
        err = read_heads(&r, c);
    if (err == 0)
        err = places_take(&r.places);
    if (err == 0)
        err = check_former(&r, c);
    if (err == 0 && (options->with.count > 0 || r.read_only))
        err = join_others(&r);
    if (err == 0 && r.read_only)
        err = set_read_only(&r);
    if (err == 0)
        err = check_lacking(&r);
    if (err == 0)
        err = fill(&r, c);
    if (r.joined_path[0] != '\0')
        (void)unlink(r.joined_path);
    map_deinit(&r.tiered);
    point_file_deinit(&r.heads);
    stored_close(&r.stored);
    backup_file_deinit(&r.own);
    backup_file_deinit(&r.first);
    places_deinit(&r.places);
    return err;
}
