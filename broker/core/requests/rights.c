/* Decides which connections have lost their access. */
#include "broker/core/requests/rights.h"

#include "broker/core/access/principal.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/dispatch.h"
#include "broker/core/requests/login.h"
#include "broker/core/requests/server.h"
#include "broker/self.h"
#include "coord/quorum/quorum.h"
#include "proto/base/logging.h"

#define ENDED "its password or its delegation token is no longer valid"

/* --- Without a controller --- */

/* A broker takes no clients before it has registered. */
bool rights_are_old(const struct self *self)
{
    return atomic_load(&self->broker_epoch) >= 0 &&
           deadline_late_ms(&self->lease) >= RIGHTS_TRUSTED_MS;
}

bool rights_outlast(int16_t api_key)
{
    const struct handler *h = handler_find(api_key);
    enum acl_operation first = h->needs[0].operation;
    return api_key == API_INSPECT_BROKER ||
           ((first == ACL_DESCRIBE || first == ACL_DESCRIBE_CONFIGS) &&
            api_key != API_DESCRIBE_DELEGATION_TOKEN && !handler_needs(h, ACL_TOPIC, ACL_READ));
}

/* Without certificates, brokers look like clients that have not logged in. */
static bool depends_on_metadata(const struct conn *c)
{
    if (c->principal->node >= 0 || listener_is_controller(c->listener))
        return false;
    if (c->proxy != nullptr && !slice_equals_text(PRINCIPAL_ANONYMOUS, c->principal->name))
        return true;
    return c->login != nullptr || (c->all->parts.access != nullptr && !c->of_broker);
}

static bool is_cut_off(struct request *req) ON(NET)
{
    int16_t key = req->header.api_key;
    return depends_on_metadata(req->conn) && rights_are_old(req->parts->self) &&
           key != API_API_VERSIONS && key != API_SASL_HANDSHAKE && key != API_SASL_AUTHENTICATE &&
           !(rights_outlast(key) && access_is_unlimited(req));
}

/* --- Requests --- */

static bool holds(const struct conn *c, const struct image *img) ON(NET)
{
    return c->login == nullptr || login_holds(c->login, slice_from_text(c->principal->name), img);
}

bool rights_admit(struct request *req)
{
    static thread_local int64_t logged_ms;
    if (!holds(req->conn, req->image)) {
        request_refuse(req, ENDED);
        return false;
    }
    if (!is_cut_off(req))
        return true;
    if (log_is_due(&logged_ms))
        LOG_WARN("refusing clients, because users and acls may have changed",
                 "peer=%s reason=\"no controller answers this broker\"", req->conn->peer);
    request_refuse(req, nullptr);
    return false;
}

bool rights_allow_answer(struct request *req)
{
    int16_t key = req->header.api_key;
    return req->api == nullptr || (key != API_FETCH && key != API_SHARE_FETCH) || !is_cut_off(req);
}

/* --- Connections --- */

/* A client that deletes its own user is told the outcome. */
static bool only_administers(const struct conn *c)
{
    LIST_FOR_EACH (req, &c->requests, struct request, link)
        if (req->handler == nullptr || !handler_administers(req->handler))
            return false;
    return !list_is_empty(&c->requests);
}

/* A renewal that was forgotten must not cut the links between brokers. */
static bool is_client(const struct conn *c)
{
    return c->principal->node < 0 && !c->of_broker;
}

void rights_review(const struct server_parts *parts, struct net_thread *thread)
{
    struct image *img = quorum_image(parts->quorum);
    int64_t wall_ms = self_wall_ms(parts->self);
    LIST_FOR_EACH (c, &thread->conns, struct conn, link) {
        struct tls *tls = listener_tls(c->listener);
        if (tls != nullptr && tls_has_revoked(tls, c->tls))
            conn_close(c, "its certificate is revoked");
        else if (tls != nullptr && is_client(c) && tls_conn_has_expired(c->tls, wall_ms))
            conn_close(c, "its certificate has expired");
        else if (!holds(c, img) && only_administers(c))
            CONTAINER_OF(c->requests.prev, struct request, link)->close_after = true;
        else if (!holds(c, img))
            conn_close(c, ENDED);
    }
    image_unref(img);
}
