/*
 * A demoted broker runs, but cannot commit as its peers do (../controller/health.h decides that).
 * It gives up its roles as far as the others can go on without it. A new registration ends the
 * demotion.
 *
 *   kind        stays in an ISR of up to                  takes planned work   keeps its clients
 *   SLOW        2, or any size if a move waits for that   if no other can      yes
 *   UNREACHED   any size                                  if no other can      no
 *   STUCK       1                                         no                   no
 *
 * Each also stays for min.insync.replicas, and beside a leader that is no better. Members with
 * `fails_over` do not count towards the 2, because nobody could follow them.
 *
 * The replica with the best rank leads. A worse leader hands over
 * (../metadata/metadata_handover.c), so no record is lost. With `fails_over` it cannot, because
 * followers get nothing from it. Then it is replaced at once.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/buffer.h"

/* From the best to the worst. The numbers are stored. */
enum demotion_kind {
    DEMOTION_NONE,
    DEMOTION_SLOW,      /* its disk or its network is far slower than those of its peers */
    DEMOTION_UNREACHED, /* followers cannot fetch from it */
    DEMOTION_STUCK,     /* it cannot write, or cannot fetch */
    DEMOTION_KINDS,
};

/* Only a standing: it is unknown, down or stopping, or its replica is offline. */
#define DEMOTION_AWAY DEMOTION_KINDS

constexpr int DEMOTION_CAUSE_SIZE = 400; /* with the final NUL */

/* "slow", "unreached" or "stuck"; "" for DEMOTION_NONE. */
const char *demotion_name(enum demotion_kind kind);
/* Never NULL: a broker that is not registered has none. */
const struct image_demotion *demotion_of_broker(const struct image *img, int32_t node_id);
/* These three mean all replicas of the broker, or some. */
enum demotion_kind broker_demotion(const struct image *img, int32_t node_id);
bool broker_is_demoted(const struct image *img, int32_t node_id);
bool broker_is_stuck(const struct image *img, int32_t node_id);
/* DEMOTION_NONE also if only some of its folders are demoted. */
enum demotion_kind broker_whole_demotion(const struct image *img, int32_t node_id);
/* Whether it is demoted, and has given up all coordinator slots. It gets no new lease until it
 * knows that. So the new coordinators need not reach it (broker/core/coordinators/takeover.h). */
static inline bool broker_is_relieved(const struct image *img, int32_t node_id)
{
    for (int i = 0; i < COORDINATOR_SLOTS; i++)
        if (img->slots[i].node_id == node_id)
            return false;
    return broker_is_demoted(img, node_id);
}
enum demotion_kind demotion_of(const struct image *img, struct uuid topic_id, int32_t index,
                               int32_t node_id);
/* One scale for all that can be wrong with a broker or a replica: its demotion, or worse. */
enum demotion_kind broker_standing(const struct image *img, int32_t node_id);
enum demotion_kind replica_standing(const struct image *img, struct uuid topic_id, int32_t index,
                                    const struct image_partition *p, int32_t node_id);
/* Replicas with a lower rank are better leaders. A replica that is not demoted has 0. */
int demotion_rank(const struct image *img, struct uuid topic_id, int32_t index, int32_t node_id);
bool demotion_fails_over(const struct image *img, struct uuid topic_id, int32_t index,
                         int32_t node_id);
/* Whether the leader stays until it has handed over to this successor, which is a better one. */
bool demotion_hands_over(const struct image *img, struct uuid topic_id, int32_t index,
                         int32_t leader, int32_t successor);

/* What decides about the members of an ISR. */
struct isr_facts {
    const struct image *img;
    const struct image_partition *p;
    struct uuid topic_id;
    int32_t index;
    int32_t leader; /* in an election, the next one */
    int min_isr;
};

/* Removes the demoted members that need not stay, the worst first. Returns how many are left. */
int demotion_thin_out(const struct isr_facts *f, int32_t *isr, int count);
/* The replicas that may not join the ISR now, with one bit for each position: they are down,
 * stopping, offline or demoted. */
uint32_t partition_absent(const struct image *img, const struct image_topic *topic, int32_t index);
/* Whether it is one of them, but only slow. It follows the leader, and joins when it is needed. */
bool replica_is_in_reserve(const struct image *img, const struct image_topic *topic, int32_t index,
                           int32_t node_id);
/* Whether the replica is neither in the ISR, nor a slow one that a move would let in. */
bool replica_is_behind(const struct image *img, const struct image_topic *topic, int32_t index,
                       int32_t node_id);

/* These build image_demotion.partitions: add all of them, then sort. */
void demotion_partitions_add(struct buffer *list, struct uuid topic_id, int32_t index);
void demotion_partitions_sort(struct buffer *list);
bool demotion_is_valid(const struct image_demotion *d);
