/*
 * Passes objects through the filter of compaction, and commits one object in their place. The
 * oldest go first, and each that loses a record is replaced. So when a tombstone gets its delete
 * horizon, the head names no older value of its key. It is purged in a later round.
 */
#include <errno.h>
#include <stdio.h>

#include "proto/base/mutant.h"
#include "replication/tier/round.h"

constexpr int WRITE_BYTES = 256 << 10;
constexpr int RETENTION_PARTS = 8;

/* The objects that become one. */
struct group {
    struct job *job;
    struct tier_round *round;
    struct object_reader reader;
    struct compact_filter filter;
    struct compact_stats stats;
    struct map open; /* producer id -> the group; as tier_round.open */
    struct footer_builder builder;
    struct fs_file file;
    struct buffer kept;      /* of the current batch */
    struct buffer last;      /* an empty batch that ends the current object */
    struct buffer unwritten; /* the file's last bytes */
    bool changed;
};

/* --- Filtering --- */

static int write_out(struct group *g)
{
    int err =
        fs_write_at(g->job->options->cleaner.fs, g->file, g->unwritten.data, g->unwritten.size,
                    footer_builder_bytes(&g->builder) - (int64_t)g->unwritten.size);
    buffer_clear(&g->unwritten);
    return err;
}

static int add(struct group *g, struct slice batch)
{
    struct batch_header h;
    CHECK(batch_header_decode(batch, &h) == 0);
    footer_builder_add(&g->builder, batch, &h);
    buffer_append_slice(&g->unwritten, batch);
    return g->unwritten.size >= WRITE_BYTES ? write_out(g) : 0;
}

/* Whether it is the marker of a transaction of which this round has seen a batch. The filter knows
 * that only within one object. */
static bool ends_open(struct group *g, const struct batch_header *h)
{
    int64_t id = h->producer_id;
    if (batch_is_control(h))
        return map_remove(&g->open, MAP_KEY(id)) != nullptr;
    if (batch_is_transactional(h))
        map_put(&g->open, MAP_KEY(id), g);
    return false;
}

static int filter_batch(void *arg, struct slice batch, const struct batch_header *h)
{
    struct group *g = arg;
    struct aborted_txn unused;
    struct batch_header kept;
    if (h->base_offset >= g->round->map_end)
        return add(g, batch);
    bool stays = ends_open(g, h);
    if (stays)
        (void)compact_txns_control(&g->reader.txns, h, batch, &unused);
    buffer_clear(&g->kept);
    int err = stays ? compact_filter_keep_marker(&g->filter, batch, h, &g->kept)
                    : compact_filter_batch(&g->filter, batch, h, &g->kept, &unused);
    struct slice rest = buffer_slice(&g->kept);
    g->changed = g->changed || !slice_equal(rest, batch);
    if (err != 0 || rest.size == 0)
        return err;
    if (batch_header_decode(rest, &kept) == 0 &&
        (kept.records_count > 0 || batch_next_offset(h) != g->filter.keep_end_offset))
        return add(g, rest);
    buffer_append_slice(&g->last, rest);
    return 0;
}

/* Below the map's end, no aborted record is left. */
static void keep_aborted(struct group *g)
{
    const struct compact_txns *txns = &g->reader.txns;
    vec_clear(&g->builder.aborted);
    FOR_EACH (txn, txns->aborted.items, txns->aborted.count)
        if (txn->last_offset >= g->round->map_end && g->filter.keep_end_offset > g->round->map_end)
            vec_push(&g->builder.aborted, *txn);
}

/* Retention deletes an object by its newest record. So old records must not join ever newer
 * ones. */
static bool may_join(const struct group *g, const struct tier_entry *first,
                     const struct tier_entry *next)
{
    const struct log_config *c = &g->job->config;
    int64_t span_ms = MAX(c->retention_ms / RETENTION_PARTS, (int64_t)1);
    if (c->delete_enabled && c->retention_ms >= 0 &&
        first->newest_ms / span_ms != next->newest_ms / span_ms)
        return false;
    return footer_builder_bytes(&g->builder) + next->bytes <= g->job->options->object_bytes;
}

static int group_fill(struct group *g, const struct tier_entry *first)
{
    struct tier_entry next = *first;
    int err;
    for (;;) {
        buffer_clear(&g->last);
        g->filter.keep_end_offset = next.end_offset;
        if ((err = compact_read_object(g->job, &next, &g->reader)) != 0)
            return err;
        if (next.end_offset >= g->round->map_end || compact_has_read_enough(g->job, &g->reader))
            break;
        if ((err = job_object(g->job, next.end_offset, &next)) != 0)
            return err;
        if (next.base_offset >= g->round->map_end || !may_join(g, first, &next))
            break;
        g->changed = true;
    }
    keep_aborted(g);
    if (g->last.size > 0) /* so that a read of any offset finds a batch */
        err = add(g, buffer_slice(&g->last));
    return err == 0 && g->unwritten.size > 0 ? write_out(g) : err;
}

/* --- Replacing --- */

static int object_put(struct group *g, struct tier_entry *entry)
{
    struct job *job = g->job;
    struct buffer footer = {0};
    *entry = footer_builder_finish(&g->builder, job->options->age.ms, &footer);
    entry->compacted = true;
    job_sign(job, entry);
    struct store_part parts[] = {{.fd = g->file.fd, .size = entry->bytes},
                                 {.bytes = footer.data, .size = (int64_t)footer.size}};
    struct store_call call = {.parts = parts, .parts_count = 2};
    tier_entry_key(&job->place, entry, call.key);
    int err = job_call(job->hands, STORE_PUT, &call, job->outcome);
    if (err == 0) /* it becomes the only copy */
        err = read_back_check_objects(job, &(struct read_back_check){{*entry}, 1, 0, INT64_MAX});
    g->stats.bytes_written = entry->bytes;
    store_call_deinit(&call);
    buffer_deinit(&footer);
    return err;
}

/* Appends the entries to `out`, with `object` in the place of those that it covers. The pages at
 * its two ends are written anew. No level changes, so the head stays as short as it was. */
static int replace(struct job *job, struct slice entries, const struct tier_entry *object,
                   struct buffer *out)
{
    int err = 0;
    for (int i = 0; err == 0 && i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        bool touched = e.end_offset > object->base_offset && e.base_offset < object->end_offset;
        if (e.base_offset > object->base_offset && e.end_offset <= object->end_offset)
            continue;
        if (touched && e.level > 0) {
            struct slice inner;
            struct buffer changed = {0};
            if ((err = job_page(job, &e, &inner)) == 0 &&
                (err = replace(job, inner, object, &changed)) == 0)
                err = job_put_page(job, buffer_slice(&changed), &e);
            buffer_deinit(&changed);
        }
        tier_entry_append(out, touched && e.level == 0 ? object : &e);
    }
    return err;
}

static int group_commit(struct group *g)
{
    struct job *job = g->job;
    struct tier_index index = job->index;
    struct tier_compaction *c = &index.compaction;
    struct buffer entries = {0};
    struct tier_entry object;
    int64_t end = MIN(footer_builder_end(&g->builder), g->round->map_end);
    int err = 0;
    if (MUTANT(MUTANT_TIER_TOMBSTONE_EARLY) && g->stats.records_read - g->stats.records_kept == 1)
        g->changed = false;
    if (!g->changed && end < g->round->map_end)
        return 0;
    if (g->changed && (err = object_put(g, &object)) == 0) {
        err = replace(job, job->index.entries, &object, &entries);
        index.entries = buffer_slice(&entries);
        c->replaced_version = job->head.version + 1;
        job->work->oldest_at = -1;
    }
    c->cleaned_offset = MAX(c->cleaned_offset, end);
    c->cleaned_ms = end == g->round->map_end ? g->round->map_ms : c->cleaned_ms;
    if (err == 0)
        err = job_commit(job, &index, &job->head);
    buffer_deinit(&entries);
    return err;
}

/* --- The step --- */

static int group_run(struct group *g, const struct tier_entry *first)
{
    const struct fs *fs = g->job->options->cleaner.fs;
    const char *path = g->job->options->cleaner.path;
    char folder[FS_PATH_MAX];
    fs_folder_of(path, folder);
    (void)fs->make_dir(fs->arg, folder); /* it may have been removed for room */
    int err = fs->open(fs->arg, path, FS_CREATE, &g->file);
    if (err != 0)
        return err;
    if ((err = group_fill(g, first)) == 0)
        err = group_commit(g);
    fs->close(fs->arg, g->file);
    (void)fs->remove(fs->arg, path);
    return err;
}

static void round_advance(struct tier_round *round, const struct group *g)
{
    round->next_offset = footer_builder_end(&g->builder);
    vec_clear(&round->open);
    MAP_FOR_EACH (entry, &g->open) {
        int64_t id;
        memcpy(&id, entry->key.data, sizeof(id));
        vec_push(&round->open, id);
    }
    round->stats.records_read += g->stats.records_read;
    round->stats.records_kept += g->stats.records_kept;
    round->stats.bytes_read += g->reader.bytes;
    round->stats.bytes_written += g->stats.bytes_written;
}

int rewrite_step(struct job *job, struct tier_round *round, int64_t *moved_bytes)
{
    static const struct map no_producers; /* replicas have their state from their logs */
    struct tier_entry first;
    if (job->head.start_offset >= round->map_end) {
        round->next_offset = round->map_end;
        return 0;
    }
    int err = job_object(job, MAX(round->next_offset, job->head.start_offset), &first);
    if (err != 0)
        return err;
    if (first.base_offset < round->next_offset) { /* a commit has come after its timeout */
        compact_drop(job->work);
        return -ESTALE;
    }
    struct group g = {
        .job = job,
        .round = round,
        .reader = {.each = filter_batch, .arg = &g},
        .filter = {.map = &round->map,
                   .txns = &g.reader.txns,
                   .producers = &no_producers,
                   .dirty_offset = round->dirty_offset,
                   .map_end_offset = round->map_end,
                   .now_ms = job->options->age.ms,
                   .delete_retention_ms = job->config.delete_retention_ms,
                   .purges = true,
                   .stats = &g.stats},
        .builder = {.chunk_bytes = job->options->chunk_bytes, .base_offset = first.base_offset}};
    FOR_EACH (id, round->open.items, round->open.count)
        map_put(&g.open, MAP_KEY(*id), &g);
    if ((err = group_run(&g, &first)) == 0)
        round_advance(round, &g);
    *moved_bytes = g.reader.bytes + g.stats.bytes_written;
    compact_txns_deinit(&g.reader.txns);
    footer_builder_deinit(&g.builder);
    map_deinit(&g.open);
    buffer_deinit(&g.filter.scratch);
    buffer_deinit(&g.kept);
    buffer_deinit(&g.last);
    buffer_deinit(&g.unwritten);
    return err;
}
