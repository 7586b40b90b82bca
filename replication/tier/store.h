/*
 * An object store, as the tier sees it: a table of four calls. broker/features/tier/store/ has the
 * real ones, and tests/sim/partition has one with faults.
 *
 * A call may begin on any thread, also under a lock: it only enqueues. Its done() runs exactly
 * once, later, on a BACKGROUND thread that may wait for a disk. Until then the call and all that it
 * points to belong to the store. The store repeats what may pass, and ends each call in a bounded
 * time.
 *
 * A key is relative to the store's prefix. It has letters, digits and "-_./". It is written once,
 * and never used for other bytes. So the tier needs no conditional writes.
 */
#pragma once

#include "proto/base/buffer.h"
#include "proto/base/list.h"
#include "proto/base/vec.h"

constexpr int STORE_KEY_SIZE = 256; /* with the final NUL */
constexpr int STORE_REASON_SIZE = 256;
constexpr int STORE_LIST_MAX = 1000; /* keys of one list, and of one delete */

/* A piece of an object: bytes in memory or, if `bytes` is NULL, a range of an open file. */
struct store_part {
    const uint8_t *bytes;
    int fd;
    int64_t position;
    int64_t size;
};

struct store_key {
    char text[STORE_KEY_SIZE];
    int64_t size; /* of the object, in a list's answer; 0 for a folder */
};

struct store_call {
    char key[STORE_KEY_SIZE]; /* list: the keys' common beginning, which ends with '/' */

    /* put: all or nothing, and durable when it succeeds. After an error it may still arrive. */
    const struct store_part *parts;
    int parts_count;

    /* get: exactly these bytes. size -1: the whole object; position is 0 then. */
    int64_t position, size;
    const char *path;    /* the file that is created for them, without a sync; NULL: `bytes` */
    struct buffer bytes; /* the caller frees it, also after an error */
    bool ahead;          /* nobody waits for it yet, so other calls go first */

    /* list: fills `keys`, in any order. With `folders` it names only what is directly below `key`;
     * the name of a folder ends with '/'. `more` is empty at first. If it is not empty afterwards,
     * the same call again gives the next keys. Keys may be deleted in between. */
    bool folders;
    struct buffer more;
    /* delete: removes these. A missing one is no error. The caller frees `keys` and `more`. */
    VEC(struct store_key) keys;

    /* err is 0, or
     *   -ENOENT     there is no such object
     *   -ERANGE     it is shorter
     *   -ECANCELED  the store was stopped
     * or another -errno. */
    void (*done)(struct store_call *call);
    void *arg;
    int err;
    char reason[STORE_REASON_SIZE]; /* after an error: its cause, for people; has no secret */

    struct list link; /* these two are for the store */
    void *own;
};

struct store {
    void *arg;
    void (*put)(void *arg, struct store_call *call);
    void (*get)(void *arg, struct store_call *call);
    void (*list)(void *arg, struct store_call *call);
    void (*delete)(void *arg, struct store_call *call);
};

static inline void store_call_deinit(struct store_call *call)
{
    buffer_deinit(&call->bytes);
    buffer_deinit(&call->more);
    vec_deinit(&call->keys);
}
