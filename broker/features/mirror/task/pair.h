/*
 * Two sites as one object. Its state follows from what both have in their metadata, so it outlives
 * every command and node. Pure: tests/sim/sites runs it. As one site sees a topic:
 *
 *   ACTIVE --seal--> SEALED --ask--> HANDING_OVER --promoted--> HANDED_OVER --follow--> STANDBY
 *     |   <--unseal--       <--undone--                              ^                     |
 *     +---failover there--> REPLACED ----------------seal------------+       failover here |
 *     ^                                                                                    v
 *     +---it follows-- TAKEN_OVER <--it seals-------------------------------------- REPLACING
 *
 * Both sites take writes only in REPLACED and REPLACING, and the second of them says so.
 */
#pragma once

#include "coord/image/image_mirrors.h"
#include "proto/base/arena.h"

#define MIRROR_FAILED_OVER "failed.over" /* a setting; it outlives the topics that failed over */
#define FAILOVER_REASON    SLICE("a failover")
#define POINT_REASON       SLICE("a failover to a consistent point")

#define PAIR_OWN     (1 << MIRROR_NONE | 1 << MIRROR_PROMOTED | 1 << MIRROR_SEALED)
#define PAIR_FOLLOWS (MIRROR_BIT(MIRROR_STATES) - 1 - PAIR_OWN)

/* The lowest bits of a promotion's number. */
enum { PROMOTE_FENCES = 1, PROMOTE_HOLDS = 2, PROMOTE_REVERSES = 4 };

/* --- One topic --- */

struct pair_side {
    enum mirror_state state;
    int32_t own_epoch; /* the site that was promoted last has the higher one */
};

enum pair_state {
    PAIR_ACTIVE,
    PAIR_SEALED,
    PAIR_HANDING_OVER,
    PAIR_HANDED_OVER,
    PAIR_STANDBY,
    PAIR_REPLACED,
    PAIR_REPLACING,
    PAIR_TAKEN_OVER,
    PAIR_STALLED, /* the other site can neither take over nor be followed now */
    PAIR_STATES
};

/* Of several topics, those with the earliest step go first. */
enum pair_step { STEP_REFUSE, STEP_SEAL, STEP_WAIT, STEP_ASK, STEP_UNSEAL, STEP_FOLLOW, STEP_NONE };

struct pair_side pair_side_of(const struct image_topic *topic);
bool pair_side_follows(struct pair_side side);
enum pair_state pair_state(struct pair_side here, struct pair_side there);
/* What a reversal, or else a failback, does next. `answered`: the other site has answered this
 * command's request for a promotion, and was looked at since. */
enum pair_step pair_step(enum pair_state state, bool reverses, bool answered);
/* The invariant of a pair, said without the table of states. No step lets a second site take
 * writes, and a site stops taking them only for one that has its records, or is newer. It holds for
 * each step that pair_step() names, whatever the other site answers. */
bool pair_step_is_safe(enum pair_step step, struct pair_side here, struct pair_side there);
/* Whether the promotion of a reversal may end. */
bool pair_may_take_over(struct pair_side there);
/* Whether to report that both take writes. After a plain promotion, only a write is reported. */
bool pair_is_split(const struct image_topic *topic, struct pair_side there);
bool pair_failed_over(const struct image_topic *topic);
/* Whether groups and queues of this topic get the source's offsets. */
bool pair_copies_offsets(const struct image_topic *topic);
/* Whether a restored partition may have given the epoch of a copy's last record to other records.
 * Two restores of one backup begin with the same epoch. */
bool pair_epochs_may_repeat(int32_t restored_epoch, int32_t last_epoch);

/* --- A whole mirror --- */

enum pair_role { ROLE_FOLLOWING, ROLE_SEALED, ROLE_PROMOTED, ROLE_FAILED_OVER };

enum pair_role pair_role(const struct image *img, const struct image_resource *mirror);
const char *pair_role_name(enum pair_role role);
/* Whether anything is copied, or waits for the source. */
bool pair_uses_source(enum pair_role role);
bool pair_any_failed_over(const struct image *img, const struct image_resource *mirror);

/* The name under which a setting passes to the mirror of the other site; null: it does not pass.
 * "source.X" describes the source. It waits there as "own.X" for the next change of sides. */
struct slice pair_option_name(struct slice name, struct arena *arena);
