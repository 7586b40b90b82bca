/* Takes requests of consoles off the network threads. Scrapes have another thread. */
#include "broker/observe/inspect/inspector.h"

#include "broker/core/requests/request_quota.h"
#include "broker/core/requests/scans.h"
#include "broker/observe/inspect/figures.h"
#include "broker/observe/inspect/search.h"

#define SEARCHERS 2

struct searcher {
    struct scans *thread;
    _Atomic int rounds; /* rounds that are running or waiting */
};

struct inspector {
    struct quorum *quorum;
    struct replicas *replicas;
    struct queues *queues;
    struct mutex lock;
    /* set once, under the lock */
    struct history *history;
    struct scans *figures;
    struct scans *queries;
    struct searcher searchers[SEARCHERS];
};

struct round {
    struct searcher *searcher;
    struct quota_limit quota;
};

struct inspector *inspector_new(struct quorum *quorum, struct replicas *replicas,
                                struct queues *queues)
{
    struct inspector *in = mem_zalloc(sizeof(*in));
    in->quorum = quorum;
    in->replicas = replicas;
    in->queues = queues;
    mutex_init(&in->lock);
    return in;
}

void inspector_start(struct inspector *in)
{
    mutex_lock(&in->lock);
    if (in->history == NULL) {
        in->history = history_start(in->quorum, in->replicas, in->queues);
        in->figures = scans_start();
        FOR_EACH (s, in->searchers, SEARCHERS)
            s->thread = scans_start();
    }
    mutex_unlock(&in->lock);
}

void inspector_free(struct inspector *in)
{
    scans_stop(in->figures);
    scans_free(in->figures);
    scans_stop(in->queries);
    scans_free(in->queries);
    FOR_EACH (s, in->searchers, SEARCHERS) {
        scans_stop(s->thread);
        scans_free(s->thread);
    }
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
    mutex_lock(&in->lock);
    if (in->queries == NULL)
        in->queries = scans_start();
    mutex_unlock(&in->lock);
    scans_reply(in->queries, req, fill);
}

/* The hits count for the user's quota like the records of a Fetch. */
static void round_run(struct request *req)
{
    const struct round *round = req->state;
    struct search_records_response *out = req->out;
    double bytes = 0;
    search_run(req->parts->replicas, req->in, quota_limit_most(&round->quota), &req->arena, out);
    FOR_EACH (hit, out->hits, out->hits_count)
        bytes += (double)(hit->key.size + hit->value.size + hit->headers.size);
    req->throttle_ms = quotas_record(req->parts->quotas, &round->quota, bytes);
    round->searcher->rounds--;
}

void inspector_search(struct inspector *in, struct request *req)
{
    struct round *round = req->state = arena_need(&req->arena, sizeof(*round));
    inspector_start(in);
    round->quota = request_quota(req, QUOTA_FETCH);
    FOR_EACH (s, in->searchers, SEARCHERS)
        if (round->searcher == NULL || s->rounds < round->searcher->rounds)
            round->searcher = s;
    round->searcher->rounds++;
    scans_reply(round->searcher->thread, req, round_run);
}
