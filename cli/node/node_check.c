/* The checks that `millrace server` and `millrace config FILE` have in common. */
#include "cli/node/node_check.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "broker/core/access/users/first_users.h"
#include "broker/core/net/tls.h"
#include "broker/core/requests/server.h"
#include "broker/features/tier/restore_points.h"
#include "broker/features/tier/store/store_open.h"
#include "broker/handlers/records/read_replica.h"
#include "proto/base/logging.h"

/* A node that has a metadata log finds the others in it. */
static int quorum_is_named(const struct config *c)
{
    char dir[PATH_MAX - 8], log[PATH_MAX];
    int rc = config_quorum_dir(c, dir, sizeof(dir));
    if (rc < 0 || config_text(c, CONFIG_QUORUM_VOTERS) != nullptr ||
        config_text(c, CONFIG_QUORUM_BOOTSTRAP) != nullptr)
        return rc;
    snprintf(log, sizeof(log), "%s/raft", dir);
    if (access(log, F_OK) == 0 || errno != ENOENT)
        return 0;
    LOG_ERROR("no node of the quorum is named",
              "right=\"%s=id@host:port,... with the nodes that vote; for a node that is only a "
              "broker, %s=host:port,...\"",
              config_name(CONFIG_QUORUM_VOTERS), config_name(CONFIG_QUORUM_BOOTSTRAP));
    return -EINVAL;
}

int node_check(struct config *c)
{
    return config_check(c) < 0 || read_replica_check(c) < 0 ? -EINVAL : 0;
}

static int first_users_check(const struct config *c)
{
    struct slice text = slice_from_text(config_text(c, CONFIG_CREATE_USERS));
    struct image_user *users;
    int32_t count;
    struct arena arena;
    arena_init(&arena, 0);
    const char *right =
        slice_is_null(text) ? nullptr : first_users_read(text, &arena, &users, &count);
    int rc = right != nullptr ? config_refuse(c, CONFIG_CREATE_USERS, right) : 0;
    arena_deinit(&arena);
    return rc;
}

/* `listener` is NULL for the connections to other brokers. */
static int tls_check(const struct config *c, const struct listener_address *listener)
{
    struct tls *tls = nullptr;
    int rc = tls_new(c, listener, &tls);
    tls_context_free(tls);
    return rc;
}

static int between_nodes_check(const struct config *c)
{
    bool optional = config_number(c, CONFIG_QUORUM_PLAINTEXT) != 0;
    int rc = 0, protocol = config_inter_broker(c)->security_protocol;
    for (int connects = 0; connects <= 1 && rc == 0; connects++) {
        struct tls *tls = nullptr;
        if (c->controller.security_protocol == SECURITY_SSL)
            rc = tls_new_for_nodes(c, connects, optional, &tls);
        tls_context_free(tls);
    }
    bool secure = protocol == SECURITY_SSL || protocol == SECURITY_SASL_SSL;
    return rc == 0 && secure ? tls_check(c, nullptr) : rc;
}

static int https_check(const struct config *c, const struct listener_address *port)
{
    return strcasecmp(port->name, "https") == 0 ? tls_check(c, port) : 0;
}

static int store_check(const struct config *c)
{
    struct store_host host;
    if (!c->is_broker || !store_is_wanted(c))
        return 0;
    int rc = store_open(c, &host);
    if (rc != 0)
        return rc;
    host.stop(host.store.arg);
    host.free(host.store.arg);
    return restore_points_check(c);
}

int node_check_parts(const struct config *c)
{
    bool wrong = between_nodes_check(c) < 0 || server_check(c) < 0 || first_users_check(c) < 0 ||
                 quorum_is_named(c) < 0 || (c->is_broker && https_check(c, &c->registry) < 0) ||
                 store_check(c) < 0 || https_check(c, &c->metrics) < 0 ||
                 https_check(c, &c->http) < 0;
    return wrong ? -EINVAL : 0;
}
