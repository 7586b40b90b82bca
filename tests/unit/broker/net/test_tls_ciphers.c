/* ssl.cipher.suites: only the listed suites stay enabled, and no TLS version without a suite. */
#include "broker/core/net/tls_ciphers.h"
#include "tests/unit/unit.h"

static int context_make(void **state)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    assert_non_null(context);
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION);
    *state = context;
    return 0;
}

static int context_end(void **state)
{
    SSL_CTX_free(*state);
    return 0;
}

#define CONTEXT_TEST(name) TEST_WITH(name, context_make, context_end)

CONTEXT_TEST(suites_of_both_versions_are_taken)
{
    SSL_CTX *context = *state;
    assert_true(
        tls_ciphers_set(context, "TLS_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"));
    STACK_OF(SSL_CIPHER) *left = SSL_CTX_get_ciphers(context);
    assert_int_equal(sk_SSL_CIPHER_num(left), 2);
    assert_string_equal(SSL_CIPHER_standard_name(sk_SSL_CIPHER_value(left, 1)),
                        "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384");
}

CONTEXT_TEST(a_version_without_a_suite_is_not_offered)
{
    SSL_CTX *context = *state;
    assert_true(tls_ciphers_set(context, "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"));
    assert_int_equal(SSL_CTX_get_max_proto_version(context), TLS1_2_VERSION);
    assert_false(tls_ciphers_set(context, "TLS_AES_256_GCM_SHA384,NO_SUCH_SUITE"));
    assert_false(tls_ciphers_set(context, "TLS_NO_SUCH_SUITE"));
}

CONTEXT_TEST(suites_of_a_version_that_is_off_are_refused)
{
    SSL_CTX *context = *state;
    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    assert_false(tls_ciphers_set(context, "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"));
}
