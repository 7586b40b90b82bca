/* Compares digests, so that the time of a refusal tells nothing about the password. */
#include "broker/observe/metrics/gate.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <strings.h>

#include "broker/core/requests/login_failures.h"
#include "proto/base/base64.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"

#define SCHEME "Basic "
constexpr int UNAUTHORIZED = 401;

struct gate {
    bool has_password;                    /* without one, nobody gets in */
    uint8_t digest[SHA256_DIGEST_LENGTH]; /* of user:password */
    struct login_failures *failures;
};

static bool needs_login(const struct config *config, const struct listener_address *l)
{
    if (l->security_protocol == SECURITY_SSL)
        return strcasecmp(config_listener_text(config, l->name, CONFIG_SSL_CLIENT_AUTH),
                          "required") == 0;
    return l->security_protocol != SECURITY_PLAINTEXT;
}

/* A node that only votes cannot know what the brokers ask of their clients. */
static bool is_secured(const struct config *config)
{
    FOR_EACH (l, config->listeners, config->listeners_count)
        if (needs_login(config, l))
            return true;
    return config_text(config, CONFIG_AUTHORIZER) != nullptr ||
           (!config->is_broker && config->controller.security_protocol != SECURITY_PLAINTEXT);
}

struct gate *gate_new(const struct config *config)
{
    const char *password = config_text(config, CONFIG_METRICS_PASSWORD);
    struct buffer both = {0};
    if (password == nullptr && !is_secured(config))
        return nullptr;
    struct gate *g = mem_zalloc(sizeof(*g));
    g->failures = login_failures_new();
    g->has_password = password != nullptr;
    if (password == nullptr)
        return g;
    buffer_printf(&both, "%s:%s", config_text(config, CONFIG_METRICS_USER), password);
    SHA256(both.data, both.size, g->digest);
    buffer_deinit(&both);
    return g;
}

void gate_free(struct gate *g)
{
    if (g != nullptr)
        login_failures_free(g->failures);
    free(g);
}

static bool is_right(const struct gate *g, const char *given)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    struct buffer both = {0};
    bool right = g->has_password && strncasecmp(given, SCHEME, strlen(SCHEME)) == 0 &&
                 base64_decode(slice_from_text(given + strlen(SCHEME)), &both) &&
                 SHA256(both.data, both.size, digest) != nullptr &&
                 CRYPTO_memcmp(digest, g->digest, sizeof(digest)) == 0;
    buffer_deinit(&both);
    return right;
}

static void failure_log(struct gate *g, const struct answer *a)
{
    char *address;
    uint16_t port;
    evhttp_connection_get_peer(evhttp_request_get_connection(answer_request(a)), &address, &port);
    int64_t failures =
        login_failures_note(g->failures, slice_from_text(address), SLICE(""), clock_monotonic_ms());
    if (failures > 0)
        LOG_WARN("a client could not log in",
                 "peer=%s:%d listener=HTTP user=\"\" "
                 "reason=\"it is not metrics.user with metrics.password\" failures=%lld",
                 address, port, (long long)failures);
}

bool gate_refuses(struct gate *g, struct answer *a)
{
    const char *given = answer_asked(a, "Authorization");
    if (g == nullptr || (given != nullptr && is_right(g, given)))
        return false;
    if (given != nullptr)
        failure_log(g, a);
    answer_header(a, "WWW-Authenticate", SCHEME "realm=\"metrics\"");
    answer_text(
        a, UNAUTHORIZED,
        g->has_password
            ? "Log in with metrics.user and metrics.password.\n"
            : "This node is secured, so its metrics need a login. Set metrics.password on it.\n");
    return true;
}
