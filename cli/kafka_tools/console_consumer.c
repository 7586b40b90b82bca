/*
 * kafka-console-consumer. Without a group Kafka's tool joins a group of its own, and commits
 * nothing. This one reads the partitions directly, and looks for new ones while it runs.
 */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/kafka_tools/formatter.h"
#include "cli/records/member.h"
#include "proto/base/clock.h"
#include "proto/text/names.h"

constexpr int WAIT_MS = 1000;
constexpr int LOOK_EVERY_MS = 5000; /* for new partitions */
constexpr int LOOK_AGAIN_MS = 250;  /* while there is none */

struct consumer {
    struct tool_call *call;
    struct formatter formatter;
    struct reader reader;
    struct member member;
    struct slice topic, group; /* either may be null */
    struct regex *include;     /* if there is no topic */
    VEC(int32_t) partitions;   /* none: all */
    int64_t highest;           /* of these; -1: none */
    struct position start, end;
    VEC(struct slice) topics; /* those that were found */
    int64_t wanted, count;    /* records; -1: no limit */
    int64_t timeout_ms, printed_ms, look_ms;
    struct buffer out;
    int status;  /* of printing */
    bool closed; /* nobody reads the output any more */
};

/* --- the command line --- */

/* --offset also takes the positions of `millrace consume`. Options come before properties. */
static int start_read(struct tool_call *t, struct consumer *c)
{
    struct settings *s = &t->cluster.settings;
    const char *offset = call_has(t, "from-beginning") ? "earliest" : call_value(t, "offset");
    struct range range = {0};
    if (offset != nullptr && strcasecmp(offset, "earliest") == 0)
        range.from.kind = POSITION_BEGINNING;
    else if (offset != nullptr && strcasecmp(offset, "latest") == 0)
        range.from.kind = POSITION_BEFORE_END;
    else if (offset != nullptr && range_read(offset, clock_wall_ms(), &range) < 0)
        return say(STATUS_USAGE, "--offset takes earliest, latest or an offset, not \"%s\"",
                   offset);
    if (range.to.kind != POSITION_NONE && !slice_is_null(c->group))
        return say(STATUS_USAGE, "a group decides itself what it reads: leave out --offset");
    c->end = range.to;
    c->start = range.from;
    bool first = c->start.kind == POSITION_BEGINNING;
    if (first || (c->start.kind == POSITION_BEFORE_END && c->start.value == 0))
        settings_put(s, "auto.offset.reset", first ? "earliest" : "latest");
    else if (c->start.kind == POSITION_NONE || c->start.kind == POSITION_STORED)
        c->start.kind = reset_position(s);
    else if (!slice_is_null(c->group))
        return say(STATUS_USAGE, "a group decides itself what it reads: leave out --offset");
    if (slice_is_null(c->group) && range.from.kind == POSITION_STORED)
        return say(STATUS_USAGE, "offsets are stored for groups only: add --group");
    return c->start.kind != POSITION_NONE || !slice_is_null(c->group)
               ? STATUS_DONE
               : say(STATUS_USAGE, "without a group, auto.offset.reset must be earliest or latest");
}

static int partitions_read(struct tool_call *t, struct consumer *c)
{
    struct slice rest = slice_from_text(call_value(t, "partition")), entry;
    int64_t partition;
    while (names_next(&rest, &entry)) {
        if (!slice_to_number(entry, 0, INT32_MAX, &partition))
            return say(STATUS_USAGE, "there is no partition \"" SLICE_FMT "\"", SLICE_ARG(entry));
        vec_push(&c->partitions, (int32_t)partition);
        c->highest = MAX(c->highest, partition);
    }
    return STATUS_DONE;
}

static int options_read(struct tool_call *t, struct consumer *c)
{
    struct settings *s = &t->cluster.settings;
    const char *group = call_value(t, "group");
    const char *isolation = call_value(t, "isolation-level"), *include = call_value(t, "include");
    *c = (struct consumer){.call = t,
                           .highest = -1,
                           .wanted = -1,
                           .timeout_ms = -1,
                           .topic = slice_from_text(call_value(t, "topic"))};
    if (group == nullptr && call_count(t, "partition offset") == 0)
        group = setting(s, "group.id");
    c->group = group != nullptr && *group != '\0' ? arena_text(&t->arena, group) : SLICE_NULL;
    if (!slice_is_null(c->group) && call_has(t, "partition"))
        return say(STATUS_USAGE, "a group decides itself what it reads: leave out --partition");
    if (isolation != nullptr || setting(s, "isolation.level") == nullptr)
        settings_put(s, "isolation.level", isolation != nullptr ? isolation : "read_uncommitted");
    if (call_one_of(t, "topic include", 1) || call_one_of(t, "include partition", 0) ||
        call_one_of(t, "from-beginning offset", 0) || partitions_read(t, c) ||
        call_number(t, "max-messages", -1, INT64_MAX, &c->wanted) ||
        call_number(t, "timeout-ms", -1, INT32_MAX, &c->timeout_ms) || start_read(t, c) ||
        setting_require_known(s, "isolation.level") ||
        setting_require_known(s, "auto.offset.reset") || formatter_read(t, &c->formatter))
        return STATUS_USAGE;
    if (include != nullptr && pattern_read(slice_from_text(include), &c->include))
        return STATUS_USAGE;
    if (c->timeout_ms >= 0)
        t->cluster.wait_ms = MIN(t->cluster.wait_ms, c->timeout_ms);
    return STATUS_DONE;
}

/* --- printing --- */

static void flush(struct consumer *c)
{
    struct buffer shown = {0};
    struct slice text = buffer_slice(&c->out);
    struct pollfd reader = {.fd = STDOUT_FILENO};
    if (text.size > 0 && isatty(STDOUT_FILENO)) {
        text_show(&shown, text, true);
        text = buffer_slice(&shown);
    }
    bool written = fwrite(text.data, 1, text.size, stdout) == text.size && fflush(stdout) == 0;
    if (!written && errno != EPIPE)
        c->status = say(STATUS_REFUSED, "cannot write the output: %s", strerror(errno));
    /* The reader of the output, such as `head`, may exit while no records come. */
    c->closed = !written || (poll(&reader, 1, 0) > 0 && (reader.revents & POLLERR) != 0);
    buffer_clear(&c->out);
    buffer_deinit(&shown);
}

static bool deliver(void *arg, const struct shown *record)
{
    struct consumer *c = arg;
    if (!formatter_write(&c->formatter, record, &c->out))
        c->status = say(call_has(c->call, "skip-message-on-error") ? STATUS_DONE : STATUS_REFUSED,
                        "the deserializer cannot read offset %lld of " SLICE_FMT "-%d",
                        (long long)record->offset, SLICE_ARG(record->topic), record->partition);
    c->printed_ms = clock_monotonic_ms();
    return ++c->count != c->wanted && c->status == STATUS_DONE;
}

/* --- finding partitions --- */

/* Returns the topic's name in memory that stays. */
static struct slice topic_keep(struct consumer *c, struct slice name)
{
    FOR_EACH (known, c->topics.items, c->topics.count)
        if (slice_equal(*known, name))
            return *known;
    vec_push(&c->topics, arena_copy(&c->call->arena, name));
    return c->topics.items[c->topics.count - 1];
}

static int partitions_add(struct consumer *c, const struct metadata_response *m)
{
    struct place *places;
    size_t count = places_of(&c->call->cluster, m, &places), new = 0;
    FOR_EACH (place, places, count) {
        bool wanted = c->partitions.count == 0;
        FOR_EACH (partition, c->partitions.items, c->partitions.count)
            wanted = wanted || place->partition == *partition;
        FOR_EACH (part, c->reader.parts.items, c->reader.parts.count)
            wanted = wanted && (part->partition != place->partition ||
                                !slice_equal(part->topic, place->topic));
        if (wanted)
            places[new++] = *place;
    }
    if (new > 0 && offsets_resolve(&c->call->cluster, places, new, c->start, c->reader.isolation))
        return STATUS_REFUSED;
    FOR_EACH (place, places, new) {
        if (place->error_code == ERR_NONE)
            reader_add(&c->reader, topic_keep(c, place->topic), place->partition, place->offset);
        else if (!error_is_retriable(place->error_code))
            return say_refused(place->error_code, SLICE_NULL, "topic " SLICE_FMT,
                               SLICE_ARG(place->topic));
    }
    return new > 0 && c->end.kind != POSITION_NONE ? reader_stop_at(&c->reader, places, new, c->end)
                                                   : STATUS_DONE;
}

/* As Kafka's tool does, it lets the broker create a missing topic, and otherwise waits for it. */
static int topic_await(struct consumer *c)
{
    struct metadata_topic name = {.name = c->topic};
    struct metadata_request in = {
        .topics = &name,
        .topics_count = 1,
        .allow_auto_topic_creation =
            !setting_is(&c->call->cluster.settings, "allow.auto.create.topics", "false")};
    struct metadata_response m;
    if (c->look_ms == 0)
        say(STATUS_DONE, "waiting for topic " SLICE_FMT ", which does not exist",
            SLICE_ARG(c->topic));
    return cluster_ask(&c->call->cluster, nullptr, API_METADATA, 12, &in, &m);
}

static int topics_look(struct consumer *c)
{
    struct metadata_response m;
    int32_t kept = 0;
    bool named = !slice_is_null(c->topic);
    if (!cluster_metadata_again(&c->call->cluster, &c->topic, named ? 1 : -1, &m))
        return STATUS_DONE;
    FOR_EACH (topic, m.topics, m.topics_count) {
        if (!named && (topic->is_internal || !regex_matches(c->include, topic->name)))
            continue;
        if (topic->error_code == ERR_UNKNOWN_TOPIC_OR_PARTITION && named)
            return topic_await(c);
        if (topic->error_code != ERR_NONE && !error_is_retriable(topic->error_code))
            return say_refused(topic->error_code, SLICE_NULL, "topic " SLICE_FMT,
                               SLICE_ARG(topic->name));
        if (topic->error_code == ERR_NONE && c->highest >= topic->partitions_count)
            return say(STATUS_USAGE, "there is no partition %lld", (long long)c->highest);
        if (topic->error_code == ERR_NONE) {
            topic_keep(c, topic->name);
            m.topics[kept++] = *topic;
        }
    }
    if (!named && kept == 0 && c->look_ms == 0)
        say(STATUS_DONE, "waiting for a topic that matches %s", call_value(c->call, "include"));
    m.topics_count = kept;
    return slice_is_null(c->group) ? partitions_add(c, &m) : STATUS_DONE;
}

/* --- the loop --- */

/* Looks for partitions when that is due, and joins the group once it has a topic. */
static int subscribe(struct consumer *c)
{
    struct cluster *cluster = &c->call->cluster;
    if (c->member.cluster != nullptr)
        return member_turn(&c->member);
    if (clock_monotonic_ms() < c->look_ms)
        return STATUS_DONE;
    struct arena kept = cluster_scratch(cluster);
    int status = topics_look(c);
    cluster_scratch_end(cluster, kept);
    c->look_ms = clock_monotonic_ms() + (c->reader.parts.count > 0 ? LOOK_EVERY_MS : LOOK_AGAIN_MS);
    if (status != STATUS_DONE || slice_is_null(c->group) || c->topics.count == 0)
        return status;
    member_start(&c->member, cluster, &c->reader, c->group, c->topics.items,
                 (int32_t)c->topics.count);
    c->member.commits =
        setting_is(&cluster->settings, "enable.auto.commit", "false") ? COMMIT_NEVER : COMMIT_ALL;
    return member_turn(&c->member);
}

static bool is_at_end(const struct consumer *c)
{
    return c->end.kind != POSITION_NONE && c->reader.parts.count > 0 && reader_is_done(&c->reader);
}

static int loop(struct consumer *c)
{
    int status = STATUS_DONE;
    c->printed_ms = clock_monotonic_ms();
    while (status == STATUS_DONE && c->count != c->wanted && !c->closed &&
           (status = interrupts_seen()) == 0 && (status = subscribe(c)) == STATUS_DONE &&
           !is_at_end(c)) {
        int64_t now_ms = clock_monotonic_ms();
        int64_t wait_ms = c->member.cluster != nullptr ? member_wait_ms(&c->member)
                                                       : MIN(MAX(c->look_ms - now_ms, 0), WAIT_MS);
        if (c->timeout_ms >= 0 && now_ms >= c->printed_ms + c->timeout_ms)
            return say(STATUS_DONE, "no record came within --timeout-ms");
        if (c->timeout_ms >= 0)
            wait_ms = MIN(wait_ms, c->printed_ms + c->timeout_ms - now_ms);
        if (c->reader.parts.count == 0) {
            pause_ms((int)wait_ms);
            c->reader.heard_ms = clock_monotonic_ms();
        } else {
            status = reader_turn(&c->reader, (int)wait_ms);
        }
        flush(c);
        status = status != STATUS_DONE ? status : c->status;
    }
    return status;
}

static int run(struct tool_call *t)
{
    static struct consumer c;
    if (options_read(t, &c) || call_connect(t))
        return STATUS_REFUSED;
    reader_start(&c.reader, &t->cluster, deliver, &c);
    interrupts_catch();
    int status = loop(&c);
    if (c.member.cluster != nullptr && member_stop(&c.member, !c.closed && c.status == STATUS_DONE))
        status = STATUS_REFUSED;
    reader_stop(&c.reader);
    fprintf(stderr, "Processed a total of %lld messages\n", (long long)c.count);
    return status;
}

static const struct tool_action ACTIONS[] = {{"", run}, {0}};

static const struct tool_option OPTIONS[] = {{"topic", ONE, nullptr},
                                             {"include whitelist", ONE, nullptr},
                                             {"group", ONE, nullptr},
                                             {"from-beginning", SWITCH, nullptr},
                                             {"partition", ONE, nullptr},
                                             {"offset", ONE, nullptr},
                                             {"max-messages", ONE, nullptr},
                                             {"timeout-ms", ONE, nullptr},
                                             {"isolation-level", ONE, nullptr},
                                             {"formatter-property property", MANY, nullptr},
                                             {"formatter-config", ONE, nullptr},
                                             {"formatter", ONE, nullptr},
                                             {"key-deserializer", ONE, nullptr},
                                             {"value-deserializer", ONE, nullptr},
                                             {"skip-message-on-error", SWITCH, nullptr},
                                             {0}};

const struct tool KAFKA_CONSOLE_CONSUMER = {"kafka-console-consumer", ACTIONS, OPTIONS, false};
