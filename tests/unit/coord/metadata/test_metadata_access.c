/* Credentials and ACLs in the state machine and its images. */
#include "access_kit.h"
#include "metadata_kit.h"

static enum error_code alter(struct kit *k, struct image_user *users, int32_t count)
{
    return KIT_RUN(k, alter_users, &(struct alter_users){users, count, SLICE("")});
}

static bool has_key(const struct image *img, const char *user, int mechanism, const char *key)
{
    struct scram_credential c;
    return image_scram_credential(img, slice_from_text(user), mechanism, &c) &&
           slice_equals_text(c.stored_key, key) && slice_equals_text(c.salt, "salt") &&
           slice_equals_text(c.server_key, "server") && c.iterations == 4096;
}

static bool has_user(const struct image *img, const char *user, int mechanism)
{
    struct scram_credential c;
    return image_scram_credential(img, slice_from_text(user), mechanism, &c);
}

TEST(a_user_has_one_credential_for_each_mechanism)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    struct image_user alice[] = {kit_user("alice", SCRAM_SHA_512, "one"),
                                 kit_user("alice", SCRAM_SHA_256, "two")};
    assert_int_equal(alter(&k, alice, 2), ERR_NONE);
    struct image *before = metadata_image(k.m);
    struct image_user next = kit_user("alice", SCRAM_SHA_512, "three");
    struct image_user bob = kit_user("bob", SCRAM_SHA_256, "four");
    assert_int_equal(alter(&k, &next, 1), ERR_NONE);
    assert_int_equal(alter(&k, &bob, 1), ERR_NONE);
    assert_true(has_key(before, "alice", SCRAM_SHA_512, "one"));
    assert_false(has_user(before, "bob", SCRAM_SHA_256));
    image_unref(before);
    assert_true(has_key(kit_image(&k), "alice", SCRAM_SHA_512, "three"));
    assert_true(has_key(kit_image(&k), "alice", SCRAM_SHA_256, "two"));
    assert_true(has_key(kit_image(&k), "bob", SCRAM_SHA_256, "four"));
    assert_false(has_user(kit_image(&k), "bob", SCRAM_SHA_512));
    int count;
    const struct image_user *all = image_users(kit_image(&k), &count);
    assert_int_equal(count, 3);
    assert_true(slice_equals_text(all[0].name, "alice") && all[0].mechanism == SCRAM_SHA_256);
    kit_deinit(&k);
}

TEST(credentials_change_all_or_none)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    struct image_user both[] = {kit_user("alice", SCRAM_SHA_256, "one"),
                                kit_no_user("alice", SCRAM_SHA_512)};
    assert_int_equal(alter(&k, both, 2), ERR_RESOURCE_NOT_FOUND);
    assert_false(has_user(kit_image(&k), "alice", SCRAM_SHA_256));
    assert_int_equal(alter(&k, both, 1), ERR_NONE);
    struct image_user gone = kit_no_user("alice", SCRAM_SHA_256);
    assert_int_equal(alter(&k, &gone, 1), ERR_NONE);
    assert_int_equal(alter(&k, &gone, 1), ERR_RESOURCE_NOT_FOUND);
    assert_false(has_user(kit_image(&k), "alice", SCRAM_SHA_256));
    kit_deinit(&k);
}

TEST(the_first_secret_stays)
{
    struct kit k;
    int count;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    struct image_user users[] = {kit_user("alice", SCRAM_SHA_256, "one"),
                                 kit_user("bob", SCRAM_SHA_256, "two")};
    assert_true(slice_is_null(image_scram_secret(kit_image(&k))));
    struct alter_users c = {users, 1, SLICE("first")};
    assert_int_equal(KIT_RUN(&k, alter_users, &c), ERR_NONE);
    c = (struct alter_users){users + 1, 1, SLICE("second")};
    assert_int_equal(KIT_RUN(&k, alter_users, &c), ERR_NONE);
    assert_true(slice_equals_text(image_scram_secret(kit_image(&k)), "first"));
    const struct image_user *all = image_users(kit_image(&k), &count);
    assert_int_equal(count, 2);
    assert_true(slice_equals_text(all[0].name, "alice"));
    kit_deinit(&k);
}

TEST(acls_are_a_sorted_set)
{
    struct kit k;
    int count;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    assert_int_equal(image_acls_version(kit_image(&k)), 0);
    struct acl acls[] = {kit_acl("t", "User:b"), kit_acl("s", "User:c"), kit_acl("t", "User:a"),
                         kit_acl("t", "User:b")};
    assert_int_equal(KIT_RUN(&k, create_acls, &(struct change_acls){acls, 4}), ERR_NONE);
    assert_int_equal(k.changes.list.items[0].kind, CHANGE_ROW);
    assert_int_equal(k.changes.list.items[0].number, TABLE_acls);
    const struct acl *all = image_acls(kit_image(&k), &count);
    assert_int_equal(count, 3);
    for (int i = 0; i + 1 < count; i++)
        assert_true(acl_compare(&all[i], &all[i + 1]) < 0);
    int64_t version = image_acls_version(kit_image(&k));

    /* Creating ACLs that already exist changes nothing. */
    assert_int_equal(KIT_RUN(&k, create_acls, &(struct change_acls){acls, 2}), ERR_NONE);
    assert_int_equal(image_acls_version(kit_image(&k)), version);

    /* Only the named ACL is deleted. */
    assert_int_equal(KIT_RUN(&k, delete_acls, &(struct change_acls){acls, 1}), ERR_NONE);
    assert_true(image_acls_version(kit_image(&k)) > version);
    assert_false(image_has_acl(kit_image(&k), &acls[0]));
    assert_true(image_has_acl(kit_image(&k), &acls[1]) && image_has_acl(kit_image(&k), &acls[2]));
    version = image_acls_version(kit_image(&k));
    assert_int_equal(KIT_RUN(&k, delete_acls, &(struct change_acls){acls, 1}), ERR_NONE);
    assert_int_equal(image_acls_version(kit_image(&k)), version);
    kit_deinit(&k);
}

TEST(a_cluster_forms_with_its_first_users_or_not_at_all)
{
    struct kit k;
    kit_init(&k);
    struct image_user first = kit_user("admin", SCRAM_SHA_512, "one");
    struct image_user late = kit_user("mallory", SCRAM_SHA_512, "two");
    struct form_with_users c = {{.cluster_id = SLICE("c"), .level = LEVEL_NOW},
                                {&first, 1, SLICE("s")}};
    assert_int_equal(KIT_RUN(&k, form_with_users, &c), ERR_NONE);
    assert_int_equal(level_of(kit_image(&k)), LEVEL_NOW);
    assert_true(has_key(kit_image(&k), "admin", SCRAM_SHA_512, "one"));
    c.alter.users = &late;
    assert_int_equal(KIT_RUN(&k, form_with_users, &c), ERR_INVALID_REQUEST);
    assert_true(slice_equals_text(kit_value(&k), "c"));
    assert_false(has_user(kit_image(&k), "mallory", SCRAM_SHA_512));
    kit_deinit(&k);
}

TEST(older_software_never_gets_these_commands)
{
    struct buffer users = {0}, create = {0}, remove = {0};
    command_encode_alter_users(&users, &(struct alter_users){.secret = SLICE("")});
    command_encode_create_acls(&create, &(struct change_acls){0});
    command_encode_delete_acls(&remove, &(struct change_acls){0});
    assert_int_equal(command_level(buffer_slice(&users)), 3);
    assert_int_equal(command_level(buffer_slice(&create)), 3);
    assert_int_equal(command_level(buffer_slice(&remove)), 3);
    buffer_deinit(&users);
    buffer_deinit(&create);
    buffer_deinit(&remove);
}

TEST(one_user_cannot_use_up_the_tokens_of_all)
{
    static char ids[10000][12];
    static struct image_token many[ARRAY_COUNT(ids)];
    struct create_token more = kit_token("more", "a", 0), other = kit_token("other", "b", 0);
    struct create_token later = kit_token("later", "a", 2 * EXPIRED_TOKEN_KEPT_MS);
    struct form_cluster cluster = {.cluster_id = SLICE("c"), .level = LEVEL_NOW};
    struct kit k;
    kit_init(&k);
    assert_int_equal(KIT_RUN(&k, form_cluster, &cluster), ERR_NONE);
    for (int i = 0; i < (int)ARRAY_COUNT(ids); i++) {
        snprintf(ids[i], sizeof(ids[i]), "%d", i);
        many[i] = kit_token(ids[i], "a", 0).token;
    }
    metadata_load_rows(k.m, TABLE_delegation_tokens, many, (int)ARRAY_COUNT(many));
    assert_int_equal(KIT_RUN(&k, create_token, &more), ERR_POLICY_VIOLATION);
    assert_int_equal(KIT_RUN(&k, create_token, &other), ERR_NONE);
    assert_int_equal(KIT_RUN(&k, create_token, &later), ERR_NONE);
    kit_deinit(&k);
}
