/*
 * Helpers for tests of groups that use the consumer protocol: topics, a group, members that behave
 * like clients, and checks of which member owns which partition.
 */
#pragma once

#include "tests/unit/coord/metadata/access_kit.h"
#include "tests/unit/coord/metadata/metadata_kit.h"

#include "coord/groups/consumer/group_consumer.h"

constexpr int CK_SESSION_MS = 45000;
constexpr int CK_REBALANCE_MS = 60000;
constexpr int CK_MEMBERS = 16;
constexpr int CK_TOKENS = 8192;

struct ck_answer {
    bool came;
    enum error_code err;
    char member_id[64];
    int32_t epoch;
    bool told;
    struct partition_set assignment;
};

/* A client: the assignment that it received (`told`), and the partitions that it owns (`has`). */
struct ck_member {
    char id[64];
    const char *instance;
    const char *topics; /* "a b" */
    const char *regex;
    const char *assignor;
    const char *rack;
    const char *principal; /* NULL: it may describe every topic */
    const char *host;      /* NULL: "/127.0.0.1" */
    int32_t epoch;
    struct partition_set told;
    struct partition_set has;
    bool keeps; /* the client ignores new assignments */
};

struct consumer_kit {
    struct kit kit;
    struct group_consumer g;
    int64_t now_ms;
    int token;
    uint8_t unique;
    bool writes_held;
    uint64_t held; /* number of the write that is held, 0: none */
    int writes;
    struct map parts; /* as stored in the database: key -> struct command_part */
    struct arena parts_arena;
    struct ck_answer answers[CK_TOKENS];
    struct ck_member members[CK_MEMBERS];
};

static inline struct consumer_kit *ck_new(int32_t brokers)
{
    struct consumer_kit *k = mem_zalloc(sizeof(*k));
    struct consumer_config config = {.session_ms = CK_SESSION_MS,
                                     .heartbeat_ms = 5000,
                                     .size_max = 100,
                                     .assignor = SLICE("uniform")};
    arena_init(&k->parts_arena, 0);
    kit_init(&k->kit);
    kit_brokers(&k->kit, brokers);
    group_consumer_init(&k->g, &config);
    k->now_ms = 1000000;
    return k;
}

static inline void ck_free(struct consumer_kit *k)
{
    group_consumer_deinit(&k->g);
    map_deinit(&k->parts);
    arena_deinit(&k->parts_arena);
    kit_deinit(&k->kit);
    for (int i = 0; i < CK_TOKENS; i++)
        partition_set_deinit(&k->answers[i].assignment);
    for (int i = 0; i < CK_MEMBERS; i++) {
        partition_set_deinit(&k->members[i].told);
        partition_set_deinit(&k->members[i].has);
    }
    free(k);
}

static inline void ck_topic(struct consumer_kit *k, const char *name, int32_t partitions)
{
    assert_int_equal(kit_topic(&k->kit, name, partitions, 1), ERR_NONE);
}

static inline struct uuid ck_topic_id(struct consumer_kit *k, const char *name)
{
    const struct image_topic *t = image_find_topic(kit_image(&k->kit), slice_from_text(name));
    assert_non_null(t);
    return t->id;
}

/* Checks that no partition has two owners, in the group's state or among the clients. */
static inline void ck_check(struct consumer_kit *k)
{
    struct partition_set all = {0}, held = {0};
    CONSUMER_MEMBERS(m, &k->g)
    {
        assert_false(partition_set_intersects(&m->assigned, &m->revoking));
        assert_false(partition_set_intersects(&all, &m->assigned));
        assert_false(partition_set_intersects(&all, &m->revoking));
        partition_set_add(&all, &m->assigned);
        partition_set_add(&all, &m->revoking);
        assert_true(m->epoch <= k->g.assignment_epoch);
    }
    for (int i = 0; i < CK_MEMBERS; i++) {
        assert_false(partition_set_intersects(&held, &k->members[i].has));
        partition_set_add(&held, &k->members[i].has);
    }
    assert_true(k->g.assignment_epoch <= k->g.epoch);
    partition_set_deinit(&all);
    partition_set_deinit(&held);
}

static inline int ck_by_key(const void *a, const void *b)
{
    const struct command_part *x = a, *y = b;
    return slice_compare(x->key, y->key);
}

/* Writes the parts that changed. Together with the earlier parts, they must equal the whole
 * group. */
static inline void ck_write_parts(struct consumer_kit *k)
{
    struct put_group_parts c = {0};
    if (!group_consumer_encode_parts(&k->g, 0, 1, &k->parts_arena, &c))
        return;
    if (c.whole)
        map_deinit(&k->parts);
    FOR_EACH (part, c.parts, c.parts_count)
        map_put(&k->parts, part->key, part);
    VEC(struct command_part) sorted = {0};
    vec_push(&sorted, ((struct command_part){SLICE(""), c.head}));
    MAP_FOR_EACH (entry, &k->parts)
        vec_push(&sorted, *(struct command_part *)entry->value);
    qsort(sorted.items, sorted.count, sizeof(*sorted.items), ck_by_key);
    struct buffer joined = {0}, whole = {0};
    FOR_EACH (part, sorted.items, sorted.count)
        buffer_append_slice(&joined, part->value);
    group_consumer_encode(&k->g, 0, &whole);
    assert_true(slice_equal(buffer_slice(&joined), buffer_slice(&whole)));
    buffer_deinit(&joined);
    buffer_deinit(&whole);
    vec_deinit(&sorted);
}

static inline void ck_persisted(struct consumer_kit *k);

static inline void ck_take(struct consumer_kit *k, struct group_effects *fx)
{
    uint64_t number = fx->persist_number;
    for (size_t i = 0; i < fx->replies.count; i++) {
        const struct group_reply *r = &fx->replies.items[i];
        struct ck_answer *a = &k->answers[(intptr_t)r->token];
        assert_false(a->came); /* exactly one reply for each request */
        a->came = true;
        a->err = r->err;
        a->epoch = r->beat.epoch;
        a->told = r->beat.has_assignment;
        snprintf(a->member_id, sizeof(a->member_id), SLICE_FMT, SLICE_ARG(r->member_id));
        for (size_t p = 0; p < r->beat.partitions_count; p++)
            partition_set_push(&a->assignment, r->beat.partitions[p].topic,
                               r->beat.partitions[p].index, 0);
    }
    group_effects_deinit(fx);
    if (number == 0)
        return;
    assert_int_equal(k->held, 0); /* one write at a time */
    ck_write_parts(k);
    k->held = number;
    k->writes++;
    if (!k->writes_held)
        ck_persisted(k);
}

static inline void ck_persisted(struct consumer_kit *k)
{
    struct group_effects fx;
    uint64_t number = k->held;
    k->held = 0;
    group_effects_init(&fx);
    group_consumer_persisted(&k->g, number, &fx);
    ck_take(k, &fx);
}

static inline int32_t ck_words(const char *text, struct slice *out)
{
    int32_t count = 0;
    while (text != nullptr && *text != '\0') {
        size_t size = strcspn(text, " ");
        out[count++] = slice_of(text, size);
        text += size + (text[size] == ' ');
    }
    return count;
}

/* A client may describe a topic that has an ACL for it and its host. */
static inline int32_t ck_shown(const struct image *img, struct slice principal, struct slice host,
                               struct slice *topics, int32_t count)
{
    int32_t shown = 0;
    for (int32_t i = 0; i < count; i++) {
        struct acl acl = kit_acl("", "");
        acl.name = topics[i];
        acl.principal = principal;
        bool may = image_has_acl(img, &acl);
        acl.host = host;
        if (may || image_has_acl(img, &acl))
            topics[shown++] = topics[i];
    }
    return shown;
}

static inline struct consumer_event ck_event(struct consumer_kit *k)
{
    return (struct consumer_event){kit_image(&k->kit), k->now_ms, ck_shown};
}

/* Sends the heartbeat. Returns a pointer to its answer, which may be filled in later. */
static inline struct ck_answer *ck_send(struct consumer_kit *k, struct consumer_heartbeat *in)
{
    struct consumer_event event = ck_event(k);
    struct group_effects fx;
    assert_true(++k->token < CK_TOKENS);
    in->token = (void *)(intptr_t)k->token;
    in->client_id = SLICE("c");
    if (slice_is_null(in->client_host))
        in->client_host = SLICE("/127.0.0.1");
    in->unique = (struct uuid){{++k->unique}};
    group_effects_init(&fx);
    group_consumer_heartbeat(&k->g, in, &event, &fx);
    ck_take(k, &fx);
    ck_check(k);
    return &k->answers[k->token];
}

/* Applies an answer as a client does: takes the epoch and, unless `keeps` is set, the
 * assignment. */
static inline void ck_obey(struct ck_member *m, const struct ck_answer *a)
{
    if (!a->came || a->err != ERR_NONE)
        return;
    m->epoch = a->epoch;
    if (!a->told)
        return;
    partition_set_copy(&m->told, &a->assignment);
    if (m->keeps)
        return;
    partition_set_copy(&m->has, &m->told);
}

static inline struct ck_answer *ck_join_again(struct consumer_kit *k, int i)
{
    struct ck_member *m = &k->members[i];
    struct slice words[16];
    m->has.count = m->told.count = 0;
    struct consumer_heartbeat in = {.member_id = slice_from_text(m->id),
                                    .instance_id = slice_from_text(m->instance),
                                    .rack = slice_from_text(m->rack),
                                    .principal = slice_from_text(m->principal),
                                    .client_host = slice_from_text(m->host),
                                    .rebalance_timeout_ms = CK_REBALANCE_MS,
                                    .regex = slice_from_text(m->regex),
                                    .assignor = slice_from_text(m->assignor),
                                    .has_owned = true};
    in.topics_count = m->topics != nullptr ? ck_words(m->topics, words) : -1;
    in.topics = words;
    struct ck_answer *a = ck_send(k, &in);
    ck_obey(m, a);
    return a;
}

/* Member i joins. Its id is m<i> unless it already has one. */
static inline struct ck_answer *ck_join(struct consumer_kit *k, int i, const char *topics)
{
    struct ck_member *m = &k->members[i];
    if (m->id[0] == '\0')
        snprintf(m->id, sizeof(m->id), "m%d", i);
    m->topics = topics;
    return ck_join_again(k, i);
}

static inline struct ck_answer *ck_beat(struct consumer_kit *k, int i)
{
    struct ck_member *m = &k->members[i];
    struct consumer_heartbeat in = {.member_id = slice_from_text(m->id),
                                    .instance_id = slice_from_text(m->instance),
                                    .epoch = m->epoch,
                                    .principal = slice_from_text(m->principal),
                                    .client_host = slice_from_text(m->host),
                                    .rebalance_timeout_ms = -1,
                                    .topics_count = -1,
                                    .owned = m->has,
                                    .has_owned = true};
    struct ck_answer *a = ck_send(k, &in);
    ck_obey(m, a);
    return a;
}

static inline struct ck_answer *ck_leave(struct consumer_kit *k, int i, int32_t epoch)
{
    struct ck_member *m = &k->members[i];
    struct consumer_heartbeat in = {.member_id = slice_from_text(m->id),
                                    .instance_id = slice_from_text(m->instance),
                                    .epoch = epoch,
                                    .rebalance_timeout_ms = -1,
                                    .topics_count = -1};
    m->has.count = 0;
    return ck_send(k, &in);
}

/* All members send heartbeats for eight rounds. The group must then be stable. */
static inline void ck_settle(struct consumer_kit *k, int count)
{
    for (int round = 0; round < 8; round++)
        for (int i = 0; i < count; i++)
            if (k->members[i].id[0] != '\0' &&
                group_consumer_find(&k->g, slice_from_text(k->members[i].id)) != nullptr)
                ck_beat(k, i);
    assert_string_equal(group_consumer_state_name(&k->g), "Stable");
}

static inline void ck_pass(struct consumer_kit *k, int64_t ms)
{
    int64_t end_ms = k->now_ms + ms;
    for (;;) {
        int64_t due_ms = group_consumer_deadline(&k->g);
        if (due_ms > end_ms)
            break;
        k->now_ms = MAX(k->now_ms, due_ms);
        struct consumer_event event = ck_event(k);
        struct group_effects fx;
        group_effects_init(&fx);
        group_consumer_tick(&k->g, &event, &fx);
        ck_take(k, &fx);
        assert_true(group_consumer_deadline(&k->g) > k->now_ms); /* or this loop would spin */
    }
    k->now_ms = end_ms;
}
