/* Submits commands on every node, and checks what their answers promise. */
#include <stdio.h>
#include <stdlib.h>

#include "coord/metadata/voters.h"
#include "tests/sim/quorum/world.h"

constexpr int WAITING_MAX = 6;

struct request {
    struct member *m;
    int64_t life;
    enum command_kind kind;
    int64_t offset;
    int group;
    int64_t id_before; /* the largest acknowledged producer id when this was submitted */
    int64_t sent_ms;
};

static int64_t largest_id(void)
{
    int64_t largest = -1;
    FOR_EACH (id, world->ids.items, world->ids.count)
        largest = MAX(largest, *id);
    return largest;
}

/* A block is given out once, and later requests get later ones. */
static void ids_given(const struct request *r, int64_t id)
{
    FOR_EACH (known, world->ids.items, world->ids.count)
        if (*known == id)
            fail("producer ids %lld were given twice", (long long)id);
    if (id <= r->id_before)
        fail("producer ids %lld were given after %lld", (long long)id, (long long)r->id_before);
    vec_push(&world->ids, id);
}

/* There are as many groups as nodes. A group's coordinator commits its offsets. */
static void group_name(int group, char name[8])
{
    snprintf(name, 8, "g%d", group);
}

/* An acknowledged offset must be in this node's database. */
static void offset_committed(const struct request *r)
{
    char group[8];
    struct arena arena;
    struct committed_offset found;
    group_name(r->group, group);
    arena_init(&arena, 0);
    CHECK(quorum_read_offset(r->m->q, slice_from_text(group), SLICE("t"), 0, &arena, &found) == 0);
    if (found.offset < r->offset)
        fail("node %d: offset %lld was committed, the database has %lld", r->m->id,
             (long long)r->offset, (long long)found.offset);
    arena_deinit(&arena);
}

static void done(void *arg, enum error_code err, struct slice value)
{
    struct request r = *(struct request *)arg;
    free(arg);
    if (r.m->dying)
        return;
    r.m->waiting--;
    if (err == ERR_REQUEST_TIMED_OUT) {
        world->seen.unknown++;
        return;
    }
    if (err != ERR_NONE) {
        world->seen.refused++;
        if (err == ERR_INVALID_REQUEST || err == ERR_UNKNOWN_SERVER_ERROR)
            fail("node %d: %s is refused with %s", r.m->id, command_name(r.kind), error_name(err));
        return;
    }
    world->seen.acked++;
    r.m->acked_ms = world->now_ms;
    if (r.kind == COMMAND_REGISTER_BROKER)
        r.m->broker_epoch = command_value_int64(value);
    else if (r.kind == COMMAND_ALLOCATE_PRODUCER_IDS)
        ids_given(&r, command_value_int64(value));
    else if (r.kind == COMMAND_COMMIT_OFFSETS)
        offset_committed(&r);
}

static void submit(struct member *m, enum command_kind kind, struct buffer *command, int group,
                   int64_t offset)
{
    struct request *r = mem_zalloc(sizeof(*r));
    *r = (struct request){.m = m,
                          .life = m->life,
                          .kind = kind,
                          .group = group,
                          .offset = offset,
                          .id_before = largest_id(),
                          .sent_ms = world->now_ms};
    m->waiting++;
    quorum_submit_in_term(m->q, 0, buffer_slice(command), COMMAND_TIMEOUT_MS, done, r);
    buffer_deinit(command);
}

static void submit_change(struct member *m, enum command_kind kind)
{
    struct buffer command = {0};
    struct broker_change c = {m->id, -1};
    if (kind == COMMAND_FENCE_BROKER)
        command_encode_fence_broker(&command, &c);
    else
        command_encode_unfence_broker(&command, &c);
    submit(m, kind, &command, 0, 0);
}

/* Only the first such command succeeds. */
static void create_topic(struct member *m)
{
    struct buffer command = {0};
    struct create_topic t = {
        .name = SLICE("t"), .topic_id = {{9}}, .partitions = 1, .replication_factor = 1};
    command_encode_create_topic(&command, &t);
    submit(m, COMMAND_CREATE_TOPIC, &command, 0, 0);
}

static void register_broker(struct member *m)
{
    struct buffer command = {0};
    struct image_endpoint endpoint = {SLICE("PLAINTEXT"), SLICE("host"), 9092, 0};
    struct image *img = quorum_image(m->q);
    const struct image_broker *former = img != nullptr ? image_find_broker(img, m->id) : nullptr;
    struct register_broker c = {.node_id = m->id,
                                .incarnation = m->q->options.incarnation,
                                .clean_epoch = -1,
                                .level = LEVEL_NOW,
                                .former_epoch = former != nullptr ? former->epoch : 0,
                                .rack = SLICE_NULL,
                                .endpoints = &endpoint,
                                .endpoints_count = 1};
    submit_change(m, COMMAND_FENCE_BROKER); /* the former process, if there was one */
    command_encode_register_broker(&command, &c);
    submit(m, COMMAND_REGISTER_BROKER, &command, 0, 0);
    submit_change(m, COMMAND_UNFENCE_BROKER);
    if (img == nullptr || image_find_topic(img, SLICE("t")) == nullptr)
        create_topic(m);
    image_unref(img);
}

static void commit_offset(struct member *m)
{
    char group[8];
    int number = (int)rng_below(&world->load, (uint64_t)world->plan.members);
    group_name(number, group);
    struct image *img = quorum_image(m->q);
    int32_t slot = image_slot_of(slice_from_text(group));
    if (img != nullptr && img->slots[slot].node_id == m->id &&
        image_find_topic(img, SLICE("t")) != nullptr) {
        struct buffer command = {0};
        struct command_offset offset = {.topic = SLICE("t"),
                                        .offset = ++world->offset,
                                        .leader_epoch = -1,
                                        .commit_time_ms = world->now_ms,
                                        .expire_time_ms = -1};
        struct commit_offsets c = {slot, img->slots[slot].epoch, slice_from_text(group), &offset,
                                   1};
        command_encode_commit_offsets(&command, &c);
        submit(m, COMMAND_COMMIT_OFFSETS, &command, number, offset.offset);
    }
    image_unref(img);
}

void load_want_voters(struct member *m, int count)
{
    char text[2] = {(char)('0' + count)};
    struct command_config_op ops[] = {{VOTERS_COUNT, CONFIG_SET, slice_from_text(text)},
                                      {VOTERS_CHOSEN, CONFIG_SET, SLICE("true")}};
    struct alter_configs c = {.topic = SLICE_NULL, .ops = ops, .ops_count = 2};
    struct buffer command = {0};
    command_encode_alter_configs(&command, &c);
    running = m;
    submit(m, COMMAND_ALTER_CONFIGS, &command, 0, 0);
    running = nullptr;
}

void load_step(void)
{
    FOR_EACH (m, world->members, world->plan.members) {
        if (!m->up || m->paused || m->q->stopping || m->waiting >= WAITING_MAX)
            continue;
        running = m;
        uint64_t what = rng_below(&world->load, 12);
        if (m->broker_epoch < 0 && m->waiting == 0) {
            register_broker(m);
        } else if (what == 0) {
            struct buffer command = {0};
            command_encode_allocate_producer_ids(&command, &(struct allocate_producer_ids){m->id});
            submit(m, COMMAND_ALLOCATE_PRODUCER_IDS, &command, 0, 0);
        } else if (what <= 3) {
            commit_offset(m);
        } else if (what <= 5 && access_is_planned(world->seed)) {
            access_step(m);
        }
        running = nullptr;
    }
}
