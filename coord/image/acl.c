/* The order of ACLs, and their names. */
#include "coord/image/acl.h"

const char *acl_operation_name(enum acl_operation operation)
{
    static const char *const NAMES[] = {"UNKNOWN",
                                        "ANY",
                                        "ALL",
                                        "READ",
                                        "WRITE",
                                        "CREATE",
                                        "DELETE",
                                        "ALTER",
                                        "DESCRIBE",
                                        "CLUSTER_ACTION",
                                        "DESCRIBE_CONFIGS",
                                        "ALTER_CONFIGS",
                                        "IDEMPOTENT_WRITE",
                                        "CREATE_TOKENS",
                                        "DESCRIBE_TOKENS",
                                        "TWO_PHASE_COMMIT"};
    return NAMES[operation <= ACL_TWO_PHASE_COMMIT ? operation : 0];
}

const char *acl_resource_name(enum acl_resource resource)
{
    static const char *const NAMES[] = {
        "UNKNOWN",          "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID",
        "DELEGATION_TOKEN", "USER"};
    return NAMES[resource <= ACL_USER ? resource : 0];
}

int acl_compare(const struct acl *a, const struct acl *b)
{
    if (a->resource != b->resource)
        return a->resource - b->resource;
    if (a->pattern != b->pattern)
        return a->pattern - b->pattern;
    int order = slice_compare(a->name, b->name);
    if (order == 0)
        order = slice_compare(a->principal, b->principal);
    if (order == 0)
        order = slice_compare(a->host, b->host);
    if (order == 0)
        order = a->operation - b->operation;
    return order != 0 ? order : a->permission - b->permission;
}
