/* JSON Web Tokens, made with OpenSSL's command line, and the first message of OAUTHBEARER. */
#include <stdlib.h>

#include "broker/core/access/oauth/token.h"
#include "broker/core/access/sasl/bearer.h"
#include "proto/base/vec.h"
#include "tests/unit/broker/access/tokens.h"
#include "tests/unit/unit.h"

static const struct token_rules RULES = {.issuer = "https://issuer.test",
                                         .audience = "other-one, millrace",
                                         .user = "sub",
                                         .skew_s = 30};

static struct token_result check(const char *text, int64_t now_s, char **user)
{
    struct buffer name = {0};
    struct token_keys *keys = token_keys_read(SLICE(KEYS));
    assert_non_null(keys);
    struct token_result r = token_check(&RULES, keys, slice_from_text(text), now_s, &name);
    *user = slice_to_text(buffer_slice(&name));
    buffer_deinit(&name);
    token_keys_free(keys);
    return r;
}

static void assert_wrong(const char *text, int64_t now_s, const char *reason)
{
    char *user;
    struct token_result r = check(text, now_s, &user);
    assert_non_null(r.wrong);
    assert_string_equal(r.wrong, reason);
    assert_string_equal(user, "");
    free(user);
}

TEST(a_good_token_has_a_user_and_an_end)
{
    static const char *const TOKENS[] = {GOOD, GOOD_PS, GOOD_ES};
    FOR_EACH (text, TOKENS, ARRAY_COUNT(TOKENS)) {
        char *user;
        struct token_result r = check(*text, 1500, &user);
        if (r.wrong != nullptr)
            fail_msg("%s", r.wrong);
        assert_string_equal(user, "alice");
        assert_int_equal(r.end_s, 2000);
        free(user);
    }
}

TEST(who_signed_it_is_checked)
{
    static const char FORGED[] = "the token's signature is wrong";
    assert_wrong(NONE, 1500, "the token's algorithm none is not supported, only " TOKEN_ALGORITHMS);
    assert_wrong(HMAC, 1500, /* with the public key as the secret */
                 "the token's algorithm HS256 is not supported, only " TOKEN_ALGORITHMS);
    assert_wrong(OTHER_KEY, 1500, FORGED);
    assert_wrong(OTHER_ALGORITHM, 1500, FORGED);
    assert_wrong(UNKNOWN_KEY, 1500, "the token is signed by an unknown key");
    assert_wrong(NO_KEY, 1500, "the token is signed by an unknown key"); /* the set has several */
    char *changed = mem_strdup(GOOD);
    char *signature = strrchr(changed, '.') + 1;
    *signature = *signature == 'A' ? 'B' : 'A';
    assert_wrong(changed, 1500, FORGED);
    free(changed);
}

TEST(what_it_says_is_checked)
{
    assert_wrong(ISSUER, 1500, "the token is from another issuer");
    assert_wrong(AUDIENCE, 1500, "the token is for another audience");
    assert_wrong(NO_AUDIENCE, 1500, "the token is for another audience");
    assert_wrong(NO_EXP, 1500, "the token has no exp or no iat");
    assert_wrong(NO_IAT, 1500, "the token has no exp or no iat");
    assert_wrong(NO_USER, 1500, "the token has no user");
    assert_wrong(BLANK_USER, 1500, "the token has no user");
    assert_wrong(NUL_USER, 1500, "the token has no user");
    assert_wrong(CRITICAL, 1500, "the token cannot be read");
    assert_wrong(LATER, 1500, "the token is not valid yet");
    assert_wrong(GOOD, 900, "the token is not valid yet");
    assert_wrong(GOOD, 2030, "the token has expired");
    char *user;
    assert_null(check(GOOD, 2029, &user).wrong); /* clock skew is tolerated */
    free(user);
}

TEST(what_is_no_token_is_refused)
{
    static const char *const WRONG[] = {"",      ".",        "..",         "...",
                                        "a.b.c", "e30.e30.", "e30.e30.!!", "W10.W10.AA"};
    FOR_EACH (wrong, WRONG, ARRAY_COUNT(WRONG)) {
        char *user;
        assert_non_null(check(*wrong, 1500, &user).wrong);
        free(user);
    }
}

TEST(a_set_without_a_usable_key_is_refused)
{
    static const char *const WRONG[] = {
        "",
        "[]",
        "{}",
        "{\"keys\":[]}",
        "{\"keys\":[{\"kty\":\"oct\",\"k\":\"AAAA\"}]}",
        "{\"keys\":[{\"kty\":\"RSA\",\"e\":\"AQAB\",\"n\":\"u7w\"}]}", /* too short */
        "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AAAA\",\"y\":\"AAAA\"}]}",
    };
    FOR_EACH (wrong, WRONG, ARRAY_COUNT(WRONG))
        if (token_keys_read(slice_from_text(*wrong)) != nullptr)
            fail_msg("%s is taken", *wrong);
}

TEST(a_message_has_a_token)
{
    static const char *const GOOD_ONES[] = {
        "n,,\1auth=Bearer a.b.c\1\1",
        "n,,\1auth=bearer a.b.c\1\1",
        "n,a=al=2Cice,\1host=x\1auth=BEARER a.b.c\1traceId=1=2\1\1",
    };
    static const char *const WRONG[] = {
        "",
        "n,,",
        "n,,\1",
        "n,,\1\1",
        "n,,\1auth=Basic a\1\1",
        "n,,\1auth=Bearer \1\1",
        "n,,\1auth=Bearer a\1",
        "n,,auth=Bearer a\1\1",
        "y,,\1auth=Bearer a\1\1",
        "n,b=c,\1auth=Bearer a\1\1",
        "n,,\1a1=b\1auth=Bearer a\1\1",
        "n,,\1auth=Bearer a\1\1x",
    };
    struct bearer b;
    FOR_EACH (good, GOOD_ONES, ARRAY_COUNT(GOOD_ONES)) {
        assert_true(bearer_read(slice_from_text(*good), &b));
        assert_true(slice_equals_text(b.token, "a.b.c"));
        bearer_deinit(&b);
    }
    assert_true(bearer_read(slice_from_text(GOOD_ONES[2]), &b));
    assert_true(slice_equals_text(buffer_slice(&b.authzid), "al,ice"));
    bearer_deinit(&b);
    for (size_t i = 0; i < ARRAY_COUNT(WRONG); i++) {
        if (bearer_read(slice_from_text(WRONG[i]), &b))
            fail_msg("message %zu is taken", i);
        bearer_deinit(&b);
    }
}
