/* Authorization decisions by ACLs. */
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/access/acl/authorizer.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

#define ALICE "User:alice"

static int compare(const void *a, const void *b)
{
    return acl_compare(a, b);
}

static struct access_client client(const char *principal, const char *address)
{
    return (struct access_client){.principal = slice_from_text(principal),
                                  .address = access_address_parse(slice_from_text(address))};
}

/* ---- random ACLs against a plain search ------------------------------------------------------ */

static const char *const NAMES[] = {"a",  "b",   "aa", "ab", "ba",  "aab",
                                    "ab", "aba", "*",  "b*", "abab"};
static const char *const PRINCIPALS[] = {ALICE, "User:bob", "User:*", "user:alice"};
/* The hosts that cover 10.1.2.3 come first. */
static const char *const HOSTS[] = {"*",        "10.1.2.3",   "10.0.0.0/8", "0.0.0.0/0",
                                    "10.1.2.4", "11.0.0.0/8", "::/0",       "localhost"};
constexpr int COVERING = 4;

static struct acl random_acl(struct rng *rng)
{
    /* Most ACLs apply to the client, so that many rules overlap. */
    size_t host = rng_below(rng, 4) != 0 ? 0 : rng_below(rng, ARRAY_COUNT(HOSTS));
    size_t principal = rng_below(rng, 2) != 0 ? 0 : rng_below(rng, ARRAY_COUNT(PRINCIPALS));
    return (struct acl){
        .resource = rng_below(rng, 5) == 0 ? ACL_GROUP : ACL_TOPIC,
        .pattern = rng_below(rng, 2) == 0 ? ACL_LITERAL : ACL_PREFIXED,
        .operation = (uint8_t)(ACL_ALL + rng_below(rng, ACL_TWO_PHASE_COMMIT - ACL_ALL + 1)),
        .permission = rng_below(rng, 3) == 0 ? ACL_DENY : ACL_ALLOW,
        .name = slice_from_text(NAMES[rng_below(rng, ARRAY_COUNT(NAMES))]),
        .principal = slice_from_text(PRINCIPALS[principal]),
        .host = slice_from_text(HOSTS[host]),
    };
}

static bool implies(int given, int asked)
{
    return (asked == ACL_DESCRIBE && (given == ACL_READ || given == ACL_WRITE ||
                                      given == ACL_DELETE || given == ACL_ALTER)) ||
           (asked == ACL_DESCRIBE_CONFIGS && given == ACL_ALTER_CONFIGS);
}

static bool covered(struct slice host)
{
    for (int i = 0; i < COVERING; i++)
        if (slice_equals_text(host, HOSTS[i]))
            return true;
    return false;
}

/* Looks at every ACL. The client is alice at 10.1.2.3. */
static bool search(const struct access_rules *rules, int resource, struct slice name, int asked)
{
    bool found = false, allowed = false, denied = false;
    FOR_EACH (acl, rules->acls, rules->count) {
        bool prefix = acl->pattern == ACL_PREFIXED && acl->name.size <= name.size &&
                      memcmp(acl->name.data, name.data, acl->name.size) == 0;
        bool literal = acl->pattern == ACL_LITERAL &&
                       (slice_equal(acl->name, name) || slice_equals_text(acl->name, "*"));
        if (acl->resource != resource || !(prefix || literal))
            continue;
        found = true;
        bool for_him = (slice_equals_text(acl->principal, ALICE) ||
                        slice_equals_text(acl->principal, "User:*")) &&
                       covered(acl->host);
        bool same = acl->operation == asked || acl->operation == ACL_ALL;
        allowed |=
            for_him && acl->permission == ACL_ALLOW && (same || implies(acl->operation, asked));
        denied |= for_him && acl->permission == ACL_DENY && same;
    }
    return found ? allowed && !denied : rules->open;
}

/* Returns true if search() allows `asked` on some topic name of one to five characters. */
static bool some_name(const struct access_rules *rules, int asked)
{
    static const char LETTERS[] = "ab*z";
    uint8_t name[5];
    for (size_t size = 1; size <= sizeof(name); size++)
        for (unsigned number = 0; number < 1U << (2 * size); number++) {
            for (size_t i = 0; i < size; i++)
                name[i] = (uint8_t)LETTERS[number >> (2 * i) & 3];
            if (search(rules, ACL_TOPIC, slice_of(name, size), asked))
                return true;
        }
    return false;
}

TEST(decisions_are_those_of_a_plain_search)
{
    struct acl acls[16];
    struct rng rng;
    uint64_t seed = 0;
    rng_system_bytes(&seed, sizeof(seed));
    rng_init(&rng, seed);
    print_message("seed %llu\n", (unsigned long long)seed);
    struct access_client alice = client(ALICE, "10.1.2.3");
    for (int round = 0; round < 20000; round++) {
        struct access_rules rules = {acls, (int)rng_below(&rng, ARRAY_COUNT(acls) + 1),
                                     rng_below(&rng, 2) != 0};
        for (int i = 0; i < rules.count; i++)
            acls[i] = random_acl(&rng);
        qsort(acls, (size_t)rules.count, sizeof(*acls), compare);
        FOR_EACH (name, NAMES, ARRAY_COUNT(NAMES)) {
            struct slice text = slice_from_text(*name);
            uint32_t all = access_decide(&rules, &alice, ACL_TOPIC, text);
            for (int asked = ACL_READ; asked <= ACL_TWO_PHASE_COMMIT; asked++)
                assert_int_equal((all & ACCESS(asked)) != 0,
                                 search(&rules, ACL_TOPIC, text, asked));
        }
        if (round % 20 == 0)
            assert_int_equal(access_decide_any(&rules, &alice, ACL_TOPIC, ACL_WRITE),
                             some_name(&rules, ACL_WRITE));
    }
}

/* ---- specific cases -------------------------------------------------------------------------- */

#define TOPIC(permission, pattern, operation, name, principal)                                     \
    {ACL_TOPIC, pattern, operation, permission, SLICE(name), SLICE(principal), SLICE("*")}

/* KAFKA-14265: the search for prefixes must not end at a name that is not a prefix. */
TEST(a_name_between_two_prefixes_hides_none)
{
    struct acl acls[] = {TOPIC(ACL_ALLOW, ACL_PREFIXED, ACL_READ, "f", ALICE),
                         TOPIC(ACL_ALLOW, ACL_PREFIXED, ACL_READ, "fooa", "User:bob"),
                         TOPIC(ACL_ALLOW, ACL_PREFIXED, ACL_READ, "foobar", "User:bob")};
    struct access_rules rules = {acls, ARRAY_COUNT(acls), false};
    struct access_client alice = client(ALICE, "10.1.2.3");
    assert_int_equal(access_decide(&rules, &alice, ACL_TOPIC, SLICE("foobar")),
                     ACCESS(ACL_READ) | ACCESS(ACL_DESCRIBE));
    assert_int_equal(access_decide(&rules, &alice, ACL_GROUP, SLICE("foobar")), ACCESS_NOTHING);
    assert_int_equal(access_decide(&rules, &alice, ACL_TOPIC, SLICE("oo")), ACCESS_NOTHING);
}

TEST(a_denied_operation_takes_away_only_itself)
{
    struct acl acls[] = {TOPIC(ACL_DENY, ACL_LITERAL, ACL_READ, "*", "User:*"),
                         TOPIC(ACL_ALLOW, ACL_LITERAL, ACL_ALL, "t", ALICE)};
    struct access_rules rules = {acls, ARRAY_COUNT(acls), false};
    struct access_client alice = client(ALICE, "10.1.2.3");
    assert_int_equal(access_decide(&rules, &alice, ACL_TOPIC, SLICE("t")),
                     ACCESS_EVERYTHING & ~ACCESS(ACL_READ));
}

static bool covers(const char *host, const char *address)
{
    struct access_address parsed = access_address_parse(slice_from_text(address));
    return access_host_covers(slice_from_text(host), &parsed);
}

TEST(a_host_is_an_address_or_a_network)
{
    assert_true(covers("*", ""));
    assert_true(covers("10.0.0.1", "10.0.0.1"));
    assert_true(covers("10.0.0.1", "::ffff:10.0.0.1"));
    assert_true(covers("0:0:0:0:0:0:0:1", "::1")); /* as Java prints it */
    assert_true(covers("10.0.0.77/30", "10.0.0.78"));
    assert_true(covers("2001:db8::/33", "2001:db8:7fff::1"));
    assert_false(covers("10.0.0.77/30", "10.0.0.80"));
    assert_false(covers("2001:db8::/33", "2001:db8:8000::1"));
    assert_false(covers("0.0.0.0/0", "::1"));
    assert_false(covers("::/0", "10.0.0.1"));
    assert_false(covers("0.0.0.0/0", ""));
    assert_false(covers("localhost", "127.0.0.1"));
}

TEST(a_network_that_is_none_is_no_host)
{
    static const char *const WRONG[] = {
        "",       "10.0.0.0/33", "10.0.0.0/", "10.0.0/8",      "10.0.0.0/x",  "10.0.0.0/8/8",
        "::/129", "/8",          "host/8",    "10.0.0.0/0008", "10.0.0.0/-1", "10.0.0.0/ 8"};
    FOR_EACH (host, WRONG, ARRAY_COUNT(WRONG)) {
        assert_false(access_host_valid(slice_from_text(*host)));
        assert_false(covers(*host, "10.0.0.0"));
    }
    assert_true(access_host_valid(SLICE("*")));
    assert_true(access_host_valid(SLICE("a.example")));
    assert_true(access_host_valid(SLICE("::1/128")));
}

TEST(super_users_are_separated_by_semicolons)
{
    struct slice list = SLICE("User:CN=node1,O=Acme; User:admin ;");
    assert_true(access_is_super(list, SLICE("User:CN=node1,O=Acme")));
    assert_true(access_is_super(list, SLICE("User:admin")));
    assert_false(access_is_super(list, SLICE("User:CN=node1")));
    assert_false(access_is_super(list, SLICE("user:admin")));
    assert_false(access_is_super(list, SLICE("")));
    assert_false(access_is_super(SLICE_NULL, SLICE("")));
}
