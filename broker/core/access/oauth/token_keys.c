/* Signatures of web tokens, by OpenSSL. */
#include "broker/core/access/oauth/token_keys.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <stdlib.h>

#include "proto/base/base64.h"
#include "proto/base/json.h"
#include "proto/base/vec.h"

constexpr int RSA_BITS_MIN = 2048;
constexpr int KEYS_MAX = 100;

enum kind { KIND_RSA, KIND_P256, KIND_P384 };

struct token_key {
    enum kind kind;
    char *id, *algorithm; /* owned; NULL: the set does not say it */
    EVP_PKEY *key;
};

struct token_keys {
    VEC(struct token_key) items;
};

static const struct algorithm {
    const char *name;
    enum kind kind;
    const EVP_MD *(*hash)(void);
    bool pss;
} ALGORITHMS[] = {
    {"RS256", KIND_RSA, EVP_sha256, false},  {"RS384", KIND_RSA, EVP_sha384, false},
    {"RS512", KIND_RSA, EVP_sha512, false},  {"PS256", KIND_RSA, EVP_sha256, true},
    {"PS384", KIND_RSA, EVP_sha384, true},   {"PS512", KIND_RSA, EVP_sha512, true},
    {"ES256", KIND_P256, EVP_sha256, false}, {"ES384", KIND_P384, EVP_sha384, false},
};

/* --- Reading --- */

static struct slice text_of(const struct json *map, const char *name)
{
    const struct json *value = json_get(map, name);
    return value != nullptr && value->kind == JSON_STRING ? value->text : SLICE_NULL;
}

static EVP_PKEY *make(const char *type, OSSL_PARAM_BLD *parts)
{
    EVP_PKEY *key = nullptr;
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(parts);
    EVP_PKEY_CTX *maker = EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr);
    if (params == nullptr || maker == nullptr || EVP_PKEY_fromdata_init(maker) != 1 ||
        EVP_PKEY_fromdata(maker, &key, EVP_PKEY_PUBLIC_KEY, params) != 1)
        key = nullptr;
    EVP_PKEY_CTX_free(maker);
    OSSL_PARAM_free(params);
    return key;
}

static EVP_PKEY *rsa_make(const struct json *map)
{
    struct buffer n = {0}, e = {0};
    EVP_PKEY *key = nullptr;
    if (base64_decode(text_of(map, "n"), &n) && base64_decode(text_of(map, "e"), &e) &&
        n.size > 0 && e.size > 0) {
        BIGNUM *modulus = BN_bin2bn(n.data, (int)n.size, nullptr);
        BIGNUM *exponent = BN_bin2bn(e.data, (int)e.size, nullptr);
        OSSL_PARAM_BLD *parts = OSSL_PARAM_BLD_new();
        if (modulus != nullptr && exponent != nullptr && parts != nullptr &&
            OSSL_PARAM_BLD_push_BN(parts, OSSL_PKEY_PARAM_RSA_N, modulus) == 1 &&
            OSSL_PARAM_BLD_push_BN(parts, OSSL_PKEY_PARAM_RSA_E, exponent) == 1)
            key = make("RSA", parts);
        OSSL_PARAM_BLD_free(parts);
        BN_free(modulus);
        BN_free(exponent);
    }
    buffer_deinit(&n);
    buffer_deinit(&e);
    if (key != nullptr && EVP_PKEY_get_bits(key) >= RSA_BITS_MIN)
        return key;
    EVP_PKEY_free(key);
    return nullptr;
}

static EVP_PKEY *curve_make(const struct json *map, const char *curve, size_t size)
{
    struct buffer x = {0}, y = {0}, point = {0};
    EVP_PKEY *key = nullptr;
    if (base64_decode(text_of(map, "x"), &x) && base64_decode(text_of(map, "y"), &y) &&
        x.size == size && y.size == size) {
        buffer_append(&point, "\x04", 1);
        buffer_append_slice(&point, buffer_slice(&x));
        buffer_append_slice(&point, buffer_slice(&y));
        OSSL_PARAM_BLD *parts = OSSL_PARAM_BLD_new();
        CHECK(parts != nullptr &&
              OSSL_PARAM_BLD_push_utf8_string(parts, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0) == 1 &&
              OSSL_PARAM_BLD_push_octet_string(parts, OSSL_PKEY_PARAM_PUB_KEY, point.data,
                                               point.size) == 1);
        key = make("EC", parts);
        OSSL_PARAM_BLD_free(parts);
    }
    buffer_deinit(&x);
    buffer_deinit(&y);
    buffer_deinit(&point);
    return key;
}

/* Keys of other kinds, and for encryption, are left out. */
static void key_add(struct token_keys *keys, const struct json *map)
{
    struct slice type = text_of(map, "kty"), curve = text_of(map, "crv"), use = text_of(map, "use");
    struct token_key k = {0};
    if (!slice_is_null(use) && !slice_equals_text(use, "sig"))
        return;
    if (slice_equals_text(type, "RSA")) {
        k.kind = KIND_RSA;
        k.key = rsa_make(map);
    } else if (slice_equals_text(type, "EC") && slice_equals_text(curve, "P-256")) {
        k.kind = KIND_P256;
        k.key = curve_make(map, "P-256", 32);
    } else if (slice_equals_text(type, "EC") && slice_equals_text(curve, "P-384")) {
        k.kind = KIND_P384;
        k.key = curve_make(map, "P-384", 48);
    }
    ERR_clear_error();
    if (k.key == nullptr)
        return;
    k.id = slice_to_text(text_of(map, "kid"));
    k.algorithm = slice_to_text(text_of(map, "alg"));
    vec_push(&keys->items, k);
}

struct token_keys *token_keys_read(struct slice text)
{
    struct arena arena;
    arena_init(&arena, 0);
    struct token_keys *keys = mem_zalloc(sizeof(*keys));
    const struct json *set = json_read(&arena, text);
    const struct json *list =
        set != nullptr && set->kind == JSON_MAP ? json_get(set, "keys") : nullptr;
    const struct json *item = list != nullptr && list->kind == JSON_LIST ? list->first : nullptr;
    for (; item != nullptr && keys->items.count < KEYS_MAX; item = item->next)
        if (item->kind == JSON_MAP)
            key_add(keys, item);
    arena_deinit(&arena);
    if (keys->items.count > 0)
        return keys;
    token_keys_free(keys);
    return nullptr;
}

void token_keys_free(struct token_keys *keys)
{
    if (keys == nullptr)
        return;
    FOR_EACH (k, keys->items.items, keys->items.count) {
        free(k->id);
        free(k->algorithm);
        EVP_PKEY_free(k->key);
    }
    vec_deinit(&keys->items);
    free(keys);
}

/* --- Checking --- */

/* Tokens have the two numbers of such a signature side by side. OpenSSL wants them in DER. */
static int curve_signature(struct slice plain, unsigned char **der)
{
    int half = (int)plain.size / 2;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(plain.data, half, nullptr),
           *s = BN_bin2bn(plain.data + half, half, nullptr);
    CHECK(pair != nullptr && r != nullptr && s != nullptr && ECDSA_SIG_set0(pair, r, s) == 1);
    int size = i2d_ECDSA_SIG(pair, der);
    ECDSA_SIG_free(pair);
    return size;
}

static bool is_signed(const struct algorithm *a, EVP_PKEY *key, struct slice text,
                      struct slice signature)
{
    unsigned char *der = nullptr;
    if (a->kind != KIND_RSA) {
        if (signature.size != (a->kind == KIND_P256 ? 64 : 96))
            return false;
        int size = curve_signature(signature, &der);
        signature = slice_of(der, size > 0 ? (size_t)size : 0);
    }
    EVP_PKEY_CTX *rsa;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    CHECK(context != nullptr);
    bool good =
        EVP_DigestVerifyInit(context, &rsa, a->hash(), nullptr, key) == 1 &&
        (!a->pss || (EVP_PKEY_CTX_set_rsa_padding(rsa, RSA_PKCS1_PSS_PADDING) == 1 &&
                     EVP_PKEY_CTX_set_rsa_pss_saltlen(rsa, RSA_PSS_SALTLEN_DIGEST) == 1)) &&
        EVP_DigestVerify(context, signature.data, signature.size, text.data, text.size) == 1;
    EVP_MD_CTX_free(context);
    OPENSSL_free(der);
    ERR_clear_error();
    return good;
}

static const struct token_key *find(const struct token_keys *keys, struct slice id)
{
    if (slice_is_null(id))
        return keys->items.count == 1 ? &keys->items.items[0] : nullptr;
    FOR_EACH (k, keys->items.items, keys->items.count)
        if (k->id != nullptr && slice_equals_text(id, k->id))
            return k;
    return nullptr;
}

enum token_signed token_keys_check(const struct token_keys *keys, struct slice algorithm,
                                   struct slice id, struct slice text, struct slice signature)
{
    const struct algorithm *a = nullptr;
    for (size_t i = 0; i < ARRAY_COUNT(ALGORITHMS) && a == nullptr; i++)
        if (slice_equals_text(algorithm, ALGORITHMS[i].name))
            a = &ALGORITHMS[i];
    if (a == nullptr)
        return TOKEN_UNSUPPORTED;
    const struct token_key *k = find(keys, id);
    if (k == nullptr)
        return TOKEN_KEY_UNKNOWN;
    bool fits =
        k->kind == a->kind && (k->algorithm == nullptr || strcmp(k->algorithm, a->name) == 0);
    return fits && is_signed(a, k->key, text, signature) ? TOKEN_SIGNED : TOKEN_FORGED;
}
