/* Notes since when brokers are down. */
#include "coord/controller/absences.h"

#include "coord/controller/balance.h"
#include "coord/image/image_internal.h"

/* Two or more brokers are many if they are more than one in this number. */
constexpr int FEW = 4;

void absences_deinit(struct absences *a)
{
    vec_deinit(&a->list);
    vec_deinit(&a->lost);
    *a = (struct absences){0};
}

/* A broker that loads its logs is not down, however long that takes. */
static bool is_down(const struct image *img, const struct image_broker *b)
{
    return b->fenced && !b->starting && !drain_is_wanted(img, b->node_id);
}

static int64_t down_since(const struct absences *a, const struct image_broker *b, int64_t now_ms)
{
    FOR_EACH (known, a->list.items, a->list.count)
        if (known->node_id == b->node_id && known->epoch == b->epoch)
            return known->since_ms;
    return now_ms;
}

static void lost_find(struct absences *a, const struct image *img, int64_t down_before_ms)
{
    int down = 0, up = img->brokers_count - (int)a->list.count;
    FOR_EACH (absent, a->list.items, a->list.count) {
        if (drain_left(img, absent->node_id) == 0)
            continue;
        down++;
        if (absent->since_ms <= down_before_ms)
            vec_push(&a->lost, absent->node_id);
    }
    a->too_many = a->lost.count > 0 && down > 1 && down * FEW > down + up;
    if (a->too_many)
        vec_clear(&a->lost);
}

void absences_look(struct absences *a, const struct image *img, int64_t lost_after_ms,
                   int64_t now_ms)
{
    struct absences next = {0};
    FOR_EACH (broker, img->brokers, img->brokers_count) {
        const struct image_broker *b = *broker;
        if (is_down(img, b))
            vec_push(&next.list,
                     ((struct absence){b->node_id, b->epoch, down_since(a, b, now_ms)}));
    }
    if (lost_after_ms > 0)
        lost_find(&next, img, now_ms - lost_after_ms);
    absences_deinit(a);
    *a = next;
}

void absences_postpone(struct absences *a, int64_t away_ms)
{
    FOR_EACH (absent, a->list.items, a->list.count)
        absent->since_ms += away_ms;
}
