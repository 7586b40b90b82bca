/* An event needs DESCRIBE on its subject. Only a client that may describe the cluster learns of
 * other users, and of the topics of a group. The values of settings need DESCRIBE_CONFIGS. */
#include "broker/observe/why/visibility.h"

enum acl_resource visibility_resource(struct slice resource, struct slice *name)
{
    if (name->size > 0 && slice_equals_text(resource, "topic"))
        return ACL_TOPIC;
    if (name->size > 0 && slice_equals_text(resource, "group"))
        return ACL_GROUP;
    *name = ACL_CLUSTER_NAME;
    return ACL_CLUSTER;
}

/* Returns the topic of "orders:0-2" or "orders-0=7". It is empty if the entry was cut short. */
static struct slice topic_of(struct slice entry)
{
    for (size_t i = 0, dash = 0; i < entry.size; i++) {
        if (entry.data[i] == ':' || entry.data[i] == '=')
            return slice_of(entry.data, entry.data[i] == ':' ? i : dash);
        dash = entry.data[i] == '-' ? i : dash;
    }
    return SLICE("");
}

/* Keeps the entries of visible topics. An error in parentheses belongs to the entry before it. */
static struct slice list_reduce(struct visibility s, struct arena *arena, struct slice list)
{
    struct buffer b = {0};
    bool shown = false;
    for (struct slice entry; slice_next(&list, ' ', &entry) && entry.size > 0;) {
        struct slice topic = topic_of(entry);
        if (entry.data[0] != '(')
            shown = topic.size > 0 && visibility_allows(s, ACL_TOPIC, topic, ACL_DESCRIBE);
        if (shown)
            buffer_printf(&b, "%s" SLICE_FMT, b.size > 0 ? " " : "", SLICE_ARG(entry));
        else if (entry.data[entry.size - 1] == '.')
            buffer_printf(&b, "...");
    }
    struct slice kept = b.size > 0 ? arena_copy(arena, buffer_slice(&b)) : SLICE("");
    buffer_deinit(&b);
    return kept;
}

bool visibility_reduce(struct visibility s, struct arena *arena, struct events_row *row)
{
    struct slice name = row->subject;
    enum acl_resource resource = visibility_resource(row->resource, &name);
    if (!visibility_allows(s, resource, name, ACL_DESCRIBE) ||
        (slice_equals_text(row->resource, "transaction") &&
         !visibility_allows(s, ACL_TRANSACTIONAL_ID, row->subject, ACL_DESCRIBE)))
        return false;
    bool all = visibility_allows(s, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_DESCRIBE);
    bool settings = slice_equals_text(row->kind, "config") ||
                    slice_equals_text(row->kind, "topic") || slice_equals_text(row->kind, "quota");
    bool producers = resource == ACL_TOPIC && slice_equals_text(row->kind, "transaction");
    if (!all)
        row->principal = row->address = SLICE("");
    if ((settings && !visibility_allows(s, resource, name, ACL_DESCRIBE_CONFIGS)) ||
        (producers && !visibility_allows(s, ACL_TOPIC, name, ACL_READ)))
        row->old_value = row->new_value = SLICE("");
    if (slice_equals_text(row->kind, "offsets")) {
        row->old_value = all ? list_reduce(s, arena, row->old_value) : SLICE("");
        row->new_value = all ? list_reduce(s, arena, row->new_value) : SLICE("");
    }
    if (row->subject.size > 0 || row->partitions.size == 0)
        return true;
    row->partitions = list_reduce(s, arena, row->partitions);
    return row->partitions.size > 0;
}
