/*
 * Fields may be written in any order, and more than once. Then the last scalar counts, lists are
 * joined, messages are merged, and a member of a oneof removes the others before it.
 */
#include "proto/formats/protobuf/record_internal.h"

#define ITEMS_MAX (SCHEMA_MEMORY_MAX / sizeof(struct pb_item) / 2)

ORDER_FUNCTION(by_number, struct pb_item, ORDER(x->number, y->number), ORDER(x->data - y->data, 0))

void pb_stack_deinit(struct pb_stack *s)
{
    vec_deinit(&s->all);
    vec_deinit(&s->winners);
}

struct pb_span pb_stack_push(struct pb_stack *s, struct slice bytes)
{
    vec_reserve(&s->all, 32);
    s->all.items[s->all.count++] = (struct pb_item){1, PB_WIRE_SIZED, bytes.size, bytes.data};
    return (struct pb_span){s->all.count - 1, s->all.count};
}

static int32_t *winner_for(struct pb_stack *s, const struct pb_message *m, size_t position)
{
    const struct pb_field *f = pb_field_find(m, s->all.items[position].number);
    return f != nullptr && f->oneof != nullptr ? &s->winners.items[f->oneof->index] : nullptr;
}

/* A oneof's winner is its last number. Going backwards, it becomes -1 at any other number. */
static void drop_replaced_members(struct pb_stack *s, const struct pb_message *m, size_t first)
{
    vec_reserve(&s->winners, m->oneofs.count);
    for (size_t i = first; i < s->all.count; i++) {
        int32_t *winner = winner_for(s, m, i);
        if (winner != nullptr)
            *winner = s->all.items[i].number;
    }
    size_t kept = s->all.count;
    for (size_t i = s->all.count; i-- > first;) {
        int32_t *winner = winner_for(s, m, i);
        if (winner == nullptr || *winner == s->all.items[i].number)
            s->all.items[--kept] = s->all.items[i];
        else
            *winner = -1;
    }
    size_t count = s->all.count - kept;
    memmove(s->all.items + first, s->all.items + kept, count * sizeof(struct pb_item));
    s->all.count = first + count;
}

struct pb_span pb_gather(struct pb_stack *s, const struct pb_message *m, struct pb_span parts)
{
    size_t first = s->all.count;
    bool is_sorted = true;
    int32_t number = 0;
    for (size_t i = parts.first; i < parts.end; i++) {
        struct slice rest = pb_item_bytes(s->all.items[i]);
        for (struct pb_item item; !s->is_full && pb_take(&rest, &item); number = item.number) {
            is_sorted &= item.number >= number;
            vec_push(&s->all, item);
            s->is_full = s->all.count >= ITEMS_MAX;
        }
    }
    if (m->oneofs.count > 0)
        drop_replaced_members(s, m, first);
    if (!is_sorted)
        qsort(s->all.items + first, s->all.count - first, sizeof(struct pb_item), by_number);
    return (struct pb_span){first, s->all.count};
}

void pb_release(struct pb_stack *s, struct pb_span top)
{
    s->all.count = top.first;
}

struct pb_span pb_take_run(const struct pb_stack *s, struct pb_span *rest, int32_t number)
{
    size_t first = rest->first;
    while (rest->first < rest->end && s->all.items[rest->first].number == number)
        rest->first++;
    return (struct pb_span){first, rest->first};
}

struct pb_item pb_last(const struct pb_stack *s, struct pb_span run)
{
    return run.first < run.end ? s->all.items[run.end - 1] : (struct pb_item){0};
}

bool pb_next_value(const struct pb_stack *s, const struct pb_field *f, struct pb_values *v)
{
    while (v->packed.size == 0) {
        if (v->rest.first == v->rest.end)
            return false;
        v->parts.first = v->rest.first;
        v->parts.end = v->rest.first = f->label == PB_REPEATED ? v->rest.first + 1 : v->rest.end;
        v->item = pb_last(s, v->parts);
        if (v->item.wire == f->wire)
            return true;
        v->packed = pb_item_bytes(v->item);
        v->item.wire = f->wire;
    }
    return pb_take_value(&v->packed, &v->item);
}
