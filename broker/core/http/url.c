/* Splits paths and queries. libevent's own parser would end a value at a zero byte. */
#include "broker/core/http/url.h"

#include <event2/http.h>
#include <stdlib.h>

static struct slice decode(struct arena *arena, struct slice text, bool plus_is_blank)
{
    size_t size;
    char *bytes =
        evhttp_uridecode((const char *)arena_copy(arena, text).data, plus_is_blank, &size);
    CHECK(bytes != nullptr);
    struct slice copy = arena_copy(arena, slice_of(bytes, size));
    free(bytes);
    return copy;
}

static struct json *map_of(struct arena *arena)
{
    struct json *map = arena_need(arena, sizeof(*map));
    map->kind = JSON_MAP;
    return map;
}

static void add(struct arena *arena, struct json *map, struct slice key, struct slice text)
{
    struct json *one = arena_need(arena, sizeof(*one));
    *one = (struct json){.kind = JSON_STRING, .key = key, .text = text, .next = map->first};
    map->first = one;
}

struct json *url_match(struct arena *arena, const char *pattern, struct slice path)
{
    struct json *map = map_of(arena);
    struct slice rest = slice_from_text(pattern), wanted, part;
    while (slice_next(&rest, '/', &wanted)) {
        if (!slice_next(&path, '/', &part) || part.size == 0)
            return nullptr;
        if (wanted.data[0] == '{')
            add(arena, map, slice_of(wanted.data + 1, wanted.size - 2), part);
        else if (!slice_equal(wanted, part))
            return nullptr;
    }
    if (path.size > 0)
        return nullptr;
    for (struct json *one = map->first; one != nullptr; one = one->next)
        one->text = decode(arena, one->text, false);
    return map;
}

struct json *url_query(struct arena *arena, struct slice query)
{
    struct json *map = map_of(arena);
    struct slice pair, key;
    while (slice_next(&query, '&', &pair))
        if (pair.size > 0 && slice_next(&pair, '=', &key))
            add(arena, map, decode(arena, key, true),
                slice_is_null(pair) ? SLICE("") : decode(arena, pair, true));
    return map;
}
