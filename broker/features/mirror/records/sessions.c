/* Fetches from one broker of the source, as a consumer does, and appends what comes. A fetch
 * session leaves idle partitions out of requests and answers. */
#include "broker/features/mirror/records/mirrors_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/messages.h"
#include "proto/records_old.h"

constexpr int FETCH_BY_NAME =
    12; /* the first version in which the source finds where logs differ */
constexpr int FETCH_BY_ID = 13;
constexpr int BACKOFF_MS = 10; /* for a partition that waits for the disks */
constexpr int WAIT_MS = 500;
constexpr int ANSWER_BYTES = 8 << 20;
constexpr int PARTITION_BYTES = 4 << 20;
constexpr int THROTTLE_MS_MAX = 60000;
constexpr int RATE_SHARES =
    8; /* under a rate limit, an answer has this share of a second's bytes */

struct taking {
    struct mirror_position at;
    int64_t sent_ms; /* of the request */
    struct fetched answer;
    int64_t stable_offset; /* of the source */
    struct mirror_need need;
};

struct out_of_range {
    VEC(struct copy *) copies;
};

/* When the source gave the answer that has just arrived. A link may have held it up. */
static int64_t told_ms(const struct source_session *l)
{
    return MIN(clock_monotonic_ms(), l->sent_ms + WAIT_MS);
}

static void session_say(struct source_session *l, const char *why)
{
    mutex_lock(&l->mirror->all->lock);
    snprintf(l->why, sizeof(l->why), "%s", why);
    mutex_unlock(&l->mirror->all->lock);
}

static void session_heard(struct source_session *l, int64_t number)
{
    mutex_lock(&l->mirror->all->lock);
    l->why[0] = '\0';
    l->heard_ms = told_ms(l);
    l->heard_number = number;
    mutex_unlock(&l->mirror->all->lock);
}

/* --- The answer --- */

static enum error_code take_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    struct taking *t = arg;
    int64_t wall_ms = clock_wall_ms(); /* first, so that a pause in between adds to the age */
    t->at.age_ms = clock_monotonic_ms() - t->sent_ms;
    enum error_code err = partition_mirrored(p, t->at, &t->answer, wall_ms, &t->need, fx);
    if (err == ERR_NONE && t->need.kind == NEED_NOTHING)
        partition_mirror_stable(p, &t->answer, t->stable_offset, &t->need);
    return err;
}

static void refused(struct copy *c, enum error_code err) ON(NET)
{
    copy_rest(c, err == ERR_OFFSET_NOT_AVAILABLE ? RETRY_MS / 10 : RETRY_MS);
    if (err == ERR_TOPIC_AUTHORIZATION_FAILED)
        copy_say(c, "the mirror's user may not read topic %.200s at the source", c->topic->name);
    else
        copy_say(c, "broker %d of the source answers %s", c->leader, error_name(err));
    bool moved = err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_FENCED_LEADER_EPOCH ||
                 err == ERR_UNKNOWN_LEADER_EPOCH || err == ERR_UNKNOWN_TOPIC_OR_PARTITION ||
                 err == ERR_UNKNOWN_TOPIC_ID || err == ERR_INCONSISTENT_TOPIC_ID ||
                 err == ERR_KAFKA_STORAGE_ERROR;
    c->leader = moved ? -1 : c->leader;
    if (moved)
        leaders_doubt(c->topic->mirror);
}

static enum error_code probe_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    (void)fx;
    return partition_mirror_recognizes(p, arg) ? ERR_NONE : ERR_INCONSISTENT_TOPIC_ID;
}

/* For a topic without an id. A log that has diverged may be a new topic's, so nothing is cut. If
 * the last offset is out of range, the next Fetch finds out why. */
static void identity_take(struct source_session *l, struct copy *c, struct fetched *answer) ON(NET)
{
    enum error_code err = c->probes ? copy_step(l->mirror->all, &c->key, false, probe_step, answer)
                                    : ERR_INCONSISTENT_TOPIC_ID;
    bool has_batch = answer->records.size >= BATCH_HEADER_SIZE;
    bool waits = answer->error_code == ERR_NONE && !has_batch;
    fetcher_taken(l->fetcher, &c->key, waits ? FETCHED_NEWS : FETCHED_MOVED, clock_monotonic_ms());
    if (err == ERR_INCONSISTENT_TOPIC_ID)
        topic_stop(c->topic,
                   "the source has another topic of this name now, or has lost records: partition "
                   "%d differs before offset %" PRId64,
                   c->key.index, c->at.offset);
    if (err != ERR_NONE)
        copy_rest(c, RETRY_MS);
    else if (waits)
        copy_say(c,
                 "the source has not sent offset %" PRId64 ", by which topic %.200s is recognized",
                 c->at.offset - 1, c->topic->name);
    else
        c->known_in = l->life;
    if (err == ERR_NONE && has_batch) { /* an idle partition is in no later answer */
        copy_heard(c, answer->high_watermark, told_ms(l));
        copy_say(c, nullptr);
    }
}

static void partition_take(struct source_session *l, struct copy *c,
                           const struct fetch_partition_result *r, struct out_of_range *unknown)
    ON(NET)
{
    struct taking t = {.at = c->at,
                       .sent_ms = l->sent_ms,
                       .stable_offset = r->last_stable_offset,
                       .answer = {.error_code = (enum error_code)r->error_code,
                                  .leader_epoch = c->source_epoch,
                                  .records = r->records.bytes,
                                  .high_watermark = r->high_watermark,
                                  .log_start_offset = r->log_start_offset,
                                  .diverging_epoch = r->diverging_epoch.epoch,
                                  .diverging_end_offset = r->diverging_epoch.end_offset}};
    size_t bytes = t.answer.records.size;
    if (r->error_code != ERR_NONE && r->error_code != ERR_OFFSET_OUT_OF_RANGE) {
        refused(c, t.answer.error_code);
        return;
    }
    if (c->probes || (uuid_is_zero(c->topic->source_id) && t.answer.diverging_epoch >= 0)) {
        identity_take(l, c, &t.answer);
        return;
    }
    enum error_code err = copy_step(l->mirror->all, &c->key, bytes > 0, take_step, &t);
    if (r->error_code == ERR_NONE && r->high_watermark >= 0)
        copy_heard(c, r->high_watermark, told_ms(l));
    fetcher_taken(l->fetcher, &c->key, bytes > 0 ? FETCHED_MOVED : FETCHED_NEWS,
                  clock_monotonic_ms());
    if (err == ERR_CORRUPT_MESSAGE)
        copy_say(c, "the source sends a damaged batch at or after offset %" PRId64, t.at.offset);
    else if (err != ERR_NONE)
        copy_say(c, "the log here cannot be written: %s", error_name(err));
    else
        copy_say(c, nullptr);
    if (err != ERR_NONE) {
        copy_rest(c, RETRY_MS);
    } else if (t.need.kind == NEED_START) {
        copy_rest(c, REQUEST_MS);
        vec_push(&unknown->copies, c);
    } else {
        copy_serve(c, &t.need);
    }
}

static void converted_take(struct source_session *l, struct copy *c,
                           struct fetch_partition_result r, struct out_of_range *unknown) ON(NET)
{
    struct buffer converted = {0};
    if (records_have_old(r.records.bytes)) {
        records_convert(r.records.bytes, true, &converted);
        r.records.bytes = buffer_slice(&converted);
    }
    partition_take(l, c, &r, unknown);
    buffer_deinit(&converted);
}

static size_t topic_take(struct source_session *l, int64_t number, int16_t version,
                         const struct fetch_topic_result *r, struct out_of_range *unknown) ON(NET)
{
    const struct mirror *m = l->mirror;
    const struct copied_topic *t = version >= FETCH_BY_ID
                                       ? map_find(&m->topics_by_source_id, MAP_KEY(r->topic_id))
                                       : map_find(&m->topics_by_name, r->topic);
    size_t bytes = 0;
    FOR_EACH (p, r->partitions, r->partitions_count) {
        bool known = t != nullptr && (uint32_t)p->partition_index < t->copies.count;
        struct copy *c = known ? t->copies.items[p->partition_index] : nullptr;
        int32_t epoch;
        bytes += p->records.bytes.size;
        if (c != nullptr && c->session == l && fetcher_takes(l->fetcher, number, &c->key, &epoch))
            converted_take(l, c, *p, unknown);
    }
    return bytes;
}

static void failed(struct source_session *l, const struct source_answer *a) ON(NET)
{
    const struct fetch_response *r = a->response;
    char why[SOURCE_WHY_MAX];
    l->life++;
    if (r != nullptr && (r->error_code == ERR_FETCH_SESSION_ID_NOT_FOUND ||
                         r->error_code == ERR_INVALID_FETCH_SESSION_EPOCH))
        return; /* the next request opens a session */
    if (r != nullptr)
        snprintf(why, sizeof(why), "broker %d of the source answers %s", l->broker,
                 error_name((enum error_code)r->error_code));
    session_say(l, r != nullptr ? why : a->why);
    l->unsure = true;
    leaders_doubt(l->mirror);
}

static void answered(void *arg, const struct source_answer *a)
{
    thread_assert(&NET);
    struct source_session *l = arg;
    struct mirror *m = l->mirror;
    const struct fetch_response *r = a->response;
    struct out_of_range unknown = {0};
    int64_t number = l->number, now_ms = clock_monotonic_ms();
    size_t bytes = 0;
    l->number = 0;
    arena_deinit(&l->arena);
    if (m->source == nullptr)
        return;
    enum error_code err = r != nullptr ? (enum error_code)r->error_code : ERR_NETWORK_EXCEPTION;
    bool takes =
        fetcher_answered(l->fetcher, number, err, r != nullptr ? r->session_id : 0, now_ms);
    if (err != ERR_NONE)
        failed(l, a);
    for (int32_t i = 0; takes && i < r->responses_count; i++)
        bytes += topic_take(l, number, a->version, &r->responses[i], &unknown);
    /* Only now, so that it does not count for a partition that was refused. A source that throttles
     * keeps its news back. */
    if (err == ERR_NONE && (r->throttle_time_ms <= 0 || r->responses_count > 0))
        session_heard(l, number);
    if (r != nullptr && r->throttle_time_ms > 0)
        l->resume_ms = now_ms + MIN(r->throttle_time_ms, THROTTLE_MS_MAX);
    if (m->bytes_per_second > 0)
        m->paid_us =
            MAX(m->paid_us, now_ms * 1000) + (int64_t)bytes * 1000000 / m->bytes_per_second;
    if (unknown.copies.count > 0)
        starts_ask(m, l->broker, unknown.copies.items, unknown.copies.count);
    vec_deinit(&unknown.copies);
    session_wake(l);
}

/* --- The request --- */

static enum error_code position_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    struct copy *c = arg;
    struct mirror_position at;
    (void)fx;
    if (!partition_mirror_position(p, &at))
        return ERR_REPLICA_NOT_AVAILABLE;
    c->at = at;
    c->probes = uuid_is_zero(c->topic->source_id) && c->known_in != c->session->life &&
                partition_mirror_can_recognize(p);
    c->known_in = c->probes ? 0 : c->session->life;
    return ERR_NONE;
}

static bool position_of(void *arg, const struct fetcher_key *key, struct fetcher_position *out)
{
    thread_assert(&NET);
    const struct mirrors *ms = arg;
    struct copy *c = copy_find(ms, key);
    bool asks = copy_step(ms, key, false, position_step, c) == ERR_NONE;
    copy_ask(c, asks);
    if (!asks)
        return false;
    *out = (struct fetcher_position){.fetch_offset = c->at.offset - c->probes,
                                     .log_start_offset = -1,
                                     .last_fetched_epoch = c->probes ? -1 : c->at.last_epoch,
                                     .leader_epoch = c->source_epoch};
    return true;
}

/* Replaces a topic's id by the source's name and id. Returns false if it is no longer known. */
static bool topic_translate(struct source_session *l, struct uuid *id, struct slice *name)
{
    const struct copied_topic *t = map_find(&l->mirror->all->topics, MAP_KEY(*id));
    if (t == nullptr)
        return false;
    *name = arena_text(&l->arena, t->name);
    *id = t->source_id;
    return true;
}

static bool request_send(struct source_session *l, const struct fetcher_request *next,
                         int64_t now_ms) ON(NET)
{
    const struct mirror *m = l->mirror;
    struct fetch_request *in = arena_need(&l->arena, sizeof(*in));
    bool known = true;
    *in = next->fetch;
    FOR_EACH (t, in->topics, in->topics_count)
        known = known && topic_translate(l, &t->topic_id, &t->topic);
    FOR_EACH (t, in->forgotten_topics_data, in->forgotten_topics_data_count)
        known = known && topic_translate(l, &t->topic_id, &t->topic);
    if (!known) { /* a new session has only the others */
        (void)fetcher_answered(l->fetcher, next->number, ERR_FETCH_SESSION_ID_NOT_FOUND, 0, now_ms);
        return false;
    }
    /* No second request can end the wait, so it is short while a partition is left out. */
    bool complete = fetcher_pause_ms(l->fetcher, now_ms) < 0;
    in->max_wait_ms = !next->wait ? 0 : complete ? WAIT_MS : BACKOFF_MS;
    in->max_bytes = m->bytes_per_second > 0
                        ? (int32_t)MIN(m->bytes_per_second / RATE_SHARES + 1, ANSWER_BYTES)
                        : ANSWER_BYTES;
    l->number = next->number;
    l->sent_ms = now_ms;
    struct source_request request = {.broker = l->broker,
                                     .connection_id = l->index,
                                     .api_key = API_FETCH,
                                     .version_min = FETCH_BY_NAME,
                                     .version_max = m->by_name ? FETCH_BY_NAME : FETCH_BY_ID,
                                     .message = in,
                                     .timeout_ms = REQUEST_MS};
    source_send(m->source, &request, answered, l);
    return true;
}

static void turn_in(struct source_session *l, int64_t ms)
{
    event_add(l->timer, &(struct timeval){.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000});
}

/* A broker that hangs or has lost its power says nothing, and others take its partitions over. But
 * it may only be slow, so its answer is still awaited. */
static void answer_await(struct source_session *l, int64_t now_ms) ON(NET)
{
    int64_t moved_ms = source_moved_ms(l->mirror->source, l->broker, l->index);
    if (now_ms - MAX(l->sent_ms, moved_ms) >= SILENT_MS)
        leaders_doubt(l->mirror);
    turn_in(l, SILENT_MS / 2);
}

static void on_turn(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    struct source_session *l = arg;
    struct fetcher_request next;
    int64_t now_ms = clock_monotonic_ms();
    int64_t pause_ms = MAX(l->resume_ms, l->mirror->paid_us / 1000) - now_ms;
    if (l->number != 0) {
        answer_await(l, now_ms);
        return;
    }
    if (l->unsure)
        return;
    if (pause_ms <= 0) {
        arena_init(&l->arena, 0);
        if (fetcher_next(l->fetcher, now_ms, position_of, l->mirror->all, &l->arena, &next) &&
            request_send(l, &next, now_ms)) {
            turn_in(l, SILENT_MS);
            return;
        }
        arena_deinit(&l->arena);
        pause_ms = fetcher_pause_ms(l->fetcher, now_ms);
    }
    if (pause_ms >= 0)
        turn_in(l, pause_ms);
}

void session_wake(struct source_session *l)
{
    if (l->number == 0)
        event_active(l->timer, EV_TIMEOUT, 0);
}

struct source_session *session_get(struct mirror *m, int32_t broker, const struct fetcher_key *key)
{
    int index = (int)(hash_bytes(MAP_KEY(*key)) % SESSIONS);
    FOR_EACH (l, m->sessions.items, m->sessions.count)
        if ((*l)->broker == broker && (*l)->index == index)
            return *l;
    struct source_session *l = mem_zalloc(sizeof(*l));
    l->mirror = m;
    l->broker = broker;
    l->index = index;
    l->life = 1;
    l->fetcher = fetcher_new(BACKOFF_MS, PARTITION_BYTES);
    l->timer = evtimer_new(m->all->thread->base, on_turn, l);
    CHECK(l->timer != nullptr);
    vec_push(&m->sessions, l);
    return l;
}

void session_free(struct source_session *l)
{
    event_free(l->timer);
    fetcher_free(l->fetcher);
    free(l);
}
