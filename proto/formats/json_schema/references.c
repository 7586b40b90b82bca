/* Ids, anchors, relative URIs (RFC 3986) and JSON pointers (RFC 6901). */
#include "proto/formats/json_schema/references.h"

#include <ctype.h>

constexpr int URI_BYTES_MAX = 2048;
constexpr int DEFAULT_DRAFT = 7; /* as in Confluent's registry */

/* --- URIs --- */

static size_t find_any(struct slice s, size_t from, const char *stops)
{
    while (from < s.size && memchr(stops, s.data[from], strlen(stops)) == nullptr)
        from++;
    return from;
}

/* Takes the text before the first stop, and that stop, off `rest`. */
static struct slice take_until(struct slice *rest, const char *stops)
{
    struct slice part = slice_of(rest->data, find_any(*rest, 0, stops));
    size_t taken = MIN(part.size + 1, rest->size);
    *rest = slice_of(rest->data + taken, rest->size - taken);
    return part;
}

static size_t scheme_end(struct slice uri)
{
    size_t at = find_any(uri, 0, ":/?");
    return at < uri.size && uri.data[at] == ':' ? at + 1 : 0;
}

static size_t host_end(struct slice uri)
{
    size_t at = scheme_end(uri);
    return uri.size >= at + 2 && memcmp(uri.data + at, "//", 2) == 0 ? find_any(uri, at + 2, "/")
                                                                     : at;
}

static void drop_last_segment(struct buffer *uri, size_t path_start)
{
    while (uri->size > path_start && uri->data[--uri->size] != '/')
        ;
}

/* The result is only a key. So its path always begins with a slash, also that of a URN. */
static void uri_resolve(struct slice base, struct slice uri, struct buffer *out)
{
    size_t at = host_end(uri);
    bool is_rooted = at < uri.size && uri.data[at] == '/';
    if (scheme_end(uri) == 0)
        buffer_append(out, base.data, at > 0 ? scheme_end(base) : host_end(base));
    buffer_append(out, uri.data, at);
    size_t path_start = out->size;
    if (at == 0 && !is_rooted) {
        buffer_append(out, base.data + path_start, base.size - path_start);
        drop_last_segment(out, path_start);
    }
    for (at += is_rooted; at <= uri.size;) {
        struct slice segment = slice_of(uri.data + at, find_any(uri, at, "/") - at);
        at += segment.size + 1;
        if (slice_equals_text(segment, "..")) {
            drop_last_segment(out, path_start);
        } else if (!slice_equals_text(segment, ".")) {
            buffer_append(out, "/", 1);
            buffer_append_slice(out, segment);
        }
    }
}

/* --- What can be referred to --- */

static struct slice text_at(const struct js_value *map, const char *key)
{
    const struct js_value *v = js_member(map, slice_from_text(key));
    return v != nullptr && v->kind == JSON_STRING ? v->text : SLICE("");
}

static int draft_of(const struct js_value *v, int inherited)
{
    static const struct {
        const char *mark;
        int draft;
    } DRAFTS[] = {{"/draft-03/", 3}, {"/draft-04/", 4},   {"/draft-06/", 6},
                  {"/draft-07/", 7}, {"/2019-09/", 2019}, {"/2020-12/", 2020}};
    struct slice uri = text_at(v, "$schema");
    FOR_EACH (d, DRAFTS, ARRAY_COUNT(DRAFTS))
        if (memmem(uri.data, uri.size, d->mark, strlen(d->mark)) != nullptr)
            return d->draft;
    return inherited;
}

/* Generated schemas often repeat an id that nothing refers to. */
static void put_first(struct map *m, struct slice key, struct js_value *v)
{
    if (map_find(m, key) == nullptr)
        map_put(m, key, v);
}

static const struct js_scope *scope_new(struct js_references *r, const struct js_scope *outer,
                                        struct js_value *root, struct slice id)
{
    struct buffer uri = {0};
    uri_resolve(outer->uri, id, &uri);
    struct js_scope *s = uri.size <= URI_BYTES_MAX ? arena_alloc(r->arena, sizeof(*s)) : nullptr;
    if (s != nullptr) {
        *s = (struct js_scope){arena_copy(r->arena, buffer_slice(&uri)), root, outer->document,
                               draft_of(root, outer->draft)};
        put_first(&r->uris, s->uri, root);
    }
    buffer_deinit(&uri);
    return s;
}

static struct slice anchor_key(const struct js_value *root, struct slice name, struct buffer *key)
{
    buffer_clear(key);
    buffer_append(key, &root, sizeof(root));
    buffer_append_slice(key, name);
    return buffer_slice(key);
}

static void add_anchors(struct js_references *r, struct js_value *v, struct slice of_id)
{
    struct buffer key = {0};
    struct slice dynamic = text_at(v, "$dynamicAnchor");
    const struct slice names[] = {of_id, text_at(v, "$anchor"), dynamic};
    FOR_EACH (name, names, ARRAY_COUNT(names))
        if (name->size > 0)
            put_first(&r->anchors, anchor_key(v->scope->root, *name, &key), v);
    if (dynamic.size > 0 || js_member(v, SLICE("$recursiveAnchor")) != nullptr)
        r->has_rival_anchors |= map_put(&r->dynamic_names, dynamic, v) != nullptr;
    buffer_deinit(&key);
}

/* An "$id" counts only among keywords: not in an example, and not as the name of a property. */
enum content { KEYWORDS, NAMES, DATA };

static enum content content_of(struct slice keyword)
{
    static const char *const WITH_DATA[] = {"const", "default", "enum", "examples", "example"};
    static const char *const WITH_NAMES[] = {"properties", "patternProperties", "definitions",
                                             "$defs",      "dependencies",      "dependentSchemas"};
    FOR_EACH (name, WITH_DATA, ARRAY_COUNT(WITH_DATA))
        if (slice_equals_text(keyword, *name))
            return DATA;
    FOR_EACH (name, WITH_NAMES, ARRAY_COUNT(WITH_NAMES))
        if (slice_equals_text(keyword, *name))
            return NAMES;
    return KEYWORDS;
}

static const struct js_value *add(struct js_references *r, struct js_value *v,
                                  const struct js_scope *scope, enum content content)
{
    v->scope = scope;
    if (content == KEYWORDS && v->kind == JSON_MAP) {
        int draft = draft_of(v, scope->draft);
        bool is_hidden =
            draft <= 7 && v->parent != nullptr && js_member(v, SLICE("$ref")) != nullptr;
        struct slice fragment = is_hidden ? SLICE("") : text_at(v, draft <= 4 ? "id" : "$id");
        struct slice id = take_until(&fragment, "#");
        if (id.size > 0 && (v->scope = scope_new(r, scope, v, id)) == nullptr)
            return v;
        add_anchors(r, v, fragment);
    }
    FOR_EACH (item, v->items, v->count) {
        enum content inner = content == KEYWORDS ? content_of(item->key) : KEYWORDS;
        const struct js_value *wrong = add(r, item, v->scope, content == DATA ? DATA : inner);
        if (wrong != nullptr)
            return wrong;
    }
    return nullptr;
}

const struct js_value *js_references_add(struct js_references *r, struct js_value *document)
{
    struct js_scope outer = {.uri = SLICE(""), .draft = DEFAULT_DRAFT};
    struct slice rest = document->key, name = take_until(&rest, "#");
    if (r->first != nullptr)
        outer = *r->first;
    outer.document = document;
    put_first(&r->names, name, document);
    const struct js_scope *scope = scope_new(r, &outer, document, name);
    const struct js_value *wrong = scope != nullptr ? add(r, document, scope, KEYWORDS) : document;
    if (r->first == nullptr)
        r->first = document->scope;
    return wrong;
}

void js_references_deinit(struct js_references *r)
{
    map_deinit(&r->names);
    map_deinit(&r->uris);
    map_deinit(&r->anchors);
    map_deinit(&r->dynamic_names);
}

/* --- Following a reference --- */

static struct slice unescape(struct slice step, struct buffer *out)
{
    buffer_clear(out);
    for (const uint8_t *at = step.data, *end = at + step.size; at < end; at++) {
        uint8_t c = *at;
        if (c == '%' && end - at > 2 && isxdigit(at[1]) && isxdigit(at[2])) {
            c = (uint8_t)strtoul((char[]){(char)at[1], (char)at[2], 0}, nullptr, 16);
            at += 2;
        } else if (c == '~' && end - at > 1 && (at[1] == '0' || at[1] == '1')) {
            c = *++at == '0' ? '~' : '/';
        }
        buffer_append(out, &c, 1);
    }
    return buffer_slice(out);
}

static struct js_value *follow(const struct js_references *r, struct js_value *v,
                               struct slice fragment, struct buffer *scratch)
{
    if (fragment.size > 0 && fragment.data[0] != '/')
        return map_find(&r->anchors, anchor_key(v, fragment, scratch));
    for (size_t at = 1; v != nullptr && at <= fragment.size;) {
        struct slice step = slice_of(fragment.data + at, find_any(fragment, at, "/") - at);
        int64_t index;
        at += step.size + 1;
        if (v->kind == JSON_LIST && slice_to_number(step, 0, (int64_t)v->count - 1, &index))
            v = &v->items[index];
        else
            v = js_member(v, unescape(step, scratch));
    }
    return v;
}

struct js_value *js_references_find(const struct js_references *r, const struct js_value *ref)
{
    struct buffer scratch = {0};
    struct slice fragment = ref->text, uri = take_until(&fragment, "#");
    struct js_value *root = uri.size == 0 ? ref->scope->root : map_find(&r->names, uri);
    if (root == nullptr) {
        uri_resolve(ref->scope->uri, uri, &scratch);
        root = map_find(&r->uris, buffer_slice(&scratch));
    }
    struct js_value *target = follow(r, root, fragment, &scratch);
    /* Some generators give each property an id, and still mean the document by "#". */
    if (target == nullptr && uri.size == 0)
        target = follow(r, ref->scope->document, fragment, &scratch);
    buffer_deinit(&scratch);
    return target;
}
