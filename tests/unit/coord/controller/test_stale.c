/* The fence of a broker that sends heartbeats, but applies no metadata. */
#include "tests/unit/coord/controller/controller_kit.h"

constexpr int STALE = 3;
constexpr int STEP_MS = 100;

struct cluster {
    struct bench b;
    bool stands_still; /* the metadata of STALE does */
    bool loses_fences;
    int fences;           /* that were proposed */
    int64_t lease_end_ms; /* of STALE, even if it misses each answer that ends its lease */
};

static void report(struct cluster *c, int32_t id)
{
    struct bench *b = &c->b;
    struct image_endpoint endpoint;
    struct controller_hello h = hello_of(id, 1, 10 + (uint64_t)id, &endpoint);
    struct health_folder folder = {.path = SLICE("/a"), .sync_us = 1000};
    h.applied_index = id == STALE && c->stands_still ? 1 : b->k.index;
    h.health = (struct health_report){.folders = &folder,
                                      .folders_count = 1,
                                      .log_index = h.applied_index,
                                      .roles_index = h.applied_index,
                                      .committed_index = b->k.index};
    assert_int_equal(say(b, &h), ERR_NONE);
    int64_t lease_ms = controller_lease_ms(TIMEOUT, ELECTION) - b->answer.advice.lease_age_ms;
    if (id == STALE && !b->answer.fenced)
        c->lease_end_ms = MAX(c->lease_end_ms, b->now_ms + lease_ms);
}

static void step(struct cluster *c)
{
    struct bench *b = &c->b;
    struct controller_effects fx = {0};
    struct buffer fence = {0};
    for (int32_t id = 1; id <= STALE; id++)
        report(c, id);
    const struct image *img = kit_image(&b->k);
    command_encode_fence_broker(
        &fence, &(struct broker_change){STALE, image_find_broker(img, STALE)->epoch});
    b->now_ms += STEP_MS;
    controller_tick(b->c, img, b->now_ms, &fx);
    FOR_EACH (command, fx.commands.items, fx.commands.count) {
        bool is_fence = slice_equal(buffer_slice(command), buffer_slice(&fence));
        c->fences += is_fence;
        if (!is_fence || !c->loses_fences)
            assert_int_equal(kit_run(&b->k, command), ERR_NONE);
    }
    buffer_deinit(&fence);
    controller_effects_deinit(&fx);
}

static void pass(struct cluster *c, int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS)
        step(c);
}

static void until_a_fence(struct cluster *c, bool is_lost)
{
    *c = (struct cluster){.loses_fences = is_lost};
    bench_init(&c->b);
    kit_level(&c->b.k, LEVEL_NOW);
    pass(c, 1000);
    assert_false(fenced(&c->b, STALE));
    c->stands_still = true;
    int64_t latest_ms = c->b.now_ms + health_stall_ms(TIMEOUT) + TIMEOUT;
    while (c->fences == 0 && c->b.now_ms < latest_ms)
        step(c);
    assert_int_equal(c->fences, 1);
}

TEST(it_is_fenced_when_its_last_lease_has_ended)
{
    struct cluster c;
    until_a_fence(&c, false);
    assert_true(fenced(&c.b, STALE));
    assert_in_range(c.b.now_ms, c.lease_end_ms, c.lease_end_ms + STEP_MS);
    bench_deinit(&c.b);
}

TEST(it_gets_no_lease_while_its_fence_is_under_way_although_it_has_caught_up)
{
    struct cluster c;
    until_a_fence(&c, true);
    int64_t proposed_ms = c.b.now_ms;
    c.stands_still = false;
    pass(&c, 500);
    assert_true(c.lease_end_ms <= proposed_ms);
    bench_deinit(&c.b);
}

TEST(a_lost_fence_is_repeated_each_second_until_it_is_applied)
{
    struct cluster c;
    until_a_fence(&c, true);
    pass(&c, 3000);
    assert_int_equal(c.fences, 4);
    c.loses_fences = false;
    pass(&c, 10000);
    assert_int_equal(c.fences, 5);
    assert_true(fenced(&c.b, STALE));
    bench_deinit(&c.b);
}

TEST(once_it_has_caught_up_it_is_unfenced_for_good)
{
    struct cluster c;
    until_a_fence(&c, false);
    pass(&c, 3000);
    c.stands_still = false;
    pass(&c, 3000);
    assert_false(fenced(&c.b, STALE));
    assert_int_equal(c.fences, 1);
    assert_true(c.lease_end_ms > c.b.now_ms);
    bench_deinit(&c.b);
}
