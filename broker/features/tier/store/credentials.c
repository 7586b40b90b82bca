/* Finds keys, and renews them. */
#include "broker/features/tier/store/credentials.h"

#include <ctype.h>
#include <stdatomic.h>
#include <stdio.h>
#include <strings.h>
#include <time.h>

#include "broker/features/tier/store/addresses.h"
#include "broker/features/tier/store/profile.h"
#include "broker/features/tier/store/xml.h"
#include "proto/base/clock.h"
#include "proto/base/json.h"
#include "proto/base/logging.h"
#include "proto/base/thread.h"
#include "proto/text/text_file.h"

constexpr int EARLY_MS = 15 * 60000; /* keys are renewed this long before they expire */
constexpr int REREAD_MS = 5 * 60000; /* keys that name no end */
constexpr int AGAIN_MS = 1000;       /* at least, between two questions to a source */
constexpr int TIMEOUT_MS = 5000;

#define COPY(to, text) snprintf(to, sizeof(to), SLICE_FMT, SLICE_ARG(text))

struct credentials {
    const char *source;
    /* Returns false with `failure`. NULL: the keys never change. */
    bool (*fetch)(struct credentials *k, struct aws_keys *out);
    char url[ADDRESS_SIZE];
    struct web *web;
    atomic_bool is_busy;

    struct mutex asking; /* held during fetch(), and taken before `lock` */
    char failure[160];   /* guarded by asking */
    int64_t asked_ms;    /* guarded by asking */
    struct mutex lock;
    struct aws_keys keys; /* guarded by lock; id is "" before the first ones */
    int64_t renew_ms;     /* guarded by lock */
};

/* They become parts of headers. */
static bool is_word(const char *text, size_t size)
{
    FOR_EACH (c, text, strlen(text))
        if (*c <= ' ' || *c > '~')
            return false;
    return strlen(text) + 1 < size;
}

static bool keys_check(struct credentials *k, const struct aws_keys *keys)
{
    if (keys->id[0] == '\0' || keys->secret[0] == '\0')
        snprintf(k->failure, sizeof(k->failure), "the key id or the secret key is missing");
    else if (!is_word(keys->id, sizeof(keys->id)) || !is_word(keys->token, sizeof(keys->token)) ||
             strlen(keys->secret) + 1 >= sizeof(keys->secret))
        snprintf(k->failure, sizeof(k->failure), "a key is too long, or has a blank in it");
    else
        return true;
    return false;
}

/* --- The sources --- */

static int64_t time_of(const char *text)
{
    struct tm tm = {0};
    return strptime(text, "%Y-%m-%dT%H:%M:%S", &tm) != nullptr ? (int64_t)timegm(&tm) * 1000 : 0;
}

/* Replaces `body` by the answer's, with a NUL behind it. */
static bool ask(struct credentials *k, struct web_request request, struct buffer *body)
{
    char code[64];
    request.silence_ms = request.timeout_ms = TIMEOUT_MS;
    struct web_answer a = web_ask(k->web, &request);
    xml_text(buffer_slice(&a.body), "Code", code, sizeof(code));
    atomic_store(&k->is_busy,
                 a.status >= 500 || a.status == 429 || strstr(code, "Throttl") != nullptr);
    if (a.status == 0)
        snprintf(k->failure, sizeof(k->failure), "%.159s", a.failure);
    else if (a.status != 200)
        snprintf(k->failure, sizeof(k->failure), "the service answered %d %s", a.status, code);
    buffer_deinit(body);
    *body = a.body;
    *buffer_reserve(body, 1) = '\0';
    return a.status == 200;
}

static bool token_read(struct credentials *k, const char *path, struct buffer *out)
{
    const char *error = text_file_read(path, out);
    if (error != nullptr)
        snprintf(k->failure, sizeof(k->failure), "%.100s: %s", path, error);
    while (out->size > 0 && isspace(out->data[out->size - 1]))
        out->data[--out->size] = '\0';
    return error == nullptr;
}

static bool from_web_identity(struct credentials *k, struct aws_keys *out)
{
    struct buffer token = {0}, form = {0}, body = {0};
    const char *session = profile_variable("AWS_ROLE_SESSION_NAME");
    char end[40];
    bool good = token_read(k, profile_variable("AWS_WEB_IDENTITY_TOKEN_FILE"), &token);
    buffer_printf(&form, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=");
    sigv4_encode(&form, slice_from_text(profile_variable("AWS_ROLE_ARN")));
    buffer_printf(&form, "&RoleSessionName=");
    sigv4_encode(&form, slice_from_text(session != nullptr ? session : "millrace"));
    buffer_printf(&form, "&WebIdentityToken=");
    sigv4_encode(&form, buffer_slice(&token));
    struct web_request request = {.method = "POST", .url = k->url, .form = buffer_slice(&form)};
    good = good && ask(k, request, &body);
    struct slice found = xml_find(buffer_slice(&body), "Credentials");
    xml_text(found, "AccessKeyId", out->id, sizeof(out->id));
    xml_text(found, "SecretAccessKey", out->secret, sizeof(out->secret));
    xml_text(found, "SessionToken", out->token, sizeof(out->token));
    xml_text(found, "Expiration", end, sizeof(end));
    out->expires_ms = time_of(end);
    buffer_deinit(&token);
    buffer_deinit(&form);
    buffer_deinit(&body);
    return good;
}

static bool from_profile(struct credentials *k, struct aws_keys *out)
{
    (void)k;
    profile_get("aws_access_key_id", out->id, sizeof(out->id));
    profile_get("aws_secret_access_key", out->secret, sizeof(out->secret));
    profile_get("aws_session_token", out->token, sizeof(out->token));
    return true;
}

static struct slice field(const struct json *map, const char *key)
{
    const struct json *value =
        map != nullptr && map->kind == JSON_MAP ? json_get(map, key) : nullptr;
    return value != nullptr && value->kind == JSON_STRING ? value->text : SLICE_NULL;
}

/* The services of containers and instances answer alike. */
static bool ask_for_keys(struct credentials *k, struct web_request request, struct aws_keys *out)
{
    struct buffer body = {0};
    struct arena arena;
    char end[40];
    arena_init(&arena, 1 << 20);
    bool good = ask(k, request, &body);
    const struct json *map = json_read(&arena, buffer_slice(&body));
    COPY(out->id, field(map, "AccessKeyId"));
    COPY(out->secret, field(map, "SecretAccessKey"));
    COPY(out->token, field(map, "Token"));
    COPY(end, field(map, "Expiration"));
    out->expires_ms = time_of(end);
    arena_deinit(&arena);
    buffer_deinit(&body);
    return good;
}

static const char *header_of(struct buffer *header, const char *name, struct slice value)
{
    buffer_printf(header, "%s: " SLICE_FMT, name, SLICE_ARG(value));
    buffer_append(header, "", 1);
    header->data[strcspn((char *)header->data, "\r\n")] = '\0';
    return (const char *)header->data;
}

static bool from_container(struct credentials *k, struct aws_keys *out)
{
    struct buffer token = {0}, header = {0};
    const char *path = profile_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    const char *text = profile_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
    struct web_request request = {.method = "GET", .url = k->url};
    bool good = path == nullptr || token_read(k, path, &token);
    if (path != nullptr || text != nullptr)
        request.headers[0] =
            header_of(&header, "authorization",
                      path != nullptr ? buffer_slice(&token) : slice_from_text(text));
    good = good && ask_for_keys(k, request, out);
    buffer_deinit(&token);
    buffer_deinit(&header);
    return good;
}

static bool from_instance(struct credentials *k, struct aws_keys *out)
{
    struct buffer body = {0}, header = {0};
    char url[ADDRESS_SIZE + 256];
    struct web_request request = {
        .method = "PUT", .url = url, .headers = {"x-aws-ec2-metadata-token-ttl-seconds: 60"}};
    snprintf(url, sizeof(url), "%s/api/token", k->url);
    bool good = ask(k, request, &body);
    request.method = "GET";
    request.headers[0] = header_of(&header, "x-aws-ec2-metadata-token", buffer_slice(&body));
    size_t size =
        (size_t)snprintf(url, sizeof(url), "%s/meta-data/iam/security-credentials/", k->url);
    good = good && ask(k, request, &body);
    const char *role = (const char *)body.data;
    snprintf(url + size, sizeof(url) - size, "%.*s", (int)strcspn(role, "\r\n"), role);
    good = good && ask_for_keys(k, request, out);
    buffer_deinit(&body);
    buffer_deinit(&header);
    return good;
}

/* --- Choosing one. These return NULL, or what is wrong. --- */

static const char *choose_fixed(struct credentials *k, const char *source,
                                const char *const keys[3])
{
    k->source = source;
    COPY(k->keys.id, slice_from_text(keys[0]));
    COPY(k->keys.secret, slice_from_text(keys[1]));
    COPY(k->keys.token, slice_from_text(keys[2]));
    return keys_check(k, &k->keys) ? nullptr : k->failure;
}

static bool profile_has(const char *key)
{
    char value[2];
    return profile_get(key, value, sizeof(value));
}

static const char *choose_profile(struct credentials *k)
{
    k->source = "the AWS profile";
    k->fetch = from_profile;
    return profile_has("aws_access_key_id") && !profile_has("role_arn")
               ? nullptr
               : "it must have aws_access_key_id; role_arn, sso_* and credential_process are not "
                 "supported";
}

static const char *choose_role(struct credentials *k, const struct config *c)
{
    const char *relative = profile_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const char *full = profile_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
    const char *off = profile_variable("AWS_EC2_METADATA_DISABLED");
    if (relative != nullptr || full != nullptr) {
        k->source = "the container's role";
        k->fetch = from_container;
        return address_of_container(relative, full, k->url)
                   ? nullptr
                   : "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, or name this machine";
    }
    k->source = "any source";
    if (config_number(c, CONFIG_STORE_INSTANCE_ROLE) == 0)
        return "set remote.storage.access.key.id and remote.storage.secret.access.key, or AWS's "
               "variables, or remote.storage.instance.role=true";
    k->source = "the instance's role";
    k->fetch = from_instance;
    address_of_instance(profile_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"),
                        profile_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"), k->url);
    return off != nullptr && strcasecmp(off, "true") == 0 ? "AWS_EC2_METADATA_DISABLED is true"
                                                          : nullptr;
}

static const char *setting(const struct config *c, enum config_key key)
{
    const char *text = config_text(c, key);
    return text != nullptr && *text != '\0' ? text : nullptr;
}

static const char *choose(struct credentials *k, const struct config *c, const char *region)
{
    const char *const own[3] = {setting(c, CONFIG_STORE_KEY_ID), setting(c, CONFIG_STORE_SECRET)};
    const char *const given[3] = {profile_variable("AWS_ACCESS_KEY_ID"),
                                  profile_variable("AWS_SECRET_ACCESS_KEY"),
                                  profile_variable("AWS_SESSION_TOKEN")};
    if (own[0] != nullptr || own[1] != nullptr)
        return choose_fixed(k, "the node's settings", own);
    if (given[0] != nullptr || given[1] != nullptr)
        return choose_fixed(k, "the environment", given);
    if (profile_variable("AWS_WEB_IDENTITY_TOKEN_FILE") != nullptr) {
        k->source = "the web identity";
        k->fetch = from_web_identity;
        char named[ADDRESS_SIZE];
        address_of_sts(profile_endpoint("sts", "AWS_ENDPOINT_URL_STS", named, sizeof(named)),
                       region, k->url);
        return profile_variable("AWS_ROLE_ARN") != nullptr ? nullptr : "AWS_ROLE_ARN is not set";
    }
    if (profile_variable("AWS_PROFILE") != nullptr || profile_has("aws_access_key_id"))
        return choose_profile(k);
    return choose_role(k, c);
}

struct credentials *credentials_new(const struct config *c, const char *region, struct web *web,
                                    char reason[STORE_REASON_SIZE])
{
    struct credentials *k = mem_zalloc(sizeof(*k));
    k->web = web;
    k->asked_ms = -AGAIN_MS;
    mutex_init(&k->asking);
    mutex_init(&k->lock);
    const char *wrong = choose(k, c, region);
    if (wrong == nullptr)
        return k;
    snprintf(reason, STORE_REASON_SIZE, "no keys from %s: %s", k->source, wrong);
    credentials_free(k);
    return nullptr;
}

void credentials_free(struct credentials *k)
{
    if (k == nullptr)
        return;
    mutex_deinit(&k->asking);
    mutex_deinit(&k->lock);
    explicit_bzero(&k->keys, sizeof(k->keys));
    free(k);
}

const char *credentials_source(const struct credentials *k)
{
    return k->source;
}

bool credentials_source_is_busy(const struct credentials *k)
{
    return atomic_load(&k->is_busy);
}

/* --- Renewing --- */

static void renew(struct credentials *k, int64_t wall_ms) HOLDS(k->asking)
{
    struct aws_keys keys = {0};
    if (clock_monotonic_ms() - k->asked_ms < AGAIN_MS)
        return;
    bool good = k->fetch(k, &keys) && keys_check(k, &keys);
    k->asked_ms = clock_monotonic_ms();
    mutex_lock(&k->lock);
    if (good)
        k->keys = keys;
    int64_t left_ms = k->keys.expires_ms > 0 ? k->keys.expires_ms - wall_ms : REREAD_MS + EARLY_MS;
    /* In the last minutes it asks again and again, each time after a quarter of the rest. */
    k->renew_ms = k->asked_ms + MAX(left_ms - EARLY_MS, MIN(left_ms, (int64_t)EARLY_MS) / 4);
    if (!good && k->keys.id[0] != '\0' && left_ms > 0)
        LOG_WARN("could not renew the store's keys", "source=\"%s\" reason=\"%s\"", k->source,
                 k->failure);
    mutex_unlock(&k->lock);
}

/* Returns whether there are keys. */
static bool current(struct credentials *k, int64_t wall_ms, struct aws_keys *out, bool *due)
{
    mutex_lock(&k->lock);
    *out = k->keys;
    bool good = out->id[0] != '\0' && (out->expires_ms == 0 || out->expires_ms > wall_ms);
    *due = k->fetch != nullptr && (!good || clock_monotonic_ms() >= k->renew_ms);
    if (*due && good)
        k->renew_ms = clock_monotonic_ms() + TIMEOUT_MS; /* other threads go on with these keys */
    mutex_unlock(&k->lock);
    return good;
}

bool credentials_get(struct credentials *k, int64_t wall_ms, struct aws_keys *out,
                     char reason[STORE_REASON_SIZE])
{
    bool due, good = current(k, wall_ms, out, &due);
    if (!due)
        return good;
    mutex_lock(&k->asking);
    renew(k, wall_ms);
    current(k, wall_ms, out, &due);
    /* Keys that seem expired are still tried: this node's clock may be wrong. */
    good = out->id[0] != '\0';
    if (!good)
        snprintf(reason, STORE_REASON_SIZE, "no keys from %s: %s", k->source, k->failure);
    mutex_unlock(&k->asking);
    return good;
}

bool credentials_refused(struct credentials *k, int64_t wall_ms, const struct aws_keys *keys)
{
    if (k->fetch == nullptr)
        return false;
    mutex_lock(&k->asking);
    renew(k, wall_ms);
    mutex_lock(&k->lock);
    bool changed = strcmp(keys->id, k->keys.id) != 0 || strcmp(keys->secret, k->keys.secret) != 0 ||
                   strcmp(keys->token, k->keys.token) != 0;
    mutex_unlock(&k->lock);
    mutex_unlock(&k->asking);
    return changed;
}
