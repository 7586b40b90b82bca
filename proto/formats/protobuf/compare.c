/*
 * Whether one schema reads the records of another. Messages are paired by their names within their
 * packages, and fields by their numbers. Each pair is compared once: all messages of the writer's
 * own file, and the imported ones that those use.
 */
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/map.h"
#include "proto/formats/protobuf/model_internal.h"

constexpr int TYPE_TEXT_SIZE = 256;

struct pair {
    const struct pb_message *reader, *writer;
};

struct comparison {
    struct buffer *why;
    int obstacles;
    VEC(struct pair) queue;
    struct map queued;
};

PRINTF(3, 4)
static void refuse(struct comparison *c, const struct pb_decl *at, const char *fmt, ...)
{
    if (c->obstacles++ >= SCHEMA_OBSTACLES_MAX)
        return;
    char reason[1024];
    va_list args;
    va_start(args, fmt);
    vsnprintf(reason, sizeof(reason), fmt, args);
    va_end(args);
    struct slice scope = at->scope->full_name;
    buffer_printf(c->why, "%.*s%s%.*s: %s\n", SLICE_ARG(scope), scope.size > 0 ? "." : "",
                  SLICE_ARG(at->name), reason);
}

static void enqueue(struct comparison *c, struct pair p)
{
    if (map_put(&c->queued, MAP_KEY(p), c) == nullptr)
        vec_push(&c->queue, p);
}

/* An imported message may move to another package, since records do not have its name. */
static struct slice name_in_package(const struct pb_message *m)
{
    struct slice name = m->decl.full_name, package = m->decl.file->package;
    size_t skipped = package.size > 0 ? package.size + 1 : 0;
    return slice_of(name.data + skipped, name.size - skipped);
}

static bool type_reads(struct comparison *c, const struct pb_field *r, const struct pb_field *w)
{
    if (PB_TYPES[r->type].family != PB_TYPES[w->type].family || pb_is_map(r) != pb_is_map(w))
        return false;
    const struct pb_message *rm = r->target.message, *wm = w->target.message;
    if (wm == nullptr)
        return true;
    if (wm->is_map_entry)
        return type_reads(c, rm->by_number.items[0], wm->by_number.items[0]) &&
               type_reads(c, rm->by_number.items[1], wm->by_number.items[1]);
    if (!slice_equal(rm->decl.full_name, wm->decl.full_name) &&
        !slice_equal(name_in_package(rm), name_in_package(wm)))
        return false;
    enqueue(c, (struct pair){rm, wm});
    return true;
}

static const char *describe(const struct pb_field *f, char text[static TYPE_TEXT_SIZE])
{
    if (pb_is_map(f))
        snprintf(text, TYPE_TEXT_SIZE, "map<%s, %.*s>",
                 PB_TYPES[f->target.message->by_number.items[0]->type].name,
                 PB_ARG(pb_field_type_name(f->target.message->by_number.items[1])));
    else
        snprintf(text, TYPE_TEXT_SIZE, "%s%s%.*s", f->label == PB_REPEATED ? "repeated " : "",
                 f->type == PB_GROUP ? "group " : "", PB_ARG(pb_field_type_name(f)));
    return text;
}

/* A single number does not read a packed list. The reverse does no harm, but Confluent's registry
 * allows it only for a field that had no label. */
static bool count_reads(const struct pb_field *r, const struct pb_field *w)
{
    return !pb_is_number(w->wire) || w->label == PB_NO_LABEL ||
           (r->label == PB_REPEATED) == (w->label == PB_REPEATED);
}

static void compare_required(struct comparison *c, const struct pb_message *m,
                             const struct pb_message *other, const char *side)
{
    PB_FOR_EACH (f, m->required) {
        const struct pb_field *same = pb_field_find(other, f->number);
        if (same == nullptr || same->label != PB_REQUIRED)
            refuse(
                c, &f->decl,
                "only the %s requires field %d; keep required fields, and make new ones optional",
                side, f->number);
    }
}

/* The reader keeps only one member, so the writer must not be able to set two. */
static void compare_joined(struct comparison *c, const struct pb_oneof *oneof,
                           const struct pb_message *writer)
{
    const struct pb_field *first = nullptr;
    PB_FOR_EACH (r, oneof->fields) {
        const struct pb_field *w = pb_field_find(writer, r->number);
        if (w != nullptr && first != nullptr && (w->oneof == nullptr || w->oneof != first->oneof)) {
            refuse(c, &oneof->decl,
                   "the writer may set both %.*s and %.*s, but the reader's oneof keeps only one; "
                   "give the members of the oneof new numbers",
                   PB_ARG(first->decl.name), PB_ARG(w->decl.name));
            return;
        }
        first = first ?: w;
    }
}

static void compare_oneofs(struct comparison *c, const struct pb_message *reader,
                           const struct pb_message *writer)
{
    struct map by_name = {0};
    PB_FOR_EACH (oneof, reader->oneofs) {
        map_put(&by_name, oneof->decl.name, oneof);
        compare_joined(c, oneof, writer);
    }
    PB_FOR_EACH (oneof, writer->oneofs) {
        const struct pb_oneof *same = map_find(&by_name, oneof->decl.name);
        PB_FOR_EACH (w, oneof->fields) {
            const struct pb_field *r = pb_field_find(reader, w->number);
            if (same != nullptr && (r == nullptr || r->oneof != same))
                refuse(c, &w->decl,
                       "the reader's oneof %.*s lacks the writer's field %d, and would look unset; "
                       "both need that member",
                       PB_ARG(oneof->decl.name), w->number);
        }
    }
    map_deinit(&by_name);
}

static void compare_messages(struct comparison *c, const struct pb_message *reader,
                             const struct pb_message *writer)
{
    PB_FOR_EACH (w, writer->by_number) {
        const struct pb_field *r = pb_field_find(reader, w->number);
        char texts[2][TYPE_TEXT_SIZE];
        if (r != nullptr && !(type_reads(c, r, w) && count_reads(r, w)))
            refuse(c, &r->decl,
                   "the reader's %s cannot read the writer's %s in field %d; keep the type, or "
                   "use a new number",
                   describe(r, texts[0]), describe(w, texts[1]), w->number);
    }
    compare_required(c, reader, writer, "reader");
    compare_required(c, writer, reader, "writer");
    compare_oneofs(c, reader, writer);
}

bool pb_reads(const void *reader, const void *writer, size_t *steps, struct buffer *why)
{
    const struct pb_schema *r = reader, *w = writer;
    if (!slice_equal(r->file->package, w->file->package)) {
        buffer_printf(why,
                      "the reader's package is \"%.*s\", and the writer's is \"%.*s\"; keep the "
                      "package, or use another subject\n",
                      SLICE_ARG(r->file->package), SLICE_ARG(w->file->package));
        return false;
    }
    struct comparison c = {.why = why};
    PB_FOR_EACH (m, w->messages) {
        if (m->decl.file != w->file || m->is_map_entry || m->implied)
            continue;
        const struct pb_message *same = pb_message_find(r, m->decl.full_name);
        if (same != nullptr && same->decl.file == r->file)
            enqueue(&c, (struct pair){same, m});
        else
            refuse(&c, &m->decl,
                   "the reader's file lacks this message of the writer; both need it, even if no "
                   "field uses it");
    }
    size_t taken = 0;
    for (size_t i = 0; i < c.queue.count && taken <= SCHEMA_COMPARE_STEPS_MAX; i++) {
        struct pair p = c.queue.items[i];
        taken += 1 + p.reader->by_number.count + p.writer->by_number.count;
        compare_messages(&c, p.reader, p.writer);
    }
    if (taken > SCHEMA_COMPARE_STEPS_MAX && c.obstacles++ == 0)
        buffer_printf(why, "comparing the schemas takes more than %d steps\n",
                      SCHEMA_COMPARE_STEPS_MAX);
    *steps += SCHEMA_SMALL_STEPS * taken;
    vec_deinit(&c.queue);
    map_deinit(&c.queued);
    return c.obstacles == 0;
}
