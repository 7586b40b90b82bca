/* RecordTimes: another node asks for the timestamps of records, for the lag of consumers in
 * seconds. They may have to be read from the disk, so no network thread does it. */
#include "broker/core/requests/request.h"
#include "broker/core/requests/scans.h"
#include "broker/node.h"
#include "replication/replicas/reads/reads.h"

static void fill(struct request *req)
{
    const struct record_times_request *in = req->in;
    struct record_times_response *out = req->out;
    out->timestamps = arena_need(&req->arena, sizeof(int64_t) * (size_t)in->records_count);
    out->timestamps_count = in->records_count;
    for (int i = 0; i < in->records_count; i++) {
        const struct record_times_record *record = &in->records[i];
        struct replica *r = replicas_find(req->node->replicas, record->topic_id, record->partition);
        out->timestamps[i] = r != nullptr ? replica_waiting_since(r, record->offset) : -1;
        replica_unref(r);
    }
}

HANDLER(record_times)
{
    (void)in, (void)out;
    thread_assert(&NET);
    scans_reply(req->node->scans, req, fill);
}
