/* The session and the acknowledgements of a ShareFetch or ShareAcknowledge. */
#include "broker/handlers/queues/share_call.h"

#include "broker/core/config/config_groups.h"
#include "broker/core/config/share_settings.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

constexpr int MEMBER_ID_SIZE_MAX = 36;

void share_call_fail(struct request *req, enum error_code err, const char *reason,
                     struct slice *message)
{
    CHECK(request_set_error(req, err));
    *message = slice_from_text(reason);
    request_reply(req);
}

bool share_call_refuses(struct request *req, struct slice group, struct slice member,
                        struct slice *message)
{
    if (!shares_enabled(req->image))
        share_call_fail(req, ERR_UNSUPPORTED_VERSION, nullptr, message);
    else if (slice_is_null(group))
        share_call_fail(req, ERR_INVALID_REQUEST, "The request has no group id.", message);
    else if (!access_allowed(req, ACL_GROUP, group, ACL_READ))
        share_call_fail(req, ERR_GROUP_AUTHORIZATION_FAILED, nullptr, message);
    else if (member.size == 0 || member.size > MEMBER_ID_SIZE_MAX)
        share_call_fail(req, ERR_INVALID_REQUEST, "A member id has 1 to 36 characters.", message);
    else
        return false;
    return true;
}

static void name(struct share_call *c, struct uuid topic_id, const struct share_topic_partition *p)
{
    int32_t count = p->acknowledgement_batches_count;
    struct share_ack *ack = arena_need(&c->req->arena, sizeof(*ack) * (size_t)count);
    c->named[c->named_count++] =
        (struct share_named){{topic_id, p->partition_index}, ack, count, .call = c};
    c->has_acks = c->has_acks || count > 0;
    FOR_EACH (b, p->acknowledgement_batches, count)
        *ack++ = (struct share_ack){b->first_offset, b->last_offset, b->acknowledge_types,
                                    b->acknowledge_types_count};
}

void share_call_init(struct share_call *c, struct request *req, const struct share_topic *topics,
                     int32_t topics_count)
{
    size_t count = 0;
    FOR_EACH (t, topics, topics_count)
        count += (size_t)t->partitions_count;
    c->req = req;
    c->named = arena_need(&req->arena, sizeof(*c->named) * count);
    c->session.connection = req->conn->number;
    c->session.payer = conn_payer(req->conn);
    FOR_EACH (t, topics, topics_count)
        FOR_EACH (p, t->partitions, t->partitions_count)
            name(c, t->topic_id, p);
}

enum error_code share_call_begin(struct share_call *c)
{
    struct request *req = c->req;
    if (c->named_count > 1)
        qsort(c->named, (size_t)c->named_count, sizeof(*c->named), session_partition_compare);
    if (c->session.caller != nullptr) {
        struct session_partition *added =
            arena_need(&req->arena, sizeof(*added) * (size_t)c->named_count);
        for (int32_t i = 0; i < c->named_count; i++)
            added[i] = c->named[i].id;
        c->session.added = added;
        c->session.added_count = c->named_count;
    }
    req->conn->member = true;
    return sessions_begin(queues_sessions(req->node->subsystems.queues), &c->session, &req->arena,
                          &c->view);
}

enum error_code share_call_place(const struct share_call *c, struct session_partition id,
                                 struct share_place *out)
{
    struct request *req = c->req;
    const struct image_topic *topic = image_find_topic_by_id(req->image, id.topic_id);
    *out = (struct share_place){0};
    if (topic == nullptr)
        return ERR_UNKNOWN_TOPIC_ID;
    if (!access_allowed(req, ACL_TOPIC, topic->name, ACL_READ))
        return ERR_TOPIC_AUTHORIZATION_FAILED;
    const struct image_partition *p = image_find_partition(topic, id.index);
    if (p == nullptr)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    out->row = image_find_share(req->image, c->session.group, id.topic_id, id.index);
    out->leads = p->leader == req->node->self.id;
    return ERR_NONE;
}

static void all_stored(struct request *req, void *arg)
{
    ((struct share_call *)arg)->stored(req);
}

/* Runs on any thread. */
static void one_stored(struct queue_wait *w, enum error_code err)
{
    struct share_named *n = CONTAINER_OF(w, struct share_named, wait);
    struct share_call *c = n->call;
    n->error = err;
    if (atomic_fetch_sub(&c->open, 1) == 1)
        request_resume(c->req, all_stored, c);
}

/* After ERR_NONE, one_stored() sets the error. */
static enum error_code acknowledge(struct share_call *c, struct share_named *n) ON(NET)
{
    struct share_acks acks = {c->view.holder, n->acks, n->acks_count, c->may_renew};
    struct share_place place;
    enum error_code err = share_call_place(c, n->id, &place);
    if (err == ERR_NONE)
        err = share_acks_check(&acks, &n->reason);
    if (err != ERR_NONE || n->acks_count == 0)
        return err;
    struct queue *q =
        place.row != nullptr ? queues_find(c->req->node->subsystems.queues, place.row) : nullptr;
    if (q == nullptr)
        return place.leads && place.row == nullptr ? ERR_UNKNOWN_TOPIC_OR_PARTITION
                                                   : ERR_NOT_LEADER_OR_FOLLOWER;
    c->lock_ms = queue_lock_ms(q);
    n->wait.done = one_stored;
    atomic_fetch_add(&c->open, 1);
    err = queue_acknowledge(q, &acks, &n->wait, &n->reason);
    if (err != ERR_NONE)
        atomic_fetch_sub(&c->open, 1);
    queue_unref(q);
    return err;
}

void share_call_acknowledge(struct share_call *c, void (*stored)(struct request *req))
{
    struct request *req = c->req;
    c->stored = stored;
    atomic_store(&c->open, 1);
    FOR_EACH (n, c->named, c->named_count) {
        enum error_code err =
            n->acks_count > 0 || c->session.caller == nullptr ? acknowledge(c, n) : ERR_NONE;
        if (err != ERR_NONE)
            n->error = err;
    }
    if (c->session.epoch == SESSION_EPOCH_CLOSE)
        queues_release(req->node->subsystems.queues, c->session.group, &c->view, true);
    /* A wake-up from another thread runs here only after this function. */
    if (atomic_fetch_sub(&c->open, 1) == 1)
        stored(req);
    else
        request_hold(req);
}

struct current_leader share_call_hint(struct share_call *c, struct session_partition id,
                                      enum error_code err)
{
    struct current_leader leader = {0};
    if (err == ERR_NOT_LEADER_OR_FOLLOWER)
        leader_hints_find(&c->hints, c->req, SLICE_NULL, id.topic_id, id.index, &leader);
    return leader;
}

int32_t share_call_lock_ms(const struct share_call *c)
{
    if (c->lock_ms != 0)
        return c->lock_ms;
    return (int32_t)config_group_number(c->req->parts->config, c->req->image, c->session.group,
                                        "share.record.lock.duration.ms");
}
