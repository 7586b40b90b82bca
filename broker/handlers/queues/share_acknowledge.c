/* ShareAcknowledge: a member accepts, releases, rejects or renews records, and may close its
 * session. */
#include "broker/handlers/queues/share_call.h"

static void answer(struct request *req)
{
    thread_assert(&NET);
    struct share_call *c = req->state;
    struct share_acknowledge_response *out = req->out;
    size_t count = (size_t)c->named_count;
    struct share_acknowledge_partition_result *o = arena_need(&req->arena, sizeof(*o) * count);
    struct share_acknowledge_topic_result *t = nullptr;
    out->responses = arena_need(&req->arena, sizeof(*t) * count);
    FOR_EACH (n, c->named, c->named_count) {
        if (t == nullptr || !uuid_equal(t->topic_id, n->id.topic_id)) {
            t = &out->responses[out->responses_count++];
            *t = (struct share_acknowledge_topic_result){n->id.topic_id, o, 0};
        }
        struct current_leader leader = share_call_hint(c, n->id, n->error);
        *o++ = (struct share_acknowledge_partition_result){
            .partition_index = n->id.index,
            .error_code = (int16_t)n->error,
            .error_message = slice_from_text(n->reason),
            .current_leader = {leader.leader_id, leader.leader_epoch}};
        t->partitions_count++;
    }
    out->node_endpoints = leader_hints_endpoints(&c->hints, req, &out->node_endpoints_count);
    out->acquisition_lock_timeout_ms = share_call_lock_ms(c);
    request_reply(req);
}

HANDLER(share_acknowledge)
{
    thread_assert(&NET);
    if (share_call_refuses(req, in->group_id, in->member_id, &out->error_message))
        return;
    struct share_call *c = req->state = arena_need(&req->arena, sizeof(*c));
    share_call_init(c, req, in->topics, in->topics_count);
    c->session.group = in->group_id;
    c->session.member = in->member_id;
    c->session.epoch = in->share_session_epoch;
    c->may_renew = in->is_renew_ack;
    enum error_code err = in->share_session_epoch == SESSION_EPOCH_OPEN
                              ? ERR_INVALID_SHARE_SESSION_EPOCH
                              : share_call_begin(c);
    if (err != ERR_NONE)
        share_call_fail(req, err, nullptr, &out->error_message);
    else
        share_call_acknowledge(c, answer);
}
