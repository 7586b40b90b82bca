/* Sends answers that contain pieces of files. */
#include "broker/core/net/output.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include "replication/log/files/fs.h"

#define COPIED_PIECE_MAX (32 << 10)  /* for larger pieces sendfile is cheaper */
#define COPIED_BYTES_MAX (256 << 10) /* of all copied pieces that wait for a slow client */
#define TINY_PIECE_MAX   1024        /* sendfile needs this much memory for a piece anyway */
#define PIECE_BYTES      (64 << 10)  /* under TLS, read from a file at a time */
#define TURN_BYTES       (256 << 10) /* then the thread's other connections have their turn */

struct late {
    struct list link;
    struct file_range file;
    int32_t taken;           /* bytes of the file that are in `ready` */
    struct evbuffer *behind; /* the bytes that follow the file */
};

void output_init(struct output *o, struct tls_conn *tls)
{
    *o = (struct output){.ready = evbuffer_new(), .tls = tls};
    CHECK(o->ready != NULL);
    list_init(&o->late);
    /* Files are sent by sendfile instead of being mapped into memory. */
    evbuffer_set_flags(o->ready, EVBUFFER_FLAG_DRAINS_TO_FD);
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
    return list_is_empty(&o->late) ? NULL : CONTAINER_OF(o->late.prev, struct late, link);
}

/* Reserves room at the end of `to`. Returns NULL if there is no memory. evbuffer_add() must not be
 * used here: behind a piece of a file it allocates a buffer as large as the piece's position in the
 * file. */
static void *room_take(struct evbuffer *to, size_t size, struct evbuffer_iovec *room)
{
    return evbuffer_reserve_space(to, (ev_ssize_t)size, room, 1) == 1 ? room->iov_base : NULL;
}

static void room_fill(struct evbuffer *to, size_t size, struct evbuffer_iovec *room)
{
    room->iov_len = size;
    CHECK(evbuffer_commit_space(to, room, 1) == 0);
}

static bool add_bytes(struct output *o, const uint8_t *data, size_t size)
{
    struct late *last = last_late(o);
    struct evbuffer *to = last != NULL ? last->behind : o->ready;
    struct evbuffer_iovec room;
    if (size == 0)
        return true;
    void *at = room_take(to, size, &room);
    if (at == NULL)
        return false;
    memcpy(at, data, size);
    room_fill(to, size, &room);
    o->late_bytes += last != NULL ? size : 0;
    return true;
}

static void segment_released(struct evbuffer_file_segment const *segment, int flags, void *arg)
{
    (void)segment, (void)flags;
    struct file_range *range = arg;
    range->release(range->owner);
    free(range);
}

static bool add_segment(struct output *o, const struct file_range *file)
{
    struct evbuffer_file_segment *segment =
        evbuffer_file_segment_new(file->fd, file->position, file->size, 0);
    if (segment == NULL)
        return false;
    for (int64_t at = 0; at < file->size; at += TURN_BYTES) /* libevent sends a piece at a time */
        if (evbuffer_add_file_segment(o->ready, segment, at, MIN(file->size - at, TURN_BYTES)) != 0)
            return false; /* versions of libevent differ in who frees the segment then */
    struct file_range *range = mem_alloc(sizeof(*range));
    *range = *file; /* a copy, because the request's arena is freed before the bytes are sent */
    evbuffer_file_segment_add_cleanup_cb(segment, segment_released, range);
    evbuffer_file_segment_free(segment);
    return true;
}

static void add_late(struct output *o, const struct file_range *file)
{
    struct late *l = mem_zalloc(sizeof(*l));
    *l = (struct late){.file = *file, .behind = evbuffer_new()};
    CHECK(l->behind != NULL);
    list_push_back(&o->late, &l->link);
    o->late_bytes += (size_t)file->size;
}

/* Copies a part of the file to the end of `ready`. */
static bool copy(struct output *o, const struct file_range *file, int32_t from, int32_t size)
{
    struct evbuffer_iovec room;
    void *at = room_take(o->ready, (size_t)size, &room);
    if (at == NULL || fs_real.read(fs_real.arg, (struct fs_file){.fd = file->fd}, at, (size_t)size,
                                   file->position + from) != size)
        return false;
    room_fill(o->ready, (size_t)size, &room);
    return true;
}

/* A small piece is copied, so that it is sent in one write with the bytes around it. With sendfile
 * it would be three segments, each of which wakes the client. The total is limited, because a
 * client may read many partitions and then stop. */
static bool is_copied(const struct output *o, const struct file_range *file)
{
    return list_is_empty(&o->late) && file->size <= COPIED_PIECE_MAX &&
           (file->size <= TINY_PIECE_MAX ||
            o->copied_bytes + (size_t)file->size <= COPIED_BYTES_MAX);
}

/* Takes over the file, unless it returns false. */
static bool add_file(struct output *o, const struct file_range *file)
{
    if (file->bytes != NULL && !add_bytes(o, file->bytes, (size_t)file->size))
        return false;
    /* If the file cannot be read, sendfile finds the same error later. */
    if (file->bytes != NULL || (is_copied(o, file) && copy(o, file, 0, file->size))) {
        o->copied_bytes += (size_t)file->size;
        file->release(file->owner);
        return true;
    }
    if (o->tls == NULL)
        return add_segment(o, file);
    add_late(o, file);
    return true;
}

bool output_add(struct output *o, struct wire_writer *answer)
{
    const struct buffer *bytes = answer->out;
    size_t done = 0, taken = 0, count = answer->splices.count;
    struct wire_splice *splices = answer->splices.items;
    bool all = true;
    if (o->tls != NULL && output_size(o) == 0 && tls_kernel_sends(o->tls))
        o->tls = NULL;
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

/* Moves the next piece of a file to `ready`, and after the last piece also the bytes behind the
 * file. */
static bool make_ready(struct output *o)
{
    struct late *l = CONTAINER_OF(o->late.next, struct late, link);
    int32_t size = MIN(l->file.size - l->taken, PIECE_BYTES);
    if (!copy(o, &l->file, l->taken, size))
        return false;
    l->taken += size;
    o->late_bytes -= (size_t)size;
    if (l->taken < l->file.size)
        return true;
    o->late_bytes -= evbuffer_get_length(l->behind);
    CHECK(evbuffer_add_buffer(o->ready, l->behind) == 0);
    late_free(o, l);
    return true;
}

static ssize_t write_some(struct output *o, int fd)
{
    if (o->tls == NULL)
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
    if (output_size(o) > (o->tls != NULL ? PIECE_BYTES + COPIED_PIECE_MAX : COPIED_PIECE_MAX))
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
