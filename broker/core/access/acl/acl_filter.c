/* The rules are those of Kafka's ResourcePatternFilter, AccessControlEntryFilter and
 * AclControlManager. */
#include "broker/core/access/acl/acl_filter.h"

#include "broker/core/access/acl/authorizer.h"
#include "proto/base/search.h"

static bool is(struct slice wanted, struct slice text)
{
    return slice_is_null(wanted) || slice_equal(wanted, text);
}

static bool begins(struct slice text, struct slice with)
{
    return text.size >= with.size && slice_equal(slice_of(text.data, with.size), with);
}

static bool name_matches(const struct acl_filter *f, const struct acl *acl)
{
    if (f->pattern != ACL_MATCH)
        return (f->pattern == ACL_ANY_PATTERN || f->pattern == acl->pattern) &&
               is(f->name, acl->name);
    if (acl->pattern == ACL_PREFIXED)
        return slice_is_null(f->name) || begins(f->name, acl->name);
    return is(f->name, acl->name) || slice_equal(acl->name, ACL_ALL_NAMES);
}

bool acl_filter_known(const struct acl_filter *f)
{
    return f->resource >= ACL_ANY_RESOURCE && f->resource <= ACL_USER &&
           f->pattern >= ACL_ANY_PATTERN && f->pattern <= ACL_PREFIXED &&
           f->operation >= ACL_ANY_OPERATION && f->operation <= ACL_TWO_PHASE_COMMIT &&
           f->permission >= ACL_ANY_PERMISSION && f->permission <= ACL_ALLOW;
}

bool acl_filter_matches(const struct acl_filter *f, const struct acl *acl)
{
    return (f->resource == ACL_ANY_RESOURCE || f->resource == acl->resource) &&
           (f->operation == ACL_ANY_OPERATION || f->operation == acl->operation) &&
           (f->permission == ACL_ANY_PERMISSION || f->permission == acl->permission) &&
           is(f->principal, acl->principal) && is(f->host, acl->host) && name_matches(f, acl);
}

static int order_of(const struct acl *acl, const struct acl_filter *f)
{
    if (acl->resource != f->resource)
        return acl->resource - f->resource;
    if (acl->pattern != f->pattern)
        return acl->pattern - f->pattern;
    return slice_compare(acl->name, f->name);
}

/* Returns the position of the first ACL with the filter's resource, pattern and name, or where it
 * would be. With `after`, it is the position after the last such ACL. */
static int position(const struct acl_filter *f, const struct acl *acls, int count, bool after)
{
    return SEARCH(i, count, order_of(&acls[i], f) < (after ? 1 : 0));
}

int acl_filter_range(const struct acl_filter *f, const struct acl *acls, int acls_count, int *count)
{
    bool one_pattern =
        f->resource > ACL_ANY_RESOURCE && f->pattern > ACL_MATCH && !slice_is_null(f->name);
    int first = one_pattern ? position(f, acls, acls_count, false) : 0;
    *count = (one_pattern ? position(f, acls, acls_count, true) : acls_count) - first;
    return first;
}

const char *acl_wrong(const struct acl *acl)
{
    if (acl->resource <= ACL_ANY_RESOURCE || acl->resource > ACL_USER)
        return "An ACL needs exactly one resource type";
    if (acl->pattern != ACL_LITERAL && acl->pattern != ACL_PREFIXED)
        return "The pattern type of an ACL must be LITERAL or PREFIXED";
    if (acl->operation <= ACL_ANY_OPERATION || acl->operation > ACL_TWO_PHASE_COMMIT)
        return "An ACL needs one operation, or ALL";
    if (acl->permission != ACL_ALLOW && acl->permission != ACL_DENY)
        return "The permission of an ACL must be ALLOW or DENY";
    if (acl->name.size == 0)
        return "The name of the resource is empty";
    if (acl->resource == ACL_CLUSTER && !slice_equal(acl->name, ACL_CLUSTER_NAME))
        return "The name of a cluster resource must be kafka-cluster";
    if (memchr(acl->principal.data, ':', acl->principal.size) == nullptr)
        return "A principal needs a type and a name, such as User:alice";
    if (!access_host_valid(acl->host))
        return "The host must be *, an address, or a network such as 10.0.0.0/8";
    return nullptr;
}
