/* The state of one request's validation. A parser's thread uses it only while the request waits. */
#pragma once

#include "broker/features/registry/registry.h"
#include "broker/features/validation/validation.h"
#include "proto/base/map.h"

constexpr int ACCEPTED_SLOTS = 8;

/* A schema that was found in the right subject. Most records have that of the one before. */
struct accepted_schema {
    bool is_set, has_guid;
    int32_t id;
    struct uuid guid;
    const struct schema *schema; /* NULL if the settings do not need it */
    struct slice record_name;
};

struct part_check {
    struct validation_settings settings;
    struct accepted_schema accepted[ACCEPTED_SLOTS];
};

struct validation {
    int refs;
    struct request *req;
    validation_ready *again;
    struct registry *registry;

    struct image *img;
    bool misses_id, has_asked, is_current; /* the steps of catching up, which happens once */

    /* By the address of a struct image_schema of `img`. The request holds its parsed schemas, so
     * that it ends however small the cache is. */
    struct map held;
    struct map unparsed;
    size_t held_bytes;

    struct uuid topic_id; /* of `parts` */
    struct slice topic;
    struct part_check parts[PARTS];
    bool is_unsure;
    struct buffer subject, why;
    size_t messages_bytes;
};

/* Takes the reference to `parsed`. */
void validation_hold(struct validation *v, const struct image_schema *s,
                     const struct parsed_schema *parsed);
