/* Parsing sasl.jaas.config in the forms that users write. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/core/access/sasl/jaas.h"

#define PLAIN "org.apache.kafka.common.security.plain.PlainLoginModule"

static const char *value_of(const struct jaas *j, const char *key)
{
    FOR_EACH (option, j->options.items, j->options.count)
        if (strcmp(option->key, key) == 0)
            return option->value;
    return "";
}

static void a_module_has_options(void **state)
{
    struct jaas j;
    (void)state;
    assert_null(jaas_read(&j, PLAIN " required\n username=\"admin\" // the broker's own\n"
                                    " password='admin-secret' user_admin=admin.secret-1\n"
                                    "/* more */ user_b$ob=\"a\\\"b\\\\c\\n\\101 ;=\" ; "));
    assert_string_equal(j.module, PLAIN);
    assert_int_equal(j.options.count, 4);
    assert_string_equal(value_of(&j, "username"), "admin");
    assert_string_equal(value_of(&j, "password"), "admin-secret");
    assert_string_equal(value_of(&j, "user_admin"), "admin.secret-1");
    assert_string_equal(value_of(&j, "user_b$ob"), "a\"b\\c\nA ;=");
    jaas_deinit(&j);
    assert_null(jaas_read(&j, "x.Module OPTIONAL;"));
    assert_int_equal(j.options.count, 0);
    jaas_deinit(&j);
}

static void what_java_refuses_is_refused(void **state)
{
    static const char *const WRONG[] = {
        "",
        ";",
        PLAIN,
        PLAIN ";",
        PLAIN " maybe;",
        PLAIN " required",
        PLAIN " required a=b",
        PLAIN " required a=1a;", /* a number needs quotes */
        PLAIN " required a=;",
        PLAIN " required a;",
        PLAIN " required a=\"b;",
        PLAIN " required a=\"b\nc\";",
        PLAIN " required a=b@c;",
        PLAIN " required; " PLAIN " required;",
    };
    (void)state;
    FOR_EACH (wrong, WRONG, ARRAY_COUNT(WRONG)) {
        struct jaas j;
        if (jaas_read(&j, *wrong) == NULL)
            fail_msg("%s is taken", *wrong);
        jaas_deinit(&j);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_module_has_options),
        cmocka_unit_test(what_java_refuses_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
