/*
 * EndTxn commits or aborts a transaction. The result is final once the command is applied. The
 * committed offsets are visible once the group's coordinator has applied it, too. The answer also
 * waits a short time for the markers, so that the client's next transaction and its consumers do
 * not have to wait.
 */
#include "broker/core/coordinators/txns.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"
#include "coord/metadata/command.h"
#include "coord/metadata/txn.h"

constexpr int VERSION_FENCED = 2; /* the first version with PRODUCER_FENCED */
constexpr int VERSION_BUMP = 5;   /* transactions version 2: the producer epoch grows */

static void complete(struct request *req, void *arg)
{
    (void)arg;
    thread_assert(&NET);
    request_reply(req);
}

/* Returns true if the transactional id no longer has the producer's epoch. */
static bool is_outdated(struct request *req, const struct end_txn_request *in)
{
    struct slice value;
    struct txn *t;
    if (quorum_read_txn(req->node->quorum, in->transactional_id, &req->arena, &value) < 0 ||
        slice_is_null(value) || txn_decode(in->transactional_id, value, &t) != 0)
        return false;
    bool outdated = t->producer_id != in->producer_id || t->epoch != in->producer_epoch;
    txn_free(t);
    return outdated;
}

static void ended(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)arg;
    thread_assert(&NET);
    const struct end_txn_request *in = req->in;
    struct end_txn_response *out = req->out;
    /* The timeout has aborted it. Kafka Streams recovers only if it is told that it is fenced. */
    if (err == ERR_INVALID_TXN_STATE && in->committed && is_outdated(req, in))
        err = ERR_PRODUCER_FENCED;
    out->error_code = txns_error(err, req->header.api_version >= VERSION_FENCED);
    if (err != ERR_NONE) {
        request_reply(req);
        return;
    }
    struct command_txn_value producer = command_value_txn(value);
    out->producer_id = producer.producer_id;
    out->producer_epoch = producer.epoch;
    txns_await_end(req->node->txns, req, in->transactional_id, complete, nullptr);
}

HANDLER(end_txn)
{
    thread_assert(&NET);
    out->producer_id = -1;
    out->producer_epoch = -1;
    if (access_refuses(req, ACL_TRANSACTIONAL_ID, in->transactional_id, ACL_WRITE,
                       &out->error_code))
        return;
    struct command_txn_producer producer = {in->transactional_id, in->producer_id,
                                            in->producer_epoch};
    enum error_code err = txns_check(req->node->txns, req, in->transactional_id);
    if (err == ERR_NONE && req->header.api_version < VERSION_BUMP)
        err = txns_check_late(req->node->txns, req, &producer, SLICE_NULL);
    if (err != ERR_NONE) {
        out->error_code = (int16_t)err;
        request_reply(req);
        return;
    }
    struct end_txn c = {
        .producer = producer,
        .commit = in->committed,
        .version = req->header.api_version >= VERSION_BUMP ? 2 : 1,
        .now_ms = self_stamp_ms(&req->node->self),
        .slot_epoch = txns_slot_epoch(req, in->transactional_id),
    };
    request_submit(req, COMMAND(end_txn, &c),
                   config_number(&req->node->config, CONFIG_REQUEST_TIMEOUT_MS), ended, nullptr);
}
