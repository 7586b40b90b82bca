/*
 * The answers that wait to be sent on a client's connection. They can contain pieces of files.
 *
 * On a plain connection, sendfile moves the files' data from the page cache to the socket. Under
 * TLS the data is read when its turn comes, a little at a time. Small pieces are copied at once, up
 * to a limit for the connection, so that a slow client with many records costs little memory.
 *
 * A piece of a file has whole batches, which were good when it was added. While a client is slow,
 * their pages may leave the cache and come back from the disk. So after PAGES_TRUSTED_MS they are
 * checked again. If one is bad, the connection ends inside the answer, and the next read finds it.
 *
 *     ready (bytes) -> late: file, bytes behind it -> file, bytes behind it
 *
 * Everything runs on the connection's NET thread.
 */
#pragma once

#include "broker/core/net/tls.h"
#include "proto/base/list.h"
#include "proto/wire.h"

struct output {
    struct evbuffer *ready;
    struct tls_conn *tls; /* NULL: a plain connection, or the kernel encrypts; not owned */
    size_t turn_bytes;    /* sent since the connection last let others go first */
    struct list late;     /* files that are not in `ready` */
    bool corked;          /* the socket sends full packets only */
    size_t late_bytes;
    size_t added_bytes;  /* of answers, without their files, since the output was last empty */
    size_t copied_bytes; /* bytes copied from files since the output was last empty */
};

void output_init(struct output *o, struct tls_conn *tls);
void output_deinit(struct output *o);
/* Returns the number of waiting bytes, including those of files. */
size_t output_size(const struct output *o);
/* Returns at least the number of waiting bytes that are in memory. */
size_t output_memory(const struct output *o);
/* Copies the bytes of an encoded answer and takes over its files. Returns false if there is not
 * enough memory. The connection must then be closed, because a part of the answer may have been
 * sent. The files that were not taken over stay in answer->splices. */
[[nodiscard]] bool output_add(struct output *o, struct wire_writer *answer);
/* Returns the number of bytes sent, or -1 with errno, as evbuffer_write() does. It returns 0 if a
 * file is damaged or too short. A large answer gets EAGAIN now and then although the socket has
 * room, so that it does not hold up the small ones of other connections. */
ssize_t output_write(struct output *o, int fd);
