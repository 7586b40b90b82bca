/*
 * Turns the verdicts of health.h into commands. Pure.
 *
 * The demotion is the verdict. Only slowness has to last first. Meanwhile the broker pauses the
 * copying of replicas and slows down its journal's drain, which may be the cause.
 *
 * A demotion grows at once. It becomes milder only DEMOTION_WAIT_MS after its last finding. Its end
 * waits longer with long sessions, and twice as long with each demotion in a row. For the rest of
 * that wait a broker that is well counts as slow: it gives way as a leader, and no partition has to
 * do without it. The metadata has the count, so a new controller waits as long. It also makes no
 * demotion milder before it can have found the cause again.
 */
#pragma once

#include "coord/controller/health.h"
#include "coord/metadata/command.h"
#include "proto/base/vec.h"

constexpr int DEMOTION_WAIT_MS = 5000;
constexpr int DEMOTION_WAIT_MS_MAX = 600000;
constexpr int DEMOTION_FORGET_MS = 3600000; /* after so long without one, the count begins anew */

/* What a hello says. */
struct health_report {
    struct health_folder *folders;
    int folders_count;
    struct health_link *links;
    int links_count;
    int64_t log_index;       /* the last entry of the metadata log that it has applied */
    int64_t roles_index;     /* the image whose roles it has taken over */
    int64_t committed_index; /* the controller's log_index when the hello arrived */
    uint64_t listed;         /* health_advice.folders of an earlier answer */
    struct slice partitions; /* in these folders, as image_demotion.partitions */
    struct health_stood stood;
    int64_t recall; /* health_advice.recall of the last answer that it has got */
};

/* What the answer says. */
struct health_advice {
    bool measure;         /* probe the folders, and ping often */
    uint64_t folders;     /* list their partitions, and put no new replicas there */
    bool pauses;          /* the copying of replicas that no write waits for */
    bool stale;           /* it is about to be fenced, and shall act as if it were */
    int64_t lease_age_ms; /* so much of its lease has passed; see broker_is_relieved() */
    int64_t recall;       /* see recall.h; 0: none */
};

struct controller_effects;

/* The owner zeroes it, and sets the first three fields. */
struct demotions {
    int64_t session_timeout_ms, lease_ms;
    bool judges_slowness;
    bool suspect;
    int64_t began_ms;
    VEC(struct watched *) brokers;
    VEC(struct broker_change) to_fence; /* stale brokers whose last lease has ended */
};

/* For a new controller. It forgets all brokers, and has heard them now, as their sessions have. So
 * a broker that takes some time to find it was not away meanwhile. */
void demotions_begin(struct demotions *d, int64_t now_ms);
void demotions_deinit(struct demotions *d);
struct health_advice demotions_hear(struct demotions *d, const struct image *img,
                                    const struct image_broker *b,
                                    const struct health_report *report, int64_t now_ms);
/* For how long a broker has not been heard, or one of its folders has stood still. A folder that is
 * demoted alone does not count. */
int64_t demotions_silent_ms(const struct demotions *d, int32_t node_id, int64_t now_ms);
/* Recalls the lease of a leader whose handover is overdue. Returns whether that lease is gone. */
bool demotions_recall(struct demotions *d, int32_t node_id, int64_t now_ms);
/* In this image, the broker has no overdue handover. */
void demotions_recall_end(struct demotions *d, const struct image *img, int32_t node_id);
/* Proposes DEMOTE_BROKER, and fills `to_fence` anew. Returns whether a demotion ends. */
bool demotions_tick(struct demotions *d, const struct image *img, int64_t now_ms,
                    struct controller_effects *fx);
