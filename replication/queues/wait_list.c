/* See wait_list.h. */
#include "replication/queues/wait_list.h"

#include "proto/base/mutant.h"
#include "replication/queues/share_take.h"

void share_line_init(struct share_line *l)
{
    list_init(&l->seats);
    l->called = 0;
}

void share_line_join(struct share_line *l, struct share_seat *seat)
{
    if (!seat->seated)
        list_push_back(&l->seats, &seat->link);
    seat->seated = true;
}

void share_line_come(struct share_line *l, struct share_seat *seat)
{
    l->called -= seat->called;
    seat->called = false;
}

void share_line_leave(struct share_line *l, struct share_seat *seat)
{
    if (!MUTANT(MUTANT_SHARE_CALL_LOST))
        share_line_come(l, seat);
    list_remove(&seat->link);
    *seat = (struct share_seat){0};
}

bool share_line_wants(const struct share_line *l, const struct share_partition *sp, int64_t *offset)
{
    return !list_is_empty(&l->seats) && share_next(sp, offset);
}

struct share_seat *share_line_next(const struct share_line *l)
{
    return l->called == 0 ? CONTAINER_OF(l->seats.next, struct share_seat, link) : NULL;
}

void share_line_call(struct share_line *l, struct share_seat *seat)
{
    l->called += !seat->called;
    seat->called = true;
}
