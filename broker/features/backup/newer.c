/* A later generation has another history. Its records are told, but cannot be used. */
#include "broker/features/backup/newer.h"

#include "broker/features/backup/manifest.h"
#include "proto/text/progress.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

static void end_note(struct newer *n, struct slice key, int64_t end_offset)
{
    if (end_offset > (intptr_t)map_find(&n->ends, key))
        map_put(&n->ends, key, (void *)(intptr_t)end_offset);
}

static void upload_note(struct newer *n, struct slice key, struct fork upload)
{
    if (upload.generation > n->file->generation && upload.generation <= n->marked)
        forks_note(&n->forks, key, upload);
}

static void piece_seen(void *arg, const struct restore_object *tail, const struct piece *piece)
{
    struct newer *n = arg;
    bool same = tail->generation == n->file->generation;
    if (piece->kind == PIECE_LEFT_OUT)
        return;
    struct download_range range = {n->stored, tail, nullptr, nullptr, piece->position, piece->size};
    upload_note(n, MAP_KEY(piece->key),
                (struct fork){tail->generation, piece->end_offset, piece->leader_epoch, range});
    if (same && n->each != nullptr)
        n->each(n->arg, tail, piece);
    if ((!same || tail->index > n->file->applied_index) && piece->end_offset > piece->start_offset)
        end_note(n, MAP_KEY(piece->key), piece->end_offset);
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
            map_find(&s->listed, MAP_KEY(log.topic_id)) == nullptr &&
            !is_gone(n->file, log.topic_id))
            err = stored_list_objects(s, &log, 1);
    }
    vec_deinit(&folders.list);
    MAP_FOR_EACH (entry, &s->objects) {
        const struct stored_entries *found = entry->value;
        FOR_EACH (e, found->list.items, found->list.count) {
            struct download_range range = {.stored = s, .object = e, .size = e->bytes};
            if (e->generation >= n->file->generation)
                end_note(n, entry->key, e->end_offset);
            if (e->level == 0)
                upload_note(n, entry->key,
                            (struct fork){e->generation, e->end_offset, e->epoch, range});
        }
    }
    return err;
}

int newer_find(struct newer *n)
{
    struct stored *s = n->stored;
    struct piece_reader reader = {
        .generation = n->file->generation - 1, .each = piece_seen, .arg = n};
    int err = stored_list_points(s, &n->all) ?: stored_generation(s, &n->marked);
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

/* Returns whether it has printed a line. */
static bool log_tell(struct newer *n, const struct point_log *log)
{
    struct piece_key key = {log->topic_id, log->partition};
    int64_t end = (intptr_t)map_remove(&n->ends, MAP_KEY(key));
    bool is_longer = end > MAX(log->log_end_offset, manifest_end_of(log));
    if (!is_longer && (end = forks_end(&n->forks, log, n->path)) == 0)
        return false;
    progress_clear();
    if (is_longer)
        fprintf(stderr,
                "millrace: %s-%d gives up the offsets %" PRId64 " to %" PRId64
                ", which the tier's store has\n",
                log->topic, log->partition, log->log_end_offset, end - 1);
    else
        fprintf(stderr,
                "millrace: %s-%d gives up what was written after an earlier restore, which the "
                "tier's store has up to offset %" PRId64 "\n",
                log->topic, log->partition, end - 1);
    return true;
}

int newer_tell(struct newer *n)
{
    int lines = 0;
    FOR_EACH (log, n->file->logs.items, n->file->logs.count) {
        progress_show(log - n->file->logs.items, (int64_t)n->file->logs.count,
                      "comparing with the store: %s-%d", log->topic, log->partition);
        lines += log_tell(n, log);
    }
    progress_clear();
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
    forks_deinit(&n->forks);
}
