/* InitProducerId, for idempotent producers (KIP-98, 360) and transactional ones. */
#include "broker/core/coordinators/producer_ids.h"
#include "broker/core/coordinators/txns.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"
#include "coord/metadata/command.h"

constexpr int VERSION_FENCED = 4; /* the first version with PRODUCER_FENCED */
constexpr int ATTEMPTS_MAX = 3;

struct initializing {
    int attempts;
};

static void allocated(struct request *req, enum error_code err, int64_t id)
{
    thread_assert(&NET);
    struct init_producer_id_response *out = req->out;
    /* The metadata log is not available now. After this error the client tries again. */
    out->error_code = (int16_t)(err == ERR_NONE ? ERR_NONE : ERR_COORDINATOR_LOAD_IN_PROGRESS);
    out->producer_id = id;
    out->producer_epoch = err == ERR_NONE ? 0 : -1;
    request_reply(req);
}

static void initialize(struct request *req) ON(NET);

static void again(struct request *req, void *arg)
{
    (void)arg;
    thread_assert(&NET);
    initialize(req);
}

static void initialized(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)arg;
    thread_assert(&NET);
    const struct init_producer_id_request *in = req->in;
    struct init_producer_id_response *out = req->out;
    struct initializing *st = req->state;
    struct command_txn_value producer = command_value_txn(value);
    if (err == ERR_NONE && producer.epoch < 0)
        err = ERR_CONCURRENT_TRANSACTIONS; /* the open transaction is being aborted */
    if (err == ERR_CONCURRENT_TRANSACTIONS && ++st->attempts < ATTEMPTS_MAX) {
        txns_await_end(req->node->txns, req, in->transactional_id, again, nullptr);
        return;
    }
    out->error_code = txns_error(err, req->header.api_version >= VERSION_FENCED);
    if (err == ERR_NONE) {
        out->producer_id = producer.producer_id;
        out->producer_epoch = producer.epoch;
    }
    request_reply(req);
}

static void initialize(struct request *req)
{
    const struct init_producer_id_request *in = req->in;
    struct init_txn_producer c = {
        .transactional_id = in->transactional_id,
        .timeout_ms = in->transaction_timeout_ms,
        .producer_id = in->producer_id,
        .epoch = in->producer_epoch,
        .now_ms = self_stamp_ms(&req->node->self),
        .slot_epoch = txns_slot_epoch(req, in->transactional_id),
    };
    request_submit(req, COMMAND(init_txn_producer, &c),
                   config_number(&req->node->config, CONFIG_REQUEST_TIMEOUT_MS), initialized,
                   nullptr);
}

static enum error_code check(const struct request *req, const struct init_producer_id_request *in)
{
    enum error_code err = txns_check(req->node->txns, req, in->transactional_id);
    if (err != ERR_NONE)
        return err;
    if (in->transaction_timeout_ms <= 0 ||
        in->transaction_timeout_ms > config_number(&req->node->config, CONFIG_TXN_TIMEOUT_MAX_MS))
        return ERR_INVALID_TRANSACTION_TIMEOUT;
    return ERR_NONE;
}

static enum error_code may_produce(struct request *req, const struct init_producer_id_request *in)
{
    thread_assert(&NET);
    if (!slice_is_null(in->transactional_id))
        return access_check(req, ACL_TRANSACTIONAL_ID, in->transactional_id, ACL_WRITE);
    /* A client that may write to any topic may also be idempotent (KIP-679). */
    if (access_allowed_any_topic(req, ACL_WRITE))
        return ERR_NONE;
    return access_check(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_IDEMPOTENT_WRITE);
}

HANDLER(init_producer_id)
{
    thread_assert(&NET);
    out->producer_id = -1;
    out->producer_epoch = -1;
    enum error_code refusal = may_produce(req, in);
    if (refusal != ERR_NONE) {
        out->error_code = (int16_t)refusal;
        request_reply(req);
        return;
    }
    if ((in->producer_id < 0) != (in->producer_epoch < 0)) {
        out->error_code = ERR_INVALID_REQUEST;
        request_reply(req);
        return;
    }
    if (slice_is_null(in->transactional_id)) {
        /* An idempotent producer that asks for a new epoch gets a new id instead, which serves the
         * same purpose (KIP-360). */
        producer_ids_next(req->node->producer_ids, req,
                          config_number(&req->node->config, CONFIG_REQUEST_TIMEOUT_MS), allocated);
        return;
    }
    enum error_code err = check(req, in);
    if (err != ERR_NONE) {
        out->error_code = (int16_t)err;
        request_reply(req);
        return;
    }
    req->state = arena_need(&req->arena, sizeof(struct initializing));
    initialize(req);
}
