/* SCRAM messages and proofs. */
#include "broker/core/access/sasl/scram.h"

#include <openssl/crypto.h>
#include <strings.h>

#include "broker/core/access/sasl/sasl_name.h"
#include "coord/image/image_access.h"
#include "proto/base/base64.h"

void scram_server_deinit(struct scram_server *s)
{
    buffer_deinit(&s->user);
    buffer_deinit(&s->nonce);
    buffer_deinit(&s->course);
    OPENSSL_cleanse(&s->keys, sizeof(s->keys));
}

/* Takes "k=value" off the message, up to the next comma. */
static bool field_next(struct slice *rest, char key, struct slice *value)
{
    if (rest->size < 2 || rest->data[0] != key || rest->data[1] != '=')
        return false;
    const uint8_t *end = memchr(rest->data, ',', rest->size);
    size_t size = end != nullptr ? (size_t)(end - rest->data) : rest->size;
    *value = slice_of(rest->data + 2, size - 2);
    size_t used = size + (end != nullptr);
    *rest = slice_of(rest->data + used, rest->size - used);
    return true;
}

static bool is_printable(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] > '~')
            return false;
    return text.size > 0;
}

/* Reads "n,a=alice," and writes the name, if there is one, to `authzid`. The caller checks that it
 * is the user's own name. */
static bool header_read(struct slice *rest, struct buffer *authzid)
{
    struct slice name;
    if (rest->size < 3 || memcmp(rest->data, "n,", 2) != 0)
        return false; /* "y" and "p" are for channel binding, which this server does not have */
    *rest = slice_of(rest->data + 2, rest->size - 2);
    if (rest->data[0] == ',') {
        *rest = slice_of(rest->data + 1, rest->size - 1);
        return true;
    }
    return field_next(rest, 'a', &name) && sasl_name_read(name, authzid);
}

static bool is_token_extension(struct slice text)
{
    static const char WANTED[] = "tokenauth=true";
    return text.size == sizeof(WANTED) - 1 &&
           strncasecmp((const char *)text.data, WANTED, text.size) == 0;
}

bool scram_server_begin(struct scram_server *s, int mechanism, struct slice message)
{
    struct slice rest = message, name, nonce;
    struct buffer authzid = {0};
    s->mechanism = mechanism;
    bool valid = header_read(&rest, &authzid);
    struct slice bare = rest;
    valid = valid && field_next(&rest, 'n', &name) && sasl_name_read(name, &s->user) &&
            field_next(&rest, 'r', &nonce) && is_printable(nonce) &&
            (authzid.size == 0 || slice_equal(buffer_slice(&authzid), buffer_slice(&s->user)));
    buffer_deinit(&authzid);
    if (!valid)
        return false;
    buffer_append_slice(&s->nonce, nonce);
    buffer_append_slice(&s->course, bare);
    for (struct slice extension; slice_next(&rest, ',', &extension);)
        s->delegated = s->delegated || is_token_extension(extension);
    return true;
}

/* Makes up a credential that looks real, and that no password fits. */
static void salt_invent(const struct scram_server *s, const struct image *img, struct buffer *salt)
{
    uint8_t bytes[SCRAM_HASH_MAX], digits[SCRAM_SALT_MAX];
    struct slice secret = image_scram_secret(img);
    scram_hmac(SCRAM_SHA_512, secret, buffer_slice(&s->user), bytes);
    /* The two mechanisms of a user have different salts. */
    size_t from = s->mechanism == SCRAM_SHA_512 ? SCRAM_SALT_RANDOM : 0;
    buffer_append(salt, digits, scram_salt_make(bytes + from, digits));
}

static void challenge_write(struct scram_server *s, struct slice salt, int32_t iterations,
                            struct slice nonce, struct buffer *out)
{
    s->client_size = s->nonce.size;
    buffer_append_slice(&s->nonce, nonce);
    buffer_clear(out);
    buffer_printf(out, "r=" SLICE_FMT ",s=", SLICE_ARG(buffer_slice(&s->nonce)));
    base64_append(out, salt);
    buffer_printf(out, ",i=%d", iterations);
    buffer_printf(&s->course, "," SLICE_FMT, SLICE_ARG(buffer_slice(out)));
}

void scram_server_challenge(struct scram_server *s, const struct image *img, struct slice nonce,
                            struct buffer *out)
{
    struct scram_credential c = {.iterations = SCRAM_ITERATIONS};
    struct buffer invented = {0};
    s->keys.size = scram_hash_size(s->mechanism);
    s->known = image_scram_credential(img, buffer_slice(&s->user), s->mechanism, &c) &&
               c.stored_key.size == s->keys.size && c.server_key.size == s->keys.size;
    if (s->known) {
        memcpy(s->keys.stored_key, c.stored_key.data, s->keys.size);
        memcpy(s->keys.server_key, c.server_key.data, s->keys.size);
    } else {
        salt_invent(s, img, &invented);
        c = (struct scram_credential){.salt = buffer_slice(&invented),
                                      .iterations = SCRAM_ITERATIONS};
    }
    challenge_write(s, c.salt, c.iterations, nonce, out);
    buffer_deinit(&invented);
}

void scram_server_challenge_password(struct scram_server *s, struct slice password,
                                     struct slice salt, struct slice nonce, struct buffer *out)
{
    uint8_t salted[SCRAM_HASH_MAX];
    scram_salt(s->mechanism, password, salt, SCRAM_ITERATIONS, salted);
    s->keys = scram_keys_of(s->mechanism, salted);
    s->known = true;
    OPENSSL_cleanse(salted, sizeof(salted));
    challenge_write(s, salt, SCRAM_ITERATIONS, nonce, out);
}

/* Returns true if `proof` could be made only with the password. */
static bool is_proven(const struct scram_server *s, struct slice proof)
{
    size_t size = s->keys.size;
    uint8_t key[SCRAM_HASH_MAX], made[SCRAM_HASH_MAX];
    if (proof.size != size)
        return false;
    scram_hmac(s->mechanism, slice_of(s->keys.stored_key, size), buffer_slice(&s->course), key);
    for (size_t i = 0; i < size; i++)
        key[i] ^= proof.data[i];
    scram_hash(s->mechanism, slice_of(key, size), made);
    OPENSSL_cleanse(key, sizeof(key));
    return CRYPTO_memcmp(made, s->keys.stored_key, size) == 0 && s->known;
}

/* Before version 2.6.1, librdkafka puts its own nonce in front of the whole one. Nothing else may
 * stand there. */
static bool is_nonce(const struct scram_server *s, struct slice nonce)
{
    struct slice whole = buffer_slice(&s->nonce);
    if (nonce.size == s->client_size + whole.size &&
        memcmp(nonce.data, whole.data, s->client_size) == 0)
        nonce = slice_of(nonce.data + s->client_size, whole.size);
    return slice_equal(nonce, whole);
}

bool scram_server_end(struct scram_server *s, struct slice message, struct buffer *out)
{
    uint8_t signature[SCRAM_HASH_MAX];
    struct slice rest = message, binding, nonce, proof_text = SLICE_NULL;
    struct buffer proof = {0};
    const uint8_t *at = memmem(message.data, message.size, ",p=", 3);
    if (!field_next(&rest, 'c', &binding) || !field_next(&rest, 'r', &nonce) || at == nullptr ||
        !is_nonce(s, nonce))
        return false;
    struct slice signed_part = slice_of(message.data, (size_t)(at - message.data));
    proof_text = slice_of(at + 3, message.size - signed_part.size - 3);
    buffer_printf(&s->course, ",");
    buffer_append_slice(&s->course, signed_part);
    bool good = base64_decode(proof_text, &proof) && is_proven(s, buffer_slice(&proof));
    buffer_deinit(&proof);
    if (!good)
        return false;
    scram_hmac(s->mechanism, slice_of(s->keys.server_key, s->keys.size), buffer_slice(&s->course),
               signature);
    buffer_clear(out);
    buffer_printf(out, "v=");
    base64_append(out, slice_of(signature, s->keys.size));
    return true;
}
