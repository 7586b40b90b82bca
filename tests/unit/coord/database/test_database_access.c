/* Credentials and ACLs in the database: all rows come back from a snapshot, and only those. */
#include <raft.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../metadata/access_kit.h"
#include "../metadata/metadata_kit.h"
#include "coord/database/database.h"

struct node {
    char dir[64], path[128];
    struct database *database;
    struct kit k;
};

static void node_open(struct node *n)
{
    *n = (struct node){.dir = "access-test-XXXXXX"};
    assert_non_null(mkdtemp(n->dir));
    snprintf(n->path, sizeof(n->path), "%s/metadata.db", n->dir);
    assert_int_equal(database_open(n->path, nullptr, nullptr, &n->database), 0);
    kit_init(&n->k);
}

static void node_close(struct node *n)
{
    char command[128];
    database_close(n->database);
    kit_deinit(&n->k);
    snprintf(command, sizeof(command), "rm -r %s", n->dir);
    assert_int_equal(system(command), 0);
}

static void store(struct node *n)
{
    struct image *img = metadata_image(n->k.m);
    database_apply(n->database, n->k.index, &n->k.changes, img);
    image_unref(img);
}

#define RUN(n, name, ...)                                                                          \
    do {                                                                                           \
        assert_int_equal(KIT_RUN(&(n)->k, name, __VA_ARGS__), ERR_NONE);                           \
        store(n);                                                                                  \
    } while (0)

static void fill(struct node *n)
{
    struct image_user first = kit_user("admin", SCRAM_SHA_512, "one");
    struct image_user users[] = {kit_user("bob", SCRAM_SHA_256, "\xff two"),
                                 kit_user("a,b=c", SCRAM_SHA_512, "three"),
                                 kit_user("carol", SCRAM_SHA_512, "four")};
    struct image_user gone = kit_no_user("carol", SCRAM_SHA_512);
    struct acl acls[] = {kit_acl("t", "User:b"), kit_acl("t", "User:a"), kit_acl("*", "User:*")};
    struct form_with_users form = {{.cluster_id = SLICE("c"), .level = LEVEL_NOW},
                                   {&first, 1, SLICE("secret")}};
    acls[2].pattern = ACL_PREFIXED;
    RUN(n, form_with_users, &form);
    RUN(n, alter_users, &(struct alter_users){users, 3, SLICE("")});
    RUN(n, alter_users, &(struct alter_users){&gone, 1, SLICE("")});
    RUN(n, create_acls, &(struct change_acls){acls, 3});
    RUN(n, delete_acls, &(struct change_acls){acls, 1});
}

static void move(struct node *from, struct node *to)
{
    void *data;
    size_t size;
    struct database_pin *pin = database_pin(from->database);
    assert_int_equal(database_pin_encode(pin, &data, &size), 0);
    database_pin_free(pin);
    assert_int_equal(database_restore(to->database, slice_of(data, size)), 0);
    raft_free(data);
    metadata_free(to->k.m);
    to->k.m = database_load(to->database);
}

TEST(credentials_and_acls_come_back_from_a_snapshot)
{
    struct node n, other;
    struct scram_credential c;
    int users, acls;
    node_open(&n);
    node_open(&other);
    fill(&n);
    uint64_t without = metadata_digest(other.k.m);
    move(&n, &other);
    assert_true(metadata_digest(other.k.m) != without);
    assert_true(metadata_digest(other.k.m) == metadata_digest(n.k.m));
    (void)image_users(kit_image(&other.k), &users);
    (void)image_acls(kit_image(&other.k), &acls);
    assert_int_equal(users, 3);
    assert_int_equal(acls, 2);
    assert_true(image_scram_credential(kit_image(&other.k), SLICE("bob"), SCRAM_SHA_256, &c));
    assert_true(slice_equals_text(c.stored_key, "\xff two"));
    assert_true(slice_equals_text(image_scram_secret(kit_image(&other.k)), "secret"));
    assert_true(image_acls_version(kit_image(&other.k)) > 0);
    node_close(&n);
    node_close(&other);
}

TEST(tokens_come_back_from_a_snapshot_unless_ended_or_long_expired)
{
    const int64_t later_ms = EXPIRED_TOKEN_KEPT_MS + 2000;
    struct create_token tokens[] = {kit_token("old", "a", 0), kit_token("expired", "a", 1000),
                                    kit_token("ended", "a", later_ms),
                                    kit_token("renewed", "a", later_ms)};
    struct node n, other;
    int count;
    node_open(&n);
    node_open(&other);
    fill(&n);
    tokens[1].token.renewers = SLICE("");
    FOR_EACH (token, tokens, ARRAY_COUNT(tokens))
        RUN(&n, create_token, token);
    RUN(&n, expire_token, &(struct expire_token){SLICE("ended"), later_ms, -1});
    RUN(&n, expire_token, &(struct expire_token){SLICE("renewed"), later_ms, later_ms + 3000});
    move(&n, &other);
    assert_true(metadata_digest(other.k.m) == metadata_digest(n.k.m));
    const struct image_token *left = image_tokens(kit_image(&other.k), &count);
    assert_int_equal(count, 2);
    assert_true(slice_equals_text(left[0].id, "expired"));
    assert_int_equal(left[1].expiry_ms, later_ms + 3000);
    node_close(&n);
    node_close(&other);
}

TEST(a_snapshot_without_these_tables_has_no_users)
{
    struct node n, other;
    sqlite3 *db;
    int count;
    node_open(&n);
    node_open(&other);
    RUN(&n, form_cluster, &(struct form_cluster){.cluster_id = SLICE("c")});
    assert_int_equal(sqlite3_open(n.path, &db), SQLITE_OK);
    assert_int_equal(
        sqlite3_exec(db, "DROP TABLE users; DROP TABLE acls", nullptr, nullptr, nullptr),
        SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    fill(&other);
    move(&n, &other);
    assert_true(metadata_digest(other.k.m) == metadata_digest(n.k.m));
    (void)image_users(kit_image(&other.k), &count);
    assert_int_equal(count, 0);
    assert_int_equal(image_acls_version(kit_image(&other.k)), 0);
    node_close(&n);
    node_close(&other);
}

/* Others must not have access even for a moment: a process that opened a file then could go on
 * reading it. */
TEST(only_the_owner_can_read_the_database)
{
    static const char *const ENDS[] = {"", "-wal", "-shm"};
    struct node n;
    char path[160];
    node_open(&n);
    fill(&n);
    FOR_EACH (end, ENDS, ARRAY_COUNT(ENDS)) {
        struct stat s;
        snprintf(path, sizeof(path), "%s%s", n.path, *end);
        assert_int_equal(stat(path, &s), 0);
        assert_int_equal(s.st_mode & 0777, 0600);
    }
    node_close(&n);
}
