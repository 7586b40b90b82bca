/*
 * What a login rests on: a password of the metadata, or a delegation token. Pure.
 */
#pragma once

#include "broker/core/access/users/scram_keys.h"
#include "coord/image/image_access.h"

/* Zeroed: it rests on nothing that the metadata has. */
struct grounds {
    int mechanism;   /* of the password; 0: there is none */
    bool by_default; /* PLAIN took SHA-256, because the user had no password for SHA-512 */
    /* The stored key that was checked, and the one that the client has set for itself since. */
    uint8_t keys[2][SCRAM_HASH_MAX];
    char token[UUID_TEXT_SIZE]; /* its id; "": there is none */
};

struct grounds grounds_of_password(int mechanism, const struct scram_keys *keys, bool plain);
struct grounds grounds_of_token(struct slice id);
/* The client is about to change its own credential. It knows the new password, so it may stay. */
void grounds_expect(struct grounds *g, const struct image_user *next);
/* Returns the wall clock's time until which they hold: INT64_MAX for good, 0 if they have ended. */
int64_t grounds_end_ms(const struct grounds *g, struct slice user, const struct image *img);
