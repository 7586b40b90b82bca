/* Proves to a broker that this client knows a password, without sending it. */
#include "proto/client/scram.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <stdlib.h>

#include "proto/base/base64.h"

constexpr int ITERATIONS_MAX = 1000000;

void scram_deinit(struct scram *s)
{
    buffer_deinit(&s->first);
    free(s->nonce);
    OPENSSL_cleanse(s, sizeof(*s));
}

void scram_begin(struct scram *s, const char *mechanism, const char *user, const char *nonce,
                 struct buffer *out)
{
    *s = (struct scram){.hash =
                            strcmp(mechanism, "SCRAM-SHA-512") == 0 ? EVP_sha512() : EVP_sha256(),
                        .nonce = mem_strdup(nonce)};
    buffer_printf(&s->first, "n=");
    for (const char *at = user; *at != '\0'; at++) {
        if (*at == ',' || *at == '=')
            buffer_printf(&s->first, "=%02X", *at);
        else
            buffer_append(&s->first, at, 1);
    }
    buffer_printf(&s->first, ",r=%s", nonce);
    buffer_printf(out, "n,,");
    buffer_append_slice(out, buffer_slice(&s->first));
}

/* Finds the value of one letter in "r=…,s=…,i=…". Returns null if it is not there. */
static struct slice field(struct slice message, char letter)
{
    struct slice part;
    while (slice_next(&message, ',', &part))
        if (part.size > 1 && part.data[0] == (uint8_t)letter && part.data[1] == '=')
            return slice_of(part.data + 2, part.size - 2);
    return SLICE_NULL;
}

static void sign(const struct scram *s, const uint8_t *key, struct slice message, uint8_t *out)
{
    CHECK(HMAC(s->hash, key, EVP_MD_get_size(s->hash), message.data, message.size, out, nullptr) !=
          nullptr);
}

/* Appends the proof to the message, and computes what the server has to answer. */
static void prove(struct scram *s, const uint8_t *salted, struct slice server_first,
                  struct buffer *message)
{
    size_t size = (size_t)EVP_MD_get_size(s->hash);
    uint8_t client_key[EVP_MAX_MD_SIZE], stored[EVP_MAX_MD_SIZE], proof[EVP_MAX_MD_SIZE];
    uint8_t server_key[EVP_MAX_MD_SIZE];
    struct buffer signed_text = {0};
    buffer_append_slice(&signed_text, buffer_slice(&s->first));
    buffer_append(&signed_text, ",", 1);
    buffer_append_slice(&signed_text, server_first);
    buffer_append(&signed_text, ",", 1);
    buffer_append_slice(&signed_text, buffer_slice(message));
    sign(s, salted, SLICE("Client Key"), client_key);
    CHECK(EVP_Digest(client_key, size, stored, nullptr, s->hash, nullptr) == 1);
    sign(s, stored, buffer_slice(&signed_text), proof);
    for (size_t i = 0; i < size; i++)
        proof[i] ^= client_key[i];
    sign(s, salted, SLICE("Server Key"), server_key);
    sign(s, server_key, buffer_slice(&signed_text), s->expected);
    buffer_printf(message, ",p=");
    base64_append(message, slice_of(proof, size));
    buffer_deinit(&signed_text);
    OPENSSL_cleanse(client_key, sizeof(client_key));
}

int scram_answer(struct scram *s, const char *password, struct slice server_first,
                 struct buffer *out)
{
    struct slice nonce = field(server_first, 'r'), salt = field(server_first, 's');
    char *count = slice_to_text(field(server_first, 'i'));
    long iterations = count != nullptr ? strtol(count, nullptr, 10) : 0;
    size_t own = strlen(s->nonce);
    struct buffer salt_bytes = {0}, message = {0};
    uint8_t salted[EVP_MAX_MD_SIZE];
    free(count);
    if (nonce.size <= own || memcmp(nonce.data, s->nonce, own) != 0 || salt.size == 0 ||
        !base64_decode(salt, &salt_bytes) || iterations < 1 || iterations > ITERATIONS_MAX) {
        buffer_deinit(&salt_bytes);
        return -EBADMSG;
    }
    if (PKCS5_PBKDF2_HMAC(password, -1, salt_bytes.data, (int)salt_bytes.size, (int)iterations,
                          s->hash, EVP_MD_get_size(s->hash), salted) != 1) {
        ERR_clear_error();
        buffer_deinit(&salt_bytes);
        return -EACCES;
    }
    buffer_printf(&message, "c=biws,r=" SLICE_FMT, SLICE_ARG(nonce));
    prove(s, salted, server_first, &message);
    buffer_append_slice(out, buffer_slice(&message));
    OPENSSL_cleanse(salted, sizeof(salted));
    buffer_deinit(&message);
    buffer_deinit(&salt_bytes);
    return 0;
}

int scram_check(const struct scram *s, struct slice server_final)
{
    struct buffer signature = {0};
    size_t size = (size_t)EVP_MD_get_size(s->hash);
    struct slice value = field(server_final, 'v');
    bool good = value.size > 0 && base64_decode(value, &signature) && signature.size == size &&
                CRYPTO_memcmp(signature.data, s->expected, size) == 0;
    buffer_deinit(&signature);
    return good ? 0 : -EBADMSG;
}
