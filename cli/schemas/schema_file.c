/* See schema_file.h. */
#include "cli/schemas/schema_file.h"

#include "cli/output/say.h"
#include "proto/text/names.h"
#include "proto/text/text_file.h"

/* Line ends become LF, which alone ends a comment in Protobuf. */
static const char *text_read(struct arena *arena, const char *path, struct slice *out)
{
    struct buffer file = {0}, text = {0};
    const char *error = text_file_read(strcmp(path, "-") == 0 ? "/dev/stdin" : path, &file);
    for (struct slice rest = buffer_slice(&file), line; text_next_line(&rest, &line);) {
        buffer_append_slice(&text, line);
        buffer_append(&text, "\n", 1);
    }
    *out = arena_copy(arena, buffer_slice(&text));
    buffer_deinit(&file);
    buffer_deinit(&text);
    return error == nullptr && slice_is_blank(*out) ? "it is empty" : error;
}

static bool has_ending(const char *path, const char *ending)
{
    const char *dot = strrchr(path, '.');
    return dot != nullptr && strcasecmp(dot, ending) == 0;
}

static const char *type_by_name(const char *path)
{
    return has_ending(path, ".avsc") ? "AVRO" : has_ending(path, ".proto") ? "PROTOBUF" : nullptr;
}

/* Returns NULL for {"type": "string"} and the like, which both languages have. */
static const char *type_by_tree(const struct json *tree)
{
    struct slice type = sr_text(tree, "type");
    if (tree->kind != JSON_MAP ||
        names_have(SLICE("record,enum,fixed,map,int,long,float,double,bytes"), type))
        return "AVRO";
    for (const struct json *it = tree->first; it != nullptr; it = it->next)
        if (names_have(SLICE("$schema,$id,$ref,properties,oneOf,anyOf,allOf"), it->key))
            return "JSON";
    if (names_have(SLICE("object,integer,number"), type))
        return "JSON";
    return json_get(tree, "fields") != nullptr ? "AVRO" : nullptr;
}

int schema_file_read(struct arena *arena, const char *path, const char *type,
                     struct sr_version *out)
{
    struct slice text;
    const struct json *tree = nullptr;
    int chosen = names_find_word("avro,protobuf,json", slice_from_text(type));
    if (type != nullptr && chosen < 0)
        return say(STATUS_USAGE, "\"%s\" is not a type: use avro, protobuf or json", type);
    const char *error = text_read(arena, path, &text);
    if (error != nullptr)
        return say_unread(path, error);
    type = type != nullptr ? schema_type_name((enum schema_type)chosen) : type_by_name(path);
    if (strchr("{[\"", slice_trim(text).data[0]) == nullptr && !has_ending(path, ".json"))
        type = type != nullptr ? type : "PROTOBUF";
    else if ((tree = json_read_strict(arena, text, SCHEMA_JSON_DEPTH_MAX, &(size_t){0})) == nullptr)
        error = text_json(arena, text, &tree);
    if (tree != nullptr && type_by_tree(tree) == nullptr && json_get(tree, "type") == nullptr &&
        sr_version_read(arena, tree, out)) {
        out->type = chosen >= 0 ? slice_from_text(type) : out->type;
        out->version = out->id = -1;
        out->guid = SLICE_NULL;
        return STATUS_DONE;
    }
    if (type == nullptr && tree == nullptr)
        return say_unread(path, error);
    if (type == nullptr && (type = type_by_tree(tree)) == nullptr)
        return say(STATUS_USAGE, "%s may be Avro or JSON Schema. Add --type avro or --type json",
                   path);
    *out =
        (struct sr_version){.version = -1, .id = -1, .type = slice_from_text(type), .text = text};
    return STATUS_DONE;
}
