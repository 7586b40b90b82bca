/* See fetch_check.h. */
#include "broker/handlers/records/fetch_check.h"

#include "replication/replicas/read_check.h"

/* The plan's partition i has lost the end of its records, or all of them. */
static void found_shorten(struct request *req, struct fetch_state *st, int i, enum error_code err)
{
    struct fetch_partition_result *o = &st->found[i];
    *o->records.file = st->reads[i].range;
    if (o->records.file->size == 0)
        o->records.file = nullptr;
    st->ends[i] = (struct read_end){0};
    if (fetch_streams(st, &st->plan.wants[i]))
        o->stream.next_offset =
            o->records.file != nullptr ? 0 : fetch_read_offset(st, &st->plan.wants[i]);
    if (err == ERR_NONE)
        return;
    fetch_refuse(req, o, err);
    replica_unref(st->sources[i]);
    st->sources[i] = nullptr;
}

bool fetch_check(struct request *req, struct fetch_state *st, int64_t bytes)
{
    for (int i = 0; i < st->plan.count; i++) {
        const struct file_range *file = st->found[i].records.file;
        struct log_read *read = &st->reads[i];
        if (file == nullptr || read->unchecked_size == 0)
            continue;
        if (bytes <= 0)
            return false;
        int32_t before = read->unchecked_size;
        enum error_code err = read_check_part(st->sources[i], read, bytes);
        bytes -= before - read->unchecked_size;
        if (read->range.size < file->size)
            found_shorten(req, st, i, err);
        if (read->unchecked_size > 0)
            return false;
    }
    return true;
}
