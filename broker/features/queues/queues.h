/*
 * The share-partitions whose partitions this node leads. Here they are called queues.
 *
 * A queue is loaded from its state partition (queue_states.h) as soon as this node leads, also
 * without members. It is dropped when another node leads, or when its row in the image changes.
 */
#pragma once

#include "broker/observe/events/from_log.h"
#include "broker/subsystem.h"
#include "proto/base/arena.h"
#include "replication/queues/share_figures.h"

struct queue_states *queues_states(struct queues *s);

/* The hooks in metrics_queues.c and why_queue.c. */
void metrics_queues_print(const struct services *from, struct exposition *e);
extern const struct survey_rule QUEUES_SURVEY;
extern const struct log_rule QUEUES_LOG_EVENTS[];
void why_queue_begin(struct request *req, void **found, void (*ready)(struct request *req));
void why_queue_holds(struct why *w, const struct why_span *s);
void why_queue(struct why *w, struct slice name, const void *found);

/* --- Figures. Any thread; they do not wait. --- */

constexpr int QUEUE_WHY_SIZE = 400;

struct queue_figures {
    struct slice group; /* in the arena */
    struct uuid topic_id;
    int32_t partition;
    int64_t state_epoch;
    int32_t leader_epoch;
    /* If false, the state is being loaded, and only `why` is set below. Ask again in a moment. */
    bool loaded;
    /* Its start_offset and lag are -1 until the first fetch has applied share.auto.offset.reset. */
    struct share_figures records;
    /* About the timestamp of the oldest record that is available or held. -1: there is none, or it
     * has to be read from the disk first. */
    int64_t oldest_ms;
    char why[QUEUE_WHY_SIZE]; /* why the load or dead letters wait; "": they do not */
};

/* Returns the figures of all queues of this group whose partitions this node leads, or of all
 * groups if `group` is null. */
struct queue_figures *queues_figures(struct queues *s, struct slice group, struct arena *arena,
                                     int32_t *count);

/* Since the start of the process. */
struct queues_totals {
    struct share_counts records;
    int64_t sessions; /* open now */
};
struct queues_totals queues_totals(struct queues *s);

/* --- Redrive --- */

struct queues_redrive {
    struct slice group;
    struct uuid topic_id;
    int32_t partition;
    int64_t *offsets; /* valid until done(); they are sorted in place */
    int32_t offsets_count;
    bool only_seeks; /* nothing is changed, but the errors are the same */
    /* Gets ERR_NONE once the change is stored, and how many records were finished and are
     * available now. It is called once, on any thread, maybe at once, and must only pass the work
     * on.
     *   ERR_NOT_LEADER_OR_FOLLOWER        ask the leader
     *   ERR_GROUP_ID_NOT_FOUND            the group has no state for this partition
     *   ERR_COORDINATOR_LOAD_IN_PROGRESS  ask again in a moment
     *   ERR_OFFSET_OUT_OF_RANGE           the log lacks one of the records; nothing was changed
     *   ERR_THROTTLING_QUOTA_EXCEEDED     the queue has too many ranges now; nothing was changed
     *   ERR_REQUEST_TIMED_OUT             the change may still be stored */
    void (*done)(void *arg, enum error_code err, int32_t reopened);
    void *arg;
};

/* Makes finished records available again to this group alone, with a delivery count of 0. Records
 * that are not finished stay as they are. Any thread. */
void queues_redrive(struct queues *s, const struct queues_redrive *redrive);
/* Two redrives of one group would read the same letters, and run their jobs twice. So each takes a
 * turn at the group's coordinator, and renews it before each step. *had: this one has had the turn
 * without a break. ERR_OPERATION_NOT_ATTEMPTED: another one has it. Any thread. */
enum error_code queues_redrive_turn(struct queues *s, struct slice group, int64_t turn, bool ends,
                                    bool *had);
