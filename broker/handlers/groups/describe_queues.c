/* DescribeQueues: share groups for `millrace queue` and the console. QueueFigures: this broker's
 * share of it. */
#include "broker/core/config/share_settings.h"
#include "broker/core/coordinators/groups_share.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/scans.h"
#include "broker/features/queues/queue_stats.h"
#include "broker/node.h"
#include "broker/observe/why/facts.h"

struct listing {
    struct request *req;
    const struct queue_stats *stats;
    const struct access_view *view;
    VEC(struct describe_queues_queue) queues;
};

static void members_fill(struct arena *arena, const struct group_share *g,
                         struct describe_queues_queue *q)
{
    q->members = describe_queues_member_array(arena, q->size);
    FOR_EACH (m, g->members.items, g->members.count) {
        struct slice host = arena_copy(arena, m->client_host);
        size_t slash = host.size > 0 && host.data[0] == '/';
        q->members[q->members_count++] = (struct describe_queues_member){
            arena_copy(arena, m->id), arena_copy(arena, m->client_id),
            slice_of(host.data + slash, host.size - slash), (int32_t)m->assigned.count};
    }
}

static void seen(void *arg, struct slice id, const struct group_share *g)
{
    struct listing *l = arg;
    struct request *req = l->req;
    const struct describe_queues_request *in = req->in;
    struct describe_queues_response *out = req->out;
    if (!access_view_shows(l->view, ACL_GROUP, id, ACL_DESCRIBE))
        return;
    struct share_settings settings = share_settings_of(&req->node->config, req->image, id);
    struct describe_queues_queue q = {.group = arena_copy(&req->arena, id),
                                      .paused = settings.paused,
                                      .letters_topic = SLICE(""),
                                      .size = (int32_t)g->members.count,
                                      .first_row = out->rows_count};
    bool open = access_view_shows(l->view, ACL_GROUP, id, ACL_DESCRIBE_CONFIGS);
    if (open)
        q.letters_topic = settings.letters_topic;
    if (!slice_is_null(in->group))
        members_fill(&req->arena, g, &q);
    int count;
    const struct queue_row *rows = queue_stats_of(l->stats, id, &count);
    FOR_EACH (row, rows, count)
        if (access_view_shows(l->view, ACL_TOPIC, row->topic, ACL_DESCRIBE))
            out->rows[out->rows_count++] = open ? *row : queue_stats_without_settings(*row);
    q.rows_count = out->rows_count - q.first_row;
    vec_push(&l->queues, q);
}

/* Runs on the scans thread. */
static void fill(struct request *req)
{
    const struct describe_queues_request *in = req->in;
    struct describe_queues_response *out = req->out;
    struct listing *l = req->state;
    int count;
    (void)queue_stats_of(l->stats, in->group, &count);
    out->rows = describe_queues_queue_row_array(&req->arena, count);
    out->error_code = (int16_t)groups_share_stored(req->node->groups, in->group, seen, l);
    out->queues = describe_queues_queue_array(&req->arena, (int32_t)l->queues.count);
    FOR_EACH (q, l->queues.items, l->queues.count)
        out->queues[out->queues_count++] = *q;
    vec_deinit(&l->queues);
    if (out->error_code == ERR_NONE && out->queues_count == 0 && !slice_is_null(in->group)) {
        out->error_code = ERR_GROUP_ID_NOT_FOUND;
        out->error_message = SLICE("There is no share group with this name.");
    }
}

static void counted(struct request *req)
{
    thread_assert(&NET);
    struct listing *l = arena_need(&req->arena, sizeof(*l));
    *l = (struct listing){.req = req, .stats = req->state, .view = access_view(req)};
    req->state = l;
    scans_reply(req->node->scans, req, fill);
}

HANDLER(describe_queues)
{
    thread_assert(&NET);
    if (!slice_is_null(in->group) &&
        access_refuses(req, ACL_GROUP, in->group, ACL_DESCRIBE, &out->error_code))
        return;
    if (!shares_enabled(req->image)) {
        out->error_code = ERR_UNSUPPORTED_VERSION;
        out->error_message = SLICE("Share groups are off: share.version is 0. After an upgrade, "
                                   "`millrace cluster upgrade` switches them on.");
        request_reply(req);
        return;
    }
    struct queue_stats *stats = req->state = queue_stats_new(&req->arena, req->image);
    queue_stats_want(stats, in->group);
    queue_stats_gather(stats, req, counted);
}

HANDLER(queue_figures)
{
    thread_assert(&NET);
    *out = queue_stats_own(req->node->subsystems.queues, in, &req->arena);
    request_reply(req);
}
