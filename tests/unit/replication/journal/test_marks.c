/* Marks that a log finds when it is opened while its node runs, and a leave that fails halfway. */
#include <inttypes.h>

#include "replication/journal/replay.h"
#include "replication/log/log_journal.h"
#include "tests/unit/replication/log/log_fixture.h"

static struct fs fs;
static struct journal_place place;
static struct journal_counts counts;
static struct journal *journal;

static const char *path_of(const char *name)
{
    static char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    return path;
}

static const char *mark_of(const char *folder, int64_t mark, const char *suffix)
{
    char name[128];
    snprintf(name, sizeof(name), "%s/%020" PRId64 "%s", folder, mark, suffix);
    return path_of(name);
}

static int note_nothing(void *arg, int64_t id)
{
    (void)arg, (void)id;
    return 0;
}

static int marks_setup(void **state)
{
    int err = folder_setup(state);
    fs = fs_real;
    place = (struct journal_place){&fs, test_folder, JOURNAL_UNIT, .note = note_nothing};
    return err != 0 ? err : journal_open(&place, 1 << 20, &counts, &journal);
}

static int marks_teardown(void **state)
{
    int err = partition_folder_remove(&fs_real, path_of("a-0"));
    if (err == 0 && access(path_of("b-0"), F_OK) == 0)
        err = partition_folder_remove(&fs_real, path_of("b-0"));
    return err != 0 ? err : folder_teardown(state);
}

#define MARKS_TEST(name) TEST_WITH(name, marks_setup, marks_teardown)

static struct log *open_log(const char *folder, bool at_start)
{
    struct log *log;
    struct log_config config = log_config_default();
    config.identified = at_start;
    assert_int_equal(log_open(path_of(folder), &fs, &config, (struct uuid){{1}}, false, 0, 0, &log),
                     ERR_NONE);
    return log;
}

static void append_journaled(struct log *log, int records)
{
    struct log_flush f;
    append(log, records, 1);
    assert_true(log_flush_begin(log, &f));
    log_join_journal(log, journal_new_mark(journal));
    log_offer_flush(log, &f);
    assert_true(journal_add(journal, &f));
    int names_error;
    assert_int_equal(journal_commit(journal, 0, &names_error), 0);
    assert_int_equal(names_error, 0);
    assert_int_equal(log_flush_end(log, &f, 0), ERR_NONE);
}

static void restart(void)
{
    journal_free(journal);
    assert_int_equal(journal_replay(&place, 0), 0);
}

static void assert_end(const char *folder, int64_t end_offset)
{
    struct log *log = open_log(folder, true);
    assert_int_equal(log_end_offset(log), end_offset);
    assert_false(log->has_loss);
    log_close(log);
}

/* A replay puts the mark beside the file that a lost join has left. */
MARKS_TEST(a_log_joins_with_the_highest_mark_that_it_finds)
{
    const int64_t mark = 5 * LOG_MARKS_APART + 1;
    char joined[FS_PATH_MAX];
    log_close(open_log("a-0", false));
    assert_int_equal(fs_put_text(&fs, mark_of("a-0", mark, LOG_MARK_SUFFIX), ""), 0);
    assert_int_equal(fs_put_text(&fs, mark_of("a-0", mark, LOG_LEFT_SUFFIX), ""), 0);
    struct log *log = open_log("a-0", false);
    append_journaled(log, 5);
    int64_t last = log->journal_mark;
    log_close(log);
    log_mark_path(path_of("a-0"), last, joined);
    assert_int_equal(rename(joined, mark_of("a-0", last, LOG_LEFT_SUFFIX)), 0);
    assert_int_equal(truncate(path_of("a-0/00000000000000000000.log"), 0), 0);
    restart();
    assert_end("a-0", 5);
}

/* Version 2 gave the logs consecutive marks, so the successor of one is the mark of the next. */
MARKS_TEST(two_logs_with_the_same_mark_get_their_own_records)
{
    log_close(open_log("a-0", false));
    log_close(open_log("b-0", false));
    assert_int_equal(fs_put_text(&fs, mark_of("a-0", 1001, LOG_MARK_SUFFIX), ""), 0);
    assert_int_equal(fs_put_text(&fs, mark_of("b-0", 1002, LOG_MARK_SUFFIX), ""), 0);
    struct log *a = open_log("a-0", false), *b = open_log("b-0", false);
    append_journaled(a, 1);
    assert_int_equal(log_leave_journal(a), 0);
    append_journaled(a, 1);
    append_journaled(b, 7);
    assert_int_equal(a->journal_mark, b->journal_mark);
    log_close(a);
    log_close(b);
    assert_int_equal(truncate(path_of("b-0/00000000000000000000.log"), 0), 0);
    restart();
    assert_end("a-0", 2);
    assert_end("b-0", 7);
}

/* The checkpoint is from before the cut, and now lies in the next segment. The transaction index of
 * the closed one may be lost, and consumers would then see aborted records. */
MARKS_TEST(a_start_reads_a_segment_again_that_was_cut_and_closed_without_a_sync)
{
    struct log_config config = log_config_default();
    struct log *log = open_log("a-0", false);
    for (int i = 0; i < 3; i++)
        append(log, 1, 1);
    assert_int_equal(flush(log), ERR_NONE);
    int64_t checkpointed = log_tell_recovery_point(log);
    assert_int_equal(log_truncate(log, 2, 0), ERR_NONE);
    assert_int_equal(log_roll(log, 2, 0), ERR_NONE);
    append_journaled(log, 5);
    log_close(log);
    restart();
    config.identified = true;
    assert_int_equal(
        log_open(path_of("a-0"), &fs, &config, (struct uuid){{1}}, false, checkpointed, 0, &log),
        ERR_NONE);
    int64_t read_from = log->recovery.txns_from;
    log_close(log);
    assert_int_equal(read_from, 0);
}

static int rename_without_room(void *arg, const char *from, const char *to)
{
    (void)arg, (void)from, (void)to;
    return -ENOSPC;
}

MARKS_TEST(a_segment_is_deleted_only_after_a_failed_leave_is_finished)
{
    struct log *log = open_log("a-0", false);
    append_journaled(log, 1);
    append(log, 1, 1);
    assert_int_equal(flush(log), ERR_NONE);
    assert_int_equal(log_roll(log, 2, 0), ERR_NONE);
    append_journaled(log, 5);
    fs.rename = rename_without_room;
    assert_int_equal(log_delete_first(log, 0), -ENOSPC);
    fs.rename = fs_real.rename;
    assert_int_equal(log_delete_first(log, 0), 0);
    log_close(log);
    restart();
    assert_end("a-0", 7);
}
