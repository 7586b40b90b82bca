/* AddOffsetsToTxn announces that the transaction will commit offsets of a group. */
#include "broker/core/coordinators/txns.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"
#include "coord/metadata/command.h"

constexpr int VERSION_FENCED = 2; /* the first version with PRODUCER_FENCED */

static void added(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)arg, (void)value;
    thread_assert(&NET);
    struct add_offsets_to_txn_response *out = req->out;
    out->error_code = txns_error(err, req->header.api_version >= VERSION_FENCED);
    request_reply(req);
}

HANDLER(add_offsets_to_txn)
{
    thread_assert(&NET);
    if (access_refuses(req, ACL_TRANSACTIONAL_ID, in->transactional_id, ACL_WRITE,
                       &out->error_code) ||
        access_refuses(req, ACL_GROUP, in->group_id, ACL_READ, &out->error_code))
        return;
    enum error_code err = txns_check(req->node->txns, req, in->transactional_id);
    if (err != ERR_NONE) {
        out->error_code = (int16_t)err;
        request_reply(req);
        return;
    }
    struct add_to_txn c = {
        .producer = {in->transactional_id, in->producer_id, in->producer_epoch},
        .group = in->group_id,
        .now_ms = self_stamp_ms(&req->node->self),
        .slot_epoch = txns_slot_epoch(req, in->transactional_id),
    };
    txns_note(req->node->txns, req, &c.producer);
    request_submit(req, COMMAND(add_to_txn, &c),
                   config_number(&req->node->config, CONFIG_REQUEST_TIMEOUT_MS), added, nullptr);
}
