/* The words, numbers, strings and signs of a .proto file. After a failure there are no more. */
#pragma once

#include "proto/formats/protobuf/build_internal.h"

enum pb_token { PB_TOKEN_END, PB_TOKEN_WORD, PB_TOKEN_NUMBER, PB_TOKEN_STRING, PB_TOKEN_SIGN };

struct pb_tokens {
    struct pb_build *b;
    const uint8_t *at, *end;
    struct pb_place place_at;
    /* the next token */
    enum pb_token kind;
    struct slice text; /* a string has its quotes */
    struct pb_place place;
};

void pb_tokens_init(struct pb_tokens *t, struct pb_build *b, struct slice text);
void pb_advance(struct pb_tokens *t);
bool pb_sees(const struct pb_tokens *t, const char *token);
/* Goes past the token if it is the next one. */
bool pb_accept(struct pb_tokens *t, const char *token);
void pb_expect(struct pb_tokens *t, const char *token);
void pb_unexpected(struct pb_tokens *t, const char *expected);
/* True until `closing` comes, which it goes past. */
bool pb_before(struct pb_tokens *t, const char *closing);

/* `what` is for the message if something else stands there. */
struct slice pb_expect_word(struct pb_tokens *t, const char *what);
struct slice pb_expect_dotted(struct pb_tokens *t, const char *what);
/* Strings that follow each other are joined. */
struct slice pb_expect_string(struct pb_tokens *t);
int32_t pb_expect_int32(struct pb_tokens *t);

bool pb_unescape(struct slice text, struct buffer *out);
/* Decimal, octal or hexadecimal, with or without a minus. */
bool pb_integer_parse(struct slice text, __int128 *out);
