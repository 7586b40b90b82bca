/* Which quota applies to a client, and what happens when it is used up. */
#include <stdio.h>

#include "broker/core/quotas/quotas.h"
#include "coord/image/image_internal.h"
#include "coord/image/image_resources.h"
#include "tests/unit/unit.h"

struct kit {
    struct image *img;
    struct arena arena;
    struct quota_client *client;
};

static int kit_init(void **state)
{
    static struct kit kit;
    kit = (struct kit){.img = image_new()};
    arena_init(&kit.arena, 0);
    *state = &kit;
    return 0;
}

static int kit_deinit(void **state)
{
    struct kit *k = *state;
    quota_client_free(k->client);
    image_unref(k->img);
    arena_deinit(&k->arena);
    return 0;
}

/* `entity` as quota_entity_encode() writes it. */
static void set(struct kit *k, const char *entity, const char *key, const char *value)
{
    struct image_config *configs = nullptr;
    int count = 0;
    configs_put(&configs, &count, slice_from_text(key), slice_from_text(value));
    image_put_resource(k->img, RESOURCE_QUOTA, slice_from_text(entity), configs, count);
}

static struct quota_limit limit_of(struct kit *k, const char *client_id, enum quota_kind kind)
{
    return quota_limit_find(&k->client, k->img, SLICE("ANONYMOUS"), slice_from_text(client_id),
                            kind, &k->arena);
}

#define KIT_TEST(name) TEST_WITH(name, kit_init, kit_deinit)

KIT_TEST(without_a_quota_there_is_no_limit)
{
    struct kit *k = *state;
    assert_true(limit_of(k, "web", QUOTA_PRODUCE).rate == 0);
    set(k, "client-id=other", "producer_byte_rate", "5");
    assert_true(limit_of(k, "web", QUOTA_PRODUCE).rate == 0);
    assert_true(quota_limit_find(&k->client, nullptr, SLICE("ANONYMOUS"), SLICE("web"),
                                 QUOTA_PRODUCE, &k->arena)
                    .rate == 0);
}

KIT_TEST(the_most_specific_quota_applies)
{
    struct kit *k = *state;
    static const char *const ENTITIES[] = {
        "client-id=<default>",
        "client-id=web",
        "user=<default>",
        "client-id=<default>,user=<default>",
        "client-id=web,user=<default>",
        "user=ANONYMOUS",
        "client-id=<default>,user=ANONYMOUS",
        "client-id=web,user=ANONYMOUS",
    };
    for (int i = 0; i < (int)ARRAY_COUNT(ENTITIES); i++) {
        char rate[16];
        snprintf(rate, sizeof(rate), "%d", 10 + i);
        set(k, ENTITIES[i], "producer_byte_rate", rate);
        assert_int_equal((int)limit_of(k, "web", QUOTA_PRODUCE).rate, 10 + i);
        assert_true(limit_of(k, "web", QUOTA_FETCH).rate == 0);
    }
}

KIT_TEST(each_client_has_its_own_share_of_a_default)
{
    struct kit *k = *state;
    set(k, "client-id=<default>", "consumer_byte_rate", "7");
    struct slice web = limit_of(k, "web", QUOTA_FETCH).who;
    struct slice app = limit_of(k, "app", QUOTA_FETCH).who;
    assert_true(slice_equals_text(web, "client-id=web"));
    assert_true(slice_equals_text(app, "client-id=app"));
}

KIT_TEST(a_quota_of_a_user_is_for_this_user_alone)
{
    struct kit *k = *state;
    set(k, "user=alice", "producer_byte_rate", "5");
    assert_true(limit_of(k, "web", QUOTA_PRODUCE).rate == 0);
    struct quota_limit of_alice = quota_limit_find(&k->client, k->img, SLICE("alice"), SLICE("web"),
                                                   QUOTA_PRODUCE, &k->arena);
    assert_int_equal((int)of_alice.rate, 5);
    assert_true(slice_equals_text(of_alice.who, "user=alice"));
}

KIT_TEST(a_strict_client_is_refused_and_an_older_one_has_to_wait)
{
    struct kit *k = *state;
    struct quotas *qs = quotas_new();
    int32_t strict_ms, older_ms;
    set(k, "client-id=web", "controller_mutation_rate", "1");
    struct quota_limit limit = limit_of(k, "web", QUOTA_MUTATION);
    /* One request may exceed the quota by any amount. Later requests have to wait for it. */
    assert_int_equal(quotas_mutate(qs, &limit, 1000, true, &strict_ms), ERR_NONE);
    assert_int_equal(strict_ms, 0);
    assert_int_equal(quotas_mutate(qs, &limit, 1, true, &strict_ms), ERR_THROTTLING_QUOTA_EXCEEDED);
    assert_true(strict_ms > 0);
    assert_int_equal(quotas_mutate(qs, &limit, 1, false, &older_ms), ERR_NONE);
    assert_true(older_ms > 0);
    quotas_free(qs);
}
