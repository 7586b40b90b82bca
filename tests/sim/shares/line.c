/* Fetches that wait. In the calm at the end they never time out, so a lost wake-up stays. */
#include "tests/sim/shares/world.h"

void line_fetch(struct world *w, int member)
{
    struct waiting *own = &w->waiting[member];
    if (own->seat.seated && !own->seat.called)
        return;
    w->counters[COUNT_woken] += own->seat.called;
    wait_list_come(&w->line, &own->seat);
    if (member_fetch(w, member)) {
        wait_list_leave(&w->line, &own->seat);
    } else {
        own->number = own->seat.seated ? own->number : w->arrivals++;
        wait_list_join(&w->line, &own->seat);
    }
    leader_settle(w);
}

void line_leave(struct world *w, int member)
{
    struct share_seat *seat = &w->waiting[member].seat;
    bool called = seat->called;
    w->counters[COUNT_left_called] += called;
    wait_list_leave(&w->line, seat);
    if (called)
        leader_settle(w);
}

void line_serve(struct world *w)
{
    int64_t offset;
    if (w->yields || !wait_list_wants(&w->line, &w->sp, &offset) || offset >= w->log_end)
        return;
    struct share_seat *next = wait_list_next(&w->line);
    const struct waiting *called = nullptr;
    if (next != nullptr)
        wait_list_call(&w->line, next);
    FOR_EACH (each, w->waiting, MEMBERS + 1) {
        EXPECT(w, called == nullptr || !each->seat.called, "two fetches are called at once");
        called = each->seat.called ? each : called;
    }
    EXPECT(w, called != nullptr, "%ld can go out, and no fetch is called", (long)offset);
    FOR_EACH (each, w->waiting, called != nullptr ? MEMBERS + 1 : 0)
        EXPECT(w, !each->seat.seated || each->number >= called->number, "a fetch is passed over");
}

void line_end(struct world *w)
{
    FOR_EACH (each, w->waiting, MEMBERS + 1) {
        w->counters[COUNT_waited_at_crash] += each->seat.seated;
        wait_list_leave(&w->line, &each->seat);
    }
    wait_list_init(&w->line);
}
