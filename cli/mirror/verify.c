/* millrace mirror verify: reads both clusters as a client, and compares them. */

#include "cli/commands.h"
#include "cli/mirror/compare.h"
#include "cli/output/table.h"
#include "coord/compare/compare.h"
#include "proto/base/clock.h"
#include "proto/base/json.h"
#include "proto/text/text_file.h"

constexpr int CATCH_UP_MS = 10000;

struct verifying {
    struct sides sides;
    struct map earlier; /* "topic partition" -> 1 + the offset up to which it was equal */
    int64_t partitions, different, bytes;
};

static struct slice earlier_key(struct arena *arena, struct slice topic, struct slice partition)
{
    return arena_printf(arena, SLICE_FMT " " SLICE_FMT, SLICE_ARG(topic), SLICE_ARG(partition));
}

static int earlier_read(struct verifying *v, const char *path)
{
    struct arena *arena = &v->sides.here->arena;
    struct buffer file;
    const char *error = text_file_read(path, &file);
    struct slice rest = buffer_slice(&file), text;
    for (int number = 1; error == nullptr && text_next_line(&rest, &text); number++) {
        const struct json *line = json_read(arena, text);
        const struct json *topic = line != nullptr ? json_get(line, "topic") : nullptr;
        const struct json *partition = topic != nullptr ? json_get(line, "partition") : nullptr;
        const struct json *to = partition != nullptr ? json_get(line, "equal_to") : nullptr;
        if (line == nullptr && !slice_is_blank(text))
            error = text_problem_at(number, "it is not the output of mirror verify --json");
        else if (to != nullptr && to->kind == JSON_NUMBER && to->text.data[0] != '-')
            map_put(&v->earlier, earlier_key(arena, topic->text, partition->text),
                    (void *)(uintptr_t)(strtoll((const char *)to->text.data, nullptr, 10) + 1ULL));
    }
    buffer_deinit(&file);
    return say_unread(path, error);
}

static void report(struct verifying *v, const struct comparing *w)
{
    struct buffer b = {0};
    int64_t equal_to = w->compacted ? MIN(w->at_source.stable, w->at_here.stable)
                                    : MIN(w->at_source.end, w->at_here.end);
    v->partitions++;
    v->different += w->difference != nullptr;
    v->bytes += w->bytes;
    if (v->sides.here->json) {
        json_open(&b, '{');
        json_key_text(&b, "topic", w->here.topic);
        json_key_number(&b, "partition", w->here.partition);
        json_key_number(&b, "equal_to", w->difference != nullptr ? w->offset : equal_to);
        json_key_text(&b, "difference", slice_from_text(w->difference));
        if (w->expired_to > 0)
            json_key_number(&b, "expired_to", w->expired_to);
        json_end(&b);
    } else if (w->difference != nullptr) {
        printf("! Topic " SLICE_FMT ", partition %d, offset %lld: %s.\n", SLICE_ARG(w->here.topic),
               w->here.partition, (long long)w->offset, w->difference);
    } else if (w->expired_to > 0) {
        printf("- Topic " SLICE_FMT ", partition %d: only the source has records below offset "
               "%lld. Retention may have deleted them here.\n",
               SLICE_ARG(w->here.topic), w->here.partition, (long long)w->expired_to);
    }
}

/* The three readings of a topic, in their order. */
struct readings {
    struct bounds *before, *source, *here;
    int32_t before_count, source_count, here_count;
};

static bool is_behind(const struct readings *r)
{
    for (int32_t i = 0; i < MIN(r->source_count, r->here_count); i++)
        if (r->here[i].end < r->source[i].end)
            return true;
    return r->here_count < r->source_count;
}

/* Producers may be writing. So the mirror gets time to reach the ends that the source had. */
static int readings_take(struct sides *s, const struct describe_mirrors_topic *topic,
                         struct readings *r)
{
    bool follows = slice_equals_text(topic->state, "following") && !s->mirror.paused;
    int64_t deadline_ms = clock_monotonic_ms() + (follows ? CATCH_UP_MS : 0);
    int status = bounds_read(s->here, topic->name, &r->before, &r->before_count);
    if (status == STATUS_DONE)
        status = bounds_read(&s->source, topic->name, &r->source, &r->source_count);
    while (status == STATUS_DONE) {
        status = bounds_read(s->here, topic->name, &r->here, &r->here_count);
        if (!is_behind(r) || !cluster_again(ERR_OFFSET_NOT_AVAILABLE, deadline_ms))
            break;
    }
    return status;
}

static int partition_verify(struct verifying *v, const struct describe_mirrors_topic *topic,
                            const struct readings *r, struct comparing w)
{
    struct arena *arena = &v->sides.here->arena;
    int32_t i = w.here.partition;
    bool promoted = slice_equals_text(topic->state, "promoted");
    uintptr_t earlier = (uintptr_t)map_find(
        &v->earlier, earlier_key(arena, topic->name, arena_printf(arena, "%d", i)));
    if (i >= r->here_count) {
        w.difference = "the partition is missing here";
        report(v, &w);
        return STATUS_DONE;
    }
    w.at_source = r->source[i];
    w.at_here = r->here[i];
    w.source = (struct lead){&v->sides.source, topic->name, i, w.at_source.leader};
    w.here.leader = w.at_here.leader;
    w.from = earlier > 0 ? (int64_t)earlier - 1 : 0;
    w.mirror_end = !promoted                     ? INT64_MAX
                   : i < topic->partitions_count ? MAX(topic->partitions[i].mirror_end, 0)
                                                 : 0;
    int status = compare_partition(&w);
    int64_t copied = promoted ? w.mirror_end : i < r->before_count ? r->before[i].end : 0;
    if (w.difference == nullptr && copied > w.at_source.end) {
        w.difference = "the source ends here, and this cluster has copied more";
        w.offset = w.at_source.end;
    }
    if (w.difference == nullptr && !w.at_source.moved && !w.at_here.moved &&
        w.at_source.end == w.at_here.end && w.at_source.stable != w.at_here.stable) {
        w.difference = "a transaction is open on one side only";
        w.offset = MIN(w.at_source.stable, w.at_here.stable);
    }
    if (status != STATUS_DONE) {
        w.difference = "the records from here on could not be compared";
        w.offset = w.from;
    }
    report(v, &w);
    /* Each further partition would wait for a cluster that is down. */
    return w.error_code == ERR_NETWORK_EXCEPTION ? status : STATUS_DONE;
}

static int topic_verify(struct verifying *v, const struct describe_mirrors_topic *topic)
{
    struct sides *s = &v->sides;
    struct arena kept_here = cluster_scratch(s->here), kept_source = cluster_scratch(&s->source);
    struct comparing w = {.here = {s->here, topic->name, 0, -1}};
    struct readings r;
    int status = compare_rules_read(s->here, topic->name, &w);
    if (status == STATUS_DONE)
        status = readings_take(s, topic, &r);
    if (status == STATUS_DONE && r.source_count == 0) {
        w.difference = "the source does not have the topic";
        report(v, &w);
    }
    for (; status == STATUS_DONE && w.here.partition < r.source_count; w.here.partition++)
        status = partition_verify(v, topic, &r, w);
    cluster_scratch_end(s->here, kept_here);
    cluster_scratch_end(&s->source, kept_source);
    return status;
}

/* --- All but the records --- */

int accepts_check(const struct args *a)
{
    if (compare_accepts_are_valid(slice_from_text(arg(a, "accept"))))
        return STATUS_DONE;
    return say(
        STATUS_USAGE,
        "--accept takes the names that mirror verify shows in brackets, whole or up to a colon");
}

/* A broker runs coord/compare. This user may not see all groups, ACLs and quotas. */
static int rest_verify(struct verifying *v, const struct args *a)
{
    struct cluster *c = v->sides.here;
    struct alter_mirror_setting once = {SLICE("accept.once"), slice_from_text(arg(a, "accept"))};
    struct alter_mirror_request in = {
        .action = SLICE("compare"),
        .mirror = v->sides.mirror.name,
        .topics = cluster_names(c, a->words.items + 1, (int)a->words.count - 1),
        .topics_count = (int32_t)a->words.count - 1,
        .settings = &once,
        .settings_count = 1};
    struct alter_mirror_response out;
    char size[24];
    int status = mirror_alter(c, &in, &out);
    if (status != STATUS_DONE)
        return status;
    status = findings_print(c, out.findings, out.findings_count);
    bytes_text(v->bytes, size);
    if (!c->json)
        printf("%lld of %lld partitions are equal. %s were compared.\n",
               (long long)(v->partitions - v->different), (long long)v->partitions, size);
    return v->different > 0 ? STATUS_REFUSED : status;
}

int run_mirror_verify(struct cluster *c, const struct args *a)
{
    static struct verifying v; /* static, because settings are kept until the end */
    if (accepts_check(a) != STATUS_DONE)
        return STATUS_USAGE;
    int status = sides_open(&v.sides, c, a);
    if (status == STATUS_DONE && arg(a, "after") != nullptr)
        status = earlier_read(&v, arg(a, "after"));
    for (size_t i = 0; i < v.sides.count && status == STATUS_DONE; i++)
        status = topic_verify(&v, v.sides.topics[i]);
    if (status == STATUS_DONE)
        status = rest_verify(&v, a);
    map_deinit(&v.earlier);
    sides_close(&v.sides);
    return status;
}
