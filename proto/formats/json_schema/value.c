/* Builds, searches and prints the tree of a document. */
#include "proto/formats/json_schema/value.h"

#include "proto/base/utf8.h"

constexpr int SHOWN_BYTES_MAX = 120;
constexpr int NUMBER_BYTES_MAX = 400; /* enough for every double */

static int by_key(const void *a, const void *b)
{
    return slice_compare((*(struct js_value *const *)a)->key, (*(struct js_value *const *)b)->key);
}

static int by_value(const void *a, const void *b)
{
    return js_value_compare(*(struct js_value *const *)a, *(struct js_value *const *)b);
}

static bool init_items(struct js_value *v, struct arena *arena, const struct json *from,
                       struct buffer *why)
{
    v->items = arena_alloc_array(arena, json_count(from), sizeof(*v->items));
    v->sorted = arena_alloc_array(arena, json_count(from), sizeof(*v->sorted));
    if (v->items == nullptr || v->sorted == nullptr) {
        buffer_printf(why, "the schema needs more than %zu bytes of memory", arena->limit_bytes);
        return false;
    }
    for (const struct json *item = from->first; item != nullptr; item = item->next) {
        struct js_value *to = &v->items[v->count];
        v->sorted[v->count++] = to;
        *to = (struct js_value){.parent = v, .key = arena_copy(arena, item->key)};
        if (!js_value_init(to, arena, item, why))
            return false;
        v->size_bytes += to->key.size + to->size_bytes;
    }
    qsort(v->sorted, v->count, sizeof(*v->sorted), v->kind == JSON_MAP ? by_key : by_value);
    return true;
}

bool js_value_init(struct js_value *v, struct arena *arena, const struct json *from,
                   struct buffer *why)
{
    v->kind = from->kind;
    v->text = arena_copy(arena, from->text);
    v->size_bytes = v->text.size + 1;
    if (v->kind == JSON_NUMBER && (v->text.size > NUMBER_BYTES_MAX || !js_number_fits(v->text))) {
        js_place_show(v, why);
        buffer_printf(why, ": a number may have %d digits, and its exponent 9", NUMBER_BYTES_MAX);
        return false;
    }
    return from->first == nullptr || init_items(v, arena, from, why);
}

int js_value_compare(const struct js_value *a, const struct js_value *b)
{
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->kind == JSON_NUMBER)
        return js_number_compare(a->text, b->text);
    if (a->kind == JSON_STRING)
        return slice_compare(a->text, b->text);
    int order = (a->count > b->count) - (a->count < b->count);
    for (uint32_t i = 0; order == 0 && i < a->count; i++) {
        if (a->kind == JSON_LIST)
            order = js_value_compare(&a->items[i], &b->items[i]);
        else if ((order = by_key(&a->sorted[i], &b->sorted[i])) == 0)
            order = js_value_compare(a->sorted[i], b->sorted[i]);
    }
    return order;
}

struct js_value *js_member(const struct js_value *map, struct slice key)
{
    if (js_count(map) == 0 || map->kind != JSON_MAP)
        return nullptr;
    const struct js_value *wanted = &(struct js_value){.key = key};
    struct js_value **found = bsearch(&wanted, map->sorted, map->count, sizeof(wanted), by_key);
    return found != nullptr ? *found : nullptr;
}

bool js_list_has(const struct js_value *list, const struct js_value *item)
{
    return js_count(list) > 0 && list->kind == JSON_LIST &&
           bsearch(&item, list->sorted, list->count, sizeof(item), by_value) != nullptr;
}

void js_value_print(const struct js_value *v, bool sort_keys, struct buffer *out)
{
    static const char *const WORDS[] = {"null", "false", "true"};
    bool is_map = v->kind == JSON_MAP;
    if (v->kind == JSON_STRING) {
        json_text(out, v->text);
    } else if (v->kind <= JSON_NUMBER) {
        json_raw(out, v->kind == JSON_NUMBER ? v->text : slice_from_text(WORDS[v->kind]));
    } else {
        json_open(out, is_map ? '{' : '[');
        for (uint32_t i = 0; i < v->count; i++) {
            const struct js_value *item = is_map && sort_keys ? v->sorted[i] : &v->items[i];
            if (is_map)
                json_key_slice(out, item->key);
            js_value_print(item, sort_keys, out);
        }
        json_close(out, is_map ? '}' : ']');
    }
}

void js_text_show(struct slice text, struct buffer *out)
{
    text_show(out, slice_of(text.data, MIN(text.size, SHOWN_BYTES_MAX)), false);
    if (text.size > SHOWN_BYTES_MAX)
        buffer_printf(out, "...");
}

void js_value_show(const struct js_value *v, struct buffer *out)
{
    struct buffer text = {0};
    js_value_print(v, false, &text);
    js_text_show(buffer_slice(&text), out);
    buffer_deinit(&text);
}

void js_place_show(const struct js_value *v, struct buffer *out)
{
    if (v->parent == nullptr) {
        js_text_show(v->key, out);
        buffer_printf(out, "#");
        return;
    }
    js_place_show(v->parent, out);
    buffer_printf(out, "/");
    if (v->parent->kind == JSON_MAP)
        js_text_show(v->key, out);
    else
        buffer_printf(out, "%td", v - v->parent->items);
}
