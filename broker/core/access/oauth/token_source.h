/*
 * Where the keys come from that sign web tokens: a file that may change at any time, or an address
 * that is asked again from time to time. If there is no newer set, the last one stays in force.
 */
#pragma once

#include "broker/core/access/oauth/token.h"
#include "broker/core/net/https.h"

struct token_source;

/* Returns true for http://… and https://…, which need a struct https. */
bool token_source_is_remote(const char *url);
/* `url` is file:///path or such an address. Returns NULL after logging what is wrong. A file must
 * be there. An address is asked on a thread of its own, every `refresh_ms`. */
[[nodiscard]] struct token_source *token_source_new(const char *url, int64_t refresh_ms,
                                                    const struct https *https);
void token_source_free(struct token_source *s); /* NULL is allowed */

enum token_checked {
    TOKEN_CHECKED,  /* *out has the result */
    TOKEN_NO_KEYS,  /* there are none yet */
    TOKEN_ASK_AGAIN /* its key is unknown, and newer keys are being fetched: for 10 s at most */
};

/* Checks a token with the newest keys. It may wait for a disk, so it must not run on a NET thread.
 * It never waits for the network. */
[[nodiscard]] enum token_checked token_source_check(struct token_source *s,
                                                    const struct token_rules *rules,
                                                    struct slice token, struct buffer *user,
                                                    struct token_result *out);
