/* The four calls as requests to S3. An object is one PUT, so no parts can be left behind. No call
 * relies on a condition, because some stores ignore them. */
#include "broker/features/tier/store/s3.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "broker/features/tier/store/profile.h"
#include "broker/features/tier/store/s3_internal.h"
#include "broker/features/tier/store/xml.h"
#include "proto/base/logging.h"
#include "replication/log/files/fs.h"

#define KEY_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./"
constexpr int WRITE_BYTES = 256 << 10; /* libcurl gives 16 KiB at most; larger writes cost less */
#define ENDPOINT_FORM "https://HOST or http://HOST:PORT, without a path"
constexpr int TOKEN_SIZE = 4096;
constexpr int64_t WHOLE_BYTES_MAX = 4LL << 30; /* of an object whose size is not known, in a file */

static int wrong(struct web_answer *a, const char *what)
{
    snprintf(a->failure, sizeof(a->failure), "%s", what);
    return -EPROTO;
}

/* --- Put --- */

/* Records leave the disks on this answer. Any web server may say 200. */
static int put_judge(void *arg, struct web_answer *a)
{
    (void)arg;
    return a->has_etag && a->status == 200
               ? 0
               : wrong(a, "an upload was answered without an ETag: check remote.storage.endpoint");
}

static int get(struct s3 *s, struct store_call *call);

/* A bucket that refuses to overwrite may have it from an earlier attempt, with the same bytes. */
static bool is_there(struct s3 *s, const struct store_call *call)
{
    struct store_call last = {.position = -1, .size = 1};
    memcpy(last.key, call->key, sizeof(last.key));
    FOR_EACH (part, call->parts, call->parts_count)
        last.position += part->size;
    bool there = last.position >= 0 && get(s, &last) == 0;
    store_call_deinit(&last);
    return there;
}

static int put(struct s3 *s, struct store_call *call)
{
    struct s3_request r = {.method = "PUT",
                           .key = call->key,
                           .parts = call->parts,
                           .parts_count = call->parts_count,
                           .if_absent = atomic_load(&s->puts_if_absent),
                           .judge = put_judge};
    char reason[STORE_REASON_SIZE];
    int err = s3_send(s, &r, call->reason);
    if ((r.status == 403 || r.status == 409 || r.status == 412) && is_there(s, call))
        return 0;
    if (r.status != 403 || r.if_absent)
        return err;
    /* On AWS, a policy that forbids overwriting demands this condition of every upload. */
    r.if_absent = true;
    if (s3_send(s, &r, reason) != 0 && !(r.status == 412 && is_there(s, call)))
        return err;
    atomic_store(&s->puts_if_absent, true);
    return 0;
}

/* --- Get --- */

struct download {
    struct store_call *call;
    struct fs_file file;
    size_t bytes_before;
    int64_t got;
    struct buffer unwritten; /* the end of what it got for the file */
};

static void get_restart(void *arg)
{
    struct download *d = arg;
    d->got = 0;
    buffer_clear(&d->unwritten);
    d->call->bytes.size = d->bytes_before;
}

/* Some stores answer a range with 200. Its Content-Range tells what they send. */
static bool is_right_range(const struct store_call *call, const struct web_answer *a)
{
    char wanted[40];
    int size = snprintf(wanted, sizeof(wanted), "bytes %" PRId64 "-", call->position);
    return call->size < 0 ? a->status == 200 : strncmp(a->range, wanted, (size_t)size) == 0;
}

static int download_write(struct download *d)
{
    struct slice bytes = buffer_slice(&d->unwritten);
    int err = fs_write_at(&fs_real, d->file, bytes.data, bytes.size, d->got - (int64_t)bytes.size);
    buffer_clear(&d->unwritten);
    return err;
}

static int download_add(struct download *d, struct slice piece)
{
    int err = 0;
    for (size_t at = 0, size; err == 0 && at < piece.size; at += size) {
        size = MIN(piece.size - at, WRITE_BYTES - d->unwritten.size);
        buffer_append(&d->unwritten, piece.data + at, size);
        d->got += (int64_t)size;
        err = d->unwritten.size == WRITE_BYTES ? download_write(d) : 0;
    }
    return err;
}

static bool get_take(void *arg, struct web_answer *a, struct slice piece)
{
    struct download *d = arg;
    struct store_call *call = d->call;
    int64_t most = call->size >= 0         ? call->size
                   : call->path != nullptr ? WHOLE_BYTES_MAX
                                           : WEB_ANSWER_BYTES_MAX;
    if (!is_right_range(call, a) || d->got + (int64_t)piece.size > most)
        return wrong(a, "the store sends other bytes than the range that was asked for") == 0;
    if (call->path != nullptr)
        return (a->local_err = download_add(d, piece)) == 0;
    buffer_append_slice(&call->bytes, piece);
    d->got += (int64_t)piece.size;
    return true;
}

static int get_judge(void *arg, struct web_answer *a)
{
    const struct download *d = arg;
    const char *whole = strchr(a->range, '/');
    if (is_right_range(d->call, a) && d->got >= d->call->size)
        return 0;
    if (whole == nullptr || strtoll(whole + 1, nullptr, 10) != d->call->position + d->got)
        return wrong(a, "the store sends less than the range that was asked for");
    snprintf(a->failure, sizeof(a->failure), "the object is too short");
    return -ERANGE;
}

static int get(struct s3 *s, struct store_call *call)
{
    char range[80];
    struct download d = {.call = call, .bytes_before = call->bytes.size};
    snprintf(range, sizeof(range), "range: bytes=%" PRId64 "-%" PRId64, call->position,
             call->position + call->size - 1);
    struct s3_request r = {.method = "GET",
                           .key = call->key,
                           .range = call->size >= 0 ? range : nullptr,
                           .take = get_take,
                           .restart = get_restart,
                           .judge = get_judge,
                           .arg = &d};
    int err = call->path != nullptr ? fs_real.open(nullptr, call->path, FS_CREATE, &d.file) : 0;
    if (err != 0) {
        snprintf(call->reason, sizeof(call->reason), "%.150s: %s", call->path, strerror(-err));
        return err == -ENOENT ? -EIO : err;
    }
    err = call->size != 0 ? s3_send(s, &r, call->reason) : 0;
    if (err == 0 && d.unwritten.size > 0 && (err = download_write(&d)) != 0)
        snprintf(call->reason, sizeof(call->reason), "a local file: %s", strerror(-err));
    buffer_deinit(&d.unwritten);
    if (call->path != nullptr)
        fs_real.close(nullptr, d.file);
    return err;
}

/* --- List --- */

struct listing {
    const struct s3 *s;
    struct store_call *call;
};

/* Keys that Millrace cannot have written are left out. */
static void list_add(const struct listing *l, struct slice entry, bool folder)
{
    char whole[sizeof(l->s->bucket.prefix) + STORE_KEY_SIZE], size[24];
    size_t at = strlen(l->s->bucket.prefix);
    struct store_key key = {0};
    if (!xml_text(entry, folder ? "Prefix" : "Key", whole, at + STORE_KEY_SIZE) ||
        strncmp(whole, l->s->bucket.prefix, at) != 0 || whole[at] == '\0' ||
        strncmp(whole + at, l->call->key, strlen(l->call->key)) != 0 ||
        whole[strspn(whole, KEY_LETTERS)] != '\0' || strstr(whole, "/.") != nullptr ||
        (whole[strlen(whole) - 1] == '/') != folder)
        return;
    memcpy(key.text, whole + at, strlen(whole + at));
    xml_text(entry, "Size", size, sizeof(size));
    key.size = strtoll(size, nullptr, 10);
    vec_push(&l->call->keys, key);
}

static int list_judge(void *arg, struct web_answer *a)
{
    const struct listing *l = arg;
    char token[TOKEN_SIZE];
    struct slice all = xml_find(buffer_slice(&a->body), "ListBucketResult"), rest, entry;
    bool more = slice_equals_text(xml_find(all, "IsTruncated"), "true");
    xml_text(all, "NextContinuationToken", token, sizeof(token));
    if (slice_is_null(all))
        return wrong(a, "the answer is no list of S3: check remote.storage.endpoint");
    if (more && (token[0] == '\0' || slice_equals_text(buffer_slice(&l->call->more), token)))
        return wrong(a, "a list does not go on: the store must support ListObjectsV2");
    vec_clear(&l->call->keys);
    for (rest = all; !slice_is_null(entry = xml_next(&rest, "Contents"));)
        list_add(l, entry, false);
    for (rest = all; !slice_is_null(entry = xml_next(&rest, "CommonPrefixes"));)
        list_add(l, entry, true);
    buffer_clear(&l->call->more);
    if (more)
        buffer_append_slice(&l->call->more, slice_from_text(token));
    return 0;
}

static int list(struct s3 *s, struct store_call *call)
{
    struct buffer query = {0};
    if (call->more.size > 0) {
        buffer_printf(&query, "continuation-token=");
        sigv4_encode(&query, buffer_slice(&call->more));
        buffer_printf(&query, "&");
    }
    buffer_printf(&query,
                  "%slist-type=2&max-keys=%d&prefix=", call->folders ? "delimiter=%2F&" : "",
                  STORE_LIST_MAX);
    sigv4_encode(&query, slice_from_text(s->bucket.prefix));
    sigv4_encode(&query, slice_from_text(call->key));
    buffer_append(&query, "", 1);
    struct listing l = {s, call};
    struct s3_request r = {
        .method = "GET", .query = (const char *)query.data, .judge = list_judge, .arg = &l};
    int err = s3_send(s, &r, call->reason);
    buffer_deinit(&query);
    return err == -ENOENT ? -EIO : err;
}

/* --- Delete --- */

static int bulk_judge(void *arg, struct web_answer *a)
{
    (void)arg;
    struct slice result = xml_find(buffer_slice(&a->body), "DeleteResult");
    return slice_is_null(result) || !slice_is_null(xml_find(result, "Error")) ? -EIO : 0;
}

static int delete_in_bulk(struct s3 *s, struct store_call *call, int *status)
{
    struct buffer body = {0};
    buffer_printf(&body, "<Delete><Quiet>true</Quiet>");
    FOR_EACH (key, call->keys.items, call->keys.count)
        buffer_printf(&body, "<Object><Key>%s%s</Key></Object>", s->bucket.prefix, key->text);
    buffer_printf(&body, "</Delete>");
    struct store_part part = {.bytes = body.data, .size = (int64_t)body.size};
    struct s3_request r = {.method = "POST",
                           .query = "delete=",
                           .parts = &part,
                           .parts_count = 1,
                           .judge = bulk_judge};
    int err = s3_send(s, &r, call->reason);
    *status = r.status;
    buffer_deinit(&body);
    return err;
}

/* Single requests follow if the store refuses the bulk, or one of its keys. They tell the cause. */
static int delete_keys(struct s3 *s, struct store_call *call)
{
    int status = 0, err = 0;
    if (call->keys.count > 1 && !atomic_load(&s->deletes_singly)) {
        err = delete_in_bulk(s, call, &status);
        if (err == 0 || status == 0 || status == 429 || (status >= 500 && status != 501))
            return err;
    }
    FOR_EACH (key, call->keys.items, call->keys.count) {
        err = s3_send(s, &(struct s3_request){.method = "DELETE", .key = key->text}, call->reason);
        if (err != 0 && err != -ENOENT)
            return err;
    }
    if (status == 400 || status == 405 || status == 501)
        atomic_store(&s->deletes_singly, true);
    return 0;
}

/* --- The store --- */

static int run(struct pools *pools, enum pools_call kind, struct store_call *call)
{
    static int (*const CALLS[])(struct s3 *, struct store_call *) = {put, get, list, delete_keys};
    return CALLS[kind](CONTAINER_OF(pools, struct s3, pools), call);
}

static void s3_free(struct pools *pools)
{
    struct s3 *s = CONTAINER_OF(pools, struct s3, pools);
    credentials_free(s->credentials);
    web_free(s->web);
    pthread_cond_destroy(&s->room);
    mutex_deinit(&s->lock);
    free(s);
}

static int refuse(const char *reason)
{
    LOG_ERROR("cannot use the store", "reason=\"%s\"", reason);
    return -EINVAL;
}

static void find_region(struct s3 *s, const struct config *c)
{
    const char *const named[] = {config_text(c, CONFIG_STORE_REGION),
                                 profile_variable("AWS_REGION"),
                                 profile_variable("AWS_DEFAULT_REGION")};
    FOR_EACH (region, named, ARRAY_COUNT(named))
        if (*region != nullptr && s->region[0] == '\0')
            snprintf(s->region, sizeof(s->region), "%s", *region);
    if (s->region[0] == '\0' && !profile_get("region", s->region, sizeof(s->region)))
        snprintf(s->region, sizeof(s->region), "us-east-1");
}

static int read_address(struct s3 *s, const struct config *c)
{
    char named[ADDRESS_SIZE];
    const char *url = config_text(c, CONFIG_STORE_URL);
    const char *own = config_text(c, CONFIG_STORE_ENDPOINT);
    const char *endpoint =
        own != nullptr ? own : profile_endpoint("s3", "AWS_ENDPOINT_URL_S3", named, sizeof(named));
    /* config_refuse() would show the password. */
    if (strchr(url, '@') != nullptr || (endpoint != nullptr && strchr(endpoint, '@') != nullptr))
        return refuse("a URL must not have keys in it: set remote.storage.access.key.id and "
                      "remote.storage.secret.access.key");
    if (!address_of_bucket(url, &s->bucket))
        return config_refuse(c, CONFIG_STORE_URL,
                             "s3://BUCKET/PREFIX, of letters, digits and -_./");
    find_region(s, c);
    if (!address_is_region(s->region))
        return refuse("remote.storage.region or AWS_REGION is not a name such as eu-west-1");
    if (!address_set_host(&s->bucket, endpoint, s->region))
        return own != nullptr ? config_refuse(c, CONFIG_STORE_ENDPOINT, ENDPOINT_FORM)
                              : refuse("AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or the profile's "
                                       "endpoint_url must be " ENDPOINT_FORM);
    if (endpoint != nullptr && config_number(c, CONFIG_STORE_PATH_STYLE) == 0 &&
        !address_move_bucket_to_host(&s->bucket))
        return config_refuse(c, CONFIG_STORE_PATH_STYLE,
                             "true, because BUCKET.ENDPOINT is no host name");
    return 0;
}

static int read_encryption(struct s3 *s, const struct config *c)
{
    const char *kind = config_text(c, CONFIG_STORE_SSE),
               *key = config_text(c, CONFIG_STORE_SSE_KEY);
    bool kms =
        kind != nullptr && (strcmp(kind, "aws:kms") == 0 || strcmp(kind, "aws:kms:dsse") == 0);
    if (kind != nullptr && !kms && strcmp(kind, "AES256") != 0)
        return config_refuse(c, CONFIG_STORE_SSE, "AES256, aws:kms or aws:kms:dsse");
    if (key != nullptr && (!kms || strlen(key) > 256 || key[strspn(key, KEY_LETTERS ":")] != '\0'))
        return config_refuse(c, CONFIG_STORE_SSE_KEY,
                             "a key's id, alias or ARN, with remote.storage.sse=aws:kms");
    if (kind != nullptr)
        snprintf(s->sse, sizeof(s->sse), "x-amz-server-side-encryption:%s", kind);
    if (key != nullptr)
        snprintf(s->sse_key, sizeof(s->sse_key), "x-amz-server-side-encryption-aws-kms-key-id:%s",
                 key);
    return 0;
}

static void variables_warn(void)
{
    static const char *const IGNORED[][2] = {
        {"AWS_USE_FIPS_ENDPOINT", "remote.storage.endpoint"},
        {"AWS_USE_DUALSTACK_ENDPOINT", "remote.storage.endpoint"},
        {"AWS_CA_BUNDLE", "remote.storage.ca.location"}};
    FOR_EACH (it, IGNORED, ARRAY_COUNT(IGNORED)) {
        const char *value = profile_variable((*it)[0]);
        if (value != nullptr && strcasecmp(value, "false") != 0)
            LOG_WARN("a variable of AWS has no effect", "variable=%s instead=%s", (*it)[0],
                     (*it)[1]);
    }
}

static int read_settings(struct s3 *s, const struct config *c)
{
    const char *trusted = config_text(c, CONFIG_STORE_TRUSTED), *why;
    char reason[STORE_REASON_SIZE];
    variables_warn();
    int err = read_address(s, c);
    if (err != 0 || (err = read_encryption(s, c)) != 0)
        return err;
    if (trusted != nullptr && access(trusted, R_OK) != 0)
        return config_refuse(c, CONFIG_STORE_TRUSTED, "a PEM file that can be read");
    struct web_settings settings = {.trusted = trusted,
                                    .trust_advice = "see remote.storage.ca.location",
                                    .stopped = &s->pools.stopped,
                                    .keeps_connections = true};
    if ((s->web = web_new(&settings, &why)) == nullptr) {
        snprintf(reason, sizeof(reason), "%.150s; " WEB_INSTALL, why);
        return refuse(reason);
    }
    s->credentials = credentials_new(c, s->region, s->web, reason);
    return s->credentials != nullptr ? 0 : refuse(reason);
}

int s3_store_open(const struct config *c, struct store_host *out)
{
    struct s3 *s = mem_zalloc(sizeof(*s));
    s->pools.run = run;
    s->pools.free = s3_free;
    s->timeout_ms = config_number(c, CONFIG_STORE_TIMEOUT_MS);
    s->allowed = S3_TRANSFERS_MAX;
    mutex_init(&s->lock);
    pthread_cond_init(&s->room, nullptr);
    int err = read_settings(s, c);
    if (err != 0)
        s3_free(&s->pools);
    else
        pools_start(&s->pools, out);
    return err;
}

void s3_store_be_patient(struct store_host *host,
                         void (*waits)(const char *reason, int64_t left_ms))
{
    CONTAINER_OF(host->store.arg, struct s3, pools)->waits = waits;
}
