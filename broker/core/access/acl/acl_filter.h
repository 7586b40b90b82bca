/*
 * Which ACLs a request means: DescribeAcls and DeleteAcls have filters, CreateAcls has ACLs.
 *
 * Each field of a filter matches by itself. A null text and the number for ANY match everything.
 */
#pragma once

#include "coord/image/acl.h"
#include "proto/errors.h"

/* ACL_ANY_PATTERN: an ACL of either pattern type with exactly this name. ACL_MATCH: all ACLs that
 * apply to a resource of this name. */
struct acl_filter {
    uint8_t resource, pattern, operation, permission;
    struct slice name, principal, host; /* null: any */
};

/* Returns false if a number stands for nothing that this software knows. */
bool acl_filter_known(const struct acl_filter *f);
bool acl_filter_matches(const struct acl_filter *f, const struct acl *acl);
/* Returns the part of the sorted list that can match, as a first position and *count. It is small
 * if the filter names one pattern. */
int acl_filter_range(const struct acl_filter *f, const struct acl *acls, int acls_count,
                     int *count);

/* Checks an ACL that a client wants to create. Returns NULL, or what is wrong with it. */
const char *acl_wrong(const struct acl *acl);
