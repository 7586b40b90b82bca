/* Sends answers that contain pieces of files. */
#include "broker/core/net/output.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>

#include "proto/base/clock.h"
#include "proto/records.h"
#include "replication/log/files/fs.h"
#include "replication/log/files/page_cache.h"

constexpr int COPIED_PIECE_MAX = 32 << 10;  /* for larger pieces sendfile is cheaper */
constexpr int COPIED_BYTES_MAX = 256 << 10; /* of all copied pieces that wait for a slow client */
constexpr int TINY_PIECE_MAX = 1024;        /* sendfile needs this much memory for a piece anyway */
constexpr int PIECE_BYTES = 64 << 10;       /* under TLS, read from a file at a time */
constexpr int TURN_BYTES = 256 << 10; /* then the thread's other connections have their turn */

struct late {
    struct list link;
    struct file_range file;
    int32_t taken;              /* bytes of the file that are sent, or in `ready` */
    int32_t good_from, good_to; /* these bytes were whole, good batches at good_ms */
    int64_t good_ms;
    struct evbuffer *behind; /* the bytes that follow the file */
};

void output_init(struct output *o, struct tls_conn *tls)
{
    *o = (struct output){.ready = evbuffer_new(), .tls = tls};
    CHECK(o->ready != nullptr);
    list_init(&o->late);
}

static void late_free(struct output *o, struct late *l)
{
    o->late_bytes -= (size_t)(l->file.size - l->taken) + evbuffer_get_length(l->behind);
    list_remove(&l->link);
    l->file.release(l->file.owner);
    evbuffer_free(l->behind);
    free(l);
}

void output_deinit(struct output *o)
{
    LIST_FOR_EACH (l, &o->late, struct late, link)
        late_free(o, l);
    evbuffer_free(o->ready);
}

size_t output_size(const struct output *o)
{
    return evbuffer_get_length(o->ready) + o->late_bytes;
}

size_t output_memory(const struct output *o)
{
    return MIN(o->added_bytes + o->copied_bytes, output_size(o));
}

/* --- Adding --- */

static struct late *last_late(const struct output *o)
{
    return list_is_empty(&o->late) ? nullptr : CONTAINER_OF(o->late.prev, struct late, link);
}

/* Reserves room at the end of `to`. Returns NULL if there is no memory. */
static void *room_take(struct evbuffer *to, size_t size, struct evbuffer_iovec *room)
{
    return evbuffer_reserve_space(to, (ev_ssize_t)size, room, 1) == 1 ? room->iov_base : nullptr;
}

static void room_fill(struct evbuffer *to, size_t size, struct evbuffer_iovec *room)
{
    room->iov_len = size;
    CHECK(evbuffer_commit_space(to, room, 1) == 0);
}

static bool add_bytes(struct output *o, const uint8_t *data, size_t size)
{
    struct late *last = last_late(o);
    struct evbuffer *to = last != nullptr ? last->behind : o->ready;
    struct evbuffer_iovec room;
    if (size == 0)
        return true;
    void *at = room_take(to, size, &room);
    if (at == nullptr)
        return false;
    memcpy(at, data, size);
    room_fill(to, size, &room);
    o->late_bytes += last != nullptr ? size : 0;
    return true;
}

static void add_late(struct output *o, const struct file_range *file)
{
    struct late *l = mem_zalloc(sizeof(*l));
    *l = (struct late){.file = *file,
                       .good_to = file->size,
                       .good_ms = clock_monotonic_ms(),
                       .behind = evbuffer_new()};
    CHECK(l->behind != nullptr);
    list_push_back(&o->late, &l->link);
    o->late_bytes += (size_t)file->size;
}

static bool read_part(const struct file_range *file, int32_t from, int32_t size, void *out)
{
    if (file->bytes != nullptr) {
        memcpy(out, file->bytes + from, (size_t)size);
        return true;
    }
    return fs_real.read(fs_real.arg, (struct fs_file){.fd = file->fd}, out, (size_t)size,
                        file->position + from) == size;
}

/* Copies a part of the file to the end of `to`. */
static bool copy(struct evbuffer *to, const struct file_range *file, int32_t from, int32_t size)
{
    struct evbuffer_iovec room;
    void *at = room_take(to, (size_t)size, &room);
    if (at == nullptr || !read_part(file, from, size, at))
        return false;
    room_fill(to, (size_t)size, &room);
    return true;
}

/* A small piece is copied, so that it is sent in one write with the bytes around it. With sendfile
 * it would be three segments, each of which wakes the client. The total is limited, because a
 * client may read many partitions and then stop. */
static bool is_copied(const struct output *o, const struct file_range *file)
{
    return file->size <= COPIED_PIECE_MAX &&
           (file->size <= TINY_PIECE_MAX ||
            o->copied_bytes + (size_t)file->size <= COPIED_BYTES_MAX);
}

static void lent_release(const void *bytes, size_t size, void *arg)
{
    (void)bytes, (void)size;
    struct file_range *lent = arg;
    lent->release(lent->owner);
    free(lent);
}

/* Those who lend memory have a budget of their own for it. */
static bool add_lent(struct evbuffer *to, const struct file_range *file)
{
    struct file_range *lent = memcpy(mem_alloc(sizeof(*lent)), file, sizeof(*lent));
    if (evbuffer_add_reference(to, lent->bytes, (size_t)lent->size, lent_release, lent) == 0)
        return true;
    free(lent);
    return false;
}

/* Takes over the file, unless it returns false. */
static bool add_file(struct output *o, const struct file_range *file)
{
    struct late *last = last_late(o);
    struct evbuffer *to = last != nullptr ? last->behind : o->ready;
    /* If the file cannot be read, the same error shows when its turn comes. */
    if (is_copied(o, file) && copy(to, file, 0, file->size)) {
        o->copied_bytes += (size_t)file->size;
        file->release(file->owner);
    } else if (file->bytes == nullptr) {
        add_late(o, file);
        return true;
    } else if (!add_lent(to, file)) {
        return false;
    }
    o->late_bytes += last != nullptr ? (size_t)file->size : 0;
    return true;
}

bool output_add(struct output *o, struct wire_writer *answer)
{
    const struct buffer *bytes = answer->out;
    size_t done = 0, taken = 0, count = answer->splices.count;
    struct wire_splice *splices = answer->splices.items;
    bool all = true;
    if (o->tls != nullptr && output_size(o) == 0 && tls_kernel_sends(o->tls))
        o->tls = nullptr;
    if (output_size(o) == 0)
        o->added_bytes = o->copied_bytes = 0;
    o->added_bytes += bytes->size;
    for (; all && taken < count; taken += all) {
        const struct wire_splice *splice = &splices[taken];
        all = add_bytes(o, bytes->data + done, splice->offset - done) && add_file(o, splice->file);
        done = splice->offset;
    }
    if (taken > 0) /* the caller releases the other files */
        memmove(splices, splices + taken, (count - taken) * sizeof(*splices));
    answer->splices.count -= taken;
    return all && add_bytes(o, bytes->data + done, bytes->size - done);
}

/* --- Sending --- */

/* Checks the batches from l->good_from on, until they cover `end`. */
static bool check_again(struct late *l, int32_t end)
{
    struct buffer block = {0};
    int64_t next_offset = 0;
    int32_t size = TURN_BYTES;
    bool good = true;
    for (l->good_to = l->good_from; good && l->good_to < end;) {
        int32_t left = l->file.size - l->good_to;
        size = MIN(size, left);
        uint8_t *bytes = buffer_reserve(&block, (size_t)size);
        struct slice rest = slice_of(bytes, (size_t)size), batch;
        struct batch_header h;
        good = read_part(&l->file, l->good_to, size, bytes);
        while (good && batch_next(&rest, &batch, &h) > 0) {
            good = batch_crc_matches(batch) && h.base_offset >= next_offset &&
                   h.base_offset < INT64_MAX - INT32_MAX;
            next_offset = good ? batch_next_offset(&h) : 0;
            l->good_to += (int32_t)batch.size;
            l->good_from = l->good_to <= l->taken ? l->good_to : l->good_from;
        }
        if (good && rest.size == (size_t)size) { /* the batch is larger than the block */
            good = batch_header_decode(rest, &h) == 0 && batch_size(&h) <= left;
            size = good ? (int32_t)batch_size(&h) : 0;
        }
    }
    buffer_deinit(&block);
    return good;
}

/* Returns how many bytes of the file may go out now, up to `most`; 0 if they are damaged. */
static int32_t good_size(struct late *l, int32_t most)
{
    int32_t size = MIN(l->file.size - l->taken, most);
    int64_t now_ms = clock_monotonic_ms();
    if (now_ms - l->good_ms < PAGES_TRUSTED_MS && l->taken < l->good_to)
        return MIN(size, l->good_to - l->taken);
    l->good_ms = now_ms;
    if (check_again(l, l->taken + size))
        return size;
    l->good_to = l->good_from;
    errno = 0;
    return 0;
}

/* After the file's last bytes, those behind it are ready. */
static void late_advance(struct output *o, struct late *l, int32_t size)
{
    l->taken += size;
    o->late_bytes -= (size_t)size;
    if (l->taken < l->file.size)
        return;
    o->late_bytes -= evbuffer_get_length(l->behind);
    CHECK(evbuffer_add_buffer(o->ready, l->behind) == 0);
    late_free(o, l);
}

static bool make_ready(struct output *o)
{
    struct late *l = CONTAINER_OF(o->late.next, struct late, link);
    int32_t size = good_size(l, PIECE_BYTES);
    if (size == 0 || !copy(o->ready, &l->file, l->taken, size))
        return false;
    late_advance(o, l, size);
    return true;
}

static ssize_t send_file(struct output *o, int fd)
{
    struct late *l = CONTAINER_OF(o->late.next, struct late, link);
    off_t position = l->file.position + l->taken;
    int32_t size = good_size(l, TURN_BYTES);
    ssize_t n = size > 0 ? sendfile(fd, l->file.fd, &position, (size_t)size) : 0;
    if (n > 0)
        late_advance(o, l, (int32_t)n);
    return n;
}

static ssize_t write_some(struct output *o, int fd)
{
    if (o->tls == nullptr && evbuffer_get_length(o->ready) == 0 && !list_is_empty(&o->late))
        return send_file(o, fd);
    if (o->tls == nullptr)
        return evbuffer_write(o->ready, fd);
    while (evbuffer_get_length(o->ready) < PIECE_BYTES && !list_is_empty(&o->late))
        if (!make_ready(o))
            return 0;
    return tls_write(o->tls, o->ready);
}

static void cork(struct output *o, int fd, bool on)
{
    if (o->corked != on)
        setsockopt(fd, IPPROTO_TCP, TCP_CORK, &(int){on}, sizeof(int));
    o->corked = on;
}

ssize_t output_write(struct output *o, int fd)
{
    if (o->turn_bytes >= TURN_BYTES) {
        o->turn_bytes = 0;
        errno = EAGAIN;
        return -1;
    }
    /* A large answer takes several writes. Each would be a packet, and wake the client. */
    if (output_size(o) > (o->tls != nullptr ? PIECE_BYTES + COPIED_PIECE_MAX : COPIED_PIECE_MAX))
        cork(o, fd, true);
    errno = 0;
    ssize_t n = write_some(o, fd);
    int err = errno;
    bool goes_on = n > 0 && output_size(o) > 0;
    o->turn_bytes = goes_on ? o->turn_bytes + (size_t)n : 0;
    if (!goes_on)
        cork(o, fd, false);
    errno = err;
    return n;
}
