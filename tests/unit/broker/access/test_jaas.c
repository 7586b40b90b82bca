/* Parsing sasl.jaas.config in the forms that users write. */
#include "broker/core/access/sasl/jaas.h"
#include "tests/unit/unit.h"

#define PLAIN "org.apache.kafka.common.security.plain.PlainLoginModule"

static const char *value_of(const struct jaas *j, const char *key)
{
    FOR_EACH (option, j->options.items, j->options.count)
        if (strcmp(option->key, key) == 0)
            return option->value;
    return "";
}

TEST(a_module_has_options)
{
    struct jaas j;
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

TEST(what_java_refuses_is_refused)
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
    FOR_EACH (wrong, WRONG, ARRAY_COUNT(WRONG)) {
        struct jaas j;
        if (jaas_read(&j, *wrong) == nullptr)
            fail_msg("%s is taken", *wrong);
        jaas_deinit(&j);
    }
}
