/*
 * Copies one registry into another, with its ids and versions:
 *
 *   sr_contents_read() of both -> sr_plan_make() -> sr_step_take() for each step
 *
 * The plan has only what is missing. So it can be repeated, also after it was interrupted. A plan
 * without steps and obstacles says that the target has all of the source.
 */
#pragma once

#include "broker/features/schema_client/subjects.h"
#include "proto/base/vec.h"

/* A subject. The whole registry, "", and each context, ":.name:", are such rows without
 * versions. */
struct sr_subject {
    struct slice name;
    struct slice level, policy, mode;   /* its own; empty: it has none */
    enum json_kind normalize, validate; /* JSON_NULL, JSON_FALSE or JSON_TRUE */
    struct slice other;                 /* the name of a further setting, which cannot be copied */
    struct sr_version *versions;        /* the oldest first */
    size_t versions_count;
    int32_t highest_id; /* of a context: that it ever had, as far as the registry tells it */
};

struct sr_contents {
    struct sr_subject *subjects;
    size_t count;
};

/* It takes four requests for each subject, and one for each version. The mode of the whole registry
 * is left out: a source is made read-only for a move, and its successor must not be. */
[[nodiscard]] bool sr_contents_read(struct sr_session *s, struct sr_contents *out);

/* In a plan they come in this order. */
enum sr_action {
    SR_OPEN,      /* the subject gets the mode IMPORT */
    SR_REGISTER,  /* behind the versions that it refers to */
    SR_DELETE,    /* softly, and before the versions that it refers to */
    SR_CONFIGURE, /* the subject gets the source's level */
    SR_CLOSE,     /* the subject gets the source's mode */
};

struct sr_step {
    enum sr_action action;
    const struct sr_subject *subject; /* of the source */
    const struct sr_version *version; /* NULL unless it is registered or deleted */
};

struct sr_plan {
    VEC(struct sr_step) steps;
    VEC(struct slice) obstacles; /* a sentence for each thing that the steps leave out */
    size_t conflicts;            /* those obstacles where an id or a version means another schema */
    size_t present;              /* versions of the source that the target has */
    size_t extra;                /* versions that only the target has; they stay */
};

/* Pure. The plan points into the arena and into `source`. */
struct sr_plan sr_plan_make(struct arena *arena, const struct sr_contents *source,
                            const struct sr_contents *target);
void sr_plan_deinit(struct sr_plan *plan);

[[nodiscard]] bool sr_step_take(struct sr_session *target, const struct sr_step *step);
/* After the steps. Records may carry ids that were left out, or that the source has deleted. So the
 * target's new ids jump ahead in each context whose highest id it lacks. */
[[nodiscard]] bool sr_ids_reserve(struct sr_session *target, const struct sr_contents *source);
