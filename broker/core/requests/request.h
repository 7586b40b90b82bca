/*
 * One request of a client. It is decoded, then answered at once or parked. Answers leave in the
 * order of the requests.
 *
 *   conn reads a frame -> dispatch decodes -> handler
 *       -> request_reply()                         at once
 *       -> request_await_*() + request_when_*()    parked
 *       -> request_submit()                        a metadata command
 *
 * A request owns its frame, its arena and a reference to the image it began with. It is freed when
 * the connection took its answer and no callback is outstanding. So it may outlive the client. All
 * of it runs on the connection's NET thread.
 */
#pragma once

#include "broker/core/requests/conn.h"
#include "broker/self.h"
#include "coord/image/image.h"
#include "proto/api.h"
#include "proto/errors.h"
#include "proto/frame.h"
#include "proto/messages.h"
#include "replication/replicas/replicas.h"

struct node;
struct principal;
struct request_wait;

struct request {
    struct list link; /* an entry of conn->requests, in order of arrival */
    struct conn *conn;
    struct net_thread *thread; /* the connection's */
    const struct server_parts *parts;
    struct node *node; /* for handlers only */
    const struct api_info *api;
    const struct handler *handler;
    struct request_header header;
    uint8_t *frame; /* owned; decoded strings and records point into it; NULL: freed early */
    size_t frame_size;
    bool frame_charged; /* it counts in `charge`, and not for queued.max.request.bytes */
    struct arena arena;
    struct charge charge;
    void *in;            /* the decoded request message */
    void *out;           /* the response message to fill */
    struct image *image; /* the newest when the request began; NULL before the cluster is formed */
    int64_t start_us;

    /* quotas */
    int64_t run_us;      /* when it last began to use the thread; 0: its time is not counted */
    int64_t busy_us;     /* the time it used the thread before that */
    int32_t throttle_ms; /* how long its connection is muted after the answer */

    /* parking */
    struct list waits;     /* struct request_wait.link */
    struct list spare;     /* waits that are over, for the next ones */
    int parked;            /* waits without an outcome */
    int outstanding;       /* callbacks that will still come */
    int64_t awaited_index; /* of the image whose roles it waits for now; 0: none */
    bool roles_awaited;
    bool awaits_output;                      /* its wait ends when the connection has sent all */
    bool caught_up;                          /* catch_up.h: it runs for the second time */
    void (*with_roles)(struct request *req); /* for request_when_roles() */
    void (*again)(struct request *req);      /* for request_when_applied() */
    bool any;                                /* the first outcome ends the wait */
    bool settled_any;                        /* an outcome came since `ready` was last called */
    struct event *timer;
    void (*ready)(struct request *req);
    void *state; /* the handler's own data, in the arena */
    /* Releases what `state` holds, if the request is freed while it waits. May be NULL. */
    void (*dropped)(struct request *req);

    struct buffer answer;
    struct wire_writer writer;
    bool full; /* request_room() has refused */
    bool replied;
    bool silent; /* no answer is sent (acks=0) */
    bool close_after;
    bool abandoned; /* the connection is closed */
};

/* Defines a handler with typed messages:  HANDLER(produce) { … req, in, out … } */
#define HANDLER(name)                                                                              \
    static void name##_handle(struct request *req, const struct name##_request *in,                \
                              struct name##_response *out);                                        \
    void handle_##name(struct request *req)                                                        \
    {                                                                                              \
        name##_handle(req, req->in, req->out);                                                     \
    }                                                                                              \
    static void name##_handle(struct request *req [[maybe_unused]],                                \
                              const struct name##_request *in [[maybe_unused]],                    \
                              struct name##_response *out [[maybe_unused]])

/* Encodes `out`. It is sent after the answers to all earlier requests of the connection. If it is
 * larger than ANSWER_SIZE_MAX, the client gets an error instead. If the response has no error code
 * for the whole answer in this version, the connection is closed. */
void request_reply(struct request *req) ON(NET);
/* Ends the request without an answer (acks=0). With `close` the connection is closed, because such
 * a client gets no other sign of an error. */
void request_reply_silently(struct request *req, bool close) ON(NET);
/* Sends these bytes as a frame, without a header. */
void request_reply_bytes(struct request *req, struct slice bytes) ON(NET);
/* Adds a request to the connection whose answer has the same header, as one more answer to `req`.
 * Its `in` has only defaults. `req` must be the last one of its connection. */
struct request *request_repeat(const struct request *req) ON(NET);
/* Makes the answer nothing but this error. Returns false if the API has no error code for the whole
 * answer in this version. */
[[nodiscard]] bool request_set_error(struct request *req, enum error_code err);
/* Tells the client in the answer that it is over a quota, and mutes its connection for this time:
 * at once, and again with the answer. If this is called several times, the longest time counts. */
void request_throttle(struct request *req, int32_t ms) ON(NET);
/* Closes the connection without an answer, and logs one line. */
void request_refuse(struct request *req, const char *reason) ON(NET);

/* Checks the memory that the answer uses. Call it in loops where a small request can make a large
 * answer. It returns ERR_INVALID_REQUEST once the answer uses too much, or more than the client's
 * share of the memory. The remaining items then get this error and no content. */
enum error_code request_room(struct request *req);
/* Does the same, but returns `for_now` if only the share is used up. */
enum error_code request_room_or(struct request *req, enum error_code for_now);
#define ROOM_MESSAGE "The answer would be too large. Ask for less at a time."

/* Parks the request until the partition's high watermark covers the appended records. The outcome
 * is written to *error_code, which must not move (the answer's arrays are sized from the request).
 * If the watermark is there already, nothing is parked. */
void request_await_watermark(struct request *req, struct replica *r,
                             const struct partition_append_result *appended, int16_t *error_code)
    ON(NET);
/* Parks the request until the log of every ISR member starts at `offset` or above
 * (DeleteRecords). */
void request_await_low_watermark(struct request *req, struct replica *r, int64_t offset,
                                 int16_t *error_code) ON(NET);
/* Parks the request until there is new data to read. `kind` is WAIT_COMMITTED_DATA or
 * WAIT_APPENDED_DATA. */
void request_await_data(struct request *req, struct replica *r, enum waiter_kind kind,
                        int64_t offset) ON(NET);
/* Parks the request until a watch of a fetch session fires (replication/replicas/watch.h). */
void request_await_watcher(struct request *req, struct watcher *watcher) ON(NET);

/* Frees the frame's memory. Call it before a wait for other nodes: their requests may be what ends
 * the wait, and they need request memory, too. After this call only the header's client id is still
 * valid of all that pointed into the frame. */
void request_drop_frame(struct request *req) ON(NET);

/* Calls `ready` when all waits are over, or at once if there are none. After timeout_ms the
 * remaining waits end with ERR_REQUEST_TIMED_OUT. An abandoned request does not wait, here and in
 * the next function: it may be freed at once, without `ready`. */
void request_when_all(struct request *req, int64_t timeout_ms, void (*ready)(struct request *))
    ON(NET);
/* Calls `ready` at the first outcome, or after timeout_ms. It never does so before it returns: a
 * handler that waits again and again would fill the stack, and hold up its thread. */
void request_when_any(struct request *req, int64_t timeout_ms, void (*ready)(struct request *))
    ON(NET);

/* Calls one(req, i) for each i below `count`, and then replies. It is for lists whose items are
 * slow, such as a read of the database each: other connections have their turn in between. It uses
 * req->state. */
void request_reply_each(struct request *req, int32_t count,
                        void (*one)(struct request *req, int32_t index)) ON(NET);

/* Ends the request's wait now, as if its time were over, and calls `ready`. Nothing happens if the
 * request does not wait. Returns false if a wake-up is already on its way. `ready` then runs before
 * anything that is posted to this thread from now on. */
bool request_interrupt(struct request *req) ON(NET);

/* Submits a metadata command, and frees its bytes. done() runs on this NET thread with the result.
 * Its value is in the request's arena. timeout_ms limits the wait. After ERR_REQUEST_TIMED_OUT the
 * command may still take effect. */
typedef void request_submitted(struct request *req, void *arg, enum error_code err,
                               struct slice value);
void request_submit(struct request *req, struct buffer *command, int64_t timeout_ms,
                    request_submitted *done, void *arg) ON(NET);

/* Keeps the request alive for a callback of another module. That module calls request_resume() on
 * any thread, and `fn` then runs on the request's NET thread. */
void request_hold(struct request *req) ON(NET);
/* Ends a hold without a callback. Returns false if the client has left. The request must then not
 * be used any more. */
[[nodiscard]] bool request_unhold(struct request *req) ON(NET);
/* If `fn` is NULL, the answer is sent. */
void request_resume(struct request *req, void (*fn)(struct request *req, void *arg), void *arg);

/* Finds the local replica that a request uses as the leader. This node needs its lease. The
 * caller gives it back with replica_unref(). Errors are UNKNOWN_TOPIC_OR_PARTITION and
 * NOT_LEADER_OR_FOLLOWER. */
enum error_code request_partition(struct request *req, const struct image_topic *topic,
                                  int32_t index, struct replica **r);

/* Does the same for a consumer, which needs no lease. `reading` is from self_reading(). Unless that
 * is READING_ALL, the caller must not tell where the log ends. */
enum error_code request_partition_to_read(struct request *req, const struct image_topic *topic,
                                          int32_t index, enum read_right reading,
                                          struct replica **r);

/* Returns true if the image makes this node the partition's leader, but the node has not taken over
 * the role yet. A refusal would cost the client a Metadata request. Call request_when_roles()
 * instead. */
bool request_role_is_coming(const struct request *req, const struct image_topic *topic,
                            int32_t index);
/* Runs the handler again once the roles are taken over. This happens once: in the second run
 * request_role_is_coming() returns false. */
void request_when_roles(struct request *req, void (*again)(struct request *req)) ON(NET);
/* Does the same once the metadata is newer than the request's image. The waiting requests of a
 * connection go on in their order. */
void request_when_changed(struct request *req, void (*again)(struct request *req)) ON(NET);
/* Like request_hold(), but later requests of the connection stay behind this one. */
void request_hold_turn(struct request *req) ON(NET);
/* Call it when that request is resumed. It gets the newest image. Returns false if the client has
 * left, which ends the request. */
[[nodiscard]] bool request_take_turn(struct request *req) ON(NET);
/* Calls `ready` once this node has taken over the roles of the image with this index. The request
 * must have no other waits, here and in the next function. */
void request_when_applied(struct request *req, int64_t index, void (*ready)(struct request *req))
    ON(NET);
/* Calls `ready` once all live brokers have applied this node's newest image (barrier_wait()). */
void request_when_everywhere(struct request *req, void (*ready)(struct request *req)) ON(NET);

/* Finds the address of a broker for this connection's client. It is the broker's address on the
 * listener that the client uses. If this node advertises none there, it is the address that the
 * client connected to. Returns false if the broker has no such listener. */
bool request_endpoint(const struct request *req, const struct image_broker *b, struct slice *host,
                      int32_t *port);

/* Returns the replicas whose broker is fenced or gone, or whose disk failed. They are in the
 * arena. */
int32_t *request_offline_replicas(struct request *req, const struct image_partition *p,
                                  int32_t *count);

/* Who sent the request (broker/core/access/principal.h). It stays the same while the request
 * lives. */
const struct principal *request_principal(const struct request *req);

/* The client's address as Kafka shows it: "/127.0.0.1". */
struct slice request_client_host(struct request *req);

/* For conn.c and dispatch.c. */
struct request *request_new(struct conn *conn, uint8_t *frame, size_t size) ON(NET);
/* Charges the decoded request, and the answer that its lists will need. `items` counts the items of
 * all lists. Returns false if the client's share of the memory is used up. */
[[nodiscard]] bool request_charge(struct request *req, size_t items) ON(NET);
/* Forgets what was decoded, because the request will be dispatched again on another thread. If it
 * `waits` for other requests, its frame is charged. Returns false if that is refused. */
[[nodiscard]] bool request_put_off(struct request *req, bool waits) ON(NET);
void request_take_up(struct request *req) ON(NET); /* it has arrived there */
void request_abandon(struct request *req) ON(NET); /* the connection was closed */
void request_release(struct request *req) ON(NET); /* the connection took its answer */
/* Returns true if what the request waits for first has happened, so that it goes on soon. */
bool request_is_woken(const struct request *req);
