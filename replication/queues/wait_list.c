/* See wait_list.h. */
#include "replication/queues/wait_list.h"

#include "proto/base/mutant.h"
#include "replication/queues/share_take.h"

void wait_list_init(struct wait_list *l)
{
    list_init(&l->seats);
    l->called = 0;
}

void wait_list_join(struct wait_list *l, struct share_seat *seat)
{
    if (!seat->seated)
        list_push_back(&l->seats, &seat->link);
    seat->seated = true;
}

void wait_list_come(struct wait_list *l, struct share_seat *seat)
{
    l->called -= seat->called;
    seat->called = false;
}

void wait_list_leave(struct wait_list *l, struct share_seat *seat)
{
    if (!MUTANT(MUTANT_SHARE_CALL_LOST))
        wait_list_come(l, seat);
    list_remove(&seat->link);
    *seat = (struct share_seat){0};
}

bool wait_list_wants(const struct wait_list *l, const struct share_partition *sp, int64_t *offset)
{
    return !list_is_empty(&l->seats) && share_next(sp, offset);
}

struct share_seat *wait_list_next(const struct wait_list *l)
{
    return l->called == 0 ? CONTAINER_OF(l->seats.next, struct share_seat, link) : nullptr;
}

void wait_list_call(struct wait_list *l, struct share_seat *seat)
{
    l->called += !seat->called;
    seat->called = true;
}
