/* Kafka's SslPrincipalMapper and KerberosShortNamer, with PCRE2 for Java's expressions. */
#include "broker/core/access/principal_rules.h"

#include <ctype.h>
#include <stdlib.h>

#include "proto/base/utf8.h"
#include "proto/base/vec.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define MATCH_STEPS_MAX 100000 /* a subject that needs more matches no rule */
#define CASE_ROOM       3      /* one letter may become this many in the other case */

struct rule {
    pcre2_code *pattern; /* NULL: DEFAULT */
    char *replacement;   /* owned */
    char letter_case;    /* 'L', 'U' or 0 */
    /* For Kerberos. There `pattern` is what is replaced, and may be NULL in other rules, too. */
    char *format;       /* owned; NULL: DEFAULT */
    int parts;          /* of the names that the rule is for */
    pcre2_code *filter; /* NULL: it is for all of them */
    bool once;          /* only the first match is replaced */
};

struct principal_rules {
    VEC(struct rule) items;
    pcre2_match_context *context;
    pcre2_code *all; /* matches any text; used to change the letter case */
};

static pcre2_code *compile(struct slice pattern)
{
    int error;
    PCRE2_SIZE at;
    return pcre2_compile(pattern.data, pattern.size, PCRE2_UTF, &error, &at, NULL);
}

/* --- Reading --- */

/* Takes what stands before the next slash. A backslash keeps its meaning for the pattern and the
 * replacement, also before a slash. */
static bool part_next(struct slice *rest, struct slice *part)
{
    size_t i = 0;
    while (i < rest->size && rest->data[i] != '/')
        i += rest->data[i] == '\\' ? 2 : 1;
    if (i >= rest->size)
        return false;
    *part = slice_of(rest->data, i);
    *rest = slice_of(rest->data + i + 1, rest->size - i - 1);
    return true;
}

static bool take(struct slice *rest, struct slice word)
{
    if (rest->size < word.size || memcmp(rest->data, word.data, word.size) != 0)
        return false;
    *rest = slice_of(rest->data + word.size, rest->size - word.size);
    return true;
}

static void blanks_skip(struct slice *rest)
{
    while (rest->size > 0 && isspace(rest->data[0]))
        *rest = slice_of(rest->data + 1, rest->size - 1);
}

/* Java refuses "$x" and a backslash at the end when a client connects. */
static bool replacement_is_valid(const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text == '$' && !isdigit((unsigned char)text[1]))
            return false;
        if (*text == '\\' && *++text == '\0')
            return false;
    }
    return true;
}

static bool rule_read(struct slice *rest, struct rule *r)
{
    struct slice pattern, replacement;
    *r = (struct rule){0};
    if (take(rest, SLICE("DEFAULT")))
        return true;
    if (!take(rest, SLICE("RULE:")) || !part_next(rest, &pattern) || !part_next(rest, &replacement))
        return false;
    if (take(rest, SLICE("L")))
        r->letter_case = 'L';
    else if (take(rest, SLICE("U")))
        r->letter_case = 'U';
    r->pattern = compile(pattern);
    r->replacement = slice_to_text(replacement);
    return r->pattern != NULL && replacement_is_valid(r->replacement);
}

static bool rules_read(struct principal_rules *rules, struct slice rest)
{
    blanks_skip(&rest);
    while (rest.size > 0) {
        struct rule r;
        bool valid = rule_read(&rest, &r);
        vec_push(&rules->items, r);
        blanks_skip(&rest);
        if (!valid || (rest.size > 0 && !take(&rest, SLICE(","))))
            return false;
        blanks_skip(&rest);
    }
    return true;
}

static struct principal_rules *rules_new(const char *text,
                                         bool (*read)(struct principal_rules *, struct slice))
{
    struct principal_rules *rules = mem_zalloc(sizeof(*rules));
    rules->context = pcre2_match_context_create(NULL);
    rules->all = compile(SLICE("(?s)^.*$"));
    CHECK(rules->context != NULL && rules->all != NULL);
    pcre2_set_match_limit(rules->context, MATCH_STEPS_MAX);
    if (text == NULL || *text == '\0')
        text = "DEFAULT";
    if (read(rules, slice_from_text(text)))
        return rules;
    principal_rules_free(rules);
    return NULL;
}

struct principal_rules *principal_rules_new(const char *text)
{
    return rules_new(text, rules_read);
}

void principal_rules_free(struct principal_rules *rules)
{
    if (rules == NULL)
        return;
    FOR_EACH (r, rules->items.items, rules->items.count) {
        pcre2_code_free(r->pattern);
        pcre2_code_free(r->filter);
        free(r->replacement);
        free(r->format);
    }
    vec_deinit(&rules->items);
    pcre2_code_free(rules->all);
    pcre2_match_context_free(rules->context);
    free(rules);
}

/* --- Applying --- */

/* Reads a group's number and returns its length. "$12" is group 12 if the pattern has that many
 * groups, else group 1 and a "2". If there is no such group, it is plain text. */
static size_t group_read(const char *digits, uint32_t groups, uint32_t *group)
{
    size_t used = 0;
    uint32_t number = 0;
    for (; isdigit((unsigned char)digits[used]); used++) {
        uint32_t next = number * 10 + (uint32_t)(digits[used] - '0');
        if (next > groups)
            break;
        number = next;
    }
    *group = number;
    return used;
}

static void replacement_append(const struct rule *r, struct slice subject, const PCRE2_SIZE *at,
                               uint32_t groups, struct buffer *out)
{
    uint32_t group;
    for (const char *text = r->replacement; *text != '\0'; text++) {
        size_t used = *text == '$' ? group_read(text + 1, groups, &group) : 0;
        if (used > 0 && at[2 * group] != PCRE2_UNSET)
            buffer_append(out, subject.data + at[2 * group], at[2 * group + 1] - at[2 * group]);
        text += used > 0 ? used : *text == '\\';
        if (used == 0)
            buffer_append(out, text, 1);
    }
}

static size_t character_size(struct slice text, size_t at)
{
    size_t size = 1;
    while (at + size < text.size && (text.data[at + size] & 0xc0) == 0x80)
        size++;
    return size;
}

/* Replaces each match, as Java's replaceAll() does. */
static void replace_all(const struct principal_rules *rules, const struct rule *r,
                        struct slice subject, pcre2_match_data *match, struct buffer *out)
{
    uint32_t groups = pcre2_get_ovector_count(match) - 1;
    size_t copied = 0, from = 0;
    while (from <= subject.size && pcre2_match(r->pattern, subject.data, subject.size, from, 0,
                                               match, rules->context) > 0) {
        const PCRE2_SIZE *at = pcre2_get_ovector_pointer(match);
        if (at[0] < copied || at[1] < at[0])
            break; /* \K in a look-around */
        buffer_append(out, subject.data + copied, at[0] - copied);
        replacement_append(r, subject, at, groups, out);
        copied = at[1];
        if (r->once)
            break;
        from = at[1] + (at[1] == at[0] ? character_size(subject, at[1]) : 0);
    }
    buffer_append(out, subject.data + copied, subject.size - copied);
}

static void change_case(const struct principal_rules *rules, char letter_case, struct buffer *name)
{
    const char *words = letter_case == 'L' ? "\\L$0" : "\\U$0";
    struct buffer changed = {0};
    PCRE2_SIZE size = CASE_ROOM * name->size + 1;
    buffer_reserve(&changed, size);
    struct slice text = buffer_slice(name);
    int rc = pcre2_substitute(rules->all, text.data, text.size, 0, PCRE2_SUBSTITUTE_EXTENDED, NULL,
                              NULL, (PCRE2_SPTR)words, PCRE2_ZERO_TERMINATED, changed.data, &size);
    CHECK(rc >= 0);
    changed.size = size;
    buffer_deinit(name);
    *name = changed;
}

/* Returns false if the rule does not match the whole subject. */
static bool rule_apply(const struct principal_rules *rules, const struct rule *r,
                       struct slice subject, struct buffer *name)
{
    if (r->pattern == NULL) {
        buffer_append_slice(name, subject);
        return true;
    }
    pcre2_match_data *match = pcre2_match_data_create_from_pattern(r->pattern, NULL);
    CHECK(match != NULL);
    bool matches = pcre2_match(r->pattern, subject.data, subject.size, 0,
                               PCRE2_ANCHORED | PCRE2_ENDANCHORED, match, rules->context) > 0;
    if (matches)
        replace_all(rules, r, subject, match, name);
    pcre2_match_data_free(match);
    if (matches && r->letter_case != 0)
        change_case(rules, r->letter_case, name);
    return matches;
}

bool principal_rules_apply(const struct principal_rules *rules, struct slice subject,
                           struct buffer *name)
{
    buffer_clear(name);
    FOR_EACH (r, rules->items.items, rules->items.count)
        if (rule_apply(rules, r, subject, name))
            return true;
    return false;
}

/* --- Kerberos --- */

#define PARTS_MAX 2 /* of a name: user@REALM, or service/host@REALM */

/* The groups of KERBEROS_RULE. */
enum { AT_PARTS = 1, AT_FORMAT, AT_FILTER, AT_PATTERN, AT_REPLACEMENT, AT_ALL, AT_CASE };

static const char KERBEROS_RULE[] = "^RULE:\\[(\\d):([^\\]]*)\\](?:\\(([^)]*)\\))?"
                                    "(?:s/([^/]*)/([^/]*)/(g)?)?/?([LU])?$";

static struct slice group_of(struct slice text, pcre2_match_data *match, int group)
{
    const PCRE2_SIZE *at = pcre2_get_ovector_pointer(match) + 2 * group;
    return at[0] == PCRE2_UNSET ? SLICE_NULL : slice_of(text.data + at[0], at[1] - at[0]);
}

/* $0 is the realm. */
static bool format_is_valid(const char *format, int parts)
{
    for (const char *at = strchr(format, '$'); at != NULL; at = strchr(at + 1, '$'))
        if (at[1] < '0' || at[1] > '0' + parts || isdigit((unsigned char)at[2]))
            return false;
    return true;
}

static bool kerberos_rule_read(struct slice text, pcre2_match_data *match, struct rule *r)
{
    struct slice filter = group_of(text, match, AT_FILTER);
    struct slice pattern = group_of(text, match, AT_PATTERN);
    struct slice letter_case = group_of(text, match, AT_CASE);
    *r = (struct rule){.parts = group_of(text, match, AT_PARTS).data[0] - '0',
                       .format = slice_to_text(group_of(text, match, AT_FORMAT)),
                       .filter = slice_is_null(filter) ? NULL : compile(filter),
                       .pattern = slice_is_null(pattern) ? NULL : compile(pattern),
                       .replacement = slice_to_text(group_of(text, match, AT_REPLACEMENT)),
                       .once = slice_is_null(group_of(text, match, AT_ALL)),
                       .letter_case = letter_case.size > 0 ? (char)letter_case.data[0] : '\0'};
    return format_is_valid(r->format, r->parts) && (slice_is_null(filter) || r->filter != NULL) &&
           (slice_is_null(pattern) || (r->pattern != NULL && replacement_is_valid(r->replacement)));
}

static bool kerberos_rules_read(struct principal_rules *rules, struct slice rest)
{
    pcre2_code *syntax = compile(SLICE(KERBEROS_RULE));
    pcre2_match_data *match = pcre2_match_data_create_from_pattern(syntax, NULL);
    struct slice text;
    bool valid = true;
    CHECK(match != NULL);
    while (valid && slice_next(&rest, ',', &text)) {
        struct rule r = {0};
        valid = slice_equals_text(text, "DEFAULT") ||
                (pcre2_match(syntax, text.data, text.size, 0, 0, match, NULL) > 0 &&
                 kerberos_rule_read(text, match, &r));
        vec_push(&rules->items, r);
    }
    pcre2_match_data_free(match);
    pcre2_code_free(syntax);
    return valid;
}

struct principal_rules *principal_rules_new_kerberos(const char *text)
{
    return rules_new(text, kerberos_rules_read);
}

static bool is_simple(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (strchr("/@\\", name.data[i]) != NULL) /* also true for a NUL */
            return false;
    return name.size > 0;
}

/* parts[0] is the realm. Returns the number of the others, or 0 if Kafka knows no such name. */
static int name_split(struct slice name, struct slice parts[PARTS_MAX + 1])
{
    const uint8_t *end = name.data + name.size, *at = memchr(name.data, '@', name.size);
    if (at == NULL || !utf8_is_valid(name))
        return 0;
    const uint8_t *slash = memchr(name.data, '/', (size_t)(at - name.data));
    int count = slash != NULL ? 2 : 1;
    parts[0] = slice_of(at + 1, (size_t)(end - at - 1));
    parts[1] = slice_of(name.data, (size_t)((slash != NULL ? slash : at) - name.data));
    parts[2] = slash != NULL ? slice_of(slash + 1, (size_t)(at - slash - 1)) : SLICE("");
    return is_simple(parts[0]) && is_simple(parts[1]) && is_simple(parts[count]) ? count : 0;
}

static bool kerberos_rule_apply(const struct principal_rules *rules, const struct rule *r,
                                const struct slice *parts, struct buffer *name)
{
    struct buffer made = {0};
    for (const char *at = r->format; *at != '\0'; at++)
        buffer_append_slice(&made, *at == '$' ? parts[*++at - '0'] : slice_of(at, 1));
    struct slice text = buffer_slice(&made);
    pcre2_match_data *match =
        pcre2_match_data_create_from_pattern(r->pattern != NULL ? r->pattern : rules->all, NULL);
    CHECK(match != NULL);
    bool matches = r->filter == NULL ||
                   pcre2_match(r->filter, text.data, text.size, 0,
                               PCRE2_ANCHORED | PCRE2_ENDANCHORED, match, rules->context) >= 0;
    if (matches && r->pattern != NULL)
        replace_all(rules, r, text, match, name);
    else if (matches)
        buffer_append_slice(name, text);
    if (matches && r->letter_case != 0)
        change_case(rules, r->letter_case, name);
    pcre2_match_data_free(match);
    buffer_deinit(&made);
    return matches;
}

bool principal_rules_apply_kerberos(const struct principal_rules *rules, const char *realm,
                                    struct slice principal, struct buffer *name)
{
    struct slice parts[PARTS_MAX + 1];
    int count = name_split(principal, parts);
    buffer_clear(name);
    FOR_EACH (r, rules->items.items, count > 0 ? rules->items.count : 0) {
        if (r->format == NULL && slice_equals_text(parts[0], realm)) {
            buffer_append_slice(name, parts[1]);
            return true;
        }
        if (r->format != NULL && r->parts == count && kerberos_rule_apply(rules, r, parts, name))
            return is_simple(buffer_slice(name));
    }
    return false;
}
