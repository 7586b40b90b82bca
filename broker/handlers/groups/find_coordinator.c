/* FindCoordinator: the broker that coordinates the slot of a group or a transactional id. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "broker/node.h"

enum { KEY_GROUP = 0, KEY_TRANSACTION = 1, KEY_SHARE = 2 };

struct found {
    enum error_code err;
    const char *message;
    int32_t node_id;
    struct slice host;
    int32_t port;
};

/* The key of a share group has the form "group:topic id:partition". */
static bool share_key_valid(struct slice key)
{
    size_t colons = 0;
    for (size_t i = 0; i < key.size; i++)
        colons += key.data[i] == ':';
    return colons == 2;
}

static enum error_code may_find(struct request *req, int8_t key_type, struct slice key)
{
    thread_assert(&NET);
    switch (key_type) {
    case KEY_GROUP:
        return access_check(req, ACL_GROUP, key, ACL_DESCRIBE);
    case KEY_TRANSACTION:
        return access_check(req, ACL_TRANSACTIONAL_ID, key, ACL_DESCRIBE);
    case KEY_SHARE:
        return access_check(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_CLUSTER_ACTION);
    default:
        return ERR_NONE;
    }
}

static struct found find(struct request *req, int8_t key_type, struct slice key)
{
    struct found f = {.node_id = -1, .host = SLICE(""), .port = -1};
    f.err = may_find(req, key_type, key);
    if (f.err != ERR_NONE) {
        f.message = key_type == KEY_GROUP ? "No ACL allows the client to use this group"
                    : key_type == KEY_TRANSACTION
                        ? "No ACL allows the client to use this transactional id"
                        : "The client may not look for this coordinator";
        return f;
    }
    if (key_type == KEY_SHARE && share_key_valid(key)) {
        f.err = ERR_COORDINATOR_NOT_AVAILABLE;
        f.message = "No broker coordinates the state of share groups here";
        return f;
    }
    if (key_type != KEY_GROUP && key_type != KEY_TRANSACTION) {
        f.err = ERR_INVALID_REQUEST;
        f.message = "Keys of this type have no coordinator";
        return f;
    }
    f.err = ERR_COORDINATOR_NOT_AVAILABLE;
    f.message = "The coordinator is not available at the moment";
    if (req->image == nullptr)
        return f;
    int32_t owner = req->image->slots[image_slot_of(key)].node_id;
    const struct self *self = &req->node->self;
    int64_t session_ms = config_number(&req->node->config, CONFIG_SESSION_TIMEOUT_MS);
    if (owner == self->id && !self_lease_may_return(self, session_ms) && !self_has_lease(self))
        return f; /* its metadata may stand still, and only another broker knows the owner */
    const struct image_broker *b = owner >= 0 ? image_find_broker(req->image, owner) : nullptr;
    if (b == nullptr || !request_endpoint(req, b, &f.host, &f.port))
        return f;
    f.err = ERR_NONE;
    f.message = nullptr;
    f.node_id = owner;
    return f;
}

static void answer_one(struct request *req, const struct find_coordinator_request *in,
                       struct find_coordinator_response *out)
{
    struct found f = find(req, in->key_type, in->key);
    out->error_code = (int16_t)f.err;
    out->error_message = slice_from_text(f.message);
    out->node_id = f.node_id;
    out->host = f.host;
    out->port = f.port;
}

HANDLER(find_coordinator)
{
    thread_assert(&NET);
    if (req->header.api_version < 4) {
        answer_one(req, in, out);
        request_reply(req);
        return;
    }
    out->coordinators = find_coordinator_coordinator_array(&req->arena, in->coordinator_keys_count);
    out->coordinators_count = in->coordinator_keys_count;
    for (int i = 0; i < in->coordinator_keys_count; i++) {
        struct find_coordinator_coordinator *o = &out->coordinators[i];
        struct found f = find(req, in->key_type, in->coordinator_keys[i]);
        o->key = in->coordinator_keys[i];
        o->error_code = (int16_t)f.err;
        o->error_message = slice_from_text(f.message);
        o->node_id = f.node_id;
        o->host = f.host;
        o->port = f.port;
    }
    request_reply(req);
}
