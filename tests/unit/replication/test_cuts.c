/* Every cell of cuts.def, against a real log. */
#include "tests/unit/replication/fail_once.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "replication/partition/cut.h"
#include "replication/partition/partition_internal.h"

constexpr int END = 10;
constexpr int WATERMARK = 6;

struct row {
    const char *name, *who, *records, *isr, *store, *own;
};

static const struct row ROWS[CUT_REASONS] = {
#define CUT(reason, word, who, records, isr, store, own)                                           \
    {#reason, #who, #records, #isr, #store, #own},
#include "replication/partition/cuts.def"
#undef CUT
};

static bool is(const char *cell, const char *word)
{
    return strcmp(cell, word) == 0;
}

/* A replica and a cut that no cell of the row refuses. */
struct scene {
    struct partition *p;
    struct cut cut;
};

static struct scene scene_of(enum cut_reason reason)
{
    const struct row *row = &ROWS[reason];
    struct partition_config c = {.log = log_config_default()};
    struct log *log = open_new(&c.log);
    struct scene s = {.cut = {reason, .offset = 4}};
    for (int i = 0; i < END; i++)
        append(log, 1, 5);
    s.p = partition_new(1, SLICE("t"), UUID_ZERO, 0, &c, log, WATERMARK);
    s.p->role = is(row->who, "LEADER") ? PARTITION_LEADER : PARTITION_FOLLOWER;
    if (is(row->records, "NO_RECORDS"))
        s.cut.offset = END;
    if (is(row->records, "STORE_HAS_THEM")) {
        s.p->tier.end_offset = END + 2;
        s.cut = (struct cut){reason, .empties = true, .start_offset = END + 2};
    }
    return s;
}

/* Returns how many folders were set aside, or -1 if the cut was refused and has changed nothing. */
static int play(struct scene s)
{
    struct partition_effects fx = {0};
    int64_t wanted = s.cut.empties ? s.cut.start_offset : s.cut.offset;
    enum error_code err = partition_cut(s.p, &s.cut, &fx);
    int aside = (int)strays_of(false).count;
    bool refused = err == ERR_OPERATION_NOT_ATTEMPTED;
    assert_true(refused ? !fx.cut && aside == 0 : err == ERR_NONE && (fx.cut || wanted == END));
    assert_int_equal(log_end_offset(s.p->log), refused ? END : wanted);
    assert_int_equal(s.p->high_watermark, refused         ? WATERMARK
                                          : s.cut.empties ? wanted
                                                          : MIN(wanted, WATERMARK));
    assert_int_equal(log_delete(partition_take_log(s.p)), 0);
    partition_free(s.p);
    strays_of(true);
    return refused ? -1 : aside;
}

LOG_TEST(only_the_role_of_the_row_cuts)
{
    static const char *const ROLES[] = {"", "LEADER", "FOLLOWER"};
    for (int reason = 0; reason < CUT_REASONS; reason++) {
        for (int role = PARTITION_NONE; role <= PARTITION_FOLLOWER; role++) {
            struct scene s = scene_of(reason);
            s.p->role = role;
            assert_int_equal(play(s) >= 0,
                             is(ROWS[reason].who, "ANY") || is(ROWS[reason].who, ROLES[role]));
        }
    }
}

LOG_TEST(records_are_kept_as_the_row_says)
{
    for (int reason = 0; reason < CUT_REASONS; reason++) {
        const char *records = ROWS[reason].records;
        for (int i = 0; i < 3; i++) { /* committed, not committed, and with unclean elections */
            struct scene s = scene_of(reason);
            s.cut.offset = i == 1 ? WATERMARK : 4;
            s.p->config.unclean_elections = i == 2;
            s.p->tier.end_offset = MIN(s.p->tier.end_offset, END - 1);
            bool refused = is(records, "NO_RECORDS") || is(records, "STORE_HAS_THEM");
            bool kept = is(records, "ALL_ASIDE") || (is(records, "COMMITTED_ASIDE") && i == 0);
            assert_int_equal(play(s), refused ? -1 : kept);
        }
    }
}

LOG_TEST(the_isr_the_store_and_own_records_refuse_as_the_row_says)
{
    for (int reason = 0; reason < CUT_REASONS; reason++) {
        const struct row *row = &ROWS[reason];
        bool removes = !is(row->records, "NO_RECORDS");
        struct scene s = scene_of(reason);
        s.p->state.isr[s.p->state.isr_count++] = 1;
        assert_int_equal(play(s) < 0, removes && is(row->isr, "NEVER"));
        s = scene_of(reason);
        s.p->tier.end_offset = END + 3;
        assert_int_equal(play(s) < 0, is(row->store, "NEVER"));
        s = scene_of(reason);
        s.p->state.mirror.own_epoch = 5;
        assert_int_equal(play(s) < 0, removes && is(row->own, "NEVER"));
    }
}

/* Such a log is only truncated, and goes on in the file of its first segment. */
LOG_TEST(a_tiered_log_that_is_cut_at_its_first_segment_shares_no_file_with_what_is_set_aside)
{
    for (int reason = 0; reason < CUT_REASONS; reason++) {
        if (!is(ROWS[reason].records, "ALL_ASIDE") && !is(ROWS[reason].records, "COMMITTED_ASIDE"))
            continue;
        struct scene s = scene_of(reason);
        struct partition_effects fx = {0};
        struct log *log = s.p->log;
        struct stat kept;
        char path[FS_PATH_MAX + 32];
        assert_int_equal(log_truncate_fully(log, s.cut.offset), ERR_NONE);
        while (log_end_offset(log) < END)
            append(log, 1, 5);
        int64_t bytes = log_size_bytes(log);
        s.p->tier.end_offset = s.cut.offset;
        assert_int_equal(partition_cut(s.p, &s.cut, &fx), ERR_NONE);
        append(log, 1, 6);
        snprintf(path, sizeof(path), "%s/00000000000000000004.log", strays_of(false).last);
        assert_int_equal(stat(path, &kept), 0);
        assert_int_equal(kept.st_size, bytes);
        log_path(log, "00000000000000000004.log", path);
        assert_int_equal(stat(path, &kept), 0);
        assert_int_equal(log_delete(partition_take_log(s.p)), 0);
        partition_free(s.p);
        strays_of(true);
    }
}

/* Only a compacted log that is copied anew, and a follower's repair, may recur without end. */
LOG_TEST(what_a_mirror_has_set_aside_as_the_only_copy_never_makes_room_for_more)
{
    for (int reason = 0; reason < CUT_REASONS; reason++) {
        if (!is(ROWS[reason].records, "ALL_ASIDE"))
            continue;
        struct scene s = scene_of(reason);
        for (int i = 0; i < 4; i++) {
            assert_int_equal(partition_cut(s.p, &s.cut, &(struct partition_effects){0}), ERR_NONE);
            append(s.p->log, 1, 5);
        }
        bool recurs = reason == CUT_COMPACTED || reason == CUT_SOURCE_PURGED;
        assert_int_equal(strays_of(true).count, recurs ? 2 : 4);
        assert_int_equal(log_delete(partition_take_log(s.p)), 0);
        partition_free(s.p);
    }
}

/* Otherwise it would append to a segment that is no longer in its folder. */
FAIL_ONCE_TEST(a_log_does_not_go_on_between_setting_aside_and_truncating)
{
    FOR_EACH (error, FAIL_ERRORS, ARRAY_COUNT(FAIL_ERRORS)) {
        for (int at = 0, failed = true; failed; at++) {
            char path[FS_PATH_MAX];
            fail_once_begin();
            struct scene s = scene_of(CUT_UNCOMPARED);
            s.cut = (struct cut){CUT_UNCOMPARED, .empties = true};
            log_path(s.p->log, "00000000000000000000.log", path);
            fail_once_at(at, *error);
            (void)!partition_cut(s.p, &s.cut, &(struct partition_effects){0});
            failed = fail_once_end();
            strays_of(true);
            assert_true(log_is_failed(s.p->log) || access(path, F_OK) == 0);
            partition_free(s.p);
        }
    }
}

LOG_TEST(no_cut_empties_a_log_without_keeping_what_the_store_has_lost)
{
    for (int reason = 0; reason < CUT_REASONS; reason++) {
        for (int lost = 0; lost < 2 && !is(ROWS[reason].records, "NO_RECORDS"); lost++) {
            struct scene s = scene_of(reason);
            struct stat kept = {0};
            char path[FS_PATH_MAX + 32];
            int64_t bytes = log_size_bytes(s.p->log);
            s.p->tier.end_offset = END + 2;
            s.p->proof = (struct tier_proof){.seen_end = 4, .is_lost = lost};
            s.cut = (struct cut){reason, END + 2, .empties = true, .start_offset = END + 2};
            assert_int_equal(partition_cut(s.p, &s.cut, &(struct partition_effects){0}), ERR_NONE);
            assert_int_equal(strays_of(false).count, lost);
            snprintf(path, sizeof(path), "%s/00000000000000000000.log", strays_of(false).last);
            assert_true(!lost || (stat(path, &kept) == 0 && kept.st_size == bytes));
            assert_int_equal(log_delete(partition_take_log(s.p)), 0);
            partition_free(s.p);
            strays_of(true);
        }
    }
}

/* What the head of cut.c argues has to hold for a new row, too. */
LOG_TEST(no_row_lets_the_last_copy_go)
{
    FOR_EACH (row, ROWS, CUT_REASONS) {
        if (is(row->records, "LEADER_HAS_THEM"))
            assert_true(is(row->who, "FOLLOWER") && is(row->isr, "NEVER"));
        if (is(row->records, "ALL_ASIDE"))
            assert_true(is(row->own, "NEVER"));
    }
}

/* No checksum covers a batch's offset, and the index lets the search skip that batch. */
LOG_TEST(a_damaged_offset_before_the_cut_fails_only_the_log)
{
    struct partition_config c = {.log = log_config_default()};
    struct partition_effects fx = {0};
    char path[FS_PATH_MAX];
    c.log.index_interval_bytes = 0;
    struct log *log = open_new(&c.log);
    for (int i = 0; i < END; i++)
        append(log, 1, 5);
    log_path(log, "00000000000000000000.log", path);
    int fd = open(path, O_WRONLY);
    assert_int_equal(pwrite(fd, "\1", 1, log_size_bytes(log) / END * (WATERMARK - 1) + 6), 1);
    close(fd);
    struct partition *p = partition_new(1, SLICE("t"), UUID_ZERO, 0, &c, log, WATERMARK);
    p->role = PARTITION_FOLLOWER;
    assert_int_equal(partition_cut(p, &(struct cut){CUT_DIVERGED, .offset = WATERMARK}, &fx),
                     ERR_KAFKA_STORAGE_ERROR);
    assert_true(log_is_failed(log) && partition_invariant(p));
    partition_free(p);
}
