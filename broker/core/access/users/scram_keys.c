/* SCRAM's keys, by OpenSSL. */
#include "broker/core/access/users/scram_keys.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "coord/image/image_access.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

static const EVP_MD *hash_of(int mechanism)
{
    return mechanism == SCRAM_SHA_512 ? EVP_sha512() : EVP_sha256();
}

size_t scram_hash_size(int mechanism)
{
    return mechanism == SCRAM_SHA_512 ? 64 : 32;
}

static bool refused(int mechanism, uint8_t *out)
{
    ERR_clear_error();
    rng_system_bytes(out, scram_hash_size(mechanism));
    return false;
}

bool scram_hmac(int mechanism, struct slice key, struct slice text, uint8_t *out)
{
    return HMAC(hash_of(mechanism), key.data, (int)key.size, text.data, text.size, out, nullptr) !=
               nullptr ||
           refused(mechanism, out);
}

void scram_hash(int mechanism, struct slice text, uint8_t *out)
{
    CHECK(EVP_Digest(text.data, text.size, out, nullptr, hash_of(mechanism), nullptr) == 1);
}

bool scram_salt(int mechanism, struct slice password, struct slice salt, int32_t iterations,
                uint8_t *salted)
{
    return PKCS5_PBKDF2_HMAC((const char *)password.data, (int)password.size, salt.data,
                             (int)salt.size, iterations, hash_of(mechanism),
                             (int)scram_hash_size(mechanism), salted) == 1 ||
           refused(mechanism, salted);
}

/* A number of 130 bits in base 36, without zeros before it. */
size_t scram_salt_make(const uint8_t random[SCRAM_SALT_RANDOM], uint8_t salt[SCRAM_SALT_MAX])
{
    static const char DIGITS[] = "0123456789abcdefghijklmnopqrstuvwxyz";
    uint8_t number[SCRAM_SALT_RANDOM];
    size_t zeros = 0;
    memcpy(number, random, sizeof(number));
    number[0] &= 3;
    for (size_t at = SCRAM_SALT_MAX; at > 0; at--) {
        unsigned rest = 0;
        for (size_t i = 0; i < sizeof(number); i++) {
            rest = rest << 8 | number[i];
            number[i] = (uint8_t)(rest / 36);
            rest %= 36;
        }
        salt[at - 1] = (uint8_t)DIGITS[rest];
    }
    while (zeros < SCRAM_SALT_MAX - 1 && salt[zeros] == '0')
        zeros++;
    memmove(salt, salt + zeros, SCRAM_SALT_MAX - zeros);
    return SCRAM_SALT_MAX - zeros;
}

struct scram_keys scram_keys_of(int mechanism, const uint8_t *salted)
{
    struct scram_keys keys = {.size = scram_hash_size(mechanism)};
    struct slice key = slice_of(salted, keys.size);
    uint8_t client_key[SCRAM_HASH_MAX];
    scram_hmac(mechanism, key, SLICE("Client Key"), client_key);
    scram_hash(mechanism, slice_of(client_key, keys.size), keys.stored_key);
    scram_hmac(mechanism, key, SLICE("Server Key"), keys.server_key);
    OPENSSL_cleanse(client_key, sizeof(client_key));
    return keys;
}
