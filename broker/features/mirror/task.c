/* See task.h. Connections belong to one network thread, which posts a semaphore for each
 * answer. */
#include "broker/features/mirror/task.h"

#include <stdarg.h>
#include <stdio.h>

#define SOURCE_MS      8000
#define PEER_MS        3000
#define COMMAND_MS     8000
#define COMMANDS_AHEAD 500
#define KIND_SHOWN     5

/* The versions in which a question is asked. All of them came with Kafka 3.0 at the latest. */
static const struct {
    int16_t api_key, min, max;
} VERSIONS[] = {{API_METADATA, 10, 12},
                {API_LIST_OFFSETS, 4, 7},
                {API_OFFSET_FETCH, 8, 9},
                {API_FIND_COORDINATOR, 4, 4},
                {API_LIST_GROUPS, 4, 5},
                {API_DESCRIBE_CONFIGS, 1, 4},
                {API_DESCRIBE_ACLS, 1, 3},
                {API_DESCRIBE_CLIENT_QUOTAS, 0, 1},
                {API_DESCRIBE_LOG_DIRS, 1, 4},
                {API_INCREMENTAL_ALTER_CONFIGS, 0, 1},
                {API_FETCH, 12, 12}};

void errand_init(struct errand *e, const struct moving_parts *parts)
{
    *e = (struct errand){.parts = parts, .thread = net_data_thread(parts->net, 0)};
    sem_init(&e->answered, 0, 0);
    sem_init(&e->applied, 0, 0);
}

static void await(struct errand *e, size_t count)
{
    while (count > 0)
        count -= sem_wait(&e->answered) == 0;
}

static void disconnect(void *arg)
{
    struct errand *e = arg;
    thread_assert(&NET);
    source_free(e->source);
    e->source = NULL;
    MAP_FOR_EACH (entry, &e->clients)
        client_free(entry->value);
    map_deinit(&e->clients);
    e->clients = (struct map){0};
}

void errand_cancel(struct errand *e)
{
    e->canceled = true;
    net_call_wait(e->thread, disconnect, e);
}

static void forget(struct errand *e)
{
    (void)errand_wait(e);
    FOR_EACH (img, e->images.items, e->images.count)
        image_unref(*img);
    vec_clear(&e->images);
    vec_clear(&e->findings);
    arena_deinit(&e->arena);
    e->mirror = NULL;
    e->dry = false;
}

static void filters_free(struct errand *e)
{
    topic_regex_free(e->topics);
    topic_regex_free(e->groups);
    e->topics = e->groups = NULL;
}

void errand_end(struct errand *e)
{
    forget(e);
    net_call_wait(e->thread, disconnect, e);
}

void errand_deinit(struct errand *e)
{
    forget(e);
    filters_free(e);
    vec_deinit(&e->images);
    vec_deinit(&e->findings);
    vec_deinit(&e->submitted);
    buffer_deinit(&e->connected);
    sem_destroy(&e->answered);
    sem_destroy(&e->applied);
}

bool errand_refresh(struct errand *e)
{
    e->img = quorum_image(e->parts->quorum);
    vec_push(&e->images, e->img);
    const struct image_resource *mirror = image_find_mirror(e->img, e->name);
    e->mirror = mirror != NULL ? mirror : e->mirror;
    e->exists = mirror != NULL;
    return e->exists;
}

bool errand_begin(struct errand *e, struct slice name)
{
    forget(e);
    e->acls = ACLS_UNTRIED;
    e->name = arena_copy(&e->arena, name);
    return errand_refresh(e) && errand_suppose(e, e->mirror);
}

static bool filter_make(struct errand *e, const char *key, struct topic_regex **out)
{
    struct slice pattern = mirror_setting(e->mirror, key);
    char reason[160];
    return slice_is_null(pattern) || topic_regex_new(pattern, out, reason) == 0 ||
           errand_problem(e, "The expression for %s is not valid: %s", key, reason);
}

bool errand_suppose(struct errand *e, const struct image_resource *mirror)
{
    e->mirror = mirror;
    struct slice wanted =
        arena_printf(&e->arena, SLICE_FMT " " SLICE_FMT " " SLICE_FMT, SLICE_ARG(e->name),
                     SLICE_ARG(mirror_setting(mirror, MIRROR_SOURCE)),
                     SLICE_ARG(mirror_setting(mirror, MIRROR_CLUSTER_ID)));
    if (e->connected.size > 0 && !slice_equal(wanted, buffer_slice(&e->connected)))
        net_call_wait(e->thread, disconnect, e);
    buffer_clear(&e->connected);
    buffer_append_slice(&e->connected, wanted);
    filters_free(e);
    return filter_make(e, MIRROR_TOPICS, &e->topics) && filter_make(e, MIRROR_GROUPS, &e->groups);
}

/* --- The mirror --- */

bool errand_copies(const struct errand *e, const char *what)
{
    return mirror_copies(e->mirror, what);
}

bool mirror_copies(const struct image_resource *mirror, const char *what)
{
    struct slice rest = mirror_setting(mirror, MIRROR_WITHOUT), entry;
    while (slice_next(&rest, ',', &entry))
        if (slice_equals_text(entry, what))
            return false;
    return true;
}

bool errand_is_paused(const struct errand *e)
{
    return slice_equals_text(mirror_setting(e->mirror, MIRROR_IS_PAUSED), "true");
}

bool errand_owns(const struct errand *e, const struct image_topic *topic)
{
    return topic != NULL && topic->mirror != NULL && e->name.size > 0 &&
           slice_equal(topic->mirror->name, e->name);
}

const struct image_topic **errand_topics(struct errand *e, int states, int32_t *count)
{
    const struct image_topic **topics =
        ERRAND_ARRAY(e, const struct image_topic *, e->img->topics_count);
    *count = 0;
    FOR_EACH (topic, e->img->topics, e->img->topics_count)
        if (errand_owns(e, *topic) && (MIRROR_BIT((*topic)->mirror->state) & states) != 0)
            topics[(*count)++] = *topic;
    return topics;
}

bool errand_is_over(struct errand *e)
{
    int seen = 0, over = MIRROR_BIT(MIRROR_PROMOTED);
    FOR_EACH (topic, e->img->topics, e->img->topics_count)
        seen |= errand_owns(e, *topic) ? MIRROR_BIT((*topic)->mirror->state) : 0;
    return (seen & ~MIRROR_BIT(MIRROR_STOPPED)) == over;
}

/* --- Sentences --- */

static void finding_add(struct errand *e, bool problem, const char *fmt, va_list args) PRINTF(3, 0);
static void finding_add(struct errand *e, bool problem, const char *fmt, va_list args)
{
    char text[1000];
    int same = 0;
    vsnprintf(text, sizeof(text), fmt, args);
    FOR_EACH (f, e->findings.items, e->findings.count) {
        if (slice_equals_text(f->said.sentence, text))
            return;
        if (f->kind == fmt && strcmp(fmt, "%.*s") != 0 && ++same == KIND_SHOWN) {
            f->more++;
            return;
        }
    }
    struct finding f = {.said = {problem, arena_text(&e->arena, text)}, .kind = fmt};
    vec_push(&e->findings, f);
}

void errand_note(struct errand *e, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    finding_add(e, false, fmt, args);
    va_end(args);
}

bool errand_problem(struct errand *e, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    finding_add(e, true, fmt, args);
    va_end(args);
    return false;
}

bool errand_denied(struct errand *e, int16_t error_code, const char *what, const char *right)
{
    if (strstr(error_name(error_code), "AUTHORIZATION") != NULL)
        return errand_problem(e, "The source refuses %s: the mirror's user needs %s.", what, right);
    return errand_problem(e, "The source does not give %s now: %s.", what, error_name(error_code));
}

struct slice errand_first_problem(const struct errand *e)
{
    FOR_EACH (f, e->findings.items, e->findings.count)
        if (f->said.problem)
            return f->said.sentence;
    return SLICE_NULL;
}

struct mirror_finding *errand_findings(const struct errand *e, struct arena *arena, int32_t *count)
{
    struct mirror_finding *all = arena_need(arena, sizeof(*all) * (e->findings.count + 1));
    *count = 0;
    FOR_EACH (f, e->findings.items, e->findings.count)
        all[(*count)++] = (struct mirror_finding){
            f->said.problem, f->more == 0 ? arena_copy(arena, f->said.sentence)
                                          : arena_printf(arena, SLICE_FMT " (%d more like this)",
                                                         SLICE_ARG(f->said.sentence), f->more)};
    return all;
}

/* --- Questions --- */

/* An answer is valid only on the network thread. So it travels encoded. */
struct asked {
    struct errand *errand;
    const struct api_info *api;
    const struct question *question;
    int16_t version; /* -1: there is no answer */
    struct buffer bytes;
};

struct asking {
    struct asked *all;
    size_t count;
    bool of_peers;
    const char *optional; /* what is asked for; NULL: the answer is needed */
};

static void answer_keep(struct asked *a, int16_t version, const void *response, const char *why)
{
    struct wire_writer w;
    wire_writer_init(&w, &a->bytes);
    a->version = response != NULL ? version : -1;
    if (response != NULL)
        a->api->response.encode(&w, version, response);
    else
        buffer_printf(&a->bytes, "%s", why);
    wire_writer_deinit(&w);
    sem_post(&a->errand->answered);
}

static void source_said(void *arg, const struct source_answer *answer)
{
    answer_keep(arg, answer->version, answer->response, answer->why);
}

static void peer_said(void *arg, int err, const void *response)
{
    answer_keep(arg, 0, err == 0 ? response : NULL, "");
}

static void peer_send(struct errand *e, struct asked *a) ON(NET)
{
    int32_t id = a->question->broker;
    struct client *client = map_find(&e->clients, MAP_KEY(id));
    if (!peers_connect_as_node(e->parts->peers, e->thread, image_find_broker(e->img, id),
                               "millrace-mirror", &client)) {
        peer_said(a, -ECANCELED, NULL);
        return;
    }
    map_put(&e->clients, MAP_KEY(id), client);
    client_send(client, a->api->key, 0, a->question->in, PEER_MS, peer_said, a);
}

static void source_ask(struct errand *e, struct asked *a) ON(NET)
{
    struct source_request r = {.broker = a->question->broker,
                               .api_key = a->api->key,
                               .message = a->question->in,
                               .timeout_ms = SOURCE_MS};
    FOR_EACH (v, VERSIONS, ARRAY_COUNT(VERSIONS)) {
        r.version_min = v->api_key == r.api_key ? v->min : r.version_min;
        r.version_max = v->api_key == r.api_key ? v->max : r.version_max;
    }
    if (e->source == NULL)
        e->source = source_new(
            e->thread,
            &(struct source_options){.config = e->parts->config,
                                     .net = e->parts->net,
                                     .name = e->name,
                                     .addresses = mirror_setting(e->mirror, MIRROR_SOURCE),
                                     .cluster_id = mirror_setting(e->mirror, MIRROR_CLUSTER_ID)});
    source_send(e->source, &r, source_said, a);
}

static void send_all(void *arg)
{
    const struct asking *asking = arg;
    thread_assert(&NET);
    FOR_EACH (a, asking->all, asking->count) {
        if (a->errand->canceled)
            answer_keep(a, 0, NULL, "this node is stopping");
        else if (asking->of_peers)
            peer_send(a->errand, a);
        else
            source_ask(a->errand, a);
    }
}

static const void *answer_decode(struct errand *e, const struct asked *a)
{
    void *out = arena_need(&e->arena, a->api->response.struct_size);
    struct wire_reader r;
    wire_reader_init(&r, arena_copy(&e->arena, buffer_slice(&a->bytes)), &e->arena);
    return a->api->response.decode(&r, a->version, out) == 0 ? out : NULL;
}

static bool ask(struct errand *e, int16_t api_key, struct question *questions, struct asking asking)
{
    bool all = true;
    asking.all = ERRAND_ARRAY(e, struct asked, asking.count);
    for (size_t i = 0; i < asking.count; i++)
        asking.all[i] = (struct asked){e, api_find(api_key), &questions[i], .version = -1};
    if (asking.count > 0)
        net_call_wait(e->thread, send_all, &asking);
    await(e, asking.count);
    for (size_t i = 0; i < asking.count; i++) {
        struct asked *a = &asking.all[i];
        questions[i].out = a->version >= 0 ? answer_decode(e, a) : NULL;
        all = all && questions[i].out != NULL;
        struct slice why = a->version < 0 ? buffer_slice(&a->bytes) : SLICE("bad answer");
        if (questions[i].out == NULL && asking.optional != NULL)
            errand_note(e, "The source does not name %s: " SLICE_FMT ".", asking.optional,
                        SLICE_ARG(why));
        else if (questions[i].out == NULL && !asking.of_peers)
            errand_problem(e, "Node %d cannot use the source: " SLICE_FMT ".", e->parts->self->id,
                           SLICE_ARG(why));
        buffer_deinit(&a->bytes);
    }
    return all;
}

bool errand_ask_all(struct errand *e, int16_t api_key, struct question *questions, size_t count)
{
    return ask(e, api_key, questions, (struct asking){.count = count});
}

void errand_ask_peers(struct errand *e, int16_t api_key, struct question *questions, size_t count)
{
    ask(e, api_key, questions, (struct asking){.count = count, .of_peers = true});
}

const void *errand_ask(struct errand *e, int32_t broker, int16_t api_key, const void *in)
{
    struct question q = {.broker = broker, .in = in};
    errand_ask_all(e, api_key, &q, 1);
    return q.out;
}

const void *errand_try(struct errand *e, int32_t broker, int16_t api_key, const void *in,
                       const char *what)
{
    struct question q = {.broker = broker, .in = in};
    ask(e, api_key, &q, (struct asking){.count = 1, .optional = what});
    return q.out;
}

struct question *errand_ask_each(struct errand *e, const struct metadata_response *m,
                                 int16_t api_key, const void *in)
{
    struct question *all = ERRAND_ARRAY(e, struct question, m->brokers_count);
    for (int32_t i = 0; i < m->brokers_count; i++)
        all[i] = (struct question){.broker = m->brokers[i].node_id, .in = in};
    errand_ask_all(e, api_key, all, (size_t)MAX(m->brokers_count, 0));
    return all;
}

/* --- Commands --- */

struct submitted {
    sem_t *applied;
    const char *what;
    struct slice name;
    enum error_code err;
    char reason[200];
};

static void applied(void *arg, enum error_code err, struct slice value)
{
    struct submitted *s = arg;
    s->err = err;
    if (err != ERR_NONE)
        snprintf(s->reason, sizeof(s->reason), SLICE_FMT,
                 SLICE_ARG(value.size > 0 ? value : slice_from_text(error_name(err))));
    sem_post(s->applied);
}

static void commands_await(struct errand *e)
{
    for (size_t left = e->submitted.count; left > 0;)
        left -= sem_wait(&e->applied) == 0;
    FOR_EACH (it, e->submitted.items, e->submitted.count) {
        const struct submitted *s = *it;
        e->refused = e->refused || s->err != ERR_NONE;
        if (s->err != ERR_NONE)
            errand_problem(e, "Could not %s " SLICE_FMT ": %s.", s->what, SLICE_ARG(s->name),
                           s->reason);
    }
    vec_clear(&e->submitted);
}

void errand_submit(struct errand *e, struct buffer *command, const char *what, struct slice name)
{
    struct submitted *s = arena_need(&e->arena, sizeof(*s));
    CHECK(!e->dry);
    if (e->submitted.count == COMMANDS_AHEAD)
        commands_await(e);
    *s = (struct submitted){
        .applied = &e->applied, .what = what, .name = arena_copy(&e->arena, name)};
    vec_push(&e->submitted, s);
    if (e->canceled)
        applied(s, ERR_REQUEST_TIMED_OUT, SLICE_NULL);
    else
        quorum_submit(e->parts->quorum, buffer_slice(command), COMMAND_MS, applied, s);
    buffer_deinit(command);
}

bool errand_wait(struct errand *e)
{
    commands_await(e);
    bool refused = e->refused;
    e->refused = false;
    return !refused;
}
