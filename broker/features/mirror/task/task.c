/* See task.h. Connections belong to one network thread, which posts a semaphore for each
 * answer. */
#include "broker/features/mirror/task/task.h"

#include <stdarg.h>
#include <stdio.h>

#include "broker/features/mirror/task/pair.h"
#include "broker/features/mirror/task/requests.h"
#include "coord/quorum/pending.h"
#include "proto/client/singly.h"
#include "proto/text/names.h"

constexpr int SOURCE_MS = 8000;
constexpr int SLOW_MS = 60000;
constexpr int PEER_MS = 3000;
constexpr int COMMAND_MS = 8000;
constexpr int COMMANDS_AHEAD = 500;
constexpr int KIND_SHOWN = 5;

void task_init(struct mirror_task *task, const struct services *parts,
               task_own_progress *own_progress)
{
    *task =
        (struct mirror_task){.parts = parts, .own_progress = own_progress, .thread = parts->thread};
    sem_init(&task->answered, 0, 0);
}

static void disconnect(void *arg)
{
    struct mirror_task *task = arg;
    thread_assert(&NET);
    source_free(task->source);
    task->source = nullptr;
    MAP_FOR_EACH (entry, &task->clients)
        client_free(entry->value);
    map_deinit(&task->clients);
    task->clients = (struct map){0};
}

void task_cancel(struct mirror_task *task)
{
    task->canceled = true;
    net_call_wait(task->thread, disconnect, task);
}

static void forget(struct mirror_task *task)
{
    (void)task_wait(task);
    FOR_EACH (img, task->images.items, task->images.count)
        image_unref(*img);
    vec_clear(&task->images);
    vec_clear(&task->findings);
    arena_deinit(&task->arena);
    task->mirror = nullptr;
    task->dry = false;
}

static void filters_free(struct mirror_task *task)
{
    regex_free(task->topics);
    regex_free(task->groups);
    regex_free(task->except);
    task->topics = task->groups = task->except = nullptr;
}

void task_end(struct mirror_task *task)
{
    forget(task);
    net_call_wait(task->thread, disconnect, task);
}

void task_deinit(struct mirror_task *task)
{
    forget(task);
    filters_free(task);
    vec_deinit(&task->images);
    vec_deinit(&task->findings);
    vec_deinit(&task->submitted);
    buffer_deinit(&task->connected);
    sem_destroy(&task->answered);
}

bool task_refresh(struct mirror_task *task)
{
    task->img = quorum_image(task->parts->quorum);
    vec_push(&task->images, task->img);
    const struct image_resource *mirror = image_find_mirror(task->img, task->name);
    task->mirror = mirror != nullptr ? mirror : task->mirror;
    task->exists = mirror != nullptr;
    return task->exists;
}

bool task_begin(struct mirror_task *task, struct slice name)
{
    forget(task);
    task->acls = ACLS_UNTRIED;
    task->name = arena_copy(&task->arena, name);
    return task_refresh(task) && task_suppose(task, task->mirror);
}

static bool filter_make(struct mirror_task *task, const char *key, struct regex **out)
{
    struct slice pattern = mirror_setting(task->mirror, key);
    char reason[160];
    return slice_is_null(pattern) || regex_new(REGEX_RE2, pattern, out, reason) == 0 ||
           task_problem(task, "The expression for %s is not valid: %s", key, reason);
}

bool task_suppose(struct mirror_task *task, const struct image_resource *mirror)
{
    task->mirror = mirror;
    struct slice wanted =
        arena_printf(&task->arena, SLICE_FMT " " SLICE_FMT " " SLICE_FMT " " SLICE_FMT,
                     SLICE_ARG(task->name), SLICE_ARG(mirror_setting(mirror, MIRROR_GENERATION)),
                     SLICE_ARG(mirror_setting(mirror, MIRROR_SOURCE)),
                     SLICE_ARG(mirror_setting(mirror, MIRROR_CLUSTER_ID)));
    if (task->connected.size > 0 && !slice_equal(wanted, buffer_slice(&task->connected)))
        net_call_wait(task->thread, disconnect, task);
    buffer_clear(&task->connected);
    buffer_append_slice(&task->connected, wanted);
    filters_free(task);
    return filter_make(task, MIRROR_TOPICS, &task->topics) &&
           filter_make(task, MIRROR_EXCEPT, &task->except) &&
           filter_make(task, MIRROR_GROUPS, &task->groups);
}

/* --- The mirror --- */

bool task_copies(const struct mirror_task *task, const char *what)
{
    return mirror_copies(task->mirror, what);
}

bool mirror_copies(const struct image_resource *mirror, const char *what)
{
    return !names_have(mirror_setting(mirror, MIRROR_WITHOUT), slice_from_text(what));
}

bool task_is_paused(const struct mirror_task *task)
{
    return slice_equals_text(mirror_setting(task->mirror, MIRROR_IS_PAUSED), "true");
}

bool task_owns(const struct mirror_task *task, const struct image_topic *topic)
{
    return topic != nullptr && topic->mirror != nullptr && task->name.size > 0 &&
           slice_equal(topic->mirror->name, task->name);
}

const struct image_topic **task_topics(struct mirror_task *task, int states, int32_t *count)
{
    const struct image_topic **topics =
        TASK_ARRAY(task, const struct image_topic *, task->img->topics_count);
    *count = 0;
    FOR_EACH (topic, task->img->topics, task->img->topics_count)
        if (task_owns(task, *topic) && (MIRROR_BIT((*topic)->mirror->state) & states) != 0)
            topics[(*count)++] = *topic;
    return topics;
}

bool mirror_is_over(const struct image *img, struct slice name)
{
    int seen = 0, over = MIRROR_BIT(MIRROR_PROMOTED);
    FOR_EACH (topic, img->topics, img->topics_count)
        if ((*topic)->mirror != nullptr && slice_equal((*topic)->mirror->name, name))
            seen |= MIRROR_BIT((*topic)->mirror->state);
    if (image_resource_config(img, RESOURCE_MIRROR, name, SLICE(MIRROR_FAILED_OVER)).size > 0)
        seen |= over; /* also when all its topics are deleted */
    return (seen & ~MIRROR_BIT(MIRROR_STOPPED)) == over;
}

bool task_is_over(struct mirror_task *task)
{
    return mirror_is_over(task->img, task->name);
}

/* --- Sentences --- */

static void finding_add(struct mirror_task *task, bool problem, const char *fmt, va_list args)
    PRINTF(3, 0);
static void finding_add(struct mirror_task *task, bool problem, const char *fmt, va_list args)
{
    char text[1000];
    int same = 0;
    vsnprintf(text, sizeof(text), fmt, args);
    FOR_EACH (f, task->findings.items, task->findings.count) {
        if (slice_equals_text(f->said.sentence, text))
            return;
        if (f->kind == fmt && strcmp(fmt, "%.*s") != 0 && ++same == KIND_SHOWN) {
            f->more++;
            return;
        }
    }
    struct finding f = {.said = {problem, arena_text(&task->arena, text)}, .kind = fmt};
    vec_push(&task->findings, f);
}

void task_note(struct mirror_task *task, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    finding_add(task, false, fmt, args);
    va_end(args);
}

bool task_problem(struct mirror_task *task, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    finding_add(task, true, fmt, args);
    va_end(args);
    return false;
}

bool task_denied(struct mirror_task *task, int16_t error_code, const char *what, const char *right)
{
    if (strstr(error_name(error_code), "AUTHORIZATION") != nullptr)
        return task_problem(task, "The source refuses %s: the mirror's user needs %s.", what,
                            right);
    return task_problem(task, "The source does not give %s now: %s.", what, error_name(error_code));
}

struct slice task_first_problem(const struct mirror_task *task)
{
    FOR_EACH (f, task->findings.items, task->findings.count)
        if (f->said.problem)
            return f->said.sentence;
    return SLICE_NULL;
}

struct mirror_finding *task_findings(const struct mirror_task *task, struct arena *arena,
                                     int32_t *count)
{
    struct mirror_finding *all = arena_need(arena, sizeof(*all) * (task->findings.count + 1));
    *count = 0;
    FOR_EACH (f, task->findings.items, task->findings.count)
        all[(*count)++] = (struct mirror_finding){
            f->said.problem, f->more == 0 ? arena_copy(arena, f->said.sentence)
                                          : arena_printf(arena, SLICE_FMT " (%d more like this)",
                                                         SLICE_ARG(f->said.sentence), f->more)};
    return all;
}

/* --- Questions --- */

/* An answer is valid only on the network thread. So it travels encoded. */
struct asked {
    struct mirror_task *task;
    const struct api_info *api;
    struct question *question;
    bool singly;
    int16_t version; /* -1: there is no answer */
    struct buffer bytes;
};

struct asking {
    struct asked *all;
    size_t count;
    bool of_peers, quietly;
    bool singly;          /* in the form of proto/client/singly.h */
    const char *optional; /* what is asked for; NULL: the answer is needed */
};

static void answer_keep(struct asked *a, int16_t version, const void *response, const char *why)
{
    struct wire_writer w;
    wire_writer_init(&w, &a->bytes);
    a->version = response != nullptr ? version : -1;
    if (response != nullptr)
        a->api->response.encode(&w, version, response);
    else
        buffer_printf(&a->bytes, "%s", why);
    wire_writer_deinit(&w);
    sem_post(&a->task->answered);
}

static void source_said(void *arg, const struct source_answer *answer)
{
    struct asked *a = arg;
    a->question->unserved = answer->err == -ENOTSUP;
    snprintf(a->task->user, sizeof(a->task->user), "%s",
             answer->user != nullptr ? answer->user : "");
    answer_keep(a, answer->version, answer->response, answer->why);
}

static void peer_said(void *arg, int err, const void *response)
{
    struct asked *a = arg;
    answer_keep(a, a->question->version, err == 0 ? response : nullptr, "");
}

static void peer_send(struct mirror_task *task, struct asked *a) ON(NET)
{
    int32_t id = a->question->broker;
    struct client *client = map_find(&task->clients, MAP_KEY(id));
    if (!peers_connect_as_node(task->parts->peers, task->thread, image_find_broker(task->img, id),
                               "millrace-mirror", &client)) {
        peer_said(a, -ECANCELED, nullptr);
        return;
    }
    map_put(&task->clients, MAP_KEY(id), client);
    client_send(client, a->api->key, a->question->version, a->question->in,
                a->question->is_slow ? SLOW_MS : PEER_MS, peer_said, a);
}

static void source_ask(struct mirror_task *task, struct asked *a) ON(NET)
{
    struct source_need need = source_need_of(a->api->key);
    struct source_request r = {.broker = a->question->broker,
                               .api_key = a->api->key,
                               .message = a->question->in,
                               .version_min = need.version_min,
                               .version_max = need.version_max,
                               .timeout_ms = a->question->is_slow ? SLOW_MS : SOURCE_MS};
    if (a->singly)
        r.version_min = r.version_max = singly_version(r.api_key);
    if (task->source == nullptr)
        task->source = source_new(
            task->thread, &(struct source_options){
                              .config = task->parts->config,
                              .net = task->parts->net,
                              .name = task->name,
                              .addresses = mirror_setting(task->mirror, MIRROR_SOURCE),
                              .generation = mirror_setting(task->mirror, MIRROR_GENERATION),
                              .cluster_id = mirror_setting(task->mirror, MIRROR_CLUSTER_ID)});
    source_send(task->source, &r, source_said, a);
}

static void send_all(void *arg)
{
    const struct asking *asking = arg;
    thread_assert(&NET);
    FOR_EACH (a, asking->all, asking->count) {
        if (a->task->canceled)
            answer_keep(a, 0, nullptr, "this node is stopping");
        else if (asking->of_peers)
            peer_send(a->task, a);
        else
            source_ask(a->task, a);
    }
}

static struct arena *arena_of(struct mirror_task *task, const struct question *q)
{
    return q->arena != nullptr ? q->arena : &task->arena;
}

static const void *answer_decode(struct mirror_task *task, const struct asked *a)
{
    struct arena *arena = arena_of(task, a->question);
    void *out = arena_need(arena, a->api->response.struct_size);
    struct wire_reader r;
    wire_reader_init(&r, arena_copy(arena, buffer_slice(&a->bytes)), arena);
    return a->api->response.decode(&r, a->version, out) == 0 ? out : nullptr;
}

static bool ask(struct mirror_task *task, int16_t api_key, struct question *questions,
                struct asking asking);

static void ask_singly(struct mirror_task *task, int16_t api_key, struct question *q,
                       struct asking asking)
{
    struct arena *arena = arena_of(task, q);
    int32_t count;
    const void **each = singly_split(api_key, q->in, arena, &count);
    struct question *all = TASK_ARRAY(task, struct question, count);
    for (int32_t i = 0; i < count; i++)
        all[i] = (struct question){q->broker, each[i], .arena = arena};
    asking.count = (size_t)count;
    asking.singly = true;
    bool whole = ask(task, api_key, all, asking);
    q->unserved = all->unserved;
    if (!whole)
        return;
    for (int32_t i = 0; i < count; i++)
        each[i] = all[i].out;
    void *out = arena_need(arena, api_find(api_key)->response.struct_size);
    singly_join(api_key, q->in, each, arena, out);
    q->out = out;
}

static bool ask(struct mirror_task *task, int16_t api_key, struct question *questions,
                struct asking asking)
{
    bool all = true;
    asking.all = TASK_ARRAY(task, struct asked, asking.count);
    for (size_t i = 0; i < asking.count; i++)
        asking.all[i] =
            (struct asked){task, api_find(api_key), &questions[i], asking.singly, .version = -1};
    if (asking.count > 0)
        net_call_wait(task->thread, send_all, &asking);
    semaphore_wait(&task->answered, asking.count);
    for (size_t i = 0; i < asking.count; i++) {
        struct asked *a = &asking.all[i];
        questions[i].out = a->version >= 0 ? answer_decode(task, a) : nullptr;
        struct slice why = a->version < 0 ? buffer_slice(&a->bytes) : SLICE("bad answer");
        if (questions[i].unserved && !asking.singly && singly_version(api_key) >= 0)
            ask_singly(task, api_key, &questions[i], asking);
        else if (questions[i].out == nullptr && asking.optional != nullptr)
            task_note(task, "The source does not name %s: " SLICE_FMT ".", asking.optional,
                      SLICE_ARG(why));
        else if (questions[i].out == nullptr && !asking.of_peers && !asking.quietly)
            task_problem(task, "Node %d cannot use the source: " SLICE_FMT ".",
                         task->parts->self->id, SLICE_ARG(why));
        all = all && questions[i].out != nullptr;
        buffer_deinit(&a->bytes);
    }
    return all;
}

bool task_ask_all(struct mirror_task *task, int16_t api_key, struct question *questions,
                  size_t count)
{
    return ask(task, api_key, questions, (struct asking){.count = count});
}

void task_ask_quietly(struct mirror_task *task, int16_t api_key, struct question *questions,
                      size_t count)
{
    ask(task, api_key, questions, (struct asking){.count = count, .quietly = true});
}

void task_ask_peers(struct mirror_task *task, int16_t api_key, struct question *questions,
                    size_t count)
{
    ask(task, api_key, questions, (struct asking){.count = count, .of_peers = true});
}

const void *task_ask(struct mirror_task *task, int32_t broker, int16_t api_key, const void *in)
{
    struct question q = {.broker = broker, .in = in};
    task_ask_all(task, api_key, &q, 1);
    return q.out;
}

const void *task_try(struct mirror_task *task, int32_t broker, int16_t api_key, const void *in,
                     const char *what)
{
    struct question q = {.broker = broker, .in = in};
    ask(task, api_key, &q, (struct asking){.count = 1, .optional = what});
    return q.out;
}

struct question *task_ask_each(struct mirror_task *task, const struct metadata_response *m,
                               int16_t api_key, const void *in)
{
    struct question *all = TASK_ARRAY(task, struct question, m->brokers_count);
    for (int32_t i = 0; i < m->brokers_count; i++)
        all[i] = (struct question){.broker = m->brokers[i].node_id, .in = in};
    task_ask_all(task, api_key, all, (size_t)MAX(m->brokers_count, 0));
    return all;
}

/* --- Commands --- */

struct submitted {
    struct quorum_pending pending;
    const char *what;
    struct slice name;
};

static void refused(struct mirror_task *task, const struct submitted *s, const char *reason)
{
    task->refused = true;
    task_problem(task, "Could not %s " SLICE_FMT ": %s.", s->what, SLICE_ARG(s->name), reason);
}

static void commands_await(struct mirror_task *task)
{
    FOR_EACH (s, task->submitted.items, task->submitted.count)
        if (quorum_wait(&(*s)->pending) != ERR_NONE)
            refused(task, *s, (*s)->pending.reason.text);
    vec_clear(&task->submitted);
}

void task_submit(struct mirror_task *task, struct buffer *command, const char *what,
                 struct slice name)
{
    struct submitted *s = arena_need(&task->arena, sizeof(*s));
    CHECK(!task->dry);
    if (task->submitted.count == COMMANDS_AHEAD)
        commands_await(task);
    *s = (struct submitted){.what = what, .name = arena_copy(&task->arena, name)};
    if (task->canceled) {
        refused(task, s, error_name(ERR_REQUEST_TIMED_OUT));
        buffer_deinit(command);
        return;
    }
    vec_push(&task->submitted, s);
    quorum_begin(task->parts->quorum, command, COMMAND_MS, &s->pending);
}

bool task_wait(struct mirror_task *task)
{
    commands_await(task);
    bool refused = task->refused;
    task->refused = false;
    return !refused;
}

bool task_step_is_due(struct mirror_task *task, struct groups_step *step)
{
    if (step->img == nullptr) {
        if (!task_wait(task)) /* earlier commands are not repeated */
            return false;
        step->said = task->findings.count;
    } else if (step->done || !task_refresh(task) ||
               memcmp(step->img->slots, task->img->slots, sizeof(task->img->slots)) == 0) {
        return false;
    }
    task->findings.count = step->said;
    step->img = task->img;
    return true;
}
