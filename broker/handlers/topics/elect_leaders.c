/* ElectLeaders elects the preferred leaders, or an unclean leader if there is no other replica. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "broker/core/requests/submissions.h"
#include "coord/image/demotion.h"
#include "coord/metadata/command.h"
#include "coord/quorum/quorum.h"
#include "proto/base/vec.h"

constexpr int ELECTION_PREFERRED = 0;
constexpr int ELECTION_UNCLEAN = 1;

struct electing {
    struct command_partition *partitions;
    int16_t **codes; /* in the answer, in the same order */
    struct slice **messages;
    int32_t count;
};

/* A demoted replica may be in sync, so nothing else would show why it cannot lead. */
static struct slice demotion_text(struct request *req, const struct command_partition *named)
{
    const struct image_topic *t = image_find_topic(req->image, named->topic);
    const struct image_partition *p = image_find_partition(t, named->partition);
    if (p == nullptr ||
        demotion_of(req->image, t->id, named->partition, p->replicas[0]) == DEMOTION_NONE)
        return SLICE("");
    return arena_printf(&req->arena, ": broker %d is demoted", p->replicas[0]);
}

static struct slice message_of(struct request *req, enum error_code err,
                               const struct command_partition *p)
{
    const char *words = nullptr;
    struct slice cause = SLICE("");
    switch (err) {
    case ERR_UNKNOWN_TOPIC_OR_PARTITION:
        words = "No such partition as";
        break;
    case ERR_ELECTION_NOT_NEEDED:
        words = "Leader election not needed for topic partition:";
        break;
    case ERR_PREFERRED_LEADER_NOT_AVAILABLE:
        words = "The preferred leader was not available for";
        cause = demotion_text(req, p);
        break;
    case ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE:
        words = "No replica of it is alive:";
        break;
    default:
        return SLICE_NULL;
    }
    return arena_printf(&req->arena, "%s " SLICE_FMT "-%d" SLICE_FMT, words, SLICE_ARG(p->topic),
                        p->partition, SLICE_ARG(cause));
}

static void elected(struct request *req, void *arg, enum error_code err, struct slice value)
{
    struct electing *e = arg;
    for (int32_t i = 0; i < e->count; i++) {
        enum error_code one = err == ERR_NONE ? command_value_error(value, i) : err;
        *e->codes[i] = (int16_t)one;
        *e->messages[i] = message_of(req, one, &e->partitions[i]);
    }
}

/* A preferred election that was accepted has only begun a handover. */
static enum error_code outcome_of(const struct image *img, const struct command_partition *named)
{
    const struct image_topic *t = image_find_topic(img, named->topic);
    const struct image_partition *p = image_find_partition(t, named->partition);
    if (p == nullptr)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (p->leader == p->replicas[0])
        return ERR_NONE;
    return p->successor >= 0 ? ERR_REQUEST_TIMED_OUT : ERR_PREFERRED_LEADER_NOT_AVAILABLE;
}

/* A client that asks for all partitions has not asked for one that was deleted meanwhile. */
static void reply(struct request *req)
{
    thread_assert(&NET);
    const struct elect_leaders_request *in = req->in;
    struct elect_leaders_response *out = req->out;
    FOR_EACH (t, out->replica_election_results, out->replica_election_results_count) {
        int32_t kept = 0;
        FOR_EACH (o, t->partition_result, t->partition_result_count)
            if (in->topic_partitions_count >= 0 || o->error_code != ERR_UNKNOWN_TOPIC_OR_PARTITION)
                t->partition_result[kept++] = *o;
        t->partition_result_count = kept;
    }
    request_reply(req);
}

static void handed_over(struct request *req)
{
    thread_assert(&NET);
    struct elect_leaders_response *out = req->out;
    struct image *img = quorum_image(req->parts->quorum);
    FOR_EACH (t, out->replica_election_results, out->replica_election_results_count)
        FOR_EACH (o, t->partition_result, t->partition_result_count) {
            struct command_partition named = {t->topic, o->partition_id};
            if (o->error_code != ERR_NONE)
                continue;
            enum error_code err = outcome_of(img, &named);
            o->error_code = (int16_t)err;
            o->error_message =
                err == ERR_REQUEST_TIMED_OUT
                    ? SLICE("The election goes on. It waits for a replica or a queue.")
                    : message_of(req, err, &named);
        }
    image_unref(img);
    reply(req);
}

/* If the client asks for all partitions, the answer has every topic, but only the partitions that
 * need an election. */
static bool wants_election(int8_t type, const struct image_partition *p)
{
    return type == ELECTION_UNCLEAN ? p->leader < 0 : p->leader != p->replicas[0];
}

static int32_t all_of_topic(struct request *req, const struct image_topic *t,
                            struct elect_leaders_replica_election_result *o)
{
    const struct elect_leaders_request *in = req->in;
    o->topic = t->name;
    o->partition_result = elect_leaders_partition_result_array(&req->arena, t->partitions_count);
    for (int32_t i = 0; i < t->partitions_count; i++)
        if (wants_election(in->election_type, &t->partitions[i]))
            o->partition_result[o->partition_result_count++].partition_id = i;
    return o->partition_result_count;
}

static int32_t all_topics(struct request *req, struct elect_leaders_response *out)
{
    const struct image *img = req->image;
    int32_t count = 0;
    out->replica_election_results =
        elect_leaders_replica_election_result_array(&req->arena, img->topics_count);
    for (int i = 0; i < img->topics_count; i++) {
        int at = out->replica_election_results_count++;
        count += all_of_topic(req, img->topics[i], &out->replica_election_results[at]);
    }
    return count;
}

static int32_t named_topics(struct request *req, struct elect_leaders_response *out)
{
    const struct elect_leaders_request *in = req->in;
    int32_t count = 0;
    out->replica_election_results =
        elect_leaders_replica_election_result_array(&req->arena, in->topic_partitions_count);
    out->replica_election_results_count = in->topic_partitions_count;
    for (int i = 0; i < in->topic_partitions_count; i++) {
        const struct elect_leaders_topic_partition *t = &in->topic_partitions[i];
        struct elect_leaders_replica_election_result *o = &out->replica_election_results[i];
        o->topic = t->topic;
        o->partition_result =
            elect_leaders_partition_result_array(&req->arena, t->partitions_count);
        o->partition_result_count = t->partitions_count;
        for (int k = 0; k < t->partitions_count; k++)
            o->partition_result[k].partition_id = t->partitions[k];
        count += MAX(t->partitions_count, 0);
    }
    return count;
}

static struct electing *electing_new(struct request *req, struct elect_leaders_response *out,
                                     int32_t count)
{
    struct electing *e = arena_need(&req->arena, sizeof(*e));
    *e = (struct electing){
        .partitions = arena_need(&req->arena, sizeof(*e->partitions) * (size_t)count),
        .codes = arena_need(&req->arena, sizeof(*e->codes) * (size_t)count),
        .messages = arena_need(&req->arena, sizeof(*e->messages) * (size_t)count),
    };
    for (int i = 0; i < out->replica_election_results_count; i++) {
        struct elect_leaders_replica_election_result *o = &out->replica_election_results[i];
        for (int k = 0; k < o->partition_result_count; k++) {
            e->partitions[e->count] =
                (struct command_partition){o->topic, o->partition_result[k].partition_id};
            e->codes[e->count] = &o->partition_result[k].error_code;
            e->messages[e->count++] = &o->partition_result[k].error_message;
        }
    }
    return e;
}

static enum error_code check(struct request *req, const struct elect_leaders_request *in)
{
    thread_assert(&NET);
    enum error_code err = access_check(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALTER);
    if (err != ERR_NONE)
        return err;
    if (req->image == nullptr)
        return ERR_NOT_CONTROLLER;
    bool known = in->election_type == ELECTION_PREFERRED || in->election_type == ELECTION_UNCLEAN;
    return known ? ERR_NONE : ERR_INVALID_REQUEST;
}

static void refuse_all(struct request *req, struct elect_leaders_response *out)
{
    const struct elect_leaders_request *in = req->in;
    if (in->topic_partitions_count >= 0)
        named_topics(req, out);
    for (int i = 0; i < out->replica_election_results_count; i++)
        for (int k = 0; k < out->replica_election_results[i].partition_result_count; k++)
            out->replica_election_results[i].partition_result[k].error_code = out->error_code;
}

HANDLER(elect_leaders)
{
    thread_assert(&NET);
    bool unclean = in->election_type == ELECTION_UNCLEAN;
    struct submissions *all = submissions_new(req, in->timeout_ms, unclean ? reply : handed_over);
    out->error_code = (int16_t)check(req, in);
    if (out->error_code != ERR_NONE) {
        refuse_all(req, out);
        request_reply(req);
        return;
    }
    int32_t count = in->topic_partitions_count < 0 ? all_topics(req, out) : named_topics(req, out);
    struct electing *e = electing_new(req, out, count);
    if (!unclean) {
        FOR_EACH (p, e->partitions, count)
            submissions_await_handover(req, all, p->topic, p->partition);
    }
    if (count > 0) {
        struct elect_leaders c = {
            .unclean = unclean, .partitions = e->partitions, .partitions_count = count};
        submissions_add_custom(req, all, COMMAND(elect_leaders, &c), elected, e);
    }
    submissions_end(req, all);
}
