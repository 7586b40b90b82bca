/* A call's thread encodes and decodes. The HTTP thread only moves the bytes. */
#include "broker/console/ask.h"

#include <errno.h>

#include "broker/console/login.h"
#include "broker/core/cluster/peers.h"
#include "broker/core/requests/proxy.h"
#include "broker/core/requests/rights.h"
#include "broker/self.h"
#include "coord/quorum/pending.h"
#include "proto/base/clock.h"

#define CLIENT_ID "millrace-console"
constexpr int LINES_IDLE_MAX = 16;
constexpr int ANSWER_COPIES = 2;  /* that a call holds of an answer at one time */
constexpr int MUTE_MS_MAX = 2000; /* a longer wait for a quota is refused, except in a stream */

struct line {
    struct list link;
    int32_t node;
    struct client *client;
};

/* A client over its quota is muted for a while. The console has no connection for a user, so it
 * keeps that time for each user and API. */
struct mute {
    char *user;
    int16_t api_key;
    int64_t until_ms;
};

struct lines {
    struct list idle, busy; /* HTTP thread only */
    int idle_count;         /* likewise */
    struct mutex lock;
    VEC(struct mute) mutes; /* guarded by lock */
};

/* One request under way. */
struct flight {
    struct call *call;
    struct console *console;
    const struct image_broker *broker;
    struct line *line;
    struct proxy_request in;
    struct buffer frame; /* the request, then the answer */
    enum error_code err;
    int32_t muted_ms;
    bool too_large; /* the answer was dropped */
};

/* --- Connections --- */

struct lines *lines_new(void)
{
    struct lines *l = mem_zalloc(sizeof(*l));
    list_init(&l->idle);
    list_init(&l->busy);
    mutex_init(&l->lock);
    return l;
}

static void line_free(struct list *link) ON(NET)
{
    struct line *line = CONTAINER_OF(link, struct line, link);
    client_free(line->client);
    free(line);
}

void lines_close(struct lines *l)
{
    list_splice(&l->idle, &l->busy);
    for (struct list *link; (link = list_pop_front(&l->idle)) != nullptr;)
        line_free(link);
}

void lines_free(struct lines *l)
{
    FOR_EACH (m, l->mutes.items, l->mutes.count)
        free(m->user);
    vec_deinit(&l->mutes);
    mutex_deinit(&l->lock);
    free(l);
}

static struct line *line_take(struct lines *l, int32_t node)
{
    struct line *found = nullptr;
    LIST_FOR_EACH (line, &l->idle, struct line, link)
        if (line->node == node)
            found = line;
    l->idle_count -= found != nullptr;
    found = found != nullptr ? found : mem_zalloc(sizeof(*found));
    found->node = node;
    list_remove(&found->link);
    list_push_back(&l->busy, &found->link);
    return found;
}

static void line_return(struct lines *l, struct line *line) ON(NET)
{
    list_remove(&line->link);
    list_push_back(&l->idle, &line->link);
    if (l->idle_count == LINES_IDLE_MAX)
        line_free(list_pop_front(&l->idle));
    else
        l->idle_count++;
}

/* --- On network threads --- */

static void land(void *arg, const struct proxy_response *out)
{
    struct flight *f = arg;
    f->err = out->error_code;
    f->muted_ms = out->muted_ms;
    buffer_clear(&f->frame);
    if (call_has_memory(f->call, ANSWER_COPIES * out->frame.size))
        buffer_append_slice(&f->frame, out->frame);
    else
        f->too_large = true;
    sem_post(&f->call->woken);
}

static void answered(void *arg, int err, const void *response)
{
    thread_assert(&NET);
    struct flight *f = arg;
    struct proxy_response failure = {.error_code = err == -ETIMEDOUT ? ERR_REQUEST_TIMED_OUT
                                                                     : ERR_BROKER_NOT_AVAILABLE};
    if (!f->console->stopping)
        line_return(f->console->lines, f->line);
    land(f, err == 0 ? response : &failure);
}

static void remote_send(void *arg)
{
    thread_assert(&NET);
    struct flight *f = arg;
    const struct console_parts *parts = &f->console->parts;
    f->line = f->console->stopping ? nullptr : line_take(f->console->lines, f->broker->node_id);
    if (f->line != nullptr &&
        peers_connect_as_node(parts->peers, parts->thread, f->broker, CLIENT_ID, &f->line->client))
        client_send(f->line->client, API_PROXY, 0, &f->in, f->in.timeout_ms, answered, f);
    else
        answered(f, -ECANCELED, nullptr);
}

/* --- Quotas --- */

static void mute_add(struct call *c, int16_t api_key, int32_t ms)
{
    struct lines *l = c->console->lines;
    struct mute m = {slice_to_text(c->user), api_key, clock_monotonic_ms() + ms};
    mutex_lock(&l->lock);
    vec_push(&l->mutes, m);
    mutex_unlock(&l->lock);
}

static bool mute_wait(struct call *c, int16_t api_key)
{
    struct lines *l = c->console->lines;
    int64_t now_ms = clock_monotonic_ms(), wait_ms = 0;
    mutex_lock(&l->lock);
    for (size_t i = l->mutes.count; i-- > 0;) {
        const struct mute *m = &l->mutes.items[i];
        if (m->until_ms <= now_ms) {
            free(m->user);
            vec_remove(&l->mutes, i);
        } else if (m->api_key == api_key && slice_equals_text(c->user, m->user)) {
            wait_ms = MAX(wait_ms, m->until_ms - now_ms);
        }
    }
    mutex_unlock(&l->lock);
    for (; c->streams && wait_ms > MUTE_MS_MAX; wait_ms -= MUTE_MS_MAX)
        if (!call_pause(c, MUTE_MS_MAX) || !call_flush(c))
            break;
    if (wait_ms > MUTE_MS_MAX)
        return call_fail(c, ERR_THROTTLING_QUOTA_EXCEEDED,
                         "You have exceeded a quota. Try again in %lld s.",
                         (long long)wait_ms / 1000 + 1);
    return call_pause(c, wait_ms);
}

/* --- On the call's thread --- */

/* Requests to other brokers have fixed versions, so that they work during an upgrade. */
static int16_t version_of(const struct api_info *api, const void *in)
{
    static const struct {
        int16_t key, version;
    } FIXED[] = {{API_PRODUCE, 12},
                 {API_LIST_OFFSETS, 7},
                 {API_OFFSET_COMMIT, 9},
                 {API_DESCRIBE_GROUPS, 6},
                 {API_DELETE_RECORDS, 2},
                 {API_DELETE_GROUPS, 2},
                 {API_CONSUMER_GROUP_DESCRIBE, 0}};
    if (api->key == API_OFFSET_COMMIT &&
        ((const struct offset_commit_request *)in)->retention_time_ms > 0)
        return 4; /* the last one with that field */
    FOR_EACH (fixed, FIXED, ARRAY_COUNT(FIXED))
        if (fixed->key == api->key)
            return fixed->version;
    return api->version_max;
}

static void flight_start(struct call *c, const struct api_info *api, const struct ask *ask,
                         struct flight *f)
{
    struct request_header header = {api->key, version_of(api, ask->in), 0, SLICE(CLIENT_ID)};
    struct wire_writer w;
    wire_writer_init(&w, &f->frame);
    request_frame_encode(&w, &header, ask->in);
    wire_writer_deinit(&w);
    f->in.frame = slice_of(f->frame.data + FRAME_LENGTH_SIZE, f->frame.size - FRAME_LENGTH_SIZE);
    if (ask->node == c->parts->self->id)
        proxy_start(c->parts->server, &f->in, land, f);
    else if (f->broker == nullptr || f->broker->fenced)
        land(f, &(struct proxy_response){.error_code = ERR_BROKER_NOT_AVAILABLE});
    else
        net_call(c->parts->thread, remote_send, f);
}

static void flight_end(struct call *c, const struct api_info *api, struct ask *ask,
                       struct flight *f)
{
    struct wire_reader r;
    int32_t correlation_id;
    void *out = arena_need(&c->arena, api->response.struct_size);
    wire_reader_init(&r, arena_copy(&c->arena, buffer_slice(&f->frame)), &c->arena);
    buffer_deinit(&f->frame);
    if (f->too_large)
        call_refuse_memory(c);
    ask->err = f->too_large ? c->error : f->err;
    if (ask->err == ERR_NONE &&
        (response_header_decode(&r, api->key, version_of(api, ask->in), &correlation_id) != 0 ||
         api->response.decode(&r, version_of(api, ask->in), out) != 0))
        ask->err = ERR_UNKNOWN_SERVER_ERROR;
    ask->out = ask->err == ERR_NONE ? out : nullptr;
    if (f->muted_ms > 0)
        mute_add(c, api->key, f->muted_ms);
}

void ask_all(struct call *c, int16_t api_key, struct ask *asks, size_t count, int64_t timeout_ms)
{
    if (!call_ok(c) || !login_is_trusted(c, rights_outlast(api_key)) || !mute_wait(c, api_key)) {
        FOR_EACH (ask, asks, count)
            *ask = (struct ask){ask->node, ask->in, nullptr, c->error};
        return;
    }
    const struct api_info *api = api_find(api_key);
    struct image *img = quorum_image(c->parts->quorum);
    struct flight *flights = CALL_ARRAY(c, struct flight, count);
    for (size_t i = 0; i < count; i++) {
        flights[i] = (struct flight){.call = c,
                                     .console = c->console,
                                     .broker = image_find_broker(img, asks[i].node),
                                     .in = {.user = c->user,
                                            .groups = c->groups,
                                            .peer = c->peer,
                                            .timeout_ms = (int32_t)timeout_ms}};
        flight_start(c, api, &asks[i], &flights[i]);
    }
    semaphore_wait(&c->woken, count);
    for (size_t i = 0; i < count; i++)
        flight_end(c, api, &asks[i], &flights[i]);
    image_unref(img);
}

struct ask *ask_brokers(struct call *c, const struct inspect_broker_request *in)
{
    struct ask *asks = CALL_ARRAY(c, struct ask, c->img->brokers_count);
    for (int i = 0; i < c->img->brokers_count; i++)
        asks[i] = (struct ask){.node = c->img->brokers[i]->node_id, .in = in};
    ask_all(c, API_INSPECT_BROKER, asks, (size_t)c->img->brokers_count, ASK_FIGURES_MS);
    return asks;
}

const void *ask_node(struct call *c, int32_t node, int16_t api_key, const void *in)
{
    struct ask ask = {.node = node, .in = in};
    ask_all(c, api_key, &ask, 1, ASK_WAIT_MS);
    call_check(c, (int16_t)ask.err, SLICE_NULL);
    return ask.out;
}

const void *ask_here(struct call *c, int16_t api_key, const void *in)
{
    return ask_node(c, c->parts->self->id, api_key, in);
}

bool ask_has(struct call *c, int64_t count, int64_t wanted)
{
    if (count != wanted)
        call_fail(c, ERR_UNKNOWN_SERVER_ERROR, "The broker's response does not match the request.");
    return call_ok(c);
}

/* A command that changes nothing, as in broker/core/requests/catch_up.c. */
bool ask_catch_up(struct call *c)
{
    struct quorum_pending pending;
    struct delete_topic nothing = {.topic_id = UUID_ZERO};
    quorum_begin(c->parts->quorum, COMMAND(delete_topic, &nothing), ASK_CHANGE_MS / 3, &pending);
    return quorum_wait(&pending) == ERR_UNKNOWN_TOPIC_ID;
}
