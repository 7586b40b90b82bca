/* See sides.h. */
#include "cli/mirror/sides.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/json.h"

constexpr int SETTLE_MS = 30000; /* how long a partition may be without a leader */
constexpr int REQUEST_MS = 30000;
constexpr int AGAIN_MS = 1000;
constexpr int PROBE_S = 3; /* so soon after its restart, a machine refuses the connection */

static int require(const struct cluster *c)
{
    return cluster_needs_millrace(
        c, "-b names the cluster that copies, and --source the one that is copied");
}

static int refusal(int16_t error_code, struct slice message, struct slice name)
{
    if (error_code == ERR_NONE)
        return STATUS_DONE;
    if (message.size > 0 && error_code != ERR_CLUSTER_AUTHORIZATION_FAILED)
        return say(STATUS_REFUSED, SLICE_FMT, SLICE_ARG(message));
    return say_refused(error_code, message, "mirror%s" SLICE_FMT, name.size > 0 ? " " : "s",
                       SLICE_ARG(name));
}

int mirrors_describe(struct cluster *c, const struct describe_mirrors_request *in,
                     struct describe_mirrors_response *out)
{
    int status = require(c);
    if (status == STATUS_DONE)
        status = cluster_ask(c, nullptr, API_DESCRIBE_MIRRORS, 0, in, out);
    if (status == STATUS_DONE)
        status = refusal(out->error_code, out->error_message, in->mirror);
    if (status == STATUS_DONE && !slice_is_null(in->mirror) && out->mirrors_count != 1)
        return say(STATUS_REFUSED, "the broker does not describe the mirror");
    return status;
}

/* A broker may need minutes for an answer, but its machine answers TCP's probes meanwhile. One that
 * has lost its power does not, and gets no more time than any request. */
static void machine_watch(const struct channel *channel)
{
    int one = 1, probe_s = PROBE_S, silence_ms = REQUEST_MS;
    setsockopt(channel->fd, IPPROTO_TCP, TCP_KEEPIDLE, &probe_s, sizeof(probe_s));
    setsockopt(channel->fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof(probe_s));
    setsockopt(channel->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &silence_ms, sizeof(silence_ms));
    setsockopt(channel->fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
}

int mirror_alter(struct cluster *c, const struct alter_mirror_request *in,
                 struct alter_mirror_response *out)
{
    int status = require(c);
    if (setting(&c->settings, "request.timeout.ms") == nullptr)
        settings_put(&c->settings, "request.timeout.ms", "120000"); /* the source may be slow */
    machine_watch(c->first);
    if (status == STATUS_DONE)
        status = cluster_ask(c, nullptr, API_ALTER_MIRROR, 0, in, out);
    return status == STATUS_DONE ? refusal(out->error_code, out->error_message, in->mirror)
                                 : status;
}

int findings_print(const struct cluster *c, const struct mirror_finding *findings, int32_t count)
{
    struct buffer b = {0};
    int status = STATUS_DONE;
    FOR_EACH (it, findings, count) {
        status = it->problem ? STATUS_REFUSED : status;
        if (c->json) {
            json_open(&b, '{');
            json_key_bool(&b, "problem", it->problem);
            json_key_text(&b, "sentence", it->sentence);
            json_end(&b);
            continue;
        }
        text_show(&b, it->sentence, false);
        printf("%s " SLICE_FMT "\n", it->problem ? "!" : "-", SLICE_ARG(buffer_slice(&b)));
        buffer_clear(&b);
    }
    buffer_deinit(&b);
    return status;
}

/* --- Both clusters --- */

static int topics_choose(struct sides *s, const struct args *a)
{
    struct describe_mirrors_mirror *m = &s->mirror;
    s->topics = arena_need(&s->here->arena, sizeof(*s->topics) * ((size_t)m->topics_count + 1));
    for (size_t i = 1; i < a->words.count; i++) {
        bool known = false;
        FOR_EACH (topic, m->topics, m->topics_count)
            known = known || slice_equals_text(topic->name, a->words.items[i]);
        if (!known)
            return say(STATUS_REFUSED, "topic %s is not a topic of mirror %s", a->words.items[i],
                       a->words.items[0]);
    }
    FOR_EACH (topic, m->topics, m->topics_count) {
        bool named = a->words.count == 1;
        for (size_t i = 1; i < a->words.count; i++)
            named = named || slice_equals_text(topic->name, a->words.items[i]);
        if (named)
            s->topics[s->count++] = topic;
    }
    return STATUS_DONE;
}

/* On a node, the node's own file is the default. */
static int source_settings(struct sides *s, const struct args *a)
{
    struct settings *settings = &s->source.settings;
    char *file = slice_to_text(s->mirror.file), *address = slice_to_text(s->mirror.source);
    const char *given = arg(a, "source-config");
    int status = STATUS_DONE;
    if (given != nullptr || access(file, R_OK) == 0)
        status = settings_read(settings, given != nullptr ? given : file);
    if (status == STATUS_DONE)
        status = settings_check(settings);
    if (setting(settings, "bootstrap.servers") == nullptr)
        settings_put(settings, "bootstrap.servers", address);
    free(file);
    free(address);
    return status;
}

int sides_open(struct sides *s, struct cluster *c, const struct args *a)
{
    struct describe_mirrors_request in = {.mirror = slice_from_text(a->words.items[0]),
                                          .partitions = true};
    struct describe_mirrors_response out;
    struct metadata_response m;
    *s = (struct sides){.here = c};
    int status = mirrors_describe(c, &in, &out);
    if (status != STATUS_DONE)
        return status;
    s->mirror = out.mirrors[0];
    status = topics_choose(s, a);
    if (status == STATUS_DONE)
        status = source_settings(s, a);
    if (status != STATUS_DONE)
        return status;
    status = cluster_start(&s->source);
    if (status == STATUS_DONE)
        status = cluster_metadata(&s->source, nullptr, 0, &m);
    if (status != STATUS_DONE)
        return say(status, "that was the source. --source-config names a file with its settings");
    if (!slice_equal(m.cluster_id, s->mirror.cluster_id))
        return say(STATUS_REFUSED,
                   "the cluster at the source's address has the id " SLICE_FMT
                   ", and the mirror's source has " SLICE_FMT,
                   SLICE_ARG(m.cluster_id), SLICE_ARG(s->mirror.cluster_id));
    return STATUS_DONE;
}

void sides_close(struct sides *s)
{
    cluster_stop(&s->source);
}

/* --- Partitions --- */

void connections_close(struct cluster *c)
{
    channel_close(c->first);
    c->first = nullptr;
    FOR_EACH (node, c->nodes.items, c->nodes.count) {
        channel_close(node->channel);
        node->channel = nullptr;
    }
}

void connections_renew(struct cluster *c)
{
    connections_close(c);
    say(STATUS_DONE, "trying again");
    pause_ms(AGAIN_MS);
}

int offsets_await(struct cluster *c, struct place *places, size_t count, int8_t isolation)
{
    int64_t deadline_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
    int status;
    while ((status = offsets_ask(c, places, count, isolation, SETTLE_MS)) == STATUS_UNREACHED &&
           clock_monotonic_ms() < deadline_ms) {
        connections_renew(c);
    }
    return status == STATUS_DONE ? places_say_errors(places, count) : status;
}

int bounds_read(struct cluster *c, struct slice topic, struct bounds **out, int32_t *count)
{
    static const struct {
        int64_t timestamp;
        int8_t isolation;
    } QUESTIONS[] = {{OFFSET_FIRST, 0}, {OFFSET_END, 0}, {OFFSET_END, 1}, {OFFSET_END, 0}};
    struct metadata_response m;
    struct place *places;
    *count = 0;
    int status = cluster_metadata(c, &topic, 1, &m);
    if (status != STATUS_DONE || m.topics_count != 1 ||
        m.topics->error_code == ERR_UNKNOWN_TOPIC_OR_PARTITION)
        return status;
    if (m.topics->error_code != ERR_NONE)
        return say_refused(m.topics->error_code, SLICE_NULL, "topic " SLICE_FMT, SLICE_ARG(topic));
    *count = (int32_t)places_of(c, &m, &places);
    *out = arena_need(&c->arena, sizeof(**out) * ((size_t)*count + 1));
    for (size_t q = 0; q < ARRAY_COUNT(QUESTIONS) && status == STATUS_DONE; q++) {
        places_ask_for(places, (size_t)*count, QUESTIONS[q].timestamp);
        status = offsets_await(c, places, (size_t)*count, QUESTIONS[q].isolation);
        for (int32_t i = 0; i < *count; i++) {
            struct bounds *b = &(*out)[i];
            b->moved = b->end != places[i].offset;
            *(q == 0 ? &b->start : q == 2 ? &b->stable : &b->end) = places[i].offset;
            b->leader = places[i].leader;
        }
    }
    return status;
}

bool lead_ask(struct lead *l, int16_t api_key, int16_t version_max, const void *in,
              struct arena *arena, void *out)
{
    struct cluster_node *node = cluster_node(l->cluster, l->leader);
    if (node == nullptr || !cluster_stream(l->cluster, node))
        return false;
    int16_t version = channel_version(node->stream, api_key, version_max);
    if (version >= 0 &&
        channel_ask(node->stream, api_key, version, in, arena, out, REQUEST_MS) == 0)
        return true;
    cluster_stream_close(node);
    return false;
}

bool lead_again(struct lead *l, int16_t error_code, int64_t deadline_ms)
{
    struct metadata_response m;
    if (!cluster_again(error_code, deadline_ms))
        return false;
    struct arena kept = cluster_scratch(l->cluster);
    if (cluster_metadata_again(l->cluster, &l->topic, 1, &m) && m.topics_count == 1)
        FOR_EACH (p, m.topics->partitions, m.topics->partitions_count)
            if (p->partition_index == l->partition)
                l->leader = p->leader_id;
    cluster_scratch_end(l->cluster, kept);
    return true;
}
