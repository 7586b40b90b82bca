/* millrace cluster verify: compares the replicas of each partition (proto/comparison.h). */
#include <errno.h>

#include "cli/commands.h"
#include "cli/output/table.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/json.h"
#include "proto/base/rng.h"
#include "proto/comparison.h"
#include "proto/text/progress.h"

constexpr int ANSWER_MS = 20000;
constexpr int POLL_MS = 100;

struct verifying {
    struct cluster *cluster;
    VEC(int32_t) silent; /* brokers that did not answer; they are not waited for again */
    int64_t partitions, done, different, incomplete, read_bytes;
    int status; /* of an error that ends the command */
};

static void verify_progress(const struct verifying *v, struct slice topic,
                            const struct comparison *c)
{
    char bytes[24];
    int64_t share =
        c->end > c->start
            ? (int64_t)(100.0 * (double)(c->position - c->start) / (double)(c->end - c->start))
            : 0;
    bytes_text(v->read_bytes + c->read_bytes, bytes);
    progress_show(100 * v->done + MIN(share, 100), 100 * v->partitions,
                  "partition %lld of %lld, %s read: " SLICE_FMT "-%d", (long long)v->done + 1,
                  (long long)v->partitions, bytes, SLICE_ARG(topic), c->question.partition);
}

/* --- Asking --- */

static void lost(struct verifying *v, struct comparison *c, struct compared *r, bool for_good)
{
    struct cluster_node *node = cluster_node(v->cluster, r->node_id);
    if (node != nullptr)
        cluster_stream_close(node);
    if (for_good && !ids_contain(v->silent.items, (int)v->silent.count, r->node_id))
        vec_push(&v->silent, r->node_id);
    comparison_drop(c, r, VERDICT_DOWN);
}

static void send_question(struct verifying *v, struct comparison *c, struct compared *r)
{
    struct cluster_node *node = cluster_node(v->cluster, r->node_id);
    if (node == nullptr || ids_contain(v->silent.items, (int)v->silent.count, r->node_id))
        lost(v, c, r, false);
    else if (!cluster_stream(v->cluster, node))
        lost(v, c, r, true);
    else
        channel_send(node->stream, API_CHECKSUM_REPLICA, 0, &c->question);
}

/* Returns whether the answer is still awaited. */
static bool take_answer(struct verifying *v, struct comparison *c, struct compared *r, bool late)
{
    struct cluster_node *node = cluster_node(v->cluster, r->node_id);
    struct checksum_replica_response answer;
    if (node == nullptr || node->stream == nullptr || node->stream->api == nullptr)
        return false;
    int rc = channel_turn(node->stream);
    if (rc == 0 && !late)
        return true;
    if (rc > 0 && channel_answer(node->stream, &v->cluster->arena, &answer) == 0)
        comparison_answer(c, r, &answer);
    else
        lost(v, c, r, rc == 0);
    return false;
}

static void ask_all(struct verifying *v, struct comparison *c)
{
    FOR_EACH (r, c->replicas.items, c->replicas.count)
        if (r->asked)
            send_question(v, c, r);
    int64_t deadline_ms = clock_monotonic_ms() +
                          setting_number(&v->cluster->settings, "request.timeout.ms", ANSWER_MS);
    for (bool awaited = true; awaited;) {
        awaited = false;
        FOR_EACH (r, c->replicas.items, c->replicas.count)
            awaited = take_answer(v, c, r, clock_monotonic_ms() >= deadline_ms) || awaited;
        if (awaited)
            free(cluster_wait(v->cluster, -1, POLL_MS));
    }
}

static void compare(struct verifying *v, const struct metadata_topic_result *topic,
                    const struct metadata_partition *p, bool is_old, struct comparison *c)
{
    comparison_init(c, rng_system_uuid(), topic->topic_id, p->partition_index, false);
    c->may_have_moved = is_old;
    if (p->leader_id >= 0)
        comparison_add(c, p->leader_id, true);
    FOR_EACH (id, p->replica_nodes, p->replica_nodes_count)
        if (*id != p->leader_id)
            comparison_add(c, *id,
                           p->leader_id >= 0 && ids_contain(p->isr_nodes, p->isr_nodes_count, *id));
    while (comparison_next(c, clock_monotonic_ms())) {
        verify_progress(v, topic->name, c);
        pause_ms((int)c->pause_ms);
        ask_all(v, c);
        if (interrupts_seen() != 0)
            comparison_cancel(c);
    }
    v->read_bytes += c->read_bytes;
}

/* --- Telling --- */

static void sentence_write(struct buffer *b, const struct comparison *c, const struct compared *r)
{
    static const char *const REASONS[] = {
        [VERDICT_DOWN] = "the broker is down, or cannot be reached from here",
        [VERDICT_OFFLINE] = "the replica is offline, or not loaded yet",
        [VERDICT_BUSY] = "other comparisons are running, or the log changes too fast"};
    buffer_printf(b, "the replica on broker %d ", r->node_id);
    if (r->verdict == VERDICT_DIFFERS)
        buffer_printf(b, "differs from that on broker %d, first at offset %lld", r->other,
                      (long long)r->offset);
    else if (r->verdict == VERDICT_DAMAGED)
        buffer_printf(b, "is damaged, first at offset %lld", (long long)r->offset);
    else if (r->verdict == VERDICT_BEHIND)
        buffer_printf(b, "was not compared: it is behind, at offset %lld of %lld",
                      (long long)r->offset, (long long)c->end);
    else
        buffer_printf(b, "was not compared: %s",
                      r->verdict == VERDICT_REFUSED ? error_name(r->answer.error_code)
                                                    : REASONS[r->verdict]);
}

static void result_print(struct slice topic, const struct comparison *c)
{
    struct buffer b = {0};
    FOR_EACH (r, c->replicas.items, c->replicas.count) {
        if (r->verdict == VERDICT_EQUAL)
            continue;
        text_show(&b, topic, false);
        buffer_printf(&b, "-%d: ", c->question.partition);
        sentence_write(&b, c, r);
        buffer_printf(&b, ".\n");
    }
    printf(SLICE_FMT, SLICE_ARG(buffer_slice(&b)));
    buffer_deinit(&b);
}

static void result_json(struct slice topic, const struct comparison *c)
{
    struct buffer b = {0};
    json_open(&b, '{');
    json_key_text(&b, "topic", topic);
    json_key_number(&b, "partition", c->question.partition);
    json_key_text(&b, "compared", c->question.newest ? SLICE("newest values") : SLICE("batches"));
    json_key_number(&b, "start", c->start);
    json_key_number(&b, "end", c->end);
    json_key(&b, "replicas");
    json_open(&b, '[');
    FOR_EACH (r, c->replicas.items, c->replicas.count) {
        json_open(&b, '{');
        json_key_number(&b, "broker", r->node_id);
        json_key_text(&b, "result", slice_from_text(verdict_name(r->verdict)));
        if (r->verdict == VERDICT_EQUAL)
            json_key_number(&b, "start", r->answer.start);
        if (r->offset >= 0)
            json_key_number(&b, "offset", r->offset);
        if (r->other >= 0)
            json_key_number(&b, "from", r->other);
        json_close(&b, '}');
    }
    json_close(&b, ']');
    json_end(&b);
}

static void result_tell(struct verifying *v, struct slice topic, const struct comparison *c)
{
    bool different = false, incomplete = false;
    FOR_EACH (r, c->replicas.items, c->replicas.count) {
        int16_t err = r->answer.error_code;
        different = different || verdict_is_difference(r->verdict);
        incomplete = incomplete || r->verdict != VERDICT_EQUAL;
        if (err == ERR_TOPIC_AUTHORIZATION_FAILED || err == ERR_CLUSTER_AUTHORIZATION_FAILED) {
            v->status =
                say_refused(err, SLICE("it needs Read on the topic and Describe on the cluster"),
                            "to verify topic " SLICE_FMT, SLICE_ARG(topic));
            return;
        }
    }
    v->different += different;
    v->incomplete += incomplete && !different;
    if (incomplete || v->cluster->json)
        progress_clear();
    (v->cluster->json ? result_json : result_print)(topic, c);
    fflush(stdout);
}

static void summary_print(const struct verifying *v)
{
    char bytes[24];
    bytes_text(v->read_bytes, bytes);
    printf("%s%lld partition%s, %s read: %lld equal, %lld different, %lld not fully compared\n",
           v->different + v->incomplete > 0 ? "\n" : "", (long long)v->done,
           v->done == 1 ? "" : "s", bytes, (long long)(v->done - v->different - v->incomplete),
           (long long)v->different, (long long)v->incomplete);
}

/* --- Partitions --- */

/* Whether newer metadata may explain why a replica was not compared. */
static bool may_have_moved(const struct verifying *v, const struct comparison *c)
{
    FOR_EACH (r, c->replicas.items, c->replicas.count)
        if (r->verdict == VERDICT_OFFLINE ||
            (r->verdict == VERDICT_DOWN &&
             !ids_contain(v->silent.items, (int)v->silent.count, r->node_id)))
            return true;
    return false;
}

/* Returns false if the topic was deleted meanwhile. */
static bool verify_partition(struct verifying *v, const struct metadata_topic_result *topic,
                             const struct metadata_partition *p)
{
    struct arena kept = cluster_scratch(v->cluster);
    struct metadata_response m;
    struct comparison c;
    bool deleted = false;
    compare(v, topic, p, true, &c);
    /* A replica may be gone before the metadata says so. Then the second look tells. */
    for (int look = 0; look < 2 && !deleted && interrupts_seen() == 0; look++) {
        if (!may_have_moved(v, &c) || !cluster_metadata_again(v->cluster, &topic->name, 1, &m) ||
            m.topics_count != 1)
            break;
        deleted =
            m.topics->error_code == ERR_UNKNOWN_TOPIC_OR_PARTITION ||
            (m.topics->error_code == ERR_NONE && !uuid_equal(m.topics->topic_id, topic->topic_id));
        if (deleted || look > 0)
            continue;
        FOR_EACH (now, m.topics->partitions, m.topics->partitions_count) {
            if (now->partition_index != p->partition_index)
                continue;
            comparison_deinit(&c);
            compare(v, topic, now, false, &c);
        }
    }
    v->status = interrupts_seen();
    if (v->status == STATUS_DONE && !deleted)
        result_tell(v, topic->name, &c);
    v->done += !deleted;
    comparison_deinit(&c);
    cluster_scratch_end(v->cluster, kept);
    return !deleted;
}

static void verify_topic(struct verifying *v, const struct metadata_topic_result *topic)
{
    int i = 0;
    while (i < topic->partitions_count && v->status == STATUS_DONE &&
           verify_partition(v, topic, &topic->partitions[i]))
        i++;
    v->partitions -= topic->partitions_count - i;
}

/* The list of all topics leaves out those that the user may not describe. Whether there can be such
 * topics shows in the answer for a name that nobody has. */
static int hidden_tell(struct cluster *c, bool sees_any)
{
    struct metadata_response m;
    struct slice name = SLICE("millrace-verify-any-topic");
    int status = cluster_metadata(c, &name, 1, &m);
    if (status != STATUS_DONE || m.topics_count != 1 ||
        m.topics->error_code != ERR_TOPIC_AUTHORIZATION_FAILED)
        return status;
    if (sees_any)
        return say(STATUS_DONE, "only the topics that you may describe are verified");
    return say_refused(m.topics->error_code,
                       SLICE("it needs Read on the topics and Describe on the cluster"),
                       "to verify any topic");
}

int run_cluster_verify(struct cluster *c, const struct args *a)
{
    struct verifying v = {.cluster = c};
    struct metadata_response m;
    int count = (int)a->words.count;
    if (cluster_needs_millrace(c, "") != STATUS_DONE)
        return STATUS_REFUSED;
    int status = count > 0 ? cluster_topics(c, cluster_names(c, a->words.items, count), count, &m)
                           : cluster_metadata(c, nullptr, -1, &m);
    if (status == STATUS_DONE && count == 0)
        status = hidden_tell(c, m.topics_count > 0);
    if (status != STATUS_DONE)
        return status;
    interrupts_catch();
    FOR_EACH (topic, m.topics, m.topics_count)
        v.partitions += topic->partitions_count;
    FOR_EACH (topic, m.topics, m.topics_count)
        verify_topic(&v, topic);
    progress_clear();
    vec_deinit(&v.silent);
    if (v.status != STATUS_DONE)
        return v.status;
    if (!c->json)
        summary_print(&v);
    return v.different + v.incomplete > 0 ? STATUS_REFUSED : STATUS_DONE;
}
