/* What follows from tables.def, with rows in the tables. */
#include "coord/database/database_internal.h"
#include "coord/database/point_brokers.h"
#include "coord/image/image_deleted.h"
#include "coord/image/image_mirrors.h"
#include "coord/image/image_tier.h"
#include "coord/image/topic_config.h"
#include "stored_kit.h"

#define OK(...) assert_int_equal(RUN(n, __VA_ARGS__), ERR_NONE)

static const struct uuid TIERED = {
    {'t', 'i', 'e', 'r', 'e', 'd', '-', 't', 'o', 'p', 'i', 'c', '-', 'i', 'd', '.'}};
static const struct uuid COPY = {
    {'c', 'o', 'p', 'i', 'e', 'd', '-', 't', 'o', 'p', 'i', 'c', '-', 'i', 'd', '.'}};

static void fill_topics(struct node *n)
{
    struct command_config_op store = {SLICE(TIER_STORES), CONFIG_APPEND, SLICE("id")};
    struct command_config_op all = {SLICE("num.partitions"), CONFIG_SET, SLICE("2")};
    struct image_config tier = {TIER_ENABLE, SLICE("true")};
    struct image_config source = {SLICE(MIRROR_CLUSTER_ID), SLICE("source")};
    OK(alter_resource, RESOURCE_TIER, TIER_RESOURCE, false, &store, 1);
    OK(alter_configs, SLICE_NULL, false, &all, 1);
    OK(create_topic, .name = SLICE("tiered"), .topic_id = TIERED, .partitions = 2,
       .replication_factor = 1, .configs = &tier, .configs_count = 1);
    OK(tier_commit, TIERED, 1, 0, 0, 3, 10, 0, 1000, 2, SLICE("index"));
    OK(create_mirror, SLICE("old"), &source, 1);
    OK(mirror_topic, SLICE("old"), {{9}}, 7, 1,
       {.name = SLICE("copied"), .topic_id = COPY, .partitions = 1, .replication_factor = 1});
    OK(put_mirror_point, SLICE("old"), SLICE("point"));
}

static void fill_groups(struct node *n)
{
    int32_t slot = image_slot_of(SLICE("g")), epoch = kit_image(&n->k)->slots[slot].epoch;
    struct command_offset offset = {SLICE("tiered"), 1, 5, 6, SLICE("note"), 7, -1};
    struct command_share shares[] = {{TIERED, 0, 2, 4}, {TIERED, 1, 2, -1}, {COPY, 0, 3, 8}};
    OK(put_group, slot, epoch, SLICE("g"), SLICE("state"));
    OK(commit_offsets, slot, epoch, SLICE("g"), &offset, 1);
    OK(put_shares, slot, epoch, SLICE("g"), false, shares, 3);
    OK(init_txn_producer, SLICE("g"), 1000, -1, -1, 9, epoch);
    struct command_txn_value producer = command_value_txn(kit_value(&n->k));
    OK(commit_txn_offsets, .producer = {SLICE("g"), producer.producer_id, producer.epoch},
       .commit = {slot, epoch, SLICE("g"), &offset, 1}, .add = true, .now_ms = 10);
}

static int set_up(void **state)
{
    struct node *n = *state = node_new();
    struct image_user user = {SLICE("u"), {SLICE("salt"), SLICE("k1"), SLICE("k2"), 4096}, 2};
    struct acl acl = {ACL_TOPIC,  ACL_PREFIXED,    ACL_ALTER, ACL_ALLOW,
                      SLICE("t"), SLICE("User:u"), SLICE("*")};
    fill_topics(n);
    fill_groups(n);
    OK(alter_users, &user, 1, SLICE("secret"));
    assert_int_equal(stored(n, KIT_RUN(&n->k, create_acls, &(struct change_acls){&acl, 1})), 0);
    OK(create_token, {SLICE("id"), SLICE("o"), SLICE("r"), SLICE(""), SLICE("f"), 1, 2, 3});
    return 0;
}

/* The SQL and the rows of each table that has rows and matches. Each value is behind its type. */
static struct buffer content(struct node *n, const char *names)
{
    struct buffer all = {0};
    sqlite3 *db = n->database->db;
    char sql[160];
    snprintf(sql, sizeof(sql), "SELECT name, sql FROM sqlite_schema WHERE type='table' AND %s",
             names);
    sqlite3_stmt *tables = database_prepare(db, sql);
    while (database_step(db, tables)) {
        snprintf(sql, sizeof(sql), "SELECT * FROM \"%s\"", sqlite3_column_text(tables, 0));
        sqlite3_stmt *rows = database_prepare(db, sql);
        while (database_step(db, rows)) {
            buffer_append_slice(&all, database_column(tables, 1));
            for (int i = 0; i < sqlite3_column_count(rows); i++) {
                buffer_printf(&all, "|%d:", sqlite3_column_type(rows, i));
                if (sqlite3_column_bytes(rows, i) > 0)
                    buffer_append_slice(&all, database_column(rows, i));
            }
        }
        sqlite3_finalize(rows);
    }
    sqlite3_finalize(tables);
    return all;
}

static bool mentions(struct node *n, const char *names, const char *text)
{
    struct buffer all = content(n, names);
    bool found = all.size > 0 && memmem(all.data, all.size, text, strlen(text)) != nullptr;
    buffer_deinit(&all);
    return found;
}

/* A new table changes neither number. A new column or level does: read coord/image/level.h. */
TEST_WITH(rows_and_digest_keep_their_form, set_up, tear_down)
{
    struct node *n = *state;
    struct buffer all = content(n, "true");
    assert_int_equal(hash_bytes(buffer_slice(&all)), 0x65c712f2u);
    assert_int_equal(metadata_digest(n->k.m), 0x60617cc7bac8ff79u);
    buffer_deinit(&all);
}

TEST_WITH(only_its_removal_is_left_of_a_deleted_topic, set_up, tear_down)
{
    struct node *n = *state;
    OK(delete_topic, TIERED);
    assert_true(mentions(n, "name='removals'", "tiered"));
    assert_false(mentions(n, "name<>'removals'", "tiered"));
    assert_true(mentions(n, "name='share_partitions'", "copied"));
    OK(delete_topic, COPY);
    assert_false(mentions(n, "name<>'removals'", "copied"));
}

static int64_t keep(struct node *n, struct uuid id)
{
    OK(delete_and_keep, id, 1, 2);
    return image_find_deleted(kit_image(&n->k), id)->deleted_index;
}

/* It fails if a topic gets a column that deleted_content.c lacks. */
TEST_WITH(a_kept_topic_has_all_its_rows_again_or_none_after_its_purge, set_up, tear_down)
{
    const char *same = "name NOT IN ('cluster', 'streams', 'partitions', 'undeleted_topics')";
    struct node *n = *state;
    struct buffer before = content(n, same);
    int64_t first = keep(n, TIERED);
    assert_false(mentions(n, "name NOT LIKE 'deleted_%'", "tiered"));
    OK(undelete_topic, .topic_id = TIERED, .deleted_index = first, .name = SLICE("tiered"));
    struct buffer after = content(n, same);
    assert_true(slice_equal(buffer_slice(&before), buffer_slice(&after)));

    int64_t second = keep(n, TIERED);
    assert_int_equal(RUN(n, purge_topic, TIERED, first), ERR_UNKNOWN_TOPIC_ID);
    OK(purge_topic, TIERED, second);
    assert_true(mentions(n, "name='removals'", "tiered"));
    assert_false(mentions(n, "name LIKE '%deleted_%'", "CREATE"));
    buffer_deinit(&before);
    buffer_deinit(&after);
}

TEST_WITH(topics_that_are_deleted_together_read_the_offsets_once, set_up, tear_down)
{
    struct node *n = *state;
    struct buffer first = {0}, second = {0};
    command_encode_delete_topic(&first, &(struct delete_topic){COPY});
    command_encode_delete_topic(&second, &(struct delete_topic){TIERED});
    struct slice both[] = {buffer_slice(&first), buffer_slice(&second)};
    kit_batch(&n->k, &(struct command_batch){
                         .node_id = 7, .sequence = 1, .commands = both, .commands_count = 2});
    (void)stored(n, ERR_NONE);
    assert_false(mentions(n, "name<>'removals'", "tiered"));
    sqlite3_stmt *st = n->database->statements[DATABASE_DELETE_TOPIC_OFFSETS];
    assert_int_equal(sqlite3_stmt_status(st, SQLITE_STMTSTATUS_RUN, 0), 1);
    buffer_deinit(&first);
    buffer_deinit(&second);
}

/* OK() also compares the state in memory with the one that a node loads. */
TEST_WITH(a_repeated_add_to_a_transaction_changes_nothing, set_up, tear_down)
{
    struct node *n = *state;
    struct command_txn_producer producer = {SLICE("again"), metadata_next_producer_id(n->k.m), 0};
    struct command_txn_partition partition = {TIERED, 0};
    OK(init_txn_producer, .transactional_id = producer.transactional_id, .timeout_ms = 60000,
       .producer_id = -1, .epoch = -1, .now_ms = 1);
    OK(add_to_txn, .producer = producer, .partitions = &partition, .partitions_count = 1,
       .now_ms = 2);
    struct buffer before = content(n, "name='transactions'");
    OK(add_to_txn, .producer = producer, .partitions = &partition, .partitions_count = 1,
       .now_ms = 3);
    struct buffer after = content(n, "name='transactions'");
    assert_true(before.size > 0 && slice_equal(buffer_slice(&before), buffer_slice(&after)));
    buffer_deinit(&before);
    buffer_deinit(&after);
}

/* The topic "t" goes back from broker 2 to broker 1. */
static void begin_move_back(struct node *n)
{
    for (int32_t id = 2; id <= 3; id++) {
        assert_int_equal(stored(n, kit_register(&n->k, id, 1, -1, nullptr)), ERR_NONE);
        assert_int_equal(stored(n, KIT_UNFENCE(&n->k, id)), ERR_NONE);
    }
    assert_int_equal(stored(n, kit_topic_on(&n->k, "t", "1", IDS(1), 1)), ERR_NONE);
    OK(alter_reassignment, SLICE("t"), 0, (int32_t[]){2, 3}, 2, true);
    assert_int_equal(stored(n, kit_isr(&n->k, "t", IDS(1, 2), 2)), ERR_NONE);
    assert_int_equal(stored(n, KIT_FENCE(&n->k, 1)), ERR_NONE);
    assert_int_equal(stored(n, KIT_UNFENCE(&n->k, 1)), ERR_NONE);
    assert_int_equal(stored(n, kit_isr(&n->k, "t", IDS(1, 2), 2)), ERR_NONE);
    OK(alter_reassignment, SLICE("t"), 0, nullptr, -1, true);
}

TEST_WITH(a_move_back_is_loaded_again_as_one, set_up, tear_down)
{
    struct node *n = *state;
    begin_move_back(n);
    assert_true(kit_partition(&n->k, "t", 0)->move_canceled);
}

/* Restores a point with a move back, and puts the logs on `node_id`. `sql` changes the point first.
 * `brokers_count` is that of --brokers. Returns whether the move then counts as canceled. */
static bool restored_as_canceled(const char *sql, size_t brokers_count, int32_t node_id)
{
    char path[128], copy[160];
    struct point_file file;
    sqlite3 *db;
    struct node *n = node_new();
    begin_move_back(n);
    snprintf(path, sizeof(path), "%s/point.db", n->dir);
    snprintf(copy, sizeof(copy), "VACUUM INTO '%s'", path);
    assert_int_equal(sqlite3_exec(n->database->db, copy, nullptr, nullptr, nullptr), SQLITE_OK);
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, sql, nullptr, nullptr, nullptr), SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);

    assert_int_equal(point_file_read(path, false, &file), 0);
    if (brokers_count > 0)
        assert_int_equal(point_brokers_replace(path, &file, IDS(1, 2, 4), brokers_count), 0);
    file.logs.items[0].node_id = node_id;
    assert_int_equal(point_file_settle(path, &file, node_id), 0);
    point_file_deinit(&file);
    assert_int_equal(database_import(n->database, path), 0);
    database_take_over(n->database, node_id, false);

    struct metadata *loaded = database_load(n->database);
    struct image *img = metadata_image(loaded);
    bool canceled = image_find_topic(img, SLICE("t"))->partitions[0].move_canceled;
    image_unref(img);
    metadata_free(loaded);
    assert_int_equal(tear_down(&(void *){n}), 0);
    return canceled;
}

TEST(a_restore_keeps_a_move_back_that_goes_on)
{
    assert_true(restored_as_canceled("", 0, 2));
}

TEST(a_move_that_a_restore_ends_is_not_canceled)
{
    assert_false(restored_as_canceled("", 3, 1));
}

TEST(a_move_that_a_restore_begins_is_not_canceled)
{
    assert_false(restored_as_canceled("UPDATE partitions SET replicas='1,2', removing='2'", 0, 3));
    assert_false(restored_as_canceled("", 3, 4));
}

TEST(a_point_of_a_release_without_canceled_moves_is_restored)
{
    assert_false(restored_as_canceled("ALTER TABLE partitions DROP COLUMN move_canceled", 3, 4));
}

TEST_WITH(a_move_back_is_undeleted_as_one, set_up, tear_down)
{
    struct node *n = *state;
    begin_move_back(n);
    struct uuid id = image_find_topic(kit_image(&n->k), SLICE("t"))->id;
    OK(delete_and_keep, id, 1, 2);
    int64_t index = image_find_deleted(kit_image(&n->k), id)->deleted_index;
    OK(undelete_topic, .topic_id = id, .deleted_index = index, .name = SLICE("t"));
    assert_int_not_equal(kit_partition(&n->k, "t", 0)->removing_count, 0);
    assert_true(kit_partition(&n->k, "t", 0)->move_canceled);
}

TEST_WITH(only_an_undelete_that_succeeds_begins_retention_anew, set_up, tear_down)
{
    struct node *n = *state;
    begin_move_back(n);
    struct undelete_topic c = {.topic_id = image_find_topic(kit_image(&n->k), SLICE("t"))->id};
    OK(delete_and_keep, c.topic_id, 1, 2);
    c.deleted_index = image_find_deleted(kit_image(&n->k), c.topic_id)->deleted_index;
    OK(undelete_topic, c.topic_id, c.deleted_index, SLICE("t"), .retention_from_ms = 7);
    assert_int_equal(
        RUN(n, undelete_topic, c.topic_id, c.deleted_index, SLICE("t"), .retention_from_ms = 8),
        ERR_UNKNOWN_TOPIC_ID);
    const struct image *img = kit_image(&n->k);
    const struct image_topic *topic = image_find_topic(img, SLICE("t"));
    assert_int_equal(topic_config_number(img, topic, "retention.from.ms", nullptr), 7);
}
