/* Where a restored log ends. */
#include "broker/features/backup/cut.h"
#include "tests/unit/unit.h"

constexpr int TAKEN_MS = 1000;
constexpr int REFUSED = -1;

/* What else tells the age of a marker. */
static struct witness {
    int64_t written_ms, end_before, updated_ms;
    int32_t own_epoch; /* all batches have it */
    int32_t leader_epoch, next_leader_epoch;
} witness = {.written_ms = TAKEN_MS + 1};

/*
 * The metadata has producer 1 with epoch 5, whose last transaction began at 7. Returns how many
 * batches are kept, or REFUSED if the cut may lose keys. Each batch is a letter and an epoch:
 *   p  plain records          r  records of producer 1
 *   n  records of a producer that the metadata does not know    N  its marker
 *   m  a marker of producer 1, with a timestamp before the metadata was taken    M  after it
 *   F  the same, a day later
 *   s  a marker of producer 1 and epoch 5; the digit is the start of its transaction
 */
static int64_t kept(enum txn_state state, int8_t version, int64_t cleaned, const char *batches)
{
    struct backup_file metadata = {.taken_ms = TAKEN_MS, .next_producer_id = 2};
    struct backup_log log = {.cleaned_offset = cleaned, .own_epoch = witness.own_epoch};
    struct backup_cut cut = {.metadata = &metadata,
                             .log = &log,
                             .end_before = witness.end_before,
                             .same_node = true,
                             .next_leader_epoch = witness.next_leader_epoch};
    struct txn *t = txn_new(SLICE("t"));
    t->producer_id = 1;
    t->epoch = 5;
    t->state = state;
    t->start_ms = 7;
    t->updated_ms = witness.updated_ms;
    t->version = version;
    txn_add_partition(t, (struct txn_partition){0});
    map_put(&metadata.txns, MAP_KEY(t->producer_id), t);
    for (size_t i = 0; i < strlen(batches); i += 3) {
        char kind = batches[i];
        int control = strchr("mMNsF", kind) != nullptr ? BATCH_CONTROL : 0;
        struct batch_header h = {.base_offset = (int64_t)i / 3, .length = 88, .records_count = 1};
        h.attributes = (int16_t)(kind == 'p' ? 0 : BATCH_TRANSACTIONAL | control);
        h.leader_epoch = MAX(witness.own_epoch, witness.leader_epoch);
        h.producer_id = strchr("nN", kind) != nullptr ? 2 : 1;
        h.producer_epoch = (int16_t)(batches[i + 1] - '0');
        h.max_timestamp = strchr("mN", kind) != nullptr ? TAKEN_MS - 1 : TAKEN_MS + 1;
        h.max_timestamp += kind == 'F' ? 86400000 : 0;
        h.base_timestamp = kind == 's' ? batches[i + 1] - '0' : h.max_timestamp;
        h.producer_epoch = kind == 's' ? 5 : h.producer_epoch;
        cut_see(&cut, &h, witness.written_ms);
    }
    assert_int_equal(cut.bytes, 100 * cut.end_offset);
    bool loses = cut_loses_keys(&cut, &(struct log_copied){0});
    cut_deinit(&cut);
    backup_file_deinit(&metadata);
    return loses ? REFUSED : cut.end_offset;
}

TEST(plain_records_and_finished_transactions_stay)
{
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "p0 r5 p0 m5 p0"), 5);
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 0, "r4 M5 p0"), 3);
}

TEST(later_transaction_goes_from_its_first_record_on)
{
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 m5 p0 r5 p0"), 3);
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 m5 r5 M5 p0"), 2);
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 0, "r4 m5 r5 m6 p0"), 2);
    assert_int_equal(kept(TXN_PREPARE_COMMIT, 2, 0, "r4 M5 r5"), 2);
    assert_int_equal(kept(TXN_EMPTY, 1, 0, "p0 n0 N0"), 1);
}

TEST(open_transaction_loses_its_marker_and_is_left_to_its_coordinator)
{
    assert_int_equal(kept(TXN_ONGOING, 1, 0, "r5 p0 M5 p0"), 2);
    assert_int_equal(kept(TXN_ONGOING, 2, 0, "r5 p0 m6 p0"), 2);
}

TEST(decided_transaction_keeps_its_records_before_its_marker_is_written)
{
    assert_int_equal(kept(TXN_PREPARE_COMMIT, 1, 0, "r5 s6 r5 p0"), 4);
    assert_int_equal(kept(TXN_PREPARE_COMMIT, 2, 0, "r3 m4 r4 p0"), 4);
    /* Its coordinator writes the marker again, which would commit the next records. */
    assert_int_equal(kept(TXN_PREPARE_COMMIT, 1, 0, "r5 s7 r5 p0"), 2);
    assert_int_equal(kept(TXN_PREPARE_COMMIT, 1, 0, "r5 m5 r5 p0"), 2);
}

TEST(compacted_records_stay)
{
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 1, "r5 M6 r6 M7"), 2);
}

TEST(overlapping_transactions_do_not_pull_the_cut_into_compacted_records)
{
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 3, "p0 r5 p0 n0 M6"), REFUSED);
}

TEST(marker_that_names_its_transaction_needs_no_clock)
{
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 s6 r5 s7 p0"), 5);
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 s7 p0 r5 s8 p0"), 3);
    assert_int_equal(kept(TXN_PREPARE_COMMIT, 1, 0, "r5 s7 p0"), 3);
    assert_int_equal(kept(TXN_ONGOING, 1, 0, "r5 s6 r5 p0 s7 p0"), 4);
}

TEST(older_marker_stays_if_any_witness_says_so)
{
    const struct witness usual = witness;
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 F5 p0"), 3);
    witness.written_ms = TAKEN_MS - 100;
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 M5 p0"), 3);
    witness = usual;
    witness.end_before = 2;
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 M5 p0 r5 M5"), 3);
    witness = usual;
    witness.updated_ms = TAKEN_MS + 1;
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 M5 p0"), 3);
    witness = usual;
}

/* A restored partition may go on with the store's newer records, whose producers had epochs and ids
 * that the restored metadata never had. */
TEST(transactions_that_were_committed_before_the_metadata_stay_whatever_their_epochs)
{
    const struct witness usual = witness;
    witness.end_before = 5;
    /* After a power cut, a node's metadata may be older than its high watermarks. */
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 0, "r7 M8 n0 N0 p0 r5 M6"), 0);
    witness.next_leader_epoch = 1;
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 0, "r7 M8 n0 N0 p0 r5 M6"), 5);
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "r5 s9 p0 p0 p0 p0"), 6);
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 0, "p0 r7 p0 p0 p0"), 1); /* it hangs */
    witness.leader_epoch = 1; /* an unclean leader has cut the log during the backup */
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 0, "p0 r5 M6 p0 p0"), 1);
    witness = usual;
}

TEST(marker_of_a_failover_stays_without_its_records)
{
    witness.own_epoch = 3;
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 0, "N1 M9 p0 r4 M5"), 5);
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 2, 0, "N1 p0 r6 M7"), 2);
    assert_int_equal(kept(TXN_COMPLETE_COMMIT, 1, 0, "s8 p0"), 0);
    witness.own_epoch = 0;
}
