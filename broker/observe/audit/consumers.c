/* Changes of groups and their offsets from outside. */
#include "broker/observe/audit/entry.h"
#include "proto/base/map.h"

constexpr int REGULAR_US = 60000000;

/* Consumers that choose their partitions themselves commit like a tool that resets offsets, but
 * again and again. A refused commit does not hide the next one that succeeds. */
static bool is_regular(struct request *req, struct slice group, bool done)
{
    struct conn *c = req->conn;
    uint32_t hash = hash_bytes(group) ^ done;
    bool regular =
        c->commit_us != 0 && c->commit_hash == hash && req->start_us - c->commit_us < REGULAR_US;
    c->commit_us = req->start_us;
    c->commit_hash = hash;
    return regular;
}

static bool any_committed(const struct offset_commit_response *out)
{
    FOR_EACH (t, out->topics, out->topics_count)
        FOR_EACH (p, t->partitions, t->partitions_count)
            if (p->error_code == ERR_NONE)
                return true;
    return false;
}

AUDIT(offset_commit)
{
    const struct image *img = a->req->image;
    if (in->generation_id_or_member_epoch >= 0 ||
        is_regular(a->req, in->group_id, any_committed(out)))
        return;
    for (int i = 0; i < out->topics_count; i++) {
        const struct offset_commit_topic *t = &in->topics[i];
        const struct image_topic *by_id = img ? image_find_topic_by_id(img, t->topic_id) : nullptr;
        struct slice name = by_id != nullptr ? by_id->name : t->name;
        for (int k = 0; k < out->topics[i].partitions_count; k++) {
            audit_part(a, out->topics[i].partitions[k].error_code, SLICE_FMT "-%d=%lld",
                       SLICE_ARG(name), t->partitions[k].partition_index,
                       (long long)t->partitions[k].committed_offset);
        }
    }
    if (a->change.size > 0)
        audit_entry(a, ERR_NONE, "group", in->group_id, "offsets were set");
}

AUDIT(offset_delete)
{
    FOR_EACH (t, out->topics, out->topics_count) {
        FOR_EACH (p, t->partitions, t->partitions_count) {
            audit_part(a, p->error_code, SLICE_FMT "-%d=[deleted]", SLICE_ARG(t->name),
                       p->partition_index);
        }
    }
    if (a->change.size > 0 || out->error_code != ERR_NONE)
        audit_entry(a, out->error_code, "group", in->group_id, "offsets were deleted");
}

AUDIT(alter_share_group_offsets)
{
    for (int i = 0; i < out->responses_count; i++) {
        const struct alter_share_group_offsets_topic *t = &in->topics[i];
        for (int k = 0; k < t->partitions_count; k++)
            audit_part(a, out->responses[i].partitions[k].error_code, SLICE_FMT "-%d=%lld",
                       SLICE_ARG(t->topic_name), t->partitions[k].partition_index,
                       (long long)t->partitions[k].start_offset);
    }
    audit_entry(a, out->error_code, "group", in->group_id, "offsets were set");
}

AUDIT(delete_share_group_offsets)
{
    FOR_EACH (t, out->responses, out->responses_count)
        audit_part(a, t->error_code, SLICE_FMT "-*=[deleted]", SLICE_ARG(t->topic_name));
    if (a->change.size > 0 || out->error_code != ERR_NONE)
        audit_entry(a, out->error_code, "group", in->group_id, "offsets were deleted");
}

AUDIT(redrive_shares)
{
    const struct image *img = a->req->image;
    const struct image_topic *t =
        img != nullptr ? image_find_topic_by_id(img, in->topic_id) : nullptr;
    struct slice topic = t != nullptr ? t->name : SLICE("?");
    if (in->offsets_count > 0)
        audit_add(&a->change, SLICE_FMT "-%d=%lld..%lld records=%d", SLICE_ARG(topic),
                  in->partition, (long long)in->offsets[0],
                  (long long)in->offsets[in->offsets_count - 1], in->offsets_count);
    if (in->sought_count <= 0 && in->turn == 0)
        audit_entry(a, out->error_code, "group", in->group_id, "records were redriven");
}

AUDIT(delete_groups)
{
    FOR_EACH (o, out->results, out->results_count)
        audit_entry(a, o->error_code, "group", o->group_id, "it was deleted with its offsets");
}

/* A tool names a static member by its instance id alone. */
AUDIT(leave_group)
{
    if (out->error_code == ERR_NONE && out->members_count == 0)
        return;
    for (int i = 0; i < in->members_count; i++) {
        if (in->members[i].member_id.size > 0)
            continue;
        audit_part(a, i < out->members_count ? out->members[i].error_code : out->error_code,
                   "instance=" SLICE_FMT, SLICE_ARG(in->members[i].group_instance_id));
    }
    if (a->change.size > 0)
        audit_entry(a, out->error_code, "group", in->group_id, "members were removed");
}
