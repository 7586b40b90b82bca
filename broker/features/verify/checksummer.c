/* The threads that read replicas for comparisons. */
#include "broker/features/verify/checksummer.h"

#include "broker/core/requests/scans.h"
#include "broker/subsystem.h"
#include "replication/verify/checksums.h"

struct pool {
    int64_t bytes_per_second;
    struct work_queue *queue;
    struct checksums *checksums;
};

struct checksummer {
    struct pool pools[2]; /* by checksum_replica_request.background */
};

static int checksummer_start(const struct services *s, void **state)
{
    struct checksummer *c = *state = mem_zalloc(sizeof(*c));
    c->pools[false].bytes_per_second = config_number(s->config, CONFIG_VERIFY_RATE);
    c->pools[true].bytes_per_second = config_number(s->config, CONFIG_SCRUB_RATE);
    FOR_EACH (pool, c->pools, 2) {
        pool->checksums = checksums_new(s->replicas, pool->bytes_per_second, CHECKSUMS_JOB_BYTES);
        pool->queue = work_queue_new("checksums", 1);
    }
    return 0;
}

static void checksummer_free(void *state)
{
    struct checksummer *c = state;
    FOR_EACH (pool, c->pools, 2) {
        work_queue_free(pool->queue);
        checksums_free(pool->checksums);
    }
    free(c);
}

static void fill(struct request *req)
{
    checksums_answer(req->state, req->in, req->out);
}

void checksummer_reply(struct checksummer *c, struct request *req)
{
    const struct checksum_replica_request *in = req->in;
    struct checksum_replica_response *out = req->out;
    struct pool *pool = &c->pools[in->background];
    if (pool->bytes_per_second == 0) {
        out->error_code = ERR_POLICY_VIOLATION;
        request_reply(req);
        return;
    }
    req->state = pool->checksums;
    scans_reply(pool->queue, req, fill);
}

const struct subsystem VERIFY_SUBSYSTEM = {
    .start = checksummer_start,
    .stop = {[STOP_WORK] = checksummer_free},
};
