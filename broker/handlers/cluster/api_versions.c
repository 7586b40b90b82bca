/* ApiVersions: the APIs, versions and features of this broker (KIP-35, 511, 584, 1242). */
#include <ctype.h>
#include <stdio.h>

#include "broker/core/config/features.h"
#include "broker/core/requests/dispatch.h"
#include "broker/core/requests/login.h"
#include "broker/node.h"

/* Matches [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])? */
static bool software_text_valid(struct slice s)
{
    if (s.size == 0)
        return false;
    for (size_t i = 0; i < s.size; i++) {
        bool edge = i == 0 || i + 1 == s.size;
        if (!isalnum(s.data[i]) && (edge || (s.data[i] != '-' && s.data[i] != '.')))
            return false;
    }
    return true;
}

/* From version 5 on a client must name both the cluster and the node, or neither. */
static bool target_incomplete(const struct request *req, const struct api_versions_request *in)
{
    return req->header.api_version >= 5 && slice_is_null(in->cluster_id) != (in->node_id < 0);
}

/* Returns true if the client names another cluster or node than this one (KIP-1242). */
static bool wrong_target(const struct request *req, const struct api_versions_request *in)
{
    if (req->header.api_version < 5 || slice_is_null(in->cluster_id) || req->image == nullptr)
        return false;
    if (!slice_equal(in->cluster_id, req->image->cluster_id))
        return true;
    return in->node_id >= 0 && in->node_id != req->node->self.id;
}

static void keys_fill(struct request *req, struct api_versions_response *out)
{
    out->api_keys = api_versions_api_key_array(&req->arena, (int32_t)api_table_count);
    CHECK(out->api_keys != nullptr);
    bool telemetry = config_number(&req->node->config, CONFIG_TELEMETRY) != 0;
    for (size_t i = 0; i < api_table_count; i++) {
        const struct api_info *api = &api_table[i];
        const struct handler *h = handler_find(api->key);
        if (h == nullptr || (h->flags & (HANDLER_INTERNAL | HANDLER_OWN)) ||
            ((h->flags & HANDLER_TELEMETRY) && !telemetry))
            continue;
        struct api_versions_api_key *key = &out->api_keys[out->api_keys_count++];
        key->api_key = api->key;
        key->min_version = handler_advertised_min(api);
        key->max_version = api->version_max;
    }
}

/* Clients with a version below 4 fail on a feature whose lowest version is 0 (KAFKA-17011). They do
 * not get such features. */
static void features_fill(struct request *req, struct api_versions_response *out)
{
    out->finalized_features_epoch = req->image ? req->image->index : -1;
    out->supported_features = api_versions_supported_feature_array(&req->arena, features_count);
    out->finalized_features = api_versions_finalized_feature_array(&req->arena, features_count);
    CHECK(out->supported_features != nullptr && out->finalized_features != nullptr);
    for (int i = 0; i < features_count; i++) {
        const struct feature *f = &features[i];
        int16_t level = feature_level(req->image, f);
        if (f->min > 0 || req->header.api_version >= 4) {
            struct api_versions_supported_feature *s =
                &out->supported_features[out->supported_features_count++];
            s->name = slice_from_text(f->name);
            s->min_version = f->min;
            s->max_version = f->max;
        }
        if (level == 0 || req->image == nullptr)
            continue;
        struct api_versions_finalized_feature *o =
            &out->finalized_features[out->finalized_features_count++];
        o->name = slice_from_text(f->name);
        o->max_version_level = o->min_version_level = level;
    }
}

/* Notes the client's name and version. Returns false if they are not valid. */
static bool software_note(struct request *req, const struct api_versions_request *in)
{
    thread_assert(&NET);
    if (req->header.api_version < 3)
        return true;
    if (!software_text_valid(in->client_software_name) ||
        !software_text_valid(in->client_software_version))
        return false;
    snprintf(req->conn->software_name, sizeof(req->conn->software_name), SLICE_FMT,
             SLICE_ARG(in->client_software_name));
    snprintf(req->conn->software_version, sizeof(req->conn->software_version), SLICE_FMT,
             SLICE_ARG(in->client_software_version));
    return true;
}

/* The connection ends in any case, because Java 4.4 would keep one to a coordinator, and wait on it
 * for ever. The error can also make it lose track of its requests to other brokers. So it does not
 * get the error within the right cluster: it then connects anew, and looks the name up again. */
static void send_away(struct request *req, const struct api_versions_request *in,
                      struct api_versions_response *out)
{
    thread_assert(&NET);
    if (conn_is_of_java(req->conn) && slice_equal(in->cluster_id, req->image->cluster_id)) {
        request_refuse(req, "it was meant for another broker, which had this address");
        return;
    }
    out->error_code = ERR_REBOOTSTRAP_REQUIRED;
    req->close_after = true;
    request_reply(req);
}

HANDLER(api_versions)
{
    thread_assert(&NET);
    if (!software_note(req, in) || target_incomplete(req, in)) {
        out->error_code = ERR_INVALID_REQUEST;
    } else if (wrong_target(req, in)) {
        send_away(req, in, out);
        return;
    } else {
        keys_fill(req, out);
        features_fill(req, out);
    }
    login_reply_versions(req, out->error_code);
}
