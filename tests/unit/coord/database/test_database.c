/* The metadata database: a snapshot restores the same state machine that was applied to it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <raft.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <errno.h>

#include "coord/database/database_internal.h"
#include "coord/image/level.h"
#include "proto/base/rng.h"
#include "proto/wire.h"

struct node {
    char dir[64];
    struct database *database;
    struct metadata *m;
    int64_t index;
};

static const struct uuid incarnation = {{7}};

static int full_calls, full_until, full_errno;
static size_t full_size;

static ssize_t full_pwrite(int fd, const void *data, size_t size, off_t position)
{
    if (full_calls < full_until && (full_size == 0 || size == full_size)) {
        errno = full_errno;
        return -1;
    }
    return pwrite(fd, data, size, position);
}

/* SQLite's writes of `size` bytes (0: of any size) fail with `err` until on_disk_full() has been
 * called `until` times. */
static void disk_fills(int until, int err, size_t size)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find(NULL);
    full_calls = 0;
    full_until = until;
    full_errno = err;
    full_size = size;
    (void)vfs->xSetSystemCall(vfs, "pwrite", (sqlite3_syscall_ptr)full_pwrite);
    (void)vfs->xSetSystemCall(vfs, "pwrite64", (sqlite3_syscall_ptr)full_pwrite);
}

static int reads_until_error;

static ssize_t failing_pread(int fd, void *data, size_t size, off_t position)
{
    if (size >= 512 && --reads_until_error == 0) {
        errno = EIO;
        return -1;
    }
    return pread(fd, data, size, position);
}

/* Makes one of SQLite's next page reads fail. `count` says which: 1 is the next one. */
static void read_fails(int count)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find(NULL);
    reads_until_error = count;
    (void)vfs->xSetSystemCall(vfs, "pread", (sqlite3_syscall_ptr)failing_pread);
    (void)vfs->xSetSystemCall(vfs, "pread64", (sqlite3_syscall_ptr)failing_pread);
}

static void on_disk_full(void *arg)
{
    (void)arg;
    full_calls++;
}

static void node_open(struct node *n)
{
    char path[128];
    *n = (struct node){.dir = "state-test-XXXXXX"};
    assert_non_null(mkdtemp(n->dir));
    snprintf(path, sizeof(path), "%s/metadata.db", n->dir);
    assert_int_equal(database_open(path, on_disk_full, n, &n->database), 0);
    n->m = metadata_new();
}

static void node_close(struct node *n)
{
    char command[128];
    database_close(n->database);
    metadata_free(n->m);
    snprintf(command, sizeof(command), "rm -r %s", n->dir);
    assert_int_equal(system(command), 0);
}

static enum error_code apply(struct node *n, struct buffer *command)
{
    struct buffer batch_bytes = {0}, entry = {0};
    struct slice bytes = buffer_slice(command);
    struct command_batch batch = {1, incarnation, n->index, &bytes, 1};
    command_batch_encode(&batch_bytes, &batch);
    struct slice whole = buffer_slice(&batch_bytes);
    command_entry_encode(&entry, &whole, 1);

    struct arena arena;
    arena_init(&arena, 0);
    struct changes changes = {0};
    struct command_results results = {0};
    metadata_apply(n->m, ++n->index, buffer_slice(&entry), &arena, &changes, &results);
    struct image *img = metadata_image(n->m);
    database_apply(n->database, n->index, &changes, img);
    image_unref(img);
    enum error_code err = results.list.items[0].error_code;
    vec_deinit(&changes.list);
    vec_deinit(&results.list);
    arena_deinit(&arena);
    buffer_deinit(&entry);
    buffer_deinit(&batch_bytes);
    buffer_deinit(command);
    *command = (struct buffer){0};
    return err;
}

static void fill_at(struct node *n, int64_t level)
{
    struct buffer b = {0};
    command_encode_form_cluster(&b,
                                &(struct form_cluster){.cluster_id = SLICE("abc"), .level = level});
    assert_int_equal(apply(n, &b), ERR_NONE);
    for (int32_t id = 1; id <= 3; id++) {
        struct image_endpoint e = {SLICE("PLAINTEXT"), SLICE("localhost"), 9000 + id, 0};
        struct register_broker r = {.node_id = id,
                                    .incarnation = {{(uint8_t)id}},
                                    .clean_epoch = -1,
                                    .rack = SLICE_NULL,
                                    .endpoints = &e,
                                    .endpoints_count = 1,
                                    .level = level};
        command_encode_register_broker(&b, &r);
        assert_int_equal(apply(n, &b), ERR_NONE);
        command_encode_unfence_broker(&b, &(struct broker_change){id, -1});
        assert_int_equal(apply(n, &b), ERR_NONE);
    }
    struct image_config config = {SLICE("retention.ms"), SLICE("1000")};
    struct create_topic t = {.name = SLICE("orders"),
                             .topic_id = {{9}},
                             .partitions = 4,
                             .replication_factor = 3,
                             .configs = &config,
                             .configs_count = 1};
    command_encode_create_topic(&b, &t);
    assert_int_equal(apply(n, &b), ERR_NONE);
    command_encode_allocate_producer_ids(&b, &(struct allocate_producer_ids){1});
    assert_int_equal(apply(n, &b), ERR_NONE);
}

static void fill(struct node *n)
{
    fill_at(n, LEVEL_NOW);
    struct buffer b = {0};
    struct image *img = metadata_image(n->m);
    struct replica_failed f = {.node_id = 2,
                               .broker_epoch = image_find_broker(img, 2)->epoch,
                               .topic_id = {{9}},
                               .partition = 3};
    image_unref(img);
    command_encode_replica_failed(&b, &f);
    assert_int_equal(apply(n, &b), ERR_NONE);
}

static void commit_only(struct node *n, struct slice group, int64_t offset)
{
    struct buffer b = {0};
    struct image *img = metadata_image(n->m);
    int slot = image_slot_of(group);
    struct command_offset row = {SLICE("orders"), 2, offset, 5, SLICE("note"), 77, -1};
    struct commit_offsets c = {slot, img->slots[slot].epoch, group, &row, 1};
    image_unref(img);
    command_encode_commit_offsets(&b, &c);
    assert_int_equal(apply(n, &b), ERR_NONE);
}

static void commit(struct node *n, struct slice group, int64_t offset)
{
    struct buffer b = {0};
    struct image *img = metadata_image(n->m);
    int slot = image_slot_of(group);
    struct put_group g = {slot, img->slots[slot].epoch, group, SLICE("blob")};
    image_unref(img);
    commit_only(n, group, offset);
    command_encode_put_group(&b, &g);
    assert_int_equal(apply(n, &b), ERR_NONE);
}

/* Returns a snapshot of the database as it is now. Free the bytes with raft_free(). */
static struct slice snapshot_of(struct node *n)
{
    void *data;
    size_t size;
    struct database_pin *pin = database_pin(n->database);
    assert_non_null(pin);
    assert_int_equal(database_pin_encode(pin, &data, &size), 0);
    database_pin_free(pin);
    return slice_of(data, size);
}

static void restore(struct node *n, struct slice snapshot)
{
    assert_int_equal(database_restore(n->database, snapshot), 0);
    raft_free((void *)snapshot.data);
    metadata_free(n->m);
    n->m = database_load(n->database);
}

static void a_deleted_topic_takes_its_offsets_along(void **unused)
{
    (void)unused;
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

static int rows_of(struct node *n, struct slice group)
{
    struct arena arena;
    struct committed_offset *all;
    int count;
    arena_init(&arena, 0);
    assert_int_equal(database_read_offsets(n->database, group, &arena, &all, &count), 0);
    arena_deinit(&arena);
    return count;
}

static void reads_what_was_committed(void **unused)
{
    (void)unused;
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

static void group_found(void *arg, struct slice id, struct slice blob)
{
    buffer_printf(arg, SLICE_FMT "=" SLICE_FMT " ", SLICE_ARG(id),
                  SLICE_ARG(slice_is_null(blob) ? SLICE("none") : blob));
}

static void groups_are_listed_once_whether_they_have_a_state_or_offsets(void **state)
{
    (void)state;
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

static void commit_while_full(int err)
{
    struct node n;
    struct arena arena;
    struct committed_offset one;
    node_open(&n);
    fill(&n);
    commit(&n, SLICE("g1"), 41);
    disk_fills(2, err, 0);
    commit(&n, SLICE("g1"), 42);
    assert_int_equal(full_calls, 2);
    commit(&n, SLICE("g1"), 43);
    arena_init(&arena, 0);
    assert_int_equal(
        database_read_offset(n.database, SLICE("g1"), SLICE("orders"), 2, &arena, &one), 0);
    assert_int_equal(one.offset, 43);
    struct metadata *m = database_load(n.database);
    assert_true(metadata_digest(m) == metadata_digest(n.m));
    metadata_free(m);
    arena_deinit(&arena);
    node_close(&n);
}

static void an_entry_waits_for_room_on_a_full_disk(void **unused)
{
    (void)unused;
    commit_while_full(ENOSPC);
}

static void a_full_quota_is_a_full_disk(void **unused)
{
    (void)unused;
    commit_while_full(EDQUOT);
}

/* Commits `count` offsets of one group in one entry, each with `bytes` bytes of metadata. */
static void commit_many(struct node *n, struct slice group, int count, int bytes)
{
    struct buffer b = {0}, note = {0};
    VEC(struct command_offset) rows = {0};
    struct image *img = metadata_image(n->m);
    int slot = image_slot_of(group);
    struct rng r;
    rng_init(&r, 1);
    for (int i = 0; i < bytes; i++)
        buffer_printf(&note, "%c", (char)('a' + rng_below(&r, 26)));
    for (int i = 0; i < count; i++)
        vec_push(&rows,
                 ((struct command_offset){SLICE("orders"), i, i, 5, buffer_slice(&note), 77, -1}));
    command_encode_commit_offsets(
        &b, &(struct commit_offsets){slot, img->slots[slot].epoch, group, rows.items, count});
    image_unref(img);
    assert_int_equal(apply(n, &b), ERR_NONE);
    vec_deinit(&rows);
    buffer_deinit(&note);
}

/* From 4062 pages in the WAL on, the WAL index needs another region. SQLite allocates the region by
 * writing its last byte. */
static void the_index_of_the_wal_grows_on_a_full_disk(void **unused)
{
    (void)unused;
    struct node n;
    node_open(&n);
    fill(&n);
    disk_fills(2, ENOSPC, 1);
    commit_many(&n, SLICE("g1"), 6000, 1100); /* a page each */
    assert_int_equal(full_calls, 2);
    struct metadata *m = database_load(n.database);
    assert_true(metadata_digest(m) == metadata_digest(n.m));
    metadata_free(m);
    node_close(&n);
}

static void a_snapshot_is_restored_once_there_is_room(void **unused)
{
    (void)unused;
    struct node n, other;
    node_open(&n);
    node_open(&other);
    fill(&n);
    struct slice snapshot = snapshot_of(&n);
    disk_fills(2, EDQUOT, 0);
    restore(&other, snapshot);
    assert_int_equal(full_calls, 2);
    assert_true(metadata_digest(other.m) == metadata_digest(n.m));
    node_close(&n);
    node_close(&other);
}

static void a_page_that_could_not_be_read_is_in_no_snapshot(void **unused)
{
    (void)unused;
    struct node n, other;
    node_open(&n);
    node_open(&other);
    fill(&n);
    commit_many(&n, SLICE("g1"), 100, 1000);
    for (int i = 1; i < 40; i += 3) {
        struct database_pin *pin = database_pin(n.database);
        void *data;
        size_t size;
        read_fails(i);
        assert_int_equal(database_pin_encode(pin, &data, &size), 0);
        assert_true(reads_until_error < 0); /* the read failed and was repeated */
        database_pin_free(pin);
        restore(&other, slice_of(data, size));
        assert_true(metadata_digest(other.m) == metadata_digest(n.m));
        assert_int_equal(rows_of(&other, SLICE("g1")), 100);
    }
    node_close(&n);
    node_close(&other);
}

static void a_large_snapshot_comes_in_pieces(void **unused)
{
    (void)unused;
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

static void what_was_deleted_takes_no_room_in_a_snapshot(void **unused)
{
    (void)unused;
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

static void comes_back_from_a_snapshot_of_the_pinned_moment(void **unused)
{
    (void)unused;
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

static void offsets_of_a_transaction_come_with_its_commit_only(void **unused)
{
    (void)unused;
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
static void the_newest_commit_of_an_offset_counts(void **unused)
{
    (void)unused;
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

static void the_log_says_which_open_offset_is_newer_and_no_clock(void **unused)
{
    (void)unused;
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

static void deleted_offsets_do_not_come_back_with_a_transaction(void **unused)
{
    (void)unused;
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
static void a_deleted_topic_takes_offsets_of_open_transactions_along(void **unused)
{
    (void)unused;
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
static void a_commit_that_comes_behind_its_topics_end_is_dropped(void **unused)
{
    (void)unused;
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

/* The snapshot looks like one from another version: columns are missing, and it has an unknown
 * column and an unknown table. */
static void takes_over_a_snapshot_of_another_version(void **unused)
{
    (void)unused;
    struct node n, other;
    node_open(&n);
    node_open(&other);
    fill_at(&n, LEVEL_FIRST);
    char path[128];
    sqlite3 *db;
    snprintf(path, sizeof(path), "%s/metadata.db", n.dir);
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db,
                                  "ALTER TABLE brokers DROP COLUMN level;"
                                  "ALTER TABLE partitions DROP COLUMN last_known_leader;"
                                  "ALTER TABLE partitions DROP COLUMN offline;"
                                  "ALTER TABLE partitions DROP COLUMN awaits_leader;"
                                  "ALTER TABLE topics ADD COLUMN colour TEXT DEFAULT 'red';"
                                  "CREATE TABLE of_next_year(x);",
                                  NULL, NULL, NULL),
                     SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    restore(&other, snapshot_of(&n));
    other.index = n.index;
    assert_int_equal(metadata_digest(other.m), metadata_digest(n.m));
    commit(&other, SLICE("g"), 5); /* its tables can be written to */
    node_close(&n);
    node_close(&other);
}

static void refuses_bytes_that_are_no_snapshot(void **unused)
{
    (void)unused;
    struct node n;
    node_open(&n);
    uint8_t noise[64] = "MRS1";
    assert_int_equal(database_restore(n.database, slice_of(noise, sizeof(noise))), -EBADMSG);
    assert_int_equal(database_restore(n.database, SLICE("")), -EBADMSG);
    node_close(&n);
}

static void topics_deleted_in_one_entry_lose_only_their_earlier_offsets(void **unused)
{
    (void)unused;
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

static void the_newest_removals_are_remembered(void **state)
{
    (void)state;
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
static void a_restore_forgets_moves_but_not_deleted_topics(void **state)
{
    (void)state;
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

static void reports_of_logs_are_loaded_again(void **state)
{
    (void)state;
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deleted_topic_takes_its_offsets_along),
        cmocka_unit_test(topics_deleted_in_one_entry_lose_only_their_earlier_offsets),
        cmocka_unit_test(reads_what_was_committed),
        cmocka_unit_test(an_entry_waits_for_room_on_a_full_disk),
        cmocka_unit_test(a_full_quota_is_a_full_disk),
        cmocka_unit_test(the_index_of_the_wal_grows_on_a_full_disk),
        cmocka_unit_test(a_snapshot_is_restored_once_there_is_room),
        cmocka_unit_test(a_page_that_could_not_be_read_is_in_no_snapshot),
        cmocka_unit_test(a_large_snapshot_comes_in_pieces),
        cmocka_unit_test(what_was_deleted_takes_no_room_in_a_snapshot),
        cmocka_unit_test(comes_back_from_a_snapshot_of_the_pinned_moment),
        cmocka_unit_test(offsets_of_a_transaction_come_with_its_commit_only),
        cmocka_unit_test(the_newest_commit_of_an_offset_counts),
        cmocka_unit_test(the_log_says_which_open_offset_is_newer_and_no_clock),
        cmocka_unit_test(deleted_offsets_do_not_come_back_with_a_transaction),
        cmocka_unit_test(a_deleted_topic_takes_offsets_of_open_transactions_along),
        cmocka_unit_test(a_commit_that_comes_behind_its_topics_end_is_dropped),
        cmocka_unit_test(takes_over_a_snapshot_of_another_version),
        cmocka_unit_test(refuses_bytes_that_are_no_snapshot),
        cmocka_unit_test(groups_are_listed_once_whether_they_have_a_state_or_offsets),
        cmocka_unit_test(the_newest_removals_are_remembered),
        cmocka_unit_test(a_restore_forgets_moves_but_not_deleted_topics),
        cmocka_unit_test(reports_of_logs_are_loaded_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
