/*
 * Elects the leader of a partition, and keeps its in-sync (ISR) and eligible (ELR) replicas. Pure.
 *
 * The rules follow KIP-966. While the ISR is smaller than min.insync.replicas, the high watermark
 * does not advance. So a replica that leaves the ISR then has everything that was committed, and
 * becomes eligible. The ISR is never empty: its last member stays, even when its broker is fenced.
 *
 * When the last member of ISR and ELR restarts uncleanly, every other member has done so before.
 * Then the last known leader replaces it in the ISR, because it has what the others have, and also
 * what it acknowledged alone. Apache Kafka elects the same replica (4.4 has no
 * unclean.recovery.strategy, and keeps that leader in LastKnownElr). But a leader that came back
 * with a new disk is not used: the other replicas would truncate their logs to its empty one.
 *
 * The last known leader may turn out to be unable to lead. So the last member stays eligible beside
 * it, and waits until that leader has started, however long that takes. With a min.insync.replicas
 * of 1 no replica can be eligible. In that case the last member stays in the ISR and leads.
 *
 * A replica is able to lead when its broker is active and its disk is not known to have failed. The
 * leader is the first replica in order that is able and in the ISR; else the first that is able and
 * eligible; else, if the topic allows unclean elections, the first that is able.
 */
#pragma once

#include "coord/image/image.h"

/* A partition's next state. */
struct election {
    const struct image *img;
    const struct image_partition *p; /* the current state */
    int min_isr;
    bool unclean_allowed;
    int32_t leader;
    bool unclean;           /* the new leader may lack records that were committed */
    bool bump_leader_epoch; /* bump it even when the leader stays the same */
    int32_t isr[IMAGE_REPLICAS_MAX];
    int isr_count;
    int32_t elr[IMAGE_REPLICAS_MAX];
    int elr_count;
    int32_t offline[IMAGE_REPLICAS_MAX];
    int offline_count;
    int32_t last_known_leader; /* stored only if there is no leader in the end; -1: not known */
    bool awaits_leader;        /* stored only if there is no leader in the end */
};

void election_init(struct election *e, const struct image *img, const struct image_topic *topic,
                   int32_t partition);
/* This replica may have lost data. It leaves ISR and ELR. But if it is the last member of both, it
 * stays unless the last known leader can take its place. */
void election_unclean(struct election *e, int32_t node_id);
/* This replica may have lost everything. It is no longer the last known leader. */
void election_forget(struct election *e, int32_t node_id);
/* Makes another able replica the leader, if the topic allows unclean elections. */
void election_without(struct election *e, int32_t node_id);
/* This replica's disk failed, or works again. Used from LEVEL_OFFLINE_REPLICAS on. A failed replica
 * leaves ISR and ELR as with election_unclean(), and is not elected. */
void election_set_offline(struct election *e, int32_t node_id, bool offline);
/* True when this replica is able to lead (see above). */
bool election_is_able(const struct election *e, int32_t node_id);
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
