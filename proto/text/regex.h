/* All regular expressions of the program. PCRE2 matches them, with a limit on its steps. */
#pragma once

#include "proto/base/buffer.h"

constexpr int REGEX_REASON_SIZE = 160;

enum regex_kind {
    /* What a client sends. Its size is limited, and the time for a match depends only on the two
     * lengths. So it has RE2's syntax, without back references, lookaround, \123 and \C. */
    REGEX_RE2,
    REGEX_NAMES, /* an operator chooses names, as Java or POSIX write it */
    REGEX_RULE,  /* a rule in Java's syntax that rewrites names; only this kind is thread-safe */
    REGEX_TEXT,  /* plain text that is searched in any bytes, in any letter case */
};

struct regex;

/* Returns 0 and an owned *out, or -EINVAL with the problem in `reason`, which may be NULL. */
[[nodiscard]] int regex_new(enum regex_kind kind, struct slice pattern, struct regex **out,
                            char *reason);
void regex_free(struct regex *re); /* NULL is fine */
/* Whether the whole text matches, or for REGEX_TEXT a part of it. */
bool regex_matches(const struct regex *re, struct slice text);
uint32_t regex_groups(const struct regex *re);
/* Finds the next match. groups[0] is all of it, and regex_groups() follow. Unused ones are null.
 * Returns 1, 0, or -1 if it cannot tell: that takes too many steps, or the text is not UTF-8. */
int regex_find(const struct regex *re, struct slice text, size_t from, struct slice *groups);
/* The same for a match of the whole text. `groups` may be NULL. */
int regex_find_whole(const struct regex *re, struct slice text, struct slice *groups);
/* 1 if a part of the text matches, or 0. -1 if that takes more steps at one place in the text. It
 * is not thread-safe, and the new limit stays. */
int regex_search(struct regex *re, struct slice text, uint32_t steps_max);
/* Changes all letters. Returns false if the text is not UTF-8. PCRE2 has the tables. */
bool regex_change_case(struct buffer *text, bool upper);

/* --- regex_syntax.c --- */

/* Takes "a" off "a|b". Alternatives that may depend on each other stay in one piece. */
bool regex_next_alternative(struct slice *rest, struct slice *one);
/* For regex.c. They return NULL, or what is wrong. */
const char *regex_check_re2(struct slice pattern);
const char *regex_from_posix(struct slice pattern, struct buffer *out);
