/*
 * One group on one node, as in broker/core/coordinators/groups.c. The node serves the group once
 * all running nodes know that it is the coordinator. It writes the group's state before it answers,
 * and reloads the state after a failed write. It refuses to fetch offsets while a commit is in
 * flight.
 */
#include <stdlib.h>

#include "tests/sim/groups/world.h"

static struct consumer_config config_of(void)
{
    return (struct consumer_config){.session_ms = SESSION_MS,
                                    .heartbeat_ms = HEARTBEAT_MS,
                                    .size_max = 100,
                                    .assignor = SLICE("uniform")};
}

static void answer(struct world *w, struct letter *l, enum error_code err)
{
    l->answer = true;
    l->err = err;
    letter_send(w, l);
}

/* --- Effects of an event --- */

static void effects(struct world *w, int n, struct group_effects *fx)
{
    struct node *node = &w->nodes[n];
    if (fx->persist_number != 0) {
        struct written what = {.node = n,
                               .life = node->life,
                               .slot_epoch = node->slot_epoch,
                               .number = fx->persist_number};
        struct buffer blob = {0};
        if (w->plan.classic)
            group_classic_encode(&node->classic, w->now_ms, &blob);
        else
            group_consumer_encode(&node->g, w->now_ms, &blob);
        struct put_group c = {image_slot_of(SLICE(GROUP)), node->slot_epoch, SLICE(GROUP),
                              buffer_slice(&blob)};
        command_encode_put_group(&what.command, &c);
        buffer_deinit(&blob);
        log_submit(w, what);
    }
    FOR_EACH (r, fx->replies.items, fx->replies.count) {
        struct letter *l = r->token;
        if (w->plan.classic) {
            classic_reply(l, r);
            answer(w, l, r->err);
            continue;
        }
        l->epoch = r->beat.epoch;
        l->told = r->beat.has_assignment;
        l->owned = 0;
        for (size_t i = 0; i < r->beat.partitions_count; i++)
            l->owned |= 1U << r->beat.partitions[i].index;
        answer(w, l, r->err);
    }
    group_effects_deinit(fx);
}

static void forget(struct world *w, int n, enum error_code err)
{
    struct node *node = &w->nodes[n];
    struct group_effects fx;
    if (!node->loaded)
        return;
    group_effects_init(&fx);
    if (w->plan.classic)
        group_classic_abandon(&node->classic, err, &fx);
    else
        group_consumer_abandon(&node->g, err, &fx);
    effects(w, n, &fx);
    if (w->plan.classic)
        group_classic_deinit(&node->classic);
    else
        group_consumer_deinit(&node->g);
    node->loaded = false;
}

static void load(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    struct consumer_config config = config_of();
    struct slice blob = buffer_slice(&log_known(w, n)->group);
    struct group_config classic = classic_config();
    int64_t time_ms;
    if (w->plan.classic)
        group_classic_init(&node->classic, &classic);
    else
        group_consumer_init(&node->g, &config);
    node->loaded = true;
    if (blob.size > 0 &&
        (w->plan.classic ? group_classic_decode(&node->classic, blob, w->now_ms, &time_ms)
                         : group_consumer_decode(&node->g, blob, w->now_ms, &time_ms)) != 0)
        fail(w, "node %d cannot read the group's state", n);
}

/* --- Which node coordinates the group --- */

static bool all_heard(const struct world *w, int64_t index)
{
    for (int n = 0; n < NODES; n++)
        if (w->nodes[n].up && w->nodes[n].applied < index)
            return false;
    return true;
}

static void follow(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    const struct image_slot *slot = &log_known(w, n)->img->slots[image_slot_of(SLICE(GROUP))];
    if (slot->epoch > node->slot_epoch) {
        forget(w, n, ERR_NOT_COORDINATOR);
        node->slot_epoch = slot->epoch;
        node->ours = slot->node_id == n;
        node->settled = false;
        node->moved_index = node->applied;
        w->seen.moves += node->ours;
    }
    node->settled = node->settled || (node->ours && all_heard(w, node->moved_index));
    if (node->ours && node->settled && !node->loaded)
        load(w, n);
}

void node_step(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    follow(w, n);
    if (!node->loaded || (w->plan.classic ? group_classic_deadline(&node->classic)
                                          : group_consumer_deadline(&node->g)) > w->now_ms)
        return;
    struct consumer_event event = {.img = log_known(w, n)->img, .now_ms = w->now_ms};
    struct group_effects fx;
    group_effects_init(&fx);
    if (w->plan.classic)
        group_classic_tick(&node->classic, w->now_ms, &fx);
    else
        w->seen.fenced += group_consumer_tick(&node->g, &event, &fx);
    effects(w, n, &fx);
}

void node_die(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    trace(w, "node %d dies", n);
    node->up = false;
    forget(w, n, ERR_NOT_COORDINATOR);
    node->start_ms = w->now_ms + 50 + (int64_t)rng_below(&w->rng, 1500);
    node->slot_epoch = -1;
    node->ours = false;
    node->committing = 0;
    w->seen.crashes++;
}

void node_written(struct world *w, const struct written *what, enum error_code err)
{
    struct node *node = &w->nodes[what->node];
    if (what->waits != nullptr) {
        node->committing--;
        answer(w, what->waits, err);
        return;
    }
    if (!node->loaded || node->slot_epoch != what->slot_epoch)
        return;
    if (err != ERR_NONE) {
        forget(w, what->node, ERR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    struct group_effects fx;
    group_effects_init(&fx);
    if (w->plan.classic)
        group_classic_persisted(&node->classic, what->number, err, w->now_ms, &fx);
    else
        group_consumer_persisted(&node->g, what->number, &fx);
    effects(w, what->node, &fx);
}

/* --- Requests --- */

static void heartbeat(struct world *w, struct letter *l)
{
    struct node *node = &w->nodes[l->node];
    struct slice topic = SLICE(TOPIC);
    struct partition_set owned = {0};
    for (int p = 0; p < PARTITIONS; p++)
        if (l->owned & 1U << p)
            partition_set_push(&owned, topic_of(log_known(w, l->node)->img)->id, p, 0);
    partition_set_sort(&owned);
    struct consumer_heartbeat in = {.token = l,
                                    .member_id = slice_from_text(l->name),
                                    .epoch = l->epoch,
                                    .client_id = SLICE("c"),
                                    .client_host = SLICE("/127.0.0.1"),
                                    .rebalance_timeout_ms = l->whole ? REBALANCE_MS : -1,
                                    .topics = &topic,
                                    .topics_count = l->whole ? 1 : -1,
                                    .owned = owned,
                                    .has_owned = l->epoch >= 0};
    struct consumer_event event = {.img = log_known(w, l->node)->img, .now_ms = w->now_ms};
    struct group_effects fx;
    group_effects_init(&fx);
    group_consumer_heartbeat(&node->g, &in, &event, &fx);
    effects(w, l->node, &fx);
    partition_set_deinit(&owned);
}

static void commit(struct world *w, struct letter *l)
{
    struct node *node = &w->nodes[l->node];
    struct set_partition at = {topic_of(log_known(w, l->node)->img)->id, l->partition, 0};
    struct consumer_commit in = {slice_from_text(l->name), l->epoch, true, &at, 1};
    enum error_code err = w->plan.classic
                              ? group_classic_check_commit(&node->classic, in.member_id, SLICE_NULL,
                                                           l->epoch, w->now_ms)
                              : group_consumer_check_commit(&node->g, &in);
    if (err != ERR_NONE) {
        w->seen.refused++;
        answer(w, l, err);
        return;
    }
    struct written what = {
        .node = l->node, .life = node->life, .slot_epoch = node->slot_epoch, .waits = l};
    struct command_offset offset = {.topic = SLICE(TOPIC),
                                    .partition = l->partition,
                                    .offset = l->offset,
                                    .leader_epoch = -1,
                                    .commit_time_ms = w->now_ms,
                                    .expire_time_ms = -1};
    struct commit_offsets c = {image_slot_of(SLICE(GROUP)), node->slot_epoch, SLICE(GROUP), &offset,
                               1};
    command_encode_commit_offsets(&what.command, &c);
    node->committing++;
    log_submit(w, what);
}

static void fetch(struct world *w, struct letter *l)
{
    struct node *node = &w->nodes[l->node];
    enum error_code err = ERR_NONE;
    if (!w->plan.classic)
        err = group_consumer_check_fetch(&node->g, slice_from_text(l->name), l->epoch);
    if (err == ERR_NONE && node->committing > 0)
        err = ERR_UNSTABLE_OFFSET_COMMIT;
    l->offset = log_known(w, l->node)->offsets[l->partition];
    answer(w, l, err);
}

void node_take(struct world *w, struct letter *l)
{
    struct node *node = &w->nodes[l->node];
    follow(w, l->node);
    if (MUTANT(MUTANT_ANSWER_WHILE_LOADING) && l->kind == LETTER_FETCH && !node->loaded) {
        l->offset = 0;
        answer(w, l, ERR_NONE);
    } else if (!node->ours || !node->loaded) {
        answer(w, l, node->ours ? ERR_COORDINATOR_LOAD_IN_PROGRESS : ERR_NOT_COORDINATOR);
    } else if (w->plan.classic && l->kind != LETTER_COMMIT && l->kind != LETTER_FETCH) {
        struct group_effects fx;
        group_effects_init(&fx);
        bool now = classic_request(w, l, &fx);
        effects(w, l->node, &fx);
        if (now)
            answer(w, l, l->err);
    } else if (l->kind == LETTER_HEARTBEAT) {
        heartbeat(w, l);
    } else if (l->kind == LETTER_COMMIT) {
        commit(w, l);
    } else {
        fetch(w, l);
    }
}
