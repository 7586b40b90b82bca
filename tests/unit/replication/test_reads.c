#include "replicas_fixture.h"

#include "replication/replicas/reads/reads.h"

static enum error_code read_near(struct replica *r, const int32_t *near, int count, int64_t *size,
                                 int32_t *better)
{
    struct replica_read in = {.current_leader_epoch = -1,
                              .last_fetched_epoch = -1,
                              .upto = READ_TO_LOG_END,
                              .bytes_max = 1000,
                              .near = near,
                              .near_count = count};
    struct partition_read out = {0};
    enum error_code err = replica_read(r, &in, &out, better);
    *size = out.log.range.size;
    if (out.log.range.size > 0)
        out.log.range.release(out.log.range.owner);
    return err;
}

REPLICAS_TEST(a_consumer_is_sent_to_a_replica_near_it_and_gets_no_records_here)
{
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 3);
    int64_t size, end = produce(rs, r);
    int32_t better;
    follower_at(rs, r, 2, end);
    assert_int_equal(read_near(r, (int32_t[]){2}, 1, &size, &better), ERR_NONE);
    assert_int_equal(better, 2);
    assert_int_equal(size, 0);
    assert_int_equal(read_near(r, (int32_t[]){2, ME}, 2, &size, &better), ERR_NONE);
    assert_int_equal(better, -1);
    assert_true(size > 0);
    assert_int_equal(read_near(r, nullptr, 0, &size, &better), ERR_NONE);
    assert_int_equal(better, -1);
    assert_true(size > 0);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(a_view_has_what_the_log_has)
{
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 3);
    int64_t end = produce(rs, r);
    struct replica_view view = replica_view(r);
    assert_true(view.online);
    assert_int_equal(view.role, PARTITION_LEADER);
    assert_int_equal(view.leader_epoch, 1);
    assert_int_equal(view.log_end_offset, end);
    assert_true(view.size_bytes > 0);
    assert_false(view.moves);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(nothing_is_read_from_an_offline_replica)
{
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 1);
    struct partition_append_result out;
    gate_fail(-EIO);
    assert_int_equal(produce_as(rs, r, 1, &out), ERR_NONE);
    gate_await(&gate.failed_calls, 1);
    struct fetcher_position position;
    struct replica_offset offset;
    int64_t size;
    int32_t better;
    assert_false(replica_view(r).online);
    assert_int_equal(read_near(r, nullptr, 0, &size, &better), ERR_KAFKA_STORAGE_ERROR);
    assert_int_equal(replica_list_offset(r, -1, -1, READ_TO_HIGH_WATERMARK, &offset),
                     ERR_KAFKA_STORAGE_ERROR);
    assert_int_equal(offset.offset, -1);
    assert_false(replica_fetch_position(r, 2, &position));
    replica_unref(r);
    replicas_close(rs);
}
