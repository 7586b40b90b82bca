/*
 * Delegation tokens (KIP-48): a user gets a password of limited life, and hands it to the workers
 * of a job. They log in by SCRAM, with the token's id as the user and its HMAC in base64 as the
 * password, and are then the token's owner.
 */
#pragma once

#include "broker/core/config/config.h"
#include "coord/image/image_access.h"

constexpr int DELEGATION_HMAC_SIZE = 64;
constexpr int DELEGATION_FINGERPRINT_SIZE = 32;

struct delegation_rules {
    struct slice secret; /* empty: tokens are off */
    int64_t expiry_ms;   /* how long a token is valid without a renewal */
    int64_t life_ms;     /* how long it can be renewed */
};

struct delegation_rules delegation_rules_of(const struct config *c);

struct delegation_proof {
    bool refused; /* by OpenSSL, for a short secret; it proves nothing then */
    uint8_t hmac[DELEGATION_HMAC_SIZE];
    uint8_t fingerprint[DELEGATION_FINGERPRINT_SIZE];
};

struct delegation_proof delegation_proof_of(struct slice secret, struct slice id);
/* Returns false if the token was made with another secret. It is not valid then. */
bool delegation_proves(const struct delegation_proof *proof, const struct image_token *token);
/* Finds the token with this HMAC, also if it has expired a short time ago. */
const struct image_token *delegation_find(const struct image *img, struct slice hmac,
                                          int64_t now_ms);
bool delegation_is_known(const struct image_token *token, int64_t now_ms);

/* Takes the next name off image_token.renewers. Returns false at the end. */
bool delegation_next_renewer(struct slice *rest, struct slice *name);
/* Returns true for the owner and the renewers. */
bool delegation_may_renew(const struct image_token *token, struct slice user);
/* Returns true for these, and for the user who asked for the token. */
bool delegation_concerns(const struct image_token *token, struct slice user);

/* Sets the times of a new token. A `life_ms` of 0 or less asks for the longest life. */
void delegation_set_times(struct image_token *token, const struct delegation_rules *rules,
                          int64_t life_ms, int64_t now_ms);
/* Returns the period that a renewal gets. 0 or less asks for the longest one. */
int64_t delegation_renewal_ms(const struct delegation_rules *rules, int64_t asked_ms);
/* Returns when the token expires if it is to be valid for `period_ms` (0 or more) from now. */
int64_t delegation_expiry_ms(const struct image_token *token, int64_t period_ms, int64_t now_ms);
