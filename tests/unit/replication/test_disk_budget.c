/* How background work shares a disk: the decisions, and the pieces on real files. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/log_fixture.h"
#include "proto/base/waiting.h"
#include "replication/disk/disk.h"

constexpr int MS = 1000;
constexpr int S = 1000000;
constexpr int MIB = 1 << 20;
constexpr int LEAST = DISK_BUDGET_WRITE_BYTES_MIN;
constexpr int PIECE = DISK_BUDGET_FREE_BYTES;

/* Writes for a second to a disk of this speed, and returns the time of the last piece. */
static int64_t write_for_a_second(struct disk_budget *b, int64_t bytes_a_us, int64_t sync_us)
{
    int64_t until_us = b->next_us + S, took_us = 0;
    while (b->next_us < until_us) {
        int64_t now_us = b->next_us, bytes = disk_budget_write_bytes(b, now_us);
        took_us = sync_us + bytes / bytes_a_us;
        disk_budget_piece_ended(b, (struct disk_budget_piece){now_us, now_us + took_us, bytes},
                                (struct disk_budget_commits){sync_us, now_us});
    }
    return took_us;
}

TEST(a_piece_takes_a_few_ms_or_two_syncs_of_a_slow_disk)
{
    struct disk_budget b = {.next_us = S};
    assert_in_range(write_for_a_second(&b, 500, 200), 3 * MS, 5 * MS);
    assert_in_range(write_for_a_second(&b, 125, 200), 3 * MS, 5 * MS);
    assert_in_range(write_for_a_second(&b, 150, 8 * MS), 15 * MS, 17 * MS);
    (void)write_for_a_second(&b, 5000, 100);
    assert_int_equal(disk_budget_write_bytes(&b, b.next_us), DISK_BUDGET_WRITE_BYTES_MAX);
    assert_int_equal(disk_budget_write_bytes(&b, b.next_us + S), LEAST); /* a burst has returned */
}

static int64_t rest_after(int64_t took_us, int64_t commit_us)
{
    struct disk_budget b = {0};
    disk_budget_piece_ended(&b, (struct disk_budget_piece){10 * S, 10 * S + took_us, 0},
                            (struct disk_budget_commits){1 * MS, commit_us});
    return b.next_us - b.ended_us;
}

TEST(only_a_disk_with_commits_rests_and_never_for_long)
{
    assert_int_equal(rest_after(9 * MS, 0), 0);
    assert_int_equal(rest_after(9 * MS, 8 * S), 0);
    assert_int_equal(rest_after(9 * MS, 10 * S), 2 * MS);
    assert_int_equal(rest_after(60 * S, 10 * S), 50 * MS);
}

TEST(deleting_keeps_up_with_writing_however_long_its_turns_take)
{
    struct disk_budget b = {0};
    struct disk_budget_space space = {.free_bytes = INT64_C(1) << 40, .written_bytes = 1 << 30};
    int64_t now_us = S, freed = 0, first = space.written_bytes;
    assert_int_equal(disk_budget_free(&b, PIECE, space, now_us), DISK_BUDGET_FREE_IN_TURN);
    for (int turns = 0; turns < 100; freed += PIECE) {
        b.freed_us = now_us;
        if (disk_budget_free(&b, PIECE, space, now_us) == DISK_BUDGET_FREE_NOW)
            continue;
        assert_true(freed >= space.written_bytes - first - PIECE);
        now_us += 300 * MS;
        space.written_bytes += 30 * MIB;
        turns++;
    }
}

TEST(a_short_disk_goes_first)
{
    struct disk_budget b = {0};
    struct disk_budget_space low = {.free_bytes = MIB}, unknown = {.free_bytes = -EIO};
    struct disk_budget_space over_quota = {.free_bytes = INT64_MAX, .full = true};
    assert_int_equal(disk_budget_free(&b, PIECE, low, S), DISK_BUDGET_FREE_ALL);
    assert_int_equal(disk_budget_free(&b, PIECE, over_quota, S), DISK_BUDGET_FREE_ALL);
    assert_int_equal(disk_budget_free(&b, PIECE, unknown, S), DISK_BUDGET_FREE_IN_TURN);
}

static bool hurries(struct disk_budget_catch_up *c, int64_t flushed, int64_t end, int64_t leader,
                    int64_t now_us)
{
    disk_budget_catch_up_note(c, (struct disk_budget_follower){flushed, end, leader}, now_us);
    return c->hurries;
}

TEST(a_follower_hurries_if_it_gains_too_little)
{
    struct disk_budget_catch_up c = {0};
    assert_false(hurries(&c, 0, 10, 10000, 1 * S));
    assert_false(hurries(&c, 90, 110, 10050, 2 * S));
    assert_true(hurries(&c, 190, 210, 10110, 3 * S));
    assert_true(hurries(&c, 390, 410, 10110, 3 * S + S / 2));
    assert_false(hurries(&c, 490, 510, 10120, 4 * S));
}

TEST(a_follower_hurries_once_its_leader_waits_for_it)
{
    struct disk_budget_catch_up c = {0};
    assert_false(hurries(&c, 0, 50, 100, S));
    assert_false(hurries(&c, 50, 110, 110, S + 1));
    assert_false(hurries(&c, 50, 120, 120, S + 2));
    assert_true(hurries(&c, 110, 130, 130, S + 3));
}

/* --- Real files --- */

constexpr int FILE_BYTES = 3 * PIECE;

static struct {
    int cuts, folder_syncs;
    int64_t free_bytes;
} seen;

static int count_cut(void *arg, struct fs_file file, int64_t size)
{
    assert_true(seen.folder_syncs > 0); /* the name must not come back after a power cut */
    assert_int_equal(size % (2 * MIB), 0);
    seen.cuts++;
    return fs_real.truncate(arg, file, size);
}

static int count_folder_sync(void *arg, const char *path)
{
    seen.folder_syncs++;
    return fs_real.sync_dir(arg, path);
}

static int64_t given_free_bytes(void *arg, const char *path)
{
    (void)arg, (void)path;
    return seen.free_bytes;
}

static struct fs below;
static struct disk disk;
static char path[512];

static void large_file_make(void)
{
    struct fs_file file;
    below = fs_real;
    below.truncate = count_cut;
    below.sync_dir = count_folder_sync;
    below.free_bytes = given_free_bytes;
    seen.cuts = seen.folder_syncs = 0;
    seen.free_bytes = INT64_MAX;
    disk_init(&disk, &below, test_folder);
    atomic_store(&disk.pieces.on, true);
    snprintf(path, sizeof(path), "%s/large", test_folder);
    assert_int_equal(fs_real.open(nullptr, path, FS_CREATE_NEW, &file), 0);
    char *bytes = memset(mem_alloc(FILE_BYTES), 'x', FILE_BYTES);
    assert_int_equal(fs_write_at(&fs_real, file, bytes, FILE_BYTES, 0), 0);
    free(bytes);
    fs_real.close(nullptr, file);
}

static void assert_whole(int fd)
{
    char last;
    assert_int_equal(pread(fd, &last, 1, FILE_BYTES - 1), 1);
    assert_int_equal(seen.cuts, 0);
}

LOG_TEST(a_file_is_freed_in_pieces_when_its_last_reader_lets_go)
{
    struct fs_file reader;
    large_file_make();
    assert_int_equal(disk.fs.open(&disk, path, FS_READ, &reader), 0);
    assert_int_equal(disk.fs.remove(&disk, path), 0);
    assert_whole(reader.fd);
    disk.fs.close(&disk, reader);
    assert_int_equal(seen.cuts, sysconf(_SC_PAGESIZE) == FS_PAGE ? 2 : 0);
    disk_deinit(&disk);
}

static void keep_lock(struct waiting_hook *hook)
{
    (void)hook;
}

/* The disk's turn is taken, so whoever frees the file has to wait. */
LOG_TEST(a_thread_with_a_loan_leaves_the_freeing_to_another)
{
    struct waiting_hook hook = {keep_lock, keep_lock, true};
    struct pieces_turn turn;
    large_file_make();
    pieces_turn_begin(&disk, &turn);
    waiting_set_hook(&hook);
    assert_int_equal(disk.fs.remove(&disk, path), 0);
    waiting_set_hook(nullptr);
    assert_int_equal(atomic_load(&disk.files_to_free), 1);
    pieces_turn_end(&disk, &turn, 0);
    disk_deinit(&disk);
    assert_int_equal(seen.cuts, sysconf(_SC_PAGESIZE) == FS_PAGE ? 2 : 0);
}

LOG_TEST(a_copy_of_a_descriptor_keeps_the_file_whole)
{
    struct fs_file file;
    large_file_make();
    assert_int_equal(disk.fs.open(&disk, path, FS_WRITE, &file), 0);
    int copy = dup(file.fd);
    assert_int_equal(disk.fs.remove(&disk, path), 0);
    disk.fs.close(&disk, file);
    assert_whole(copy);
    close(copy);
    disk_deinit(&disk);
}

LOG_TEST(a_file_with_another_name_stays_whole)
{
    char other[520];
    large_file_make();
    snprintf(other, sizeof(other), "%s.saved", path);
    assert_int_equal(link(path, other), 0);
    assert_int_equal(disk.fs.remove(&disk, path), 0);
    int fd = open(other, O_RDONLY);
    assert_whole(fd);
    close(fd);
    disk_deinit(&disk);
}

LOG_TEST(a_short_disk_frees_a_file_at_once)
{
    large_file_make();
    seen.free_bytes = 0;
    assert_int_equal(disk.fs.remove(&disk, path), 0);
    assert_int_equal(seen.cuts + seen.folder_syncs, 0);
    disk_deinit(&disk);
}

LOG_TEST(a_read_in_pieces_is_short_only_at_the_end_and_outlasts_a_piece_that_hangs)
{
    struct fs_file file;
    struct pieces_turn hung;
    char *bytes = mem_zalloc(3 * MIB);
    large_file_make();
    assert_int_equal(disk.fs.open(&disk, path, FS_READ, &file), 0);
    pieces_turn_begin(&disk, &hung);
    disk_background_begin();
    assert_int_equal(disk.fs.read(&disk, file, bytes, 3 * MIB, FILE_BYTES - 2 * MIB), 2 * MIB);
    disk_background_end();
    pieces_turn_end(&disk, &hung, 0);
    assert_int_equal(strlen(bytes), 2 * MIB);
    free(bytes);
    disk.fs.close(&disk, file);
    disk_deinit(&disk);
}
