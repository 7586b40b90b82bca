/* Changes of the cluster's nodes. */
#include "broker/observe/audit/entry.h"
#include "coord/image/cordon.h"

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

/* The command repeats its request with `watch` until the drain has ended. The first one that
 * finds nothing left unregisters the broker. */
AUDIT(drain_broker)
{
    bool last = out->error_code == ERR_NONE && !in->cancel && !out->unregistered &&
                out->partitions_left == 0 && !out->votes &&
                drain_is_wanted(a->req->image, in->broker_id);
    if (last) {
        audit_add(&a->change, "registered=false");
        node_entry(a, ERR_NONE, in->broker_id, "its drain was completed");
        return;
    }
    if (in->watch && !in->cancel)
        return;
    audit_add(&a->change, "drain=%s", in->cancel ? "false" : "true");
    node_entry(a, out->error_code, in->broker_id,
               in->cancel ? "its drain was canceled" : "a drain was requested");
}
