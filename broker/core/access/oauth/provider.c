/* A client of OpenID Connect. */
#include "broker/core/access/oauth/provider.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/access/oauth/form.h"
#include "proto/base/base64.h"
#include "proto/base/clock.h"
#include "proto/base/json.h"
#include "proto/base/rng.h"
#include "proto/base/thread.h"

#define DESCRIPTION_PATH "/.well-known/openid-configuration"
constexpr int DESCRIPTION_MS = 3600000; /* then it is read again */
constexpr int HASH_TEXT_SIZE = 44;      /* SHA-256 in base64 without padding, and a NUL */
constexpr int SHOWN_MAX = 200;          /* of a text from the provider */

enum endpoint { FOR_BROWSERS, FOR_TOKENS, ENDPOINTS };

struct provider {
    struct provider_settings settings;
    uint8_t key[32]; /* random */
    struct mutex lock;
    char *endpoints[ENDPOINTS]; /* guarded by lock; owned; NULL: not known yet */
    int64_t described_ms;       /* guarded by lock */
};

struct provider *provider_new(const struct provider_settings *settings)
{
    struct provider *p = mem_zalloc(sizeof(*p));
    p->settings = *settings;
    rng_system_bytes(p->key, sizeof(p->key));
    mutex_init(&p->lock);
    return p;
}

void provider_free(struct provider *p)
{
    if (p == nullptr)
        return;
    for (int i = 0; i < ENDPOINTS; i++)
        free(p->endpoints[i]);
    mutex_deinit(&p->lock);
    free(p);
}

/* The provider's texts may repeat a stranger's, so they are made safe for the log. */
PRINTF(2, 3) static bool fail(struct provider_login *l, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(l->error, sizeof(l->error), fmt, args);
    va_end(args);
    for (char *c = l->error; *c != '\0'; c++)
        if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\')
            *c = '?';
    return false;
}

/* --- Texts --- */

static void hash_text(const uint8_t hash[SHA256_DIGEST_LENGTH], char out[HASH_TEXT_SIZE])
{
    struct buffer text = {0};
    base64_append(&text, slice_of(hash, SHA256_DIGEST_LENGTH));
    for (int i = 0; i < HASH_TEXT_SIZE - 1; i++)
        out[i] = (char)(text.data[i] == '+' ? '-' : text.data[i] == '/' ? '_' : text.data[i]);
    out[HASH_TEXT_SIZE - 1] = '\0';
    buffer_deinit(&text);
}

/* Makes a value that only this process knows for the ticket. */
static struct slice derive(const struct provider *p, const struct provider_login *l,
                           const char *purpose, char out[HASH_TEXT_SIZE])
{
    char text[PROVIDER_TICKET_SIZE + 16];
    uint8_t hash[SHA256_DIGEST_LENGTH];
    snprintf(text, sizeof(text), "%s %s", purpose, l->ticket);
    CHECK(HMAC(EVP_sha256(), p->key, sizeof(p->key), (const uint8_t *)text, strlen(text), hash,
               nullptr) != nullptr);
    hash_text(hash, out);
    return slice_from_text(out);
}

/* --- The provider's description --- */

/* A browser opens it, and the client's secret goes there. */
static bool is_address(const char *issuer, struct slice url)
{
    bool plain = strncmp(issuer, "http://", 7) == 0;
    return url.size > 8 && memchr(url.data, '\0', url.size) == nullptr &&
           (memcmp(url.data, "https://", 8) == 0 || (plain && memcmp(url.data, "http://", 7) == 0));
}

static bool description_take(struct provider *p, struct provider_login *l, const struct json *map)
{
    const char *issuer = p->settings.rules->issuer;
    struct slice found[ENDPOINTS] = {[FOR_BROWSERS] =
                                         form_answer_text(map, "authorization_endpoint"),
                                     [FOR_TOKENS] = form_answer_text(map, "token_endpoint")};
    if (!slice_equals_text(form_answer_text(map, "issuer"), issuer))
        return fail(l, "the provider's description is for another issuer");
    if (!is_address(issuer, found[FOR_BROWSERS]) || !is_address(issuer, found[FOR_TOKENS]))
        return fail(l, "the provider's description lacks an endpoint with https");
    mutex_lock(&p->lock);
    for (int i = 0; i < ENDPOINTS; i++) {
        free(p->endpoints[i]);
        p->endpoints[i] = slice_to_text(found[i]);
    }
    p->described_ms = clock_monotonic_ms();
    mutex_unlock(&p->lock);
    return true;
}

static bool describe(struct provider *p, struct provider_login *l)
{
    const char *issuer = p->settings.rules->issuer;
    char error[HTTPS_ERROR_MAX];
    struct buffer body = {0};
    struct arena arena;
    arena_init(&arena, 0);
    int size = (int)strlen(issuer) - (issuer[strlen(issuer) - 1] == '/');
    struct https_request request = {
        .url = (const char *)arena_printf(&arena, "%.*s" DESCRIPTION_PATH, size, issuer).data};
    bool good = https_ask(p->settings.https, &request, &body, error)
                    ? description_take(p, l, json_read(&arena, buffer_slice(&body)))
                    : fail(l, "%s cannot be read: %s", request.url, error);
    arena_deinit(&arena);
    buffer_deinit(&body);
    l->unreached = !good;
    return good;
}

/* Returns a copy, which the caller frees, or NULL. */
static char *endpoint_find(struct provider *p, struct provider_login *l, enum endpoint which)
{
    mutex_lock(&p->lock);
    bool known =
        p->endpoints[which] != nullptr && clock_monotonic_ms() - p->described_ms < DESCRIPTION_MS;
    mutex_unlock(&p->lock);
    if (!known && !describe(p, l))
        return nullptr;
    mutex_lock(&p->lock);
    char *url = mem_strdup(p->endpoints[which]);
    mutex_unlock(&p->lock);
    return url;
}

/* --- A login --- */

bool provider_begin(struct provider *p, struct provider_login *l, struct buffer *url)
{
    char *endpoint = endpoint_find(p, l, FOR_BROWSERS), text[HASH_TEXT_SIZE], id[UUID_TEXT_SIZE];
    uint8_t challenge[SHA256_DIGEST_LENGTH];
    struct uuid chance;
    if (endpoint == nullptr)
        return false;
    rng_system_bytes(&chance, sizeof(chance));
    uuid_to_text(chance, id);
    snprintf(l->ticket, sizeof(l->ticket), "%lld.%s", (long long)clock_wall_ms() / 1000, id);
    buffer_printf(url, "%s%cresponse_type=code&code_challenge_method=S256", endpoint,
                  strchr(endpoint, '?') != nullptr ? '&' : '?');
    free(endpoint);
    form_add(url, "client_id", slice_from_text(p->settings.client));
    form_add(url, "scope", slice_from_text(p->settings.scope));
    if (p->settings.audience != nullptr && *p->settings.audience != '\0')
        form_add(url, "audience", slice_from_text(p->settings.audience));
    form_add(url, "redirect_uri", l->redirect);
    form_add(url, "state", derive(p, l, "state", text));
    form_add(url, "nonce", derive(p, l, "nonce", text));
    struct slice verifier = derive(p, l, "verifier", text);
    hash_text(SHA256(verifier.data, verifier.size, challenge), text);
    form_add(url, "code_challenge", slice_from_text(text));
    return true;
}

static bool tokens_ask(struct provider *p, struct provider_login *l, struct https_request *request)
{
    char error[HTTPS_ERROR_MAX];
    struct buffer body = {0};
    struct arena arena;
    arena_init(&arena, 0);
    bool good = https_ask(p->settings.https, request, &body, error);
    const struct json *map = json_read(&arena, buffer_slice(&body));
    struct slice refusal = form_answer_text(map, "error"),
                 why = form_answer_text(map, "error_description");
    refusal.size = MIN(refusal.size, SHOWN_MAX);
    why.size = MIN(why.size, SHOWN_MAX);
    buffer_append_slice(&l->id_token, form_answer_text(map, "id_token"));
    buffer_append_slice(&l->access_token, form_answer_text(map, "access_token"));
    l->unreached = !good && refusal.size == 0;
    if (l->unreached)
        fail(l, "the provider gives no tokens: %s", error);
    else if (!good)
        fail(l, "the provider refuses the code: " SLICE_FMT " " SLICE_FMT, SLICE_ARG(refusal),
             SLICE_ARG(why));
    else if (l->id_token.size == 0 || l->access_token.size == 0)
        good = fail(l, "the provider's answer lacks a token; http.oidc.scope must have openid");
    arena_deinit(&arena);
    buffer_deinit(&body);
    return good;
}

bool provider_redeem(struct provider *p, struct provider_login *l, struct slice state,
                     struct slice code)
{
    const struct provider_settings *s = &p->settings;
    char text[HASH_TEXT_SIZE];
    struct slice ours = derive(p, l, "state", text);
    if (state.size != ours.size || CRYPTO_memcmp(state.data, ours.data, ours.size) != 0)
        return fail(l, "this browser did not begin this login on this node");
    if (clock_wall_ms() / 1000 - strtoll(l->ticket, nullptr, 10) > PROVIDER_TICKET_S)
        return fail(l, "the login took too long");
    char *endpoint = endpoint_find(p, l, FOR_TOKENS);
    if (endpoint == nullptr)
        return false;
    struct buffer all = {0}; /* the form, the user and the password, each with a NUL */
    buffer_printf(&all, "grant_type=authorization_code");
    form_add(&all, "code", code);
    form_add(&all, "redirect_uri", l->redirect);
    form_add(&all, "code_verifier", derive(p, l, "verifier", text));
    if (s->secret == nullptr)
        form_add(&all, "client_id", slice_from_text(s->client));
    buffer_append(&all, "", 1);
    size_t user = all.size;
    form_escape(&all, slice_from_text(s->client));
    buffer_append(&all, "", 1);
    size_t password = all.size;
    form_escape(&all, slice_from_text(s->secret));
    buffer_append(&all, "", 1);
    const char *texts = (const char *)all.data;
    struct https_request request = {endpoint, texts, s->secret != nullptr ? texts + user : nullptr,
                                    texts + password};
    bool good = tokens_ask(p, l, &request);
    buffer_deinit(&all);
    free(endpoint);
    return good;
}

bool provider_confirm(struct provider *p, struct provider_login *l)
{
    char nonce[HASH_TEXT_SIZE];
    struct buffer user = {0};
    struct token_result found;
    derive(p, l, "nonce", nonce);
    struct token_rules rules = {.issuer = p->settings.rules->issuer,
                                .audience = p->settings.client,
                                .user = "sub",
                                .skew_s = p->settings.rules->skew_s,
                                .nonce = nonce};
    enum token_checked checked =
        token_source_check(p->settings.keys, &rules, buffer_slice(&l->id_token), &user, &found);
    buffer_deinit(&user);
    if (checked != TOKEN_CHECKED)
        return fail(l, "the key of the ID token is not there yet");
    return found.wrong == nullptr || fail(l, "the ID token is refused: %s", found.wrong);
}
