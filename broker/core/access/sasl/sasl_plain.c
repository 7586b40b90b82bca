/*
 * The mechanism PLAIN. Users of the configuration have passwords there. For the others the password
 * is checked against what the metadata keeps for SCRAM, which takes milliseconds.
 */
#include <openssl/crypto.h>
#include <stdlib.h>

#include "broker/core/access/sasl/plain.h"
#include "broker/core/access/sasl/sasl_internal.h"
#include "coord/image/image_access.h"

/* Hashes of equal length are compared, so that the time says nothing about a password. */
static void hash_password(const struct sasl *s, struct slice salt, struct slice password,
                          uint8_t *out)
{
    uint8_t key[SCRAM_HASH_MAX];
    scram_hmac(SCRAM_SHA_256, slice_of(s->key, sizeof(s->key)), salt, key);
    scram_hmac(SCRAM_SHA_256, slice_of(key, SASL_KEY_SIZE), password, out);
}

static const struct sasl_user *configured(const struct sasl *s, struct slice name)
{
    FOR_EACH (user, s->users.items, s->users.count)
        if (slice_equals_text(name, user->name))
            return user;
    return nullptr;
}

static bool fits(const struct sasl *s, const struct sasl_user *user, struct slice password)
{
    uint8_t given[SCRAM_HASH_MAX], right[SCRAM_HASH_MAX];
    hash_password(s, SLICE(""), password, given);
    hash_password(s, SLICE(""), slice_from_text(user->password), right);
    return CRYPTO_memcmp(given, right, SASL_KEY_SIZE) == 0;
}

/* --- Good logins are remembered, by a hash of what the metadata keeps and of the password --- */

static bool is_remembered(struct sasl *s, struct slice user, const uint8_t *hash)
{
    mutex_lock(&s->lock);
    const uint8_t *known = map_find(&s->remembered, user);
    bool same = known != nullptr && CRYPTO_memcmp(known, hash, SASL_KEY_SIZE) == 0;
    mutex_unlock(&s->lock);
    return same;
}

static void remember(struct sasl *s, struct slice user, const uint8_t *hash)
{
    uint8_t *copy = mem_alloc(SASL_KEY_SIZE);
    memcpy(copy, hash, SASL_KEY_SIZE);
    mutex_lock(&s->lock);
    if (s->remembered.count >= SASL_REMEMBERED_MAX) {
        MAP_FOR_EACH (entry, &s->remembered)
            free(entry->value);
        map_deinit(&s->remembered);
        s->remembered = (struct map){0};
    }
    free(map_put(&s->remembered, user, copy));
    mutex_unlock(&s->lock);
}

static struct slice stored_key(const struct sasl_exchange *x)
{
    return slice_of(x->scram.keys.stored_key, x->scram.keys.size);
}

/* --- Checking --- */

/* Finds the user's credential in the metadata. For an unknown user, or one from the configuration,
 * the check takes the same work, and then fails. */
static void credential_take(struct sasl_exchange *x, const struct image *img, bool is_configured)
{
    struct scram_credential c = {0};
    struct slice user = buffer_slice(&x->user);
    x->scram.mechanism = SCRAM_SHA_512;
    bool known = !is_configured && image_scram_credential(img, user, SCRAM_SHA_512, &c);
    if (!known && !is_configured && image_scram_credential(img, user, SCRAM_SHA_256, &c)) {
        x->scram.mechanism = SCRAM_SHA_256;
        known = true;
    }
    x->scram.keys.size = scram_hash_size(x->scram.mechanism);
    x->scram.known = known && c.stored_key.size == x->scram.keys.size;
    x->iterations = x->scram.known ? c.iterations : SCRAM_ITERATIONS;
    buffer_append_slice(&x->salt, known ? c.salt : SLICE("as long as a salt that is made"));
    if (x->scram.known)
        memcpy(x->scram.keys.stored_key, c.stored_key.data, x->scram.keys.size);
}

static enum sasl_progress take(struct sasl_exchange *x, const struct image *img, struct slice token)
{
    struct plain p;
    uint8_t hash[SCRAM_HASH_MAX];
    if (!plain_read(token, &p))
        return sasl_fail(x, "the message is not valid");
    buffer_append_slice(&x->user, p.user);
    const struct sasl_user *user = configured(x->sasl, p.user);
    if (user != nullptr && fits(x->sasl, user, p.password))
        return SASL_DONE;
    credential_take(x, img, user != nullptr);
    hash_password(x->sasl, stored_key(x), p.password, hash);
    if (x->scram.known && is_remembered(x->sasl, p.user, hash))
        return SASL_DONE;
    buffer_append_slice(&x->password, p.password);
    return SASL_WORK;
}

static enum sasl_progress work(struct sasl_exchange *x)
{
    uint8_t salted[SCRAM_HASH_MAX], hash[SCRAM_HASH_MAX];
    int mechanism = x->scram.mechanism;
    struct slice password = buffer_slice(&x->password);
    if (!scram_salt(mechanism, password, buffer_slice(&x->salt), x->iterations, salted))
        return sasl_fail(x, "OpenSSL refuses the password or its salt, as in FIPS mode short ones");
    struct scram_keys made = scram_keys_of(mechanism, salted);
    OPENSSL_cleanse(salted, sizeof(salted));
    if (CRYPTO_memcmp(made.stored_key, x->scram.keys.stored_key, made.size) != 0 || !x->scram.known)
        return sasl_fail(x, SASL_WRONG);
    hash_password(x->sasl, stored_key(x), password, hash);
    remember(x->sasl, buffer_slice(&x->user), hash);
    return SASL_DONE;
}

const struct mechanism sasl_plain = {
    .name = "PLAIN",
    .module = "org.apache.kafka.common.security.plain.PlainLoginModule",
    .message = "Authentication failed: Invalid username or password",
    .take = take,
    .work = work,
};
