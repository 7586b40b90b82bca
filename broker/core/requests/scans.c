/* See scans.h. */
#include "broker/core/requests/scans.h"

struct scan {
    struct work_queue *queue;
    struct request *req;
    void (*fill)(struct request *req);
    bool dropped;
};

static void scan_end(struct request *req, void *arg)
{
    struct scan *scan = arg;
    thread_assert(&NET);
    req->conn->scanning = false;
    if (scan->dropped)
        request_refuse(req, "there is no thread for this request");
    else
        request_reply(req);
    free(scan);
}

static void scan_run(void *arg)
{
    struct scan *scan = arg;
    scan->dropped = thread_has_role(&NET) || work_queue_is_stopped(scan->queue);
    if (!scan->dropped)
        scan->fill(scan->req);
    request_resume(scan->req, scan_end, scan);
}

void scans_reply(struct work_queue *queue, struct request *req, void (*fill)(struct request *req))
{
    struct scan *scan = mem_alloc(sizeof(*scan));
    *scan = (struct scan){.queue = queue, .req = req, .fill = fill};
    request_hold(req);
    req->conn->scanning = true;
    work_queue_run(queue, scan_run, scan);
}
