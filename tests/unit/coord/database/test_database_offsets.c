/* Groups and their offsets in the metadata database, also those of transactions. */
#include "database_fixture.h"

TEST(a_deleted_topic_takes_its_offsets_along)
{
    struct node n;
    struct arena arena;
    struct committed_offset one;
    struct buffer b = {0};
    arena_init(&arena, 0);
    node_open(&n);
    fill(&n);
    commit(&n, SLICE("g1"), 42);
    assert_int_equal(
        database_read_offset(n.database, SLICE("g1"), SLICE("orders"), 2, &arena, &one), 0);
    assert_int_equal(one.offset, 42);
    command_encode_delete_topic(&b, &(struct delete_topic){{{9}}});
    assert_int_equal(apply(&n, &b), ERR_NONE);
    assert_int_equal(
        database_read_offset(n.database, SLICE("g1"), SLICE("orders"), 2, &arena, &one), 0);
    assert_int_equal(one.offset, -1);
    arena_deinit(&arena);
    node_close(&n);
}

TEST(reads_what_was_committed)
{
    struct node n;
    node_open(&n);
    fill(&n);
    commit(&n, SLICE("g1"), 41);
    commit(&n, SLICE("g1"), 42);
    struct arena arena;
    arena_init(&arena, 0);
    struct committed_offset one, *all;
    int count;
    assert_int_equal(
        database_read_offset(n.database, SLICE("g1"), SLICE("orders"), 2, &arena, &one), 0);
    assert_int_equal(one.offset, 42);
    assert_int_equal(one.leader_epoch, 5);
    assert_true(slice_equals_text(one.metadata, "note"));
    assert_int_equal(
        database_read_offset(n.database, SLICE("g1"), SLICE("orders"), 3, &arena, &one), 0);
    assert_int_equal(one.offset, -1);
    assert_int_equal(database_read_offsets(n.database, SLICE("g1"), &arena, &all, &count), 0);
    assert_int_equal(count, 1);
    struct slice blob, *ids;
    assert_int_equal(database_read_group(n.database, SLICE("g1"), &arena, &blob), 0);
    assert_true(slice_equals_text(blob, "blob"));
    assert_int_equal(database_read_group(n.database, SLICE("g2"), &arena, &blob), 0);
    assert_true(slice_is_null(blob));
    assert_int_equal(database_list_groups(n.database, &arena, &ids, &count), 0);
    assert_int_equal(count, 1);
    arena_deinit(&arena);
    node_close(&n);
}

TEST(the_last_commit_of_a_partition_counts_in_any_order_of_rows)
{
    enum { PARTITIONS = 40, ROWS = 12 };
    const struct slice notes[] = {SLICE(""), SLICE_NULL, SLICE("note")};
    struct command_offset last[PARTITIONS] = {0}, rows[ROWS];
    struct node n;
    struct rng r;
    rng_init(&r, 1);
    node_open(&n);
    fill(&n);
    struct image *img = metadata_image(n.m);
    int slot = image_slot_of(SLICE("g"));
    for (int round = 1; round <= 200; round++) {
        int first = (int)rng_below(&r, PARTITIONS - ROWS);
        for (int i = 0; i < ROWS; i++) {
            int partition = first + (round % 2 ? i : (int)rng_below(&r, ROWS));
            last[partition] = rows[i] =
                (struct command_offset){SLICE("orders"),
                                        partition,
                                        (int64_t)1 << rng_below(&r, 60),
                                        (int)rng_below(&r, 9),
                                        notes[rng_below(&r, 8) ? 0 : rng_below(&r, 3)],
                                        round + !rng_below(&r, 12),
                                        rng_below(&r, 12) ? -1 : 5};
        }
        struct commit_offsets c = {slot, img->slots[slot].epoch, SLICE("g"), rows, ROWS};
        assert_int_equal(apply(&n, COMMAND(commit_offsets, &c)), ERR_NONE);
        struct arena arena;
        struct committed_offset *found;
        int count;
        arena_init(&arena, 0);
        assert_int_equal(database_read_offsets(n.database, c.group, &arena, &found, &count), 0);
        FOR_EACH (o, found, count) {
            const struct command_offset *wanted = &last[o->partition];
            assert_true(o->offset == wanted->offset && o->leader_epoch == wanted->leader_epoch);
            assert_int_equal(o->commit_time_ms, wanted->commit_time_ms);
            assert_int_equal(o->expire_time_ms, wanted->expire_time_ms);
            assert_int_equal(o->metadata.size, wanted->metadata.size);
            assert_int_equal(slice_is_null(o->metadata), slice_is_null(wanted->metadata));
        }
        FOR_EACH (wanted, last, PARTITIONS)
            count -= wanted->offset > 0;
        assert_int_equal(count, 0);
        arena_deinit(&arena);
    }
    image_unref(img);
    node_close(&n);
}

static void group_found(void *arg, struct slice id, struct slice blob)
{
    buffer_printf(arg, SLICE_FMT "=" SLICE_FMT " ", SLICE_ARG(id),
                  SLICE_ARG(slice_is_null(blob) ? SLICE("none") : blob));
}

TEST(groups_are_listed_once_whether_they_have_a_state_or_offsets)
{
    struct node n;
    struct buffer found = {0};
    struct arena arena;
    struct slice *ids;
    int count;
    node_open(&n);
    arena_init(&arena, 0);
    assert_int_equal(database_each_group(n.database, group_found, &found), 0);
    assert_int_equal(found.size, 0);
    fill(&n);
    commit_only(&n, SLICE("a"), 1);
    commit(&n, SLICE("g1"), 41);
    commit_only(&n, SLICE("z"), 1);
    assert_int_equal(database_each_group(n.database, group_found, &found), 0);
    assert_true(slice_equals_text(buffer_slice(&found), "g1=blob a=none z=none "));
    assert_int_equal(database_list_groups(n.database, &arena, &ids, &count), 0);
    assert_int_equal(count, 3);
    assert_true(slice_equals_text(ids[0], "a") && slice_equals_text(ids[2], "z"));
    buffer_deinit(&found);
    arena_deinit(&arena);
    node_close(&n);
}

static struct command_txn_producer begin_txn_at(struct node *n, struct slice id, struct slice group,
                                                int64_t time_ms)
{
    struct buffer b = {0};
    struct image *img = metadata_image(n->m);
    int slot = image_slot_of(group);
    int32_t slot_epoch = img->slots[slot].epoch;
    image_unref(img);
    struct init_txn_producer init = {
        .transactional_id = id, .timeout_ms = 60000, .producer_id = -1, .epoch = -1, .now_ms = 1};
    command_encode_init_txn_producer(&b, &init);
    int64_t producer_id = metadata_next_producer_id(n->m);
    assert_int_equal(apply(n, &b), ERR_NONE);
    struct command_txn_producer producer = {id, producer_id, 0};
    struct command_txn_partition partition = {{{9}}, 1};
    struct add_to_txn add = {
        .producer = producer, .group = group, .partitions = &partition, .partitions_count = 1};
    command_encode_add_to_txn(&b, &add);
    assert_int_equal(apply(n, &b), ERR_NONE);
    struct command_offset row = {SLICE("orders"), 2, producer_id, 5, SLICE("note"), time_ms, -1};
    struct commit_txn_offsets offsets = {.producer = producer,
                                         .commit = {slot, slot_epoch, group, &row, 1}};
    command_encode_commit_txn_offsets(&b, &offsets);
    assert_int_equal(apply(n, &b), ERR_NONE);
    offsets.producer.epoch++;
    command_encode_commit_txn_offsets(&b, &offsets);
    assert_int_equal(apply(n, &b), ERR_PRODUCER_FENCED);
    return producer;
}

static struct command_txn_producer begin_txn(struct node *n, struct slice id, struct slice group)
{
    return begin_txn_at(n, id, group, 77);
}

static void end_txn(struct node *n, const struct command_txn_producer *producer, bool commits)
{
    struct buffer b = {0};
    struct end_txn end = {.producer = *producer, .commit = commits, .version = 1, .now_ms = 9};
    command_encode_end_txn(&b, &end);
    assert_int_equal(apply(n, &b), ERR_NONE);
}

static int64_t offset_of(struct node *n, struct slice group, int *pending)
{
    struct arena arena;
    arena_init(&arena, 0);
    struct committed_offset one, *all;
    assert_int_equal(database_read_offset(n->database, group, SLICE("orders"), 2, &arena, &one), 0);
    assert_int_equal(database_read_pending_offsets(n->database, group, &arena, &all, pending), 0);
    arena_deinit(&arena);
    return one.offset;
}

TEST(offsets_of_a_transaction_come_with_its_commit_only)
{
    struct node n, other;
    struct stored_txn *txns;
    struct arena arena;
    int pending, count;
    node_open(&n);
    node_open(&other);
    fill(&n);
    struct command_txn_producer a = begin_txn(&n, SLICE("a"), SLICE("g1"));
    struct command_txn_producer b = begin_txn(&n, SLICE("b"), SLICE("g2"));
    assert_int_equal(offset_of(&n, SLICE("g1"), &pending), -1);
    assert_int_equal(pending, 1);
    restore(&other, snapshot_of(&n));
    other.index = n.index;
    assert_true(metadata_digest(other.m) == metadata_digest(n.m));

    end_txn(&other, &a, true);
    end_txn(&other, &b, false);
    assert_int_equal(offset_of(&other, SLICE("g1"), &pending), a.producer_id);
    assert_int_equal(pending, 0);
    assert_int_equal(offset_of(&other, SLICE("g2"), &pending), -1);
    assert_int_equal(pending, 0);
    arena_init(&arena, 0);
    assert_int_equal(database_list_txns(other.database, 2, 2, &arena, &txns, &count), 0);
    assert_int_equal(count, 1);
    assert_true(slice_equals_text(txns[0].id, "a"));
    arena_deinit(&arena);
    node_close(&n);
    node_close(&other);
}

/* The transaction that commits its offset first ends last. The newest commit counts. Below
 * LEVEL_NEWEST_OFFSETS, the transaction that ends last counts. */
TEST(the_newest_commit_of_an_offset_counts)
{
    for (int64_t level = LEVEL_FIRST; level <= LEVEL_NOW; level++) {
        bool newest = level >= LEVEL_NEWEST_OFFSETS;
        struct node n;
        int pending;
        node_open(&n);
        fill_at(&n, level);
        struct command_txn_producer a = begin_txn(&n, SLICE("a"), SLICE("g1"));
        struct command_txn_producer b = begin_txn(&n, SLICE("b"), SLICE("g1"));
        end_txn(&n, &b, true);
        assert_int_equal(offset_of(&n, SLICE("g1"), &pending), b.producer_id);
        end_txn(&n, &a, true);
        assert_int_equal(offset_of(&n, SLICE("g1"), &pending),
                         newest ? b.producer_id : a.producer_id);
        a = begin_txn(&n, SLICE("c"), SLICE("g1"));
        commit(&n, SLICE("g1"), 42);
        assert_int_equal(offset_of(&n, SLICE("g1"), &pending), 42);
        assert_int_equal(pending, 1); /* the transaction's offset is outdated, and still open */
        end_txn(&n, &a, true);
        assert_int_equal(offset_of(&n, SLICE("g1"), &pending), newest ? 42 : a.producer_id);
        assert_int_equal(pending, 0);
        node_close(&n);
    }
}

TEST(the_log_says_which_open_offset_is_newer_and_no_clock)
{
    for (int run = 0; run < 4; run++) {
        bool in_order = run >= 2, first_ends_first = run % 2 == 0;
        struct node n;
        int pending;
        node_open(&n);
        fill_at(&n, in_order ? LEVEL_OFFSETS_IN_ORDER : LEVEL_OFFSETS_IN_ORDER - 1);
        struct command_txn_producer a = begin_txn_at(&n, SLICE("a"), SLICE("g1"), 9000);
        struct command_txn_producer b = begin_txn_at(&n, SLICE("b"), SLICE("g1"), 77);
        end_txn(&n, first_ends_first ? &a : &b, true);
        end_txn(&n, first_ends_first ? &b : &a, true);
        assert_int_equal(offset_of(&n, SLICE("g1"), &pending),
                         in_order ? b.producer_id : a.producer_id);
        node_close(&n);
    }
}

TEST(deleted_offsets_do_not_come_back_with_a_transaction)
{
    struct node n;
    int pending;
    node_open(&n);
    fill(&n);
    struct command_partition one = {SLICE("orders"), 2};
    for (int32_t count = -1; count <= 1; count += 2) {
        struct buffer b = {0};
        bool all = count < 0;
        struct command_txn_producer a = begin_txn(&n, all ? SLICE("a") : SLICE("b"), SLICE("g1"));
        struct command_txn_producer other =
            begin_txn(&n, all ? SLICE("c") : SLICE("d"), SLICE("g2"));
        struct image *img = metadata_image(n.m);
        int slot = image_slot_of(SLICE("g1"));
        struct delete_offsets d = {slot, img->slots[slot].epoch, SLICE("g1"), &one, count};
        image_unref(img);
        command_encode_delete_offsets(&b, &d);
        assert_int_equal(apply(&n, &b), ERR_NONE);
        end_txn(&n, &a, true);
        end_txn(&n, &other, true);
        assert_int_equal(offset_of(&n, SLICE("g1"), &pending), -1);
        assert_int_equal(offset_of(&n, SLICE("g2"), &pending), other.producer_id);
    }
    node_close(&n);
}

/* Otherwise consumers of a new topic with the same name would begin at the transaction's offset. */
TEST(a_deleted_topic_takes_offsets_of_open_transactions_along)
{
    struct node n;
    struct buffer b = {0};
    int pending;
    node_open(&n);
    fill(&n);
    struct command_txn_producer producer = begin_txn(&n, SLICE("a"), SLICE("g1"));
    command_encode_delete_topic(&b, &(struct delete_topic){{{9}}});
    assert_int_equal(apply(&n, &b), ERR_NONE);
    assert_int_equal(offset_of(&n, SLICE("g1"), &pending), -1);
    assert_int_equal(pending, 0);
    end_txn(&n, &producer, true);
    assert_int_equal(offset_of(&n, SLICE("g1"), &pending), -1);
    node_close(&n);
}

/* The commit was sent before the topic was deleted, but is applied after the deletion. */
TEST(a_commit_that_comes_behind_its_topics_end_is_dropped)
{
    struct node n;
    struct buffer b = {0};
    int pending;
    node_open(&n);
    fill(&n);
    command_encode_delete_topic(&b, &(struct delete_topic){{{9}}});
    assert_int_equal(apply(&n, &b), ERR_NONE);
    commit(&n, SLICE("g1"), 42);
    assert_int_equal(offset_of(&n, SLICE("g1"), &pending), -1);
    node_close(&n);
}

TEST(topics_deleted_in_one_entry_lose_only_their_earlier_offsets)
{
    struct node n;
    struct changes changes = {0};
    node_open(&n);
    /* Each letter is a topic. '+' commits an offset for it, and '-' deletes it. */
    for (const char *step = "+a+b+c+d-a-b+a-c"; *step != '\0'; step += 2) {
        struct change c = {.kind = *step == '+' ? CHANGE_OFFSET : CHANGE_OFFSET_GONE,
                           .key = *step == '+' ? SLICE("g") : SLICE_NULL,
                           .topic = slice_of(step + 1, 1)};
        vec_push(&changes.list, (struct change){.kind = CHANGE_TOPIC});
        vec_push(&changes.list, c);
    }
    struct image *img = metadata_image(n.m);
    database_apply(n.database, 1, &changes, img);
    struct arena arena;
    struct committed_offset *left;
    int count;
    arena_init(&arena, 0);
    assert_int_equal(database_read_offsets(n.database, SLICE("g"), &arena, &left, &count), 0);
    assert_int_equal(count, 2);
    assert_true(slice_equals_text(left[0].topic, "a") && slice_equals_text(left[1].topic, "d"));
    arena_deinit(&arena);
    image_unref(img);
    vec_deinit(&changes.list);
    node_close(&n);
}
