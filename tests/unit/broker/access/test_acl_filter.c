/* Which ACLs a filter matches, and which ACLs may be created. */
#include <stdlib.h>

#include "broker/core/access/acl/acl_filter.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

static struct acl make(int pattern, const char *name)
{
    return (struct acl){.resource = ACL_TOPIC,
                        .pattern = (uint8_t)pattern,
                        .operation = ACL_READ,
                        .permission = ACL_ALLOW,
                        .name = slice_from_text(name),
                        .principal = SLICE("User:a"),
                        .host = SLICE("*")};
}

static const struct acl_filter EVERYTHING = {.resource = ACL_ANY_RESOURCE,
                                             .pattern = ACL_ANY_PATTERN,
                                             .operation = ACL_ANY_OPERATION,
                                             .permission = ACL_ANY_PERMISSION};

TEST(names_match_by_the_type_of_pattern)
{
    static const struct {
        int pattern; /* of the filter */
        const char *name;
        const char *matches; /* one digit for each of the four ACLs below; 1: match */
    } CASES[] = {
        {ACL_LITERAL, "foobar", "1000"},    {ACL_LITERAL, "*", "0100"},
        {ACL_LITERAL, "foo", "0000"},       {ACL_PREFIXED, "foo", "0010"},
        {ACL_PREFIXED, "foobar", "0000"},   {ACL_ANY_PATTERN, "foo", "0010"},
        {ACL_ANY_PATTERN, "*", "0101"},     {ACL_MATCH, "foobar", "1110"},
        {ACL_MATCH, "bar", "0100"},         {ACL_MATCH, "*x", "0101"},
        {ACL_MATCH, nullptr, "1111"},       {ACL_LITERAL, nullptr, "1100"},
        {ACL_ANY_PATTERN, nullptr, "1111"},
    };
    const struct acl acls[] = {make(ACL_LITERAL, "foobar"), make(ACL_LITERAL, "*"),
                               make(ACL_PREFIXED, "foo"), make(ACL_PREFIXED, "*")};
    FOR_EACH (c, CASES, ARRAY_COUNT(CASES)) {
        struct acl_filter f = EVERYTHING;
        f.pattern = (uint8_t)c->pattern;
        f.name = slice_from_text(c->name);
        for (int i = 0; i < 4; i++) {
            if (acl_filter_matches(&f, &acls[i]) != (c->matches[i] == '1'))
                fail_msg("pattern %d, name %s, ACL %d", c->pattern, c->name, i);
        }
    }
}

TEST(every_field_matches_by_itself)
{
    const struct acl acl = make(ACL_LITERAL, "t");
    struct acl_filter f = EVERYTHING;
    assert_true(acl_filter_matches(&f, &acl));
    f.operation = ACL_ALL; /* in a filter, ALL is not a wildcard */
    assert_false(acl_filter_matches(&f, &acl));
    f = EVERYTHING;
    f.permission = ACL_DENY;
    assert_false(acl_filter_matches(&f, &acl));
    f = EVERYTHING;
    f.resource = ACL_GROUP;
    assert_false(acl_filter_matches(&f, &acl));
    f = EVERYTHING;
    f.principal = SLICE("User:*");
    assert_false(acl_filter_matches(&f, &acl));
    f = EVERYTHING;
    f.host = SLICE("127.0.0.1");
    assert_false(acl_filter_matches(&f, &acl));
    f.host = SLICE("*");
    assert_true(acl_filter_matches(&f, &acl));
}

static int compare(const void *a, const void *b)
{
    return acl_compare(a, b);
}

TEST(the_range_leaves_out_nothing_that_matches)
{
    static const char *const NAMES[] = {"a", "aa", "ab", "b", "*"};
    struct acl acls[200];
    struct rng rng;
    rng_init(&rng, 5);
    FOR_EACH (acl, acls, ARRAY_COUNT(acls)) {
        *acl = make(rng_below(&rng, 2) ? ACL_LITERAL : ACL_PREFIXED, NAMES[rng_below(&rng, 5)]);
        acl->resource = (uint8_t)(ACL_TOPIC + rng_below(&rng, 3));
        acl->operation = (uint8_t)(ACL_ALL + rng_below(&rng, 5));
    }
    qsort(acls, ARRAY_COUNT(acls), sizeof(*acls), compare);
    for (int i = 0; i < 2000; i++) {
        struct acl_filter f = EVERYTHING;
        int count, inside = 0, all = 0;
        f.resource = (uint8_t)(ACL_ANY_RESOURCE + rng_below(&rng, 4));
        f.pattern = (uint8_t)(ACL_ANY_PATTERN + rng_below(&rng, 4));
        f.name = slice_from_text(rng_below(&rng, 5) ? NAMES[rng_below(&rng, 5)] : nullptr);
        int first = acl_filter_range(&f, acls, ARRAY_COUNT(acls), &count);
        FOR_EACH (acl, acls, ARRAY_COUNT(acls))
            all += acl_filter_matches(&f, acl);
        FOR_EACH (acl, acls + first, count)
            inside += acl_filter_matches(&f, acl);
        assert_int_equal(inside, all);
    }
}

TEST(an_acl_is_for_something_definite)
{
    struct acl good = make(ACL_PREFIXED, "t"), acl;
    assert_null(acl_wrong(&good));
#define REFUSED(field, value)                                                                      \
    do {                                                                                           \
        acl = good;                                                                                \
        acl.field = (value);                                                                       \
        assert_non_null(acl_wrong(&acl));                                                          \
    } while (0)
    REFUSED(resource, ACL_ANY_RESOURCE);
    REFUSED(resource, 8);
    REFUSED(resource, ACL_CLUSTER); /* the cluster's name must be kafka-cluster */
    REFUSED(pattern, ACL_ANY_PATTERN);
    REFUSED(pattern, ACL_MATCH);
    REFUSED(pattern, 5);
    REFUSED(operation, ACL_ANY_OPERATION);
    REFUSED(operation, 16);
    REFUSED(permission, ACL_ANY_PERMISSION);
    REFUSED(permission, 4);
    REFUSED(name, SLICE(""));
    REFUSED(principal, SLICE("alice"));
    REFUSED(host, SLICE(""));
    REFUSED(host, SLICE("10.0.0.0/33"));
    acl = good;
    acl.resource = ACL_CLUSTER;
    acl.name = ACL_CLUSTER_NAME;
    assert_null(acl_wrong(&acl));
}
