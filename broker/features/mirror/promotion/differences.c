/* See differences.h. */
#include "broker/features/mirror/promotion/differences.h"

#include <unistd.h>

#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/queue_marks.h"
#include "broker/features/mirror/promotion/promote.h"
#include "broker/features/mirror/schemas/follow.h"
#include "broker/features/mirror/schemas/listing.h"
#include "broker/features/schema_client/pages.h"
#include "coord/compare/compare.h"
#include "proto/base/clock.h"
#include "proto/text/names.h"

constexpr int PATIENCE_MS = 10000;
constexpr int PAUSE_US = 400000;

struct asker {
    struct mirror_task *task;
    int64_t began_ms;
    struct sr_remote *registry; /* NULL until it is needed */
};

/* This node, if it is a broker. */
static int32_t broker_here(const struct mirror_task *task)
{
    int32_t self = task->parts->self->id, found = -1;
    FOR_EACH (b, task->img->brokers, task->img->brokers_count)
        found = found != self && !(*b)->fenced ? (*b)->node_id : found;
    return found;
}

static enum error_code ask(void *arg, const struct compare_question *asked, struct arena *arena,
                           void *out)
{
    struct mirror_task *task = ((struct asker *)arg)->task;
    struct question q = {asked->broker, asked->in, .version = asked->version_max, .arena = arena};
    q.is_slow = asked->api_key == API_DESCRIBE_MIRRORS; /* it waits for all brokers */
    if (asked->broker == COMPARE_ANY_BROKER)
        q.broker = asked->side == AT_SOURCE ? SOURCE_ANY : broker_here(task);
    (asked->side == AT_SOURCE ? task_ask_quietly : task_ask_peers)(task, asked->api_key, &q, 1);
    if (q.out == nullptr)
        return q.unserved ? ERR_UNSUPPORTED_VERSION : ERR_NETWORK_EXCEPTION;
    memcpy(out, q.out, api_find(asked->api_key)->response.struct_size);
    return ERR_NONE;
}

static const struct mirror_facts_page *get(void *arg, const struct slice *paths, size_t *count,
                                           struct arena *arena)
{
    struct asker *a = arg;
    struct buffer why = {0};
    if (a->registry == nullptr)
        a->registry = listing_connect(a->task, &why);
    const struct mirror_facts_page *pages =
        a->registry != nullptr ? sr_pages_get(sr_remote_client(a->registry), paths, *count, arena)
                               : sr_pages_fail(buffer_slice(&why), count, arena);
    buffer_deinit(&why);
    return pages;
}

static int64_t pause_once(void *arg)
{
    const struct asker *a = arg;
    usleep(PAUSE_US);
    return a->task->canceled || !task_refresh(a->task) ? INT64_MAX
                                                       : clock_monotonic_ms() - a->began_ms;
}

struct slice differences_accepted_by(const struct alter_mirror_request *in)
{
    FOR_EACH (s, in->settings, in->settings_count)
        if (slice_equals_text(s->name, ACCEPT_ONCE))
            return s->value;
    return SLICE_NULL;
}

/* The mirror's own rounds look at only some topics' settings, and seldom at a large registry.
 * What fails here shows as a difference. */
static void copies_freshen(struct mirror_task *task, const struct alter_mirror_request *in)
{
    struct map named = {0};
    int32_t count, chosen = 0;
    size_t said = task->findings.count;
    const struct image_topic **topics = task_topics(task, MIRROR_BIT(MIRROR_FOLLOWING), &count);
    FOR_EACH (name, in->topics, in->topics_count)
        map_put(&named, *name, task);
    if (!task_is_paused(task)) {
        FOR_EACH (topic, topics, count)
            if (named.count == 0 || map_find(&named, (*topic)->name) != nullptr)
                topics[chosen++] = *topic;
    }
    map_deinit(&named);
    (void)settings_copy(task, topics, chosen);
    if (!task_is_paused(task))
        (void)schemas_catch_up(task);
    task->findings.count = said;
}

static void rest_freshen(struct mirror_task *task, struct compare_order *order)
{
    int32_t count;
    size_t said = task->findings.count;
    if (task_is_paused(task) || task_is_over(task))
        return;
    order->rights_are_fresh = acls_copy(task, &count) && quotas_copy(task, &count);
    order->offsets_are_fresh = offsets_freshen(task);
    task->findings.count = said;
}

static bool is_open(const struct config *c)
{
    FOR_EACH (l, c->listeners, c->listeners_count)
        if (l->security_protocol == SECURITY_SASL_PLAINTEXT ||
            l->security_protocol == SECURITY_SASL_SSL)
            return false;
    return config_text(c, CONFIG_AUTHORIZER) == nullptr;
}

/* The task must have asked its source before, so that it knows its user. */
static struct mirror_finding *compare(struct mirror_task *task,
                                      const struct alter_mirror_request *in, int32_t *count)
{
    copies_freshen(task, in);
    struct asker asker = {.task = task};
    struct compare_order order = {.mirror = task->name,
                                  .topics = in->topics,
                                  .topics_count = in->topics_count,
                                  .accepted = differences_accepted_by(in),
                                  .user = arena_text(&task->arena, task->user),
                                  .is_open = is_open(task->parts->config),
                                  .patience_ms = PATIENCE_MS,
                                  .ask = ask,
                                  .get = get,
                                  .pause = pause_once,
                                  .arg = &asker};
    rest_freshen(task, &order);
    asker.began_ms = clock_monotonic_ms();
    struct mirror_finding *all = compare_run(&order, &task->arena, count);
    sr_remote_free(asker.registry);
    return all;
}

static void findings_tell(struct mirror_task *task, const struct mirror_finding *all, int32_t count)
{
    FOR_EACH (f, all, count)
        vec_push(&task->findings, ((struct finding){.said = *f}));
}

/* The two clusters cannot show these differences. Only the mirror remembers them. */
static bool marks_tell(struct mirror_task *task, const struct alter_mirror_request *in)
{
    (void)task_refresh(task);
    return queue_marks_tell(task, (struct marks_scope){SLICE_NULL, in->topics, in->topics_count,
                                                       differences_accepted_by(in)});
}

void differences_tell(struct mirror_task *task, const struct alter_mirror_request *in)
{
    int32_t count;
    if (topics_ask(task, nullptr, 0, false) == nullptr)
        return;
    const struct mirror_finding *all = compare(task, in, &count);
    findings_tell(task, all, count);
    (void)marks_tell(task, in);
}

static bool none_is_left(struct mirror_task *task, const char *finder,
                         const struct mirror_finding *all, int32_t count)
{
    FOR_EACH (f, all, count)
        if (f->problem)
            return task_problem(task,
                                "Nothing was changed. %s finds: " SLICE_FMT
                                " millrace mirror verify lists all differences. Remove them, or "
                                "give their names in brackets to --accept.",
                                finder, SLICE_ARG(f->sentence));
    return true;
}

bool differences_are_accepted(struct mirror_task *task, const struct alter_mirror_request *in)
{
    int32_t count;
    if (names_have(differences_accepted_by(in), SLICE("all")))
        return true;
    const struct mirror_finding *all = compare(task, in, &count);
    return none_is_left(task, "The comparison with the source", all, count) && marks_tell(task, in);
}

bool differences_ask_source(struct mirror_task *task, struct slice mirror, struct slice accepted)
{
    struct alter_mirror_setting once = {SLICE(ACCEPT_ONCE), accepted};
    struct alter_mirror_request in = {SLICE("compare"), mirror, .settings = &once,
                                      .settings_count = 1};
    struct question q = {SOURCE_ANY, &in, .is_slow = true};
    if (names_have(accepted, SLICE("all")))
        return true;
    if (!task_ask_all(task, API_ALTER_MIRROR, &q, 1))
        return false;
    const struct alter_mirror_response *out = q.out;
    return none_is_left(task, "The other cluster", out->findings, out->findings_count) &&
           (out->error_code == ERR_NONE ||
            task_denied(task, out->error_code, "a comparison", "ALTER on the cluster"));
}

void differences_of_brokers(struct mirror_task *task)
{
    int32_t count;
    struct compare_order order = {.ask = ask, .arg = &(struct asker){.task = task}};
    const struct mirror_finding *all = compare_brokers(&order, &task->arena, &count);
    findings_tell(task, all, count);
}
