/* The users that a new cluster starts with. */
#include "broker/core/access/users/first_users.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

static const char *first(const char *text, struct arena *arena, struct image_user **users,
                         int32_t *count)
{
    return first_users_read(slice_from_text(text), arena, users, count);
}

/* The example of RFC 7677: user "user", password "pencil". */
TEST(a_password_and_its_salted_form_make_the_same_credential)
{
    struct image_user *a, *b;
    int32_t count;
    struct arena arena;
    arena_init(&arena, 0);
    assert_null(first("SCRAM-SHA-256=[name=user,password=pencil,salt=W22ZaJ0SNY7soEsUEjb6gQ==]",
                      &arena, &a, &count));
    assert_int_equal(count, 1);
    assert_null(first("SCRAM-SHA-256=[name=user,salt=W22ZaJ0SNY7soEsUEjb6gQ==,"
                      "saltedpassword=xKSVEDI6tPlSysH6mUQZOeeOp01r6B3fcJbodRPcYV0=]",
                      &arena, &b, &count));
    assert_true(slice_equals_text(a->name, "user"));
    assert_int_equal(a->credential.iterations, 4096);
    assert_true(slice_equal(a->credential.stored_key, b->credential.stored_key));
    assert_true(slice_equal(a->credential.server_key, b->credential.server_key));
    arena_deinit(&arena);
}

TEST(a_cluster_may_begin_with_several_users)
{
    struct image_user *u;
    int32_t count;
    struct arena arena;
    arena_init(&arena, 0);
    assert_null(first(" SCRAM-SHA-256=[name=\"a,b\",password=\"x],\",iterations=5000] ,\n"
                      "SCRAM-SHA-512=[name=c, password=SCRAM]y] ",
                      &arena, &u, &count));
    assert_int_equal(count, 2);
    assert_true(slice_equals_text(u[0].name, "a,b"));
    assert_int_equal(u[0].credential.iterations, 5000);
    assert_int_equal(u[1].mechanism, SCRAM_SHA_512);
    assert_in_range(u[1].credential.salt.size, 15, 26);
    assert_null(first("", &arena, &u, &count));
    assert_int_equal(count, 0);
    arena_deinit(&arena);
}

TEST(a_list_of_users_that_is_not_valid_is_refused)
{
    static const char *const WRONG[] = {
        "admin",
        "PLAIN=[name=a,password=b]",
        "SCRAM-SHA-512=name=a,password=b",
        "SCRAM-SHA-512=[name=a,password=b",
        "SCRAM-SHA-512=[name=a]",
        "SCRAM-SHA-512=[password=b]",
        "SCRAM-SHA-512=[name=,password=b]",
        "SCRAM-SHA-512=[name=a,password=b,colour=red]",
        "SCRAM-SHA-512=[name=a,password=b,iterations=4095]",
        "SCRAM-SHA-512=[name=a,password=b,iterations=x]",
        "SCRAM-SHA-512=[name=a,password=b,salt=!]",
        "SCRAM-SHA-512=[name=a,saltedpassword=YWJj]",
        "SCRAM-SHA-512=[name=a,salt=YWJj,saltedpassword=YWJj]",
        "SCRAM-SHA-512=[name=a,password=b] SCRAM-SHA-512=[name=a,password=b]",
    };
    struct image_user *u;
    int32_t count;
    struct arena arena;
    arena_init(&arena, 0);
    FOR_EACH (text, WRONG, ARRAY_COUNT(WRONG)) {
        const char *wrong = first(*text, &arena, &u, &count);
        if (wrong == nullptr)
            fail_msg("taken: %s", *text);
    }
    arena_deinit(&arena);
}
