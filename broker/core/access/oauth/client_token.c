/* See client_token.h. */
#include "broker/core/access/oauth/client_token.h"

#include <errno.h>

#include "broker/core/access/oauth/form.h"
#include "broker/core/access/oauth/token_source.h"
#include "proto/base/clock.h"
#include "proto/base/thread.h"
#include "proto/text/names.h"
#include "proto/text/text_file.h"

#define OAUTH "sasl.oauthbearer."
#define URL   OAUTH "token.endpoint.url"
constexpr int SHOWN_MAX = 200; /* of a text from the provider */

struct client_token {
    const struct settings *settings;
    struct https *https; /* NULL: the token is in a file */
    struct mutex lock;
    /* guarded by lock */
    struct buffer token;
    int64_t renew_ms; /* by the wall clock, which goes on while a laptop sleeps */
};

static const char *flaw_of(const struct settings *s)
{
    const char *url = setting(s, URL);
    if (url != nullptr && strncmp(url, "file:/", 6) == 0)
        return nullptr;
    if (url == nullptr || !token_source_is_remote(url))
        return "OAUTHBEARER needs " URL
               ": https://HOST/PATH of the provider, or file:///PATH of a token";
    if (setting(s, OAUTH "assertion.file") != nullptr ||
        setting(s, OAUTH "assertion.private.key.file") != nullptr ||
        (setting(s, OAUTH "grant.type") != nullptr &&
         !setting_is(s, OAUTH "grant.type", "client_credentials")))
        return "assertions are not supported. Use a client's secret, or a token in a file";
    if (setting(s, OAUTH "client.id") == nullptr)
        return "the client's id is missing. Set " OAUTH
               "client.id, or clientId in sasl.jaas.config";
    if (setting(s, OAUTH "client.secret") == nullptr)
        return "the client's secret is missing. Set MILLRACE_PASSWORD, " OAUTH
               "client.secret, or clientSecret in sasl.jaas.config";
    return nullptr;
}

struct client_token *client_token_new(const struct settings *s, struct buffer *why)
{
    char error[HTTPS_ERROR_MAX];
    const char *flaw = flaw_of(s);
    struct https *https = nullptr;
    struct https_settings reach = {.proxy = setting(s, OAUTH "proxy.url"),
                                   .truststore = setting_is(s, "https.ca.location", "probe")
                                                     ? nullptr
                                                     : setting(s, "https.ca.location"),
                                   .truststore_password = setting(s, "https.ca.password"),
                                   .trusted = setting(s, "https.ca.pem")};
    if (flaw == nullptr && token_source_is_remote(setting(s, URL)) &&
        (https = https_new(&reach, error)) == nullptr)
        flaw = error;
    if (flaw != nullptr) {
        buffer_printf(why, "%s", flaw);
        return nullptr;
    }
    struct client_token *t = mem_zalloc(sizeof(*t));
    *t = (struct client_token){.settings = s, .https = https};
    mutex_init(&t->lock);
    return t;
}

/* Returns false if the text cannot be a token. */
static bool token_take(struct client_token *t, struct slice text)
{
    FOR_EACH (c, text.data, text.size)
        if (*c <= ' ' || *c > '~' || *c == '"')
            return false;
    buffer_clear(&t->token);
    buffer_append_slice(&t->token, text);
    return text.size > 0;
}

static int file_read(struct client_token *t, struct buffer *why)
{
    struct buffer text = {0};
    const char *url = setting(t->settings, URL);
    const char *error = text_file_read(url + strlen("file:"), &text);
    if (error == nullptr && !token_take(t, slice_trim(buffer_slice(&text))))
        error = "it must have one token and nothing else";
    text_wipe(&text);
    if (error != nullptr)
        buffer_printf(why, "cannot use %s: %s", url, error);
    return error != nullptr ? -EINVAL : 0;
}

/* RFC 6749 escapes the id and the secret. Kafka's clients do that only on request. */
static const char *credential(const struct settings *s, const char *key, struct buffer *escaped)
{
    if (!setting_is(s, OAUTH "header.urlencode", "true"))
        return setting(s, key);
    form_escape(escaped, slice_from_text(setting(s, key)));
    buffer_append(escaped, "", 1);
    return (const char *)escaped->data;
}

static bool provider_ask(const struct client_token *t, struct buffer *body,
                         char error[HTTPS_ERROR_MAX])
{
    const struct settings *s = t->settings;
    struct buffer form = {0}, id = {0}, secret = {0};
    buffer_printf(&form, "grant_type=client_credentials");
    if (setting(s, OAUTH "scope") != nullptr)
        form_add(&form, "scope", slice_from_text(setting(s, OAUTH "scope")));
    buffer_append(&form, "", 1);
    struct https_request request = {setting(s, URL), (const char *)form.data,
                                    credential(s, OAUTH "client.id", &id),
                                    credential(s, OAUTH "client.secret", &secret)};
    bool good = https_ask(t->https, &request, body, error);
    buffer_deinit(&form);
    buffer_deinit(&id);
    text_wipe(&secret);
    return good;
}

static void shown_append(struct buffer *why, struct slice text)
{
    buffer_printf(why, "%s", text.size > 0 ? ": " : "");
    FOR_EACH (c, text.data, MIN(text.size, SHOWN_MAX))
        buffer_printf(why, "%c", *c >= ' ' && *c <= '~' ? *c : '?');
}

/* A token is used for half of its life, so that a new connection does not end at once. */
static int fetch(struct client_token *t, struct buffer *why)
{
    char error[HTTPS_ERROR_MAX];
    struct buffer body = {0};
    struct arena arena;
    int64_t asked_ms = clock_wall_ms(), life_s;
    int err = 0;
    arena_init(&arena, 0);
    bool good = provider_ask(t, &body, error);
    const struct json *map = json_read(&arena, buffer_slice(&body));
    if (good && token_take(t, form_answer_text(map, "access_token"))) {
        const struct json *life = json_get(map, "expires_in");
        if (life != nullptr && slice_to_number(life->text, 0, INT32_MAX, &life_s))
            t->renew_ms = asked_ms + life_s * 1000 / 2;
    } else if (form_answer_text(map, "error").size > 0) {
        buffer_printf(why, "the identity provider refuses the client");
        shown_append(why, form_answer_text(map, "error"));
        shown_append(why, form_answer_text(map, "error_description"));
        err = -EACCES;
    } else {
        buffer_printf(why, "there is no token from " URL ": %s",
                      good ? "the answer has no access_token" : error);
        err = -EIO;
    }
    arena_deinit(&arena);
    text_wipe(&body);
    return err;
}

int client_token_message(struct client_token *t, struct buffer *out, struct buffer *why)
{
    struct slice rest = slice_from_text(setting(t->settings, OAUTH "extensions")), extension;
    int err = 0;
    mutex_lock(&t->lock);
    if (clock_wall_ms() >= t->renew_ms)
        err = t->https != nullptr ? fetch(t, why) : file_read(t, why);
    if (err == 0)
        buffer_printf(out, "n,,\1auth=Bearer " SLICE_FMT "\1", SLICE_ARG(buffer_slice(&t->token)));
    mutex_unlock(&t->lock);
    while (names_next(&rest, &extension))
        buffer_printf(out, SLICE_FMT "\1", SLICE_ARG(extension));
    buffer_append(out, "\1", 2);
    return err;
}

int64_t client_token_left_ms(struct client_token *t)
{
    mutex_lock(&t->lock);
    int64_t renew_ms = t->renew_ms;
    mutex_unlock(&t->lock);
    return renew_ms - clock_wall_ms();
}

void client_token_free(struct client_token *t)
{
    https_free(t->https);
    text_wipe(&t->token);
    mutex_deinit(&t->lock);
    free(t);
}
