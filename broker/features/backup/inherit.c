/* An unfinished run has left no manifests. But each piece names the one before it (manifest.h). */
#include "broker/features/backup/inherit.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/crc32c.h"
#include "proto/text/progress.h"

constexpr int TURN_BYTES = 256 << 20; /* so much is read in each run, even if it is all */
constexpr int AT_ONCE = 32;
constexpr int AT_ONCE_BYTES = 64 << 20;

struct follower {
    struct manifest_piece is;
    uint32_t last_crc;
};

struct inheriting {
    struct saving *s;
    int64_t old_bytes;
    struct map sound;               /* manifest_link() of the pieces that were found in order */
    struct map followers;           /* see follower_key(); the pieces of unfinished runs */
    char reason[STORE_REASON_SIZE]; /* of the last tail that could not be read */
};

bool inherit_reads_all(int64_t tail_id, int64_t number, int64_t bytes)
{
    int64_t turns = 1;
    while (turns < INHERIT_TURNS && bytes / turns > TURN_BYTES)
        turns *= 2;
    return tail_id % turns == number % turns;
}

struct follower_key {
    struct uuid topic_id;
    int64_t partition, link;
};

static struct follower_key follower_key(struct piece_key of, int64_t link)
{
    return (struct follower_key){of.topic_id, of.partition, link};
}

/* --- Reading tails --- */

/* The tails are read in their order. So a later run's piece replaces that of an earlier one. */
static void follower_add(struct inheriting *k, const struct manifest_piece *p, struct slice rest)
{
    struct follower_key key = follower_key(p->piece.key, p->piece.start_offset);
    struct follower *f = mem_zalloc(sizeof(*f));
    struct slice batch;
    struct batch_header h;
    f->is = *p;
    while (batch_next(&rest, &batch, &h) > 0)
        f->last_crc = h.crc;
    free(map_put(&k->followers, MAP_KEY(key), f));
}

static void tail_see(struct inheriting *k, const struct restore_object *tail,
                     const struct store_call *call)
{
    if (call->err != 0) {
        memcpy(k->reason, call->reason, sizeof(k->reason));
        return;
    }
    const uint8_t *list = call->bytes.data + tail->bytes - call->position;
    if (crc32c(0, list, (size_t)tail->list_size) != tail->list_crc)
        return;
    for (int64_t at = 0; at + PIECE_SIZE <= tail->list_size; at += PIECE_SIZE) {
        struct manifest_piece p = {tail->needs_index, restore_piece_at(list + at)};
        int64_t link = manifest_link(&p);
        if (p.piece.position < 0 || p.piece.size < 0 ||
            p.piece.position > tail->bytes - p.piece.size)
            continue;
        if (call->position == 0) {
            struct slice bytes =
                slice_of(call->bytes.data + p.piece.position, (size_t)p.piece.size);
            if (crc32c(0, bytes.data, bytes.size) != p.piece.crc)
                continue;
            if (tail->index >= k->s->number)
                follower_add(k, &p, bytes);
        }
        map_put(&k->sound, MAP_KEY(link), k);
    }
}

static int tails_read(struct inheriting *k, const struct restore_objects *tails)
{
    struct stored *stored = &k->s->stored;
    int err = 0;
    for (size_t next = 0; err == 0 && next < tails->list.count;) {
        struct store_call calls[AT_ONCE] = {0};
        const struct restore_object *first = &tails->list.items[next];
        int count = 0;
        progress_show((int64_t)next, (int64_t)tails->list.count, "checking earlier files");
        for (int64_t bytes = 0;
             count < AT_ONCE && bytes < AT_ONCE_BYTES && next < tails->list.count; next++) {
            const struct restore_object *o = &tails->list.items[next];
            struct store_call *call = &calls[count++];
            bool all = o->index >= k->s->number ||
                       inherit_reads_all(o->needs_index, k->s->number, k->old_bytes);
            restore_object_key(stored->prefix, o, call->key);
            call->ahead = count % 4 != 0; /* uses all of the store's connections */
            call->position = all ? 0 : o->bytes;
            bytes += call->size = o->bytes + o->list_size - call->position;
        }
        stored->hands.call(stored->hands.arg, STORE_GET, calls, count);
        for (int i = 0; i < count; i++) {
            if (stored_is_down(calls[i].err)) {
                err = calls[i].err;
                memcpy(stored->outcome.reason, calls[i].reason, STORE_REASON_SIZE);
            }
            tail_see(k, first + i, &calls[i]);
            store_call_deinit(&calls[i]);
        }
    }
    progress_clear();
    return stored_report(stored, err);
}

/* --- The logs --- */

static void last_take(struct inheriting *k, struct map *tail_ids)
{
    FOR_EACH (of, k->s->last.logs.items, k->s->last.logs.count) {
        struct piece_key key = {of->topic_id, of->partition};
        struct saved_log *log = map_find(&k->s->logs, MAP_KEY(key));
        if (log == nullptr)
            continue;
        log->manifest = manifest_decode(buffer_slice(&of->saved.pieces));
        log->start_offset = of->saved.start_offset;
        log->end_offset = manifest_end_of(of);
        log->is_inherited = true;
        FOR_EACH (p, log->manifest.pieces.items, log->manifest.pieces.count)
            map_put(tail_ids, MAP_KEY(p->tail_id), log);
    }
}

static void log_check(struct inheriting *k, const struct point_log *of, struct saved_log *log)
{
    FOR_EACH (p, log->manifest.pieces.items, log->manifest.pieces.count) {
        int64_t link = manifest_link(p);
        if (map_find(&k->sound, MAP_KEY(link)) != nullptr)
            continue;
        fprintf(stderr,
                "millrace: the last backup has lost records of %s-%d, so that is copied again\n",
                of->topic, of->partition);
        saved_log_clear(log, 0);
        return;
    }
}

static struct follower *follower_take(struct inheriting *k, const struct saved_log *log,
                                      int64_t link)
{
    struct follower_key key = follower_key(log->key, link);
    return map_remove(&k->followers, MAP_KEY(key));
}

/* A run that began the log anew had a reason not to inherit it. */
static void log_continue(struct inheriting *k, struct saved_log *log)
{
    struct manifest *m = &log->manifest;
    struct follower *f = follower_take(k, log, MANIFEST_NO_LINK);
    if (f != nullptr)
        saved_log_clear(log, 0);
    else if (m->pieces.count > 0)
        f = follower_take(k, log, manifest_last_link(m));
    for (; f != nullptr; f = follower_take(k, log, manifest_last_link(m))) {
        vec_push(&m->pieces, f->is);
        m->last_crc = f->last_crc;
        m->last_epoch = f->is.piece.leader_epoch;
        log->end_offset = f->is.piece.end_offset;
        log->is_inherited = true;
        free(f);
    }
}

int inherit_run(struct saving *s, const struct point_file *file, bool from_last)
{
    struct inheriting k = {.s = s};
    struct restore_objects tails = {0};
    struct map tail_ids = {0};
    FOR_EACH (of, file->logs.items, file->logs.count)
        saving_log(s, of);
    if (from_last)
        last_take(&k, &tail_ids);
    FOR_EACH (o, s->all.list.items, s->all.list.count) {
        bool is_old = map_find(&tail_ids, MAP_KEY(o->needs_index)) != nullptr;
        if (!o->is_tail || o->is_cut || (!is_old && o->index < s->number))
            continue;
        vec_push(&tails.list, *o);
        k.old_bytes += is_old ? o->bytes : 0;
    }
    int err = tails_read(&k, &tails);
    if (err == 0 && k.reason[0] != '\0')
        fprintf(stderr, "millrace: a file of an earlier backup cannot be read: %s\n", k.reason);
    if (err == 0) {
        FOR_EACH (of, file->logs.items, file->logs.count) {
            log_check(&k, of, saving_log(s, of));
            log_continue(&k, saving_log(s, of));
        }
    }
    MAP_FOR_EACH (entry, &k.followers)
        free(entry->value);
    map_deinit(&k.followers);
    map_deinit(&k.sound);
    map_deinit(&tail_ids);
    vec_deinit(&tails.list);
    return err;
}
