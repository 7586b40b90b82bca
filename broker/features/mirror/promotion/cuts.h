/* What a topic here gives up if it follows the other site. Nothing here changes anything. */
#pragma once

#include "broker/features/mirror/task/progress.h"

/* Where each partition will end, if it is cut at `ends`: at their offset, or earlier where their
 * leader epoch ends here. -1: its leader does not answer. */
int64_t *cuts_find(struct mirror_task *task, const struct image_topic *topic,
                   const struct command_mirror_end *ends, const struct progress *progress);

struct peek {
    const struct fetch_partition_result *answer;
    int32_t leader_epoch;
};
/* Reads each partition of the source at `ends`, as a consumer of committed records. `answer` is
 * NULL if the source lacks the partition. The result is NULL after a problem. */
struct peek *cuts_peek(struct mirror_task *task, const struct image_topic *topic,
                       const struct command_mirror_end *ends);

struct cut_plan {
    struct command_mirrored ends; /* the other site's mirror ends */
    struct command_mirrored kept; /* only offsets: where the logs end after the cut */
    int64_t removed;              /* offsets that the other site never got */
    int32_t uncounted;            /* partitions whose leader here does not say how many */
    const char *anew;             /* why it is set aside as a whole; NULL: it is cut */
};
constexpr int ANEW_KEPT_DAYS = 30;

/* Whether the topic can be deleted here so that millrace topic undelete brings it back. */
bool cuts_can_set_aside(const struct mirror_task *task, const struct image_topic *topic);

/* Plans how `topic` follows its promoted copy, and says what that gives up. `restored`: this
 * cluster was restored since the copy was made. Returns false after a problem.
 * `out` is zeroed, or has an earlier plan. A topic that was to be copied anew remains so, because
 * nobody was asked about its old records, which following would delete. */
bool cuts_plan(struct mirror_task *task, const struct image_topic *topic,
               const struct mirror_facts_topic *theirs, const struct progress *progress,
               bool restored, struct cut_plan *out);
