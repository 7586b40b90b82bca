/* Finds the quota that applies to a client. The most specific one wins. */
#include <stdlib.h>

#include "broker/core/quotas/quota_entity.h"
#include "broker/core/quotas/quotas.h"
#include "coord/image/image_resources.h"
#include "proto/base/buffer.h"

static const char *const KEYS[QUOTA_KINDS_COUNT] = {
    [QUOTA_PRODUCE] = "producer_byte_rate",          [QUOTA_FETCH] = "consumer_byte_rate",
    [QUOTA_REQUEST] = "request_percentage",          [QUOTA_MUTATION] = "controller_mutation_rate",
    [QUOTA_CONNECTION] = "connection_creation_rate",
};

/* The quotas of a connection's client, and the settings they come from. */
struct quota_client {
    struct image_resources *resources; /* counted, so that its address stays unique */
    struct buffer user;
    struct buffer client_id;
    struct {
        double rate;
        struct buffer who;
    } limits[QUOTA_CONNECTION];
};

const char *quota_key(enum quota_kind kind)
{
    return KEYS[kind];
}

void quota_client_free(struct quota_client *c)
{
    if (c == nullptr)
        return;
    image_resources_unref(c->resources);
    buffer_deinit(&c->user);
    buffer_deinit(&c->client_id);
    for (size_t i = 0; i < ARRAY_COUNT(c->limits); i++)
        buffer_deinit(&c->limits[i].who);
    free(c);
}

static bool any_quota(const struct image *img)
{
    const struct image_resources *rs = img != nullptr ? img->resources : nullptr;
    for (int i = rs != nullptr ? rs->count - 1 : -1; i >= 0 && rs->items[i].kind >= RESOURCE_QUOTA;
         i--)
        if (rs->items[i].kind == RESOURCE_QUOTA)
            return true;
    return false;
}

static struct slice entity_name(struct arena *arena, const struct slice *client_id,
                                const struct slice *user)
{
    struct quota_entity e = {0};
    struct reason reason;
    if (client_id != nullptr && quota_entity_add(&e, SLICE("client-id"), *client_id, &reason) != 0)
        return SLICE_NULL;
    if (user != nullptr && quota_entity_add(&e, SLICE("user"), *user, &reason) != 0)
        return SLICE_NULL;
    return quota_entity_encode(&e, arena);
}

static double rate_of(const struct image *img, struct slice entity, enum quota_kind kind)
{
    if (slice_is_null(entity))
        return 0;
    return quota_value_parse(
        image_resource_config(img, RESOURCE_QUOTA, entity, slice_from_text(KEYS[kind])));
}

/* Finds the most specific quota. Users come before client ids. A default is not shared: each user
 * or client id that it applies to has its own count. */
static double search(const struct image *img, struct slice user, struct slice client,
                     enum quota_kind kind, struct arena *arena, struct slice *who)
{
    const struct slice any = SLICE_NULL;
    bool named = !slice_is_null(client) && client.size > 0;
    const struct {
        const struct slice *client_id, *user;
    } order[] = {{&client, &user}, {&any, &user},   {nullptr, &user},   {&client, &any},
                 {&any, &any},     {nullptr, &any}, {&client, nullptr}, {&any, nullptr}};
    for (size_t i = 0; i < ARRAY_COUNT(order); i++) {
        if (order[i].client_id == &client && !named)
            continue;
        double rate = rate_of(img, entity_name(arena, order[i].client_id, order[i].user), kind);
        const struct slice *each = named ? &client : &any;
        *who = entity_name(arena, order[i].client_id != nullptr ? each : nullptr,
                           order[i].user != nullptr ? &user : nullptr);
        if (rate > 0)
            return rate;
    }
    return 0;
}

static struct quota_client *client_new_of(const struct image *img, struct slice user,
                                          struct slice client_id, struct arena *arena)
{
    struct quota_client *c = mem_zalloc(sizeof(*c));
    c->resources = image_resources_ref(img->resources);
    buffer_append_slice(&c->user, user);
    buffer_append_slice(&c->client_id, client_id);
    for (size_t i = 0; i < ARRAY_COUNT(c->limits); i++) {
        struct slice who = SLICE_NULL;
        c->limits[i].rate = search(img, user, client_id, (enum quota_kind)i, arena, &who);
        buffer_append_slice(&c->limits[i].who, who);
    }
    return c;
}

struct quota_limit quota_limit_find(struct quota_client **client, const struct image *img,
                                    struct slice user, struct slice client_id, enum quota_kind kind,
                                    struct arena *arena)
{
    struct quota_limit limit = {.kind = kind};
    struct quota_client *c = *client;
    if (!any_quota(img))
        return limit;
    if (c == nullptr || c->resources != img->resources ||
        !slice_equal(buffer_slice(&c->user), user) ||
        !slice_equal(buffer_slice(&c->client_id), client_id)) {
        quota_client_free(c);
        c = *client = client_new_of(img, user, client_id, arena);
    }
    limit.rate = c->limits[kind].rate;
    if (limit.rate > 0)
        limit.who = arena_copy(arena, buffer_slice(&c->limits[kind].who));
    return limit;
}

struct quota_limit quota_limit_find_address(const struct image *img, struct slice address,
                                            struct arena *arena)
{
    struct quota_limit limit = {.kind = QUOTA_CONNECTION};
    const struct slice order[] = {address, SLICE_NULL};
    for (size_t i = 0; any_quota(img) && limit.rate <= 0 && i < ARRAY_COUNT(order); i++) {
        struct quota_entity e = {0}, own = {0};
        struct reason reason;
        if (quota_entity_add(&e, SLICE("ip"), order[i], &reason) != ERR_NONE ||
            quota_entity_add(&own, SLICE("ip"), address, &reason) != ERR_NONE)
            return limit;
        limit.rate = rate_of(img, quota_entity_encode(&e, arena), QUOTA_CONNECTION);
        limit.who = quota_entity_encode(&own, arena);
    }
    return limit;
}
