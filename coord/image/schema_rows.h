/*
 * The rows of the schema registry. image_schemas.h finds them.
 *
 * A context is "." or ".name". Outside the default context "." a subject's name is ":.name:s".
 */
#pragma once

#include "proto/base/slice.h"

/* These numbers are stored. With 0 the setting is inherited. */
enum schema_compatibility {
    COMPATIBILITY_NONE = 1,
    COMPATIBILITY_BACKWARD,
    COMPATIBILITY_FORWARD,
    COMPATIBILITY_FULL,
    COMPATIBILITY_BACKWARD_TRANSITIVE,
    COMPATIBILITY_FORWARD_TRANSITIVE,
    COMPATIBILITY_FULL_TRANSITIVE
};
enum subject_mode { SUBJECT_READWRITE = 1, SUBJECT_READONLY, SUBJECT_IMPORT, SUBJECT_ALL_READONLY };
enum subject_normalize { NORMALIZE_NO = 1, NORMALIZE_YES };
enum subject_policy { POLICY_STRICT = 1, POLICY_LENIENT };
enum subject_validate { VALIDATE_NO = 1, VALIDATE_YES };

/* The last two are hashes of the type, the references, and the text in that form. */
enum schema_key_kind { SCHEMA_KEY_GUID, SCHEMA_KEY_PRINTED, SCHEMA_KEY_NORMALIZED, SCHEMA_KEYS };

constexpr int SCHEMA_TYPES_STORED = 3; /* another type needs a level */

/* It never changes, and goes with its last version. */
struct image_schema {
    struct slice context;
    int32_t id;
    int8_t type;   /* enum schema_type */
    int64_t index; /* of the log entry that stored it */
    struct uuid keys[SCHEMA_KEYS];
    struct slice metadata; /* JSON, or empty */
    struct slice text;
};

struct schema_key {
    struct uuid key;
    int8_t kind;
    struct slice context;
    int32_t id;
};

/* Two tables have these rows: schema_versions by subject, and schema_uses by id. */
struct schema_version {
    struct slice subject;
    int32_t version;
    struct slice context;
    int32_t id;
    bool deleted;    /* softly */
    int64_t time_ms; /* when it was registered; 0: by a release before 0.4.0 */
};

/* Two tables have these, too: schema_references by id, and schema_referrers by subject. */
struct schema_reference {
    struct slice context; /* with `id`: the schema that refers */
    int32_t id, position;
    struct slice subject;
    int32_t version;
    struct slice name, given_subject; /* as the client wrote them; not in schema_referrers */
};

struct subject_settings {
    int8_t compatibility, normalize, mode;
    int64_t policy, validate; /* where all inherit, they stay 0 */
};

static inline bool subject_settings_equal(struct subject_settings a, struct subject_settings b)
{
    return a.compatibility == b.compatibility && a.normalize == b.normalize && a.mode == b.mode &&
           a.policy == b.policy && a.validate == b.validate;
}

/* A subject; a context, as ":.name:"; or with the name "" the registry and its default context. */
struct schema_subject {
    struct slice name;
    int64_t revision; /* grows with each change of its versions or settings */
    struct subject_settings settings;
    int32_t last_id; /* the highest that a context ever had */
};
