/*
 * millrace doctor --bundle: a text file for a bug report. It is made of ordinary answers, so ACLs
 * hold, and brokers keep their secret settings to themselves. No request here reads records, users
 * or tokens. What could not be collected is named in the file.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/admin/doctor.h"
#include "cli/help.h"
#include "proto/base/clock.h"
#include "proto/base/time_text.h"

constexpr int ANSWER_MS = 10000;
constexpr int RESOURCE_TOPIC = 2;
constexpr int RESOURCE_BROKER = 4;
constexpr int SOURCE_TOPIC = 1;
constexpr int SOURCE_DEFAULT = 5;
/* Other events quote clients. A refused login may have a password in the place of the name. */
#define KINDS "balance,broker,controller,disk,drain,fenced,isr,leader,move,skipped"

struct bundle {
    struct cluster *cluster;
    struct buffer text;
    int missing;
};

static bool miss(struct bundle *b, const char *what, const char *why)
{
    buffer_printf(&b->text, "missing: %s: %s\n", what, why);
    b->missing++;
    return false;
}

static bool ask(struct bundle *b, struct channel **channel, int16_t api_key, const void *in,
                void *out)
{
    int rc = doctor_try(b->cluster, channel, api_key, in, out, ANSWER_MS);
    return rc == 0 || miss(b, api_find(api_key)->name, strerror(-rc));
}

static bool is_given(struct bundle *b, const char *what, int16_t error_code)
{
    return error_code == ERR_NONE || miss(b, what, error_name(error_code));
}

/* Adds the settings that somebody chose. */
static void settings_add(struct bundle *b, struct channel **channel,
                         struct describe_configs_resource *resources, int32_t count)
{
    struct describe_configs_request in = {.resources = resources, .resources_count = count};
    struct describe_configs_response out;
    FOR_EACH (r, resources, count)
        r->configuration_keys_count = -1;
    if (count == 0 || !ask(b, channel, API_DESCRIBE_CONFIGS, &in, &out))
        return;
    FOR_EACH (r, out.results, out.results_count) {
        bool topic = r->resource_type == RESOURCE_TOPIC;
        if (!is_given(b, "settings", r->error_code))
            continue;
        FOR_EACH (s, r->configs, r->configs_count) {
            struct slice value = s->is_sensitive ? SLICE("[hidden]") : s->value;
            if (topic ? s->config_source != SOURCE_TOPIC : s->config_source == SOURCE_DEFAULT)
                continue;
            if (topic)
                buffer_printf(&b->text, SLICE_FMT ": ", SLICE_ARG(r->resource_name));
            buffer_printf(&b->text, SLICE_FMT "=" SLICE_FMT "\n", SLICE_ARG(s->name),
                          SLICE_ARG(value));
        }
    }
}

static void broker_add(struct bundle *b, struct cluster_node *node)
{
    struct cluster_status_request in = {.restart_of = -1};
    struct cluster_status_response out;
    struct describe_configs_resource resource = {
        .resource_type = RESOURCE_BROKER,
        .resource_name = arena_printf(&b->cluster->arena, "%d", node->id)};
    buffer_printf(&b->text, "\n== Broker %d at %s:%d\n", node->id, node->host, node->port);
    if (ask(b, &node->channel, API_CLUSTER_STATUS, &in, &out) &&
        is_given(b, "status", out.error_code))
        buffer_printf(&b->text, "software  " SLICE_FMT "\nmetadata  index %lld\n" SLICE_FMT "\n",
                      SLICE_ARG(out.software), (long long)out.applied_index, SLICE_ARG(out.text));
    settings_add(b, &node->channel, &resource, 1);
}

static void ids_add(struct buffer *text, const char *name, const int32_t *ids, int32_t count)
{
    for (int32_t i = 0; i < count; i++)
        buffer_printf(text, "%s%d", i == 0 ? name : ",", ids[i]);
}

static void topics_add(struct bundle *b, struct channel **channel,
                       const struct metadata_response *m)
{
    struct describe_configs_resource *resources =
        describe_configs_resource_array(&b->cluster->arena, m->topics_count);
    buffer_printf(&b->text, "\n== Topics\n");
    FOR_EACH (t, m->topics, m->topics_count) {
        resources[t - m->topics].resource_type = RESOURCE_TOPIC;
        resources[t - m->topics].resource_name = t->name;
        FOR_EACH (p, t->partitions, t->partitions_count) {
            buffer_printf(&b->text, SLICE_FMT "-%d leader=%d epoch=%d", SLICE_ARG(t->name),
                          p->partition_index, p->leader_id, p->leader_epoch);
            ids_add(&b->text, " replicas=", p->replica_nodes, p->replica_nodes_count);
            ids_add(&b->text, " isr=", p->isr_nodes, p->isr_nodes_count);
            ids_add(&b->text, " offline=", p->offline_replicas, p->offline_replicas_count);
            buffer_printf(&b->text, "\n");
        }
    }
    settings_add(b, channel, resources, m->topics_count);
}

static void events_add(struct bundle *b, struct channel **channel)
{
    bool health = *channel != nullptr && channel_version(*channel, API_CLUSTER_STATUS, 0) >= 0;
    struct list_events_request in = {.kinds = slice_from_text(health ? KINDS ",health" : KINDS),
                                     .limit = INT32_MAX};
    struct list_events_response out;
    char text[32];
    buffer_printf(&b->text, "\n== Events, the newest first\n");
    if (!ask(b, channel, API_LIST_EVENTS, &in, &out) || !is_given(b, "events", out.error_code))
        return;
    FOR_EACH (id, out.unavailable, out.unavailable_count) {
        snprintf(text, sizeof(text), "events of node %d", *id);
        miss(b, text, "it did not answer");
    }
    FOR_EACH (row, out.events, out.events_count) {
        time_text(row->time_ms, text);
        buffer_printf(&b->text, "%s node %d: " SLICE_FMT "\n", text, row->node,
                      SLICE_ARG(row->text));
    }
}

/* A URL is no secret setting, but it may have a password before its host, or a token in its query.
 * Errors may quote it. */
static void print_without_credentials(FILE *file, const char *text)
{
    for (const char *url; (url = strstr(text, "://")) != nullptr;) {
        url += 3;
        fwrite(text, 1, (size_t)(url - text), file);
        text = url + strcspn(url, " \n");
        const char *at = memrchr(url, '@', (size_t)(text - url));
        const char *query = memchr(url, '?', (size_t)(text - url));
        const char *begin = at != nullptr ? at : url, *end = query != nullptr ? query + 1 : text;
        fprintf(file, "%s%.*s%s", at != nullptr ? "[hidden]" : "",
                end > begin ? (int)(end - begin) : 0, begin, query != nullptr ? "[hidden]" : "");
    }
    fputs(text, file);
}

/* 0 or -errno. */
static int file_write(const char *path, struct slice text)
{
    struct buffer shown = {0};
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    FILE *file = fdopen(fd, "w");
    CHECK(file != nullptr);
    text_show(&shown, text, true);
    buffer_append(&shown, "", 1);
    print_without_credentials(file, (const char *)shown.data);
    bool failed = ferror(file) != 0;
    int rc = fclose(file) != 0 || failed ? -errno : 0;
    if (rc < 0)
        unlink(path);
    buffer_deinit(&shown);
    return rc;
}

int doctor_bundle(struct doctor *d, const struct metadata_response *m, const char *path)
{
    struct cluster *c = d->cluster;
    struct bundle b = {.cluster = c};
    struct channel **any = &c->first;
    char now[32];
    time_text(clock_wall_ms(), now);
    buffer_printf(&b.text, "Made by millrace %s at %s.\n\n== Findings\n", VERSION_TEXT, now);
    buffer_append_slice(&b.text, buffer_slice(&d->told));
    FOR_EACH (node, c->nodes.items, c->nodes.count) {
        broker_add(&b, node);
        any = *any != nullptr ? any : &node->channel;
    }
    topics_add(&b, any, m);
    events_add(&b, any);
    int rc = file_write(path, buffer_slice(&b.text));
    buffer_deinit(&b.text);
    if (rc < 0)
        return say(STATUS_REFUSED, "cannot write %s: %s", path, strerror(-rc));
    return say(
        STATUS_DONE,
        "wrote %s.%s It names hosts, paths, users, topics and groups: read it before you share it",
        path, b.missing > 0 ? " Some parts are missing, and it says which." : "");
}
