/* Filters, sorts and cuts lists. */
#include "broker/console/page.h"

#include <ctype.h>

#include "broker/console/arguments.h"
#include "broker/console/put.h"
#include "proto/base/base64.h"
#include "proto/wire.h"

constexpr int LIMIT_USUAL = 100;
constexpr int LIMIT_MAX = 1000;
constexpr int FILTER_MAX = 256;
constexpr int HEAD_SIZE = 12; /* of a cursor: order and index. The name follows */

static void cursor_read(struct page *p, struct slice text)
{
    struct buffer bytes = {0};
    if (base64_decode(text, &bytes) && bytes.size >= HEAD_SIZE) {
        p->after.order = (int64_t)wire_load(bytes.data, 8);
        p->after.index = (int32_t)wire_load(bytes.data + 8, 4);
        p->after.name =
            arena_copy(&p->call->arena, slice_of(bytes.data + HEAD_SIZE, bytes.size - HEAD_SIZE));
    } else {
        call_invalid(p->call, "\"after\" has to be the \"next\" of an earlier answer.");
    }
    buffer_deinit(&bytes);
}

/* It has the alphabet for URLs, so that scripts need not escape it. */
static void cursor_put(struct buffer *b, const struct page_row *row)
{
    struct buffer text = {0};
    uint8_t head[HEAD_SIZE];
    wire_store(head, (uint64_t)row->order, 8);
    wire_store(head + 8, (uint32_t)row->index, 4);
    base64_append(&text, slice_of(head, HEAD_SIZE));
    base64_append(&text, row->name);
    while (text.data[text.size - 1] == '=')
        text.size--;
    FOR_EACH (letter, text.data, text.size)
        *letter = *letter == '+' ? '-' : *letter == '/' ? '_' : *letter;
    json_key_text(b, "next", buffer_slice(&text));
    buffer_deinit(&text);
}

struct page page_start(struct call *c, const char *sorts)
{
    int sort = sorts != nullptr ? argument_choice(c, "sort", sorts) : -1;
    int32_t limit = argument_number(c, "limit", 1, LIMIT_MAX);
    const struct json *after = argument(c, "after");
    struct page p = {.call = c,
                     .filter = argument_text(c, "filter"),
                     .sort = MAX(sort, 0) / 2,
                     .descending = MAX(sort, 0) % 2 == 1,
                     .limit = limit > 0 ? (size_t)limit : LIMIT_USUAL};
    if (p.filter.size > FILTER_MAX)
        call_invalid(c, "\"filter\" may have at most %d bytes.", FILTER_MAX);
    if (after != nullptr)
        cursor_read(&p, after->text);
    return p;
}

bool page_wants(const struct page *p, struct slice name)
{
    for (size_t at = 0; call_ok(p->call) && at + p->filter.size <= name.size; at++) {
        size_t same = 0;
        while (same < p->filter.size &&
               tolower(name.data[at + same]) == tolower(p->filter.data[same]))
            same++;
        if (same == p->filter.size)
            return true;
    }
    return false;
}

struct slice page_join(const struct page *p, const struct slice *texts, size_t count)
{
    struct buffer all = {0};
    FOR_EACH (text, texts, count) {
        buffer_append_slice(&all, *text);
        buffer_append(&all, " ", 1);
    }
    struct slice name = arena_copy(&p->call->arena, buffer_slice(&all));
    buffer_deinit(&all);
    return name;
}

void page_add(struct page *p, struct slice name, int32_t index, const void *item)
{
    struct page_row row = {0, name, index, item};
    if (page_wants(p, name))
        vec_push(&p->all, row);
}

static int compare(const void *a, const void *b, void *arg)
{
    const struct page_row *x = a, *y = b;
    const struct page *p = arg;
    if (x->order != y->order)
        return (x->order < y->order) != p->descending ? -1 : 1;
    int order = slice_compare(x->name, y->name);
    if (order == 0)
        order = (x->index > y->index) - (x->index < y->index);
    return p->descending && p->sort == 0 ? -order : order;
}

void page_open(struct page *p)
{
    struct buffer *b = &p->call->out;
    size_t total = p->all.count, sorted = 1, first = 0;
    while (sorted < total && compare(&p->all.items[sorted - 1], &p->all.items[sorted], p) <= 0)
        sorted++;
    if (sorted < total)
        qsort_r(p->all.items, total, sizeof(*p->all.items), compare, p);
    while (!slice_is_null(p->after.name) && first < total &&
           compare(&p->all.items[first], &p->after, p) <= 0)
        first++;
    p->count = MIN(total - first, p->limit);
    p->rows = p->count > 0 ? p->all.items + first : nullptr;
    if (b->size == 0)
        json_open(b, '{');
    json_key_number(b, "total", (int64_t)total);
    if (first + p->count < total)
        cursor_put(b, &p->rows[p->count - 1]);
    else
        put_word(b, "next", nullptr);
    put_open(b, "items", '[');
}

void page_close(struct page *p)
{
    json_close(&p->call->out, ']');
    json_close(&p->call->out, '}');
    vec_deinit(&p->all);
}
