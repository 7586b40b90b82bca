/*
 * Share sessions. A session is one member of one group on this broker. It has the partitions that
 * the member fetches from, and an epoch that ShareFetch and ShareAcknowledge both count up.
 *
 * It belongs to the connection of its newest request, so the end of an earlier one does it no
 * harm. Any thread.
 */
#pragma once

#include "broker/features/queues/queue.h"
#include "proto/base/budget.h"

constexpr int SESSION_EPOCH_OPEN = 0;
constexpr int SESSION_EPOCH_CLOSE = -1;

struct sessions;

struct session_partition {
    struct uuid topic_id;
    int32_t index;
};
int session_partition_compare(const void *a, const void *b);

struct session_request {
    struct slice group, member;
    int32_t epoch;
    uint64_t connection;
    struct payer payer;
    const struct session_partition *added, *forgotten; /* each of them sorted */
    int32_t added_count, forgotten_count;
    /* Not NULL: a fetch. It is woken by the next request and by the session's end, until
     * sessions_leave(). */
    struct queue_caller *caller;
};

struct session_view {
    uint64_t holder;                      /* the member; the same on every broker */
    struct session_partition *partitions; /* sorted, in the arena; for a fetch and for a close */
    int32_t count;
    int32_t turn; /* a fetch begins with this partition, modulo `count` */
};

struct sessions *sessions_new(int32_t count_max);
void sessions_free(struct sessions *ss);
int64_t sessions_count(struct sessions *ss);

/* Opens, replaces, continues or closes a session. After an error nothing has changed.
 *   ERR_SHARE_SESSION_NOT_FOUND, ERR_INVALID_SHARE_SESSION_EPOCH
 *   ERR_SHARE_SESSION_LIMIT_REACHED  there are too many, or the payer has no memory left */
enum error_code sessions_begin(struct sessions *ss, const struct session_request *in,
                               struct arena *arena, struct session_view *out);
/* Ends a fetch. The next one gets `turn` in its view. */
void sessions_leave(struct sessions *ss, const struct session_request *in, int32_t turn);

/* Releases what the member of a session that has ended holds. In queues.c. */
void queues_release(struct queues *s, struct slice group, const struct session_view *view,
                    bool clean);

/* Closes the sessions of a connection. each() is called for each of them, under the table's lock.
 * So the member cannot get records in a new session before that. */
void sessions_lose(struct sessions *ss, uint64_t connection,
                   void (*each)(void *arg, struct slice group, const struct session_view *view),
                   void *arg);
