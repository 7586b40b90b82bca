/* Groups, offsets, producer ids, repeated batches, and rebuilding from rows. */
#include "metadata_kit.h"

#include "coord/image/image_resources.h"
#include "proto/wire.h"

static struct commit_offsets offsets_of(struct kit *k, struct slice group,
                                        struct command_offset *row)
{
    int slot = image_slot_of(group);
    *row = (struct command_offset){SLICE("t"), 3, 42, 1, SLICE("note"), 1000, -1};
    return (struct commit_offsets){.slot = slot,
                                   .slot_epoch = kit_image(k)->slots[slot].epoch,
                                   .group = group,
                                   .offsets = row,
                                   .offsets_count = 1};
}

TEST(a_deposed_coordinator_is_refused)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    struct command_offset row;
    struct commit_offsets c = offsets_of(&k, SLICE("g"), &row);
    assert_int_equal(KIT_RUN(&k, commit_offsets, &c), ERR_NONE);
    const struct change *change = &k.changes.list.items[0];
    assert_int_equal(change->kind, CHANGE_OFFSET);
    assert_int_equal(change->offset, 42);
    assert_true(slice_equals_text(change->key, "g"));
    assert_true(slice_equals_text(change->value, "note"));
    KIT_FENCE(&k, kit_image(&k)->slots[c.slot].node_id);
    assert_int_equal(KIT_RUN(&k, commit_offsets, &c), ERR_NOT_COORDINATOR);
    assert_int_equal(k.changes.list.count, 1); /* the stream's row only */
    c.slot = (c.slot + 1) % COORDINATOR_SLOTS;
    assert_int_equal(KIT_RUN(&k, commit_offsets, &c), ERR_INVALID_REQUEST);
    kit_deinit(&k);
}

constexpr int START_MS = 1000;

/* Begins and ends a transaction of this producer. Returns the command that would complete it. */
static struct complete_txn ending_txn(struct kit *k, const struct command_txn_producer *p)
{
    struct command_txn_partition partition = {kit_image(k)->topics[0]->id, 0};
    struct add_to_txn add = {
        .producer = *p, .partitions = &partition, .partitions_count = 1, .now_ms = START_MS};
    struct end_txn end = {.producer = *p, .commit = true, .version = 1, .now_ms = START_MS};
    assert_int_equal(KIT_RUN(k, add_to_txn, &add), ERR_NONE);
    assert_int_equal(KIT_RUN(k, end_txn, &end), ERR_NONE);
    return (struct complete_txn){.producer = *p,
                                 .now_ms = START_MS,
                                 .start_ms = START_MS,
                                 .slot_epoch =
                                     kit_image(k)->slots[image_slot_of(p->transactional_id)].epoch};
}

/* The coordinator of a transactional id dies, and the commands that it sent arrive late. */
TEST(a_deposed_coordinator_begins_fills_and_ends_no_transaction)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NEWEST_OFFSETS);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    struct slice id = SLICE("x");
    const struct image_slot *slot = &kit_image(&k)->slots[image_slot_of(id)];
    int64_t former = slot->epoch;
    KIT_FENCE(&k, slot->node_id);
    int64_t now = kit_image(&k)->slots[image_slot_of(id)].epoch;
    struct command_txn_producer p = {id, metadata_next_producer_id(k.m), 0};
    struct command_txn_partition partition = {kit_image(&k)->topics[0]->id, 0};
    struct init_txn_producer init = {
        .transactional_id = id, .timeout_ms = 1, .producer_id = -1, .epoch = -1};
    struct add_to_txn add = {.producer = p, .partitions = &partition, .partitions_count = 1};
    struct end_txn end = {.producer = p, .commit = true, .version = 2};
    for (int late = 1; late >= 0; late--) {
        init.slot_epoch = add.slot_epoch = end.slot_epoch = late ? former : now;
        enum error_code expected = late ? ERR_NOT_COORDINATOR : ERR_NONE;
        assert_int_equal(KIT_RUN(&k, init_txn_producer, &init), expected);
        assert_int_equal(KIT_RUN(&k, add_to_txn, &add), expected);
        assert_int_equal(KIT_RUN(&k, end_txn, &end), expected);
    }
    kit_deinit(&k);
}

/* The late command is about an earlier transaction. By another node's clock, that one began at the
 * same time as the current one. */
TEST(a_deposed_coordinator_completes_no_transaction)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    struct init_txn_producer init = {
        .transactional_id = SLICE("x"), .timeout_ms = 60000, .producer_id = -1, .epoch = -1};
    assert_int_equal(KIT_RUN(&k, init_txn_producer, &init), ERR_NONE);
    struct command_txn_producer p = {.transactional_id = SLICE("x")};
    p.producer_id = (int64_t)wire_load(kit_value(&k).data, 8);
    p.epoch = (int16_t)wire_load(kit_value(&k).data + 8, 2);

    struct complete_txn before = ending_txn(&k, &p);
    KIT_FENCE(&k, kit_image(&k)->slots[image_slot_of(SLICE("x"))].node_id);
    struct complete_txn now = before;
    now.slot_epoch++;
    assert_int_equal(KIT_RUN(&k, complete_txn, &now), ERR_NONE);
    now = ending_txn(&k, &p);
    assert_int_equal(KIT_RUN(&k, complete_txn, &before), ERR_NOT_COORDINATOR);
    assert_int_equal(KIT_RUN(&k, complete_txn, &now), ERR_NONE);
    kit_deinit(&k);
}

TEST(groups_are_put_and_deleted)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 1);
    int slot = image_slot_of(SLICE("g"));
    struct put_group put = {slot, kit_image(&k)->slots[slot].epoch, SLICE("g"), SLICE("blob")};
    assert_int_equal(KIT_RUN(&k, put_group, &put), ERR_NONE);
    assert_true(slice_equals_text(k.changes.list.items[0].value, "blob"));
    put.value = SLICE_NULL;
    assert_int_equal(KIT_RUN(&k, put_group, &put), ERR_NONE);
    assert_true(slice_is_null(k.changes.list.items[0].value));
    struct command_partition one = {SLICE("t"), 1};
    struct delete_offsets d = {slot, put.slot_epoch, SLICE("g"), &one, 1};
    assert_int_equal(KIT_RUN(&k, delete_offsets, &d), ERR_NONE);
    assert_int_equal(k.changes.list.items[0].kind, CHANGE_OFFSET_GONE);
    d.partitions_count = -1;
    assert_int_equal(KIT_RUN(&k, delete_offsets, &d), ERR_NONE);
    assert_true(slice_is_null(k.changes.list.items[0].topic));
    kit_deinit(&k);
}

/* kafkajs commits -2 for "from the beginning". */
TEST(an_offset_below_zero_is_one_for_newer_software)
{
    for (int64_t level = LEVEL_FIRST; level <= LEVEL_NOW; level++) {
        struct kit k;
        kit_init(&k);
        kit_level(&k, level);
        kit_brokers(&k, 1);
        assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1), 1), ERR_NONE);
        struct command_offset row;
        struct commit_offsets c = offsets_of(&k, SLICE("g"), &row);
        row.offset = -2;
        assert_int_equal(KIT_RUN(&k, commit_offsets, &c),
                         level >= LEVEL_NEWEST_OFFSETS ? ERR_NONE : ERR_INVALID_REQUEST);
        row.partition = -1;
        assert_int_equal(KIT_RUN(&k, commit_offsets, &c), ERR_INVALID_REQUEST);
        kit_deinit(&k);
    }
}

TEST(offset_commits_leave_the_image_alone)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 1);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1), 1), ERR_NONE);
    struct image *before = metadata_image(k.m);
    struct command_offset row;
    struct commit_offsets c = offsets_of(&k, SLICE("g"), &row);
    assert_int_equal(KIT_RUN(&k, commit_offsets, &c), ERR_NONE);
    assert_ptr_equal(kit_image(&k), before);
    image_unref(before);
    kit_deinit(&k);
}

TEST(an_image_shares_what_did_not_change)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "a", "1", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(kit_topic_on(&k, "b", "1", IDS(2), 1), ERR_NONE);
    struct image *before = metadata_image(k.m);
    assert_int_equal(kit_isr(&k, "a", IDS(1), 1), ERR_NONE);
    struct image *after = metadata_image(k.m);
    assert_ptr_not_equal(before, after);
    assert_ptr_not_equal(before->topics[0], after->topics[0]);
    assert_ptr_equal(before->topics[1], after->topics[1]);
    assert_ptr_equal(before->brokers[0], after->brokers[0]);
    assert_int_equal(before->topics[0]->partitions[0].isr_count, 2);
    assert_int_equal(after->topics[0]->partitions[0].isr_count, 1);
    image_unref(before);
    image_unref(after);
    kit_deinit(&k);
}

TEST(producer_ids_come_in_blocks_and_never_twice)
{
    struct kit k;
    kit_init(&k);
    struct allocate_producer_ids c = {1};
    for (int64_t i = 0; i < 5; i++) {
        assert_int_equal(KIT_RUN(&k, allocate_producer_ids, &c), ERR_NONE);
        assert_int_equal(command_value_int64(kit_value(&k)), i * PRODUCER_ID_BLOCK);
    }
    kit_deinit(&k);
}

static void allocate_behind(struct kit *k, int32_t life, int64_t sequence, uint32_t ahead)
{
    struct buffer bytes = {0};
    struct allocate_producer_ids c = {7};
    command_encode_allocate_producer_ids(&bytes, &c);
    struct slice one = buffer_slice(&bytes);
    struct command_batch batch = {7, kit_uuid('s', life), sequence, &one, 1, ahead};
    kit_batch(k, &batch);
    buffer_deinit(&bytes);
}

static void allocate(struct kit *k, int32_t life, int64_t sequence)
{
    allocate_behind(k, life, sequence, 0);
}

TEST(overlapping_batches_are_applied_once_and_in_their_order)
{
    static const struct {
        int sequence, ahead, err, block;
    } STEPS[] = {{2, 1, COMMAND_TOO_EARLY, 0},  {1, 0, ERR_NONE, 0}, {3, 2, COMMAND_TOO_EARLY, 0},
                 {2, 1, ERR_NONE, 1},           {3, 2, ERR_NONE, 2}, {1, 0, ERR_NONE, 0},
                 {2, 1, ERR_NONE, 1},           {4, 1, ERR_NONE, 3}, {3, 0, ERR_NONE, 2},
                 {2, 0, ERR_INVALID_REQUEST, 0}};
    struct kit k;
    kit_init(&k);
    FOR_EACH (step, STEPS, ARRAY_COUNT(STEPS)) {
        allocate_behind(&k, 1, step->sequence, (uint32_t)step->ahead);
        assert_int_equal(k.results.list.items[0].error_code, step->err);
        if (step->err == ERR_NONE)
            assert_int_equal(command_value_int64(kit_value(&k)), step->block * PRODUCER_ID_BLOCK);
    }
    assert_int_equal(metadata_next_producer_id(k.m), 4 * PRODUCER_ID_BLOCK);
    kit_deinit(&k);
}

TEST(a_repeated_batch_answers_what_it_answered)
{
    struct kit k;
    kit_init(&k);
    allocate(&k, 1, 5);
    uint64_t digest = metadata_digest(k.m);
    allocate(&k, 1, 5);
    assert_int_equal(k.results.list.items[0].error_code, ERR_NONE);
    assert_int_equal(command_value_int64(kit_value(&k)), 0);
    assert_int_equal(k.changes.list.count, 0);
    assert_int_equal(metadata_digest(k.m), digest);
    allocate(&k, 1, 4); /* an older sequence number */
    assert_int_equal(k.results.list.items[0].error_code, ERR_INVALID_REQUEST);
    allocate(&k, 1, 6);
    assert_int_equal(command_value_int64(kit_value(&k)), PRODUCER_ID_BLOCK);
    allocate(&k, 2, 0); /* the process restarted */
    assert_int_equal(command_value_int64(kit_value(&k)), 2 * PRODUCER_ID_BLOCK);
    allocate(&k, 1, 6); /* a late repeat from the former process gets its old answer */
    assert_int_equal(command_value_int64(kit_value(&k)), PRODUCER_ID_BLOCK);
    allocate(&k, 3, 9); /* the first batch of a third process does not disturb the others */
    allocate(&k, 2, 0);
    assert_int_equal(command_value_int64(kit_value(&k)), 2 * PRODUCER_ID_BLOCK);
    for (int32_t life = 4; life < 8; life++) /* the oldest streams and their rows are deleted */
        allocate(&k, life, 0);
    int forgotten = 0;
    FOR_EACH (c, k.changes.list.items, k.changes.list.count)
        forgotten += c->kind == CHANGE_STREAM && slice_is_null(c->value);
    assert_int_equal(forgotten, 1);
    kit_deinit(&k);
}

TEST(a_cluster_is_formed_once)
{
    struct kit k;
    kit_init(&k);
    struct image_config config = {SLICE("min.insync.replicas"), SLICE("2")};
    struct form_cluster c = {SLICE("first"), 1, &config, 1, LEVEL_NOW};
    assert_int_equal(KIT_RUN(&k, form_cluster, &c), ERR_NONE);
    c.cluster_id = SLICE("second");
    assert_int_equal(KIT_RUN(&k, form_cluster, &c), ERR_INVALID_REQUEST);
    assert_true(slice_equals_text(kit_value(&k), "first"));
    assert_true(slice_equals_text(kit_image(&k)->cluster_id, "first"));
    assert_int_equal(kit_image(&k)->broker_configs_count, 1);
    kit_deinit(&k);
}

/* Loads every row of one state machine into a new one, as the database does. */
static struct metadata *reloaded(struct kit *k, struct slice stream)
{
    const struct image *img = kit_image(k);
    struct metadata *m = metadata_new();
    metadata_load_cluster(m, img->cluster_id, img->index, metadata_next_producer_id(k->m));
    FOR_EACH (b, img->brokers, img->brokers_count)
        metadata_load_broker(m, *b);
    for (int32_t i = img->topics_count; i-- > 0;)
        metadata_load_topic(m, img->topics[i]);
    for (int i = 0; i < COORDINATOR_SLOTS; i++)
        metadata_load_slot(m, i, &img->slots[i]);
    FOR_EACH (config, img->broker_configs, img->broker_configs_count)
        metadata_load_broker_config(m, config->name, config->value);
    for (int i = 0; img->resources != nullptr && i < img->resources->count; i++)
        FOR_EACH (config, img->resources->items[i].configs, img->resources->items[i].configs_count)
            metadata_load_resource(m, img->resources->items[i].kind, img->resources->items[i].name,
                                   *config);
    metadata_load_stream(m, 99, kit_uuid('t', 1), k->sequence - 1, stream);
    metadata_load_done(m);
    return m;
}

TEST(a_state_rebuilt_from_rows_is_the_same)
{
    struct kit k;
    kit_init(&k);
    struct form_cluster form = {SLICE("id"), 1, nullptr, 0, LEVEL_NOW};
    KIT_RUN(&k, form_cluster, &form);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic(&k, "b", 4, 3), ERR_NONE);
    assert_int_equal(kit_topic_on(&k, "a", "2", IDS(1, 2), 2), ERR_NONE);
    KIT_FENCE(&k, 2);
    struct allocate_producer_ids c = {1};
    KIT_RUN(&k, allocate_producer_ids, &c);
    const struct change *last = &k.changes.list.items[k.changes.list.count - 1];
    assert_int_equal(last->kind, CHANGE_STREAM);
    struct metadata *m = reloaded(&k, last->value);
    assert_int_equal(metadata_digest(m), metadata_digest(k.m));
    metadata_free(m);
    kit_deinit(&k);
}
