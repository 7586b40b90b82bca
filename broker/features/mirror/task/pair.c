/* See pair.h. */
#include "broker/features/mirror/task/pair.h"

#include "coord/image/schema_mirror.h"
#include "proto/base/mutant.h"
#include "proto/base/vec.h"
#include "proto/text/names.h"

constexpr int RESTORE_EPOCHS = 10000; /* what a restore adds to each leader epoch (tables.def) */

struct pair_side pair_side_of(const struct image_topic *topic)
{
    return (struct pair_side){topic_mirror_state(topic),
                              topic_mirror_partition(topic, 0).own_epoch};
}

bool pair_side_follows(struct pair_side side)
{
    return side.state >= MIRROR_FOLLOWING && side.state <= MIRROR_CLOSING;
}

enum pair_state pair_state(struct pair_side here, struct pair_side there)
{
    bool sealed = here.state == MIRROR_SEALED;
    bool replaced =
        there.own_epoch > here.own_epoch || (MUTANT(MUTANT_PAIR_OLDER_WINS) && there.own_epoch > 0);
    if (pair_side_follows(here))
        return PAIR_STANDBY;
    if (sealed && pair_side_follows(there))
        return there.state == MIRROR_CLOSING ? PAIR_HANDING_OVER : PAIR_SEALED;
    if (there.state == MIRROR_FOLLOWING || there.state == MIRROR_CLOSING)
        return PAIR_ACTIVE;
    if (there.state == MIRROR_PROMOTED && replaced)
        return sealed ? PAIR_HANDED_OVER : PAIR_REPLACED;
    if (sealed || replaced || pair_side_follows(there))
        return PAIR_STALLED;
    return there.state == MIRROR_SEALED ? PAIR_TAKEN_OVER : PAIR_REPLACING;
}

enum pair_step pair_step(enum pair_state state, bool reverses, bool answered)
{
    switch (state) {
    case PAIR_ACTIVE:
        return reverses && !answered ? STEP_SEAL : STEP_REFUSE;
    case PAIR_SEALED:
        return !reverses ? STEP_REFUSE : answered ? STEP_UNSEAL : STEP_ASK;
    case PAIR_HANDING_OVER:
        return !reverses                           ? STEP_REFUSE
               : MUTANT(MUTANT_PAIR_UNSEALS_EARLY) ? STEP_UNSEAL
                                                   : STEP_WAIT;
    case PAIR_REPLACED:
        return MUTANT(MUTANT_PAIR_NEVER_SEALS) ? STEP_FOLLOW : STEP_SEAL;
    case PAIR_HANDED_OVER:
        return STEP_FOLLOW;
    case PAIR_STANDBY:
        return STEP_NONE;
    default:
        return STEP_REFUSE;
    }
}

bool pair_step_is_safe(enum pair_step step, struct pair_side here, struct pair_side there)
{
    bool sealed = here.state == MIRROR_SEALED;
    bool copies = there.state == MIRROR_FOLLOWING || there.state == MIRROR_CLOSING;
    bool newer = there.state == MIRROR_PROMOTED && there.own_epoch > here.own_epoch;
    switch (step) {
    case STEP_SEAL:
        return !pair_side_follows(here) && (copies || newer);
    case STEP_ASK:
    case STEP_WAIT:
        return sealed && pair_side_follows(there);
    case STEP_UNSEAL:
        return sealed && pair_side_follows(there) && there.state != MIRROR_CLOSING;
    case STEP_FOLLOW:
        return sealed && newer;
    case STEP_NONE:
        return pair_side_follows(here);
    default:
        return true;
    }
}

bool pair_may_take_over(struct pair_side there)
{
    return there.state == MIRROR_SEALED || MUTANT(MUTANT_PAIR_LATE_PROMOTION);
}

bool pair_failed_over(const struct image_topic *topic)
{
    return topic_mirror_state(topic) == MIRROR_PROMOTED &&
           (slice_equal(topic->mirror->reason, FAILOVER_REASON) ||
            slice_equal(topic->mirror->reason, POINT_REASON));
}

bool pair_is_split(const struct image_topic *topic, struct pair_side there)
{
    bool reversed = topic->mirror != nullptr && (topic->mirror->attempt & PROMOTE_REVERSES) != 0 &&
                    !MUTANT(MUTANT_PAIR_SPLIT_IS_SILENT);
    return pair_state(pair_side_of(topic), there) == PAIR_REPLACING &&
           (reversed || pair_failed_over(topic));
}

/* The source may have given the name of a stopped topic to another one. */
bool pair_copies_offsets(const struct image_topic *topic)
{
    enum mirror_state state = topic_mirror_state(topic);
    return state != MIRROR_NONE && state != MIRROR_SEALED && state != MIRROR_STOPPED &&
           !pair_failed_over(topic);
}

bool pair_epochs_may_repeat(int32_t restored_epoch, int32_t last_epoch)
{
    return (int64_t)restored_epoch - last_epoch < RESTORE_EPOCHS / 2;
}

static bool is_of(const struct image_topic *topic, const struct image_resource *mirror)
{
    return topic->mirror != nullptr && slice_equal(topic->mirror->name, mirror->name);
}

enum pair_role pair_role(const struct image *img, const struct image_resource *mirror)
{
    int32_t count = 0, sealed = 0, failed = 0;
    FOR_EACH (topic, img->topics, img->topics_count) {
        if (!is_of(*topic, mirror))
            continue;
        if (topic_is_mirrored(*topic))
            return ROLE_FOLLOWING;
        count++;
        sealed += topic_mirror_state(*topic) == MIRROR_SEALED;
        failed += pair_failed_over(*topic);
    }
    if (sealed > 0)
        return ROLE_SEALED;
    if (!slice_is_null(mirror_setting(mirror, MIRROR_FAILED_OVER)))
        return ROLE_FAILED_OVER;
    return count == 0 ? ROLE_FOLLOWING : failed == count ? ROLE_FAILED_OVER : ROLE_PROMOTED;
}

const char *pair_role_name(enum pair_role role)
{
    static const char *const NAMES[] = {"following", "sealed", "promoted", "failed-over"};
    return NAMES[role];
}

bool pair_uses_source(enum pair_role role)
{
    return role == ROLE_FOLLOWING || role == ROLE_PROMOTED ||
           (role == ROLE_FAILED_OVER && MUTANT(MUTANT_PAIR_AWAITS_THE_LOST));
}

bool pair_any_failed_over(const struct image *img, const struct image_resource *mirror)
{
    FOR_EACH (topic, img->topics, img->topics_count)
        if (is_of(*topic, mirror) && pair_failed_over(*topic))
            return true;
    return false;
}

struct slice pair_option_name(struct slice name, struct arena *arena)
{
    static const char STAYING[] =
        MIRROR_SOURCE "," MIRROR_CLUSTER_ID "," MIRROR_GENERATION "," MIRROR_IS_PAUSED
                      "," MIRROR_FAILED_OVER "," MIRROR_REGISTRY "," MIRROR_SCHEMAS;
    struct slice rest = name, first;
    if (names_have(slice_from_text(STAYING), name) || !slice_next(&rest, '.', &first) ||
        MUTANT(MUTANT_PAIR_DROPS_OPTIONS))
        return SLICE_NULL;
    if (slice_equals_text(first, "source"))
        return arena_printf(arena, "own." SLICE_FMT, SLICE_ARG(rest));
    return slice_equals_text(first, "own")
               ? arena_printf(arena, "source." SLICE_FMT, SLICE_ARG(rest))
               : name;
}
