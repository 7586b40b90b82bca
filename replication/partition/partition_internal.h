/*
 * The fields of struct partition, and the functions of isr.c.
 */
#pragma once

#include "replication/partition/cut.h"
#include "replication/partition/mirror_hooks.h"
#include "replication/partition/partition.h"
#include "replication/partition/partition_compare.h"

/* How long the leader waits before it sends a refused proposal again, or proposes its follower
 * again. The pause doubles with each refusal, up to the second value. It saves space in the
 * metadata log, where each proposal is an entry. */
constexpr int ISR_PROPOSAL_RETRY_MS = 500;
constexpr int ISR_PROPOSAL_RETRY_MAX_MS = 16000;
/* A follower that is about to join the ISR holds the high watermark back, so that it can catch up.
 * It does so only if it fetched within this time, or twice that if it is slow
 * (isr_joining_ms()). */
constexpr int ISR_JOINING_WAIT_MS = 1000;
/* And only if it had the whole log within this time, so that no write waits longer. A
 * record may need two fetches until it is confirmed, and the high watermark two more. */
constexpr int ISR_JOINING_LAG_MS = 4 * ISR_JOINING_WAIT_MS;
/* A time long ago. The present time can be subtracted from it without an overflow. */
constexpr int64_t FOLLOWER_NEVER = INT64_MIN / 2;

/* What the leader knows of a replica in the current leader epoch. */
struct follower {
    int32_t node_id;
    int64_t broker_epoch;     /* -1: unknown */
    int64_t end_offset;       /* end of its log on its disk; -1: it has not fetched in this epoch */
    int64_t confirmed_offset; /* its highest end_offset in this epoch, for isr_invariant() */
    int64_t log_start_offset; /* -1: unknown */
    int64_t caught_up_ms;     /* when it last had the leader's whole log; or FOLLOWER_NEVER */
    int64_t fetch_ms;         /* when it fetched last */
    int64_t pace_ms;          /* from the fetch before, when it last confirmed records */
    int64_t fetch_leader_end; /* the leader's end offset at one of its last fetches, */
    int64_t leader_end_ms;    /* which came at this time */
    int refusals;             /* refused proposals to add it, since it was last in the ISR */
    int64_t refused_until_ms; /* it is not proposed before this time */
    int64_t cut_from, cut_ms; /* for mirror_awaits_cut() */
    /* Its log start when ../tier/leave.c found that it has to copy the log anew; 0: it need not. */
    int64_t late_start;
};

/* For how long after a fetch the high watermark may wait for a follower outside the ISR. A wait
 * that ends before its next confirmation would hold writes up again and again, and in vain. */
static inline int64_t isr_joining_ms(const struct follower *f)
{
    return MIN(MAX(2 * f->pace_ms, (int64_t)ISR_JOINING_WAIT_MS), (int64_t)2 * ISR_JOINING_WAIT_MS);
}

/* A copy that began with an empty log, and the leader's log at that time (partition_purges.h). */
struct partition_copy {
    bool begun;
    int32_t leader_epoch;
    int32_t purges;
};

struct partition_handover {
    int64_t end_offset; /* what the successor has to reach */
    int64_t missing;    /* offsets that were missing at the last look */
    int64_t began_ms, progress_ms;
};

/* What this process knows of the store's copy of its own log (../tier/read_back.c). */
struct tier_proof {
    int64_t seen_end; /* the objects below it were there. A new replica may leave them out */
    int64_t due_end;  /* local.retention.* would delete the segments below it */
    int64_t read_end; /* of those, these records were read back */
    bool is_lost;     /* the object at seen_end is missing or damaged */
};

struct partition {
    /* constant */
    int32_t node_id;
    int32_t index;
    char *topic;
    struct uuid topic_id;

    struct partition_config config;
    struct log *log;
    struct partition_state state; /* as committed by the controller */
    enum partition_role role;
    bool leaving; /* the node stops */
    int64_t high_watermark;
    int64_t raised_watermark; /* the highest since the last cut, for partition_invariant() */
    /* The high watermark after the last image, setting, cut or change of the log folder. A leader
     * has raised it from there by its own count, which isr_invariant() checks. */
    int64_t given_watermark;
    int64_t clock_ms; /* the latest monotonic time seen */

    struct partition_mirror *mirror; /* owned; only ../mirror/ looks into it */
    struct partition_compare compare;
    const char *refused_cut; /* why the last cut was refused; NULL: it was made */

    struct partition_tier tier; /* owns its index; state.tier is not used */
    struct tier_proof proof;
    struct {
        int64_t version, truncations;
    } fits; /* this head was compared with the log as it was then, and fits it */

    /* partition_purges.c */
    struct partition_copy copy;
    bool keeps_tombstones;    /* as partition_may_purge() has found last */
    bool awaits_replica;      /* one is down, */
    int64_t awaited_since_ms; /* since this time */

    /* leader only */
    bool unready; /* it takes no batch, and begins to lead once more with the next image */
    int64_t epoch_start_offset;
    bool proposed;                           /* `proposal` is unsettled and in the maximal ISR */
    struct follower followers[REPLICAS_MAX]; /* in the order of state.replicas */
    struct isr_proposal proposal;
    uint32_t proposals_sent;
    int refusals; /* of `proposal` */
    int64_t proposal_retry_ms;
    struct partition_handover handover;

    bool watermark_taken_early; /* MUTANT_WATERMARK_FIRST only */
};

/* Only partition_cut() lowers the high watermark. */
static inline void partition_raise_watermark(struct partition *p, int64_t offset,
                                             struct partition_effects *fx)
{
    if (offset <= p->high_watermark)
        return;
    p->high_watermark = p->raised_watermark = offset;
    fx->watermark_advanced = true;
}

bool partition_node_in(const int32_t *nodes, int count, int32_t node_id);

/* Removes a follower's records from `offset` on, which the leader does not have. */
enum error_code follower_cut_back(struct partition *p, enum cut_reason reason, int64_t offset,
                                  int64_t wall_ms, struct partition_effects *fx);

/* --- partition_tier.c --- */

/* Takes a newer head, and makes the log fit it. It comes before the role. */
enum error_code tier_apply(struct partition *p, const struct partition_state *state,
                           struct partition_effects *fx);
/* Whether a follower shall copy only what the store lacks. */
bool tier_sends_to_tail(const struct partition *p, const struct follower_fetch *fetch);
enum error_code tier_follow_tail(struct partition *p, const struct fetched *answer, int64_t now_ms,
                                 struct partition_effects *fx);

/* --- partition_handover.c --- */

static inline bool handover_runs(const struct partition *p)
{
    return p->leaving || p->state.successor.named;
}
void handover_restart(struct partition *p, int64_t now_ms);
/* How many offsets a follower would lack as the next leader. */
int64_t handover_missing(const struct partition *p, const struct follower *f);
/* Proposes the verdict, if a successor is named and the wait is over. */
void handover_step(struct partition *p, int64_t now_ms, struct partition_effects *fx);

/* --- isr.c --- */

/* Call this in a new leader epoch: it forgets what was known of the followers. */
void isr_reset(struct partition *p, int64_t now_ms);
/* Call this after a newer partition epoch: replicas may have come or gone. A follower that has left
 * the ISR has to catch up again before it can return. */
void isr_update(struct partition *p, const struct partition_state *before);
struct follower *isr_find_follower(struct partition *p, int32_t node_id);
/* Whether a follower has left out records that only the store had, and the tier is switched off. */
bool isr_lacks_start(const struct partition *p, const struct follower *f);
/* Whether such a follower has to copy the log anew now. It does so only while no election can count
 * on it. */
bool isr_must_start_over(const struct partition *p, const struct follower *f);
/* Notes the position from which a follower fetched. */
void isr_note_fetch(struct partition *p, struct follower *f, const struct follower_fetch *fetch,
                    int64_t now_ms);
/* Raises the high watermark as far as the maximal ISR allows. */
void isr_advance_watermark(struct partition *p, int64_t now_ms, struct partition_effects *fx);
/* Its last advance, before `next` takes the leadership away. */
void isr_advance_at_end(struct partition *p, const struct partition_state *next,
                        struct partition_effects *fx);
/* Proposes to add a follower to the ISR, if the follower is in sync and no proposal is
 * unsettled. */
void isr_expand(struct partition *p, const struct follower *f, int64_t now_ms,
                struct partition_effects *fx);
/* Proposes to remove lagging members from the ISR. */
void isr_shrink(struct partition *p, int64_t now_ms, struct partition_effects *fx);
/* Sends an unsettled proposal again when its pause is over. */
void isr_retry(struct partition *p, int64_t now_ms, struct partition_effects *fx);
/* Whether a replica is in the committed ISR or in the proposed one. */
bool isr_maximal_has(const struct partition *p, int32_t node_id);
/* Whether an election without this leader could choose the follower now, from ISR or ELR. */
bool isr_may_lead_next(const struct partition *p, const struct follower *f);
/* Proposes the same ISR with a verdict. No proposal may be unsettled. */
void isr_propose_verdict(struct partition *p, enum handover_verdict verdict, int64_t now_ms,
                         struct partition_effects *fx);
/* Whether a leader has kept the rules at the head of isr.c. */
[[nodiscard]] bool isr_invariant(const struct partition *p);

/* partition_undeleted.c. The leader's epoch has begun. */
enum error_code undeleted_after_leading(struct partition *p, struct partition_effects *fx);
