/* Protobuf as a format: loads a schema's file with all that it imports. */
#include "proto/base/base64.h"
#include "proto/formats/format.h"
#include "proto/formats/protobuf/build_internal.h"
#include "proto/formats/protobuf/record_internal.h"

struct loader {
    struct pb_build build;
    struct map references, files; /* by path */
};

static struct pb_file *import_file(struct loader *l, struct slice path, struct pb_place place,
                                   int depth);

/* Every statement of a .proto file has a sign that base64 lacks. Returns null for text. */
static struct slice descriptor_bytes(struct pb_build *b, struct slice text)
{
    text = slice_trim(text);
    if (text.size == 0 || text.data[0] == '/' || memchr(text.data, ' ', text.size) != nullptr)
        return SLICE_NULL;
    struct buffer joined = {0}, bytes = {0};
    FOR_EACH (c, text.data, text.size)
        if (*c != '\n' && *c != '\r')
            buffer_append(&joined, c, 1);
    bool valid = base64_decode(buffer_slice(&joined), &bytes);
    struct slice copy = valid ? arena_copy(b->arena, buffer_slice(&bytes)) : SLICE_NULL;
    buffer_deinit(&joined);
    buffer_deinit(&bytes);
    return copy;
}

static struct pb_file *load_file(struct loader *l, struct slice path, struct slice text, int depth)
{
    struct pb_build *b = &l->build;
    struct pb_file *importer = b->file, *file = pb_new(b, sizeof(*file));
    file->path = slice_equals_text(path, PB_OPTIONS_PATH) ? SLICE(PB_DESCRIPTOR_PATH) : path;
    file->top.decl = (struct pb_decl){.kind = PB_IS_FILE, .file = file};
    file->gives_way = slice_equals_text(file->path, PB_DESCRIPTOR_PATH) &&
                      map_find(&l->references, path) == nullptr;
    if (!slice_is_null(path))
        map_put(&l->files, path, file);
    b->file = file;
    struct slice bytes = descriptor_bytes(b, text);
    if (!slice_is_null(bytes))
        pb_parse_descriptor(b, bytes);
    else if (text.size > 0)
        pb_parse_text(b, text);
    PB_FOR_EACH (import, file->imports)
        import->file = import_file(l, import->path, import->place, depth + 1);
    if (!b->failed)
        pb_declare_file(b);
    if (!b->failed)
        pb_link_file(b);
    if (!b->failed)
        pb_check_rules(b);
    file->is_linked = true;
    b->file = importer ?: file;
    return file;
}

/* A reference counts before a built-in file of the same path. */
static struct pb_file *import_file(struct loader *l, struct slice path, struct pb_place place,
                                   int depth)
{
    struct pb_build *b = &l->build;
    if (slice_equals_text(path, PB_OPTIONS_PATH) &&
        map_find(&l->references, SLICE(PB_DESCRIPTOR_PATH)) != nullptr)
        path = SLICE(PB_DESCRIPTOR_PATH);
    struct pb_file *file = map_find(&l->files, path);
    if (file != nullptr && !file->is_linked)
        pb_fail(b, place, "the imports of %.*s lead back to it", PB_ARG(path));
    if (file != nullptr || !pb_may_nest(b, place, depth))
        return file;
    const struct schema_import *reference = map_find(&l->references, path);
    struct slice text = reference != nullptr ? reference->text : pb_builtin_find(path);
    if (!slice_is_null(text))
        return load_file(l, path, text, depth);
    pb_fail(b, place,
            "the import \"%.*s\" is unknown; register that file, and add a reference of this name",
            PB_ARG(path));
    return nullptr;
}

/* Options need no import: neither Google's, nor Confluent's, which Kafka Connect writes. But the
 * schema may be the very file that declares them. */
static void import_options(struct loader *l)
{
    struct pb_build *b = &l->build;
    bool has_options = false;
    PB_FOR_EACH (decl, b->file->decls)
        has_options |= decl->options != nullptr;
    const struct pb_decl *standard =
        pb_lookup(b, b->root, SLICE("google.protobuf.FileOptions"), 1 << PB_IS_MESSAGE);
    if (!has_options)
        return;
    if (standard != nullptr)
        map_put(&l->files, SLICE(PB_OPTIONS_PATH), standard->file);
    else
        import_file(l, SLICE(PB_OPTIONS_PATH), (struct pb_place){0}, 0);
    if (pb_lookup(b, b->root, SLICE("confluent.Meta"), 1 << PB_IS_MESSAGE) == nullptr)
        import_file(l, SLICE(PB_META_PATH), (struct pb_place){0}, 0);
}

static const void *parse(struct arena *arena, const struct schema_source *source,
                         struct buffer *why)
{
    struct loader l = {.build = {.arena = arena, .why = why, .is_stored = source->is_stored}};
    struct pb_build *b = &l.build;
    FOR_EACH (import, source->imports, source->imports_count)
        map_put(&l.references, import->name, (void *)import);
    b->root = pb_new(b, sizeof(*b->root));
    b->schema = pb_new(b, sizeof(*b->schema));
    b->schema->file = load_file(&l, SLICE_NULL, source->text, 0);
    if (b->file->decls.count == 1 && b->file->imports.count == 0 && !b->file->is_proto3)
        pb_fail(b, (struct pb_place){0}, "the schema declares nothing");
    if (!b->failed)
        import_options(&l);
    if (!b->failed)
        pb_link_schema(b);
    if (!b->failed)
        pb_interpret_options(b);
    map_deinit(&l.references);
    map_deinit(&l.files);
    map_deinit(&b->symbols);
    buffer_deinit(&b->key);
    buffer_deinit(&b->text);
    return pb_spend(b, 0) ? b->schema : nullptr;
}

static void print(const void *parsed, enum schema_form form, struct buffer *out)
{
    const struct pb_schema *schema = parsed;
    if (form != SCHEMA_SERIALIZED) {
        pb_print_text(schema->file, form == SCHEMA_NORMALIZED, out);
        return;
    }
    struct buffer bytes = {0};
    pb_print_descriptor(schema->file, &bytes);
    base64_append(out, buffer_slice(&bytes));
    buffer_deinit(&bytes);
}

static struct slice record_name(const void *parsed, struct schema_record record)
{
    const struct pb_message *m = pb_indexes_read(parsed, &record, nullptr);
    return m != nullptr ? m->decl.full_name : SLICE_NULL;
}

const struct format PROTOBUF_FORMAT = {
    .parse = parse,
    .print = print,
    .reads = pb_reads,
    .decode = pb_decode,
    .encode = pb_encode,
    .record_name = record_name,
};
