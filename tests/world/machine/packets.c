/* A binary heap. Packets of the same time keep the order in which they were added. */
#include "tests/world/machine/packets.h"

static bool is_before(const struct packet *a, const struct packet *b)
{
    return a->at_ns != b->at_ns ? a->at_ns < b->at_ns : a->order < b->order;
}

void packets_add(struct packet packet)
{
    if (shared->packets_count == PACKETS_MAX)
        give_up("too many packets are on their way");
    struct packet *heap = shared->packets;
    packet.order = shared->packets_made++;
    int at = shared->packets_count++;
    for (; at > 0 && is_before(&packet, &heap[(at - 1) / 2]); at = (at - 1) / 2)
        heap[at] = heap[(at - 1) / 2];
    heap[at] = packet;
}

struct packet packets_take(void)
{
    struct packet *heap = shared->packets;
    int count = --shared->packets_count, at = 0;
    struct packet first = heap[0], last = heap[count];
    for (int child; (child = 2 * at + 1) < count; at = child) {
        child += child + 1 < count && is_before(&heap[child + 1], &heap[child]);
        if (!is_before(&heap[child], &last))
            break;
        heap[at] = heap[child];
    }
    heap[at] = last;
    return first;
}

int64_t packets_next_ns(void)
{
    return shared->packets_count > 0 ? shared->packets[0].at_ns : NEVER;
}
