/* ssl.cipher.suites: only the listed suites stay enabled, and no TLS version without a suite. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/core/net/tls_ciphers.h"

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

static void suites_of_both_versions_are_taken(void **state)
{
    SSL_CTX *context = *state;
    assert_true(
        tls_ciphers_set(context, "TLS_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"));
    STACK_OF(SSL_CIPHER) *left = SSL_CTX_get_ciphers(context);
    assert_int_equal(sk_SSL_CIPHER_num(left), 2);
    assert_string_equal(SSL_CIPHER_standard_name(sk_SSL_CIPHER_value(left, 1)),
                        "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384");
}

static void a_version_without_a_suite_is_not_offered(void **state)
{
    SSL_CTX *context = *state;
    assert_true(tls_ciphers_set(context, "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"));
    assert_int_equal(SSL_CTX_get_max_proto_version(context), TLS1_2_VERSION);
    assert_false(tls_ciphers_set(context, "TLS_AES_256_GCM_SHA384,NO_SUCH_SUITE"));
    assert_false(tls_ciphers_set(context, "TLS_NO_SUCH_SUITE"));
}

static void suites_of_a_version_that_is_off_are_refused(void **state)
{
    SSL_CTX *context = *state;
    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    assert_false(tls_ciphers_set(context, "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"));
}

#define CONTEXT_TEST(name) cmocka_unit_test_setup_teardown(name, context_make, context_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CONTEXT_TEST(suites_of_both_versions_are_taken),
        CONTEXT_TEST(a_version_without_a_suite_is_not_offered),
        CONTEXT_TEST(suites_of_a_version_that_is_off_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
