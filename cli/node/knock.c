/* No secret is sent, so the broker's certificate is not checked. */
#include "cli/node/knock.h"

#include <openssl/err.h>
#include <signal.h>

#include "broker/core/config/config.h"
#include "cli/client/channel.h"
#include "proto/messages.h"

constexpr int ANSWER_MS = 3000;
constexpr int METADATA_VERSION = 4;

static int on_certificate_wanted(SSL *ssl, void *wanted)
{
    (void)ssl;
    *(bool *)wanted = true;
    return 1;
}

static bool is_other_cluster(struct channel *c, const char *cluster_id)
{
    struct metadata_request in = {0};
    struct metadata_response out;
    struct arena arena;
    arena_init(&arena, 0);
    bool other =
        channel_ask(c, API_METADATA, METADATA_VERSION, &in, &arena, &out, ANSWER_MS) == 0 &&
        !slice_equals_text(out.cluster_id, cluster_id);
    arena_deinit(&arena);
    return other;
}

static const char *no_setting(const void *settings, const char *key)
{
    (void)settings, (void)key;
    return nullptr;
}

bool knock_is_answered(const struct point_listener *at, const char *cluster_id)
{
    struct channel *c = nullptr;
    struct buffer why = {0};
    bool answered = false;
    struct login_rules rules = {
        .connect_ms = ANSWER_MS, .certificate_wanted = on_certificate_wanted, .arg = &answered};
    signal(SIGPIPE, SIG_IGN);
    if (at->security_protocol == SECURITY_SSL || at->security_protocol == SECURITY_SASL_SSL)
        CHECK(tls_new_for_client((struct tls_client){.find = no_setting}, &rules.tls, &why) ==
              nullptr);
    if (channel_open(&rules, at->host, at->port, &c, &why) == 0)
        answered = !is_other_cluster(c, cluster_id);
    channel_close(c);
    tls_context_free(rules.tls);
    ERR_clear_error();
    buffer_deinit(&why);
    return answered;
}
