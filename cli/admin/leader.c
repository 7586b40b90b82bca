/* millrace leader elect (KIP-183, KIP-460). */
#include "cli/admin/chosen.h"
#include "cli/commands.h"
#include "proto/base/json.h"

constexpr int TIMEOUT_MS = 29000; /* queues wait 20 s for their members */

enum { PREFERRED = 0, UNCLEAN = 1 };

static void topics_fill(struct cluster *c, const struct chosen *chosen,
                        struct elect_leaders_request *in)
{
    in->topic_partitions = elect_leaders_topic_partition_array(&c->arena, (int32_t)chosen->count);
    for (size_t at = 0; at < chosen->count;) {
        struct elect_leaders_topic_partition *t =
            &in->topic_partitions[in->topic_partitions_count++];
        t->topic = chosen->items[at].topic;
        t->partitions_count = chosen_run(chosen, at);
        t->partitions = arena_need(&c->arena, sizeof(*t->partitions) * (size_t)t->partitions_count);
        for (int32_t i = 0; i < t->partitions_count; i++)
            t->partitions[i] = chosen->items[at++].p->partition_index;
    }
}

static void result_print(const struct cluster *c, struct slice topic, int32_t partition,
                         bool elected)
{
    struct buffer b = {0};
    if (c->json) {
        json_open(&b, '{');
        json_key_text(&b, "topic", topic);
        json_key_number(&b, "partition", partition);
        json_key_bool(&b, "elected", elected);
        json_end(&b);
    } else if (elected) {
        text_show(&b, topic, false);
        printf("elected a leader for " SLICE_FMT "-%d\n", SLICE_ARG(buffer_slice(&b)), partition);
    }
    buffer_deinit(&b);
}

static int results_print(const struct cluster *c, const struct elect_leaders_response *out)
{
    int status = STATUS_DONE, elected = 0;
    if (out->error_code != ERR_NONE)
        return say_refused(out->error_code, SLICE_NULL, "cannot elect leaders");
    FOR_EACH (t, out->replica_election_results, out->replica_election_results_count)
        FOR_EACH (p, t->partition_result, t->partition_result_count) {
            elected += p->error_code == ERR_NONE;
            if (p->error_code == ERR_NONE || p->error_code == ERR_ELECTION_NOT_NEEDED)
                result_print(c, t->topic, p->partition_id, p->error_code == ERR_NONE);
            else
                status = say_refused(p->error_code, p->error_message, SLICE_FMT "-%d",
                                     SLICE_ARG(t->topic), p->partition_id);
        }
    if (status == STATUS_DONE && elected == 0 && !c->json)
        puts("no election was needed");
    return status;
}

int run_leader_elect(struct cluster *c, const struct args *a)
{
    bool unclean = arg(a, "unclean") != nullptr;
    struct elect_leaders_request in = {.election_type = unclean ? UNCLEAN : PREFERRED,
                                       .timeout_ms = TIMEOUT_MS};
    struct elect_leaders_response out;
    struct chosen chosen;
    if (unclean && a->words.count == 0)
        return say(STATUS_USAGE, "--unclean can lose records, so name the topics or partitions");
    int status =
        a->words.count > 0 ? chosen_read(c, a->words.items, a->words.count, &chosen) : STATUS_DONE;
    if (status == STATUS_DONE && unclean)
        status = args_confirm(a, "An unclean election can lose acknowledged records. Continue?");
    if (status != STATUS_DONE)
        return status;
    if (a->words.count > 0)
        topics_fill(c, &chosen, &in);
    else
        in.topic_partitions_count = -1; /* all */
    status = cluster_ask(c, nullptr, API_ELECT_LEADERS, INT16_MAX, &in, &out);
    return status == STATUS_DONE ? results_print(c, &out) : status;
}
