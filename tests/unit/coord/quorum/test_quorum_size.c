/* Metadata at its size limit: it stops growing, and everything else keeps working. */
#include "coord/image/level.h"
#include "coord/quorum/quorum_internal.h"
#include "tests/unit/coord/quorum/quorum_cluster.h"
#include "tests/unit/unit.h"

constexpr int BYTES_MAX = 1 << 20;
constexpr int ROWS = 50; /* offsets in one commit */

static char note[4000];
static bool snapshots_by_size;

/* Starts a node that is the only voter. */
static struct quorum *start(const char *dir, int threshold, int trailing)
{
    struct quorum_voter alone = {1, "127.0.0.1:1"};
    struct quorum_options o = {.node_id = 1,
                               .incarnation = rng_system_uuid(),
                               .dir = dir,
                               .bind_address = "127.0.0.1:0",
                               .address = "127.0.0.1:1",
                               .voters = &alone,
                               .voters_count = 1,
                               .voter = true,
                               .snapshot_threshold = threshold,
                               .snapshot_trailing = trailing,
                               .snapshots_by_size = snapshots_by_size,
                               .metadata_bytes_max = BYTES_MAX};
    struct quorum *q;
    struct quorum_status s = {0};
    assert_int_equal(quorum_start(&o, &q), 0);
    for (int64_t end = clock_monotonic_ms() + WAIT_MS; !s.leader || !s.formed; usleep(2000)) {
        assert_true(clock_monotonic_ms() < end);
        quorum_status(q, &s);
    }
    return q;
}

/* Frees the command's bytes. */
static enum error_code submit(struct quorum *q, struct buffer *command)
{
    struct waiter w = {.missing = 1};
    pthread_mutex_init(&w.lock, nullptr);
    pthread_cond_init(&w.cond, nullptr);
    quorum_submit_in_term(q, 0, buffer_slice(command), WAIT_MS, waiter_done, &w);
    pthread_mutex_lock(&w.lock);
    while (w.missing > 0)
        pthread_cond_wait(&w.cond, &w.lock);
    pthread_mutex_unlock(&w.lock);
    buffer_deinit(command);
    *command = (struct buffer){0};
    return w.err;
}

static enum error_code create_topic(struct quorum *q, struct slice name, uint8_t id)
{
    struct buffer b = {0};
    command_encode_create_topic(
        &b, &(struct create_topic){
                .name = name, .topic_id = {{id}}, .partitions = ROWS, .replication_factor = 1});
    return submit(q, &b);
}

static void fill(struct quorum *q)
{
    struct buffer b = {0};
    struct image_endpoint e = {SLICE("PLAINTEXT"), SLICE("localhost"), 9092, 0};
    struct register_broker r = {.node_id = 1,
                                .incarnation = {{1}},
                                .clean_epoch = -1,
                                .rack = SLICE_NULL,
                                .endpoints = &e,
                                .endpoints_count = 1,
                                .level = LEVEL_NOW};
    command_encode_register_broker(&b, &r);
    assert_int_equal(submit(q, &b), ERR_NONE);
    command_encode_unfence_broker(&b, &(struct broker_change){1, -1});
    assert_int_equal(submit(q, &b), ERR_NONE);
    assert_int_equal(create_topic(q, SLICE("orders"), 9), ERR_NONE);
}

static struct slice group_name(int i, char text[24])
{
    snprintf(text, 24, "group-%d", i);
    return slice_from_text(text);
}

static int32_t slot_epoch(struct quorum *q, int slot)
{
    struct image *img = quorum_image(q);
    int32_t epoch = img->slots[slot].epoch;
    image_unref(img);
    return epoch;
}

static enum error_code commit(struct quorum *q, int group, int64_t offset)
{
    char text[24];
    struct slice name = group_name(group, text);
    struct command_offset rows[ROWS];
    struct buffer b = {0};
    int slot = image_slot_of(name);
    for (int i = 0; i < ROWS; i++)
        rows[i] = (struct command_offset){
            SLICE("orders"), i, offset, 5, slice_of(note, sizeof(note)), 77, -1};
    command_encode_commit_offsets(
        &b, &(struct commit_offsets){slot, slot_epoch(q, slot), name, rows, ROWS});
    return submit(q, &b);
}

static void forget(struct quorum *q, int group)
{
    char text[24];
    struct slice name = group_name(group, text);
    struct buffer b = {0};
    int slot = image_slot_of(name);
    command_encode_delete_offsets(
        &b, &(struct delete_offsets){slot, slot_epoch(q, slot), name, nullptr, -1});
    assert_int_equal(submit(q, &b), ERR_NONE);
}

/* Commits offsets for new groups until a commit is refused. Returns how many were accepted. */
static int commit_all(struct quorum *q, int first)
{
    int count = 0;
    enum error_code err;
    while ((err = commit(q, first + count, 1)) == ERR_NONE)
        assert_true(++count < 100);
    assert_int_equal(err, ERR_RECORD_LIST_TOO_LARGE);
    return count;
}

TEST(full_metadata_grows_no_more_and_all_else_goes_on)
{
    char dir[] = "quorum-size-XXXXXX", command[64];
    int64_t bytes, most;
    assert_non_null(mkdtemp(dir));
    memset(note, 'x', sizeof(note));
    struct quorum *q = start(dir, 20, 5);
    fill(q);
    int groups = commit_all(q, 0);
    assert_true(groups >= 4);
    assert_int_equal(create_topic(q, SLICE("more"), 10), ERR_POLICY_VIOLATION);
    assert_int_equal(commit(q, 0, 2), ERR_NONE); /* replaces existing offsets */
    quorum_metadata_size(q, &bytes, &most);
    assert_true(bytes >= most && bytes < 2 * most && most == BYTES_MAX);
    quorum_stop(q);
    quorum_free(q);

    q = start(dir, 20, 5);
    assert_int_equal(commit(q, 0, 3), ERR_NONE);
    for (int i = 0; i < groups; i++)
        forget(q, i);
    for (int i = 0; i < 20; i++)
        assert_int_equal(commit(q, 0, 4 + i), ERR_NONE);
    assert_int_equal(create_topic(q, SLICE("more"), 10), ERR_NONE);
    assert_true(commit_all(q, groups) >= 3);
    quorum_stop(q);
    quorum_free(q);
    snprintf(command, sizeof(command), "rm -r %s", dir);
    assert_int_equal(system(command), 0);
}

TEST(fewer_entries_stay_behind_a_snapshot_if_they_are_large)
{
    char dir[] = "quorum-size-XXXXXX", command[64];
    assert_non_null(mkdtemp(dir));
    struct quorum *q = start(dir, 150, 1000);
    fill(q);
    for (int i = 0; i < 160; i++)
        assert_int_equal(commit(q, 0, i), ERR_NONE); /* 200 KB each */
    quorum_stop(q);
    assert_in_range(q->raft.legacy.snapshot_trailing, 50, 100);
    quorum_free(q);
    q = start(dir, 20, 1000); /* the next snapshot wants more entries than are left */
    for (int i = 0; i < 30; i++)
        assert_int_equal(commit(q, 0, i), ERR_NONE);
    quorum_stop(q);
    assert_int_equal(q->raft.legacy.snapshot_trailing, 1000);
    quorum_free(q);
    snprintf(command, sizeof(command), "rm -r %s", dir);
    assert_int_equal(system(command), 0);
}

TEST(a_snapshot_waits_until_the_log_is_as_large_as_the_last_one)
{
    char dir[] = "quorum-size-XXXXXX", command[64];
    struct rng r;
    assert_non_null(mkdtemp(dir));
    rng_init(&r, 1);
    snapshots_by_size = true;
    struct quorum *q = start(dir, 20, 5);
    fill(q);
    for (int group = 0; group < 4; group++) { /* 16 KB that cannot be compressed */
        FOR_EACH (c, note, sizeof(note))
            *c = (char)rng_below(&r, 256);
        assert_int_equal(commit(q, group, 1), ERR_NONE);
    }
    for (int i = 0; i < 150; i++)
        forget(q, 9);
    quorum_stop(q);
    assert_int_equal(q->snapshots, 1);
    quorum_free(q);
    q = start(dir, 20, 5);
    for (int i = 0; i < 90; i++)
        assert_int_equal(commit(q, 0, i), ERR_NONE);
    quorum_stop(q);
    assert_true(q->snapshots >= 1);
    quorum_free(q);
    snapshots_by_size = false;
    snprintf(command, sizeof(command), "rm -r %s", dir);
    assert_int_equal(system(command), 0);
}
