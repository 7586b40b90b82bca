/*
 * The REST API. A route decides on one image, and never waits. It gives an answer, and perhaps a
 * command that must be committed first. call.c does the rest, and may run the route again.
 */
#pragma once

#include "broker/features/registry/registry_internal.h"

/* Confluent's codes. The HTTP status is the first three digits. */
enum registry_code {
    REGISTRY_NO_LOGIN = 40101,
    REGISTRY_DENIED = 40301,
    REGISTRY_NO_SUBJECT = 40401,
    REGISTRY_NO_VERSION = 40402,
    REGISTRY_NO_SCHEMA = 40403,
    REGISTRY_SUBJECT_DELETED = 40404,
    REGISTRY_SUBJECT_NOT_DELETED = 40405,
    REGISTRY_VERSION_DELETED = 40406,
    REGISTRY_VERSION_NOT_DELETED = 40407,
    REGISTRY_NO_LEVEL = 40408,
    REGISTRY_NO_MODE = 40409,
    REGISTRY_INCOMPATIBLE = 40901,
    REGISTRY_BAD_SCHEMA = 42201,
    REGISTRY_BAD_VERSION = 42202,
    REGISTRY_BAD_LEVEL = 42203,
    REGISTRY_BAD_MODE = 42204,
    REGISTRY_NOT_PERMITTED = 42205,
    REGISTRY_REFERENCED = 42206,
    REGISTRY_BAD_SUBJECT = 42208,
    REGISTRY_TOO_LARGE = 42209,
    REGISTRY_BAD_RULES = 42210,
    REGISTRY_CONTEXT_NOT_EMPTY = 42211,
    REGISTRY_BUSY = 42901,
    REGISTRY_TIMED_OUT = 50002,
    REGISTRY_UNAVAILABLE = 50301,
};

/* One run of a route. Set the first three, perhaps the next two, and zero the rest. */
struct decision {
    struct registry *r;
    const struct registry_request *request;
    struct image *img;     /* owned */
    bool must_not_compare; /* a route that has to compare sets `wants_to_compare`, and ends */
    size_t steps;          /* of all comparisons of the request, also in its earlier runs */

    struct arena arena;
    struct charge memory;
    struct permits *permits; /* NULL: everything is allowed */
    const struct json *path, *query, *body;
    struct buffer body_text;
    size_t searched_bytes; /* of the parsed schemas that it has tried, to find the client's */
    bool has_context;      /* the path begins with /contexts/NAME */
    struct slice prefix;   /* then ":.name:"; it is empty for the default context */
    struct slice subject;  /* of the path, with its context; without one, `prefix` */

    int code; /* 0; or an enum registry_code or an HTTP status, and `message` */
    struct slice message;
    struct buffer out;
    bool needs_newest; /* the result holds only if the image is the newest */
    bool wants_to_compare;
    bool goes_on;          /* after the command, the route runs again */
    bool id_is_taken;      /* an import's id is another schema here */
    struct buffer command; /* empty: nothing changes */
    int32_t new_version;   /* if it is not 0, decision_put_registered() writes the answer */
    const char *operation; /* for the audit; NULL: the route changes nothing */
    struct slice change;
    const char *details;
};

/* routes.c */
void decision_make(struct decision *d);
void decision_deinit(struct decision *d);
/* Makes this the answer, unless there is an error already. It returns false. So do the other
 * functions after an error, or NULL. */
bool decision_fail(struct decision *d, int code, const char *fmt, ...) PRINTF(3, 4);
/* Writes an error to `out`. Returns the HTTP status. */
int decision_seal(struct decision *d);
/* The ":.name:" of a context that a path names as name, .name or :.name:. */
struct slice decision_prefix_of(struct decision *d, struct slice context);

/* arguments.c */
/* NULL also for JSON's null. `map` may be NULL. */
const struct json *decision_field(const struct json *map, const char *name);
struct slice decision_text(struct decision *d, const struct json *map,
                           const char *name);                                          /* or null */
int32_t decision_number(struct decision *d, const struct json *map, const char *name); /* or -1 */
bool decision_flag(struct decision *d, const struct json *map, const char *name);
/* Refuses a field that asks for something. */
void decision_unsupported(struct decision *d, const char *name, int code);
/* Checks a name, and gives it `prefix` unless it names a context. The subject in it may be
 * empty. */
struct slice decision_qualify(struct decision *d, struct slice name, struct slice prefix);
bool decision_has_subject(struct decision *d, bool deleted);
int32_t decision_version_number(struct decision *d); /* of the path; -1: the latest */
const struct schema_version *decision_version(struct decision *d, bool deleted);
bool guid_read(struct slice text, struct uuid *out);

/* contexts.c. `name` is a subject as the client wrote it. */
/* The first version of each subject that the name may mean. Begin with `after` == NULL. */
const struct schema_version *decision_namesakes(struct decision *d, struct slice name,
                                                const struct schema_version *after);
/* Sets d->subject to the first one that the path may mean. Only for routes that read. */
void decision_find_subject(struct decision *d);
/* The version that a record of this subject names, or NULL. */
const struct schema_version *decision_find_use(struct decision *d, struct slice name,
                                               const struct envelope *named);
/* That of the URL, or null for all. */
struct slice decision_context(const struct decision *d);

/* rights.c. For ACL_READ and ACL_DESCRIBE_CONFIGS, a producer's or consumer's rights suffice. */
bool decision_may(const struct decision *d, struct slice subject, enum acl_operation operation);
bool decision_needs(struct decision *d, struct slice subject, enum acl_operation operation);
bool decision_needs_schema(struct decision *d, const struct image_schema *s);

/* reads.c */
bool decision_charge(struct decision *d); /* the memory of `out`, to the caller */
const struct image_schema *decision_schema(struct decision *d); /* of the path */
/* Whether its text may have Confluent's tags, which this registry does not read. */
bool registry_may_have_tags(const struct image_schema *s);
void decision_put_version(struct decision *d, const struct schema_version *v);
/* d->img has the command, whose value was `id`. */
void decision_put_registered(struct decision *d, int64_t id);

/* settings.c */
extern const char *const COMPATIBILITY_NAMES[];
struct subject_seen decision_seen(const struct decision *d);
bool decision_mirror_allows(struct decision *d);
bool decision_mode_allows(struct decision *d); /* and the mirror */
bool decision_has_room(struct decision *d, size_t bytes);

#define ROUTE(method, pattern, name, ...) void registry_##name(struct decision *d);
#include "broker/features/registry/routes.def"
#undef ROUTE
