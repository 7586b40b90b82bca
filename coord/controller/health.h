/*
 * Judges whether a broker can commit. Pure. Brokers only measure, and report in their hellos.
 *
 *   what is seen                                            the broker is
 *   a log folder is full                                    STUCK, with the replicas of that folder
 *   a log folder ends no sync, while those of its peers do  the same
 *   a log folder syncs far slower than those of its peers   SLOW, with the replicas of that folder
 *   all its log folders have failed                         STUCK
 *   it applies no metadata, while the disks of peers work   STUCK, and stale
 *   it does not reach its peers                             STUCK
 *   its peers do not reach it                               UNREACHED
 *   its links to most peers lose packets                    SLOW
 *
 * A broker is compared with its peers, so a harm that most of them share is nobody's fault. Old
 * measurements prove nothing about a peer. They only raise a suspicion, and then all brokers
 * measure more often.
 */
#pragma once

#include "coord/image/demotion.h"

constexpr int HEALTH_PINGS = 32; /* losses are counted among so many pings */
constexpr int HEALTH_LOSSES = 4; /* so many of them make a lossy link */
constexpr int HEALTH_SPANS = 8;  /* a standstill is remembered in so many parts of the stall time */
constexpr int HEALTH_FOLDER_BITS = 64;
constexpr uint64_t HEALTH_ALL_FOLDERS = UINT64_MAX;
/* A report stands until the next one. With rarer hellos, a peer's quick syncs of the past would
 * outlast the trial of a broker whose slowness it shares. */
constexpr int HEALTH_HELLO_MS_MAX = 2000;

/* As in replication/replicas/folder_health.h. */
struct health_folder {
    struct slice path;
    int64_t stalled_ms, sync_us, sync_age_ms;
    bool full, failed;
};

/* The longest standstills of a broker's folders within about the last stall time. */
struct health_stood {
    int64_t syncs_ms; /* no sync ended */
    int64_t call_ms;  /* one call did not end, even if others did */
};

/* Zeroed at first. */
struct health_standstill {
    struct health_stood longest;
    struct health_stood spans[HEALTH_SPANS]; /* a ring, with one for each part of that time */
    int64_t span;                            /* the number of the newest part */
};

/* The link to a peer's listener for brokers. Links that work well are left out. */
struct health_link {
    int32_t peer;
    int64_t silent_ms; /* the age of the oldest ping without an answer */
    int8_t losses;     /* pings that TCP had to send again */
};

struct health_broker {
    int32_t node_id;
    struct health_folder *folders;
    int folders_count;
    struct health_link *links;
    int links_count;
    struct health_stood stood;
    enum demotion_kind demoted; /* as the metadata has it */
    bool hung;     /* that demotion rests on a hang, so peers that begin to hang do not excuse it */
    bool on_trial; /* slowness would not have lasted long enough to count */
    int64_t active_ms;       /* for how long it has been active, with hellos in time */
    int64_t log_behind_ms;   /* for how long it has applied none of the entries that it lacks */
    int64_t roles_behind_ms; /* the same for the roles of its replicas */
    bool needs_roles;        /* it gets no lease until it has newer ones (recall.h) */
};

/* The brokers that were heard lately. */
struct health_view {
    struct health_broker *brokers;
    int count;
    int64_t stall_ms; /* what stands still for so long is broken */
    bool judges_slowness;
};

struct health_verdict {
    enum demotion_kind kind; /* the worst that was found */
    uint64_t folders;        /* health_folder_bit() of those with a finding */
    uint64_t in_use;         /* the folders that have not failed */

    bool slow;       /* a folder or its links are, also if that is no finding yet */
    bool hangs;      /* one of its folders does */
    bool stale;      /* it cannot learn that it has lost its roles, so it must be fenced */
    bool fails_over; /* followers may get nothing from it, so it cannot hand over */
    bool suspect;    /* all brokers shall measure often */
    char cause[DEMOTION_CAUSE_SIZE];
};

/* Folders from the 64th on share a bit. */
static inline uint64_t health_folder_bit(int index)
{
    return (uint64_t)1 << (index < HEALTH_FOLDER_BITS ? index : HEALTH_FOLDER_BITS - 1);
}

/* What stands still for this time is broken. A dead broker is fenced before that. */
int64_t health_stall_ms(int64_t session_timeout_ms);
bool health_folder_hangs(const struct health_folder *f, int64_t stall_ms);
/* For how long one of its folders, but none in `except`, has had work and has ended no sync. */
int64_t health_still_ms(const struct health_broker *b, uint64_t except);
/* Call it whenever a folder is measured. */
void health_standstill_note(struct health_standstill *s, const struct health_folder *f,
                            int64_t stall_ms, int64_t now_ms);
/* `b` is one of the view's brokers. */
struct health_verdict health_judge(const struct health_view *v, const struct health_broker *b);
