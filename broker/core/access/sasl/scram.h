/*
 * The server's side of one SCRAM login (RFC 5802, RFC 7677), byte for byte as Kafka's
 * ScramSaslServer, but that it lets in old versions of librdkafka. Nonces and credentials are given
 * to it.
 *
 *   scram_server_begin       n,,n=alice,r=…     which user?
 *   scram_server_challenge   r=…,s=…,i=4096
 *   scram_server_end         c=biws,r=…,p=…  -> v=…
 */
#pragma once

#include "broker/core/access/users/scram_keys.h"
#include "proto/base/buffer.h"

struct image;

struct scram_server {
    int mechanism;        /* enum scram_mechanism */
    struct buffer user;   /* without escapes */
    struct buffer nonce;  /* the client's nonce, later the combined one */
    size_t client_size;   /* the size of the client's part of it */
    struct buffer course; /* all messages so far, which both sides sign */
    struct scram_keys keys;
    bool known;     /* false: the user does not exist, and the login fails at its end */
    bool delegated; /* the user is the id of a delegation token */
};

void scram_server_deinit(struct scram_server *s);
/* Reads the client's first message. Returns false if it is not valid. */
[[nodiscard]] bool scram_server_begin(struct scram_server *s, int mechanism, struct slice message);
/* Writes the answer. An unknown user gets one, too, with a salt that is always the same, so that
 * nobody can find out who exists. `nonce` is random and printable, without a comma. */
void scram_server_challenge(struct scram_server *s, const struct image *img, struct slice nonce,
                            struct buffer *out);
/* The same for a password that the server knows. This takes milliseconds. */
void scram_server_challenge_password(struct scram_server *s, struct slice password,
                                     struct slice salt, struct slice nonce, struct buffer *out);
/* Reads the client's last message, and writes the answer. Returns false if the client does not know
 * the password. */
[[nodiscard]] bool scram_server_end(struct scram_server *s, struct slice message,
                                    struct buffer *out);
