/* millrace mirror status, and millrace why mirror. */
#include "cli/admin/events.h"
#include "cli/commands.h"
#include "cli/mirror/sides.h"
#include "cli/output/table.h"
#include "proto/text/mirror_json.h"

constexpr int EVENTS_SHOWN = 10;

static void number_add(struct table *t, int64_t value)
{
    table_add(t, value < 0 ? "-" : "%lld", (long long)value);
}

static void seconds_add(struct table *t, int64_t ms)
{
    table_add(t, ms < 0 ? "-" : "%.1f", (double)ms / 1000);
}

static void topics_print(const struct describe_mirrors_mirror *m)
{
    struct table t = {.heads = "TOPIC|STATE|>PARTITIONS|>LAG|>SECONDS"};
    FOR_EACH (topic, m->topics, m->topics_count) {
        table_add_text(&t, topic->name);
        table_add_text(&t, mirror_topic_state(m, topic));
        table_add_number(&t, topic->count);
        number_add(&t, topic->lag);
        seconds_add(&t, topic->lag_ms);
    }
    table_print(&t);
}

static void partitions_print(const struct describe_mirrors_mirror *m)
{
    struct table t = {.heads = "TOPIC|>PARTITION|STATE|>END|>SOURCE-END|>SECONDS|>MIRROR-END"};
    FOR_EACH (topic, m->topics, m->topics_count) {
        FOR_EACH (p, topic->partitions, topic->partitions_count) {
            table_add_text(&t, topic->name);
            table_add_number(&t, p->index);
            table_add_text(&t, mirror_topic_state(m, topic));
            number_add(&t, p->end);
            number_add(&t, p->source_end);
            seconds_add(&t, p->lag_ms);
            number_add(&t, p->mirror_end);
        }
    }
    table_print(&t);
}

static void head_print(const struct describe_mirrors_mirror *m)
{
    struct buffer b = {0}, shown = {0};
    buffer_printf(&b, "Mirror " SLICE_FMT ":", SLICE_ARG(m->name));
    FOR_EACH (it, m->settings, m->settings_count)
        buffer_printf(&b, " " SLICE_FMT "=" SLICE_FMT, SLICE_ARG(it->name), SLICE_ARG(it->value));
    text_show(&shown, buffer_slice(&b), false);
    printf(SLICE_FMT "\n", SLICE_ARG(buffer_slice(&shown)));
    if (m->state.size > 0)
        printf("Its state is " SLICE_FMT ".\n", SLICE_ARG(m->state));
    if (m->offsets_age_ms >= 0)
        printf("The offsets of the groups are %.1f s old.\n", (double)m->offsets_age_ms / 1000);
    buffer_deinit(&b);
    buffer_deinit(&shown);
}

static int mirror_print(const struct cluster *c, const struct describe_mirrors_mirror *m,
                        bool partitions)
{
    struct buffer b = {0};
    int status = STATUS_DONE;
    if (!c->json) {
        head_print(m);
        if (m->topics_count > 0)
            (partitions ? partitions_print : topics_print)(m);
        return findings_print(c, m->findings, m->findings_count);
    }
    mirror_json(&b, m);
    json_print(&b);
    FOR_EACH (it, m->findings, m->findings_count)
        status = it->problem ? STATUS_REFUSED : status;
    return status;
}

/* A site that another one has taken over from has no mirror that could say so. One of its nodes has
 * heard it from there, and tells the others. */
static int two_writers_tell(struct cluster *c)
{
    struct cluster_status_request in = {.restart_of = -1, .brief = true};
    struct cluster_status_response out = {0};
    int status = cluster_ask(c, nullptr, API_CLUSTER_STATUS, 0, &in, &out);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (row, out.causes, out.causes_count)
        if (slice_equals_text(row->where, MIRROR_OTHER_SITE))
            return say(STATUS_REFUSED, SLICE_FMT, SLICE_ARG(row->text));
    return status;
}

int run_mirror_status(struct cluster *c, const struct args *a)
{
    struct describe_mirrors_request in = {
        .mirror = slice_from_text(a->words.count > 0 ? a->words.items[0] : nullptr),
        .partitions = arg(a, "partitions") != nullptr};
    struct describe_mirrors_response out = {0};
    int status = mirrors_describe(c, &in, &out);
    if (out.error_code == ERR_RESOURCE_NOT_FOUND)
        (void)two_writers_tell(c);
    if (status != STATUS_DONE)
        return status;
    if (out.mirrors_count == 0 && !c->json)
        puts("There are no mirrors.");
    FOR_EACH (m, out.mirrors, out.mirrors_count) {
        if (m > out.mirrors && !c->json)
            putchar('\n');
        int one = mirror_print(c, m, in.partitions);
        status = MAX(status, one);
    }
    fflush(stdout);
    int other = slice_is_null(in.mirror) ? two_writers_tell(c) : STATUS_DONE;
    return MAX(status, other);
}

static struct mirror_finding lag_tell(struct cluster *c, const struct describe_mirrors_mirror *m)
{
    const struct describe_mirrors_topic *worst = nullptr;
    const char *rate = "";
    FOR_EACH (t, m->topics, m->topics_count)
        if (t->lag_ms >= 0 && (worst == nullptr || t->lag_ms > worst->lag_ms))
            worst = t;
    FOR_EACH (it, m->settings, m->settings_count)
        rate = slice_equals_text(it->name, "bytes.per.second") ? " The mirror has a rate limit."
                                                               : rate;
    if (worst == nullptr)
        return (struct mirror_finding){false, SLICE("No topic follows the source.")};
    if (worst->lag_ms < 1000)
        return (struct mirror_finding){false,
                                       SLICE("No topic is more than a second behind the source.")};
    return (struct mirror_finding){
        false, arena_printf(&c->arena, "Topic " SLICE_FMT " is furthest behind: %.1f s.%s",
                            SLICE_ARG(worst->name), (double)worst->lag_ms / 1000, rate)};
}

int run_why_mirror(struct cluster *c, const struct args *a)
{
    struct describe_mirrors_request in = {.mirror = slice_from_text(a->words.items[0])};
    struct describe_mirrors_response out;
    struct list_events_request question;
    struct list_events_response events;
    int status = mirrors_describe(c, &in, &out);
    if (status != STATUS_DONE)
        return status;
    struct mirror_finding lag = lag_tell(c, out.mirrors);
    status = findings_print(c, out.mirrors->findings, out.mirrors->findings_count);
    (void)findings_print(c, &lag, 1);
    list_events_request_init(&question);
    question.resource = SLICE("mirror");
    question.subject = in.mirror;
    question.limit = EVENTS_SHOWN;
    if (c->json || cluster_ask(c, nullptr, API_LIST_EVENTS, 0, &question, &events) != STATUS_DONE)
        return status;
    for (int32_t i = events.events_count; i-- > 0;)
        events_print("   ", &events.events[i]);
    return status;
}
