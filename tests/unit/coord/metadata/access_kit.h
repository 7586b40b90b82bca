/* Credentials and ACLs for tests. */
#pragma once

#include "coord/metadata/command.h"

static inline struct image_user kit_user(const char *name, int8_t mechanism, const char *key)
{
    return (struct image_user){.name = slice_from_text(name),
                               .mechanism = mechanism,
                               .credential = {.salt = SLICE("salt"),
                                              .stored_key = slice_from_text(key),
                                              .server_key = SLICE("server"),
                                              .iterations = 4096}};
}

static inline struct image_user kit_no_user(const char *name, int8_t mechanism)
{
    return (struct image_user){
        .name = slice_from_text(name),
        .mechanism = mechanism,
        .credential = {.salt = SLICE(""), .stored_key = SLICE(""), .server_key = SLICE("")}};
}

static inline struct acl kit_acl(const char *topic, const char *principal)
{
    return (struct acl){.resource = ACL_TOPIC,
                        .pattern = ACL_LITERAL,
                        .operation = ACL_READ,
                        .permission = ACL_ALLOW,
                        .name = slice_from_text(topic),
                        .principal = slice_from_text(principal),
                        .host = SLICE("*")};
}

/* A delegation token that expires after one second. */
static inline struct create_token kit_token(const char *id, const char *user, int64_t issue_ms)
{
    return (struct create_token){{.id = slice_from_text(id),
                                  .owner = SLICE("owner"),
                                  .requester = slice_from_text(user),
                                  .renewers = SLICE("a\0b\0"),
                                  .fingerprint = SLICE("\xff\0x"),
                                  .issue_ms = issue_ms,
                                  .expiry_ms = issue_ms + 1000,
                                  .max_ms = issue_ms + 5000}};
}
