/* The only file that calls PCRE2. Names go to its DFA matcher, which follows all alternatives at
 * once, instead of trying one after the other. */
#include "proto/text/regex.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "proto/base/utf8.h"

constexpr int RE2_CODE_MAX = 16384; /* bytes of compiled code; limits the cost of matching a name */
constexpr int NEST_MAX = 250;
constexpr int NAME_STEPS_MAX = 1000000;
constexpr int RULE_STEPS_MAX = 100000;
constexpr int SEARCH_HEAP_KIB = 32;
constexpr int WORKSPACE_MARGIN = 8192;
constexpr int CASE_ROOM = 3; /* one letter may become this many in the other case */
#define WHOLE (PCRE2_ANCHORED | PCRE2_ENDANCHORED)

struct regex {
    enum regex_kind kind;
    pcre2_code *code;
    pcre2_match_context *context;
    pcre2_match_data *match;
    int *workspace;
    size_t workspace_count;
};

static uint32_t options_of(enum regex_kind kind, struct slice pattern)
{
    bool ascii = true;
    if (kind == REGEX_RULE)
        return PCRE2_UTF;
    if (kind != REGEX_TEXT)
        return PCRE2_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C | PCRE2_NO_AUTO_POSSESS;
    for (size_t i = 0; i < pattern.size; i++)
        ascii = ascii && pattern.data[i] < 0x80;
    return PCRE2_LITERAL | PCRE2_CASELESS |
           (!ascii && utf8_is_valid(pattern) ? PCRE2_UTF | PCRE2_MATCH_INVALID_UTF : 0);
}

static pcre2_code *compile(enum regex_kind kind, struct slice pattern, char *reason)
{
    int error = 0;
    PCRE2_SIZE place = 0;
    pcre2_compile_context *context = pcre2_compile_context_create(nullptr);
    CHECK(context != nullptr);
    pcre2_set_parens_nest_limit(context, NEST_MAX);
    pcre2_set_newline(context, PCRE2_NEWLINE_LF);
    pcre2_code *code = pcre2_compile(pattern.data, pattern.size, options_of(kind, pattern), &error,
                                     &place, context);
    pcre2_compile_context_free(context);
    if (code == nullptr && reason != nullptr)
        pcre2_get_error_message(error, (PCRE2_UCHAR *)reason, REGEX_REASON_SIZE);
    return code;
}

int regex_new(enum regex_kind kind, struct slice pattern, struct regex **out, char *reason)
{
    struct buffer own = {0};
    size_t size = 0;
    const char *wrong = kind == REGEX_RE2     ? regex_check_re2(pattern)
                        : kind == REGEX_NAMES ? regex_from_posix(pattern, &own)
                                              : nullptr;
    pcre2_code *code = wrong == nullptr
                           ? compile(kind, own.size > 0 ? buffer_slice(&own) : pattern, reason)
                           : nullptr;
    buffer_deinit(&own);
    *out = nullptr;
    CHECK(code == nullptr || pcre2_pattern_info(code, PCRE2_INFO_SIZE, &size) == 0);
    if (kind == REGEX_RE2 && size > RE2_CODE_MAX)
        wrong = "the expression is too large";
    if (wrong != nullptr && reason != nullptr)
        snprintf(reason, REGEX_REASON_SIZE, "%s", wrong);
    if (wrong != nullptr || code == nullptr) {
        pcre2_code_free(code);
        return -EINVAL;
    }
    struct regex *re = *out = mem_alloc(sizeof(*re));
    *re = (struct regex){kind, code, .context = pcre2_match_context_create(nullptr),
                         .match = pcre2_match_data_create(1, nullptr)};
    CHECK(re->context != nullptr && re->match != nullptr);
    pcre2_set_match_limit(re->context, kind == REGEX_RULE ? RULE_STEPS_MAX : NAME_STEPS_MAX);
    if (kind == REGEX_TEXT) {
        (void)pcre2_jit_compile(code, PCRE2_JIT_COMPLETE); /* without it, it is only slower */
    } else if (kind != REGEX_RULE) {
        re->workspace_count = 6 * size + WORKSPACE_MARGIN; /* each position in the code, twice */
        re->workspace = mem_alloc(re->workspace_count * sizeof(*re->workspace));
    }
    return 0;
}

void regex_free(struct regex *re)
{
    if (re == nullptr)
        return;
    pcre2_code_free(re->code);
    pcre2_match_context_free(re->context);
    pcre2_match_data_free(re->match);
    free(re->workspace);
    free(re);
}

static int backtrack(const struct regex *re, struct slice text, size_t from, uint32_t options,
                     struct slice *groups)
{
    pcre2_match_data *match = pcre2_match_data_create_from_pattern(re->code, nullptr);
    CHECK(match != nullptr);
    const PCRE2_SIZE *at = pcre2_get_ovector_pointer(match);
    int rc = pcre2_match(re->code, text.data, text.size, from, options, match, re->context);
    bool found = rc > 0 && at[0] >= from && at[1] >= at[0]; /* not so after \K in a lookaround */
    for (uint32_t i = 0; found && groups != nullptr && i <= regex_groups(re); i++, at += 2)
        groups[i] = at[0] == PCRE2_UNSET ? SLICE_NULL : slice_of(text.data + at[0], at[1] - at[0]);
    pcre2_match_data_free(match);
    return found ? 1 : rc == PCRE2_ERROR_NOMATCH ? 0 : -1;
}

bool regex_matches(const struct regex *re, struct slice text)
{
    if (re->kind == REGEX_TEXT)
        return pcre2_match(re->code, text.data, text.size, 0, 0, re->match, nullptr) >= 0;
    if (re->kind == REGEX_RULE)
        return regex_find_whole(re, text, nullptr) > 0;
    int rc = pcre2_dfa_match(re->code, text.data, text.size, 0, WHOLE, re->match, re->context,
                             re->workspace, re->workspace_count);
    if (rc < PCRE2_ERROR_NOMATCH && re->kind == REGEX_NAMES) /* such as a back reference */
        return regex_find_whole(re, text, nullptr) > 0;
    /* This matcher also succeeds if one alternative matches a part, and another reaches the end. */
    return rc >= 0 && pcre2_get_ovector_pointer(re->match)[1] == text.size;
}

uint32_t regex_groups(const struct regex *re)
{
    uint32_t count = 0;
    CHECK(pcre2_pattern_info(re->code, PCRE2_INFO_CAPTURECOUNT, &count) == 0);
    return count;
}

int regex_find(const struct regex *re, struct slice text, size_t from, struct slice *groups)
{
    return from <= text.size ? backtrack(re, text, from, 0, groups) : 0;
}

int regex_find_whole(const struct regex *re, struct slice text, struct slice *groups)
{
    return backtrack(re, text, 0, WHOLE, groups);
}

int regex_search(struct regex *re, struct slice text, uint32_t steps_max)
{
    pcre2_set_match_limit(re->context, steps_max);
    pcre2_set_heap_limit(re->context, SEARCH_HEAP_KIB);
    int rc = pcre2_match(re->code, text.data, text.size, 0, 0, re->match, re->context);
    return rc >= 0 ? 1 : rc == PCRE2_ERROR_NOMATCH ? 0 : -1;
}

bool regex_change_case(struct buffer *text, bool upper)
{
    pcre2_code *all = compile(REGEX_RULE, SLICE("(?s)^.*$"), nullptr);
    struct buffer changed = {0};
    PCRE2_SIZE size = CASE_ROOM * text->size + 1;
    buffer_reserve(&changed, size);
    int rc = pcre2_substitute(
        all, buffer_slice(text).data, text->size, 0, PCRE2_SUBSTITUTE_EXTENDED, nullptr, nullptr,
        (PCRE2_SPTR)(upper ? "\\U$0" : "\\L$0"), PCRE2_ZERO_TERMINATED, changed.data, &size);
    changed.size = rc >= 0 ? size : 0;
    pcre2_code_free(all);
    buffer_deinit(text);
    *text = changed;
    return rc >= 0;
}
