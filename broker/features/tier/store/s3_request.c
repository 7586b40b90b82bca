/* One request to S3: its signature, its repetitions, and the cause if it fails. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "broker/features/tier/store/s3_internal.h"
#include "broker/features/tier/store/xml.h"
#include "proto/base/backoff.h"
#include "proto/base/base64.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "replication/log/files/fs.h"

constexpr int ATTEMPTS_MAX = 5;
constexpr int PAUSE_MS = 100; /* at most, after the first attempt; then twice as long */
constexpr int PAUSE_MAX_MS = 5000;
constexpr int PATIENCE = 10; /* times the timeout */
constexpr int TELL_MS = 10000;
constexpr int SKEW_MS = 4 * 60000; /* some stores allow only five minutes */
constexpr int PIECE_BYTES = 128 << 10;

struct sending {
    struct s3 *s;
    struct s3_request *r;
    char md5[S3_MD5_SIZE]; /* the header; "": there is no body */
    int64_t body_bytes;
    struct aws_keys keys;
    int64_t ahead_ms; /* with which it was signed */
    char code[64];    /* of the error in the answer */
    char *reason;
};

/* --- Sending once --- */

static int64_t body_read(const void *request, int64_t position, void *to, size_t size)
{
    const struct s3_request *r = request;
    FOR_EACH (part, r->parts, r->parts_count) {
        if (position >= part->size) {
            position -= part->size;
            continue;
        }
        size = MIN(size, (size_t)(part->size - position));
        if (part->bytes != nullptr) {
            memcpy(to, part->bytes + position, size);
            return (int64_t)size;
        }
        struct fs_file file = {.fd = part->fd};
        int64_t got = fs_real.read(nullptr, file, to, size, part->position + position);
        return got == 0 ? -ENODATA : got;
    }
    return 0;
}

/* The MD5 is a checksum here and protects no secret, so FIPS mode allows it. But OpenSSL hides it
 * then, or has not even loaded it. */
int s3_body_digest(const struct s3_request *r, char header[S3_MD5_SIZE], int64_t *bytes)
{
    uint8_t digest[EVP_MAX_MD_SIZE], *piece = mem_alloc(PIECE_BYTES);
    unsigned size = 0;
    struct buffer text = {0};
    EVP_MD *md5 = EVP_MD_fetch(nullptr, "MD5", "-fips");
    OSSL_LIB_CTX *unconfigured = md5 == nullptr ? OSSL_LIB_CTX_new() : nullptr;
    if (unconfigured != nullptr)
        md5 = EVP_MD_fetch(unconfigured, "MD5", "-fips");
    ERR_clear_error();
    EVP_MD_CTX *md = EVP_MD_CTX_new();
    int64_t n = md5 != nullptr && EVP_DigestInit_ex(md, md5, nullptr) == 1 ? 1 : -ENOTSUP;
    for (*bytes = 0; n > 0; *bytes += n)
        if ((n = body_read(r, *bytes, piece, PIECE_BYTES)) > 0)
            CHECK(EVP_DigestUpdate(md, piece, (size_t)n) == 1);
    if (n == 0)
        CHECK(EVP_DigestFinal_ex(md, digest, &size) == 1);
    base64_append(&text, slice_of(digest, size));
    snprintf(header, S3_MD5_SIZE, "content-md5:" SLICE_FMT, SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&text);
    EVP_MD_CTX_free(md);
    EVP_MD_free(md5);
    OSSL_LIB_CTX_free(unconfigured);
    free(piece);
    return (int)n;
}

static const char *text_of(struct slice printed)
{
    return (const char *)printed.data;
}

static struct web_answer exchange(struct sending *x, bool fresh)
{
    const struct s3 *s = x->s;
    const struct s3_request *r = x->r;
    const struct bucket *b = &s->bucket;
    struct buffer signature = {0};
    struct arena a;
    char time[SIGV4_TIME_SIZE], payload[SIGV4_HEX_SIZE] = "UNSIGNED-PAYLOAD";
    arena_init(&a, 0);
    sigv4_time(clock_wall_ms() + x->ahead_ms, time);
    /* The signature covers an object through its MD5, which spares a second hash. */
    bool uploads = strcmp(r->method, "PUT") == 0;
    if (!uploads)
        sigv4_hash(r->parts_count > 0 ? slice_of(r->parts->bytes, (size_t)r->parts->size)
                                      : SLICE(""),
                   payload);
    const char *query = r->query != nullptr ? r->query : "";
    const char *path = r->key != nullptr
                           ? text_of(arena_printf(&a, "%s/%s%s", b->path, b->prefix, r->key))
                       : b->path[0] != '\0' ? b->path
                                            : "/";
    struct web_request web = {
        .method = r->method,
        .url = text_of(arena_printf(&a, "%s://%s%s%s%s", b->scheme, b->host, path,
                                    *query != '\0' ? "?" : "", query)),
        .headers = {x->md5[0] != '\0' ? x->md5 : nullptr,
                    text_of(arena_printf(&a, "host:%s", b->host)),
                    r->if_absent ? "if-none-match:*" : nullptr,
                    text_of(arena_printf(&a, "x-amz-content-sha256:%s", payload)),
                    text_of(arena_printf(&a, "x-amz-date:%s", time)),
                    x->keys.token[0] != '\0'
                        ? text_of(arena_printf(&a, "x-amz-security-token:%s", x->keys.token))
                        : nullptr,
                    uploads && s->sse[0] != '\0' ? s->sse : nullptr,
                    uploads && s->sse_key[0] != '\0' ? s->sse_key : nullptr, r->range},
        .give = body_read,
        .body = r,
        .body_bytes = x->body_bytes,
        .take = r->take,
        .arg = r->arg,
        .silence_ms = s->timeout_ms / 2,
        .fresh = fresh};
    sigv4_sign(
        &(struct sigv4_request){r->method, path, query, web.headers, 8, payload, time, s->region},
        &x->keys, &signature);
    web.headers[9] = (const char *)signature.data;
    struct web_answer answer = web_ask(s->web, &web);
    buffer_deinit(&signature);
    arena_deinit(&a);
    return answer;
}

/* A store that asks for less gets half as many transfers. Each success allows one more. */
static struct web_answer exchange_in_turn(struct sending *x, bool fresh)
{
    struct s3 *s = x->s;
    mutex_lock(&s->lock);
    while (s->running >= s->allowed)
        pthread_cond_wait(&s->room, &s->lock.m);
    s->running++;
    mutex_unlock(&s->lock);
    struct web_answer a = atomic_load(&s->pools.stopped)
                              ? (struct web_answer){.local_err = -ECANCELED}
                              : exchange(x, fresh);
    mutex_lock(&s->lock);
    if (a.status == 503 || a.status == 429)
        s->allowed = MAX(s->allowed / 2, 2);
    else if (a.status / 100 == 2)
        s->allowed = MIN(s->allowed + 1, S3_TRANSFERS_MAX);
    s->running--;
    pthread_cond_broadcast(&s->room);
    mutex_unlock(&s->lock);
    return a;
}

/* --- What a refusal means --- */

static bool is(const struct sending *x, const char *code)
{
    return strcmp(x->code, code) == 0;
}

/* These may come with status 400 or 403. */
static bool is_throttled(const struct sending *x)
{
    return strstr(x->code, "Throttl") != nullptr || is(x, "SlowDown") ||
           is(x, "RequestLimitExceeded") || is(x, "TooManyRequestsException");
}

/* Status 409: another operation on that object was under way. */
static bool is_conflict(const struct sending *x)
{
    return is(x, "ConditionalRequestConflict") || is(x, "OperationAborted");
}

/* Not all stores name the clock as the cause, so any refusal counts. */
static bool clock_adjusted(struct sending *x, const struct web_answer *a)
{
    struct tm tm = {0};
    if (strptime(a->date, "%a, %d %b %Y %H:%M:%S", &tm) == nullptr)
        return false;
    int64_t ahead_ms = (int64_t)timegm(&tm) * 1000 - clock_wall_ms();
    if (llabs(ahead_ms - x->ahead_ms) < SKEW_MS)
        return false;
    if (llabs(ahead_ms) < SKEW_MS) /* the clock was set */
        ahead_ms = 0;
    if (llabs(atomic_exchange(&x->s->pools.ahead_ms, ahead_ms) - ahead_ms) >= SKEW_MS &&
        ahead_ms != 0)
        LOG_WARN("this node's clock differs from the store's",
                 "store_ahead_s=%lld next=\"requests carry the store's time; set the clock\"",
                 (long long)(ahead_ms / 1000));
    return true;
}

#define IN_HOST                                                                                    \
    "the store wants the bucket in the host name: set remote.storage.path.style.access=false"

/* By the beginning of the code. NULL: the code alone does not tell the cause. */
static const char *sentence_of(const char *code)
{
    static const char *const SENTENCES[][2] = {
        {"NoSuchBucket", "the bucket does not exist: create it, or correct remote.storage.url"},
        {"RequestTimeTooSkewed", "this node's clock differs too much from the store's"},
        {"InvalidObjectState",
         "the object is archived: restore it, and remove the lifecycle rule that archives"},
        {"SecondLevelDomainForbidden", IN_HOST},
        {"PathStyleDomainForbidden", IN_HOST},
        {"RetentionPolicyNotMet", "the bucket's retention policy does not let the object go yet"},
        {"KMS.", "the store cannot use its encryption key: check remote.storage.sse.kms.key.id"}};
    for (size_t i = 0; i < ARRAY_COUNT(SENTENCES); i++)
        if (strncmp(code, SENTENCES[i][0], strlen(SENTENCES[i][0])) == 0)
            return SENTENCES[i][1];
    return nullptr;
}

/* The store's own message is never shown, because it may repeat a key. */
static void explain(const struct sending *x, const struct web_answer *a, char *out, size_t size)
{
    const struct s3 *s = x->s;
    const char *source = credentials_source(s->credentials), *sentence = sentence_of(x->code);
    char region[sizeof(a->region)];
    if (!xml_text(buffer_slice(&a->body), "Region", region, sizeof(region)))
        memcpy(region, a->region, sizeof(region));
    if (address_is_region(region) && strcmp(region, s->region) != 0 && a->status < 403)
        snprintf(out, size, "the bucket is in the region %s: set remote.storage.region=%s", region,
                 region);
    else if (a->status / 100 == 3)
        snprintf(out, size,
                 "it redirects: check remote.storage.region and remote.storage.endpoint");
    else if (sentence != nullptr)
        snprintf(out, size, "%s", sentence);
    else if (is(x, "InvalidAccessKeyId"))
        snprintf(out, size, "the store does not know the key id from %s", source);
    else if (is(x, "SignatureDoesNotMatch"))
        snprintf(out, size, "the secret key from %s is wrong", source);
    else if (strstr(x->code, "Token") != nullptr)
        snprintf(out, size, "the session token from %s is wrong or has expired", source);
    else if (a->status == 403 && strcmp(x->r->method, "PUT") == 0)
        snprintf(out, size, "the key from %s is wrong or may not PUT, or a policy demands %s",
                 source, s->sse[0] == '\0' ? "remote.storage.sse" : "another encryption");
    else if (a->status == 401 || a->status == 403)
        snprintf(out, size, "the key from %s is wrong, or may not %s here", source, x->r->method);
    else if (x->code[0] == '\0' && a->status < 429)
        snprintf(out, size, "this is no answer of S3: check remote.storage.endpoint");
    else
        snprintf(out, size, a->status >= 429 ? "the store is busy or down" : "the store refuses");
}

/* Returns the error; -EAGAIN if another attempt may help. */
static int refused(struct sending *x, struct web_answer *a)
{
    char sentence[128];
    explain(x, a, sentence, sizeof(sentence));
    if (a->status == 404 && is(x, "NoSuchKey")) {
        snprintf(a->failure, sizeof(a->failure), "the object is missing");
        return -ENOENT;
    }
    if (a->status == 416) {
        snprintf(a->failure, sizeof(a->failure), "the object is too short");
        return -ERANGE;
    }
    snprintf(a->failure, sizeof(a->failure), "%.114s (%d%s%.30s)", sentence, a->status,
             x->code[0] != '\0' ? " " : "", x->code);
    bool denied = a->status == 400 || a->status == 401 || a->status == 403;
    if ((a->status >= 500 && a->status != 501) || a->status == 429 || a->status == 408 ||
        a->status == 200 || is(x, "RequestTimeout") || is(x, "BadDigest") ||
        is(x, "IncompleteBody") || is_throttled(x) || is_conflict(x) ||
        (denied && clock_adjusted(x, a)) ||
        (denied && credentials_refused(x->s->credentials, clock_wall_ms() + x->ahead_ms, &x->keys)))
        return -EAGAIN;
    return a->status == 401 || a->status == 403 ? -EACCES : -EIO;
}

static int attempt(struct sending *x, bool fresh)
{
    struct s3_request *r = x->r;
    x->ahead_ms = atomic_load(&x->s->pools.ahead_ms);
    if (!credentials_get(x->s->credentials, clock_wall_ms() + x->ahead_ms, &x->keys, x->reason)) {
        if (x->s->waits == nullptr || !credentials_source_is_busy(x->s->credentials))
            return -EACCES;
        atomic_store(&x->s->has_answered, true);
        return -EAGAIN;
    }
    if (r->restart != nullptr)
        r->restart(r->arg);
    struct web_answer a = exchange_in_turn(x, fresh);
    xml_text(xml_find(buffer_slice(&a.body), "Error"), "Code", x->code, sizeof(x->code));
    r->status = a.status;
    if (a.status != 0)
        atomic_store(&x->s->has_answered, true);
    int err;
    if (a.status == 0)
        err = a.local_err == -ENOENT || a.lasting ? -EIO : a.local_err != 0 ? a.local_err : -EAGAIN;
    else if (a.status / 100 != 2 || (x->code[0] != '\0' && strcmp(r->method, "POST") != 0))
        err = refused(x, &a);
    else
        err = r->judge != nullptr ? r->judge(r->arg, &a) : 0;
    if (err != 0)
        snprintf(x->reason, STORE_REASON_SIZE, "s3://%.63s: %.159s", x->s->bucket.name, a.failure);
    buffer_deinit(&a.body);
    return err == -EPROTO ? -EAGAIN : err;
}

static void pause_before(const struct s3 *s, int attempts)
{
    uint16_t chance;
    rng_system_bytes(&chance, sizeof(chance));
    int most_ms = (int)backoff_ms(PAUSE_MS, PAUSE_MAX_MS, attempts);
    int left_ms = most_ms / 2 + chance % (most_ms / 2);
    for (; left_ms > 0 && !atomic_load(&s->pools.stopped); left_ms -= PAUSE_MS)
        usleep((useconds_t)MIN(left_ms, PAUSE_MS) * 1000);
}

static void wait_tell(struct s3 *s, const char *reason, int64_t left_ms)
{
    int64_t now_ms = clock_monotonic_ms(), told_ms = atomic_load(&s->told_ms);
    if ((told_ms == 0 || now_ms - told_ms >= TELL_MS) &&
        atomic_compare_exchange_strong(&s->told_ms, &told_ms, now_ms))
        s->waits(reason, left_ms);
}

int s3_send(struct s3 *s, struct s3_request *r, char reason[STORE_REASON_SIZE])
{
    struct sending x = {.s = s, .r = r, .reason = reason};
    int err = r->parts_count > 0 ? s3_body_digest(r, x.md5, &x.body_bytes) : 0;
    if (err != 0) {
        snprintf(reason, STORE_REASON_SIZE, "the MD5 of an upload: %s", strerror(-err));
        return err == -ENOENT ? -EIO : err;
    }
    int64_t began_ms = clock_monotonic_ms();
    for (int attempts = 1; (err = attempt(&x, attempts > 1)) == -EAGAIN; attempts++) {
        int64_t now_ms = clock_monotonic_ms();
        int64_t left_ms = began_ms + PATIENCE * s->timeout_ms - now_ms;
        /* A node tries again by itself, and reports the cause meanwhile. */
        bool is_patient =
            s->waits != nullptr && atomic_load(&s->has_answered) && r->status / 100 != 2;
        bool is_long = attempts >= ATTEMPTS_MAX || now_ms >= began_ms + s->timeout_ms;
        if (is_long && (!is_patient || left_ms <= 0))
            return s->waits != nullptr && r->status / 100 != 2 ? -ETIMEDOUT : -EIO;
        if (is_long)
            wait_tell(s, reason, left_ms);
        pause_before(s, attempts);
    }
    return err;
}
