/* DescribeCluster: the brokers and the controller. */
#include "broker/core/requests/access.h"
#include "broker/handlers/cluster/controller_told.h"
#include "broker/node.h"

constexpr int ENDPOINTS_OF_BROKERS = 1;
constexpr int ENDPOINTS_OF_CONTROLLERS = 2;

HANDLER(describe_cluster)
{
    thread_assert(&NET);
    out->endpoint_type = ENDPOINTS_OF_BROKERS;
    out->cluster_authorized_operations = in->include_cluster_authorized_operations
                                             ? access_operations_of_cluster(req)
                                             : OPERATIONS_NOT_ASKED;
    out->controller_id = NO_CONTROLLER;
    if (in->endpoint_type != ENDPOINTS_OF_BROKERS) {
        out->error_code = in->endpoint_type == ENDPOINTS_OF_CONTROLLERS
                              ? ERR_MISMATCHED_ENDPOINT_TYPE
                              : ERR_UNSUPPORTED_ENDPOINT_TYPE;
        out->error_message = SLICE("This listener describes brokers only (endpoint type 1)");
        request_reply(req);
        return;
    }
    const struct image *img = req->image;
    out->cluster_id = img ? img->cluster_id : SLICE("");
    out->controller_id = controller_told(req);
    out->brokers = describe_cluster_broker_array(&req->arena, img ? img->brokers_count : 0);
    for (int i = 0; img != nullptr && i < img->brokers_count; i++) {
        const struct image_broker *b = img->brokers[i];
        struct describe_cluster_broker *o = &out->brokers[out->brokers_count];
        if ((b->fenced && !in->include_fenced_brokers) ||
            !request_endpoint(req, b, &o->host, &o->port))
            continue;
        o->broker_id = b->node_id;
        o->rack = b->rack;
        o->is_fenced = b->fenced;
        out->brokers_count++;
    }
    request_reply(req);
}
