/*
 * One piece of work for a mirror, on a thread that may wait: it asks the source and the other
 * brokers, submits commands, and collects sentences about what it found.
 *
 * Answers and sentences live in the arena until the next task_begin().
 */
#pragma once

#include "broker/core/cluster/peers.h"
#include "broker/features/mirror/records/mirrors.h"
#include "coord/image/image_mirrors.h"
#include "proto/base/map.h"
#include "proto/messages.h"
#include "proto/text/regex.h"

/* Settings of a mirror, besides those of image_mirrors.h. */
#define MIRROR_TOPICS   "topics"   /* a regular expression; absent: all */
#define MIRROR_GROUPS   "groups"   /* likewise */
#define MIRROR_REPLICAS "replicas" /* absent: as at the source, if there are enough brokers */
#define MIRROR_WITHOUT  "without"  /* kinds of state, with commas */

struct finding {
    struct mirror_finding said;
    const char *kind; /* its format */
    int more;         /* of the same kind, which were left out */
};

/* Answers MirrorProgress for this node, as the other brokers answer it over the network. */
typedef void task_own_progress(struct mirror_control *m, const struct mirror_progress_request *in,
                               struct arena *arena, struct mirror_progress_response *out);

struct mirror_task {
    const struct services *parts;
    task_own_progress *own_progress;
    struct arena arena;
    struct image *img;
    const struct image_resource *mirror; /* of `img`, or one that is not created yet */
    struct slice name;
    struct regex *topics, *groups; /* NULL: all */
    struct regex *except;          /* NULL: none */
    char user[256];                /* at the source, since its first answer; "": it has no name */
    bool exists;                   /* the mirror is in the metadata */
    bool dry;                      /* it changes nothing, and reports differences */
    enum { ACLS_UNTRIED, ACLS_COPIED, ACLS_FAILED } acls; /* since task_begin() */
    VEC(struct finding) findings;
    _Atomic bool canceled;
    int64_t schemas_stamp, schemas_due_ms; /* of its last whole copy of the source's registry */
    /* private */
    struct net_thread *thread;
    VEC(struct image *) images;
    sem_t answered;
    struct buffer connected; /* name, addresses and cluster id of `source` */
    struct source *source;   /* NET only */
    struct map clients;      /* NET only; node id -> struct client */
    VEC(struct submitted *) submitted;
    bool refused;
};

void task_init(struct mirror_task *task, const struct services *parts,
               task_own_progress *own_progress);
/* It must have no connections: see task_cancel() and task_end(). */
void task_deinit(struct mirror_task *task);
/* Makes all its questions fail, now and later. Any thread but a network thread. */
void task_cancel(struct mirror_task *task);

/* Forgets all results, and takes the newest image. Returns false if it lacks this mirror. */
bool task_begin(struct mirror_task *task, struct slice name);
/* Frees the results, and closes the connections. */
void task_end(struct mirror_task *task);
/* Works with these settings of a mirror, which must stay valid. Returns false after a problem. */
bool task_suppose(struct mirror_task *task, const struct image_resource *mirror);
/* Takes the newest image. The old one stays valid until task_begin(). Returns false if the mirror
 * is gone. */
bool task_refresh(struct mirror_task *task);

#define TASK_ARRAY(task, type, count)                                                              \
    ((type *)arena_need(&(task)->arena, sizeof(type) * ((size_t)MAX(count, 0) + 1)))

/* --- The mirror --- */

bool mirror_copies(const struct image_resource *mirror, const char *what); /* see MIRROR_WITHOUT */
bool task_copies(const struct mirror_task *task, const char *what);
bool task_is_paused(const struct mirror_task *task);
bool task_owns(const struct mirror_task *task, const struct image_topic *topic); /* NULL: false */
/* The mirror's topics in these states (MIRROR_BIT), by name. */
const struct image_topic **task_topics(struct mirror_task *task, int states, int32_t *count);
constexpr int MIRROR_ALL_STATES = -1;
#define MIRROR_COPYING (MIRROR_BIT(MIRROR_FOLLOWING) | MIRROR_BIT(MIRROR_CLOSING))
/* Whether the move is over: topics were promoted, and none is copied any more. */
bool mirror_is_over(const struct image *img, struct slice name);
bool task_is_over(struct mirror_task *task);

/* --- Sentences. Of each format only the first few are kept. --- */

void task_note(struct mirror_task *task, const char *fmt, ...) PRINTF(2, 3);
bool task_problem(struct mirror_task *task, const char *fmt, ...) PRINTF(2, 3); /* returns false */
/* The source has answered with this error. `what` was asked for. Returns false. */
bool task_denied(struct mirror_task *task, int16_t error_code, const char *what, const char *right);
struct slice task_first_problem(const struct mirror_task *task); /* null: there is none */
struct mirror_finding *task_findings(const struct mirror_task *task, struct arena *arena,
                                     int32_t *count);

/* --- Questions --- */

struct question {
    int32_t broker; /* of the source also SOURCE_ANY */
    const void *in;
    const void *out;     /* NULL: there is no answer */
    bool unserved;       /* there is none because the source lacks this request */
    bool is_slow;        /* the answer may take a minute */
    int16_t version;     /* for a broker of this cluster */
    struct arena *arena; /* for the answer; NULL: the task's */
};
/* Sends all at once, and waits. A missing answer is a problem. Returns whether all have come. */
bool task_ask_all(struct mirror_task *task, int16_t api_key, struct question *questions,
                  size_t count);
const void *task_ask(struct mirror_task *task, int32_t broker, int16_t api_key, const void *in);
/* Asks each broker of the source the same. The result is in the order of m->brokers. */
struct question *task_ask_each(struct mirror_task *task, const struct metadata_response *m,
                               int16_t api_key, const void *in);
/* Asks the source what a mirror can do without. A missing answer is only a note. */
const void *task_try(struct mirror_task *task, int32_t broker, int16_t api_key, const void *in,
                     const char *what);
/* Like task_ask_all(), but it says nothing about a missing answer. */
void task_ask_quietly(struct mirror_task *task, int16_t api_key, struct question *questions,
                      size_t count);
/* Asks brokers of this cluster. A missing answer is no problem by itself. */
void task_ask_peers(struct mirror_task *task, int16_t api_key, struct question *questions,
                    size_t count);

/* --- Commands. They are applied in this order. --- */

/* Frees the bytes. `what` completes the sentence "Could not …". */
void task_submit(struct mirror_task *task, struct buffer *command, const char *what,
                 struct slice name);
/* Waits for all commands. Returns false if one has failed since the last call. */
bool task_wait(struct mirror_task *task);

/* Commands for a group are refused if its coordinator has changed since the task's image. A step
 * that changes the groups of all coordinators is therefore run in a loop, until it is done or has
 * failed without such a change. It must wait for its commands, and bear being repeated. */
struct groups_step {
    bool done;
    /* private */
    const struct image *img;
    size_t said;
};

bool task_step_is_due(struct mirror_task *task, struct groups_step *step);
