/* Submits the commands of one request and answers them together. */
#include "broker/core/requests/submissions.h"

#include "coord/quorum/quorum.h"
#include "proto/base/clock.h"

constexpr int HANDOVER_LOOK_MS = 5;

struct awaited {
    struct slice topic;
    int32_t partition;
    struct awaited *next;
};

struct submissions {
    struct awaited *handovers;
    int open;
    bool any; /* at least one command changed something */
    int64_t timeout_ms;
    void (*ready)(struct request *req);
};

struct submission {
    struct submissions *all;
    request_submitted *done;
    void *arg;
    int16_t *error_code;
    struct slice *message;
};

struct submissions *submissions_new(struct request *req, int64_t timeout_ms,
                                    void (*ready)(struct request *req))
{
    struct submissions *s = arena_need(&req->arena, sizeof(*s));
    *s = (struct submissions){.open = 1, .timeout_ms = timeout_ms, .ready = ready};
    return s;
}

static bool is_handed_over(const struct image *img, const struct awaited *a)
{
    const struct image_topic *t = image_find_topic(img, a->topic);
    const struct image_partition *p = image_find_partition(t, a->partition);
    return p != nullptr && p->successor >= 0;
}

static void handovers_look(struct request *req)
{
    thread_assert(&NET);
    struct submissions *s = req->state;
    struct image *img = quorum_image(req->parts->quorum);
    while (s->handovers != nullptr && !is_handed_over(img, s->handovers))
        s->handovers = s->handovers->next;
    image_unref(img);
    /* A client's time includes the way of the answer. */
    bool late = clock_monotonic_us() - req->start_us >= s->timeout_ms * 900;
    if (s->handovers == nullptr || late || req->abandoned)
        request_when_everywhere(req, s->ready);
    else
        request_when_any(req, HANDOVER_LOOK_MS, handovers_look);
}

static void settle(struct request *req, struct submissions *s)
{
    thread_assert(&NET);
    if (--s->open > 0)
        return;
    if (s->any && s->handovers != nullptr)
        handovers_look(req);
    else if (s->any)
        request_when_everywhere(req, s->ready);
    else
        s->ready(req);
}

static void submitted(struct request *req, void *arg, enum error_code err, struct slice value)
{
    struct submission *one = arg;
    one->all->any = one->all->any || err == ERR_NONE;
    if (one->done != nullptr) {
        one->done(req, one->arg, err, value);
    } else if (one->error_code != nullptr) {
        *one->error_code = (int16_t)err;
        *one->message = err == ERR_NONE ? SLICE_NULL : value;
    }
    settle(req, one->all);
}

static void submit(struct request *req, struct submission *one, struct buffer *command)
{
    thread_assert(&NET);
    one->all->open++;
    request_submit(req, command, one->all->timeout_ms, submitted, one);
}

void submissions_add(struct request *req, struct submissions *s, struct buffer *command,
                     int16_t *error_code, struct slice *message)
{
    struct submission *one = arena_need(&req->arena, sizeof(*one));
    *one = (struct submission){.all = s, .error_code = error_code, .message = message};
    submit(req, one, command);
}

void submissions_add_custom(struct request *req, struct submissions *s, struct buffer *command,
                            request_submitted *done, void *arg)
{
    struct submission *one = arena_need(&req->arena, sizeof(*one));
    *one = (struct submission){.all = s, .done = done, .arg = arg};
    submit(req, one, command);
}

void submissions_changed(struct submissions *s)
{
    s->any = true;
}

void submissions_await_handover(struct request *req, struct submissions *s, struct slice topic,
                                int32_t partition)
{
    struct awaited *a = arena_need(&req->arena, sizeof(*a));
    *a = (struct awaited){topic, partition, s->handovers};
    s->handovers = a;
    req->state = s;
}

void submissions_end(struct request *req, struct submissions *s)
{
    settle(req, s);
}
