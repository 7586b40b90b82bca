/*
 * A Protobuf schema in memory. Text and descriptors are read into the same structs. The members
 * below "linked" are filled in afterwards. Everything lies in the schema's arena.
 */
#pragma once

#include "proto/formats/limits.h"
#include "proto/formats/protobuf/wire_internal.h"

/* For "%.*s": the beginning of a name from the source. */
#define PB_ARG(s) SLICE_ARG(slice_of((s).data, MIN((s).size, 200u)))

#define PB_LIST(type)                                                                              \
    struct {                                                                                       \
        struct type **items;                                                                       \
        size_t count;                                                                              \
    }

/* `item` is each pointer of a PB_LIST in turn. */
#define PB_FOR_EACH(item, list)                                                                    \
    for (typeof(*(list).items) item, *item##_at = (list).items;                                    \
         item##_at != nullptr && item##_at < (list).items + (list).count && (item = *item##_at);   \
         item##_at++)

/* Both count from 1. They are 0 in a descriptor. */
struct pb_place {
    uint32_t line, column;
};

enum pb_shape {
    PB_WORD,   /* a number or a name */
    PB_QUOTED, /* `text` has no escapes */
    PB_BRACES,
    PB_BRACKETS,
    PB_PATH, /* the a of a.b = 1, with one part */
};

struct pb_parts {
    struct pb_option **items;
    size_t count;
};

/* An option, or a part of its value. */
struct pb_option {
    struct slice name, text;
    struct pb_parts parts;
    struct pb_place place;
    enum pb_shape shape;
    uint32_t order; /* of its field */
    bool custom;    /* the name is that of an extension */
};

/* The options of one declaration. Only the schema's own file has all three forms. */
struct pb_options {
    struct pb_option written, canonical; /* their parts are the options */
    struct slice bytes;                  /* as in a descriptor */
};

enum pb_kind {
    PB_IS_PACKAGE,
    PB_IS_FILE,
    PB_IS_MESSAGE,
    PB_IS_FIELD,
    PB_IS_EXTENSION,
    PB_IS_ONEOF,
    PB_IS_ENUM,
    PB_IS_CONSTANT,
    PB_IS_SERVICE,
    PB_IS_METHOD,
    PB_IS_RANGE,
};

/* The first member of everything that is declared. */
struct pb_decl {
    struct slice name;
    struct pb_options *options; /* or NULL */
    struct pb_place place;
    enum pb_kind kind;
    uint32_t order; /* among all declarations */
    struct pb_file *file;
    /* linked */
    struct pb_decl *scope;
    struct slice full_name; /* not of fields and enum values */
};

/* Numbers that are reserved or left to extensions, or a reserved name. */
struct pb_range {
    struct pb_decl decl;
    int32_t first, last;
    bool reserved, has_to;
    bool continues; /* the statement of the range before it */
};

struct pb_ranges {
    struct pb_range **items;
    size_t count;
};

struct pb_constant {
    struct pb_decl decl;
    int32_t number;
    const struct pb_constant *first_alias; /* linked, in the first of a number: the first by name */
};

struct pb_enum {
    struct pb_decl decl;
    PB_LIST(pb_constant) constants;
    struct pb_ranges reserved;
    /* linked */
    PB_LIST(pb_constant) by_number, by_name;
    bool is_null; /* google.protobuf.NullValue */
};

/* The name of a type. Once it is linked, one of the pointers is set. */
struct pb_target {
    struct slice written;
    struct pb_message *message;
    struct pb_enum *enumeration;
};

/* The numbers are those of descriptors. */
enum pb_label { PB_NO_LABEL, PB_OPTIONAL, PB_REQUIRED, PB_REPEATED };

/* An `extend` statement. A descriptor has one for each extension. */
struct pb_extend {
    struct pb_target target;
    uint32_t order;
    uint32_t target_order; /* linked: `order` of the scope's first statement with this target */
};

struct pb_field {
    struct pb_decl decl;
    int32_t number;
    enum pb_type type;
    enum pb_label label;
    struct pb_target target;
    struct pb_oneof *oneof;
    struct pb_extend *extend;
    struct pb_option *written_default, *written_json_name;
    /* linked */
    struct pb_option *canonical_default;
    struct slice json_name;    /* of an extension: its full name in brackets */
    struct pb_decl *own_oneof; /* what a descriptor has for `optional` in proto3 */
    uint16_t required_index;
    uint8_t wire;
    bool packed, needs_utf8, has_own_json_name;
    bool has_presence; /* if not, a missing value is the same as zero or an empty list */
};

struct pb_fields {
    struct pb_field **items;
    size_t count;
};

struct pb_oneof {
    struct pb_decl decl;
    struct pb_fields fields;
    /* linked */
    uint32_t index;
    int32_t number_min;
};

/* A file's top level is one as well, without fields. */
struct pb_message {
    struct pb_decl decl;
    struct pb_fields fields;     /* with those of the oneofs */
    struct pb_fields extensions; /* that are declared here, of any message */
    PB_LIST(pb_oneof) oneofs;
    PB_LIST(pb_message) nested;
    PB_LIST(pb_enum) enums;
    struct pb_ranges reserved, extension_ranges;
    bool is_map_entry;
    bool implied;           /* by `map<,>` or `group`: it has no `message` statement */
    struct pb_field *owner; /* the field that implies it, or could */
    /* linked */
    struct pb_fields by_number, by_json_name; /* with the extensions of this message */
    struct pb_fields by_name, required, without_presence;
    struct pb_ranges sorted_ranges;  /* of both kinds, without names */
    PB_LIST(pb_message) by_index[2]; /* indexes.c */
    uint32_t index;                  /* in the first of these lists of its scope */
    const struct pb_known *known;    /* if it has a JSON form of its own */
};

struct pb_method {
    struct pb_decl decl;
    struct pb_target targets[2]; /* request and response */
    bool streams[2];
};

struct pb_service {
    struct pb_decl decl;
    PB_LIST(pb_method) methods;
};

enum pb_import_kind { PB_PLAIN, PB_PUBLIC, PB_WEAK };

struct pb_import {
    struct slice path;
    struct pb_place place;
    enum pb_import_kind kind;
    struct pb_file *file; /* linked */
};

struct pb_file {
    struct slice path; /* null for the schema's own file */
    struct slice syntax, package;
    bool is_proto3, is_descriptor;
    bool gives_way; /* it is the built-in descriptor.proto, or a part of that */
    PB_LIST(pb_import) imports;
    struct pb_message top;
    PB_LIST(pb_service) services;
    /* linked */
    PB_LIST(pb_decl) decls;
    const struct pb_file *visible_to;
    bool is_linked;
};

struct pb_schema {
    struct pb_file *file;
    PB_LIST(pb_message) messages; /* of all files, by full name */
};

/* These return NULL if there is none. */
const struct pb_message *pb_message_find(const struct pb_schema *schema, struct slice full_name);
const struct pb_field *pb_field_search(const struct pb_message *m, int32_t number);
/* By its name or its JSON name. */
const struct pb_field *pb_field_named(const struct pb_message *m, struct slice name);
const struct pb_constant *pb_constant_find(const struct pb_enum *e, int32_t number);
const struct pb_constant *pb_constant_named(const struct pb_enum *e, struct slice name);
const struct pb_range *pb_range_find(struct pb_ranges sorted, int32_t number);

static inline const struct pb_field *pb_field_find(const struct pb_message *m, int32_t number)
{
    size_t usual = (size_t)number - 1;
    if (usual < m->by_number.count && m->by_number.items[usual]->number == number)
        return m->by_number.items[usual];
    return pb_field_search(m, number);
}

static inline bool pb_is_map(const struct pb_field *f)
{
    return f->type == PB_MESSAGE && f->target.message->is_map_entry;
}

/* The key that the field has in a decoded record. */
static inline struct slice pb_field_key(const struct pb_field *f)
{
    return f->extend != nullptr ? f->json_name : f->decl.name;
}

/* A scalar's keyword, or a full name. */
struct slice pb_field_type_name(const struct pb_field *f);

/* Defines an order for PB_SORT. */
#define PB_ORDER(name, type, member)                                                               \
    static int name(const void *a, const void *b)                                                  \
    {                                                                                              \
        const struct type *x = *(struct type *const *)a, *y = *(struct type *const *)b;            \
        return ORDER(x->member, y->member);                                                        \
    }

/* Sets `to` to a copy of the list `from`, in which equal items keep their order. */
#define PB_SORT(arena, to, from, order)                                                            \
    ((to).items = pb_sorted(arena, (from).items, (from).count, order), (to).count = (from).count)
void *pb_sorted(struct arena *arena, const void *items, size_t count,
                int (*order)(const void *, const void *));

#define PB_PUSH(arena, list, item)                                                                 \
    ((list).items = pb_grown(arena, (list).items, (list).count),                                   \
     (list).items[(list).count++] = (item))
/* The capacity follows from the count, so nothing may be pushed to a sorted copy. */
void *pb_grown(struct arena *arena, void *items, size_t count);

void pb_print_text(const struct pb_file *file, bool normalized, struct buffer *out);
void pb_print_descriptor(const struct pb_file *file, struct buffer *out);
/* With `ascii`, other characters are escaped too. */
void pb_escape(struct buffer *out, struct slice bytes, bool ascii);
void pb_camel_case(struct buffer *out, struct slice name, bool capital);
bool pb_reads(const void *reader, const void *writer, size_t *steps, struct buffer *why);
