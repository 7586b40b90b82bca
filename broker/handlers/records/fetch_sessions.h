/*
 * Incremental fetch sessions (KIP-227). The broker remembers what a client fetches. The client's
 * next request names only the partitions that changed, and the answer has only partitions with
 * news.
 *
 *   epoch -1     no session
 *   epoch 0      the request names all partitions and asks for a session
 *   epoch n > 0  a request of a session; n grows by one each time, any other n is refused
 *
 * A partition without news becomes idle: a watch (replicas/watch.h) stands for it, and plans
 * leave it out. It is active again when the watch fires, or when a request names it. So a request
 * costs what has changed, however many partitions its session has.
 *
 * A follower's session may be a stream (replication/partition/sender.h). One request then has many
 * plans. A partition that may get nothing more is left out of them until a request names it.
 *
 * This module gets requests and the time, and returns plans and answers. Any thread may call it.
 * Only the opening and the end of a session hold up all others.
 *
 * The cache is full when it has slots_max sessions, or when all of them take bytes_max. A
 * new session then replaces another one only by the rules of the KIP. A session that was unused for
 * eviction_ms goes first, then a session that is smaller than the new one. A follower's session may
 * replace a consumer's, never the other way round. A client that gets no session names all
 * partitions in each request. A name that is longer than any topic's never gets into a session.
 * A session is also charged to its client. It may outlive the client, so sessions get only half of
 * the share.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/budget.h"
#include "proto/errors.h"
#include "proto/messages.h"
#include "replication/partition/sender.h"
#include "replication/replicas/watch.h"

/* What a partition in a session counts for bytes_max, besides twice the name of its topic. */
constexpr int FETCH_SESSION_PARTITION_BYTES = 250;

struct fetch_sessions;

struct fetch_sessions_options {
    int slots_max;       /* max.incremental.fetch.session.cache.slots */
    size_t bytes_max;    /* of all sessions together */
    int64_t eviction_ms; /* a session unused for longer may be replaced by any other */
    uint64_t seed;       /* for the session ids */
};

struct fetch_sessions *fetch_sessions_new(const struct fetch_sessions_options *options);
void fetch_sessions_free(struct fetch_sessions *fs);
int fetch_sessions_count(const struct fetch_sessions *fs);

/* One partition to read. */
struct fetch_want {
    struct slice topic;   /* null when topics are named by id */
    struct uuid topic_id; /* zero when topics are named by name */
    int32_t partition;
    int32_t current_leader_epoch;
    int64_t fetch_offset;
    int32_t last_fetched_epoch;
    int64_t log_start_offset; /* the follower's */
    int32_t bytes_max;
    int64_t told_high_watermark; /* what the session's last answer reported, -1: none */
    int64_t told_log_start_offset;
    bool was_known; /* within the session, there was a topic of this id */
    bool may_idle;  /* it is in a session, and this request does not name it */
    /* It gets no records, because some are on their way to the follower. A later request will name
     * or forget the partition. */
    bool was_sent;
    enum stream_wish wish;
    struct sender_part sending; /* it counts only in the plan of a stream */
    int64_t turn;               /* partitions with smaller numbers are served first */
};

enum fetch_kind { FETCH_SESSIONLESS, FETCH_OPENS, FETCH_INCREMENTAL };

/* All partitions to read for a request, in the order in which they are served. */
struct fetch_plan {
    enum fetch_kind kind;
    bool by_id;
    bool streams;
    int32_t session_id;    /* of an incremental fetch */
    int32_t epoch;         /* the session's epoch while this request is answered */
    int64_t unanswered_ms; /* when the session's oldest request without an answer came */
    struct fetch_want *wants;
    int count;
    int capacity; /* of `wants` */
    struct payer payer;
};

/* What the result of a read depends on, besides the partition. If it differs from that of the
 * session's last request, all partitions are read. */
struct fetch_terms {
    int16_t version;
    int32_t replica_id; /* -1: a consumer */
    int64_t replica_epoch;
    bool refused;         /* no partition may be read now */
    int64_t acls_version; /* 0: no ACLs apply */
    struct payer payer;   /* of the session's memory; it is not compared */
};

/* Applies a request's changes to its session and makes the plan. The plan is in the arena and does
 * not depend on the session.
 *
 *   ERR_FETCH_SESSION_ID_NOT_FOUND, ERR_INVALID_FETCH_SESSION_EPOCH,
 *   ERR_FETCH_SESSION_TOPIC_ID_ERROR */
enum error_code fetch_sessions_begin(struct fetch_sessions *fs, const struct fetch_request *in,
                                     const struct fetch_terms *terms, int64_t now_ms,
                                     struct arena *arena, struct fetch_plan *plan);

/* Makes the next plan of a stream, in place of the one that was answered. *plan is a copy of that
 * one. The errors are those of fetch_sessions_begin(). */
enum error_code fetch_sessions_go_on(struct fetch_sessions *fs, struct arena *arena,
                                     struct fetch_plan *plan);

/* Adds the partitions to an incremental plan whose watches have fired since. Returns a reference to
 * the session's watcher, or NULL if fetch_sessions_end() is going to fail. */
struct watcher *fetch_sessions_extend(struct fetch_sessions *fs, struct arena *arena,
                                      struct fetch_plan *plan);

/* The result of reading one partition of the plan. */
struct fetch_news {
    enum error_code error_code;
    int64_t high_watermark;
    int64_t log_start_offset;
    bool records;
    int32_t bytes;       /* of the records */
    struct read_end end; /* of the records of a stream */
    bool must_tell;      /* the answer has a diverging epoch or a preferred replica */
    struct watch *watch; /* makes the partition idle; fetch_sessions_end() takes it. Or NULL */
    bool include;        /* set by fetch_sessions_end(): the partition belongs in the answer */
};

/* Decides which partitions go into the answer, and opens a session if the client asked for one and
 * there is room. *session_id is the id for the answer, 0: no session. Partitions with records move
 * to the end of the session's order, so that every partition gets its turn. It fails if another
 * request used the session meanwhile, or if the session was evicted. */
enum error_code fetch_sessions_end(struct fetch_sessions *fs, const struct fetch_plan *plan,
                                   struct fetch_news *news, bool follower, int64_t now_ms,
                                   int32_t *session_id);
