/* ssl.principal.mapping.rules. The results are those of Kafka's SslPrincipalMapper. */
#include <stdlib.h>

#include "broker/core/access/principal_rules.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

/* `name` is NULL if no rule matches. */
static void assert_name(const char *text, const char *subject, const char *name)
{
    struct buffer out = {0};
    struct principal_rules *rules = principal_rules_new(text);
    assert_non_null(rules);
    bool matches = principal_rules_apply(rules, slice_from_text(subject), &out);
    assert_int_equal(matches, name != nullptr);
    char *got = slice_to_text(buffer_slice(&out));
    if (name != nullptr)
        assert_string_equal(got, name);
    free(got);
    buffer_deinit(&out);
    principal_rules_free(rules);
}

TEST(the_first_rule_that_matches_counts)
{
    static const char RULES[] = "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/, "
                                "RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?)$/$1@$2/L,"
                                "RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U , DEFAULT";
    assert_name(RULES, "CN=Duke,OU=ServiceUsers,O=Org,C=US", "Duke");
    assert_name(RULES, "CN=Duke,OU=JavaSoft,O=Sun,L=Berlin", "duke@javasoft");
    assert_name(RULES, "OU=JavaSoft,CN=duke", "DUKE");
    assert_name(RULES, "O=Acme", "O=Acme");
    assert_name(nullptr, "CN=a\\,b", "CN=a\\,b");
    assert_name("", "CN=web", "CN=web");
    assert_name("RULE:CN=(.*)/$1/U", "CN=müller", "MÜLLER");
}

TEST(a_subject_without_a_rule_has_no_name)
{
    assert_name("RULE:^CN=(.*?),O=Acme$/$1/", "CN=web,O=Other", nullptr);
    assert_name("RULE:CN=web/web/", "CN=web2", nullptr); /* the whole subject has to match */
    assert_name("RULE:CN=web\\.acme/x/", "CN=webxacme", nullptr);
    assert_name("RULE:(a+)+b/x/", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac", nullptr);
}

TEST(replacements_are_those_of_java)
{
    assert_name("RULE:CN=(.*)/$1\\/$1-$2/", "CN=web", "web/web-$2");
    assert_name("RULE:CN=(.*)/$10/", "CN=web", "web0");
    assert_name("RULE:CN=(.*)/\\$1/", "CN=web", "$1");
    assert_name("RULE:CN=a\\/(.)/$1/", "CN=a/b", "b");
}

TEST(the_name_is_made_of_the_whole_match)
{
    assert_name("RULE:CN=(.*?),OU=(.*?)/$1/", "CN=bob,OU=eng", "bob");
    assert_name("RULE:CN=(.*?),OU=(.*?)/$1/", "CN=adm,OU=in", "adm");
    assert_name("RULE:.*/x/", "CN=web", "x");
}

TEST(a_rule_that_gives_up_leaves_no_name_to_a_later_one)
{
    assert_name("RULE:(a+)+b/x/,DEFAULT", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaacb", nullptr);
    assert_name("RULE:.*/\xe9/U", "CN=web", nullptr);
}

TEST(a_rule_that_cannot_be_read_is_refused)
{
    static const char *const WRONG[] = {
        "default",    "RULE:a",    "RULE:a/b",        "RULE:a/b/X",          "RULE:(/b/",
        "RULE:a/$x/", "RULE/a/b/", "DEFAULT DEFAULT", "RULE:a/b/L,RULE:c/d", "CN=web",
    };
    FOR_EACH (wrong, WRONG, ARRAY_COUNT(WRONG))
        if (principal_rules_new(*wrong) != nullptr)
            fail_msg("%s is taken", *wrong);
}

static void assert_kerberos(const char *text, const char *principal, const char *name)
{
    struct buffer out = {0};
    struct principal_rules *rules = principal_rules_new_kerberos(text);
    assert_non_null(rules);
    bool matches = principal_rules_apply_kerberos(rules, "ACME", slice_from_text(principal), &out);
    char *got = slice_to_text(buffer_slice(&out));
    assert_string_equal(matches ? got : "no name", name != nullptr ? name : "no name");
    free(got);
    buffer_deinit(&out);
    principal_rules_free(rules);
}

TEST(kerberos_rules_are_those_of_kafka)
{
    static const char RULES[] =
        "RULE:[1:$1@$0](App\\..*@OTHER)s/App\\.(.*)@.*/$1/, "
        "RULE:[2:$1;$2](.*;admin)s/;.*/-root//U, RULE:[2:$1](Web)/L,DEFAULT";
    assert_kerberos(RULES, "App.shop@OTHER", "shop");
    assert_kerberos(RULES, "joe/admin@OTHER", "JOE-ROOT");
    assert_kerberos(RULES, "Web/host@OTHER", "web");
    assert_kerberos(RULES, "Webs/host@ACME", "Webs");
    assert_kerberos(RULES, "alice@ACME", "alice");
    assert_kerberos(RULES, "alice@OTHER", nullptr);
    assert_kerberos("DEFAULT,RULE:[1:$1@$0]s/@AD[.]EXAMPLE$///L", "Jo@AD.EXAMPLE", "jo");
    assert_kerberos("RULE:[1:$1]s/a/o/", "banana@X", "bonana");
    assert_kerberos("RULE:[1:$1]s/a/o/g", "banana@X", "bonono");
    assert_kerberos("RULE:[1:$1]s/a/o/g/U", "banana@X", "BONONO");
    assert_kerberos("RULE:[1:$1@$0],DEFAULT", "alice@ACME", nullptr); /* the name keeps an @ */
    assert_kerberos("RULE:[1:$1]s/.*//,DEFAULT", "alice@ACME", nullptr);
    /* The search gives up, so the name would stay as it is. */
    assert_kerberos("RULE:[1:$1]s/(a+)+b|c/x/", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaacb@X", nullptr);
    static const char *const ODD[] = {"admin",        "@ACME",          "admin/@ACME",
                                      "a/b/c@ACME",   "admin\\@X@ACME", "admin\\/x@ACME",
                                      "admin@ACME@X", "admin\xff@ACME"};
    FOR_EACH (odd, ODD, ARRAY_COUNT(ODD))
        assert_kerberos("RULE:[1:$1]/L,RULE:[2:$1],DEFAULT", *odd, nullptr);
    static const char *const WRONG[] = {
        "default",        "DEFAULT/L",        "RULE:[1:$2]",        "RULE:[1:$]",    "RULE:[:$1]",
        "RULE:[1:$1]([)", "RULE:[1:$1]s/a/b", "RULE:[1:$1]s/a/$x/", "RULE:[1:$1]/l", "DEFAULT,"};
    FOR_EACH (wrong, WRONG, ARRAY_COUNT(WRONG))
        if (principal_rules_new_kerberos(*wrong) != nullptr)
            fail_msg("%s is taken", *wrong);
}
