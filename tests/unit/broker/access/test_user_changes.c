/* The changes that an AlterUserScramCredentials request asks for, user by user. */
#include "broker/core/access/users/scram_keys.h"
#include "broker/core/access/users/user_changes.h"
#include "tests/unit/unit.h"

static const uint8_t SALTED[SCRAM_HASH_MAX] = {1, 2, 3};

typedef struct alter_user_scram_credentials_upsertion upsertion;
typedef struct alter_user_scram_credentials_deletion deletion;

static upsertion set(const char *name, int mechanism, int32_t iterations)
{
    return (upsertion){.name = slice_from_text(name),
                       .mechanism = (int8_t)mechanism,
                       .iterations = iterations,
                       .salt = SLICE("salt"),
                       .salted_password = slice_of(SALTED, mechanism == SCRAM_SHA_512 ? 64 : 32)};
}

TEST(each_user_has_his_first_error_and_the_others_are_done)
{
    deletion gone[] = {{SLICE("a"), SCRAM_SHA_256}, {SLICE("b"), SCRAM_SHA_256}, {SLICE("c"), 3}};
    upsertion sets[] = {set("b", SCRAM_SHA_256, 4096),  set("", SCRAM_SHA_256, 4096),
                        set("c", SCRAM_SHA_256, 4096),  set("d", SCRAM_SHA_256, 4095),
                        set("e", SCRAM_SHA_256, 16385), set("f", SCRAM_SHA_256, 16384),
                        set("g", SCRAM_SHA_512, 4096),  set("h", SCRAM_SHA_256, 4096)};
    static const uint8_t LONG_SALT[1025];
    sets[7].salt = slice_of(LONG_SALT, sizeof(LONG_SALT));
    sets[6].salted_password.size = 32;
    static const enum error_code WANTED[] = {
        ERR_NONE, /* a */
        ERR_DUPLICATE_RESOURCE,
        ERR_UNSUPPORTED_SASL_MECHANISM,
        ERR_UNACCEPTABLE_CREDENTIAL, /* no name */
        ERR_UNACCEPTABLE_CREDENTIAL,
        ERR_UNACCEPTABLE_CREDENTIAL,
        ERR_NONE, /* f */
        ERR_UNACCEPTABLE_CREDENTIAL,
        ERR_UNACCEPTABLE_CREDENTIAL,
    };
    struct alter_user_scram_credentials_request in = {
        .deletions = gone, .deletions_count = 3, .upsertions = sets, .upsertions_count = 8};
    struct arena arena;
    int32_t count;
    arena_init(&arena, 0);
    struct user_change *c = user_changes_read(&in, &arena, &count);
    assert_int_equal(count, ARRAY_COUNT(WANTED));
    for (int i = 0; i < count; i++) {
        assert_int_equal(c[i].err, WANTED[i]);
        assert_true((c[i].reason == nullptr) == (c[i].err == ERR_NONE));
    }
    assert_int_equal(c[0].users_count, 1);
    assert_int_equal(c[0].users[0].credential.iterations, 0);
    assert_int_equal(c[6].users[0].credential.iterations, 16384);
    arena_deinit(&arena);
}

TEST(both_mechanisms_of_a_user_change_together)
{
    upsertion sets[] = {set("a", SCRAM_SHA_256, 4096), set("a", SCRAM_SHA_512, 8192),
                        set("b", SCRAM_SHA_256, 4096), set("b", SCRAM_SHA_512, 1)};
    struct alter_user_scram_credentials_request in = {.upsertions = sets, .upsertions_count = 4};
    struct arena arena;
    int32_t count;
    arena_init(&arena, 0);
    struct user_change *c = user_changes_read(&in, &arena, &count);
    assert_int_equal(count, 2);
    assert_int_equal(c[0].err, ERR_NONE);
    assert_int_equal(c[0].users_count, 2);
    assert_int_equal(c[0].users[1].credential.stored_key.size, 64);
    assert_int_equal(c[1].err, ERR_UNACCEPTABLE_CREDENTIAL);
    /* The salted password is enough to log in, so it is not stored. */
    assert_false(slice_equal(c[0].users[1].credential.stored_key, slice_of(SALTED, 64)));
    assert_false(slice_equal(c[0].users[1].credential.server_key, slice_of(SALTED, 64)));
    arena_deinit(&arena);
}
