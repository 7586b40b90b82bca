/* Gives out producer ids. */
#include "broker/core/coordinators/producer_ids.h"

#include <stdlib.h>

#include "broker/core/requests/dead_end.h"
#include "coord/image/image_mirrors.h"
#include "coord/metadata/command.h"

struct producer_ids {
    int32_t node_id; /* constant */
    struct mutex lock;
    int64_t next; /* guarded by lock */
    int64_t end;  /* guarded by lock */
    int mirrors;  /* guarded by lock: how many there were at the last request */
};

struct producer_id_wait {
    struct producer_ids *ids;
    producer_id_done *done;
};

struct producer_ids *producer_ids_new(int32_t node_id)
{
    struct producer_ids *ids = mem_zalloc(sizeof(*ids));
    ids->node_id = node_id;
    mutex_init(&ids->lock);
    return ids;
}

void producer_ids_free(struct producer_ids *ids)
{
    if (ids == nullptr)
        return;
    mutex_deinit(&ids->lock);
    free(ids);
}

static void allocated(struct request *req, void *arg, enum error_code err, struct slice value)
{
    struct producer_id_wait *wait = arg;
    struct producer_ids *ids = wait->ids;
    int64_t first = err == ERR_NONE ? command_value_int64(value) : -1;
    if (err != ERR_NONE || first < 0) {
        wait->done(req, err == ERR_NONE ? ERR_UNKNOWN_SERVER_ERROR : err, -1);
        return;
    }
    mutex_lock(&ids->lock);
    ids->next = first + 1; /* the rest of an older block is dropped */
    ids->end = first + PRODUCER_ID_BLOCK;
    mutex_unlock(&ids->lock);
    wait->done(req, ERR_NONE, first);
}

void producer_ids_next(struct producer_ids *ids, struct request *req, int64_t timeout_ms,
                       producer_id_done *done)
{
    int mirrors = 0;
    if (req->image != nullptr)
        (void)image_mirrors(req->image, &mirrors);
    mutex_lock(&ids->lock);
    if (mirrors != ids->mirrors) /* the cluster may have moved to another range of ids */
        ids->next = ids->end;
    ids->mirrors = mirrors;
    int64_t id = ids->next < ids->end ? ids->next++ : -1;
    mutex_unlock(&ids->lock);
    if (id >= 0) {
        done(req, ERR_NONE, id);
        return;
    }
    if (dead_end_may_close(req)) { /* after an error, Java's producer would ask here again */
        request_reply_silently(req, true);
        return;
    }
    struct producer_id_wait *wait = arena_need(&req->arena, sizeof(*wait));
    *wait = (struct producer_id_wait){ids, done};
    struct allocate_producer_ids c = {.node_id = ids->node_id};
    request_submit(req, COMMAND(allocate_producer_ids, &c), timeout_ms, allocated, wait);
}
