/* PLAIN messages, byte by byte. */
#include "broker/core/access/sasl/plain.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

TEST(user_and_password_are_read)
{
    struct plain p;
    assert_true(plain_read(SLICE("\0alice\0secret"), &p));
    assert_true(slice_equals_text(p.user, "alice"));
    assert_true(slice_equals_text(p.password, "secret"));
    assert_true(plain_read(SLICE("alice\0alice\0p\xc3\xa4ss,=w"), &p)); /* from kafka-python */
    assert_true(slice_equals_text(p.password, "p\xc3\xa4ss,=w"));
}

TEST(other_messages_are_refused)
{
    static const struct slice WRONG[] = {
        {(const uint8_t *)"", 0},        {(const uint8_t *)"\0", 1},
        {(const uint8_t *)"\0\0", 2},    {(const uint8_t *)"\0a\0", 3},
        {(const uint8_t *)"\0\0p", 3},   {(const uint8_t *)"a\0p", 3},
        {(const uint8_t *)"\0a", 2},     {(const uint8_t *)"\0a\0p\0", 5},
        {(const uint8_t *)"b\0a\0p", 5}, /* one user acts as another */
    };
    struct plain p;
    for (size_t i = 0; i < ARRAY_COUNT(WRONG); i++)
        if (plain_read(WRONG[i], &p))
            fail_msg("message %zu is taken", i);
}
