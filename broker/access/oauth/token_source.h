/*
 * Where the keys come from that sign web tokens: a file that may change at any time, or an address
 * that is asked again from time to time. If there is no newer set, the last one stays in force.
 */
#pragma once

#include "broker/access/oauth/token.h"

struct token_source;

/* `url` is file:///path or https://host/path. Returns NULL after logging what is wrong. A file must
 * be there. An address is asked on a thread of its own, every `refresh_ms`. */
struct token_source *token_source_new(const char *url, int64_t refresh_ms) MUST_CHECK;
void token_source_free(struct token_source *s); /* NULL is allowed */
/* Checks a token with the newest keys. It may wait for a disk, or a few seconds for newer keys, so
 * it must not run on a NET thread, and only on one thread at a time. Returns false if there are no
 * keys yet. */
bool token_source_check(struct token_source *s, const struct token_rules *rules, struct slice token,
                        struct buffer *user, struct token_result *out) MUST_CHECK;
