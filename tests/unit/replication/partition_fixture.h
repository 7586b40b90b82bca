/* One of three replicas of a partition, on node 1. */
#pragma once

#include "replication/partition/partition_internal.h"
#include "tests/unit/replication/log/log_fixture.h"

static inline struct partition *partition_open(int32_t min_isr)
{
    struct partition_config c = {.log = log_config_default(),
                                 .min_insync_replicas = min_isr,
                                 .unclean_elections = true,
                                 .replica_lag_time_max_ms = 1000};
    return partition_new(1, SLICE("t"), (struct uuid){{1}}, 0, &c, open_new(&c.log), 0);
}

static inline struct partition_state state_of(int32_t leader, int32_t leader_epoch, int32_t epoch,
                                              int isr_count)
{
    return (struct partition_state){.leader = leader,
                                    .leader_epoch = leader_epoch,
                                    .partition_epoch = epoch,
                                    .replicas = {1, 2, 3},
                                    .replicas_count = 3,
                                    .isr = {1, 2, 3},
                                    .isr_count = isr_count};
}

static inline void append_as_follower(struct partition *p, int32_t leader_epoch, int64_t offset,
                                      int32_t records)
{
    struct buffer bytes = {0};
    struct partition_effects fx = {0};
    build_batch(&bytes, (struct batch_spec){.records = records,
                                            .value_size = 10,
                                            .timestamp = 1000,
                                            .base_offset = offset,
                                            .epoch = leader_epoch});
    struct fetched answer = {.leader_epoch = 3,
                             .records = buffer_slice(&bytes),
                             .high_watermark = offset + records,
                             .diverging_epoch = -1};
    assert_int_equal(partition_fetched(p, &answer, 1, &fx), ERR_NONE);
    assert_int_equal(flush(partition_log(p)), ERR_NONE);
    buffer_deinit(&bytes);
}
