/* The leader of a mirror, and what its source sends. */
#pragma once

#include "tests/unit/replication/fail_once.h"

#include "replication/log/log_purges.h"
#include "replication/log/log_tail.h"
#include "replication/mirror/mirror_internal.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_purges.h"
#include "replication/tier/index.h"

static const struct partition_mirroring FOLLOWS = {.writers = WRITERS_SOURCE, .end_offset = -1};

static inline void lead(struct partition *p, int isr_count, struct partition_mirroring mirror)
{
    int32_t epoch = MAX(partition_leader_epoch(p), 0) + 1;
    struct partition_state s = {.leader = 1,
                                .leader_epoch = epoch,
                                .partition_epoch = epoch,
                                .replicas = {1, 2, 3},
                                .replicas_count = 3,
                                .isr = {1, 2, 3},
                                .isr_count = isr_count,
                                .mirror = mirror};
    assert_int_equal(partition_apply(p, &s, 1, &(struct partition_effects){0}), ERR_NONE);
}

static inline struct partition *leader_open(int isr_count)
{
    struct partition_config c = {
        .log = log_config_default(), .min_insync_replicas = 2, .replica_lag_time_max_ms = 1000};
    struct partition *p = partition_new(1, SLICE("t"), UUID_ZERO, 0, &c, open_new(&c.log), 0);
    lead(p, isr_count, FOLLOWS);
    return p;
}

static inline enum mirror_need_kind source_answers(struct partition *p, struct slice records)
{
    struct mirror_position at;
    struct mirror_need need;
    assert_true(partition_mirror_position(p, &at));
    struct fetched answer = {
        .records = records, .high_watermark = at.offset, .diverging_epoch = -1};
    assert_int_equal(partition_mirrored(p, at, &answer, 1, &need, &(struct partition_effects){0}),
                     ERR_NONE);
    return need.kind;
}

/* Two records of a producer; -1: of none. */
static inline struct buffer batch_over(int64_t id, int32_t sequence, bool transactional,
                                       int64_t time_ms, int64_t span_ms)
{
    struct batch_builder b;
    struct buffer batch = {0};
    batch_builder_init(&b);
    b.header.attributes |= transactional ? BATCH_TRANSACTIONAL : 0;
    b.header.producer_id = id;
    b.header.producer_epoch = id >= 0 ? 0 : -1;
    b.header.base_sequence = id >= 0 ? sequence : -1;
    for (int i = 0; i < 2; i++)
        batch_builder_append(&b, time_ms + i * span_ms, SLICE_NULL, SLICE("v"), SLICE_NULL, 0);
    assert_int_equal(batch_builder_finish(&b, CODEC_NONE, 0, &batch), 0);
    batch_builder_deinit(&b);
    return batch;
}

static inline struct buffer batch_of(int64_t id, int32_t sequence, bool transactional,
                                     int64_t time_ms)
{
    return batch_over(id, sequence, transactional, time_ms, 0);
}

static inline void copy_batch(struct partition *p, struct buffer batch, int64_t offset,
                              int32_t epoch)
{
    batch_set_offset_and_epoch(batch.data, offset, epoch);
    assert_int_equal(log_append_as_follower(p->log, buffer_slice(&batch), 5), ERR_NONE);
    buffer_deinit(&batch);
}

static inline void source_sends(struct partition *p, int64_t offset, int64_t id, int32_t sequence,
                                bool transactional)
{
    copy_batch(p, batch_of(id, sequence, transactional, 1), offset, 0);
}

/* The source answers with a batch of `epoch` at the leader's position. */
static inline struct mirror_need source_offers(struct partition *p, int32_t epoch)
{
    struct buffer batch = batch_of(-1, 0, false, 1);
    struct mirror_position at;
    struct mirror_need need;
    assert_true(partition_mirror_position(p, &at));
    batch_set_offset_and_epoch(batch.data, at.offset, epoch);
    struct fetched answer = {
        .records = buffer_slice(&batch), .high_watermark = at.offset + 2, .diverging_epoch = -1};
    assert_int_equal(partition_mirrored(p, at, &answer, 1, &need, &(struct partition_effects){0}),
                     ERR_NONE);
    buffer_deinit(&batch);
    return need;
}

static inline void lose(struct partition *p, int64_t offset, int64_t end_offset)
{
    struct partition_mirroring m = FOLLOWS;
    m.lost_offset = offset;
    m.lost_end_offset = end_offset;
    lead(p, 3, m);
}
