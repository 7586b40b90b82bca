/* Rows from the image, figures from the leaders. */
#include "broker/features/queues/queue_stats.h"

#include "broker/core/cluster/peers.h"
#include "broker/features/queues/queues.h"
#include "coord/image/image_shares.h"
#include "proto/base/clock.h"

constexpr int ANSWER_MS = 1200;
constexpr int LOADING_MS = 1200; /* no further round begins after this time */
constexpr int AGAIN_MS = 40;
constexpr int NAMED_MAX = 16; /* for more groups it is cheaper to ask for all */

struct queue_stats {
    struct arena *arena;
    const struct image *img;
    struct queue_figures_request question;
    struct slice groups[NAMED_MAX];
    struct queue_row *rows[NAMED_MAX]; /* of each of these groups */
    struct queue_row *all;             /* instead of them; NULL: not all are wanted */
    int missing;                       /* rows with a leader that are not loaded */

    struct request *req; /* for queue_stats_gather() */
    void *state;         /* of its caller */
    void (*ready)(struct request *req);
    int64_t deadline_ms;
};

struct queue_stats *queue_stats_new(struct arena *arena, const struct image *img)
{
    struct queue_stats *c = arena_need(arena, sizeof(*c));
    *c = (struct queue_stats){.arena = arena, .img = img, .question.groups = c->groups};
    return c;
}

static const struct image_share *shares_of(const struct queue_stats *c, struct slice group,
                                           int *count)
{
    *count = 0;
    if (c->img == nullptr)
        return nullptr;
    return slice_is_null(group) ? image_shares(c->img, count)
                                : image_shares_of(c->img, group, count);
}

static struct queue_row *rows_of(const struct queue_stats *c, struct slice group, int *count)
{
    int all;
    const struct image_share *first = shares_of(c, group, count);
    if (*count > 0 && c->all != nullptr)
        return c->all + (first - image_shares(c->img, &all));
    for (int i = 0; *count > 0 && i < c->question.groups_count; i++)
        if (slice_equal(c->groups[i], group))
            return c->rows[i];
    *count = 0;
    return nullptr;
}

static struct queue_row *rows_new(struct queue_stats *c, struct slice group)
{
    int count;
    const struct image_share *queues = shares_of(c, group, &count);
    struct queue_row *rows = queue_figures_queue_row_array(c->arena, count);
    for (int i = 0; i < count; i++) {
        const struct image_topic *topic = image_find_topic_by_id(c->img, queues[i].topic_id);
        int32_t leader = topic->partitions[queues[i].partition].leader;
        rows[i] = (struct queue_row){.group = queues[i].group,
                                     .topic = topic->name,
                                     .topic_id = topic->id,
                                     .partition = queues[i].partition,
                                     .leader = leader,
                                     .state_epoch = queues[i].epoch,
                                     .start_offset = -1,
                                     .end_offset = -1,
                                     .lag = -1,
                                     .oldest_ms = -1,
                                     .why = leader < 0 ? SLICE("The partition has no leader.")
                                                       : SLICE("Its leader has not answered.")};
        c->missing += leader >= 0;
    }
    return rows;
}

void queue_stats_want(struct queue_stats *c, struct slice group)
{
    int count;
    if (c->all != nullptr || shares_of(c, group, &count) == nullptr ||
        rows_of(c, group, &count) != nullptr)
        return;
    if (slice_is_null(group) || c->question.groups_count == NAMED_MAX) {
        c->missing = 0;
        c->all = rows_new(c, SLICE_NULL);
        c->question.groups_count = -1;
        return;
    }
    c->rows[c->question.groups_count] = rows_new(c, group);
    c->groups[c->question.groups_count++] = group;
}

const struct queue_row *queue_stats_of(const struct queue_stats *c, struct slice group, int *count)
{
    return rows_of(c, group, count);
}

static struct queue_row *find(const struct queue_stats *c, struct slice group, struct uuid topic_id,
                              int32_t partition)
{
    int count;
    struct queue_row *rows = rows_of(c, group, &count);
    const struct image_share *share =
        rows != nullptr ? image_find_share(c->img, group, topic_id, partition) : nullptr;
    return share != nullptr ? rows + (share - image_shares_of(c->img, group, &count)) : nullptr;
}

const struct queue_row *queue_stats_find(const struct queue_stats *c, struct slice group,
                                         struct uuid topic_id, int32_t partition)
{
    return find(c, group, topic_id, partition);
}

struct queue_row queue_stats_without_settings(struct queue_row row)
{
    if (row.loaded && row.why.size > 0)
        row.why = SLICE("To see the reason, you need DESCRIBE_CONFIGS on the group.");
    return row;
}

/* --- Asking --- */

const struct queue_figures_request *queue_stats_question(const struct queue_stats *c)
{
    return &c->question;
}

/* Around a change of leader two brokers may report a row. The newer one counts. */
void queue_stats_take(struct queue_stats *c, const struct queue_figures_response *answer)
{
    FOR_EACH (told, answer->rows, answer->rows_count) {
        struct queue_row *row = find(c, told->group, told->topic_id, told->partition);
        if (row == nullptr || told->state_epoch < row->state_epoch ||
            (row->loaded && (!told->loaded || told->leader_epoch <= row->leader_epoch)))
            continue;
        struct queue_row before = *row;
        c->missing -= told->loaded && !row->loaded && row->leader >= 0;
        if (told->loaded)
            *row = *told;
        row->group = before.group;
        row->topic = before.topic;
        row->leader = before.leader;
        row->why = told->loaded || told->why.size > 0 ? arena_copy(c->arena, told->why)
                                                      : SLICE("Its leader is loading the state.");
    }
}

static struct queue_row row_of(const struct queue_figures *f)
{
    const struct share_figures *r = &f->records;
    return (struct queue_row){.group = f->group,
                              .topic = SLICE(""),
                              .topic_id = f->topic_id,
                              .partition = f->partition,
                              .leader_epoch = f->leader_epoch,
                              .state_epoch = f->state_epoch,
                              .loaded = f->loaded,
                              .start_offset = r->start_offset,
                              .end_offset = r->end_offset,
                              .lag = r->lag,
                              .available = r->available,
                              .held = r->held,
                              .delayed = r->delayed,
                              .archiving = r->archiving,
                              .blocked = r->blocked,
                              .unread = r->unread,
                              .oldest_ms = f->oldest_ms,
                              .crowded = r->crowded,
                              .accepted = r->counts.accepted,
                              .released = r->counts.released,
                              .rejected = r->counts.rejected,
                              .expired = r->counts.expired,
                              .exhausted = r->counts.exhausted,
                              .lettered = r->counts.lettered,
                              .dropped = r->counts.dropped,
                              .bad_due = r->counts.bad_due,
                              .late_due = r->counts.late_due,
                              .why = slice_from_text(f->why)};
}

struct queue_figures_response queue_stats_own(struct queues *s,
                                              const struct queue_figures_request *in,
                                              struct arena *arena)
{
    VEC(struct queue_row) rows = {0};
    bool all = in->groups_count < 0 || in->groups_count > NAMED_MAX;
    for (int32_t i = 0; i < (all ? 1 : in->groups_count); i++) {
        int32_t count;
        const struct queue_figures *figures =
            queues_figures(s, all ? SLICE_NULL : in->groups[i], arena, &count);
        FOR_EACH (f, figures, count)
            vec_push(&rows, row_of(f));
    }
    struct queue_figures_response out = {
        .rows = queue_figures_queue_row_array(arena, (int32_t)rows.count)};
    FOR_EACH (row, rows.items, rows.count)
        out.rows[out.rows_count++] = *row;
    vec_deinit(&rows);
    return out;
}

/* --- For a request --- */

static void round_begin(struct request *req);

static void finish(struct queue_stats *c)
{
    c->req->state = c->state;
    c->ready(c->req);
}

static void round_ended(struct request *req, void *arg)
{
    thread_assert(&NET);
    struct queue_stats *c = arg;
    if (req->abandoned)
        request_reply(req);
    else if (c->missing > 0 && clock_monotonic_ms() < c->deadline_ms)
        request_when_any(req, AGAIN_MS, round_begin);
    else
        finish(c);
}

static void answered(void *arg, int32_t node_id, int err, const void *response)
{
    (void)node_id;
    if (err == 0)
        queue_stats_take(arg, response);
}

static void all_answered(void *arg)
{
    struct queue_stats *c = arg;
    request_resume(c->req, round_ended, c);
}

static void round_begin(struct request *req)
{
    thread_assert(&NET);
    struct queue_stats *c = req->state;
    struct arena scratch;
    arena_init(&scratch, 0);
    struct queue_figures_response own =
        queue_stats_own(req->parts->services->subsystems->queues, &c->question, &scratch);
    queue_stats_take(c, &own);
    arena_deinit(&scratch);
    if (c->missing == 0) {
        finish(c);
        return;
    }
    request_hold(req);
    peers_ask(req->parts->services->side_peers, req->thread, c->img,
              &(struct peers_question){.api_key = API_QUEUE_FIGURES,
                                       .message = &c->question,
                                       .timeout_ms = ANSWER_MS,
                                       .except = req->parts->self->id,
                                       .answered = answered,
                                       .done = all_answered,
                                       .arg = c});
}

void queue_stats_gather(struct queue_stats *c, struct request *req,
                        void (*ready)(struct request *req))
{
    c->state = req->state;
    req->state = c;
    c->req = req;
    c->ready = ready;
    c->deadline_ms = clock_monotonic_ms() + LOADING_MS;
    if (c->missing > 0)
        round_begin(req);
    else
        finish(c);
}
