/* Kafka's SslPrincipalMapper and KerberosShortNamer. */
#include "broker/core/access/principal_rules.h"

#include <ctype.h>
#include <stdlib.h>

#include "proto/base/utf8.h"
#include "proto/base/vec.h"
#include "proto/text/regex.h"

struct rule {
    struct regex *pattern; /* NULL: DEFAULT */
    char *replacement;     /* owned */
    char letter_case;      /* 'L', 'U' or 0 */
    /* For Kerberos. There `pattern` is what is replaced, and may be NULL in other rules, too. */
    char *format;         /* owned; NULL: DEFAULT */
    int parts;            /* of the names that the rule is for */
    struct regex *filter; /* NULL: it is for all of them */
    bool once;            /* only the first match is replaced */
};

struct principal_rules {
    VEC(struct rule) items;
};

static struct regex *compile(struct slice pattern)
{
    struct regex *re;
    return regex_new(REGEX_RULE, pattern, &re, nullptr) == 0 ? re : nullptr;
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
    return r->pattern != nullptr && replacement_is_valid(r->replacement);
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
    if (text == nullptr || *text == '\0')
        text = "DEFAULT";
    if (read(rules, slice_from_text(text)))
        return rules;
    principal_rules_free(rules);
    return nullptr;
}

struct principal_rules *principal_rules_new(const char *text)
{
    return rules_new(text, rules_read);
}

void principal_rules_free(struct principal_rules *rules)
{
    if (rules == nullptr)
        return;
    FOR_EACH (r, rules->items.items, rules->items.count) {
        regex_free(r->pattern);
        regex_free(r->filter);
        free(r->replacement);
        free(r->format);
    }
    vec_deinit(&rules->items);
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

static void replacement_append(const struct rule *r, const struct slice *groups, struct buffer *out)
{
    uint32_t group;
    for (const char *text = r->replacement; *text != '\0'; text++) {
        size_t used = *text == '$' ? group_read(text + 1, regex_groups(r->pattern), &group) : 0;
        if (used > 0)
            buffer_append_slice(out, groups[group]);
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

static struct slice *groups_new(const struct rule *r)
{
    return mem_alloc(sizeof(struct slice) * (regex_groups(r->pattern) + 1));
}

static bool case_change(const struct rule *r, struct buffer *name)
{
    return r->letter_case == 0 || regex_change_case(name, r->letter_case == 'U');
}

/* The name is made of the groups of the whole match. Another search could find a shorter match, and
 * with it the name of another user. Returns the same as regex_find(). */
static int rule_apply(const struct rule *r, struct slice subject, struct buffer *name)
{
    if (r->pattern == nullptr) {
        buffer_append_slice(name, subject);
        return 1;
    }
    struct slice *groups = groups_new(r);
    int found = regex_find_whole(r->pattern, subject, groups);
    if (found > 0)
        replacement_append(r, groups, name);
    free(groups);
    return found > 0 && !case_change(r, name) ? -1 : found;
}

/* If a rule cannot tell, a later one must not give the client another name. */
bool principal_rules_apply(const struct principal_rules *rules, struct slice subject,
                           struct buffer *name)
{
    int found = 0;
    buffer_clear(name);
    for (size_t i = 0; found == 0 && i < rules->items.count; i++)
        found = rule_apply(&rules->items.items[i], subject, name);
    return found > 0;
}

/* --- Kerberos --- */

constexpr int PARTS_MAX = 2; /* of a name: user@REALM, or service/host@REALM */

/* The groups of KERBEROS_RULE. */
enum { AT_PARTS = 1, AT_FORMAT, AT_FILTER, AT_PATTERN, AT_REPLACEMENT, AT_ALL, AT_CASE };

static const char KERBEROS_RULE[] = "^RULE:\\[(\\d):([^\\]]*)\\](?:\\(([^)]*)\\))?"
                                    "(?:s/([^/]*)/([^/]*)/(g)?)?/?([LU])?$";

/* $0 is the realm. */
static bool format_is_valid(const char *format, int parts)
{
    for (const char *at = strchr(format, '$'); at != nullptr; at = strchr(at + 1, '$'))
        if (at[1] < '0' || at[1] > '0' + parts || isdigit((unsigned char)at[2]))
            return false;
    return true;
}

static bool kerberos_rule_read(const struct slice *groups, struct rule *r)
{
    struct slice filter = groups[AT_FILTER];
    struct slice pattern = groups[AT_PATTERN];
    struct slice letter_case = groups[AT_CASE];
    *r = (struct rule){.parts = groups[AT_PARTS].data[0] - '0',
                       .format = slice_to_text(groups[AT_FORMAT]),
                       .filter = slice_is_null(filter) ? nullptr : compile(filter),
                       .pattern = slice_is_null(pattern) ? nullptr : compile(pattern),
                       .replacement = slice_to_text(groups[AT_REPLACEMENT]),
                       .once = slice_is_null(groups[AT_ALL]),
                       .letter_case = letter_case.size > 0 ? (char)letter_case.data[0] : '\0'};
    return format_is_valid(r->format, r->parts) &&
           (slice_is_null(filter) || r->filter != nullptr) &&
           (slice_is_null(pattern) ||
            (r->pattern != nullptr && replacement_is_valid(r->replacement)));
}

static bool kerberos_rules_read(struct principal_rules *rules, struct slice rest)
{
    struct regex *syntax = compile(SLICE(KERBEROS_RULE));
    struct slice text, groups[AT_CASE + 1];
    bool valid = true;
    while (valid && slice_next(&rest, ',', &text)) {
        struct rule r = {0};
        valid = slice_equals_text(text, "DEFAULT") ||
                (regex_find(syntax, text, 0, groups) > 0 && kerberos_rule_read(groups, &r));
        vec_push(&rules->items, r);
    }
    regex_free(syntax);
    return valid;
}

struct principal_rules *principal_rules_new_kerberos(const char *text)
{
    return rules_new(text, kerberos_rules_read);
}

static bool is_simple(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (strchr("/@\\", name.data[i]) != nullptr) /* also true for a NUL */
            return false;
    return name.size > 0;
}

/* parts[0] is the realm. Returns the number of the others, or 0 if Kafka knows no such name. */
static int name_split(struct slice name, struct slice parts[PARTS_MAX + 1])
{
    const uint8_t *end = name.data + name.size, *at = memchr(name.data, '@', name.size);
    if (at == nullptr || !utf8_is_valid(name))
        return 0;
    const uint8_t *slash = memchr(name.data, '/', (size_t)(at - name.data));
    int count = slash != nullptr ? 2 : 1;
    parts[0] = slice_of(at + 1, (size_t)(end - at - 1));
    parts[1] = slice_of(name.data, (size_t)((slash != nullptr ? slash : at) - name.data));
    parts[2] = slash != nullptr ? slice_of(slash + 1, (size_t)(at - slash - 1)) : SLICE("");
    return is_simple(parts[0]) && is_simple(parts[1]) && is_simple(parts[count]) ? count : 0;
}

/* Replaces the first match or each one, as sed does. Returns false if a search gives up. */
static bool substitute(const struct rule *r, struct slice text, struct buffer *out)
{
    struct slice *groups = r->pattern != nullptr ? groups_new(r) : nullptr;
    size_t copied = 0, from = 0;
    int found = 0;
    while (groups != nullptr && (found = regex_find(r->pattern, text, from, groups)) > 0) {
        size_t start = (size_t)(groups->data - text.data);
        buffer_append(out, text.data + copied, start - copied);
        replacement_append(r, groups, out);
        copied = start + groups->size;
        if (r->once)
            break;
        from = copied + (groups->size == 0 ? character_size(text, copied) : 0);
    }
    buffer_append(out, text.data + copied, text.size - copied);
    free(groups);
    return found >= 0;
}

/* Returns the same as regex_find(). */
static int kerberos_rule_apply(const struct rule *r, const struct slice *parts, struct buffer *name)
{
    struct buffer made = {0};
    for (const char *at = r->format; *at != '\0'; at++)
        buffer_append_slice(&made, *at == '$' ? parts[*++at - '0'] : slice_of(at, 1));
    struct slice text = buffer_slice(&made);
    int found = r->filter != nullptr ? regex_find_whole(r->filter, text, nullptr) : 1;
    if (found > 0 && !(substitute(r, text, name) && case_change(r, name)))
        found = -1;
    buffer_deinit(&made);
    return found;
}

bool principal_rules_apply_kerberos(const struct principal_rules *rules, const char *realm,
                                    struct slice principal, struct buffer *name)
{
    struct slice parts[PARTS_MAX + 1];
    int count = name_split(principal, parts);
    buffer_clear(name);
    if (count > 0) {
        FOR_EACH (r, rules->items.items, rules->items.count) {
            if (r->format == nullptr && slice_equals_text(parts[0], realm)) {
                buffer_append_slice(name, parts[1]);
                return true;
            }
            int found =
                r->format != nullptr && r->parts == count ? kerberos_rule_apply(r, parts, name) : 0;
            if (found != 0)
                return found > 0 && is_simple(buffer_slice(name));
        }
    }
    return false;
}
