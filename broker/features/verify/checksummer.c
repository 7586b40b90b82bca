/* The threads that read replicas for comparisons. */
#include "broker/features/verify/checksummer.h"

#include "broker/core/requests/scans.h"
#include "replication/verify/checksums.h"

struct lane {
    int64_t bytes_per_second;
    /* set once, under the lock */
    struct scans *thread;
    struct checksums *checksums;
};

struct checksummer {
    struct replicas *replicas;
    struct mutex lock;
    struct lane lanes[2]; /* by checksum_replica_request.background */
};

struct checksummer *checksummer_new(const struct config *config, struct replicas *replicas)
{
    struct checksummer *c = mem_zalloc(sizeof(*c));
    c->replicas = replicas;
    c->lanes[false].bytes_per_second = config_number(config, CONFIG_VERIFY_RATE);
    c->lanes[true].bytes_per_second = config_number(config, CONFIG_SCRUB_RATE);
    mutex_init(&c->lock);
    return c;
}

void checksummer_free(struct checksummer *c)
{
    FOR_EACH (lane, c->lanes, 2) {
        scans_stop(lane->thread);
        scans_free(lane->thread);
        checksums_free(lane->checksums);
    }
    mutex_deinit(&c->lock);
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
    struct lane *lane = &c->lanes[in->background];
    if (lane->bytes_per_second == 0) {
        out->error_code = ERR_POLICY_VIOLATION;
        request_reply(req);
        return;
    }
    mutex_lock(&c->lock);
    if (lane->thread == NULL) {
        lane->checksums = checksums_new(c->replicas, lane->bytes_per_second, CHECKSUMS_JOB_BYTES);
        lane->thread = scans_start();
    }
    mutex_unlock(&c->lock);
    req->state = lane->checksums;
    scans_reply(lane->thread, req, fill);
}
