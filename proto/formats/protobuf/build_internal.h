/*
 * The steps from a source to a schema. The first failure is kept, and every loop ends at it, so
 * that most functions need not return one.
 */
#pragma once

#include "proto/base/map.h"
#include "proto/formats/protobuf/model_internal.h"

struct pb_build {
    struct arena *arena;
    struct buffer *why;
    bool failed, is_stored;
    size_t steps;
    uint32_t decls_count;
    struct pb_schema *schema;
    struct pb_file *file;     /* that is being worked on */
    struct pb_decl *root;     /* the package without a name */
    struct pb_decl *standard; /* the scope of the files that give way, or NULL */
    struct map symbols;       /* by scope and name */
    struct buffer key, text;  /* for a moment's use */
};

/* build.c */
void pb_fail(struct pb_build *b, struct pb_place place, const char *fmt, ...) PRINTF(3, 4);
/* For a fault that records can be read with. It passes in what a registry holds: a stored schema,
 * or an import. */
#define PB_FLAW(b, ...) (pb_is_lenient(b) ? (void)0 : pb_fail(b, __VA_ARGS__))
bool pb_is_lenient(const struct pb_build *b);
/* Counts steps, and checks the memory. False after any failure. */
bool pb_spend(struct pb_build *b, size_t steps);
bool pb_may_nest(struct pb_build *b, struct pb_place place, int depth);
/* Never NULL. Beyond the arena's limit the build fails. */
void *pb_new(struct pb_build *b, size_t size);
/* The same, for a struct that begins with a pb_decl. */
void *pb_decl_new(struct pb_build *b, size_t size, enum pb_kind kind, struct pb_place place);
struct pb_options *pb_options_of(struct pb_build *b, struct pb_decl *decl);
/* Returns a copy of b->text, and clears it. */
struct slice pb_keep_text(struct pb_build *b);
void pb_set_syntax(struct pb_build *b, struct pb_place place, struct slice syntax);

/* names.c */
struct slice pb_json_name(struct pb_build *b, struct slice field_name);
struct slice pb_entry_name(struct pb_build *b, struct slice field_name);
struct slice pb_lower_name(struct pb_build *b, struct slice group_name);
/* Enters the names of b->file, and lists its declarations. */
void pb_declare_file(struct pb_build *b);
struct pb_decl *pb_member_find(struct pb_build *b, const struct pb_decl *scope, struct slice name);
/* Searches from `scope` outwards, for one of the kinds in the mask. It prefers what b->file has
 * imported. */
struct pb_decl *pb_lookup(struct pb_build *b, struct pb_decl *scope, struct slice name, int kinds);

/* Each of these works on b->file. */
void pb_parse_text(struct pb_build *b, struct slice text);
void pb_parse_descriptor(struct pb_build *b, struct slice bytes);
void pb_link_file(struct pb_build *b);
void pb_check_rules(struct pb_build *b);
void pb_interpret_options(struct pb_build *b);
/* After the last file, since any file may extend a message. */
void pb_link_schema(struct pb_build *b);

/* options.c: a standard option that is true or false. */
bool pb_flag(const struct pb_decl *decl, const char *name, int32_t number, bool otherwise);
void pb_interpret_default(struct pb_build *b, struct pb_field *f);

/* builtin.c: the text of a file that needs no reference, or null. */
struct slice pb_builtin_find(struct slice path);
/* The part of descriptor.proto that declares the options. Most schemas need no more of it. */
#define PB_OPTIONS_PATH    "google/protobuf/descriptor.proto (options)"
#define PB_DESCRIPTOR_PATH "google/protobuf/descriptor.proto"
#define PB_META_PATH       "confluent/meta.proto"
