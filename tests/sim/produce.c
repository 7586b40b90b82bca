/* A leader's appends, and the requests that wait until they are replicated. */
#include "proto/records.h"
#include "tests/sim/node.h"

static void produce_answer(struct sim *s, const struct replica *r, const struct parked *w,
                           enum error_code err)
{
    struct message *m = message_new(w->answer, r->node, w->to);
    m->index = r->index;
    m->id = w->id;
    m->producer = w->producer;
    m->err = err;
    m->offset = w->base_offset;
    post(s, m);
}

enum error_code node_append(struct sim *s, int n, struct message *m, enum message_kind answer)
{
    struct replica *r = &s->nodes[n].replicas[m->index];
    struct partition *p = r->partition;
    struct partition_append_result result;
    struct partition_effects fx = {0};
    struct batch_header header;
    CHECK(batch_header_decode(buffer_slice(&m->bytes), &header) == 0);
    enum error_code err = partition_append(p, m->bytes.data, m->bytes.size, &header, m->acks,
                                           node_wall_ms(s, n), &result, &fx);
    replica_react(s, r, &fx);
    s->seen.refused_under_min += err == ERR_NOT_ENOUGH_REPLICAS;
    s->seen.duplicates += err == ERR_NONE && result.duplicate;
    if (batch_is_transactional(&header))
        trace(s, "node %d appends %s of producer %lld epoch %d at %lld: %s", n,
              batch_is_control(&header) ? "marker" : "batch", (long long)header.producer_id,
              header.producer_epoch, (long long)result.base_offset, error_name(err));
    struct parked w = {partition_leader_epoch(p),
                       result.base_offset,
                       result.end_offset,
                       m->id,
                       m->producer,
                       answer,
                       m->from};
    if (m->acks == -1 && err == ERR_NONE)
        vec_push(&r->parked, w);
    replica_storage(s, r, err, "an append");
    return err;
}

void produce_take(struct sim *s, int n, struct message *m)
{
    enum error_code err = node_append(s, n, m, MSG_PRODUCED);
    struct parked w = {.id = m->id, .producer = m->producer, .answer = MSG_PRODUCED, .to = CLIENT};
    if (m->acks == -1 && err != ERR_NONE)
        produce_answer(s, &s->nodes[n].replicas[m->index], &w, err);
}

void produce_check(struct sim *s, struct replica *r)
{
    struct partition *p = r->partition;
    for (size_t i = 0; i < r->parked.count;) {
        struct parked w = r->parked.items[i];
        enum error_code err = ERR_NOT_LEADER_OR_FOLLOWER;
        if (partition_role(p) == PARTITION_LEADER && partition_leader_epoch(p) == w.leader_epoch) {
            bool done = partition_high_watermark(p) >= w.end_offset;
            if (!done && !partition_is_under_min_isr(p)) {
                i++;
                continue;
            }
            s->seen.refused_after_append += !done;
            err = done ? ERR_NONE : ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
        }
        if (err == ERR_NONE)
            check_commit(s, r, &w);
        produce_answer(s, r, &w, err);
        vec_remove(&r->parked, i);
    }
}
