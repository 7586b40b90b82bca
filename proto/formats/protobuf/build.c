/* Failures, limits and memory while a schema is built. */
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/utf8.h"
#include "proto/formats/protobuf/build_internal.h"

void pb_fail(struct pb_build *b, struct pb_place place, const char *fmt, ...)
{
    if (b->failed)
        return;
    b->failed = true;
    if (b->file != nullptr && !slice_is_null(b->file->path)) {
        text_show(b->why, b->file->path, false);
        buffer_printf(b->why, place.line > 0 ? ", " : ": ");
    }
    if (place.line > 0)
        buffer_printf(b->why, "line %u, column %u: ", place.line, place.column);
    char reason[1024];
    va_list args;
    va_start(args, fmt);
    vsnprintf(reason, sizeof(reason), fmt, args);
    va_end(args);
    text_show(b->why, slice_from_text(reason), false);
}

bool pb_is_lenient(const struct pb_build *b)
{
    return b->is_stored || !slice_is_null(b->file->path);
}

bool pb_spend(struct pb_build *b, size_t steps)
{
    size_t limit = b->arena->limit_bytes;
    b->steps += steps;
    if (b->steps > PB_STEPS_MAX)
        pb_fail(b, (struct pb_place){0},
                "the schema is too large: its names and options take more than %u MiB when they "
                "are written in full",
                PB_STEPS_MAX >> 20);
    if (limit > 0 && b->arena->used_bytes > limit)
        pb_fail(b, (struct pb_place){0},
                "the schema is too large: it needs more than %zu MiB of memory", limit >> 20);
    return !b->failed;
}

bool pb_may_nest(struct pb_build *b, struct pb_place place, int depth)
{
    if (depth > PB_DEPTH_MAX)
        pb_fail(b, place, "the schema is nested deeper than %d levels", PB_DEPTH_MAX);
    return pb_spend(b, (size_t)depth * 4);
}

void *pb_new(struct pb_build *b, size_t size)
{
    pb_spend(b, 0);
    return arena_need(b->arena, size);
}

void *pb_decl_new(struct pb_build *b, size_t size, enum pb_kind kind, struct pb_place place)
{
    struct pb_decl *decl = pb_new(b, size);
    *decl =
        (struct pb_decl){.kind = kind, .place = place, .order = b->decls_count++, .file = b->file};
    return decl;
}

struct pb_options *pb_options_of(struct pb_build *b, struct pb_decl *decl)
{
    if (decl->options == nullptr)
        decl->options = pb_new(b, sizeof(*decl->options));
    return decl->options;
}

struct slice pb_keep_text(struct pb_build *b)
{
    struct slice copy = arena_copy(b->arena, buffer_slice(&b->text));
    buffer_clear(&b->text);
    return copy;
}

void pb_set_syntax(struct pb_build *b, struct pb_place place, struct slice syntax)
{
    b->file->syntax = syntax;
    b->file->is_proto3 = slice_equals_text(syntax, "proto3");
    if (slice_equals_text(syntax, "editions"))
        pb_fail(b, place, "Protobuf editions are not supported; use the syntax proto3 or proto2");
    else if (!b->file->is_proto3 && !slice_equals_text(syntax, "proto2"))
        pb_fail(b, place, "the syntax \"%.*s\" is unknown; use proto3 or proto2", PB_ARG(syntax));
}
