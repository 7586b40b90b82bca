/* Regular expressions: RE2's from clients in bounded time, and Java's or POSIX's from people. */
#include <regex.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/text/regex.h"
#include "tests/unit/unit.h"

static int matches(const char *pattern, const char *name)
{
    char reason[160];
    struct regex *re;
    if (regex_new(REGEX_RE2, slice_from_text(pattern), &re, reason) < 0)
        return -1;
    bool found = regex_matches(re, slice_from_text(name));
    regex_free(re);
    return found;
}

TEST(the_whole_name_must_match)
{
    static const struct {
        const char *pattern, *name;
        bool match;
    } CASES[] = {
        {"foo", "foo", true},
        {"foo", "foo2", false},
        {"foo", "afoo", false},
        {"foo.*", "foo-bar", true},
        {"^foo.*$", "foo", true},
        {"a|ab", "ab", true},
        {"ab|a", "a", true},
        {"a|abc", "ab", false},
        {"orders(-dlq)?", "orders-d", false},
        {"foo-[0-9]+", "foo-12", true},
        {"foo-[0-9]+", "foo-", false},
        {"(?i)FOO", "foo", true},
        {"(?P<name>f)(?:o)(?<two>o)", "foo", true},
        {"f{1,2}o{2,}?", "foo", true},
        {"f{", "f{", true},
        {"f{,2}", "f{,2}", true},
        {"\\Qa.b\\E", "a.b", true},
        {"\\Qa.b\\E", "axb", false},
        {"\\Qa.b", "a.b", true},
        {"[[:alpha:]]+", "abc", true},
        {"[[:alpha:]]+", "ab1", false},
        {"[]a]+", "a", true},
        {"[^a-c.]+", "xyz", true},
        {"\\w+\\d\\.x", "ab1.x", true},
        {"\\Afoo\\b\\z", "foo", true},
        {"\\pL+", "foo", true},
        {"\\x66oo", "foo", true},
        {"(a|b|)*", "abab", true},
        {"", "", true},
        {"a*?b+?", "aab", true},
        {".*\\.v[12]", "orders.v2", true},
        {"(a*)*", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", true},
    };
    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++) {
        if (matches(CASES[i].pattern, CASES[i].name) != CASES[i].match)
            print_message("%s %s\n", CASES[i].pattern, CASES[i].name);
        assert_int_equal(matches(CASES[i].pattern, CASES[i].name), CASES[i].match);
    }
}

TEST(what_re2_has_not_is_refused)
{
    static const char *const WRONG[] = {
        "(",
        ")",
        "[",
        "a**",
        "a++",
        "a+*",
        "a{2}{3}",
        "*a",
        "(*)",
        "(a)\\1",
        "(?=a)",
        "(?!a)",
        "(?<=a)b",
        "(?<!a)b",
        "(?>a)",
        "(?R)",
        "(?1)",
        "(?(1)a|b)",
        "(?P=n)",
        "(?P>n)",
        "(?#c)a",
        "(?x) a",
        "\\K",
        "\\G",
        "\\Z",
        "\\h",
        "\\R",
        "\\k<n>",
        "\\g1",
        "a{1001}",
        "a{2,1001}",
        "a{3,2}",
        "\\",
        "[a-",
        "[\\b]",
        "[z-a]",
        "(*FAIL)",
        "(?<n>a",
        "[[:wrd:]]",
        "x(?C1)y",
        "(?J)a",
        "\\N",
        "((a{1000}){1000}){1000}",
        "(abc|def){1000}",
    };
    for (size_t i = 0; i < ARRAY_COUNT(WRONG); i++) {
        if (matches(WRONG[i], "a") != -1)
            print_message("taken: %s\n", WRONG[i]);
        assert_int_equal(matches(WRONG[i], "a"), -1);
    }
    char large[5000];
    memset(large, 'a', sizeof(large));
    large[sizeof(large) - 1] = '\0';
    assert_int_equal(matches(large, "a"), -1);
}

TEST(no_expression_takes_for_ever)
{
    static const char *const SLOW[] = {"(a*)*b",    "(a|a)*b",          "(a+)+b",
                                       "(a|aa)+b",  "(.*)*(.*)*b",      "(a?){250}a{250}",
                                       "((a*)*)*b", "(x+x+)+y|(a*a*)*c"};
    char name[250];
    memset(name, 'a', sizeof(name));
    name[sizeof(name) - 1] = '\0';
    for (size_t i = 0; i < ARRAY_COUNT(SLOW); i++) {
        int64_t began_ms = clock_monotonic_ms();
        assert_int_equal(matches(SLOW[i], name), 0);
        assert_in_range(clock_monotonic_ms() - began_ms, 0, 2000);
    }
}

TEST(posix_forms_mean_what_the_c_library_takes_them_for)
{
    static const char *const PATTERNS[] = {
        "a{,2}",       "a.**",        "a+*b",    "a?*b",      "a{1}{2}",  "a(a|[b]){2}*",
        "[ab]{,1}{2}", "\\<ab\\>",    "a[._.]b", "a[[.-.]]b", "[[=a=]]b", "[[:upper:]_]+",
        "[]a]+",       "[^]a]+",      "a|ab",    "(a)\\1",    "\\w+",     "a\\**",
        "(|a)b",       "(a+-?)*x|a*", "[a-]+b"};
    static const char *const NAMES[] = {
        "a",   "b",   "aa",  "ab", "aab",
        "a.b", "a-b", "A_B", "a*", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"};
    for (size_t i = 0; i < ARRAY_COUNT(PATTERNS); i++) {
        regex_t theirs;
        regmatch_t at;
        struct regex *ours;
        assert_int_equal(regcomp(&theirs, PATTERNS[i], REG_EXTENDED), 0);
        if (regex_new(REGEX_NAMES, slice_from_text(PATTERNS[i]), &ours, nullptr) != 0)
            fail_msg("refused: %s", PATTERNS[i]);
        for (size_t k = 0; k < ARRAY_COUNT(NAMES); k++) {
            bool whole = regexec(&theirs, NAMES[k], 1, &at, 0) == 0 && at.rm_so == 0 &&
                         NAMES[k][at.rm_eo] == '\0';
            if (regex_matches(ours, slice_from_text(NAMES[k])) != whole)
                fail_msg("%s and %s", PATTERNS[i], NAMES[k]);
        }
        regex_free(ours);
        regfree(&theirs);
    }
}

TEST(alternatives_are_parted_only_where_that_keeps_their_meaning)
{
    static const char *const CASES[][2] = {{"a|b\\.c|", "a;b\\.c;;"},
                                           {"a|(?i)b|c", "a;(?i)b|c;"},
                                           {"[|]", "[|];"},
                                           {"a\\|b", "a\\|b;"},
                                           {"\\Qa|b", "\\Qa|b;"}};
    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++) {
        struct buffer b = {0};
        for (struct slice rest = slice_from_text(CASES[i][0]), one;
             regex_next_alternative(&rest, &one);)
            buffer_printf(&b, SLICE_FMT ";", SLICE_ARG(one));
        assert_true(slice_equals_text(buffer_slice(&b), CASES[i][1]));
        buffer_deinit(&b);
    }
}
