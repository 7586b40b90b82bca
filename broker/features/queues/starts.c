/* Notes the start offsets of this node's queues in the metadata. A queue that has lost its stored
 * state begins there. So does one that is restored without it. */
#include "broker/features/queues/queue_internal.h"
#include "proto/base/clock.h"

constexpr int LATER_MS = 10000;
constexpr int APART_MS = 500; /* between two commands */
constexpr int SUBMIT_MS = 5000;
constexpr int STARTS_AT_ONCE = 10000;

enum { NOTE_NONE, NOTE_LATER, NOTE_SOON };

/* A note that is too low only repeats records. One that is missing or too high would skip some. */
static int need_of(const struct queue *q) HOLDS(q->lock)
{
    if (q->phase != QUEUE_SERVING || !q->started || q->sp.start_offset == q->noted_start)
        return NOTE_NONE;
    return q->noted_start == SHARE_START_UNSET || q->noted_start > q->sp.start_offset ? NOTE_SOON
                                                                                      : NOTE_LATER;
}

static void timer_set(void *arg)
{
    struct queues *s = arg;
    int64_t ms = atomic_load(&s->note_need) == NOTE_SOON
                     ? MAX(s->noted_ms + APART_MS - clock_monotonic_ms(), (int64_t)0)
                     : LATER_MS;
    if (s->note_timer != nullptr)
        event_add(s->note_timer, &(struct timeval){ms / 1000, ms % 1000 * 1000});
}

void starts_follow(struct queue *q)
{
    struct queues *s = q->queues;
    int need = need_of(q);
    for (int was = atomic_load(&s->note_need); was < need;)
        if (atomic_compare_exchange_weak(&s->note_need, &was, need)) {
            net_call(s->thread, timer_set, s);
            return;
        }
}

void starts_note(evutil_socket_t fd, short what, void *queues)
{
    (void)fd, (void)what;
    struct queues *s = queues;
    VEC(struct share_start) starts = {0};
    atomic_store(&s->note_need, NOTE_NONE);
    s->noted_ms = clock_monotonic_ms();
    struct queue_list list = queues_list(s, 1 << QUEUE_SERVING);
    FOR_EACH (each, list.queues.items, list.queues.count) {
        struct queue *q = *each;
        mutex_lock(&q->lock);
        if (need_of(q) != NOTE_NONE)
            vec_push(&starts,
                     ((struct share_start){q->row.group, q->row.topic_id, q->row.partition,
                                           q->leader_epoch, q->row.epoch, q->sp.start_offset}));
        starts_follow(q); /* the command may fail */
        mutex_unlock(&q->lock);
    }
    for (size_t at = 0; at < starts.count; at += STARTS_AT_ONCE) {
        struct note_share_starts c = {starts.items + at,
                                      (int32_t)MIN(starts.count - at, (size_t)STARTS_AT_ONCE)};
        quorum_submit(s->parts.quorum, COMMAND(note_share_starts, &c), SUBMIT_MS, nullptr, nullptr);
    }
    vec_deinit(&starts);
    queue_list_deinit(&list);
}
