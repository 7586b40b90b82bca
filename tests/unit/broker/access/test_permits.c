/* A connection's cache of the authorization decisions for its client. */
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/access/acl/permits.h"
#include "proto/base/check.h"
#include "tests/unit/unit.h"

static struct acl acl = {ACL_TOPIC,  ACL_LITERAL,         ACL_READ,  ACL_ALLOW,
                         SLICE("t"), SLICE("User:alice"), SLICE("*")};

static struct permits *alice(const char *super_users, bool trusted)
{
    struct access_settings settings = {.super_users = super_users};
    struct principal *who = principal_new(SLICE("alice"), -1);
    struct permits *p = permits_new(&settings, who, SLICE("10.0.0.1"), trusted);
    free(who);
    return p;
}

static bool reads(struct permits *p, const struct access_rules *rules, int64_t version,
                  struct slice name)
{
    return (permits_find(p, rules, version, ACL_TOPIC, name) & ACCESS(ACL_READ)) != 0;
}

TEST(a_changed_acl_counts_at_once)
{
    struct access_rules none = {0}, some = {&acl, 1, false};
    struct permits *p = alice(nullptr, false);
    assert_false(reads(p, &none, 0, SLICE("t")));
    assert_true(reads(p, &some, 1, SLICE("t")));
    assert_false(reads(p, &none, 2, SLICE("t")));
    permits_free(p);
}

TEST(a_decision_is_made_once)
{
    struct access_rules none = {0}, some = {&acl, 1, false};
    struct permits *p = alice(nullptr, false);
    assert_true(reads(p, &some, 1, SLICE("t")));
    assert_true(reads(p, &none, 1, SLICE("t"))); /* same version: the cached decision is used */
    assert_false((permits_find(p, &none, 1, ACL_GROUP, SLICE("t")) & ACCESS(ACL_READ)) != 0);
    permits_free(p);
}

TEST(memory_is_bounded_and_long_names_are_right)
{
    struct access_rules some = {&acl, 1, false};
    struct permits *p = alice(nullptr, false);
    char name[1000];
    for (int i = 0; i < 5000; i++) {
        int size = snprintf(name, sizeof(name), "topic-%d", i);
        assert_false(reads(p, &some, 1, slice_of(name, (size_t)size)));
        assert_true(reads(p, &some, 1, SLICE("t")));
    }
    memset(name, 't', sizeof(name));
    assert_false(reads(p, &some, 1, slice_of(name, sizeof(name))));
    acl.name = slice_of(name, sizeof(name));
    assert_true(reads(p, &some, 1, slice_of(name, sizeof(name))));
    acl.name = SLICE("t");
    permits_free(p);
}

TEST(super_users_and_nodes_may_do_everything)
{
    struct access_rules none = {0};
    struct permits *super = alice("User:bob;User:alice", false), *node = alice(nullptr, true);
    assert_int_equal(permits_find(super, &none, 0, ACL_CLUSTER, ACL_CLUSTER_NAME),
                     ACCESS_EVERYTHING);
    assert_int_equal(permits_find(node, &none, 0, ACL_CLUSTER, ACL_CLUSTER_NAME),
                     ACCESS_EVERYTHING);
    permits_free(super);
    permits_free(node);
}

TEST(a_refusal_is_new_once_for_each_operation)
{
    struct access_rules some = {&acl, 1, false};
    struct permits *p = alice(nullptr, false);
    assert_true(reads(p, &some, 1, SLICE("t")));
    assert_true(permits_note_refusal(p, ACL_TOPIC, SLICE("t"), ACL_WRITE));
    assert_false(permits_note_refusal(p, ACL_TOPIC, SLICE("t"), ACL_WRITE));
    assert_true(permits_note_refusal(p, ACL_TOPIC, SLICE("t"), ACL_DELETE));
    assert_true(reads(p, &some, 1, SLICE("t")));
    permits_free(p);
}

TEST(a_client_cannot_fill_the_log)
{
    struct access_rules none = {0};
    struct permits *p = alice(nullptr, false);
    char name[1000] = {0};
    int logged = 0;
    for (int i = 0; i < 5000; i++) {
        size_t size = i % 2 == 0 ? sizeof(name) : 8;
        snprintf(name, sizeof(name), "%d", i);
        assert_false(reads(p, &none, 1, slice_of(name, size)));
        logged += permits_note_refusal(p, ACL_TOPIC, slice_of(name, size), ACL_READ);
    }
    assert_in_range(logged, 1, 100);
    assert_false(reads(p, &none, 2, SLICE("t")));
    assert_true(permits_note_refusal(p, ACL_TOPIC, SLICE("t"), ACL_READ));
    permits_free(p);
}
