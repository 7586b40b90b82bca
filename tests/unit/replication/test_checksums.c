/* What a broker answers to ChecksumReplica. */
#include "replicas_fixture.h"

#include "proto/comparison.h"
#include "replication/log/cleanup/compact.h"
#include "replication/verify/checksums.h"
#include "tests/unit/await.h"

constexpr int END = 41;

static struct replicas *rs;
static struct replica *r;
static struct checksums *cs;

static void put(struct buffer *batch)
{
    struct batch_header h;
    struct partition_append_result out;
    assert_int_equal(batch_header_decode(buffer_slice(batch), &h), 0);
    assert_int_equal(replica_append(rs, r, batch->data, batch->size, &h, 1, &out), ERR_NONE);
    buffer_clear(batch);
}

/* 40 records in several segments. Offset 20 is of a transaction, which offset 40 aborts. */
static void begin(void)
{
    struct partition_config config = config_alone();
    struct buffer batch = {0};
    config.log.segment_bytes = 1000;
    config.log.compact_enabled = config.write_caching = true;
    rs = replicas_start();
    r = lead_alone(rs, 0, &config);
    cs = checksums_new(rs, INT64_MAX, 1000);
    for (uint8_t key = 0; key < END - 1; key++) {
        struct batch_builder b;
        batch_builder_init(&b);
        if (key == 20) {
            b.header.attributes |= BATCH_TRANSACTIONAL;
            b.header.producer_id = b.header.producer_epoch = b.header.base_sequence = 0;
        }
        batch_builder_append(&b, 1000, slice_of(&key, 1), SLICE("value"), SLICE_NULL, 0);
        assert_int_equal(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &batch), 0);
        batch_builder_deinit(&b);
        put(&batch);
    }
    batch_build_control(&batch, 0, 0, &(struct control_record){.type = CONTROL_ABORT}, 1000);
    put(&batch);
    buffer_deinit(&batch);
}

static void end(void)
{
    checksums_free(cs);
    replica_unref(r);
    replicas_close(rs);
}

static struct checksum_replica_response ask(uint8_t id, int8_t step, bool newest, int64_t from,
                                            int64_t to)
{
    struct checksum_replica_request in = {.id = {{id}},
                                          .topic_id = topic_t,
                                          .step = step,
                                          .newest = newest,
                                          .from = from,
                                          .to = to,
                                          .bound = END};
    struct checksum_replica_response out = {0};
    checksums_answer(cs, &in, &out);
    return out;
}

static int64_t sum(bool newest, int64_t from, int64_t to)
{
    assert_int_equal(ask(1, COMPARISON_SURVEY, newest, 0, 0).error_code, ERR_NONE);
    struct checksum_replica_response out = ask(1, COMPARISON_SUM, newest, from, to);
    assert_int_equal(out.error_code, ERR_NONE);
    assert_int_equal(out.reached, to);
    return out.checksum;
}

REPLICAS_TEST(a_lost_abort_changes_the_checksum_at_its_records)
{
    for (int newest = 0; newest <= 1; newest++) {
        begin();
        int64_t before = sum(newest, 10, 20), at = sum(newest, 20, 21);
        mutex_lock(&r->lock);
        assert_int_equal(txn_index_truncate(&log_active(partition_log(r->partition))->txns, 0), 0);
        mutex_unlock(&r->lock);
        assert_int_equal(sum(newest, 10, 20), before);
        assert_int_not_equal(sum(newest, 20, 21), at);
        replicas_remove(rs, topic_t, 0);
        end();
    }
}

static bool may_compact(void)
{
    mutex_lock(&r->lock);
    bool may = log_dirty_ratio(partition_log(r->partition), 5000, END) > 0;
    mutex_unlock(&r->lock);
    return may;
}

REPLICAS_TEST(compaction_waits_and_memory_is_bounded)
{
    begin();
    AWAIT(may_compact());
    for (uint8_t id = 0; id < CHECKSUMS_JOBS_MAX; id++)
        assert_int_equal(ask(id, COMPARISON_SURVEY, true, 0, 0).error_code, ERR_NONE);
    assert_false(may_compact());
    assert_in_range(ask(0, COMPARISON_SUM, true, 0, END).reached, 1, END / 2);
    assert_int_equal(ask(9, COMPARISON_SURVEY, true, 0, 0).error_code,
                     ERR_THROTTLING_QUOTA_EXCEEDED);
    assert_int_equal(ask(9, COMPARISON_SUM, true, 0, END).error_code,
                     ERR_FETCH_SESSION_ID_NOT_FOUND);
    assert_int_equal(ask(0, COMPARISON_RELEASE, true, 0, 0).error_code, ERR_NONE);
    assert_true(may_compact());
    assert_int_equal(ask(9, COMPARISON_SURVEY, true, 0, 0).error_code, ERR_NONE);
    end();
}

REPLICAS_TEST(questions_that_make_no_sense_are_refused)
{
    static const int64_t cases[][3] = {
        {7, 0, 1}, {COMPARISON_SUM, -1, 1}, {COMPARISON_SUM, 5, 5}, {COMPARISON_SUM, 0, END + 1}};
    begin();
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
        assert_int_equal(ask(1, (int8_t)cases[i][0], false, cases[i][1], cases[i][2]).error_code,
                         ERR_INVALID_REQUEST);
    end();
}
