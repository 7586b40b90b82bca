/* Finds out whether the metadata quorum survives the loss of a node. */
#include "cli/admin/doctor.h"

int doctor_quorum(struct doctor *d)
{
    struct describe_quorum_partition partition = {0};
    struct describe_quorum_topic topic = {
        .topic_name = SLICE("__cluster_metadata"), .partitions = &partition, .partitions_count = 1};
    struct describe_quorum_request in = {.topics = &topic, .topics_count = 1};
    struct describe_quorum_response out;
    struct channel *channel = nullptr;
    FOR_EACH (node, d->cluster->nodes.items, d->cluster->nodes.count)
        channel = channel != nullptr ? channel : node->channel;
    if (d->cluster->nodes.count < 2 || channel == nullptr ||
        channel_version(channel, API_DESCRIBE_QUORUM, INT16_MAX) < 0)
        return STATUS_DONE;
    int status = cluster_ask(d->cluster, channel, API_DESCRIBE_QUORUM, INT16_MAX, &in, &out);
    if (status != STATUS_DONE || out.topics_count != 1 || out.topics->partitions_count != 1)
        return status;
    const struct describe_quorum_partition_result *p = out.topics->partitions;
    const char *hint = "Three voters survive the loss of one. With three Millrace nodes, run: "
                       "millrace cluster voters 3";
    if (p->current_voters_count == 1)
        doctor_tell(d, FINDING_NOTE, "quorum", hint,
                    "node %d is the only voter, so the cluster stops without it",
                    p->current_voters->replica_id);
    else if (p->current_voters_count == 2)
        doctor_tell(d, FINDING_NOTE, "quorum", hint,
                    "there are only two voters, so the cluster stops without either of them");
    return STATUS_DONE;
}
