/* Access control lists (ACLs): who may do what. The numbers are Kafka's, in requests and in the
 * metadata. */
#pragma once

#include "proto/base/slice.h"

enum acl_resource {
    ACL_ANY_RESOURCE = 1, /* in filters only, like the other ANY and MATCH */
    ACL_TOPIC = 2,
    ACL_GROUP = 3,
    ACL_CLUSTER = 4,
    ACL_TRANSACTIONAL_ID = 5,
    ACL_DELEGATION_TOKEN = 6,
    ACL_USER = 7
};

/* The name of the only resource of type ACL_CLUSTER. */
#define ACL_CLUSTER_NAME SLICE("kafka-cluster")
/* As a literal name it stands for all names. */
#define ACL_ALL_NAMES SLICE("*")

enum acl_pattern { ACL_ANY_PATTERN = 1, ACL_MATCH = 2, ACL_LITERAL = 3, ACL_PREFIXED = 4 };

enum acl_operation {
    ACL_ANY_OPERATION = 1,
    ACL_ALL = 2,
    ACL_READ = 3,
    ACL_WRITE = 4,
    ACL_CREATE = 5,
    ACL_DELETE = 6,
    ACL_ALTER = 7,
    ACL_DESCRIBE = 8,
    ACL_CLUSTER_ACTION = 9,
    ACL_DESCRIBE_CONFIGS = 10,
    ACL_ALTER_CONFIGS = 11,
    ACL_IDEMPOTENT_WRITE = 12,
    ACL_CREATE_TOKENS = 13,
    ACL_DESCRIBE_TOKENS = 14,
    ACL_TWO_PHASE_COMMIT = 15
};

enum acl_permission { ACL_ANY_PERMISSION = 1, ACL_DENY = 2, ACL_ALLOW = 3 };

/* Kafka's names: "DESCRIBE_CONFIGS", "TOPIC". */
const char *acl_operation_name(enum acl_operation operation);
const char *acl_resource_name(enum acl_resource resource);

struct acl {
    uint8_t resource;
    uint8_t pattern; /* ACL_LITERAL or ACL_PREFIXED */
    uint8_t operation;
    uint8_t permission;
    struct slice name;
    struct slice principal; /* "User:alice"; "User:*" stands for everyone */
    struct slice host;      /* "*", an address, or a network such as 10.0.0.0/8 */
};

/* The order of ACLs, in which a decision finds those that it needs: by resource, pattern, name and
 * principal, then by the other fields. Only equal ACLs return 0. */
int acl_compare(const struct acl *a, const struct acl *b);
