/* One GET covers all wanted ranges of an object. */
#include "broker/features/backup/downloads.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "broker/features/backup/places.h"

constexpr int AHEAD_MAX = 96;
constexpr int AHEAD_BYTES_MAX = 512 << 20;
constexpr int MAPPED_MIN = 64 << 10; /* a smaller range is copied, and stays in its file */
constexpr int OPEN_MAX = 512;        /* files that are kept open between two uses */

struct download {
    struct stored *stored;
    struct store_call call; /* owns its path; NULL: it has not begun, or was removed */
    sem_t ended;
    bool runs;
    int fd;
    size_t number;
    int64_t uses;
};

static struct slice key_of(const struct download_range *range)
{
    return range->tail != nullptr ? MAP_KEY(range->tail) : MAP_KEY(range->object);
}

static struct download download_of(const struct download_range *range, size_t number)
{
    struct download o = {.stored = range->stored, .number = number, .fd = -1};
    struct tier_place place = {o.stored->prefix, range->log->topic_id, range->log->partition};
    if (range->tail != nullptr)
        restore_object_key(place.prefix, range->tail, o.call.key);
    else
        tier_entry_key(&place, range->object, o.call.key);
    o.call.position = range->position;
    o.call.size = range->size;
    return o;
}

void downloads_want(struct downloads *d, const struct download_range *range)
{
    struct download *o = map_find(&d->by_object, key_of(range));
    if (o == nullptr) {
        o = mem_alloc(sizeof(*o));
        *o = download_of(range, d->list.count);
        map_put(&d->by_object, key_of(range), o);
        vec_push(&d->list, o);
    }
    int64_t end = MAX(o->call.position + o->call.size, range->position + range->size);
    o->call.position = MIN(o->call.position, range->position);
    o->call.size = end - o->call.position;
    o->uses++;
}

static void call_done(struct store_call *call)
{
    sem_post(call->arg);
}

static void begin(const struct downloads *d, struct download *o)
{
    char path[FS_PATH_MAX + 32];
    snprintf(path, sizeof(path), "%s.%zu", d->path, o->number);
    CHECK(sem_init(&o->ended, 0, 0) == 0);
    o->call.path = mem_strdup(path);
    o->call.ahead = o->number % 4 != 0; /* uses all of the store's connections */
    o->call.done = call_done;
    o->call.arg = &o->ended;
    o->runs = true;
    o->stored->host.store.get(o->stored->host.store.arg, &o->call);
}

static void await(struct download *o)
{
    if (!o->runs)
        return;
    semaphore_wait(&o->ended, 1);
    sem_destroy(&o->ended);
    o->runs = false;
}

static void file_close(struct downloads *d, struct download *o)
{
    if (o->fd < 0)
        return;
    close(o->fd);
    o->fd = -1;
    d->open--;
}

static void file_remove(struct downloads *d, struct download *o)
{
    await(o);
    file_close(d, o);
    if (o->call.path != nullptr)
        unlink(o->call.path);
    free((char *)o->call.path);
    o->call.path = nullptr;
    store_call_deinit(&o->call);
}

static void run_ahead(struct downloads *d, size_t number)
{
    for (; d->reached <= number; d->reached++)
        d->ahead_bytes -= d->list.items[d->reached]->call.size;
    while (d->begun < MIN(d->list.count, d->reached + AHEAD_MAX) &&
           d->ahead_bytes < AHEAD_BYTES_MAX) {
        d->ahead_bytes += d->list.items[d->begun]->call.size;
        begin(d, d->list.items[d->begun++]);
    }
}

static int show(const struct download *o, const struct download_range *range,
                int (*use)(void *arg, struct slice bytes), void *arg)
{
    int64_t at = range->position - o->call.position;
    size_t size = (size_t)range->size;
    uint8_t small[MAPPED_MIN];
    if (size < MAPPED_MIN)
        return fs_real.read(nullptr, (struct fs_file){o->fd}, small, size, at) == range->size
                   ? use(arg, slice_of(small, size))
                   : place_report(-EIO, "read", o->call.path);
    uint8_t *bytes = mmap(nullptr, (size_t)o->call.size, PROT_READ, MAP_PRIVATE, o->fd, 0);
    if (bytes == MAP_FAILED)
        return place_report(-errno, "read", o->call.path);
    int err = use(arg, slice_of(bytes + at, size));
    munmap(bytes, (size_t)o->call.size);
    (void)!fallocate(o->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, at, range->size);
    return err;
}

int downloads_take(struct downloads *d, const struct download_range *range, bool wanted,
                   int (*use)(void *arg, struct slice bytes), void *arg)
{
    struct download single, *o = wanted ? map_find(&d->by_object, key_of(range)) : nullptr;
    if (o != nullptr) {
        run_ahead(d, o->number);
    } else {
        single = download_of(range, d->list.count);
        begin(d, o = &single);
    }
    await(o);
    int err = o->call.err;
    if (err == 0 && o->fd < 0 && (o->fd = open(o->call.path, O_RDWR | O_CLOEXEC)) >= 0)
        d->open++;
    if (err == 0) {
        err = o->fd >= 0 ? show(o, range, use, arg) : place_report(-errno, "read", o->call.path);
    } else {
        memcpy(o->stored->outcome.reason, o->call.reason, STORE_REASON_SIZE);
        err = err == -ENOENT || err == -ERANGE ? 0 : stored_report(o->stored, err);
    }
    if (--o->uses <= 0)
        file_remove(d, o);
    else if (d->open > OPEN_MAX)
        file_close(d, o);
    return err;
}

void downloads_deinit(struct downloads *d)
{
    FOR_EACH (o, d->list.items, d->list.count) {
        file_remove(d, *o);
        free(*o);
    }
    vec_deinit(&d->list);
    map_deinit(&d->by_object);
    *d = (struct downloads){.path = d->path};
}
