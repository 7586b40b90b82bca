/* The metadata log: one order of commands and the real state machine. Nodes apply it with a
 * delay. */
#include <stdlib.h>

#include "tests/sim/groups/world.h"

const struct image_topic *topic_of(const struct image *img)
{
    return img != nullptr ? image_find_topic(img, SLICE(TOPIC)) : nullptr;
}

/* The group's offsets never go back. */
static void take_changes(struct world *w, struct entry *e, const struct changes *changes)
{
    FOR_EACH (c, changes->list.items, changes->list.count) {
        if (c->kind == CHANGE_GROUP) {
            buffer_clear(&e->group);
            if (!slice_is_null(c->value))
                buffer_append_slice(&e->group, c->value);
        } else if (c->kind == CHANGE_OFFSET) {
            if (c->offset < e->offsets[c->partition])
                fail(w, "partition %d: the committed offset goes back from %lld to %lld",
                     c->partition, (long long)e->offsets[c->partition], (long long)c->offset);
            trace(w, "partition %d: offset %lld committed", c->partition, (long long)c->offset);
            e->offsets[c->partition] = c->offset;
        }
    }
}

static enum error_code apply(struct world *w, struct slice command)
{
    struct buffer batch = {0}, entry = {0};
    struct arena arena;
    struct changes changes = {0};
    struct command_results results = {0};
    struct command_batch b = {.node_id = 90,
                              .incarnation = {{1}},
                              .sequence = ++w->sequence,
                              .commands = &command,
                              .commands_count = 1};
    arena_init(&arena, 0);
    command_batch_encode(&batch, &b);
    struct slice bytes = buffer_slice(&batch);
    command_entry_encode(&entry, &bytes, 1);
    metadata_apply(w->metadata, (int64_t)w->log.count, buffer_slice(&entry), &arena, &changes,
                   &results);
    enum error_code err = results.list.items[0].error_code;
    struct entry next = {0};
    if (w->log.count > 0) {
        const struct entry *last = &w->log.items[w->log.count - 1];
        memcpy(next.offsets, last->offsets, sizeof(next.offsets));
        buffer_append_slice(&next.group, buffer_slice(&last->group));
    }
    next.img = metadata_image(w->metadata);
    take_changes(w, &next, &changes);
    vec_push(&w->log, next);
    vec_deinit(&changes.list);
    vec_deinit(&results.list);
    buffer_deinit(&batch);
    buffer_deinit(&entry);
    arena_deinit(&arena);
    return err;
}

static void apply_now(struct world *w, struct buffer *command)
{
    CHECK(apply(w, buffer_slice(command)) == ERR_NONE);
    buffer_deinit(command);
}

void log_fence(struct world *w, int n, bool fenced)
{
    struct buffer command = {0};
    struct broker_change c = {n, -1};
    if (fenced)
        command_encode_fence_broker(&command, &c);
    else
        command_encode_unfence_broker(&command, &c);
    (void)apply(w, buffer_slice(&command));
    buffer_deinit(&command);
}

static void register_node(struct world *w, int n)
{
    struct buffer command = {0};
    struct image_endpoint endpoint = {SLICE("PLAINTEXT"), SLICE("host"), 9092, 0};
    struct register_broker c = {.node_id = n,
                                .incarnation = {{(uint8_t)(n + 1)}},
                                .clean_epoch = -1,
                                .level = LEVEL_NOW,
                                .rack = SLICE_NULL,
                                .endpoints = &endpoint,
                                .endpoints_count = 1};
    command_encode_register_broker(&command, &c);
    apply_now(w, &command);
    log_fence(w, n, false);
}

void log_begin(struct world *w)
{
    struct buffer command = {0};
    w->metadata = metadata_new();
    command_encode_form_cluster(
        &command, &(struct form_cluster){.cluster_id = SLICE("sim"), .level = LEVEL_NOW});
    apply_now(w, &command);
    for (int n = 0; n < NODES; n++)
        register_node(w, n);
    struct create_topic t = {
        .name = SLICE(TOPIC), .topic_id = {{9}}, .partitions = PARTITIONS, .replication_factor = 1};
    command = (struct buffer){0};
    command_encode_create_topic(&command, &t);
    apply_now(w, &command);
}

void log_end(struct world *w)
{
    FOR_EACH (e, w->log.items, w->log.count) {
        image_unref(e->img);
        buffer_deinit(&e->group);
    }
    FOR_EACH (what, w->writes.items, w->writes.count) {
        buffer_deinit(&what->command);
        free(what->waits);
    }
    vec_deinit(&w->log);
    vec_deinit(&w->writes);
    metadata_free(w->metadata);
}

void log_submit(struct world *w, struct written what)
{
    /* A node's commands keep the order in which it submitted them. */
    what.at_ms = w->now_ms + 1 + (int64_t)rng_below(&w->rng, 10);
    FOR_EACH (before, w->writes.items, w->writes.count)
        if (before->node == what.node)
            what.at_ms = MAX(what.at_ms, before->at_ms);
    vec_push(&w->writes, what);
}

static void write_due(struct world *w, size_t i)
{
    struct written what = w->writes.items[i];
    vec_remove(&w->writes, i);
    enum error_code err = apply(w, buffer_slice(&what.command));
    struct node *node = &w->nodes[what.node];
    if (node->up && node->life == what.life) {
        node->applied = (int64_t)w->log.count - 1; /* a node applies its write before it answers */
        node_written(w, &what, err);
    } else {
        free(what.waits);
    }
    buffer_deinit(&what.command);
}

void log_step(struct world *w)
{
    for (size_t i = 0; i < w->writes.count;) {
        if (w->writes.items[i].at_ms <= w->now_ms)
            write_due(w, i);
        else
            i++;
    }
    for (int n = 0; n < NODES; n++) {
        struct node *node = &w->nodes[n];
        if (!node->up || w->now_ms < node->applied_ms)
            continue;
        node->applied = (int64_t)w->log.count - 1;
        node->applied_ms = w->now_ms + (int64_t)rng_below(&w->rng, (uint64_t)w->plan.lag_ms);
    }
}

const struct entry *log_known(const struct world *w, int n)
{
    return &w->log.items[w->nodes[n].applied];
}
