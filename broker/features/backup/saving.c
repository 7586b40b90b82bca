/* Two runs at once may delete each other's tails. So each looks for the other before it
 * succeeds. */
#include "broker/features/backup/saving.h"

#include <errno.h>
#include <stdio.h>

#include "broker/features/backup/catalog.h"
#include "broker/features/backup/inherit.h"
#include "broker/features/tier/store/seal.h"
#include "proto/base/clock.h"
#include "proto/base/crc32c.h"
#include "proto/base/rng.h"
#include "proto/text/progress.h"

constexpr int TAIL_BYTES = 16 << 20;
/* A tail stays as long as any of its records does. So only small amounts of topics share one. */
constexpr int SHARED_BYTES = 256 << 10;
constexpr int POINTS_TRIED = 3; /* more that cannot be read look like another key */

static int report(const struct saving *s, const struct store_call *call)
{
    if (call->err == 0)
        return 0;
    progress_clear();
    fprintf(stderr, "millrace: cannot write to %s: %s\n", s->stored.url, call->reason);
    if (call->err == -ENOSPC || call->err == -EDQUOT)
        fprintf(stderr, "millrace: make room, or lower --keep. The next run goes on from here\n");
    return call->err;
}

static int call_now(struct saving *s, enum store_op op, struct store_call *call)
{
    s->stored.hands.call(s->stored.hands.arg, op, call, 1);
    return report(s, call);
}

static int64_t random_id(void)
{
    int64_t id;
    rng_system_bytes(&id, sizeof(id));
    return id & INT64_MAX;
}

/* --- The last backup --- */

/* The first mark creates a folder. A tier's store has marks of its own, one level higher. */
static int take_store(struct saving *s, struct slice cluster_id)
{
    static const uint8_t MARK[] = "These are backups of Millrace.\n";
    char folder[TIER_PREFIX_SIZE], marks[STORE_KEY_SIZE];
    struct stored_keys found = {0};
    struct store_part part = {.bytes = MARK, .size = sizeof(MARK) - 1};
    struct store_call get = {.size = -1}, put = {.parts = &part, .parts_count = 1};
    tier_prefix(cluster_id, folder);
    snprintf(s->stored.prefix, sizeof(s->stored.prefix), "%s" BACKUPS_FOLDER, folder);
    snprintf(get.key, sizeof(get.key), "%sstores/mark", s->stored.prefix);
    snprintf(marks, sizeof(marks), "%sstores/", folder);
    memcpy(put.key, get.key, sizeof(put.key));
    int err = stored_get(&s->stored, &get) == 0 ? 0 : call_now(s, STORE_PUT, &put);
    if (err == 0 && (err = stored_list(&s->stored, marks, &found)) == 0 && found.list.count > 0) {
        fprintf(stderr,
                "millrace: %s is the store of the cluster's tier. A backup needs another "
                "folder or prefix\n",
                s->stored.url);
        err = -EINVAL;
    }
    store_call_deinit(&get);
    store_call_deinit(&put);
    vec_deinit(&found.list);
    return err;
}

int saving_open(struct saving *s, struct slice cluster_id)
{
    int err = scratch_make(nullptr, s->scratch) ?: take_store(s, cluster_id);
    if (err != 0 || (err = stored_list_points(&s->stored, &s->all)) != 0)
        return err;
    const struct restore_object *last = stored_newest_point(&s->all);
    s->number = last != nullptr ? last->index + 1 : 1;
    for (size_t i = s->all.list.count, tried = 0; i-- > 0 && tried < POINTS_TRIED;) {
        const struct restore_object *o = &s->all.list.items[i];
        if (o->is_tail)
            continue;
        if ((err = stored_read_point(&s->stored, o, s->scratch, &s->last)) == 0)
            s->last_point = *o;
        if (err == 0 || stored_is_down(err))
            return err;
        fprintf(stderr, "millrace: the new backup does not build on that one\n");
        tried++;
    }
    point_file_deinit(&s->last);
    s->last = (struct point_file){0};
    return 0;
}

/* A cluster that started empty with the same id knows none of the former topics. */
static bool knows_topics_of(const struct point_file *file, const struct point_file *last)
{
    struct map ids = {0};
    bool knows = last->logs.count == 0;
    FOR_EACH (log, file->logs.items, file->logs.count)
        map_put(&ids, MAP_KEY(log->topic_id), &ids);
    FOR_EACH (gone, file->gone.items, file->gone.count)
        map_put(&ids, MAP_KEY(gone->topic_id), &ids);
    FOR_EACH (log, last->logs.items, last->logs.count)
        knows = knows || map_find(&ids, MAP_KEY(log->topic_id)) != nullptr;
    map_deinit(&ids);
    return knows;
}

static int history_choose(struct saving *s, const struct point_file *file, bool full)
{
    const struct point_file *last = &s->last;
    bool is_restored = file->generation > last->generation;
    bool continues = is_restored ? file->restored_from_ms == s->last_point.written_ms
                                 : file->generation == last->generation &&
                                       file->applied_index >= last->applied_index &&
                                       knows_topics_of(file, last);
    s->history = s->last_point.index > 0 && continues ? s->last_point.needs_index : s->number;
    if (continues || is_restored || full)
        return 0;
    fprintf(stderr, "millrace: the last backup there is ahead of this cluster, which may have "
                    "started empty with the same cluster.id. Restore it, or add --full\n");
    return -EINVAL;
}

/* Lists the store again. `own` points of this number are expected. */
static int check_alone(struct saving *s, const struct point_file *file, int own)
{
    int err = stored_list_points(&s->stored, &s->all);
    struct map tails = manifest_tails(&s->all);
    FOR_EACH (o, s->all.list.items, s->all.list.count)
        own -= !o->is_tail && o->index >= s->number;
    bool alone = own >= 0;
    FOR_EACH (of, file->logs.items, file->logs.count)
        alone = alone && manifest_has_tails(&saving_log(s, of)->manifest, &tails);
    map_deinit(&tails);
    if (err != 0 || alone)
        return err;
    fprintf(stderr, "millrace: %s has changed meanwhile. Make one backup at a time\n",
            s->stored.url);
    return -EBUSY;
}

/* Deletes the tails of this run and of unfinished ones that no log uses. A failure costs only
 * space, and a bucket may forbid deletions. */
static void unused_delete(struct saving *s, const struct point_file *file)
{
    struct restore_objects unused = {0};
    struct map used = {0};
    FOR_EACH (of, file->logs.items, file->logs.count) {
        const struct manifest *m = &saving_log(s, of)->manifest;
        FOR_EACH (p, m->pieces.items, m->pieces.count)
            map_put(&used, MAP_KEY(p->tail_id), s);
    }
    FOR_EACH (o, s->all.list.items, s->all.list.count)
        if (o->is_tail && o->index >= s->number && !map_find(&used, MAP_KEY(o->needs_index)))
            vec_push(&unused.list, *o);
    (void)!stored_delete(&s->stored, &unused);
    vec_deinit(&unused.list);
    map_deinit(&used);
}

int saving_begin(struct saving *s, const struct point_file *file, bool full, int64_t keep)
{
    int64_t points = 0;
    int err = history_choose(s, file, full);
    FOR_EACH (o, s->all.list.items, s->all.list.count)
        points += !o->is_tail;
    if (err == 0 && keep > 0 && points > keep && s->last_point.index > 0) {
        (void)!catalog_prune(&s->stored, s->scratch, &(struct catalog_pruning){.keep = keep});
        err = stored_list_points(&s->stored, &s->all);
    }
    if (err == 0)
        err = inherit_run(s, file, !full) ?: check_alone(s, file, 0);
    if (err == 0)
        unused_delete(s, file);
    return err;
}

/* --- Records --- */

struct saved_log *saving_log(struct saving *s, const struct point_log *of)
{
    struct piece_key key = {of->topic_id, of->partition};
    struct saved_log *log = map_find(&s->logs, MAP_KEY(key));
    if (log == nullptr) {
        map_put(&s->logs, MAP_KEY(key), log = mem_alloc(sizeof(*log)));
        *log = (struct saved_log){.key = key, .checked_epoch = -1};
    }
    return log;
}

void saved_log_clear(struct saved_log *log, int64_t offset)
{
    vec_deinit(&log->manifest.pieces);
    log->manifest = (struct manifest){.lack = log->manifest.lack};
    log->end_offset = offset;
    log->is_inherited = false;
}

void saved_log_start_at(struct saved_log *log, int64_t offset)
{
    struct manifest *m = &log->manifest;
    size_t kept = 0;
    FOR_EACH (p, m->pieces.items, m->pieces.count)
        if (p->piece.end_offset > offset)
            m->pieces.items[kept++] = *p;
    m->pieces.count = kept;
    if (kept == 0 || m->pieces.items[0].piece.base_offset > offset)
        saved_log_clear(log, offset);
}

static void call_done(struct store_call *call)
{
    sem_post(call->arg);
}

static int tail_await(struct saving *s, struct saving_tail *t)
{
    if (!t->runs)
        return 0;
    semaphore_wait(&t->ended, 1);
    sem_destroy(&t->ended);
    store_call_deinit(&t->call);
    t->runs = false;
    buffer_clear(&t->bytes);
    vec_clear(&t->pieces);
    return report(s, &t->call);
}

static struct saving_tail *tail_open(struct saving *s)
{
    return &s->tails[s->tails_sent % SAVING_UPLOADS];
}

/* Begins the upload of the open tail, and waits until there is room for the next one. */
static int tail_send(struct saving *s)
{
    struct saving_tail *t = tail_open(s);
    struct restore_object o = {.index = s->number,
                               .needs_index = t->id,
                               .written_ms = clock_wall_ms(),
                               .bytes = (int64_t)t->bytes.size,
                               .list_size = (int64_t)t->pieces.count * PIECE_SIZE,
                               .is_tail = true};
    if (o.bytes == 0)
        return 0;
    FOR_EACH (piece, t->pieces.items, t->pieces.count)
        restore_piece_append(&t->bytes, piece);
    o.list_crc = crc32c(0, t->bytes.data + o.bytes, (size_t)o.list_size);
    t->part = (struct store_part){.bytes = t->bytes.data, .size = (int64_t)t->bytes.size};
    t->call = (struct store_call){
        .parts = &t->part, .parts_count = 1, .done = call_done, .arg = &t->ended};
    restore_object_key(s->stored.prefix, &o, t->call.key);
    CHECK(sem_init(&t->ended, 0, 0) == 0);
    t->runs = true;
    s->stored.host.store.put(s->stored.host.store.arg, &t->call);
    s->tails_sent++;
    return tail_await(s, tail_open(s));
}

int saving_add(struct saving *s, struct saved_log *log, struct slice batch,
               const struct batch_header *h)
{
    struct saving_tail *t = tail_open(s);
    struct manifest *m = &log->manifest;
    bool shared =
        t->pieces.count > 0 && !uuid_equal(t->pieces.items[0].key.topic_id, log->key.topic_id);
    int err = t->bytes.size + batch.size > (shared ? SHARED_BYTES : TAIL_BYTES) ? tail_send(s) : 0;
    if ((t = tail_open(s))->bytes.size == 0)
        t->id = random_id();
    struct manifest_piece *last =
        m->pieces.count > 0 ? &m->pieces.items[m->pieces.count - 1] : nullptr;
    if (last == nullptr || last->tail_id != t->id ||
        last->piece.position + last->piece.size != (int64_t)t->bytes.size) {
        struct piece piece = {.key = log->key,
                              .start_offset = manifest_last_link(m),
                              .base_offset = log->end_offset,
                              .position = (int64_t)t->bytes.size};
        vec_push(&t->pieces, piece);
        vec_push(&m->pieces, ((struct manifest_piece){t->id, piece}));
        last = &m->pieces.items[m->pieces.count - 1];
    }
    buffer_append_slice(&t->bytes, batch);
    last->piece.crc = crc32c(last->piece.crc, batch.data, batch.size);
    last->piece.size += (int64_t)batch.size;
    last->piece.end_offset = log->end_offset = batch_next_offset(h);
    last->piece.leader_epoch = m->last_epoch = h->leader_epoch;
    m->last_crc = h->crc;
    t->pieces.items[t->pieces.count - 1] = last->piece;
    s->new_bytes += (int64_t)batch.size;
    return err;
}

/* --- The point --- */

static int point_put(struct saving *s, const char *path, struct restore_object *o)
{
    char sealed[FS_PATH_MAX];
    struct fs_file file;
    snprintf(sealed, sizeof(sealed), "%s/sealed", s->scratch);
    o->bytes = seal_file(seal_close, stored_secret(&s->stored), path, sealed);
    int err = o->bytes < 0 ? (int)o->bytes : fs_real.open(nullptr, sealed, FS_READ, &file);
    if (err != 0)
        return place_report(err, "write", sealed);
    struct store_part part = {.fd = file.fd, .size = o->bytes};
    struct store_call call = {.parts = &part, .parts_count = 1};
    restore_object_key(s->stored.prefix, o, call.key);
    err = call_now(s, STORE_PUT, &call);
    store_call_deinit(&call);
    fs_real.close(nullptr, file);
    return err;
}

int saving_finish(struct saving *s, const char *path, struct point_file *file, int64_t taken_ms)
{
    int err = tail_send(s);
    FOR_EACH (t, s->tails, SAVING_UPLOADS)
        err = tail_await(s, t) ?: err;
    FOR_EACH (of, file->logs.items, file->logs.count) {
        struct saved_log *log = saving_log(s, of);
        int64_t bytes = manifest_bytes(&log->manifest);
        s->all_bytes += bytes;
        log->manifest.whole_bytes = log->manifest.whole_bytes ?: bytes;
        of->saved.start_offset = log->start_offset;
        of->saved.end_offset = log->end_offset + (log->manifest.lack != LACK_NONE);
        of->saved.end_before = log->end_before;
        manifest_encode(&log->manifest, &of->saved.pieces);
    }
    if (err == 0 && (err = point_file_save(path, file)) != 0)
        fprintf(stderr, "millrace: %s\n", file->reason);
    struct restore_object o = {
        .index = s->number, .needs_index = s->history, .written_ms = taken_ms};
    if (err != 0 || (err = check_alone(s, file, 0) ?: point_put(s, path, &o)) != 0)
        return err;
    if ((err = check_alone(s, file, 1)) == 0)
        unused_delete(s, file);
    else if (err == -EBUSY)
        (void)!stored_delete(&s->stored, &(struct restore_objects){{.items = &o, .count = 1}});
    return err;
}

void saving_deinit(struct saving *s)
{
    FOR_EACH (t, s->tails, SAVING_UPLOADS) {
        tail_await(s, t);
        buffer_deinit(&t->bytes);
        vec_deinit(&t->pieces);
    }
    MAP_FOR_EACH (entry, &s->logs) {
        saved_log_clear(entry->value, 0);
        free(entry->value);
    }
    map_deinit(&s->logs);
    point_file_deinit(&s->last);
    vec_deinit(&s->all.list);
    scratch_remove(s->scratch);
    stored_close(&s->stored);
}
