/* See remote.h. */
#include "broker/features/schema_client/remote.h"

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/core/net/tls_pack.h"
#include "broker/core/net/web.h"
#include "proto/text/names.h"
#include "proto/text/text_file.h"

#define PREFIX "schema.registry."
constexpr int PAUSE_MS = 250;

/* These may also stand without the prefix. */
static const char LOGIN_KEYS[] = "basic.auth.credentials.source,basic.auth.user.info,"
                                 "bearer.auth.credentials.source,bearer.auth.token";
static const char OTHER_KEYS[] =
    "url,ssl.truststore.location,ssl.truststore.password,ssl.truststore.certificates,"
    "ssl.keystore.location,ssl.keystore.password,ssl.key.location,ssl.key.password";

struct place {
    const char *url, *shown; /* the second has no password */
};

struct sr_remote {
    struct arena arena; /* has all texts */
    struct sr_remote_options options;
    VEC(struct place) places;
    _Atomic size_t current; /* the place that answered last */
    bool has_tls;
    const char *bearer;          /* a header, or NULL */
    int trusted_fd, identity_fd; /* PEM in memory, or -1 */
    struct web *web;
};

/* --- Settings --- */

static const char *without_prefix(const char *key)
{
    return strncmp(key, PREFIX, strlen(PREFIX)) == 0 ? setting_name(key + strlen(PREFIX)) : "";
}

bool sr_setting_is_known(const char *key)
{
    struct slice name = slice_from_text(without_prefix(key));
    return names_have(SLICE(LOGIN_KEYS), name.size > 0 ? name : slice_from_text(key)) ||
           names_have(SLICE(OTHER_KEYS), name);
}

static const char *prefixed(const struct settings *s, const char *name)
{
    FOR_EACH (it, s->all.list.items, s->all.list.count)
        if (strcmp(without_prefix(it->key), name) == 0 && it->value[0] != '\0')
            return it->value;
    return nullptr;
}

static const char *either(const struct settings *s, const char *name)
{
    return prefixed(s, name) != nullptr ? prefixed(s, name) : setting(s, name);
}

static bool is_one_of(const char *value, const char *words)
{
    return names_find_word(words, slice_from_text(value)) >= 0;
}

bool sr_settings_inherit_login(const struct settings *s)
{
    return is_one_of(either(s, "basic.auth.credentials.source"), "SASL_INHERIT");
}

#define KEEP(r, ...) ((const char *)arena_printf(&(r)->arena, __VA_ARGS__).data)

static const char *places_read(struct sr_remote *r, const struct settings *s)
{
    for (struct slice rest = slice_from_text(setting(s, SR_URL)), url; names_next(&rest, &url);) {
        while (url.size > 0 && url.data[url.size - 1] == '/')
            url.size--;
        const char *text = KEEP(r, SLICE_FMT, SLICE_ARG(url)), *at = strrchr(text, '@');
        bool secure = strncasecmp(text, "https://", 8) == 0;
        if (!secure && strncasecmp(text, "http://", 7) != 0)
            return "the registry's address must begin with http:// or https://";
        struct place place = {text,
                              at != nullptr ? KEEP(r, "%.*s%s", 7 + secure, text, at + 1) : text};
        vec_push(&r->places, place);
        r->has_tls = r->has_tls || secure;
    }
    return r->places.count == 0 ? SR_URL " has no address" : nullptr;
}

static const char *login_read(struct sr_remote *r, const struct settings *s)
{
    const char *basic = either(s, "basic.auth.credentials.source");
    const char *bearer = either(s, "bearer.auth.credentials.source");
    const char *info = either(s, "basic.auth.user.info"), *token = either(s, "bearer.auth.token");
    const char *user = r->options.user, *password = r->options.password;
    if (basic != nullptr && !is_one_of(basic, "URL,USER_INFO,SASL_INHERIT"))
        return "basic.auth.credentials.source must be URL, USER_INFO or SASL_INHERIT";
    if (bearer != nullptr && !is_one_of(bearer, "STATIC_TOKEN"))
        return "bearer.auth.credentials.source must be STATIC_TOKEN, with bearer.auth.token";
    if (token != nullptr && strpbrk(token, "\r\n") != nullptr)
        return "bearer.auth.token must be one line";
    if (info != nullptr && !is_one_of(basic, "URL,SASL_INHERIT")) {
        if (strchr(info, ':') == nullptr)
            return "basic.auth.user.info must have the form USER:PASSWORD";
        user = KEEP(r, "%.*s", (int)strcspn(info, ":"), info);
        password = strchr(info, ':') + 1;
    }
    r->bearer = token != nullptr ? KEEP(r, "Authorization: Bearer %s", token) : nullptr;
    r->options.user = user != nullptr && token == nullptr ? KEEP(r, "%s", user) : nullptr;
    r->options.password = KEEP(r, "%s", password != nullptr ? password : "");
    return nullptr;
}

static const char *trusted_read(struct sr_remote *r, const struct settings *s)
{
    bool own = !r->options.inherits_tls || prefixed(s, "ssl.truststore.location") != nullptr;
    const char *(*find)(const struct settings *, const char *) = own ? prefixed : either;
    const char *path = find(s, "ssl.truststore.location");
    const char *text = find(s, "ssl.truststore.certificates");
    const char *error =
        tls_pack_authorities(text, path, find(s, "ssl.truststore.password"), &r->trusted_fd);
    return error == nullptr ? nullptr
                            : KEEP(r, "cannot read %s: %s",
                                   text != nullptr ? "the registry's certificates" : path, error);
}

static const char *identity_read(struct sr_remote *r, const struct settings *s)
{
    bool own = !r->options.inherits_tls || prefixed(s, "ssl.keystore.location") != nullptr;
    const char *(*find)(const struct settings *, const char *) = own ? prefixed : setting;
    const char *path = find(s, "ssl.keystore.location"), *key_path = find(s, "ssl.key.location");
    const char *password = find(s, "ssl.key.password"), *error;
    struct buffer chain = {0}, key = {0};
    struct tls_pack pack = {0};
    if (path == nullptr)
        return nullptr;
    if (key_path == nullptr)
        error = tls_pack_from_file(&pack, path, find(s, "ssl.keystore.password"), password);
    else if ((error = text_file_read(key_path, &key)) != nullptr)
        path = key_path;
    else if ((error = text_file_read(path, &chain)) == nullptr)
        error = tls_pack_from_text(&pack, (char *)chain.data, (char *)key.data, password);
    if (error == nullptr)
        error = pack.key != nullptr ? tls_pack_to_memory(&pack, &r->identity_fd) : "it has no key";
    tls_pack_deinit(&pack);
    buffer_deinit(&chain);
    text_wipe(&key);
    return error != nullptr ? KEEP(r, "cannot read %s: %s", path, error) : nullptr;
}

static const char *web_open(struct sr_remote *r)
{
    const char *why;
    struct web_settings settings = {
        .trusted = r->trusted_fd >= 0 ? KEEP(r, "/proc/self/fd/%d", r->trusted_fd) : nullptr,
        .identity = r->identity_fd >= 0 ? KEEP(r, "/proc/self/fd/%d", r->identity_fd) : nullptr,
        .trust_advice = "a private CA belongs in " PREFIX "ssl.truststore.location",
        .stopped = r->options.stopped,
        .keeps_connections = true};
    r->web = web_new(&settings, &why);
    return r->web == nullptr ? KEEP(r, "libcurl cannot be loaded: %s; " WEB_INSTALL, why) : nullptr;
}

struct sr_remote *sr_remote_new(const struct settings *s, struct sr_remote_options options,
                                struct buffer *why)
{
    struct sr_remote *r = mem_zalloc(sizeof(*r));
    arena_init(&r->arena, 0);
    r->options = options;
    r->trusted_fd = r->identity_fd = -1;
    const char *error = places_read(r, s);
    if (error == nullptr)
        error = login_read(r, s);
    if (error == nullptr && r->has_tls && (error = trusted_read(r, s)) == nullptr)
        error = identity_read(r, s);
    if (error == nullptr && (error = web_open(r)) == nullptr)
        return r;
    buffer_printf(why, "%s", error);
    sr_remote_free(r);
    return nullptr;
}

void sr_remote_free(struct sr_remote *r)
{
    if (r == nullptr)
        return;
    web_free(r->web);
    if (r->trusted_fd >= 0)
        close(r->trusted_fd);
    if (r->identity_fd >= 0)
        close(r->identity_fd);
    vec_deinit(&r->places);
    arena_deinit(&r->arena);
    free(r);
}

/* --- Requests --- */

static struct web_answer ask_at(struct sr_remote *r, const struct place *place,
                                const struct sr_request *request)
{
    struct buffer url = {0};
    buffer_printf(&url, "%s%s%c", place->url, request->path, '\0');
    struct web_request web = {
        .method = request->method,
        .url = (const char *)url.data,
        .headers = {"Accept: application/vnd.schemaregistry.v1+json, application/json",
                    "Content-Type: application/vnd.schemaregistry.v1+json", "Expect:", r->bearer},
        .user = r->options.user,
        .password = r->options.password,
        .form = request->body,
        .timeout_ms = r->options.timeout_ms};
    struct web_answer a = web_ask(r->web, &web);
    buffer_deinit(&url);
    if (a.status == 0) {
        buffer_clear(&a.body);
        buffer_printf(&a.body, "The registry at %s does not answer: %s", place->shown, a.failure);
    }
    return a;
}

static int ask(void *arg, const struct sr_request *request, struct buffer *answer)
{
    struct sr_remote *r = arg;
    size_t count = r->places.count, at = r->current;
    for (size_t tries = 1;; tries++) {
        struct web_answer a = ask_at(r, &r->places.items[at], request);
        buffer_deinit(answer);
        *answer = a.body;
        if (!sr_is_passing(a.status) || a.too_large || a.local_err != 0)
            return a.status;
        r->current = at = (at + 1) % count;
        int rounds = (int)(tries / count);
        if (tries % count != 0)
            continue;
        if (a.lasting || rounds > r->options.retries)
            return a.status;
        poll(nullptr, 0, PAUSE_MS * rounds);
    }
}

struct sr_client sr_remote_client(struct sr_remote *r)
{
    return (struct sr_client){.ask = ask, .arg = r};
}
