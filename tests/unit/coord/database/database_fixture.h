/* A state machine with its database, and commands that fill both. */
#pragma once

#include <errno.h>
#include <raft.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "coord/database/database_internal.h"
#include "coord/image/level_history.h"
#include "proto/base/rng.h"
#include "proto/wire.h"
#include "tests/unit/unit.h"

struct node {
    char dir[64];
    struct database *database;
    struct metadata *m;
    int64_t index;
};

static const struct uuid incarnation = {{7}};

static int full_calls; /* of on_disk_full() */

static inline void on_disk_full(void *arg)
{
    (void)arg;
    full_calls++;
}

static inline void node_open(struct node *n)
{
    char path[128];
    *n = (struct node){.dir = "state-test-XXXXXX"};
    assert_non_null(mkdtemp(n->dir));
    snprintf(path, sizeof(path), "%s/metadata.db", n->dir);
    assert_int_equal(database_open(path, on_disk_full, n, &n->database), 0);
    n->m = metadata_new();
}

static inline void node_close(struct node *n)
{
    char command[128];
    database_close(n->database);
    metadata_free(n->m);
    snprintf(command, sizeof(command), "rm -r %s", n->dir);
    assert_int_equal(system(command), 0);
}

static inline enum error_code apply(struct node *n, struct buffer *command)
{
    struct buffer batch_bytes = {0}, entry = {0};
    struct slice bytes = buffer_slice(command);
    struct command_batch batch = {1, incarnation, n->index, &bytes, 1, 0};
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

static inline void fill_at(struct node *n, int64_t level)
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

static inline void fill(struct node *n)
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

static inline void commit_only(struct node *n, struct slice group, int64_t offset)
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

static inline void commit(struct node *n, struct slice group, int64_t offset)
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
static inline struct slice snapshot_of(struct node *n)
{
    void *data;
    size_t size;
    struct database_pin *pin = database_pin(n->database);
    assert_non_null(pin);
    assert_int_equal(database_pin_encode(pin, &data, &size), 0);
    database_pin_free(pin);
    return slice_of(data, size);
}

static inline void restore(struct node *n, struct slice snapshot)
{
    assert_int_equal(database_restore(n->database, snapshot), 0);
    raft_free((void *)snapshot.data);
    metadata_free(n->m);
    n->m = database_load(n->database);
}

static inline int rows_of(struct node *n, struct slice group)
{
    struct arena arena;
    struct committed_offset *all;
    int count;
    arena_init(&arena, 0);
    assert_int_equal(database_read_offsets(n->database, group, &arena, &all, &count), 0);
    arena_deinit(&arena);
    return count;
}

/* Commits `count` offsets of one group in one entry, each with `bytes` bytes of metadata. */
static inline void commit_many(struct node *n, struct slice group, int count, int bytes)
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
