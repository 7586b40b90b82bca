/*
 * The client's side of SCRAM (RFC 5802, RFC 7677), as Kafka uses it. Pure: the nonce is given.
 *
 *   scram_begin   → client-first-message
 *   scram_answer  server-first-message → client-final-message
 *   scram_check   server-final-message: the server knows the password, too
 */
#pragma once

#include <openssl/evp.h>

#include "proto/base/buffer.h"

struct scram {
    const EVP_MD *hash;
    struct buffer first; /* client-first-message without "n,," */
    char *nonce;
    uint8_t expected[EVP_MAX_MD_SIZE]; /* the server's signature */
};

void scram_deinit(struct scram *s);
/* `mechanism` is SCRAM-SHA-256 or SCRAM-SHA-512. The message is appended to `out`. */
void scram_begin(struct scram *s, const char *mechanism, const char *user, const char *nonce,
                 struct buffer *out);
/* 0, or -EBADMSG if the server's message is wrong, or asks for more than 1,000,000 iterations.
 * -EACCES: OpenSSL refuses the password or the salt. */
[[nodiscard]] int scram_answer(struct scram *s, const char *password, struct slice server_first,
                               struct buffer *out);
/* 0 or -EBADMSG. */
[[nodiscard]] int scram_check(const struct scram *s, struct slice server_final);
