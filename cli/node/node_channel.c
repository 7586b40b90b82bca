/* See node_channel.h. */
#include "cli/node/node_channel.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <strings.h>

#include "broker/core/net/tls.h"

const struct listener_address *node_channel_listener(const struct config *c)
{
    for (int i = 0; i < c->listeners_count; i++)
        if (strcasecmp(c->listeners[i].name, c->inter_broker_listener) == 0 &&
            c->listeners[i].security_protocol == SECURITY_PLAINTEXT &&
            c->controller.security_protocol == SECURITY_PLAINTEXT &&
            config_text(c, CONFIG_AUTHORIZER) == nullptr)
            return &c->listeners[i];
    return &c->controller;
}

const char *node_channel_host(const struct listener_address *a)
{
    bool any = a->host[0] == '\0' || strcmp(a->host, "0.0.0.0") == 0 || strcmp(a->host, "::") == 0;
    return any ? "127.0.0.1" : a->host;
}

int node_channel_open(const struct config *c, const struct listener_address *a, int64_t connect_ms,
                      struct channel **out, struct buffer *why)
{
    static struct tls *tls; /* kept until the process ends */
    bool optional = config_number(c, CONFIG_QUORUM_PLAINTEXT) != 0;
    signal(SIGPIPE, SIG_IGN);
    if (a->security_protocol == SECURITY_SSL && tls == nullptr &&
        tls_new_for_nodes(c, true, optional, &tls) < 0)
        return -ENOKEY;
    struct login_rules rules = {.connect_ms = connect_ms, .tls = tls};
    int rc = channel_open(&rules, node_channel_host(a), a->port, out, why);
    if (rc < 0 && rc != -ETIMEDOUT && tls != nullptr && optional) {
        rules.tls = nullptr; /* the node runs without TLS until it is restarted */
        buffer_clear(why);
        rc = channel_open(&rules, node_channel_host(a), a->port, out, why);
    }
    return rc;
}
