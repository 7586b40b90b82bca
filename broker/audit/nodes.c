/* Changes of the cluster's nodes. */
#include "broker/audit/entry.h"

static void node_entry(struct audit *a, int16_t err, int32_t id, const char *details)
{
    audit_entry(a, err, "broker", arena_printf(&a->req->arena, "%d", id), details);
}

AUDIT(unregister_broker)
{
    node_entry(a, out->error_code, in->broker_id, "it was unregistered");
}

AUDIT(unregister_controller)
{
    node_entry(a, out->error_code, in->controller_id, "it was unregistered as a controller");
}

AUDIT(add_raft_voter)
{
    node_entry(a, out->error_code, in->voter_id, "it was made a voter");
}

AUDIT(remove_raft_voter)
{
    node_entry(a, out->error_code, in->voter_id, "it was removed from the voters");
}

/* The command repeats its request with `watch` until the drain has ended. */
AUDIT(drain_broker)
{
    if (in->watch && !in->cancel)
        return;
    audit_add(&a->change, "drain=%s", in->cancel ? "false" : "true");
    node_entry(a, out->error_code, in->broker_id,
               in->cancel ? "its drain was canceled" : "a drain was asked for");
}
