/* Reading and writing records by a schema. */
#pragma once

#include "proto/formats/format.h"
#include "proto/formats/protobuf/model_internal.h"

bool pb_decode(const void *parsed, struct schema_record record, struct buffer *json,
               struct buffer *why);
bool pb_encode(const void *parsed, struct slice message, const struct json *value,
               struct buffer *out, struct buffer *why);

/* --- indexes.c --- */

void pb_indexes_assign(struct arena *arena, struct pb_message *parent);
/* Returns the record's message, and leaves only its fields in record->body. `why` may be NULL. */
const struct pb_message *pb_indexes_read(const struct pb_schema *schema,
                                         struct schema_record *record, struct buffer *why);
void pb_indexes_write(const struct pb_message *m, struct buffer *out);

/* --- check.c --- */

struct pb_check {
    bool allows_missing; /* required fields */
    bool saw_unknown;
    /* after a failure */
    const struct pb_message *message;
    const struct pb_field *field; /* or NULL */
    const char *reason;           /* NULL: it is nested too deeply */
};

/* One pass, without allocating. `depth` is the number of messages around this one. */
bool pb_check(struct pb_check *c, const struct pb_message *m, struct slice bytes, int depth);
void pb_check_explain(const struct pb_check *c, struct buffer *why);

/* --- gather.c: for bytes that pb_check() has accepted --- */

/* The items of a message and of all messages around it. It moves as it grows. */
struct pb_stack {
    VEC(struct pb_item) all;
    VEC(int32_t) winners; /* by oneof */
    bool is_full;         /* items were left out */
};

/* Positions in the stack. */
struct pb_span {
    size_t first, end;
};

void pb_stack_deinit(struct pb_stack *s);
struct pb_span pb_stack_push(struct pb_stack *s, struct slice bytes);
/* Pushes the items of one message, sorted by number. Its bytes are those of all `parts`. */
struct pb_span pb_gather(struct pb_stack *s, const struct pb_message *m, struct pb_span parts);
void pb_release(struct pb_stack *s, struct pb_span top);
/* Takes the items with this number off the front. There may be none. */
struct pb_span pb_take_run(const struct pb_stack *s, struct pb_span *rest, int32_t number);
/* The value of a scalar that is not repeated: the last one, or zero. */
struct pb_item pb_last(const struct pb_stack *s, struct pb_span run);

/* The values of one field. Begin with its run in `rest`. */
struct pb_values {
    struct pb_span rest;
    struct slice packed;
    struct pb_item item;  /* the value, if it is a scalar */
    struct pb_span parts; /* the value, if it is a message */
};
bool pb_next_value(const struct pb_stack *s, const struct pb_field *f, struct pb_values *v);

/* --- known.c: messages with a JSON form of their own --- */

constexpr int PB_KNOWN_FIELDS_MAX = 6;

enum pb_known_form {
    PB_AS_TEXT,  /* by `show` and `parse` */
    PB_AS_FIELD, /* the value of its only field */
    PB_AS_VALUE, /* any JSON */
    PB_AS_ANY,
};

struct pb_known {
    const char *full_name;
    enum pb_known_form form;
    enum pb_type types[PB_KNOWN_FIELDS_MAX]; /* of the fields 1, 2, … */
    bool repeated;
    /* `items` are sorted by number. False: it has no such text, and nothing was written. */
    bool (*show)(const struct pb_item *items, size_t count, struct buffer *json);
    bool (*parse)(struct slice text, struct buffer *out);
    const char *expected;
};

/* Value, Struct and ListValue. If one is shown by its fields, those lie under a single key: "@" and
 * its full name. "@type" would not do, because people's own JSON has that key. */
#define PB_FIELDS_KEY_START "@google.protobuf."
static inline bool pb_takes_any_object(const struct pb_known *known)
{
    return known->form == PB_AS_VALUE || (known->form == PB_AS_FIELD && known->repeated);
}

/* NULL also if the message has such a name, but other fields. */
const struct pb_known *pb_known_find(const struct pb_message *m);
/* The message that the type_url of an Any names, or NULL. */
const struct pb_message *pb_any_type(const struct pb_schema *schema, struct slice url);
