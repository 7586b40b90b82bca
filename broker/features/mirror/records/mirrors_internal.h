/*
 * What the files of the copy share. All of it belongs to one NET thread. Fields that
 * mirrors_progress() reads are written under the lock, too.
 */
#pragma once

#include "broker/features/mirror/records/mirrors.h"
#include "coord/image/image_mirrors.h"
#include "coord/metadata/command.h"
#include "proto/base/map.h"
#include "replication/partition/fetcher.h"
#include "replication/replicas/mirroring.h"

/* Kafka serves one request of a connection at a time. With two connections to each broker, it reads
 * for one while the other's records are written here. */
constexpr int SESSIONS = 2;

constexpr int RETRY_MS = 1000; /* after an error that will not pass at once */
constexpr int REQUEST_MS = 30000;
constexpr int SILENT_MS = 2000; /* a source that has no news answers more often than this */
constexpr int NOT_HEARD = -1;
constexpr int64_t LEFT_OUT = INT64_MAX;

/* A partition that this node leads and copies. */
struct copy {
    struct fetcher_key key;
    struct copied_topic *topic;
    int32_t leader, source_epoch; /* at the source; leader -1: Metadata has to tell */
    struct mirror_position at;    /* last asked for */
    /* Without a topic id, each break in the copy ends with a look at the source's last batch. */
    bool probes;           /* that is what it has asked for */
    int64_t known_in;      /* the session's `life` in which that was the same; 0: none */
    struct list rest_link; /* in mirrors.resting: it is out of its session until resume_ms */
    int64_t resume_ms;
    struct list watch_link; /* in mirrors.watched: its watermark is behind the source's */
    int64_t sample_offset, sample_ms;
    /* under the lock */
    struct source_session *session; /* NULL: it is not fetched now */
    int64_t asked_after; /* the session's later requests ask for it; LEFT_OUT: none does */
    int64_t source_end_offset;
    int64_t heard_ms;  /* when it left its session */
    int64_t behind_ms; /* all that the source had at this time is committed; 0: it keeps up */
    int64_t began_ms;
    char *why; /* NULL: nothing is wrong */
};

struct copied_topic {
    struct mirror *mirror;
    struct uuid id, source_id;
    char *name;
    bool runs;                 /* it is neither paused nor stopped */
    int64_t doubted_ms;        /* since when the source says that it is gone; 0: it does not */
    VEC(struct copy *) copies; /* by partition; NULL: it is not led here */
};

/* One connection to a broker of the source, with its fetch session. */
struct source_session {
    struct mirror *mirror;
    int32_t broker;
    int index;
    struct fetcher *fetcher;
    struct event *timer;
    struct arena arena; /* of the request that is out */
    int64_t number;     /* of that request; 0: none is out */
    int64_t sent_ms;    /* of that request */
    int64_t resume_ms;
    int64_t life; /* 1, and one more with each failure */
    bool unsure;  /* it has failed: Metadata must confirm its partitions first */
    /* under the lock */
    int64_t heard_ms, heard_number; /* of the last request that was answered */
    char why[SOURCE_WHY_MAX];
};

struct mirror {
    struct mirrors *all;
    char *name, *addresses, *cluster_id, *generation;
    struct source *source;    /* NULL: the mirror is being freed */
    int64_t bytes_per_second; /* 0: no limit */
    int64_t paid_us;          /* the bytes so far are within the limit at this time */
    bool paused;
    bool by_name; /* a topic has no id at the source */
    struct map topics_by_name, topics_by_source_id;
    VEC(struct source_session *) sessions;
    struct event *ask_timer; /* for the next Metadata request */
    struct arena ask_arena;
    bool asking, asks_again;
    int64_t asked_ms, ask_due_ms, ask_pause_ms;
    char why[SOURCE_WHY_MAX]; /* of Metadata; under the lock */
};

struct mirrors {
    struct services parts; /* constant, like the thread */
    struct net_thread *thread;
    bool posts; /* mirrors_apply() only: the last image had a mirror */
    struct image *img;
    VEC(struct mirror *) list;
    struct map topics; /* by id */
    struct list resting, watched;
    VEC(struct fetcher_key) promoted; /* their mirror end may have to be noted */
    VEC(struct mirror_note) notes;    /* for the next command */
    struct event *tick;
    bool stopped;
    struct mutex lock;
    struct map copies; /* by key; under the lock */
};

/* copies.c */
struct copy *copy_new(struct copied_topic *topic, int32_t index) ON(NET);
void copy_free(struct copy *c) ON(NET);
struct copy *copy_find(const struct mirrors *ms, const struct fetcher_key *key) ON(NET);
/* Puts it into the session of its leader, or takes it out, as its state says. It ends a rest. */
void copy_place(struct copy *c) ON(NET);
void copy_rest(struct copy *c, int64_t pause_ms) ON(NET);
/* `fmt` may be NULL: nothing is wrong. */
void copy_say(struct copy *c, const char *fmt, ...) ON(NET) PRINTF(2, 3);
/* Notes what the source said of its offsets. */
void copy_heard(struct copy *c, int64_t end, int64_t told_ms) ON(NET);
/* Notes whether its session's next request asks for it. */
void copy_ask(struct copy *c, bool asks) ON(NET);
/* When the source last spoke for this partition, or NOT_HEARD. The lock is held. */
int64_t copy_heard_ms(const struct copy *c);
/* Does what the partition needs, except NEED_START. */
void copy_serve(struct copy *c, const struct mirror_need *need) ON(NET);
/* The source's log starts there, and it has refused a fetch from c->at. */
void copy_started(struct copy *c, int64_t start_offset) ON(NET);
void copy_note(struct copy *c, struct mirror_note note) ON(NET);
enum error_code copy_step(const struct mirrors *ms, const struct fetcher_key *key, bool writes,
                          replica_step *step, void *arg);
/* Has the topic stopped in the metadata. */
void topic_stop(struct copied_topic *t, const char *fmt, ...) ON(NET) PRINTF(2, 3);
void mirrors_tick_soon(struct mirrors *ms) ON(NET);
void mirrors_tick(struct mirrors *ms) ON(NET);

/* sessions.c */
struct source_session *session_get(struct mirror *m, int32_t broker, const struct fetcher_key *key)
    ON(NET);
void session_wake(struct source_session *l) ON(NET);
void session_free(struct source_session *l) ON(NET);

/* leaders.c */
void leaders_start(struct mirror *m) ON(NET);
/* Asks the source for its leaders soon. Repeated calls ask less and less often. */
void leaders_doubt(struct mirror *m) ON(NET);
void leaders_ask_now(struct mirror *m) ON(NET);
/* Asks where the logs of these partitions start. */
void starts_ask(struct mirror *m, int32_t broker, struct copy *const *copies, size_t count) ON(NET);
