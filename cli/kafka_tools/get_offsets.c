/* kafka-get-offsets: prints TOPIC:PARTITION:OFFSET. */
#include "cli/client/offsets.h"
#include "cli/kafka_tools/print.h"
#include "cli/kafka_tools/tool.h"
#include "proto/text/names.h"

constexpr int SETTLE_MS = 10000;

/* The partitions from `first` to before `end`, of the topics that match. */
struct rule {
    struct slice topics, partitions;
    int64_t first, end;
};

struct rules {
    VEC(struct rule) list;
};

static int time_read(const struct tool_call *t, int64_t *time)
{
    /* They stand for -1, -2 and so on. */
    static const char *const WORDS[] = {"latest", "earliest", "max-timestamp", "earliest-local",
                                        "latest-tiered"};
    const char *text = call_value(t, "time");
    *time = OFFSET_END;
    for (int i = 0; text != nullptr && i < (int)ARRAY_COUNT(WORDS); i++)
        if (strcmp(text, WORDS[i]) == 0) {
            *time = -1 - i;
            return STATUS_DONE;
        }
    return call_number(t, "time", -(int64_t)ARRAY_COUNT(WORDS), INT64_MAX, time);
}

/* `partitions` is empty for all, 3, or with `ranges` also 1-4, 1- or -4. */
static int rule_add(struct rules *r, struct slice topics, struct slice partitions, bool ranges)
{
    struct rule rule = {topics.size > 0 ? topics : SLICE(".*"), partitions, .end = INT64_MAX};
    struct slice rest = partitions, first = SLICE("");
    slice_next(&rest, '-', &first);
    if ((first.size > 0 && !slice_to_number(first, 0, INT32_MAX, &rule.first)) ||
        (rest.size > 0 && !slice_to_number(rest, 0, INT32_MAX, &rule.end)) ||
        (!ranges && !slice_is_null(rest)))
        return say(STATUS_USAGE, "\"" SLICE_FMT "\" does not name partitions",
                   SLICE_ARG(partitions));
    if (first.size > 0 && slice_is_null(rest))
        rule.end = rule.first + 1;
    vec_push(&r->list, rule);
    return STATUS_DONE;
}

static int rules_read(const struct tool_call *t, struct rules *r)
{
    const char *both = call_value(t, "topic-partitions"), *partitions = call_value(t, "partitions");
    struct slice rest = slice_from_text(both != nullptr         ? both
                                        : partitions != nullptr ? partitions
                                                                : "");
    struct slice entry, topics = slice_from_text(call_value(t, "topic"));
    if (call_one_of(t, "topic-partitions topic", 0) ||
        call_one_of(t, "topic-partitions partitions", 0))
        return STATUS_USAGE;
    while (names_next(&rest, &entry)) {
        if (both != nullptr)
            slice_next(&entry, ':', &topics);
        if (rule_add(r, topics, entry, both != nullptr))
            return STATUS_USAGE;
    }
    return STATUS_DONE;
}

static int offsets_print(struct tool_call *t, const struct rules *r, int64_t time)
{
    struct metadata_response m;
    struct place *places;
    size_t kept = 0;
    if (call_connect(t) || call_topics(t, nullptr, !call_has(t, "exclude-internal-topics"), &m))
        return STATUS_REFUSED;
    size_t count = places_of(&t->cluster, &m, &places);
    bool *wanted = arena_need(&t->arena, count + 1);
    FOR_EACH (rule, r->list.items, r->list.count) {
        bool *marked = arena_need(&t->arena, (size_t)m.topics_count + 1), any = false;
        if (topics_mark(t, rule->topics, &m, marked))
            return STATUS_USAGE;
        for (int32_t i = 0, at = 0; i < m.topics_count; at += m.topics[i++].partitions_count)
            for (int64_t p = rule->first;
                 marked[i] && p < MIN(rule->end, m.topics[i].partitions_count); p++)
                any = wanted[at + p] = true;
        if (!any && r->list.count > 1)
            say(STATUS_DONE, "no partition matches " SLICE_FMT ":" SLICE_FMT,
                SLICE_ARG(rule->topics), SLICE_ARG(rule->partitions));
    }
    for (size_t i = 0; i < count; i++)
        if (wanted[i])
            places[kept++] = places[i];
    if (kept == 0)
        return say(STATUS_REFUSED, "no partition matches");
    places_ask_for(places, kept, time);
    if (offsets_ask(&t->cluster, places, kept, 0, SETTLE_MS))
        return STATUS_REFUSED;
    FOR_EACH (place, places, kept) {
        if (place->error_code != ERR_NONE)
            say_refused(place->error_code, SLICE_NULL, SLICE_FMT ":%d is left out",
                        SLICE_ARG(place->topic), place->partition);
        else if (place->offset >= 0)
            print_text(SLICE_FMT ":%d:%lld\n", SLICE_ARG(place->topic), place->partition,
                       (long long)place->offset);
    }
    return STATUS_DONE;
}

static int run(struct tool_call *t)
{
    struct rules rules = {0};
    int64_t time;
    int status = time_read(t, &time) || rules_read(t, &rules) ? STATUS_USAGE
                                                              : offsets_print(t, &rules, time);
    vec_deinit(&rules.list);
    return status;
}

static const struct tool_action ACTIONS[] = {{"", run}, {0}};

static const struct tool_option OPTIONS[] = {{"topic", ONE, nullptr},
                                             {"partitions", ONE, nullptr},
                                             {"topic-partitions", ONE, nullptr},
                                             {"time", ONE, nullptr},
                                             {"exclude-internal-topics", SWITCH, nullptr},
                                             {0}};

const struct tool KAFKA_GET_OFFSETS = {"kafka-get-offsets", ACTIONS, OPTIONS, false};
