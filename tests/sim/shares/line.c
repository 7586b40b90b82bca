/* Fetches that wait. In the calm at the end they never time out, so a lost wake-up stays. */
#include "tests/sim/shares/world.h"

void line_fetch(struct world *w, int member)
{
    struct waiting *own = &w->waiting[member];
    if (own->seat.seated && !own->seat.called)
        return;
    w->counters[COUNT_woken] += own->seat.called;
    share_line_come(&w->line, &own->seat);
    if (member_fetch(w, member)) {
        share_line_leave(&w->line, &own->seat);
    } else {
        own->number = own->seat.seated ? own->number : w->arrivals++;
        share_line_join(&w->line, &own->seat);
    }
    leader_settle(w);
}

void line_leave(struct world *w, int member)
{
    struct share_seat *seat = &w->waiting[member].seat;
    bool called = seat->called;
    w->counters[COUNT_left_called] += called;
    share_line_leave(&w->line, seat);
    if (called)
        leader_settle(w);
}

void line_serve(struct world *w)
{
    int64_t offset;
    if (!share_line_wants(&w->line, &w->sp, &offset) || offset >= w->log_end)
        return;
    struct share_seat *next = share_line_next(&w->line);
    const struct waiting *called = NULL;
    if (next != NULL)
        share_line_call(&w->line, next);
    FOR_EACH (each, w->waiting, MEMBERS + 1) {
        EXPECT(w, called == NULL || !each->seat.called, "two fetches are called at once");
        called = each->seat.called ? each : called;
    }
    EXPECT(w, called != NULL, "%ld can go out, and no fetch is called", (long)offset);
    FOR_EACH (each, w->waiting, called != NULL ? MEMBERS + 1 : 0)
        EXPECT(w, !each->seat.seated || each->number >= called->number, "a fetch is passed over");
}

void line_end(struct world *w)
{
    FOR_EACH (each, w->waiting, MEMBERS + 1) {
        w->counters[COUNT_waited_at_crash] += each->seat.seated;
        share_line_leave(&w->line, &each->seat);
    }
    share_line_init(&w->line);
}
