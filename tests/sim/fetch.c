/* Replication: the followers' fetch requests and the leaders' responses. */
#include "tests/sim/node.h"

constexpr int FETCH_BYTES = 2048;
#define FETCH_BYTES_HEALING                                                                        \
    (8 * FETCH_BYTES) /* lets a lagging follower catch up with fast producers */
constexpr int FETCH_TIMEOUT_MS = 150;

void fetch_send(struct sim *s, struct replica *r)
{
    struct follower_fetch f = {.replica = r->node, .broker_epoch = s->nodes[r->node].broker_epoch};
    if (!partition_fetch_position(r->partition, &f.fetch_offset, &f.last_fetched_epoch,
                                  &f.leader_epoch))
        return;
    int leader = partition_leader(r->partition);
    if (r->fetch_id[leader] != 0 && s->now_ms - r->fetch_sent_ms[leader] < FETCH_TIMEOUT_MS)
        return;
    f.log_start_offset = log_stored_start_offset(partition_log(r->partition));
    struct message *m = message_new(MSG_FETCH, r->node, leader);
    m->index = r->index;
    m->fetch = f;
    m->id = r->fetch_id[leader] = (int64_t)++s->order;
    r->fetch_sent_ms[leader] = s->now_ms;
    post(s, m);
}

static void copy_range(struct node *node, const struct file_range *range, struct buffer *out)
{
    if (range->size <= 0)
        return;
    struct fs_file file = {range->fd};
    uint8_t *to = buffer_reserve(out, (size_t)range->size);
    int64_t n = range->size;
    if (range->bytes != nullptr)
        memcpy(to, range->bytes, (size_t)n);
    else
        n = node->fs.read(node->fs.arg, file, to, (size_t)n, range->position);
    out->size += n > 0 ? (size_t)n : 0;
    range->release(range->owner);
}

/* Whether a broker's fetch session could skip this fetch, with no tick to make up for it. */
static bool is_idle(const struct replica *r, const struct follower_fetch *fetch)
{
    struct partition_marks marks = partition_marks(r->partition);
    struct partition_reader reader = {.fetch = *fetch,
                                      .high_watermark = marks.high_watermark,
                                      .log_start_offset = marks.log_start_offset};
    return r->settled && partition_is_idle_for(r->partition, &reader);
}

struct message *fetch_answer(struct sim *s, struct replica *r, const struct message *m,
                             const struct sender_part *stream, bool proves)
{
    struct partition *p = r->partition;
    struct partition_effects fx = {0};
    struct partition_read read = {0};
    struct message *answer = message_new(MSG_FETCHED, r->node, m->from);
    answer->id = m->id;
    answer->index = r->index;
    answer->incarnation = m->from_incarnation;
    struct log_read_limits limits = {.bytes_max = s->healing ? FETCH_BYTES_HEALING : FETCH_BYTES,
                                     .at_least_one = true,
                                     .from_memory = true,
                                     .tells_end = stream != nullptr};
    int64_t offset = stream != nullptr ? stream->offset : m->fetch.fetch_offset;
    int32_t epoch = stream != nullptr ? stream->epoch : m->fetch.last_fetched_epoch;
    if (m->window_is_full)
        limits.bytes_max = -1;
    enum error_code err = partition_check_leader(p, m->fetch.leader_epoch);
    if (err == ERR_NONE)
        err = partition_read_within(p, offset, epoch, READ_TO_LOG_END, limits, &read);
    copy_range(&s->nodes[r->node], &read.log.range, &answer->bytes);
    if (err == ERR_NONE && proves) {
        bool idle = is_idle(r, &m->fetch);
        err = partition_follower_fetched(p, &m->fetch, s->now_ms, &fx);
        if (idle &&
            (err != ERR_NONE || answer->bytes.size > 0 || fx.propose || fx.watermark_advanced))
            fail(s, "node %d: a fetch of partition %d was idle, and had news", r->node, r->index);
        if (!idle)
            replica_react(s, r, &fx);
    }
    s->seen.fenced_fetches += err == ERR_FENCED_LEADER_EPOCH || err == ERR_UNKNOWN_LEADER_EPOCH;
    s->seen.stale_broker_fetches += err == ERR_STALE_BROKER_EPOCH;
    bool diverging = err == ERR_NONE && read.diverging;
    answer->fetched = (struct fetched){.error_code = err,
                                       .leader_epoch = m->fetch.leader_epoch,
                                       .high_watermark = partition_high_watermark(p),
                                       .log_start_offset = log_start_offset(partition_log(p)),
                                       .diverging_epoch = diverging ? read.diverging_epoch : -1,
                                       .diverging_end_offset = read.diverging_end_offset,
                                       .streamed = stream != nullptr,
                                       .from_offset = offset};
    answer->end = answer->bytes.size > 0 ? read.end : (struct read_end){offset, epoch};
    return answer;
}

enum error_code fetch_append(struct sim *s, struct replica *r, struct message *m)
{
    int64_t end = log_end_offset(partition_log(r->partition));
    struct partition_effects fx = {0};
    m->fetched.records = buffer_slice(&m->bytes);
    enum error_code err =
        partition_fetched(r->partition, &m->fetched, node_wall_ms(s, r->node), &fx);
    if (err == ERR_CORRUPT_MESSAGE)
        fail(s, "node %d cannot append what it fetched", r->node);
    int64_t now = log_end_offset(partition_log(r->partition));
    s->seen.truncations += now < end;
    if (now < end) {
        trace(s, "node %d truncates partition %d from %lld to %lld", r->node, r->index,
              (long long)end, (long long)now);
        provoke(s, r->node, m->from);
    }
    replica_react(s, r, &fx);
    if (m->fetched.error_code == ERR_NONE) /* otherwise the error is from the leader's disk */
        replica_storage(s, r, err, "what was fetched");
    return err;
}

/* A follower has one connection per leader. It ignores the response to a fetch that timed out. */
void fetch_take(struct sim *s, struct replica *r, struct message *m)
{
    if (m->id != r->fetch_id[m->from])
        return;
    r->fetch_id[m->from] = 0;
    (void)fetch_append(s, r, m);
}
