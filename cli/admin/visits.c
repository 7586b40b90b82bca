/* Each visit has a thread, because connecting and logging in block. */
#include "cli/admin/visits.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/work_queue.h"

struct visit *visits_add(struct visits *v, int32_t broker, struct slice host, int32_t port)
{
    const struct visit *failed = nullptr;
    FOR_EACH (it, v->all.items, v->all.count) {
        if (!slice_equals_text(host, (*it)->host) || (*it)->port != port)
            continue;
        if ((*it)->broker == broker)
            return *it;
        failed = (*it)->rc < 0 ? *it : failed;
    }
    struct visit *one = mem_alloc(sizeof(*one));
    *one = (struct visit){.host = slice_to_text(host), .port = port, .broker = broker};
    arena_init(&one->arena, 0);
    cluster_status_response_init(&one->status);
    if (failed != nullptr) {
        one->done = true;
        one->rc = failed->rc;
        buffer_append_slice(&one->why, buffer_slice(&failed->why));
    }
    vec_push(&v->all, one);
    return one;
}

static void ask(struct visit *v, int16_t api_key, const void *in, void *out)
{
    int16_t version = v->rc == 0 ? channel_version(v->channel, api_key, INT16_MAX) : -1;
    if (version < 0)
        return;
    v->rc = channel_ask(v->channel, api_key, version, in, &v->arena, out, v->rules.connect_ms);
    if (v->rc == -ENOTSUP)
        v->rc = 0;
    if (v->rc == 0)
        return;
    bool closed = (v->rc == -ECONNRESET || v->rc == -EPROTO) && v->rules.sasl == nullptr;
    buffer_printf(&v->why, "no answer to %s: %s%s", api_find(api_key)->name, strerror(-v->rc),
                  closed ? ". If it wants a password, add --user NAME" : "");
    channel_close(v->channel);
    v->channel = nullptr;
}

static void visit_run(void *arg)
{
    struct visit *v = arg;
    struct cluster_status_request status = {.restart_of = -1, .brief = true};
    struct describe_cluster_request about;
    describe_cluster_request_init(&about);
    about.include_fenced_brokers = true;
    int64_t began_us = clock_monotonic_us();
    buffer_clear(&v->why);
    v->rc = channel_open(&v->rules, v->host, v->port, &v->channel, &v->why);
    ask(v, API_DESCRIBE_CLUSTER, &about, &v->about);
    v->took_us = clock_monotonic_us() - began_us;
    ask(v, API_CLUSTER_STATUS, &status, &v->status);
}

void visits_run(struct visits *v, const struct login_rules *rules, int64_t timeout_ms)
{
    struct work_queue *queue = work_queue_new("visit", (int)v->all.count);
    FOR_EACH (it, v->all.items, v->all.count) {
        struct visit *one = *it;
        one->rules = *rules;
        one->rules.connect_ms = timeout_ms;
        if (!one->done)
            work_queue_run(queue, visit_run, one);
        one->done = true;
    }
    work_queue_free(queue);
}

void visits_deinit(struct visits *v)
{
    FOR_EACH (it, v->all.items, v->all.count) {
        channel_close((*it)->channel);
        buffer_deinit(&(*it)->why);
        arena_deinit(&(*it)->arena);
        free((*it)->host);
        free(*it);
    }
    vec_deinit(&v->all);
}
