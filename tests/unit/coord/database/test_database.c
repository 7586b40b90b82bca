/* The metadata database: a snapshot restores the same state machine that was applied to it. */
#include "database_fixture.h"

TEST(a_large_snapshot_comes_in_pieces)
{
    struct node n, other;
    node_open(&n);
    node_open(&other);
    fill(&n);
    commit_many(&n, SLICE("g1"), 4000, 1000);
    n.database->whole_max = 1 << 20;
    struct slice snapshot = snapshot_of(&n);
    assert_int_equal(wire_load(snapshot.data + 4, 4), 2);
    assert_true(database_snapshot_intact(snapshot));
    assert_false(database_snapshot_intact(slice_of(snapshot.data, snapshot.size - 64)));
    restore(&other, snapshot);
    assert_true(metadata_digest(other.m) == metadata_digest(n.m));
    assert_int_equal(rows_of(&other, SLICE("g1")), 4000);
    node_close(&n);
    node_close(&other);
}

TEST(what_was_deleted_takes_no_room_in_a_snapshot)
{
    struct node n, other;
    struct buffer b = {0};
    node_open(&n);
    node_open(&other);
    fill(&n);
    struct slice before = snapshot_of(&n);
    commit_many(&n, SLICE("g1"), 2000, 1000);
    struct slice large = snapshot_of(&n);
    command_encode_delete_topic(&b, &(struct delete_topic){{{9}}});
    assert_int_equal(apply(&n, &b), ERR_NONE);
    struct slice after = snapshot_of(&n);
    assert_true(wire_load(large.data + 8, 8) > 2000 * 1000);
    assert_true(wire_load(after.data + 8, 8) <= wire_load(before.data + 8, 8));
    raft_free((void *)before.data);
    raft_free((void *)large.data);
    restore(&other, after);
    assert_true(metadata_digest(other.m) == metadata_digest(n.m));
    node_close(&n);
    node_close(&other);
}

TEST(comes_back_from_a_snapshot_of_the_pinned_moment)
{
    struct node n, other;
    node_open(&n);
    node_open(&other);
    fill(&n);
    struct buffer b = {0};
    for (int32_t id = 1; id <= 3; id++) {
        command_encode_fence_broker(&b, &(struct broker_change){id, -1});
        assert_int_equal(apply(&n, &b), ERR_NONE);
    }
    command_encode_unfence_broker(&b, &(struct broker_change){1, -1}); /* 3 was the last leader */
    assert_int_equal(apply(&n, &b), ERR_NONE);
    struct demote_broker demote = {{1, -1},
                                   {1, 2, SLICE("a cause"), SLICE("one topic id and 0.."), 1}};
    command_encode_demote_broker(&b, &demote);
    assert_int_equal(apply(&n, &b), ERR_NONE);
    commit(&n, SLICE("g1"), 41);
    uint64_t digest = metadata_digest(n.m);
    struct database_pin *pin = database_pin(n.database);
    commit(&n, SLICE("g1"), 42); /* later than the snapshot */
    void *data;
    size_t size;
    assert_int_equal(database_pin_encode(pin, &data, &size), 0);
    database_pin_free(pin);
    assert_int_equal(size % 8, 0);

    assert_int_equal(database_restore(other.database, slice_of(data, size)), 0);
    metadata_free(other.m);
    other.m = database_load(other.database);
    assert_true(metadata_digest(other.m) == digest);
    other.index = n.index;
    struct arena arena;
    arena_init(&arena, 0);
    struct committed_offset one;
    assert_int_equal(
        database_read_offset(other.database, SLICE("g1"), SLICE("orders"), 2, &arena, &one), 0);
    assert_int_equal(one.offset, 41);
    commit(&other, SLICE("g1"), 43); /* the restored database accepts new commits */
    assert_int_equal(
        database_read_offset(other.database, SLICE("g1"), SLICE("orders"), 2, &arena, &one), 0);
    assert_int_equal(one.offset, 43);
    arena_deinit(&arena);
    raft_free(data);
    node_close(&n);
    node_close(&other);
}

/* The snapshot looks like one from another version: columns are missing, and it has an unknown
 * column and an unknown table. */
TEST(takes_over_a_snapshot_of_another_version)
{
    struct node n, other;
    node_open(&n);
    node_open(&other);
    fill_at(&n, LEVEL_FIRST);
    char path[128];
    sqlite3 *db;
    snprintf(path, sizeof(path), "%s/metadata.db", n.dir);
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db,
                                  "ALTER TABLE partitions DROP COLUMN last_known_leader;"
                                  "ALTER TABLE partitions DROP COLUMN offline;"
                                  "ALTER TABLE partitions DROP COLUMN awaits_leader;"
                                  "ALTER TABLE partitions DROP COLUMN move_canceled;"
                                  "ALTER TABLE topics ADD COLUMN colour TEXT DEFAULT 'red';"
                                  "CREATE TABLE of_next_year(x);",
                                  nullptr, nullptr, nullptr),
                     SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    restore(&other, snapshot_of(&n));
    other.index = n.index;
    assert_int_equal(metadata_digest(other.m), metadata_digest(n.m));
    commit(&other, SLICE("g"), 5); /* its tables can be written to */
    node_close(&n);
    node_close(&other);
}

TEST(refuses_bytes_that_are_no_snapshot)
{
    struct node n;
    node_open(&n);
    uint8_t noise[64] = "MRS1";
    assert_int_equal(database_restore(n.database, slice_of(noise, sizeof(noise))), -EBADMSG);
    assert_int_equal(database_restore(n.database, SLICE("")), -EBADMSG);
    node_close(&n);
}

static void removal_found(void *arg, struct uuid topic_id, int32_t partition)
{
    buffer_printf(arg, "%d/%d ", topic_id.bytes[0], partition);
}

static void expect_removals(struct node *n, int32_t node_id, const char *text)
{
    struct buffer found = {0};
    assert_int_equal(database_each_removal(n->database, node_id, removal_found, &found), 0);
    buffer_append(&found, "", 1);
    assert_string_equal((const char *)found.data, text);
    buffer_deinit(&found);
}

static void remove_many(struct node *n, int count)
{
    struct changes changes = {0};
    struct image *img = metadata_image(n->m);
    for (int i = 0; i < count; i++)
        vec_push(&changes.list, ((struct change){.kind = CHANGE_REMOVAL, .node_id = 77}));
    database_apply(n->database, ++n->index, &changes, img);
    image_unref(img);
    vec_deinit(&changes.list);
}

TEST(the_newest_removals_are_remembered)
{
    struct node n;
    struct buffer b = {0};
    node_open(&n);
    fill_at(&n, LEVEL_REMOVALS);
    command_encode_alter_reassignment(
        &b, &(struct alter_reassignment){SLICE("orders"), 2, (int32_t[]){1, 2}, 2, true});
    assert_int_equal(apply(&n, &b), ERR_NONE);
    expect_removals(&n, 2, "");
    expect_removals(&n, 3, "9/2 ");
    command_encode_delete_topic(&b, &(struct delete_topic){{{9}}});
    assert_int_equal(apply(&n, &b), ERR_NONE);
    remove_many(&n, DATABASE_REMOVALS_MAX - 2);
    expect_removals(&n, 3, "9/2 9/-1 ");
    remove_many(&n, 1);
    expect_removals(&n, 3, "9/-1 ");
    node_close(&n);
}

/* The metadata may be older than the folders then, and a replica may have moved back since. */
TEST(a_restore_forgets_moves_but_not_deleted_topics)
{
    struct node n;
    struct buffer b = {0};
    node_open(&n);
    fill_at(&n, LEVEL_REMOVALS);
    command_encode_alter_reassignment(
        &b, &(struct alter_reassignment){SLICE("orders"), 2, (int32_t[]){1, 2}, 2, true});
    assert_int_equal(apply(&n, &b), ERR_NONE);
    command_encode_delete_topic(&b, &(struct delete_topic){{{9}}});
    assert_int_equal(apply(&n, &b), ERR_NONE);
    database_take_over(n.database, 1, false);
    expect_removals(&n, 3, "9/-1 ");
    node_close(&n);
}

TEST(reports_of_logs_are_loaded_again)
{
    struct node n;
    struct buffer b = {0};
    node_open(&n);
    fill(&n);
    for (int32_t id = 1; id <= 3; id++) {
        command_encode_fence_broker(&b, &(struct broker_change){id, -1});
        assert_int_equal(apply(&n, &b), ERR_NONE);
    }
    struct image *img = metadata_image(n.m);
    for (int32_t id = 1; id <= 2; id++) {
        struct command_log log = {{{9}},
                                  0,
                                  img->topics[0]->partitions[0].leader_epoch,
                                  {id, LOG_DOUBTFUL, 5, 70, {{1, 5}, {3, 60}}, 2}};
        struct report_logs c = {id, image_find_broker(img, id)->epoch, &log, 1};
        command_encode_report_logs(&b, &c);
        assert_int_equal(apply(&n, &b), ERR_NONE);
    }
    image_unref(img);
    struct metadata *m = database_load(n.database);
    img = metadata_image(m);
    assert_int_equal(img->topics[0]->partitions[0].reports_count, 2);
    assert_true(metadata_digest(m) == metadata_digest(n.m));
    image_unref(img);
    metadata_free(m);
    node_close(&n);
}
