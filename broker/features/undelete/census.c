/* See census.h. */
#include "broker/features/undelete/census.h"

#include <errno.h>

#include "broker/core/cluster/peers.h"
#include "broker/core/cluster/wiring.h"
#include "broker/features/undelete/purger.h"
#include "broker/features/undelete/verdict.h"
#include "coord/image/best_log.h"
#include "proto/base/ids.h"
#include "proto/base/work_queue.h"
#include "replication/replicas/shelf.h"

constexpr int BROKER_MS = 8000;

/* It is in the request's arena. */
struct census {
    struct request *req;
    struct counted_topic *topics;
    int count;
    census_done *done;
    struct deleted_replicas_request question;
    struct deleted_replicas_response own;
};

/* --- One broker --- */

static void topic_answer(struct request *req, const struct image_topic *topic,
                         struct deleted_replicas_topic_result *out)
{
    int32_t self = req->parts->self->id;
    out->replicas =
        arena_need(&req->arena, (size_t)topic->partitions_count * sizeof(*out->replicas));
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct log_report report = {0};
        struct buffer text = {0};
        if (!ids_contain(topic->partitions[i].replicas, topic->partitions[i].replicas_count, self))
            continue;
        int64_t bytes = shelf_report(req->parts->replicas, topic->id, i, &report);
        if (bytes < 0 && fs_is_short((int)bytes))
            continue; /* it is not known now */
        if (bytes < 0)
            report =
                (struct log_report){.condition = bytes == -ENOENT ? LOG_DOUBTFUL : LOG_DAMAGED};
        log_report_print(&report, &text);
        out->replicas[out->replicas_count++] = (struct deleted_replicas_replica){
            .partition = i, .bytes = bytes, .report = arena_copy(&req->arena, buffer_slice(&text))};
        buffer_deinit(&text);
    }
}

void census_answer(struct request *req, const struct deleted_replicas_request *in,
                   struct deleted_replicas_response *out)
{
    struct image *img = wiring_image(req->parts->wiring);
    out->topics_count = img != nullptr ? MAX(in->topics_count, 0) : 0;
    out->topics = deleted_replicas_topic_result_array(&req->arena, out->topics_count);
    for (int32_t i = 0; i < out->topics_count; i++) {
        const struct deleted_topic *row = image_find_deleted(img, in->topics[i].topic_id);
        if (row != nullptr && row->deleted_index == in->topics[i].deleted_index)
            topic_answer(req, &deleted_content_decode(row, &req->arena)->topic, &out->topics[i]);
    }
    image_unref(img);
}

/* --- All brokers --- */

static void replica_note(struct counted_topic *t, int32_t node_id,
                         const struct deleted_replicas_replica *in, struct arena *arena)
{
    if (image_find_partition(t->topic, in->partition) == nullptr)
        return;
    struct image_partition *p = &t->topic->partitions[in->partition];
    if (p->reports == nullptr)
        p->reports = arena_need(arena, (size_t)p->replicas_count * sizeof(*p->reports));
    char *text = slice_to_text(in->report);
    const char *at = text;
    if (p->reports_count < p->replicas_count &&
        log_report_parse(&at, &p->reports[p->reports_count]) == 0)
        p->reports[p->reports_count++].node_id = node_id;
    free(text);
    t->bytes[in->partition] = MAX(t->bytes[in->partition], in->bytes);
}

static void answered(void *arg, int32_t node_id, int err, const void *response)
{
    struct census *c = arg;
    const struct deleted_replicas_response *out = response;
    for (int i = 0; err == 0 && i < MIN(out->topics_count, c->count); i++)
        FOR_EACH (replica, out->topics[i].replicas, out->topics[i].replicas_count)
            replica_note(&c->topics[i], node_id, replica, &c->req->arena);
}

static void end(struct request *req, void *arg)
{
    struct census *c = arg;
    req->conn->scanning = false;
    c->done(req, c->topics, c->count);
}

static void own_part(void *arg)
{
    struct census *c = arg;
    struct request *req = c->req;
    if (!thread_has_role(&NET)) /* or the node stops */
        census_answer(req, &c->question, &c->own);
    answered(c, req->parts->self->id, 0, &c->own);
    FOR_EACH (t, c->topics, c->count)
        t->problem = verdict_on_replicas(req->image, t->topic, &req->arena);
    request_resume(req, end, c);
}

static void all_answered(void *arg)
{
    struct census *c = arg;
    work_queue_run(purger_queue(c->req->parts->services->subsystems->undelete), own_part, c);
}

void census_take(struct request *req, struct counted_topic *topics, int count, census_done *done)
{
    struct census *c = arena_need(&req->arena, sizeof(*c));
    *c = (struct census){.req = req, .topics = topics, .count = count, .done = done};
    c->question.topics = deleted_replicas_topic_array(&req->arena, count);
    FOR_EACH (t, topics, count) {
        t->topic = &deleted_content_decode(t->row, &req->arena)->topic;
        t->bytes = arena_need(&req->arena, (size_t)t->topic->partitions_count * sizeof(*t->bytes));
        c->question.topics[c->question.topics_count++] = (struct deleted_replicas_topic){
            .topic_id = t->row->id, .deleted_index = t->row->deleted_index};
    }
    struct peers_question question = {.api_key = API_DELETED_REPLICAS,
                                      .message = &c->question,
                                      .timeout_ms = BROKER_MS,
                                      .except = req->parts->self->id,
                                      .answered = answered,
                                      .done = all_answered,
                                      .arg = c};
    request_hold(req);
    req->conn->scanning = true; /* so that no client can fill the queue */
    peers_ask(req->parts->services->side_peers, req->thread, req->image, &question);
}
