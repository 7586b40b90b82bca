/* A transaction's first batch, after it was verified against the metadata log. */
#include "tests/unit/replication/log/log_fixture.h"

#include "broker/core/coordinators/txn_append.h"
#include "replication/log/log_txn.h"
#include "replication/partition/partition.h"

constexpr int PRODUCER_ID = 7;

static struct partition *leader_open(void)
{
    struct partition_config c = {.log = log_config_default(), .min_insync_replicas = 1};
    struct partition *p =
        partition_new(1, SLICE("t"), (struct uuid){{1}}, 0, &c, open_new(&c.log), 0);
    struct partition_state state = {.leader = 1,
                                    .partition_epoch = 1,
                                    .replicas = {1},
                                    .replicas_count = 1,
                                    .isr = {1},
                                    .isr_count = 1};
    struct partition_effects fx = {0};
    assert_int_equal(partition_apply(p, &state, 1, &fx), ERR_NONE);
    return p;
}

static void append_marker(struct partition *p, int16_t epoch)
{
    struct control_record marker = {.type = CONTROL_COMMIT};
    struct buffer bytes = {0};
    int64_t offset;
    batch_build_control(&bytes, PRODUCER_ID, epoch, &marker, 1000);
    assert_int_equal(log_append(partition_log(p), bytes.data, bytes.size, 0, 1000, &offset),
                     ERR_NONE);
    buffer_deinit(&bytes);
}

/* From transaction version 2 on, a transaction's marker has the epoch of the next transaction. The
 * marker may arrive after the first batch of that next transaction. */
LOG_TEST(a_marker_that_comes_meanwhile_has_the_client_send_again)
{
    struct partition *p = leader_open();
    struct batch_header h = {.attributes = BATCH_TRANSACTIONAL,
                             .producer_id = PRODUCER_ID,
                             .producer_epoch = 1,
                             .records_count = 1};
    struct txn_guard guard = {.header = &h, .marker_offset = -1};
    assert_int_equal(txn_append_check(&guard, p), ERR_INVALID_TXN_STATE);
    guard.verified = true;
    assert_int_equal(txn_append_check(&guard, p), ERR_NONE);
    append_marker(p, 1);
    assert_int_equal(txn_append_check(&guard, p), ERR_NOT_ENOUGH_REPLICAS);
    guard.marker_offset = log_txn_marker(partition_log(p), PRODUCER_ID);
    assert_int_equal(txn_append_check(&guard, p), ERR_NONE);
    partition_free(p);
}
