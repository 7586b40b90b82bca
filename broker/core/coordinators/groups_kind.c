/*
 * What all kinds of groups have in common. A group starts as a classic one. While it has no
 * members, the first member that joins decides its protocol. With members it can change its
 * protocol by group_upgrade() and group_downgrade().
 */
#include <stdlib.h>
#include <strings.h>

#include "broker/core/access/acl/authorizer.h"
#include "broker/core/config/config_access.h"
#include "broker/core/config/config_groups.h"
#include "broker/core/coordinators/group_kind.h"
#include "coord/image/image_access.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"

constexpr int PARTS_MEMBERS_MIN = 16; /* a smaller group is cheaper to write in one piece */

struct hosted_group *group_new(struct groups *gs)
{
    const struct config *c = gs->parts.config;
    struct group_config config = {
        .initial_delay_ms = (int32_t)config_number(c, CONFIG_GROUP_DELAY_MS),
        .session_min_ms = (int32_t)config_number(c, CONFIG_GROUP_SESSION_MIN_MS),
        .session_max_ms = (int32_t)config_number(c, CONFIG_GROUP_SESSION_MAX_MS),
        .size_max = (int32_t)config_number(c, CONFIG_GROUP_SIZE_MAX),
    };
    struct hosted_group *g = mem_zalloc(sizeof(*g));
    group_classic_init(&g->classic, &config);
    g->since_ms = self_stamp_ms(gs->parts.self);
    g->due_ms = GROUP_NEVER;
    return g;
}

static void consumer_free(struct hosted_group *g)
{
    if (g->consumer != nullptr)
        group_consumer_deinit(g->consumer);
    free(g->consumer);
    g->consumer = nullptr;
}

void group_free(struct hosted_group *g)
{
    if (g == nullptr)
        return;
    consumer_free(g);
    group_kind_free(g);
    group_classic_deinit(&g->classic);
    charge_end(&g->charge);
    free(g);
}

void group_reset(struct groups *gs, struct hosted_group *g)
{
    struct group_config config = g->classic.config;
    uint64_t writes = g->consumer ? g->consumer->writes : g->classic.writes;
    uint64_t ended = g->consumer ? g->consumer->writes_ended : g->classic.writes_ended;
    consumer_free(g);
    group_kind_free(g);
    group_classic_deinit(&g->classic);
    group_classic_init(&g->classic, &config);
    g->classic.writes = writes; /* earlier writes may still be under way */
    g->classic.writes_ended = ended;
    g->since_ms = self_stamp_ms(gs->parts.self);
}

/* --- Settings --- */

static int32_t setting(struct groups *gs, struct slice id, const struct image *img,
                       const char *name)
{
    return (int32_t)config_group_number(gs->parts.config, img, id, name);
}

void group_configure(struct groups *gs, struct slice id, struct hosted_group *g,
                     const struct image *img)
{
    struct consumer_config *config = &g->consumer->config;
    config->session_ms = setting(gs, id, img, "consumer.session.timeout.ms");
    config->heartbeat_ms = setting(gs, id, img, "consumer.heartbeat.interval.ms");
    config->assignment_interval_ms = setting(gs, id, img, "consumer.assignment.interval.ms");
    config->classic_session_min_ms = g->classic.config.session_min_ms;
    config->classic_session_max_ms = g->classic.config.session_max_ms;
    config->size_max = (int32_t)config_number(gs->parts.config, CONFIG_CONSUMER_SIZE_MAX);
}

static struct slice first_assignor(const struct groups *gs)
{
    const char *names = config_text(gs->parts.config, CONFIG_CONSUMER_ASSIGNORS);
    return slice_of(names, strcspn(names, ","));
}

/* Makes a new group without members. */
static struct group_consumer *consumer_new(struct groups *gs)
{
    struct consumer_config config = {.assignor = first_assignor(gs)};
    struct group_consumer *consumer = mem_zalloc(sizeof(*consumer));
    group_consumer_init(consumer, &config);
    return consumer;
}

static void classic_clear(struct hosted_group *g)
{
    struct group_config config = g->classic.config;
    group_classic_deinit(&g->classic);
    group_classic_init(&g->classic, &config);
}

/* --- Events --- */

/* `host` has the form "/127.0.0.1". */
static int32_t show(const struct image *img, bool open, struct slice principal, struct slice host,
                    struct slice *topics, int32_t count)
{
    struct access_rules rules = {.open = open};
    struct access_client client = access_client_read(principal);
    int32_t shown = 0;
    rules.acls = image_acls(img, &rules.count);
    if (host.size > 0)
        client.address = access_address_parse(slice_of(host.data + 1, host.size - 1));
    for (int32_t i = 0; i < count; i++)
        if ((access_decide(&rules, &client, ACL_TOPIC, topics[i]) & ACCESS(ACL_DESCRIBE)) != 0)
            topics[shown++] = topics[i];
    return shown;
}

static int32_t shown_by_acls(const struct image *img, struct slice principal, struct slice host,
                             struct slice *topics, int32_t count)
{
    return show(img, false, principal, host, topics, count);
}

/* The same with allow.everyone.if.no.acl.found. */
static int32_t shown_if_open(const struct image *img, struct slice principal, struct slice host,
                             struct slice *topics, int32_t count)
{
    return show(img, true, principal, host, topics, count);
}

static consumer_shown *shown_of(const struct config *config)
{
    if (config_text(config, CONFIG_AUTHORIZER) == nullptr)
        return nullptr;
    return config_number(config, CONFIG_OPEN_WITHOUT_ACL) != 0 ? shown_if_open : shown_by_acls;
}

struct consumer_event group_event(struct groups *gs)
{
    struct image *img = quorum_image(gs->parts.quorum);
    CHECK(img != nullptr); /* there is an image, because the group's slot was found in one */
    return (struct consumer_event){
        .img = img, .now_ms = clock_monotonic_ms(), .shown = shown_of(gs->parts.config)};
}

void group_event_end(struct consumer_event *event)
{
    image_unref((struct image *)event->img);
    event->img = nullptr;
}

/* --- Changing the protocol --- */

void group_turn_consumer(struct groups *gs, struct slice id, struct hosted_group *g,
                         const struct image *img)
{
    CHECK(group_is_empty(g));
    g->consumer = consumer_new(gs);
    group_configure(gs, id, g, img);
    g->consumer->writes = g->classic.writes;
    g->consumer->writes_ended = g->classic.writes_ended;
    classic_clear(g);
}

static bool policy_allows(const struct groups *gs, const char *direction)
{
    const char *policy = config_text(gs->parts.config, CONFIG_CONSUMER_MIGRATION);
    return strcasecmp(policy, "bidirectional") == 0 || strcasecmp(policy, direction) == 0;
}

bool group_upgrade(struct groups *gs, struct slice id, struct hosted_group *g,
                   const struct consumer_event *event, struct group_effects *fx)
{
    if (!policy_allows(gs, "upgrade") ||
        g->classic.members_count > config_number(gs->parts.config, CONFIG_CONSUMER_SIZE_MAX))
        return false;
    struct group_consumer *consumer = consumer_new(gs);
    if (group_consumer_from_classic(consumer, &g->classic, event, fx) < 0) {
        LOG_WARN("cannot move a group to the consumer protocol, its members are no plain consumers",
                 "group=" SLICE_FMT " protocol=" SLICE_FMT, SLICE_ARG(id),
                 SLICE_ARG(g->classic.protocol_name));
        group_consumer_deinit(consumer);
        free(consumer);
        return false;
    }
    LOG_INFO("a group moves to the consumer protocol", "group=" SLICE_FMT " members=%d epoch=%d",
             SLICE_ARG(id), consumer->members_count, consumer->epoch);
    g->consumer = consumer;
    group_configure(gs, id, g, event->img);
    classic_clear(g);
    return true;
}

void group_downgrade(struct groups *gs, struct slice id, struct hosted_group *g,
                     const struct consumer_event *event, struct group_effects *fx)
{
    struct group_consumer *consumer = g->consumer;
    if (consumer == nullptr || !group_consumer_is_classic_only(consumer) ||
        !group_consumer_shares_generation(consumer) || !policy_allows(gs, "downgrade") ||
        consumer->members_count > config_number(gs->parts.config, CONFIG_GROUP_SIZE_MAX))
        return;
    LOG_INFO("a group moves to the classic protocol", "group=" SLICE_FMT " members=%d epoch=%d",
             SLICE_ARG(id), consumer->members_count, consumer->epoch);
    group_consumer_to_classic(consumer, &g->classic, event, fx);
    consumer_free(g);
}

/* --- The database's form --- */

bool group_decode(struct groups *gs, struct slice id, struct slice blob, struct hosted_group *g)
{
    if (group_kind_of(blob) != nullptr)
        return group_kind_decode(gs, id, blob, g);
    if (!group_consumer_is_blob(blob))
        return group_classic_decode(&g->classic, blob, clock_monotonic_ms(), &g->since_ms) == 0;
    struct consumer_event event = group_event(gs);
    g->consumer = consumer_new(gs);
    group_configure(gs, id, g, event.img);
    group_event_end(&event);
    if (group_consumer_decode(g->consumer, blob, clock_monotonic_ms(), &g->since_ms) == 0)
        return true;
    group_reset(gs, g);
    return false;
}

int groups_stored_members(struct groups *gs, struct slice id)
{
    struct slice blob;
    struct arena arena;
    int count = 0;
    arena_init(&arena, 0);
    if (quorum_read_group(gs->parts.quorum, id, &arena, &blob) == 0 && !slice_is_null(blob)) {
        struct hosted_group *g = group_new(gs);
        if (group_decode(gs, id, blob, g))
            count = group_members_count(g);
        group_free(g);
    }
    arena_deinit(&arena);
    return count;
}

static bool parts_encode(struct hosted_group *g, struct put_group to, struct buffer *command)
{
    struct put_group_parts c = {.slot = to.slot, .slot_epoch = to.slot_epoch, .group = to.group};
    struct arena arena;
    arena_init(&arena, 0);
    bool in_parts =
        group_consumer_encode_parts(g->consumer, g->since_ms, PARTS_MEMBERS_MIN, &arena, &c);
    if (in_parts)
        command_encode_put_group_parts(command, &c);
    arena_deinit(&arena);
    return in_parts;
}

void group_encode(struct hosted_group *g, struct put_group to, struct buffer *command)
{
    struct buffer blob = {0};
    if (g->consumer != nullptr && parts_encode(g, to, command))
        return;
    if (g->kind != nullptr)
        g->kind->encode(g->state, g->since_ms, &blob);
    else if (g->consumer != nullptr)
        group_consumer_encode(g->consumer, g->since_ms, &blob);
    else
        group_classic_encode(&g->classic, g->since_ms, &blob);
    to.value = buffer_slice(&blob);
    command_encode_put_group(command, &to);
    buffer_deinit(&blob);
}

/* --- Questions --- */

bool group_is_idle(const struct hosted_group *g)
{
    if (g->kind != nullptr)
        return group_is_empty(g) && !g->unwritten && group_classic_is_idle(&g->classic);
    return g->consumer ? group_consumer_is_idle(g->consumer) : group_classic_is_idle(&g->classic);
}

bool group_is_empty(const struct hosted_group *g)
{
    if (g->kind != nullptr)
        return g->kind->members(g->state) == 0;
    return g->consumer ? g->consumer->members_count == 0 : g->classic.state == GROUP_EMPTY;
}

int32_t group_members_count(const struct hosted_group *g)
{
    if (g->kind != nullptr)
        return g->kind->members(g->state);
    return g->consumer ? g->consumer->members_count : g->classic.members_count;
}

bool group_commits_offsets(const struct hosted_group *g)
{
    return g->kind == nullptr || g->kind->check_commit != nullptr;
}

bool group_subscribes(const struct hosted_group *g, struct slice topic)
{
    if (g->kind != nullptr)
        return g->kind->subscribes != nullptr && g->kind->subscribes(g->state, topic);
    return g->consumer ? group_consumer_subscribes(g->consumer, topic)
                       : group_classic_subscribes(&g->classic, topic);
}

int64_t group_deadline(const struct hosted_group *g)
{
    if (g->kind != nullptr)
        return g->kind->deadline(g->state);
    return g->consumer ? group_consumer_deadline(g->consumer) : group_classic_deadline(&g->classic);
}

/* --- Time --- */

static void consumer_tick(struct groups *gs, struct slice id, struct hosted_group *g,
                          int64_t now_ms, struct group_effects *fx)
{
    struct consumer_event event = group_event(gs);
    event.now_ms = now_ms;
    group_configure(gs, id, g, event.img);
    int out = group_consumer_tick(g->consumer, &event, fx);
    if (out > 0)
        LOG_INFO("members of a group went silent or did not give partitions up",
                 "group=" SLICE_FMT " members=%d out=%d epoch=%d", SLICE_ARG(id),
                 g->consumer->members_count, out, g->consumer->epoch);
    group_downgrade(gs, id, g, &event, fx);
    group_event_end(&event);
}

void group_tick(struct groups *gs, struct slice id, struct hosted_group *g, int64_t now_ms,
                struct group_effects *fx)
{
    if (g->consumer != nullptr) {
        consumer_tick(gs, id, g, now_ms, fx);
        return;
    }
    int32_t members = g->classic.members_count;
    group_classic_tick(&g->classic, now_ms, fx);
    if (g->classic.members_count < members)
        LOG_INFO("members of a group did not come or went silent",
                 "group=" SLICE_FMT " members=%d before=%d generation=%d state=%s", SLICE_ARG(id),
                 g->classic.members_count, members, g->classic.generation,
                 group_state_name(g->classic.state));
}

void group_postpone(struct hosted_group *g, struct group_break b)
{
    if (g->kind != nullptr)
        g->kind->postpone(g->state, b);
    else if (g->consumer != nullptr)
        group_consumer_postpone(g->consumer, b);
    else
        group_classic_postpone(&g->classic, b);
}

void group_each_session(struct hosted_group *g, group_session_found *found, void *arg)
{
    if (g->kind != nullptr)
        g->kind->each_session(g->state, found, arg);
    else if (g->consumer != nullptr)
        LIST_FOR_EACH (m, &g->consumer->members, struct consumer_member, link)
            found(arg, m->id, &m->session_deadline_ms);
    else
        LIST_FOR_EACH (m, &g->classic.members, struct group_member, link)
            if (m->is_new || (m->join_token == nullptr && m->sync_token == nullptr))
                found(arg, m->id, &m->deadline_ms);
}

void group_abandon(struct hosted_group *g, enum error_code err, struct group_effects *fx)
{
    if (g->kind != nullptr)
        group_kind_abandon(g, err, fx);
    else if (g->consumer != nullptr)
        group_consumer_abandon(g->consumer, err, fx);
    else
        group_classic_abandon(&g->classic, err, fx);
}
