/*
 * Elects the leader of a partition, and keeps its in-sync (ISR) and eligible (ELR) replicas. Pure.
 *
 * ISR and ELR follow KIP-966. While the ISR is smaller than min.insync.replicas, the high watermark
 * does not advance. So a replica that leaves the ISR then has everything that was committed, and
 * becomes eligible. The ISR is never empty: its last member stays, even when its broker is fenced.
 *
 * A member whose broker crashed, or whose disk failed, keeps its place, because what it
 * acknowledged was on its disk. But it is marked as unsure, until a leader takes it into the ISR.
 *
 * A replica is able to lead when its broker is active, its disk is not known to have failed, and it
 * is not unsure. The leader is the first replica in order that is able and in the ISR; else the
 * first that is able and eligible. If there is none, the replicas report their logs, and
 * ../image/best_log.h chooses.
 *
 * A demoted leader gives way to a better member of the ISR (../image/demotion.h). If followers get
 * nothing from it, its ISR cannot grow again. So it also gives way to a better eligible replica.
 * If that one has crashed, the logs are compared first.
 *
 * Below LEVEL_LOGS_COMPARED there are no marks and no reports: see elect_by_order.h.
 */
#pragma once

#include "coord/image/demotion.h"

struct election_ids {
    int32_t items[IMAGE_REPLICAS_MAX];
    int count;
};

/* A partition's next state. */
struct election {
    const struct image *img;
    const struct image_partition *p; /* the current state */
    const struct image_topic *topic;
    struct uuid topic_id;
    int32_t index;
    bool by_logs;   /* the cluster has LEVEL_LOGS_COMPARED */
    int wanted_isr; /* min_isr_setting() */
    int min_isr;    /* what a commit needs of them now (../image/min_isr.h) */
    bool unclean_allowed;
    int32_t leader;
    int32_t successor;      /* metadata_handover.c; it is stored only while it may take over */
    bool unclean;           /* the new leader may lack records that were committed */
    bool bump_leader_epoch; /* bump it even when the leader stays the same */
    struct election_ids isr, elr, offline, unsure;
    int32_t last_known_leader; /* this and the next one: elect_by_order.h */
    bool awaits_leader;
};

bool election_has(const struct election_ids *ids, int32_t id);
void election_add(struct election_ids *ids, int32_t id);
void election_remove(struct election_ids *ids, int32_t id);

void election_init(struct election *e, const struct image *img, const struct image_topic *topic,
                   int32_t partition);
/* This replica may have lost records. `all`: its broker has a new disk. */
void election_doubt(struct election *e, int32_t node_id, bool all);
/* This replica's disk failed, or works again. Used from LEVEL_OFFLINE_REPLICAS on. */
void election_set_offline(struct election *e, int32_t node_id, bool offline);
/* This replica is damaged. It leaves ISR and ELR, unless it is the last member. */
void election_give_up(struct election *e, int32_t node_id);
/* True when this replica is able to lead (see above). */
bool election_is_able(const struct election *e, int32_t node_id);
/* The preferred replica, if it is able, in the ISR and not demoted; otherwise -1. */
int32_t election_preferred(const struct election *e);
/* The first able replica of these with the mildest demotion; -1: none is able. */
int32_t election_first_able(const struct election *e, const int32_t *among, int count);
/* Replaces the ISR. Members that leave become eligible by the rules above. */
void election_set_isr(struct election *e, const int32_t *isr, int count);
/* Keeps the leader or chooses another one. If there is an able leader, members of the ISR that are
 * not able leave it. */
void election_run(struct election *e);
/* Makes this replica the leader. If it was not in the ISR, the ISR is then this replica alone. */
void election_force(struct election *e, int32_t node_id);
bool election_changed(const struct election *e);
/* Stores the result in p and raises its epochs. p may be the edited copy of e->p. */
void election_store(const struct election *e, struct image_partition *p);
