/* BrokerHello: the registration and heartbeat of a broker at the active controller. */
#include "broker/core/cluster/controller_host.h"
#include "broker/core/requests/request.h"
#include "broker/node.h"

HANDLER(broker_hello)
{
    thread_assert(&NET);
    if (!conn_is_node(req->conn, in->node_id)) {
        request_refuse(req, "the request names another node than the certificate");
        return;
    }
    req->conn->hello = true;
    controller_host_answer(req->node->controller, in, req->conn->number, &req->arena, out);
    request_reply(req);
}
