/*
 * Whether one schema reads the records of another, by Avro's rules of resolution.
 *
 * A pair of named types counts as fitting while it is compared, which ends recursion. If it does
 * not fit after all, the pairs that were found to fit meanwhile are forgotten.
 */
#include "proto/base/map.h"
#include "proto/base/vec.h"
#include "proto/formats/avro/avro.h"

struct pair {
    const struct avro_type *reader, *writer;
};

struct comparison {
    struct buffer *why;
    struct map fitting, failed, reported; /* sets of pairs */
    VEC(struct pair) assumed;             /* `fitting`, in order */
    size_t steps;
    int depth, obstacles;
    int trials; /* above 0, another branch may still fit, so nothing is reported */
};

static bool reads(struct comparison *c, struct pair p, const struct avro_path *path);

static bool reports(struct comparison *c)
{
    return c->trials == 0 && c->steps <= SCHEMA_COMPARE_STEPS_MAX &&
           c->obstacles++ < SCHEMA_OBSTACLES_MAX;
}

/* It is always false. */
#define OBSTACLE(c, path, ...) (reports(c) && avro_refuse((c)->why, path, __VA_ARGS__))

static bool names_match(struct comparison *c, struct pair p)
{
    if (slice_equal(avro_plain(p.reader->name), avro_plain(p.writer->name)))
        return true;
    for (const struct json *alias = p.reader->aliases; alias != nullptr;
         alias = alias->next, c->steps++)
        if (slice_equal(alias->text, p.writer->name))
            return true;
    return false;
}

/* Looks at kinds and names, not at what the types contain. */
static bool matches(struct comparison *c, struct pair p)
{
    enum avro_kind r = p.reader->kind, w = p.writer->kind;
    if (r == w)
        return r < AVRO_RECORD || names_match(c, p);
    return (w >= AVRO_INT && w < r && r <= AVRO_DOUBLE) ||
           (MIN(r, w) == AVRO_BYTES && MAX(r, w) == AVRO_STRING);
}

static bool mismatch(struct comparison *c, struct pair p, const struct avro_path *path)
{
    if (!reports(c))
        return false;
    avro_refuse(c->why, path, "the reader's ");
    avro_describe(c->why, p.reader);
    buffer_printf(c->why, " cannot read the writer's ");
    avro_describe(c->why, p.writer);
    if (p.reader->kind == p.writer->kind && !names_match(c, p))
        buffer_printf(c->why, "; keep the name, or give the reader the alias \"" SLICE_FMT "\"\n",
                      SLICE_ARG(p.writer->name));
    else if (p.reader->kind == AVRO_UNION || p.writer->kind == AVRO_NULL)
        buffer_printf(c->why, "; the reader needs a union with that type\n");
    else
        buffer_printf(c->why, "; keep the type, and use a new %s for the other one\n",
                      path != nullptr ? "field with a default" : "subject");
    return false;
}

static bool field_reads(struct comparison *c, const struct avro_member *field,
                        const struct avro_type *writer, const struct avro_path *path)
{
    const struct avro_member *written = avro_member_find(writer, field->name);
    for (const struct json *alias = field->aliases; alias != nullptr;
         alias = alias->next, c->steps++) {
        const struct avro_member *other = avro_member_find(writer, alias->text);
        if (other != nullptr && written != nullptr && other != written)
            return OBSTACLE(c, path,
                            "it matches two of the writer's fields; remove the alias \"" SLICE_FMT
                            "\"\n",
                            SLICE_ARG(other->name));
        written = other != nullptr ? other : written;
    }
    if (written != nullptr)
        return reads(c, (struct pair){field->type, written->type}, path);
    if (field->fallback != nullptr)
        return true;
    bool is_nullable =
        field->type->kind == AVRO_UNION && avro_member_find(field->type, SLICE("null")) != nullptr;
    return OBSTACLE(c, path,
                    "the writer does not have it, and the reader has no default; give it %s, or an "
                    "alias if it was renamed\n",
                    is_nullable ? "\"default\": null" : "a \"default\"");
}

static bool symbol_is_read(struct comparison *c, const struct avro_type *reader,
                           struct slice symbol, const struct avro_path *path)
{
    return reader->has_fallback || avro_member_find(reader, symbol) != nullptr ||
           OBSTACLE(c, path,
                    "the reader's enum " SLICE_FMT " lacks the writer's symbol " SLICE_FMT
                    "; it needs that symbol, or a \"default\"\n",
                    SLICE_ARG(reader->name), SLICE_ARG(symbol));
}

static bool members_read(struct comparison *c, struct pair p, const struct avro_path *path)
{
    const struct avro_type *listed = p.reader->kind == AVRO_ENUM ? p.writer : p.reader;
    bool good = true;
    c->steps += listed->count;
    FOR_EACH (m, listed->members, listed->count) {
        if (listed->kind == AVRO_ENUM)
            good &= symbol_is_read(c, p.reader, m->name, path);
        else
            good &= field_reads(c, m, p.writer, &(struct avro_path){path, m->name, 0});
    }
    return good;
}

static bool named_reads(struct comparison *c, struct pair p, const struct avro_path *path)
{
    struct map *failed = c->trials > 0 ? &c->failed : &c->reported;
    size_t before = c->assumed.count;
    if (map_find(failed, MAP_KEY(p)) != nullptr)
        return false;
    if (map_put(&c->fitting, MAP_KEY(p), c) != nullptr)
        return true;
    c->steps += 16; /* so the steps bound the memory, too */
    vec_push(&c->assumed, p);
    if (members_read(c, p, path))
        return true;
    for (; c->assumed.count > before; c->assumed.count--)
        map_remove(&c->fitting, MAP_KEY(c->assumed.items[c->assumed.count - 1]));
    map_put(failed, MAP_KEY(p), c);
    return false;
}

static bool try_branch(struct comparison *c, struct pair p)
{
    c->trials++;
    bool good = reads(c, p, nullptr);
    c->trials--;
    return good;
}

/* If no branch reads the type, the one with the same name explains why. */
static bool any_branch_reads(struct comparison *c, struct pair p, const struct avro_path *path)
{
    const struct avro_member *nearest = avro_member_find(p.reader, p.writer->name);
    if (nearest != nullptr && try_branch(c, (struct pair){nearest->type, p.writer}))
        return true;
    c->steps += p.reader->count;
    FOR_EACH (m, p.reader->members, p.reader->count) {
        struct pair branch = {m->type, p.writer};
        if (m == nearest || !matches(c, branch))
            continue;
        if (try_branch(c, branch))
            return true;
        nearest = nearest != nullptr ? nearest : m;
    }
    if (nearest == nullptr || c->trials > 0)
        return mismatch(c, p, path);
    return reads(c, (struct pair){nearest->type, p.writer}, path);
}

static bool kind_reads(struct comparison *c, struct pair p, const struct avro_path *path)
{
    const struct avro_type *r = p.reader, *w = p.writer;
    if (w->kind == AVRO_UNION) {
        bool good = true;
        FOR_EACH (m, w->members, w->count)
            good &= reads(c, (struct pair){r, m->type}, path);
        return good;
    }
    if (r->kind == AVRO_UNION)
        return any_branch_reads(c, p, path);
    if (!matches(c, p) || (r->kind == AVRO_FIXED && r->count != w->count))
        return mismatch(c, p, path);
    if (r->items != nullptr)
        return reads(c, (struct pair){r->items, w->items},
                     &(struct avro_path){path, SLICE_NULL, -1});
    return r->members == nullptr || named_reads(c, p, path);
}

static bool reads(struct comparison *c, struct pair p, const struct avro_path *path)
{
    /* A union takes two calls for its one level of JSON. */
    c->steps += c->depth > 2 * SCHEMA_JSON_DEPTH_MAX ? SCHEMA_COMPARE_STEPS_MAX : 1;
    if (c->steps > SCHEMA_COMPARE_STEPS_MAX)
        return false;
    c->depth++;
    bool good = kind_reads(c, p, path);
    c->depth--;
    return good;
}

bool avro_reads(const void *reader, const void *writer, size_t *steps, struct buffer *why)
{
    struct comparison c = {.why = why};
    bool good = reads(&c, (struct pair){reader, writer}, nullptr);
    if (!good && c.obstacles == 0)
        buffer_printf(
            why, "the schemas are nested too deeply, or comparing them takes more than %d steps\n",
            SCHEMA_COMPARE_STEPS_MAX);
    *steps += SCHEMA_SMALL_STEPS * MIN(c.steps, SCHEMA_COMPARE_STEPS_MAX);
    map_deinit(&c.fitting);
    map_deinit(&c.failed);
    map_deinit(&c.reported);
    vec_deinit(&c.assumed);
    return good;
}
