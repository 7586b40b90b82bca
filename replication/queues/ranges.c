/* A treap: sorted by offset, and a heap by random weight. Its depth is about 2 ln(count). */
#include "replication/queues/ranges.h"

#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/base/rng.h"

constexpr int64_t NEVER = INT64_MAX;

struct span_node {
    struct span span;
    struct span_node *left, *right;
    /* Of this span and all below it. */
    int64_t lock_end_ms, due_ms;
    uint8_t marks;
    uint32_t weight;
};

static unsigned marks_of(const struct span *s)
{
    bool available = s->range.state == SHARE_AVAILABLE, held = s->range.state == SHARE_ACQUIRED;
    bool waits = s->range.due_ms != 0;
    /* A backoff does not put off reading: later records with the same key must wait, too. */
    bool to_read = s->unread && !(waits && s->range.deliveries == 0);
    return SPAN_ANY | (available && !waits && !s->unread && !s->blocked ? SPAN_READY : 0) |
           (to_read ? SPAN_UNREAD : 0) | (held ? SPAN_HELD : 0) |
           (available || held ? SPAN_OPEN : 0);
}

static int64_t lock_end_of(const struct span *s)
{
    return s->range.state == SHARE_ACQUIRED ? s->lock_end_ms : NEVER;
}

static int64_t due_of(const struct span *s)
{
    return s->range.due_ms != 0 ? s->range.due_ms : NEVER;
}

static void sum_child(struct span_node *n, const struct span_node *child)
{
    if (child == nullptr)
        return;
    n->marks |= child->marks;
    n->lock_end_ms = MIN(n->lock_end_ms, child->lock_end_ms);
    n->due_ms = MIN(n->due_ms, child->due_ms);
}

static struct span_node *summed(struct span_node *n)
{
    n->marks = (uint8_t)marks_of(&n->span);
    n->lock_end_ms = lock_end_of(&n->span);
    n->due_ms = due_of(&n->span);
    sum_child(n, n->left);
    sum_child(n, n->right);
    return n;
}

static struct span_node *node_new(struct ranges *rs, const struct span *span)
{
    struct rng rng = {rs->seed};
    struct span_node *n = mem_alloc(sizeof(*n));
    *n = (struct span_node){.span = *span, .weight = (uint32_t)rng_next(&rng)};
    rs->seed = rng.state;
    rs->count++;
    return summed(n);
}

static void tree_free(struct ranges *rs, struct span_node *n)
{
    if (n == nullptr)
        return;
    tree_free(rs, n->left);
    tree_free(rs, n->right);
    free(n);
    rs->count--;
}

/* All of `low` lies below all of `high`. */
static struct span_node *join(struct span_node *low, struct span_node *high)
{
    if (low == nullptr || high == nullptr)
        return low != nullptr ? low : high;
    if (low->weight > high->weight) {
        low->right = join(low->right, high);
        return summed(low);
    }
    high->left = join(low, high->left);
    return summed(high);
}

struct halves {
    struct span_node *low, *high;
};

/* A span that reaches across `offset` is shortened, and its other part goes to *rest. */
static struct halves divide(struct span_node *n, int64_t offset, struct span *rest)
{
    if (n == nullptr)
        return (struct halves){0};
    if (n->span.range.first_offset >= offset) {
        struct halves below = divide(n->left, offset, rest);
        n->left = below.high;
        return (struct halves){below.low, summed(n)};
    }
    if (n->span.range.end_offset > offset) {
        *rest = n->span;
        rest->range.first_offset = n->span.range.end_offset = offset;
    }
    struct halves above = divide(n->right, offset, rest);
    n->right = above.low;
    return (struct halves){summed(n), above.high};
}

static struct halves cut(struct ranges *rs, struct span_node *n, int64_t offset)
{
    struct span rest = {0};
    struct halves h = divide(n, offset, &rest);
    if (rest.range.first_offset < rest.range.end_offset)
        h.high = join(node_new(rs, &rest), h.high);
    return h;
}

/* Frees what lies between the offsets, and returns what is below and above. */
static struct halves cut_out(struct ranges *rs, int64_t first_offset, int64_t end_offset)
{
    struct halves above = cut(rs, rs->root, end_offset);
    struct halves below = cut(rs, above.low, first_offset);
    tree_free(rs, below.high);
    return (struct halves){below.low, above.high};
}

static bool continues(const struct span *low, const struct span *high)
{
    const struct share_range *a = &low->range, *b = &high->range;
    return a->end_offset == b->first_offset && a->state == b->state &&
           a->deliveries == b->deliveries && a->due_ms == b->due_ms && a->cause == b->cause &&
           low->lock_end_ms == high->lock_end_ms && a->holder == b->holder &&
           low->width == high->width && low->unread == high->unread &&
           low->blocked == high->blocked;
}

void ranges_put(struct ranges *rs, const struct span *span)
{
    struct span whole = *span, next;
    CHECK(span->range.first_offset < span->range.end_offset);
    struct halves h = cut_out(rs, span->range.first_offset, span->range.end_offset);
    struct span_node *before = h.low, *after = h.high;
    while (before != nullptr && before->right != nullptr)
        before = before->right;
    while (after != nullptr && after->left != nullptr)
        after = after->left;
    if (after != nullptr && continues(span, &after->span)) {
        whole.range.end_offset = after->span.range.end_offset;
        struct halves rest = divide(h.high, whole.range.end_offset, &next);
        tree_free(rs, rest.low);
        h.high = rest.high;
    }
    if (before != nullptr && continues(&before->span, span))
        before->span.range.end_offset = whole.range.end_offset; /* no sum depends on it */
    else
        h.low = join(h.low, node_new(rs, &whole));
    rs->root = join(h.low, h.high);
}

void ranges_erase(struct ranges *rs, int64_t first_offset, int64_t end_offset)
{
    if (first_offset >= end_offset)
        return;
    struct halves h = cut_out(rs, first_offset, end_offset);
    rs->root = join(h.low, h.high);
}

void ranges_deinit(struct ranges *rs)
{
    tree_free(rs, rs->root);
    rs->root = nullptr;
}

size_t ranges_bytes(const struct ranges *rs)
{
    return rs->count * (sizeof(struct span_node) + 16); /* with malloc's own */
}

static const struct span_node *search(const struct span_node *n, int64_t offset, unsigned mark)
{
    for (; n != nullptr && (n->marks & mark) != 0; n = n->right) {
        if (n->span.range.end_offset <= offset)
            continue;
        const struct span_node *earlier =
            n->span.range.first_offset > offset ? search(n->left, offset, mark) : nullptr;
        if (earlier != nullptr)
            return earlier;
        if ((marks_of(&n->span) & mark) != 0)
            return n;
    }
    return nullptr;
}

bool ranges_find(const struct ranges *rs, int64_t offset, enum span_mark mark, struct span *out)
{
    const struct span_node *n = search(rs->root, offset, mark);
    if (n == nullptr)
        return false;
    *out = n->span;
    out->range.first_offset = MAX(out->range.first_offset, offset);
    return true;
}

bool ranges_first_lock_end(const struct ranges *rs, struct span *out)
{
    const struct span_node *n = rs->root;
    if (n == nullptr || n->lock_end_ms == NEVER)
        return false;
    while (lock_end_of(&n->span) != n->lock_end_ms)
        n = n->left != nullptr && n->left->lock_end_ms == n->lock_end_ms ? n->left : n->right;
    *out = n->span;
    return true;
}

bool ranges_first_due(const struct ranges *rs, struct span *out)
{
    const struct span_node *n = rs->root;
    if (n == nullptr || n->due_ms == NEVER)
        return false;
    while (due_of(&n->span) != n->due_ms)
        n = n->left != nullptr && n->left->due_ms == n->due_ms ? n->left : n->right;
    *out = n->span;
    return true;
}
