/* Takes requests of consoles off the network threads. Scrapes have another thread. */
#include "broker/observe/inspect/inspector.h"

#include "broker/core/access/acl/permits.h"
#include "broker/core/requests/conn.h"
#include "broker/core/requests/request_quota.h"
#include "broker/core/requests/scans.h"
#include "broker/observe/inspect/figures.h"
#include "broker/observe/inspect/schema_view.h"
#include "broker/observe/inspect/search.h"
#include "broker/observe/inspect/selection.h"
#include "proto/base/clock.h"

constexpr int SEARCHERS = 2;
constexpr int LOOK_UP_MS = 5000; /* the console waits twice as long for a round */

struct inspector {
    const struct services *from;
    struct work_queue *figures, *queries, *searches;
    struct mutex lock;
    struct history *history; /* set once, under the lock */
};

struct inspector *inspector_new(const struct services *from)
{
    struct inspector *in = mem_zalloc(sizeof(*in));
    in->from = from;
    in->figures = work_queue_new("figures", 1);
    in->queries = work_queue_new("queries", 1);
    in->searches = work_queue_new("search", SEARCHERS);
    mutex_init(&in->lock);
    return in;
}

void inspector_start(struct inspector *in)
{
    mutex_lock(&in->lock);
    if (in->history == nullptr)
        in->history = history_start(in->from);
    mutex_unlock(&in->lock);
}

void inspector_free(struct inspector *in)
{
    work_queue_free(in->figures);
    work_queue_free(in->queries);
    work_queue_free(in->searches);
    history_stop(in->history);
    mutex_deinit(&in->lock);
    free(in);
}

static void figures_run(struct request *req)
{
    figures_fill(req, req->state);
}

void inspector_figures(struct inspector *in, struct request *req)
{
    inspector_start(in);
    req->state = in->history;
    scans_reply(in->figures, req, figures_run);
}

void inspector_query(struct inspector *in, struct request *req, void (*fill)(struct request *req))
{
    scans_reply(in->queries, req, fill);
}

struct search_job {
    struct quota_limit quota;
    struct schema_view schemas;
};

/* The hits count for the user's quota like the records of a Fetch. */
static void round_run(struct request *req)
{
    struct search_job *job = req->state;
    const struct quota_limit *quota = &job->quota;
    struct search_records_response *out = req->out;
    double bytes = 0;
    job->schemas.deadline_ms = clock_monotonic_ms() + LOOK_UP_MS;
    const struct search_records_request *in = req->in;
    search_run(req->parts->replicas, schema_view_client(&job->schemas),
               schema_view_topic(&job->schemas, in->topic_id, &req->arena), in,
               quota_limit_most(quota), &req->arena, out);
    FOR_EACH (hit, out->hits, out->hits_count)
        bytes += (double)selection_hit_bytes(hit);
    req->throttle_ms = quotas_record(req->parts->quotas, quota, bytes);
}

void inspector_search(struct inspector *in, struct request *req)
{
    struct search_job *job = req->state = arena_need(&req->arena, sizeof(*job));
    const struct permits *permits = req->conn->permits;
    inspector_start(in);
    job->quota = request_quota(req, QUOTA_FETCH);
    job->schemas = (struct schema_view){
        .services = in->from,
        .user = arena_text(&req->arena, request_principal(req)->name),
        .groups = arena_copy(&req->arena,
                             permits != nullptr ? permits_client(permits)->groups : SLICE("")),
        .address = arena_copy(&req->arena, conn_address(req->conn)),
        .remembers = true};
    scans_reply(in->searches, req, round_run);
}
