/* How far the partitions of a mirror are, on both sides. */
#pragma once

#include "broker/features/mirror/task/task.h"

struct progress {
    struct question *brokers; /* MirrorProgress of each live broker */
    size_t count;
    struct map partitions;
    int64_t offsets_age_ms; /* of the broker with the oldest copy; -1: one has none */
};

/* Asks all live brokers. Call progress_deinit() afterwards. */
void progress_gather(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                     bool wants_offsets, struct progress *out);
void progress_deinit(struct progress *p);
/* NULL: its leader has not answered. */
const struct mirror_progress_partition *progress_find(const struct progress *p,
                                                      struct uuid topic_id, int32_t index);

constexpr int ENDS_LATEST = -1; /* timestamps of ListOffsets */
constexpr int ENDS_EARLIEST = -2;

/* A topic at the source. */
struct source_ends {
    const struct metadata_topic_result *topic; /* NULL: it is gone, or has another id */
    int32_t count;
    int64_t *offsets; /* of each partition; -1: not known now */
};

/* Reads the high watermarks, or with `stable` the last stable offsets. `m` is the source's answer
 * for these topics. The result is in their order. */
struct source_ends *source_ends_read(struct mirror_task *task, const struct metadata_response *m,
                                     const struct image_topic **topics, int32_t count, bool stable);
/* Reads the log starts of the source's topics with these names, whatever their ids are. */
struct source_ends *source_starts_read(struct mirror_task *task, const struct metadata_response *m,
                                       const struct image_topic **topics, int32_t count);
