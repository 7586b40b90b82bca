/* Loads pieces from the store, checks them, and drops them again. */
#include "replication/tier/cache.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "proto/base/mutant.h"
#include "proto/base/thread.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log.h"

constexpr int MEMORY_BYTES_MAX = 16 << 20;
constexpr int LOADS_AHEAD_MAX = 32;
constexpr int RETRY_MS = 500;
constexpr int AWAITED_MS = 1000; /* a reader has this long to come for its chunk */
constexpr int IDLE_MS = 300000;
constexpr int TELL_MS = 10000; /* between two log lines about failed loads */
constexpr int BLOCK_BYTES = 256 << 10;
constexpr int DISK_SHARE = 10;
constexpr int NAME_SIZE = 24; /* of a file in the folder, with its slash */

/* Compared as bytes, so it has no padding. */
struct item_key {
    struct uuid topic_id;
    int64_t base_offset;
    int64_t position; /* of a chunk; -1: a page or a footer */
    int32_t partition;
    uint32_t crc;
};

enum item_state { ITEM_LOADING, ITEM_READY, ITEM_FAILED };

/* It is constant, and stays until the cache is freed. */
struct folder {
    const struct fs *fs;
    char dir[FS_PATH_MAX - NAME_SIZE], compacted_path[FS_PATH_MAX];
    struct folder *former;
};

struct item {
    struct tier_piece piece;
    struct tier_cache *cache; /* constant, like the next four */
    const struct folder *folder;
    struct item_key key;
    struct tier_entry entry;
    int64_t number;   /* names its file */
    atomic_bool lost; /* somebody has removed that */
    /* guarded by the cache's lock */
    struct list link; /* in `idle`, unless it is loading */
    enum item_state state;
    int users;
    bool unread;  /* a chunk that was loaded ahead, and not wanted yet */
    bool told;    /* a reader got the failure */
    bool awaited; /* a reader waits for it */
    int64_t used_ms;
    int64_t memory_bytes;
};

struct load {
    struct store_call call;
    struct item *item;
    char path[];
};

struct tier_cache {
    struct tier_cache_parts parts; /* constant; `fs` and `dir` are not used */
    struct folder *_Atomic folder; /* for new items */
    struct mutex lock;
    /* guarded by lock */
    struct map items; /* struct item_key -> struct item */
    struct list idle; /* the first one goes first */
    int64_t next_number;
    int loads;
    int64_t unread_bytes;
    int64_t bytes_max; /* as the disk allows it now */
    int64_t bytes_per_second, paid_us;
    int64_t told_ms;
    struct tier_cache_counts counts;
};

static struct item *item_of(const struct tier_piece *piece)
{
    return CONTAINER_OF(piece, struct item, piece);
}

static int64_t file_bytes(const struct item *item)
{
    return item->piece.chunk.end_position - item->piece.chunk.position;
}

static void item_path(const struct item *item, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%" PRId64, item->folder->dir, item->number);
}

static int64_t now_ms(const struct tier_cache *cache)
{
    return cache->parts.now_ms(cache->parts.arg);
}

/* --- Dropping --- */

static void note_read(struct tier_cache *cache, struct item *item)
{
    cache->unread_bytes -= item->unread ? file_bytes(item) : 0;
    item->unread = false;
}

static void item_unlink(struct tier_cache *cache, struct item *item)
{
    map_remove(&cache->items, MAP_KEY(item->key));
    list_remove(&item->link);
    note_read(cache, item);
    cache->counts.file_bytes -= item->state == ITEM_READY ? file_bytes(item) : 0;
    cache->counts.memory_bytes -= item->memory_bytes;
}

static void item_free(struct item *item)
{
    char path[FS_PATH_MAX];
    const struct fs *fs = item->folder->fs;
    item_path(item, path);
    if (item->state == ITEM_READY && file_bytes(item) > 0)
        (void)fs->remove(fs->arg, path); /* otherwise the next start removes it */
    buffer_deinit(&item->piece.bytes);
    vec_deinit(&item->piece.marks);
    free(item);
}

/* Drops what is too much, or too old. `newest` stays in any case. So do chunks that readers are
 * about to take, unless the disk is nearly full: else each load would push out the one before. */
static void trim(struct tier_cache *cache, const struct item *newest, int64_t idle_before_ms)
{
    struct list gone, *link;
    const struct folder *folder = cache->folder;
    int64_t free_bytes = folder->fs->free_bytes(folder->fs->arg, folder->dir), now = now_ms(cache);
    list_init(&gone);
    mutex_lock(&cache->lock);
    if (free_bytes >= 0)
        cache->bytes_max =
            MIN(cache->parts.bytes_max, (free_bytes + cache->counts.file_bytes) / DISK_SHARE);
    LIST_FOR_EACH (item, &cache->idle, struct item, link) {
        bool files = cache->counts.file_bytes > cache->bytes_max;
        bool memory = cache->counts.memory_bytes > MEMORY_BYTES_MAX;
        if (!files && !memory && idle_before_ms == INT64_MIN)
            break;
        bool file_goes = file_bytes(item) > 0 && (files || item->folder != folder);
        bool goes = memory || file_goes || item->used_ms < idle_before_ms;
        bool spared = item->awaited && now - item->used_ms < AWAITED_MS &&
                      (free_bytes < 0 || free_bytes > cache->counts.file_bytes);
        if (!goes || spared || item->users > 0 || item == newest)
            continue;
        item_unlink(cache, item);
        list_push_back(&gone, &item->link);
    }
    mutex_unlock(&cache->lock);
    while ((link = list_pop_front(&gone)) != nullptr)
        item_free(CONTAINER_OF(link, struct item, link));
}

void tier_cache_tend(struct tier_cache *cache)
{
    trim(cache, nullptr, now_ms(cache) - IDLE_MS);
}

void tier_cache_forget(struct tier_cache *cache, bool (*is_gone)(void *arg, struct uuid topic_id),
                       void *arg)
{
    struct list gone, *link;
    list_init(&gone);
    mutex_lock(&cache->lock);
    LIST_FOR_EACH (item, &cache->idle, struct item, link) {
        if (item->users > 0 || !is_gone(arg, item->key.topic_id))
            continue;
        item_unlink(cache, item);
        list_push_back(&gone, &item->link);
    }
    mutex_unlock(&cache->lock);
    while ((link = list_pop_front(&gone)) != nullptr)
        item_free(CONTAINER_OF(link, struct item, link));
}

/* --- Loading --- */

/* Notes the batches that begin in this block. *next is the place of the next one. */
static int mark_block(struct tier_piece *piece, struct slice block, int64_t position,
                      struct tier_mark *next)
{
    while (next->position < position + MIN((int64_t)block.size, (int64_t)BLOCK_BYTES)) {
        struct batch_header h;
        size_t at = (size_t)(next->position - position), count = piece->marks.count;
        if (batch_header_decode(slice_of(block.data + at, block.size - at), &h) != 0)
            return -EBADMSG;
        if (count == 0 ||
            next->position - piece->marks.items[count - 1].position >= TIER_MARK_BYTES)
            vec_push(&piece->marks, *next);
        struct tier_mark *last = &piece->marks.items[piece->marks.count - 1];
        last->max_timestamp = MAX(last->max_timestamp, h.max_timestamp);
        next->position += batch_size(&h);
        next->offset = (int64_t)((uint64_t)h.base_offset + (uint64_t)h.last_offset_delta + 1);
    }
    return 0;
}

/* Continues the chunk's checksum over a block. The marks from `first` on begin in it. */
static uint32_t sum_block(struct tier_piece *piece, size_t first, struct slice block,
                          int64_t position, uint32_t crc)
{
    size_t done = 0;
    for (size_t i = first; i < piece->marks.count; i++) {
        struct tier_mark *mark = &piece->marks.items[i];
        size_t at = (size_t)(mark->position - position);
        crc = mark->crc = crc32c(crc, block.data + done, at - done);
        done = at;
    }
    return crc32c(crc, block.data + done, MIN(block.size, (size_t)BLOCK_BYTES) - done);
}

/* Checks a chunk's file, and sets its marks. */
static int check_chunk(struct item *item)
{
    const struct fs *fs;
    struct fs_file file;
    struct tier_mark next = {item->piece.chunk.base_offset, 0, -1, 0};
    int64_t size = file_bytes(item);
    uint32_t crc = 0;
    int err = tier_piece_open(&item->piece, &fs, &file);
    if (err != 0)
        return err;
    uint8_t *block = mem_alloc(BLOCK_BYTES + BATCH_HEADER_SIZE);
    for (int64_t at = 0; err == 0 && at < size; at += BLOCK_BYTES) {
        int64_t wanted = MIN(size - at, (int64_t)BLOCK_BYTES + BATCH_HEADER_SIZE);
        int64_t got = fs->read(fs->arg, file, block, (size_t)wanted, at);
        err = got < 0 ? (int)got : got < wanted ? -EBADMSG : 0;
        if (err != 0)
            break;
        size_t first = item->piece.marks.count;
        err = mark_block(&item->piece, slice_of(block, (size_t)got), at, &next);
        crc = sum_block(&item->piece, first, slice_of(block, (size_t)got), at, crc);
    }
    free(block);
    fs->close(fs->arg, file);
    bool same = crc == item->piece.chunk.crc || MUTANT(MUTANT_TIER_CHUNKS_TRUSTED);
    return err != 0 ? err : same && next.position == size ? 0 : -EBADMSG;
}

static int check(struct item *item, struct store_call *call)
{
    if (file_bytes(item) > 0)
        return check_chunk(item);
    struct slice bytes = buffer_slice(&call->bytes);
    if (!tier_entry_matches(&item->entry, bytes) ||
        (item->entry.level == 0 && !footer_is_valid(&item->entry, bytes)))
        return -EBADMSG;
    item->piece.bytes = call->bytes;
    call->bytes = (struct buffer){0};
    return 0;
}

/* Returns whether the failure is to be logged. */
static bool note_failure(struct tier_cache *cache, const struct store_call *call, int64_t now)
{
    cache->counts.errors++;
    if (cache->counts.failing_since_ms < 0 || now - cache->counts.failed_ms > IDLE_MS)
        cache->counts.failing_since_ms = now;
    cache->counts.failed_ms = now;
    memcpy(cache->counts.reason, call->reason, sizeof(call->reason));
    if (now - cache->told_ms < TELL_MS || call->err == -ECANCELED)
        return false;
    cache->told_ms = now;
    return true;
}

static bool item_settle(struct item *item, const struct store_call *call)
{
    struct tier_cache *cache = item->cache;
    int64_t now = now_ms(cache);
    mutex_lock(&cache->lock);
    bool tell = call->err != 0 && note_failure(cache, call, now);
    item->state = call->err == 0 ? ITEM_READY : ITEM_FAILED;
    item->used_ms = now;
    item->memory_bytes = (int64_t)(sizeof(*item) + item->piece.bytes.capacity +
                                   item->piece.marks.capacity * sizeof(struct tier_mark));
    cache->counts.memory_bytes += item->memory_bytes;
    list_push_back(&cache->idle, &item->link);
    if (call->err == 0) {
        cache->counts.bytes += call->size;
        cache->counts.file_bytes += file_bytes(item);
        cache->counts.failing_since_ms = -1;
    }
    mutex_unlock(&cache->lock);
    return tell;
}

/* Otherwise the kernel would write many chunks at once. The readers do not wait for this. */
static void write_out(const struct fs *fs, const struct store_call *call)
{
    struct fs_file file;
    if (fs->write_out == nullptr || fs->open(fs->arg, call->path, FS_READ, &file) != 0)
        return;
    fs_write_out(fs, file, 0, call->size);
    fs->close(fs->arg, file);
}

static void load_done(struct store_call *call)
{
    struct load *load = CONTAINER_OF(call, struct load, call);
    struct item *item = load->item;
    struct tier_cache *cache = item->cache;
    struct item_key key = item->key;
    if (call->err == 0 && (call->err = check(item, call)) != 0)
        snprintf(call->reason, sizeof(call->reason), "%s",
                 call->err == -EBADMSG ? "the object is damaged" : strerror(-call->err));
    const struct fs *fs = item->folder->fs;
    if (call->err != 0 && call->path != nullptr && fs->remove(fs->arg, call->path) == -ENOENT)
        (void)fs->make_dir(fs->arg, item->folder->dir); /* it may have been removed for room */
    if (item_settle(item, call))
        LOG_ERROR("could not read from the store",
                  "key=%s reason=\"%s\" next=\"consumers wait, nothing is skipped\"", call->key,
                  call->reason);
    trim(cache, item, INT64_MIN);
    cache->parts.loaded(cache->parts.arg, key.topic_id, key.partition);
    if (call->err == 0 && call->path != nullptr)
        write_out(fs, call);
    mutex_lock(&cache->lock);
    cache->loads--; /* only now, so that reading ahead cannot outrun the disk */
    mutex_unlock(&cache->lock);
    store_call_deinit(call);
    free(load);
}

static void load_begin(struct tier_cache *cache, const struct tier_ask *ask, struct item_key key)
{
    char path[FS_PATH_MAX];
    struct item *item = mem_zalloc(sizeof(*item));
    item->cache = cache;
    item->folder = cache->folder;
    item->key = key;
    item->entry = *ask->entry;
    item->number = cache->next_number++;
    item->unread = ask->ahead > 0;
    item->awaited = ask->ahead == 0;
    atomic_init(&item->piece.streak, ask->ahead);
    item_path(item, path);
    struct load *load = mem_zalloc(sizeof(*load) + strlen(path) + 1);
    memcpy(load->path, path, strlen(path));
    load->item = item;
    load->call.done = load_done;
    load->call.ahead = ask->ahead > 0;
    tier_entry_ask(ask->place, ask->entry, &load->call);
    if (ask->chunk != nullptr) {
        item->piece.chunk = *ask->chunk;
        load->call.position = ask->chunk->position;
        load->call.size = file_bytes(item);
        load->call.path = load->path;
    }
    map_put(&cache->items, MAP_KEY(key), item);
    cache->unread_bytes += item->unread ? file_bytes(item) : 0;
    cache->loads++;
    cache->counts.requests++;
    cache->counts.misses += ask->chunk != nullptr && ask->ahead == 0;
    cache->paid_us += load->call.size * 1000000 / cache->bytes_per_second;
    cache->parts.store->get(cache->parts.store->arg, &load->call);
}

/* Half of the cache is for what was not read yet. So many readers get shorter windows, and do not
 * push out each other's chunks. */
static bool may_load(struct tier_cache *cache, const struct tier_ask *ask, int64_t now)
{
    int64_t size = ask->chunk != nullptr ? ask->chunk->end_position - ask->chunk->position : 0;
    cache->paid_us = MAX(cache->paid_us, (now - 1000) * 1000);
    if (cache->paid_us > now * 1000)
        return false;
    return ask->ahead == 0 ||
           (cache->loads < LOADS_AHEAD_MAX && cache->unread_bytes + size <= cache->bytes_max / 2);
}

static int item_use(struct tier_cache *cache, struct item *item, const struct tier_ask *ask)
{
    if (ask->ahead > atomic_load(&item->piece.streak))
        atomic_store(&item->piece.streak, ask->ahead);
    if (ask->ahead == 0) {
        note_read(cache, item);
        item->awaited = item->state == ITEM_LOADING;
    }
    if (item->state == ITEM_FAILED && !item->told && ask->ahead == 0) {
        item->told = true;
        return -EIO;
    }
    if (item->state != ITEM_READY)
        return -EAGAIN;
    item->users++;
    item->used_ms = now_ms(cache);
    list_remove(&item->link);
    list_push_back(&cache->idle, &item->link);
    cache->counts.hits += ask->chunk != nullptr && ask->ahead == 0;
    return 0;
}

int tier_cache_find(struct tier_cache *cache, const struct tier_ask *ask, struct tier_piece **piece)
{
    struct item_key key = {.topic_id = ask->place->topic_id,
                           .base_offset = ask->entry->base_offset,
                           .position = ask->chunk != nullptr ? ask->chunk->position : -1,
                           .partition = ask->place->partition,
                           .crc = ask->entry->crc};
    int64_t now = now_ms(cache);
    mutex_lock(&cache->lock);
    struct item *item = map_find(&cache->items, MAP_KEY(key));
    if (item != nullptr && ((item->state == ITEM_FAILED && now - item->used_ms >= RETRY_MS) ||
                            (item->state == ITEM_READY && item->lost && item->users == 0))) {
        item_unlink(cache, item);
        item_free(item); /* it has no file */
        item = nullptr;
    }
    int err = item != nullptr ? item_use(cache, item, ask) : -EAGAIN;
    if (item == nullptr && may_load(cache, ask, now))
        load_begin(cache, ask, key);
    mutex_unlock(&cache->lock);
    *piece = err == 0 ? &item->piece : nullptr;
    return err;
}

void tier_piece_release(struct tier_piece *piece, bool used_up)
{
    if (piece == nullptr)
        return;
    struct item *item = item_of(piece);
    struct tier_cache *cache = item->cache;
    mutex_lock(&cache->lock);
    item->users--;
    if (used_up) {
        list_remove(&item->link);
        list_push_front(&cache->idle, &item->link);
    }
    mutex_unlock(&cache->lock);
}

void tier_piece_path(const struct tier_piece *piece, char path[FS_PATH_MAX])
{
    item_path(item_of(piece), path);
}

int tier_piece_open(const struct tier_piece *piece, const struct fs **fs, struct fs_file *file)
{
    char path[FS_PATH_MAX];
    item_path(item_of(piece), path);
    *fs = item_of(piece)->folder->fs;
    int err = (*fs)->open((*fs)->arg, path, FS_READ, file);
    item_of(piece)->lost = err == -ENOENT;
    return err;
}

/* --- The cache --- */

void tier_cache_set_rate(struct tier_cache *cache, int64_t bytes_per_second)
{
    mutex_lock(&cache->lock);
    if (bytes_per_second != cache->bytes_per_second)
        cache->paid_us = INT64_MIN;
    cache->bytes_per_second = bytes_per_second;
    mutex_unlock(&cache->lock);
}

struct tier_cache_counts tier_cache_counts(struct tier_cache *cache)
{
    mutex_lock(&cache->lock);
    struct tier_cache_counts counts = cache->counts;
    mutex_unlock(&cache->lock);
    return counts;
}

void tier_cache_move(struct tier_cache *cache, const struct fs *fs, const char *dir)
{
    struct folder *folder = mem_zalloc(sizeof(*folder));
    folder->fs = fs;
    folder->former = cache->folder;
    snprintf(folder->dir, sizeof(folder->dir), "%s", dir);
    snprintf(folder->compacted_path, sizeof(folder->compacted_path), "%s/compacted", dir);
    int err = partition_folder_remove(fs, folder->dir);
    if (err == 0)
        err = fs->make_dir(fs->arg, folder->dir);
    if (err != 0)
        LOG_WARN("could not empty the tier's cache", "dir=%s error=\"%s\"", dir, strerror(-err));
    cache->folder = folder;
}

const char *tier_cache_compacted_path(struct tier_cache *cache)
{
    const struct folder *folder = cache->folder;
    return folder->compacted_path;
}

struct tier_cache *tier_cache_new(const struct tier_cache_parts *parts)
{
    struct tier_cache *cache = mem_zalloc(sizeof(*cache));
    cache->parts = *parts;
    cache->bytes_max = parts->bytes_max;
    cache->bytes_per_second = INT64_MAX;
    cache->paid_us = INT64_MIN;
    cache->told_ms = INT64_MIN / 2;
    cache->counts.failing_since_ms = -1;
    mutex_init(&cache->lock);
    list_init(&cache->idle);
    tier_cache_move(cache, parts->fs, parts->dir);
    return cache;
}

void tier_cache_free(struct tier_cache *cache)
{
    if (cache == nullptr)
        return;
    CHECK(cache->loads == 0);
    MAP_FOR_EACH (entry, &cache->items)
        item_free(entry->value);
    map_deinit(&cache->items);
    mutex_deinit(&cache->lock);
    for (struct folder *folder = cache->folder, *former; folder != nullptr; folder = former) {
        former = folder->former;
        free(folder);
    }
    free(cache);
}
