/* ListTransactions (KIP-664, 994, 1152): the transactions that this node coordinates, with
 * filters. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/scans.h"
#include "broker/node.h"
#include "coord/metadata/txn.h"
#include "proto/text/regex.h"

struct filters {
    const struct list_transactions_request *in;
    bool states[TXN_COMPLETE_ABORT + 1]; /* the requested states, if by_state is set */
    bool by_state;
    struct regex *pattern; /* NULL: any id */
    int64_t now_ms;
};

static void states_read(struct request *req, struct filters *f,
                        struct list_transactions_response *out)
{
    const struct list_transactions_request *in = f->in;
    f->by_state = in->state_filters_count > 0;
    out->unknown_state_filters =
        arena_need(&req->arena, ((size_t)MAX(in->state_filters_count, 0) + 1) *
                                    sizeof(*out->unknown_state_filters));
    FOR_EACH (name, in->state_filters, in->state_filters_count) {
        bool known = slice_equals_text(*name, "Dead") ||
                     slice_equals_text(*name, "PrepareEpochFence"); /* only Kafka uses them */
        for (int s = TXN_EMPTY; s <= TXN_COMPLETE_ABORT; s++)
            if (slice_equals_text(*name, txn_state_name((enum txn_state)s)))
                known = f->states[s] = true;
        if (!known)
            out->unknown_state_filters[out->unknown_state_filters_count++] = *name;
    }
}

/* The pattern must match the whole id. */
static enum error_code pattern_read(struct filters *f)
{
    char reason[160];
    if (f->in->transactional_id_pattern.size == 0)
        return ERR_NONE;
    int rc = regex_new(REGEX_RE2, f->in->transactional_id_pattern, &f->pattern, reason);
    return rc == 0 ? ERR_NONE : ERR_INVALID_REGULAR_EXPRESSION;
}

static bool is_state_wanted(const struct filters *f, enum txn_state state)
{
    bool runs = state == TXN_ONGOING || txn_is_ending(state);
    return (!f->by_state || f->states[state]) && (runs || f->in->duration_filter < 0);
}

static bool is_wanted(const struct request *req, const struct filters *f, const struct txn *t)
{
    const struct list_transactions_request *in = f->in;
    if (req->image->slots[image_slot_of(t->id)].node_id != req->node->self.id)
        return false;
    if (!is_state_wanted(f, t->state))
        return false;
    bool by_producer = in->producer_id_filters_count <= 0;
    FOR_EACH (id, in->producer_id_filters, in->producer_id_filters_count)
        by_producer = by_producer || *id == t->producer_id;
    if (in->duration_filter >= 0 && f->now_ms - t->start_ms <= in->duration_filter)
        return false;
    return by_producer && (f->pattern == nullptr || regex_matches(f->pattern, t->id));
}

static void list(struct request *req, const struct filters *f,
                 struct list_transactions_response *out)
{
    struct stored_txn *all;
    int count, first = TXN_EMPTY, last = TXN_COMPLETE_ABORT;
    /* Most ids have no open transaction, and the database has an index of states. */
    while (first <= last && !is_state_wanted(f, (enum txn_state)first))
        first++;
    while (last >= first && !is_state_wanted(f, (enum txn_state)last))
        last--;
    if (quorum_list_txns(req->node->quorum, first, last, &req->arena, &all, &count) < 0) {
        out->error_code = ERR_COORDINATOR_NOT_AVAILABLE;
        return;
    }
    out->transaction_states =
        arena_need(&req->arena, ((size_t)count + 1) * sizeof(*out->transaction_states));
    FOR_EACH (stored, all, count) {
        struct txn *t;
        if (!access_view_shows(req->state, ACL_TRANSACTIONAL_ID, stored->id, ACL_DESCRIBE) ||
            txn_decode(stored->id, stored->value, &t) != 0)
            continue;
        if (is_wanted(req, f, t)) {
            struct list_transactions_transaction_state *o =
                &out->transaction_states[out->transaction_states_count++];
            o->transactional_id = stored->id;
            o->producer_id = t->producer_id;
            o->transaction_state = slice_from_text(txn_state_name(t->state));
        }
        txn_free(t);
    }
}

static void fill(struct request *req)
{
    const struct list_transactions_request *in = req->in;
    struct list_transactions_response *out = req->out;
    struct filters f = {.in = in, .now_ms = self_stamp_ms(&req->node->self)};
    if (req->image == nullptr) {
        out->error_code = ERR_COORDINATOR_NOT_AVAILABLE;
        return;
    }
    states_read(req, &f, out);
    out->error_code = (int16_t)pattern_read(&f);
    if (out->error_code == ERR_NONE)
        list(req, &f, out);
    regex_free(f.pattern);
}

HANDLER(list_transactions)
{
    thread_assert(&NET);
    req->state = access_view(req);
    scans_reply(req->node->scans, req, fill);
}
