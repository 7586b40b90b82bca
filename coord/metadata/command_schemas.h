/*
 * The commands of the schema registry (command.h). The state machine never parses a schema, because
 * a mended parser would make old and new nodes decide differently. The node that has the request
 * decides, and the command says on what that rests.
 */
#pragma once

#include "coord/image/schema_rows.h"
#include "proto/errors.h"

/* The refusal of a command whose grounds have changed. Its node has to decide again. */
#define SCHEMAS_CHANGED ERR_INVALID_UPDATE_VERSION

struct subject_seen {
    struct slice name;
    int64_t revision;
    struct subject_settings settings; /* of schemas_settings() */
    struct slice holder;              /* the mirror that makes the change; empty: a client */
};

struct command_reference {
    struct slice name, given_subject, subject;
    int32_t version;
    int32_t id; /* that this version had; -1: an import refers to a missing version */
};

/* Adds a version, or sets `deleted` of one that has this schema. Value: the id. An import gives
 * schema.id. With -1 it is the id of the same schema, or a new one.
 *   ERR_POLICY_VIOLATION  there are no more ids */
struct put_schema {
    struct subject_seen subject;
    int32_t version;
    bool deleted;
    struct image_schema schema; /* without context and index */
    struct command_reference *references;
    int32_t references_count;
    int64_t time_ms; /* of a new version; from LEVEL_SCHEMA_DETAILS on */
};

/* Version 0 stands for all. A subject's settings go when its last version goes for good. */
struct delete_schemas {
    struct subject_seen subject;
    int32_t version;
    bool permanent;
};

struct set_subject {
    struct subject_seen subject;
    struct subject_settings settings;
};

/* New ids of all contexts leave out `count` ids above the highest known one. It is for a cluster
 * that takes over from another one, whose last ids it may not know. */
struct skip_schema_ids {
    int32_t count;
};

/* Changes a mirror's enum schemas_state. New ids will lie above `highest_id`. */
struct follow_schemas {
    struct slice mirror;
    int8_t from, to;
    int32_t highest_id;
};

/* Removes a version that a mirror's source lacks. It is set aside (STRAY_PREFIX) if a schema refers
 * to it, or with `keeps_id` if no other version has its id. */
struct drop_schema {
    struct subject_seen subject;
    int32_t version;
    bool keeps_id;
};
