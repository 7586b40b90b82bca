/* Signs a request. */
#include "broker/features/tier/store/sigv4.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <time.h>

#include "proto/base/vec.h"

#define ALGORITHM "AWS4-HMAC-SHA256"

static void hex(const uint8_t digest[SHA256_DIGEST_LENGTH], char out[SIGV4_HEX_SIZE])
{
    for (int i = 0; i < SHA256_DIGEST_LENGTH; i++)
        snprintf(out + 2 * i, 3, "%02x", digest[i]);
}

void sigv4_time(int64_t wall_ms, char out[SIGV4_TIME_SIZE])
{
    struct tm tm;
    time_t seconds = (time_t)(wall_ms / 1000);
    if (gmtime_r(&seconds, &tm) == nullptr ||
        strftime(out, SIGV4_TIME_SIZE, "%Y%m%dT%H%M%SZ", &tm) == 0)
        snprintf(out, SIGV4_TIME_SIZE, "19700101T000000Z");
}

void sigv4_hash(struct slice bytes, char out[SIGV4_HEX_SIZE])
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    CHECK(SHA256(bytes.data, bytes.size, digest) != nullptr);
    hex(digest, out);
}

void sigv4_encode(struct buffer *out, struct slice text)
{
    FOR_EACH (c, text.data, text.size) {
        if (*c < 128 && (isalnum(*c) || memchr("-_.~", *c, 4) != nullptr))
            buffer_append(out, c, 1);
        else
            buffer_printf(out, "%%%02X", *c);
    }
}

static void canonical_hash(const struct sigv4_request *r, struct buffer *names,
                           char out[SIGV4_HEX_SIZE])
{
    struct buffer text = {0};
    buffer_printf(&text, "%s\n%s\n%s\n", r->method, r->path, r->query);
    FOR_EACH (header, r->headers, r->headers_count) {
        if (*header == nullptr)
            continue;
        buffer_printf(&text, "%s\n", *header);
        buffer_printf(names, "%s%.*s", names->size > 0 ? ";" : "", (int)strcspn(*header, ":"),
                      *header);
    }
    buffer_printf(&text, "\n" SLICE_FMT "\n%s", SLICE_ARG(buffer_slice(names)), r->payload);
    sigv4_hash(buffer_slice(&text), out);
    buffer_deinit(&text);
}

void sigv4_sign(const struct sigv4_request *r, const struct aws_keys *keys, struct buffer *out)
{
    struct buffer names = {0};
    char hash[SIGV4_HEX_SIZE], scope[128], to_sign[256], key[sizeof(keys->secret) + 4];
    canonical_hash(r, &names, hash);
    snprintf(scope, sizeof(scope), "%.8s/%.64s/s3/aws4_request", r->time, r->region);
    snprintf(to_sign, sizeof(to_sign), ALGORITHM "\n%.16s\n%s\n%s", r->time, scope, hash);
    const struct slice steps[] = {slice_of(r->time, 8), slice_from_text(r->region), SLICE("s3"),
                                  SLICE("aws4_request"), slice_from_text(to_sign)};
    uint8_t digest[SHA256_DIGEST_LENGTH];
    int size = snprintf(key, sizeof(key), "AWS4%s", keys->secret);
    FOR_EACH (step, steps, ARRAY_COUNT(steps)) {
        /* In FIPS mode OpenSSL may refuse a short secret. The store refuses this signature. */
        if (HMAC(EVP_sha256(), key, size, step->data, step->size, digest, nullptr) == nullptr) {
            ERR_clear_error();
            memset(digest, 0, sizeof(digest));
        }
        memcpy(key, digest, sizeof(digest));
        size = sizeof(digest);
    }
    hex(digest, hash);
    buffer_printf(out,
                  "authorization: " ALGORITHM " Credential=%s/%s,SignedHeaders=" SLICE_FMT
                  ",Signature=%s",
                  keys->id, scope, SLICE_ARG(buffer_slice(&names)), hash);
    buffer_append(out, "", 1);
    buffer_deinit(&names);
}
