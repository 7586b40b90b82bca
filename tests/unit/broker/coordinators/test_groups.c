/* Results of a group's writes that arrive after the group was loaded again. */
#include "broker/core/coordinators/groups.c" /* for its private quorum callbacks */
#include "tests/unit/unit.h"

static struct hosted_group *group_put(struct group_slot *slot, struct slice id, bool consumer)
{
    static const struct group_config config = {0};
    static const struct consumer_config consumer_config = {.assignor = {0}};
    struct hosted_group *g = mem_zalloc(sizeof(*g));
    group_classic_init(&g->classic, &config);
    if (consumer) {
        g->consumer = mem_zalloc(sizeof(*g->consumer));
        group_consumer_init(g->consumer, &consumer_config);
    }
    g->life = ++slot->lives;
    map_put(&slot->groups, id, g);
    return g;
}

static void arrive(struct groups *gs, struct slice id, uint64_t life, uint64_t number,
                   enum error_code err)
{
    struct group_write *w = mem_zalloc(sizeof(*w));
    *w = (struct group_write){.groups = gs, .life = life, .number = number, .err = err};
    buffer_append_slice(&w->id, id);
    write_arrived(&w->message);
}

/* Several writes are in flight. The first one fails, so the group is loaded again. */
TEST(the_outcome_of_a_former_life_says_nothing_of_the_next)
{
    for (int consumer = 0; consumer < 2; consumer++) {
        struct groups *gs = mem_zalloc(sizeof(*gs));
        struct group_slot *slot = &gs->slots[0];
        struct slice id = SLICE("g");
        mutex_init(&slot->lock);
        mutex_lock(&slot->lock);
        uint64_t former = group_put(slot, id, true)->life;
        mutex_unlock(&slot->lock);
        arrive(gs, id, former, 1, ERR_REQUEST_TIMED_OUT);
        mutex_lock(&slot->lock);
        assert_null(map_find(&slot->groups, id));
        struct hosted_group *g = group_put(slot, id, consumer);
        mutex_unlock(&slot->lock);
        arrive(gs, id, former, 2, ERR_NONE);
        assert_true(group_is_idle(g)); /* the new group has no write in flight */
        arrive(gs, id, former, 3, ERR_REQUEST_TIMED_OUT);
        mutex_lock(&slot->lock);
        assert_ptr_equal(map_remove(&slot->groups, id), g);
        mutex_unlock(&slot->lock);
        group_free(g);
        map_deinit(&slot->groups);
        mutex_deinit(&slot->lock);
        free(gs);
    }
}
