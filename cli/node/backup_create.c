/*
 * millrace backup create: reads a cluster as a client. A round is
 *
 *   the ends of all logs -> the metadata -> the ends again -> the records up to those
 *
 * So no log is older than the metadata. The state of queues ends at the first ends instead: a job
 * counts as finished only if the backup has all that its worker wrote.
 *
 * A round does not count if the cluster may have removed something for a reason that is newer than
 * the metadata: a topic, old records, or values of compacted keys. The next round reads only what
 * has come since, so rounds get shorter.
 */
#include <errno.h>
#include <sys/stat.h>

#include "broker/features/backup/saving.h"
#include "broker/features/tier/store/seal.h"
#include "cli/commands.h"
#include "cli/mirror/sides.h"
#include "cli/node/lasting.h"
#include "cli/node/store_options.h"
#include "cli/output/table.h"
#include "coord/image/topic_name.h"
#include "proto/base/clock.h"
#include "proto/base/json.h"
#include "proto/text/progress.h"

#define ROUNDS_MAX     20
#define FETCH_BYTES    (8 << 20)
#define FETCH_VERSION  13 /* the first one that names a topic by its id */
#define FETCH_WAIT_MS  500
#define SETTLE_MS      2000
#define OUTDATED_BYTES (16 << 20) /* of a compacted log, which are not worth a new copy */
#define METADATA_MS    600000
#define AGAIN          (-1) /* beside the exit statuses: this round does not count */

struct creating {
    struct cluster *c;
    struct saving saving;
    char path[FS_PATH_MAX];
    struct point_file file;
    int64_t taken_ms;
    struct map starts, before, ends; /* struct piece_key -> struct place */
    char changed[320];               /* why this round does not count; "": it does */
};

static int again(struct creating *k, struct slice topic, const char *why)
{
    snprintf(k->changed, sizeof(k->changed), SLICE_FMT " %s", SLICE_ARG(topic), why);
    return AGAIN;
}

/* --- Offsets and metadata --- */

/* ListOffsets names topics. The ids are from before it, and must be the same afterwards. */
static int offsets_read(struct creating *k, int64_t timestamp, struct map *out)
{
    struct metadata_response m, after;
    struct place *places;
    struct map ids = {0};
    int status = cluster_metadata(k->c, NULL, -1, &m);
    if (status != STATUS_DONE)
        return status;
    size_t count = places_of(k->c, &m, &places);
    places_ask_for(places, count, timestamp);
    if ((count > 0 && (status = offsets_ask(k->c, places, count, 0, SETTLE_MS)) != STATUS_DONE) ||
        (status = cluster_metadata(k->c, NULL, -1, &after)) != STATUS_DONE)
        return status;
    FOR_EACH (topic, after.topics, after.topics_count)
        map_put(&ids, MAP_KEY(topic->topic_id), topic);
    map_deinit(out);
    *out = (struct map){0};
    FOR_EACH (topic, m.topics, m.topics_count)
        for (int32_t i = 0; i < topic->partitions_count; i++, places++) {
            struct piece_key key = {topic->topic_id, places->partition};
            if (places->error_code != ERR_NONE)
                status = again(k, topic->name, "has a partition without a leader");
            else if (map_find(&ids, MAP_KEY(topic->topic_id)) != NULL)
                map_put(out, MAP_KEY(key), places);
        }
    map_deinit(&ids);
    return status;
}

static int metadata_download(struct creating *k, FILE *to, bool *sealed)
{
    struct copy_metadata_request in = {0};
    struct copy_metadata_response out = {.size = 1};
    int status = STATUS_DONE;
    while (status == STATUS_DONE && in.position < out.size) {
        struct arena arena;
        arena_init(&arena, 0);
        if (channel_ask(k->c->first, API_COPY_METADATA, 0, &in, &arena, &out, METADATA_MS) != 0)
            status = say(STATUS_UNREACHED, "the broker did not send the cluster's metadata");
        else if (out.error_code == ERR_SNAPSHOT_NOT_FOUND)
            status = again(k, SLICE("another backup"), "runs");
        else if (out.error_code == ERR_POLICY_VIOLATION)
            status =
                say(STATUS_DENIED,
                    "the metadata has passwords. Connect as a super user over "
                    "TLS, or set remote.storage.restore.key on the brokers and in --store-config");
        else if (out.error_code != ERR_NONE || out.part.size == 0)
            status = say_refused(out.error_code, SLICE_NULL, "the cluster's metadata");
        else if (fwrite(out.part.data, out.part.size, 1, to) != 1 || fflush(to) != 0)
            status = say(STATUS_REFUSED, "cannot write %s: %s", k->path, strerror(errno));
        in.position += (int64_t)out.part.size;
        k->taken_ms = in.id = out.id;
        *sealed = out.sealed;
        arena_deinit(&arena);
    }
    return status;
}

static int metadata_read(struct creating *k)
{
    char path[FS_PATH_MAX + 8];
    bool sealed = false;
    snprintf(path, sizeof(path), "%s.sent", k->path);
    FILE *to = fopen(path, "we");
    if (to == NULL)
        return say(STATUS_REFUSED, "cannot write %s: %s", path, strerror(errno));
    int status = metadata_download(k, to, &sealed);
    fclose(to);
    if (status != STATUS_DONE)
        return status;
    int64_t rc = sealed ? seal_file(seal_open, stored_secret(&k->saving.stored), path, k->path)
                        : fs_real.rename(NULL, path, k->path);
    if (rc == -EBADMSG)
        return say(STATUS_DENIED, "the brokers encrypt their metadata. Add --store-config with a "
                                  "file that has their remote.storage.restore.key");
    if (rc < 0)
        return say(STATUS_REFUSED, "cannot write %s: %s", k->path, strerror((int)-rc));
    point_file_deinit(&k->file);
    if (point_file_read(k->path, false, &k->file) != 0)
        return say(STATUS_REFUSED, "%s", k->file.reason);
    const struct point_file *last = &k->saving.last;
    if (last->generation != k->file.generation ? last->generation > k->file.generation
                                               : last->applied_index > k->file.applied_index)
        return say(STATUS_REFUSED,
                   "the last backup there is ahead of this cluster, which may have "
                   "started empty with the same cluster.id. Restore it, or add --full");
    return STATUS_DONE;
}

/* --- Records --- */

/* One partition. */
struct copying {
    struct lead lead;
    struct saved_log *log;
    struct arena arena;
    struct slice rest; /* of the last answer */
};

/* An answer without records may come while the broker reads from its store. */
static int16_t fetch_once(struct copying *p, int64_t offset, int32_t bytes)
{
    arena_deinit(&p->arena);
    arena_init(&p->arena, 0);
    struct fetch_request in;
    struct fetch_response out;
    struct fetch_topic topic = {.topic_id = p->log->key.topic_id,
                                .partitions = fetch_partition_array(&p->arena, 1),
                                .partitions_count = 1};
    fetch_request_init(&in);
    in.max_wait_ms = FETCH_WAIT_MS;
    in.min_bytes = 1;
    in.topics = &topic;
    in.topics_count = 1;
    topic.partitions->partition = p->lead.partition;
    topic.partitions->fetch_offset = offset;
    topic.partitions->partition_max_bytes = bytes;
    if (!lead_ask(&p->lead, API_FETCH, FETCH_VERSION, &in, &p->arena, &out))
        return ERR_NETWORK_EXCEPTION;
    if (out.error_code != ERR_NONE || out.responses_count != 1 ||
        out.responses->partitions_count != 1)
        return out.error_code ?: ERR_OFFSET_NOT_AVAILABLE; /* a quota */
    p->rest = out.responses->partitions->records.bytes;
    return out.responses->partitions->error_code
               ?: p->rest.size > 0 ? ERR_NONE
                                   : ERR_OFFSET_NOT_AVAILABLE;
}

/* Takes the first batch that ends above the offset. */
static int batch_read(struct creating *k, struct copying *p, int64_t offset, int32_t bytes,
                      struct slice *batch, struct batch_header *h)
{
    int64_t deadline_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
    int16_t err = ERR_NONE;
    int found = batch_next(&p->rest, batch, h);
    while (found == 0 && (err = fetch_once(p, offset, bytes)) != ERR_NONE) {
        if (err == ERR_OFFSET_OUT_OF_RANGE || err == ERR_UNKNOWN_TOPIC_ID)
            return again(k, p->lead.topic, "deletes records faster than they are read");
        if (!lead_again(&p->lead, err, deadline_ms))
            break;
    }
    if (err == ERR_NONE && (found ?: batch_next(&p->rest, batch, h)) > 0 &&
        batch_crc_matches(*batch) && h->base_offset < INT64_MAX / 2 &&
        batch_next_offset(h) > offset)
        return STATUS_DONE;
    progress_clear();
    return say_refused(err ?: ERR_CORRUPT_MESSAGE, SLICE_NULL,
                       "no backup was made: " SLICE_FMT "-%d, offset %lld",
                       SLICE_ARG(p->lead.topic), p->lead.partition, (long long)offset);
}

/* What was copied before stays if the log still has its last batch. It may not after a restore, or
 * after an unclean election. Within one command, compaction may have taken that batch. */
static int check_history(struct creating *k, struct copying *p, int64_t start, int64_t end)
{
    struct saved_log *log = p->log;
    struct slice batch;
    struct batch_header h = {0};
    bool same = log->manifest.pieces.count > 0 && log->end_offset <= end;
    int status = same ? batch_read(k, p, log->end_offset - 1, 1, &batch, &h) : STATUS_DONE;
    p->rest = SLICE_NULL;
    same = same && h.leader_epoch == log->manifest.last_epoch &&
           (!log->is_inherited ||
            (h.crc == log->manifest.last_crc && batch_next_offset(&h) == log->end_offset));
    if (status == STATUS_DONE && !same)
        saved_log_clear(log, start);
    return status;
}

static int records_copy(struct creating *k, struct copying *p, int64_t start, int64_t end)
{
    struct saved_log *log = p->log;
    int status = check_history(k, p, start, end);
    while (status == STATUS_DONE && log->end_offset < end) {
        struct slice batch;
        struct batch_header h;
        if ((status = batch_read(k, p, log->end_offset, FETCH_BYTES, &batch, &h)) != STATUS_DONE)
            break;
        bool thinned = h.base_offset > log->end_offset || h.records_count <= h.last_offset_delta;
        bool overlaps = h.base_offset < log->end_offset && log->manifest.pieces.count > 0;
        if (thinned || overlaps)
            again(k, p->lead.topic, "is compacted faster than it is read");
        /* Compaction may have removed a tombstone whose key has a value in the last backup. */
        if ((thinned && log->is_inherited) || overlaps) {
            saved_log_clear(log, start);
            p->rest = SLICE_NULL;
        } else if (saving_add(&k->saving, log, batch, &h) != 0) {
            status = STATUS_REFUSED;
        }
        if (overlaps)
            return AGAIN;
    }
    log->is_inherited = log->is_inherited && status != STATUS_DONE;
    return status;
}

static int partition_copy(struct creating *k, struct point_log *of)
{
    struct saved_log *log = saving_log(&k->saving, of);
    struct slice topic = slice_from_text(of->topic);
    const struct place *start = map_find(&k->starts, MAP_KEY(log->key));
    const struct place *before = map_find(&k->before, MAP_KEY(log->key));
    const struct place *end =
        slice_equal(topic, QUEUES_TOPIC) ? before : map_find(&k->ends, MAP_KEY(log->key));
    if (start == NULL || before == NULL || end == NULL)
        return again(k, topic, "is being created or deleted, or this user may not describe it");
    of->saved.start_offset = MAX(start->offset, of->start_offset);
    of->saved.end_before = before->offset;
    saved_log_start_at(log, of->saved.start_offset);
    if (log->is_inherited && of->compacted &&
        manifest_bytes(&log->manifest) > 2 * log->manifest.whole_bytes + OUTDATED_BYTES)
        saved_log_clear(log, of->saved.start_offset);
    struct copying p = {.lead = {k->c, topic, of->partition, end->leader}, .log = log};
    arena_init(&p.arena, 0);
    int status = records_copy(k, &p, of->saved.start_offset, end->offset);
    /* In a long round, retention overtakes most partitions. They must not wait for the next one. */
    struct place now = *start;
    if (status == AGAIN && offsets_ask(k->c, &now, 1, 0, 0) == STATUS_DONE &&
        now.error_code == ERR_NONE) {
        saved_log_start_at(log, now.offset);
        p.rest = SLICE_NULL;
        status = records_copy(k, &p, now.offset, end->offset);
    }
    arena_deinit(&p.arena);
    return status;
}

/* --- The command --- */

static int round_run(struct creating *k)
{
    k->changed[0] = '\0';
    int status = offsets_read(k, OFFSET_FIRST, &k->starts);
    if (status == STATUS_DONE)
        status = offsets_read(k, OFFSET_END, &k->before);
    if (status == STATUS_DONE)
        status = metadata_read(k);
    if (status == STATUS_DONE)
        status = offsets_read(k, OFFSET_END, &k->ends);
    for (size_t i = 0; status == STATUS_DONE && i < k->file.logs.count; i++) {
        struct point_log *log = &k->file.logs.items[i];
        progress_show((int64_t)i, (int64_t)k->file.logs.count, "%.1f MB copied: %s-%d",
                      (double)k->saving.new_bytes / 1e6, log->topic, log->partition);
        status = partition_copy(k, log);
        status = status == AGAIN ? STATUS_DONE : status;
    }
    progress_clear();
    return status == STATUS_DONE && k->changed[0] != '\0' ? AGAIN : status;
}

static int rounds_run(struct creating *k)
{
    int status = AGAIN;
    snprintf(k->path, sizeof(k->path), "%s/" BACKUP_METADATA, k->saving.scratch);
    for (int i = 0; i < ROUNDS_MAX && (status == AGAIN || status == STATUS_UNREACHED); i++) {
        struct arena kept = cluster_scratch(k->c);
        if (status == STATUS_UNREACHED)
            connections_renew(k->c);
        status = round_run(k);
        cluster_scratch_end(k->c, kept);
    }
    return status == AGAIN ? say(STATUS_REFUSED, "no backup was made: %s", k->changed) : status;
}

static void tell(const struct creating *k)
{
    char time[32], all[24], copied[24];
    struct buffer b = {0};
    time_text(k->taken_ms, time);
    bytes_text(k->saving.all_bytes, all);
    bytes_text(k->saving.new_bytes, copied);
    if (!k->c->json) {
        printf("The backup of %s has %zu partitions and %s. %s were copied.\n", time,
               k->file.logs.count, all, copied);
        return;
    }
    json_open(&b, '{');
    json_key_text(&b, "time", slice_from_text(time));
    json_key_number(&b, "partitions", (int64_t)k->file.logs.count);
    json_key_number(&b, "bytes", k->saving.all_bytes);
    json_key_number(&b, "copied_bytes", k->saving.new_bytes);
    json_end(&b);
}

int run_backup_create(struct cluster *c, const struct args *a)
{
    struct creating k = {.c = c};
    struct config config;
    struct metadata_response m;
    int64_t keep = 0;
    umask(077);
    int status = store_config_read(&config, a);
    if (status == STATUS_DONE)
        status = arg_number(a, "keep", 1, INT32_MAX, &keep);
    if (status == STATUS_DONE)
        status = lasting_check(a->words.items[0]);
    if (status == STATUS_DONE && channel_version(c->first, API_COPY_METADATA, 0) < 0)
        status =
            say(STATUS_REFUSED, "the broker is not Millrace, or too old. See docs/node-backups.md");
    if (status == STATUS_DONE)
        status = cluster_metadata(c, NULL, 0, &m);
    if (status == STATUS_DONE && stored_open_url(&k.saving.stored, &config, a->words.items[0]) != 0)
        status = STATUS_USAGE;
    if (status == STATUS_DONE)
        status = saving_begin(&k.saving, m.cluster_id, arg(a, "full") == NULL) == 0
                     ? rounds_run(&k)
                     : STATUS_REFUSED;
    if (status == STATUS_DONE && saving_finish(&k.saving, k.path, &k.file, k.taken_ms) != 0)
        status = STATUS_REFUSED;
    if (status == STATUS_DONE)
        tell(&k);
    if (status == STATUS_DONE && keep > 0 && saving_prune(&k.saving, keep) != 0)
        status = say(STATUS_REFUSED, "the backup was made, but older ones were not deleted");
    map_deinit(&k.starts);
    map_deinit(&k.before);
    map_deinit(&k.ends);
    point_file_deinit(&k.file);
    saving_deinit(&k.saving);
    config_deinit(&config);
    return status;
}
