/*
 * Decides what to fetch from one leader, and when. This is the pure part of replica fetching.
 *
 *   ready --- asked ---> in the session --- records of a stream ---> ahead --+ more records,
 *    ^                     |                                          |  ^---+ flushes
 *    +--- on disk here, ---+--- other records, a cut, an error <------+
 *         or backed off
 *
 * All partitions that follow the same leader share one incremental fetch session (KIP-227). A fetch
 * offset tells the leader that everything below it is on disk here.
 *
 * In a stream, the leader answers the newest request again and again (sender.h). Each flush sends a
 * new request with the durable offset, and the request before it gets no more answers. Whenever an
 * answer does more than continue the log, the partition begins again: it ignores answers until all
 * that it has is on disk, and it has told that position.
 *
 * Without a stream, a partition begins again after each answer with records. At most two requests
 * are then sent and not answered. The first waits at the leader. The second brings news, which ends
 * the first one's wait (broker/handlers/records/fetch.c).
 *
 * If the leader has no room for a session, each request names all partitions, and those that got
 * records go to the end. Requests that wait alternate with requests that ask for a session again.
 *
 * There are no threads, clocks or sockets here. The broker (broker/core/cluster/fetchers.c) and
 * tests run this same code.
 */
#pragma once

#include "proto/errors.h"
#include "proto/messages.h"

struct fetched;
struct fetcher;

struct fetcher_key {
    struct uuid topic_id;
    int32_t index;
    int32_t zero; /* always 0: keys are compared as bytes, so they have no padding */
};

/* From where to fetch a partition. The caller provides it. */
struct fetcher_position {
    int64_t fetch_offset;
    int64_t end_offset; /* if it is larger, the records between are being flushed */
    int64_t log_start_offset;
    int32_t last_fetched_epoch;
    int32_t leader_epoch;
    bool throttled; /* it asks for each answer by itself, also in a stream */
    int doublings;  /* of its throttle's rate so far */
};

/* What a follower says about a partition. The numbers are on the wire. */
enum stream_wish {
    STREAM_NONE = 0,   /* as in Kafka: one answer with records, then it names the partition again */
    STREAM_BEGINS = 1, /* it ignores what was sent before, and wants all from its position on */
    STREAM_GOES_ON = 2 /* it tells only how much of what was sent is durable */
};

struct fetcher_request {
    int64_t number; /* identifies the request to fetcher_answered() and fetcher_takes() */
    bool wait;      /* the leader may hold the request until it has data */
    bool streams;   /* it may get many answers, or none */
    bool once;      /* it names a partition that gets only one answer */
    struct fetch_request fetch; /* has the session and the partitions; the caller adds the rest */
};

/* Returns false if the partition cannot be fetched now. It is asked again after the back-off. */
typedef bool fetcher_position_of(void *arg, const struct fetcher_key *key,
                                 struct fetcher_position *out);

struct fetcher *fetcher_new(int64_t backoff_ms, int32_t partition_max_bytes);
void fetcher_free(struct fetcher *f);
/* The leader can stream. */
void fetcher_stream(struct fetcher *f);

/* This partition follows the leader. If it did before, it keeps its state, but its position is
 * asked for again. */
void fetcher_follow(struct fetcher *f, const struct fetcher_key *key);
/* This partition no longer follows the leader. The next request takes it out of the session. */
void fetcher_leave(struct fetcher *f, const struct fetcher_key *key);
/* A followed partition in doubt begins no stream. So nothing is on its way if it has to leave. */
void fetcher_doubt(struct fetcher *f, const struct fetcher_key *key, bool doubted);
bool fetcher_doubts(const struct fetcher *f, const struct fetcher_key *key);
bool fetcher_follows(const struct fetcher *f, const struct fetcher_key *key);
bool fetcher_follows_any(const struct fetcher *f);

/* Builds the next request; its arrays are in the arena. Returns false if there is nothing to ask
 * for now. fetcher_pause_ms() then tells when to try again. */
bool fetcher_next(struct fetcher *f, int64_t now_ms, fetcher_position_of *position_of, void *arg,
                  struct arena *arena, struct fetcher_request *out);
/* Milliseconds until a back-off ends. -1: there is none, so only an answer or a flush can change
 * anything. */
int64_t fetcher_pause_ms(const struct fetcher *f, int64_t now_ms);

/* Tells that a request has its last answer, or has failed. err is the answer's error, or any error
 * for a broken connection. Returns false if no partition of the answer counts. */
bool fetcher_answered(struct fetcher *f, int64_t number, enum error_code err, int32_t session_id,
                      int64_t now_ms);
/* A later request has ended this one of a stream. Returns true if none is left. */
bool fetcher_ended(struct fetcher *f);
/* Whether this answer is about the partition's present position. If not, its records are known
 * already. *leader_epoch is the epoch of the request. */
bool fetcher_takes(const struct fetcher *f, int64_t number, const struct fetcher_key *key,
                   int32_t *leader_epoch);
/* An answer may remove records. Returns false if the partition has got more since it began: the
 * answer may then be about an earlier position. It is dropped, and the partition begins again. */
bool fetcher_may_cut(struct fetcher *f, const struct fetcher_key *key);

enum fetcher_outcome {
    FETCHED_NEWS,     /* no records, only the leader's offsets */
    FETCHED_MOVED,    /* records that count already, or a truncation: the position is new */
    FETCHED_FLUSHING, /* records that are being flushed */
    FETCHED_FAILED    /* an error: fetch it again after the back-off */
};

/* Tells what the caller did with a partition of an answer. */
void fetcher_taken(struct fetcher *f, const struct fetcher_key *key, enum fetcher_outcome outcome,
                   int64_t now_ms);

/* What came of an answer that removes no records. */
struct fetcher_result {
    enum error_code err; /* of partition_fetched() */
    bool flushing;       /* fetcher_flushed() will follow */
    int64_t next_offset; /* as the answer says, if it is streamed */
};
void fetcher_appended(struct fetcher *f, const struct fetcher_key *key,
                      const struct fetched *answer, struct fetcher_result result, int64_t now_ms);
/* Tells that a partition's flush is done. */
void fetcher_flushed(struct fetcher *f, const struct fetcher_key *key);
