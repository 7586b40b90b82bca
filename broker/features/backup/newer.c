/* A later generation has another history. Its records are told, but cannot be used. */
#include "broker/features/backup/newer.h"

#include "broker/features/backup/downloads.h"
#include "broker/features/backup/manifest.h"
#include "proto/records.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* A restore raises each leader epoch by twice as much (coord/image/tables.def). */
#define EPOCHS_APART 5000

struct fork_key {
    struct uuid topic_id;
    int64_t partition, generation;
};

struct fork {
    struct download_range last; /* without its log */
    struct piece_key key;
    int64_t end_offset;
    int32_t leader_epoch; /* of the upload */
    bool has_own;         /* records that the generation has written, and not just restored */
};

static void fork_note(struct newer *n, int64_t generation, struct fork seen)
{
    struct fork_key key = {seen.key.topic_id, seen.key.partition, generation};
    struct fork *known = map_find(&n->forks, MAP_KEY(key));
    if (generation <= n->file->generation || seen.last.size == 0)
        return;
    if (known == NULL)
        map_put(&n->forks, MAP_KEY(key), known = mem_zalloc(sizeof(*known)));
    if (seen.end_offset > known->end_offset)
        *known = seen;
}

static void end_note(struct map *ends, struct slice key, int64_t end_offset)
{
    if (end_offset > (intptr_t)map_find(ends, key))
        map_put(ends, key, (void *)(intptr_t)end_offset);
}

static void piece_seen(void *arg, const struct restore_object *tail, const struct piece *piece)
{
    struct newer *n = arg;
    bool same = tail->generation == n->file->generation;
    if (piece->kind == PIECE_LEFT_OUT)
        return;
    fork_note(n, tail->generation,
              (struct fork){{n->stored, tail, .position = piece->position, .size = piece->size},
                            piece->key,
                            piece->end_offset,
                            piece->leader_epoch,
                            false});
    if (same && n->each != NULL)
        n->each(n->arg, tail, piece);
    if ((!same || tail->index > n->file->applied_index) && piece->end_offset > piece->start_offset)
        end_note(&n->ends, MAP_KEY(piece->key), piece->end_offset);
}

static bool is_gone(const struct point_file *file, struct uuid topic_id)
{
    FOR_EACH (gone, file->gone.items, file->gone.count)
        if (uuid_equal(gone->topic_id, topic_id))
            return true;
    return false;
}

/* Topics may have been created or tiered since. Without tails, only their folders tell. */
static int objects_find(struct newer *n)
{
    struct stored *s = n->stored;
    struct stored_keys folders = {0};
    size_t at = strlen(s->prefix);
    int err = stored_list_objects(s, n->file->logs.items, n->file->logs.count)
                  ?: stored_list(s, s->prefix, &folders);
    FOR_EACH (folder, folders.list.items, folders.list.count) {
        struct point_log log = {.tiered = true};
        if (err == 0 && strlen(folder->text) == at + UUID_TEXT_SIZE &&
            uuid_from_text(slice_of(folder->text + at, UUID_TEXT_SIZE - 1), &log.topic_id) == 0 &&
            map_find(&s->listed, MAP_KEY(log.topic_id)) == NULL && !is_gone(n->file, log.topic_id))
            err = stored_list_objects(s, &log, 1);
    }
    vec_deinit(&folders.list);
    MAP_FOR_EACH (entry, &s->objects) {
        const struct stored_entries *found = entry->value;
        struct piece_key key;
        memcpy(&key, entry->key.data, sizeof(key));
        FOR_EACH (e, found->list.items, found->list.count) {
            if (e->generation >= n->file->generation)
                end_note(&n->ends, entry->key, e->end_offset);
            if (e->level == 0)
                fork_note(
                    n, e->generation,
                    (struct fork){
                        {s, .object = e, .size = e->bytes}, key, e->end_offset, e->epoch, false});
        }
    }
    return err;
}

int newer_find(struct newer *n)
{
    struct stored *s = n->stored;
    struct piece_reader reader = {
        .generation = n->file->generation - 1, .each = piece_seen, .arg = n};
    int err = stored_list_points(s, &n->all);
    restore_points_keep_own(&n->all, restore_points_owner(slice_from_text(n->file->store_id)));
    FOR_EACH (o, n->all.list.items, n->all.list.count) {
        if (err != 0 || o->generation <= reader.generation)
            continue;
        reader.generation = o->generation;
        err = restore_points_read_pieces(&s->hands, s->prefix, &n->all, &reader, &s->outcome);
        err = stored_report(s, err) == -EBADMSG ? 0 : err;
    }
    return err == 0 ? objects_find(n) : err;
}

static int batches_look(void *arg, struct slice rest)
{
    struct fork *f = arg;
    struct slice batch;
    struct batch_header h;
    int64_t apart = 0;
    while (batch_next(&rest, &batch, &h) > 0)
        apart = (int64_t)f->leader_epoch - h.leader_epoch;
    f->has_own = rest.size > 0 || apart < EPOCHS_APART;
    return 0;
}

/* Finds the end of the records that later generations have written themselves, in each partition.
 * What cannot be read counts as such. */
static void forks_read(struct newer *n, struct map *ends)
{
    struct downloads downloads = {.path = n->path};
    MAP_FOR_EACH (entry, &n->forks) {
        struct fork *f = entry->value;
        struct point_log log = {.topic_id = f->key.topic_id, .partition = f->key.partition};
        struct download_range range = f->last;
        range.log = &log;
        f->has_own = true;
        if (downloads_take(&downloads, &range, false, batches_look, f) != 0 || f->has_own)
            end_note(ends, MAP_KEY(f->key), f->end_offset);
    }
    downloads_deinit(&downloads);
}

int newer_tell(struct newer *n)
{
    struct map forked = {0};
    int lines = 0;
    forks_read(n, &forked);
    FOR_EACH (log, n->file->logs.items, n->file->logs.count) {
        struct piece_key key = {log->topic_id, log->partition};
        int64_t end = (intptr_t)map_remove(&n->ends, MAP_KEY(key));
        int64_t forked_end = (intptr_t)map_find(&forked, MAP_KEY(key));
        bool is_longer = end > MAX(log->log_end_offset, manifest_end_of(log));
        if (is_longer)
            fprintf(stderr,
                    "millrace: %s-%d gives up the offsets %" PRId64 " to %" PRId64
                    ", which the tier's store has\n",
                    log->topic, log->partition, log->log_end_offset, end - 1);
        else if (forked_end > 0)
            fprintf(stderr,
                    "millrace: %s-%d gives up what was written after an earlier restore, which "
                    "the tier's store has up to offset %" PRId64 "\n",
                    log->topic, log->partition, forked_end - 1);
        lines += is_longer || forked_end > 0;
    }
    map_deinit(&forked);
    if (n->ends.count > 0)
        fprintf(stderr,
                "millrace: this gives up %zu partitions in the tier's store that are newer "
                "than the backup\n",
                (size_t)n->ends.count);
    return lines + (n->ends.count > 0);
}

void newer_deinit(struct newer *n)
{
    vec_deinit(&n->all.list);
    map_deinit(&n->ends);
    MAP_FOR_EACH (entry, &n->forks)
        free(entry->value);
    map_deinit(&n->forks);
}
