/* Replica fetching, the pure part. */
#include "replication/partition/fetcher.h"

#include <stdlib.h>

#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/base/mutant.h"
#include "replication/partition/partition.h"

constexpr int REQUESTS_OUT_MAX = 2;
constexpr int EPOCH_NONE = -1;
constexpr int EPOCH_OPENS = 0;
constexpr int64_t NOT_ASKED = INT64_MAX;
/* Records that a full disk has refused are sent again. The back-off grows with their size, so that
 * they do not fill the leader's link. */
constexpr int REFUSED_BYTES_PER_MS = 1024;
constexpr int REFUSED_MS_MAX = 1000;

/* A throttled partition gets one answer for each round trip, whatever its rate. So its answers are
 * doubled with the rate. But they hold up others, so only if it has not gained on the leader. */
struct pace {
    int rate_doublings;
    int answer_doublings;
    int64_t lag; /* in records, when the rate last changed */
};

struct followed {
    struct fetcher_key key;
    struct list link; /* in the fetcher's `changed`, while its position has to be looked at */
    bool flushing;    /* it has fetched records that are not on disk yet */
    /* It backs off because it had no position, maybe because of a flush that it does not know
     * of. */
    bool unready;
    bool in_session; /* it is in the leader's session; without one, in the last request */
    bool streams;    /* as it asked last */
    bool doubted;    /* see fetcher_doubt() */
    bool ahead;      /* its stream has brought records */
    /* Number of the request with which it began; NOT_ASKED: it has to begin again. */
    int64_t asked_in;
    int64_t next_offset;        /* where the leader goes on */
    int64_t resume_ms;          /* it backs off until this time */
    struct fetcher_position at; /* as it was told last */
    struct pace pace;
};

struct fetcher {
    int64_t backoff_ms;
    int32_t partition_max_bytes;
    struct map partitions; /* struct fetcher_key -> struct followed */
    struct list changed;   /* without a session it has all, in the order of their turns */
    struct map left;       /* the keys of partitions that have left, and are still in the session */
    int64_t resume_ms;     /* no request before this time, after one has failed */
    int64_t last_number;
    /* Answers to requests with smaller numbers belong to an earlier session. */
    int64_t session_since;
    int out;               /* requests without an answer yet */
    int32_t session_id;    /* 0: none */
    int32_t session_epoch; /* of the next request */
    bool opening;          /* a request that opens a session has no answer yet */
    bool refused;          /* the leader gave no session, so the next request asks for none */
    bool streams;
};

struct fetcher *fetcher_new(int64_t backoff_ms, int32_t partition_max_bytes)
{
    struct fetcher *f = mem_alloc(sizeof(*f));
    *f = (struct fetcher){.backoff_ms = backoff_ms, .partition_max_bytes = partition_max_bytes};
    list_init(&f->changed);
    return f;
}

void fetcher_free(struct fetcher *f)
{
    if (f == nullptr)
        return;
    MAP_FOR_EACH (entry, &f->partitions)
        free(entry->value);
    map_deinit(&f->partitions);
    map_deinit(&f->left);
    free(f);
}

void fetcher_stream(struct fetcher *f)
{
    f->streams = true;
}

static struct followed *followed_find(const struct fetcher *f, const struct fetcher_key *key)
{
    return map_find(&f->partitions, MAP_KEY(*key));
}

static void changed(struct fetcher *f, struct followed *p)
{
    if (!list_is_linked(&p->link))
        list_push_back(&f->changed, &p->link);
}

/* --- Which partitions --- */

static void session_over(struct fetcher *f)
{
    f->session_id = 0;
    f->session_epoch = EPOCH_OPENS;
    f->session_since = f->last_number + 1;
    f->opening = false;
    map_deinit(&f->left);
    MAP_FOR_EACH (entry, &f->partitions) {
        struct followed *p = entry->value;
        p->in_session = false;
        p->asked_in = NOT_ASKED;
        changed(f, p);
    }
}

void fetcher_follow(struct fetcher *f, const struct fetcher_key *key)
{
    struct followed *p = followed_find(f, key);
    if (p == nullptr) {
        p = mem_zalloc(sizeof(*p));
        p->key = *key;
        p->asked_in = NOT_ASKED;
        p->in_session = map_remove(&f->left, MAP_KEY(*key)) != nullptr;
        map_put(&f->partitions, MAP_KEY(*key), p);
    }
    p->resume_ms = 0; /* there may be a new epoch, so try again at once */
    changed(f, p);
}

void fetcher_leave(struct fetcher *f, const struct fetcher_key *key)
{
    struct followed *p = map_remove(&f->partitions, MAP_KEY(*key));
    if (p == nullptr)
        return;
    if (p->in_session)
        map_put(&f->left, MAP_KEY(*key), f);
    list_remove(&p->link);
    free(p);
    if (f->partitions.count == 0)
        session_over(f); /* the leader may drop a session that is not used */
}

void fetcher_doubt(struct fetcher *f, const struct fetcher_key *key, bool doubted)
{
    followed_find(f, key)->doubted = doubted;
}

bool fetcher_doubts(const struct fetcher *f, const struct fetcher_key *key)
{
    return followed_find(f, key)->doubted;
}

bool fetcher_follows(const struct fetcher *f, const struct fetcher_key *key)
{
    return followed_find(f, key) != nullptr;
}

bool fetcher_follows_any(const struct fetcher *f)
{
    return f->partitions.count > 0;
}

/* --- The request --- */

static bool position_equal(const struct fetcher_position *a, const struct fetcher_position *b)
{
    return a->fetch_offset == b->fetch_offset && a->leader_epoch == b->leader_epoch &&
           a->last_fetched_epoch == b->last_fetched_epoch &&
           a->log_start_offset == b->log_start_offset;
}

struct building {
    struct fetcher *f;
    struct fetcher_request *out;
    int64_t now_ms;
    fetcher_position_of *position_of;
    void *arg;
    struct fetch_partition *unused;
    bool has_news;
};

/* The order decides which partition is served first, so only neighbours share a topic entry. */
static void ask(struct building *b, struct followed *p, const struct fetcher_position *at,
                enum stream_wish wish)
{
    struct fetch_request *r = &b->out->fetch;
    if (r->topics_count == 0 ||
        !uuid_equal(r->topics[r->topics_count - 1].topic_id, p->key.topic_id))
        r->topics[r->topics_count++] =
            (struct fetch_topic){.topic_id = p->key.topic_id, .partitions = b->unused};
    r->topics[r->topics_count - 1].partitions_count++;
    struct fetch_partition *part = b->unused++;
    bool blind = MUTANT(MUTANT_STREAM_OF_ANY_LEADER) && b->f->streams && wish != STREAM_GOES_ON;
    b->has_news |= p->asked_in == b->out->number || wish == STREAM_GOES_ON;
    b->out->once |= wish == STREAM_NONE;
    p->at = *at;
    part->partition = p->key.index;
    part->current_leader_epoch = at->leader_epoch;
    part->fetch_offset = at->fetch_offset;
    part->last_fetched_epoch = blind ? -1 : at->last_fetched_epoch;
    part->log_start_offset = at->log_start_offset;
    part->partition_max_bytes = (int32_t)MIN(
        (int64_t)b->f->partition_max_bytes << p->pace.answer_doublings, (int64_t)INT32_MAX);
    part->stream_wish = (int8_t)wish;
}

static void begin(struct building *b, struct followed *p, const struct fetcher_position *at)
{
    p->in_session = true;
    p->streams = b->out->streams && !at->throttled && !p->doubted;
    p->ahead = false;
    p->asked_in = b->out->number;
    p->next_offset = at->fetch_offset;
    ask(b, p, at, p->streams ? STREAM_BEGINS : STREAM_NONE);
}

static bool is_asked(const struct followed *p)
{
    return p->in_session && p->asked_in != NOT_ASKED;
}

/* Whether the log is still the one that the leader continues. */
static bool goes_on(const struct followed *p, const struct fetcher_position *at)
{
    return is_asked(p) && p->streams && !at->throttled && at->leader_epoch == p->at.leader_epoch &&
           at->end_offset == p->next_offset && at->fetch_offset >= p->at.fetch_offset;
}

/* Tells a partition's position, unless the session has it. Returns false if it has to wait. */
static bool look(struct building *b, struct followed *p)
{
    struct fetcher_position at = {0};
    if (p->flushing || p->resume_ms > b->now_ms)
        return false;
    bool known = b->position_of(b->arg, &p->key, &at);
    bool continues = known && goes_on(p, &at), moved = !position_equal(&p->at, &at);
    p->unready = !continues && (!known || at.end_offset > at.fetch_offset);
    if (p->unready)
        p->resume_ms = b->now_ms + b->f->backoff_ms;
    else if (continues && moved)
        ask(b, p, &at, STREAM_GOES_ON);
    else if (!continues && (!is_asked(p) || p->ahead || moved))
        begin(b, p, &at);
    else if (b->f->session_id == 0)
        ask(b, p, &at, STREAM_NONE);
    return !p->unready;
}

/* Takes the partitions that wait or have left out of the session. */
static void forget(struct fetcher *f, struct arena *arena, struct fetch_request *r)
{
    LIST_FOR_EACH (p, &f->changed, struct followed, link) {
        if (p->in_session)
            map_put(&f->left, MAP_KEY(p->key), f);
        p->in_session = false;
        p->asked_in = NOT_ASKED;
    }
    r->forgotten_topics_data = fetch_forgotten_topic_array(arena, (int32_t)f->left.count);
    MAP_FOR_EACH (entry, &f->left) {
        struct fetcher_key *key = arena_need(arena, sizeof(*key));
        memcpy(key, entry->key.data, sizeof(*key));
        r->forgotten_topics_data[r->forgotten_topics_data_count++] = (struct fetch_forgotten_topic){
            .topic_id = key->topic_id, .partitions = &key->index, .partitions_count = 1};
    }
}

static int32_t changed_count(const struct fetcher *f)
{
    int32_t count = 0;
    LIST_FOR_EACH (p, &f->changed, struct followed, link)
        count++;
    return count;
}

static bool any_fetchable(const struct fetcher *f, int64_t now_ms)
{
    MAP_FOR_EACH (entry, &f->partitions) {
        const struct followed *p = entry->value;
        if (p->in_session && !p->flushing && p->resume_ms <= now_ms)
            return true;
    }
    return false;
}

bool fetcher_next(struct fetcher *f, int64_t now_ms, fetcher_position_of *position_of, void *arg,
                  struct arena *arena, struct fetcher_request *out)
{
    bool limited = !f->streams || f->refused;
    if ((limited && f->out >= REQUESTS_OUT_MAX) || f->opening || now_ms < f->resume_ms ||
        f->partitions.count == 0)
        return false;
    if (f->out > 0 && list_is_empty(&f->changed))
        return false;
    int32_t count = changed_count(f);
    bool session = f->session_id != 0;
    *out = (struct fetcher_request){.number = f->last_number + 1, .streams = session && f->streams};
    fetch_request_init(&out->fetch);
    out->fetch.topics = fetch_topic_array(arena, count);
    struct building b = {f,           out, now_ms,
                         position_of, arg, .unused = fetch_partition_array(arena, count)};
    bool stops = out->streams && f->left.count > 0; /* a stream, which would fill the window */
    LIST_FOR_EACH (p, &f->changed, struct followed, link) {
        if (!session)
            p->in_session = look(&b, p);
        else if (look(&b, p))
            list_remove(&p->link);
        else
            stops = stops || (p->in_session && p->streams);
    }
    /* While one request waits at the leader, a second one is only sent if it has news. */
    if (!b.has_news && !((f->out == 0 || stops) && any_fetchable(f, now_ms)))
        return false;
    if (session)
        forget(f, arena, &out->fetch);
    map_deinit(&f->left);
    out->fetch.min_bytes = 1;
    out->fetch.session_id = f->session_id;
    out->fetch.session_epoch = session ? f->session_epoch : f->refused ? EPOCH_NONE : EPOCH_OPENS;
    /* The answer to the first request brings the session, so it must not wait. */
    out->wait = session || f->refused;
    f->opening = !out->wait;
    if (session)
        f->session_epoch = f->session_epoch == INT32_MAX ? 1 : f->session_epoch + 1;
    f->last_number++;
    f->out++;
    return true;
}

int64_t fetcher_pause_ms(const struct fetcher *f, int64_t now_ms)
{
    int64_t first = INT64_MAX;
    LIST_FOR_EACH (p, &f->changed, struct followed, link)
        if (!p->flushing && p->resume_ms > now_ms)
            first = MIN(first, p->resume_ms);
    if (f->resume_ms > now_ms)
        first = f->resume_ms;
    return first == INT64_MAX ? -1 : first - now_ms;
}

/* --- The answer --- */

bool fetcher_answered(struct fetcher *f, int64_t number, enum error_code err, int32_t session_id,
                      int64_t now_ms)
{
    f->out--;
    if (number < f->session_since)
        return false; /* the answer belongs to an earlier session, and may be outdated */
    bool opened = f->opening;
    f->opening = false;
    if (err != ERR_NONE) {
        session_over(f);
        f->refused = false;
        f->resume_ms = now_ms + f->backoff_ms;
        return false;
    }
    if (opened) {
        f->session_id = session_id;
        f->session_epoch = EPOCH_OPENS + 1;
        f->refused = session_id == 0;
    } else if (f->session_id != 0 && session_id != f->session_id) {
        session_over(f);
    } else if (f->out == 0) {
        f->refused = false; /* the leader may have room by now */
    }
    return true;
}

bool fetcher_ended(struct fetcher *f)
{
    return --f->out == 0;
}

bool fetcher_takes(const struct fetcher *f, int64_t number, const struct fetcher_key *key,
                   int32_t *leader_epoch)
{
    const struct followed *p = followed_find(f, key);
    *leader_epoch = p ? p->at.leader_epoch : -1;
    return p != nullptr && (p->asked_in <= number || MUTANT(MUTANT_STREAM_TAKES_LATE));
}

bool fetcher_may_cut(struct fetcher *f, const struct fetcher_key *key)
{
    const struct followed *p = followed_find(f, key);
    if (p != nullptr && (!p->ahead || MUTANT(MUTANT_STREAM_TAKES_LATE)))
        return true;
    fetcher_taken(f, key, FETCHED_MOVED, 0);
    return false;
}

void fetcher_taken(struct fetcher *f, const struct fetcher_key *key, enum fetcher_outcome outcome,
                   int64_t now_ms)
{
    struct followed *p = followed_find(f, key);
    if (p == nullptr)
        return;
    if (outcome == FETCHED_FLUSHING)
        p->flushing = true;
    if (outcome == FETCHED_FAILED)
        p->resume_ms = now_ms + f->backoff_ms;
    if (outcome != FETCHED_NEWS) {
        p->asked_in = NOT_ASKED;
        list_remove(&p->link); /* it has had its turn */
    }
    changed(f, p);
}

static void pace_follow(struct pace *pace, int rate_doublings, int64_t lag)
{
    if (rate_doublings == pace->rate_doublings)
        return;
    bool in_vain = pace->rate_doublings > 0 && lag >= pace->lag;
    *pace =
        (struct pace){rate_doublings, MIN(pace->answer_doublings + in_vain, rate_doublings), lag};
}

void fetcher_appended(struct fetcher *f, const struct fetcher_key *key,
                      const struct fetched *answer, struct fetcher_result result, int64_t now_ms)
{
    struct followed *p = followed_find(f, key);
    bool records = answer->records.size > 0;
    if (p != nullptr && records)
        pace_follow(&p->pace, p->at.doublings, answer->high_watermark - p->at.fetch_offset);
    if (p != nullptr && result.err == ERR_NONE && p->streams && answer->streamed) {
        /* If the log does not end there, the next look at it will notice. */
        p->next_offset = result.next_offset;
        p->ahead = p->ahead || records || result.flushing;
        if (!result.flushing) /* the log's start may have moved, too */
            changed(f, p);
    } else if (result.err != ERR_NONE) {
        int64_t refused = result.err == ERR_KAFKA_STORAGE_ERROR ? (int64_t)answer->records.size : 0;
        fetcher_taken(f, key, FETCHED_FAILED,
                      now_ms + MIN(refused / REFUSED_BYTES_PER_MS, (int64_t)REFUSED_MS_MAX));
    } else if (result.flushing) {
        fetcher_taken(f, key, FETCHED_FLUSHING, now_ms);
    } else {
        bool moved = records || answer->diverging_end_offset >= 0;
        fetcher_taken(f, key, moved ? FETCHED_MOVED : FETCHED_NEWS, now_ms);
    }
}

void fetcher_flushed(struct fetcher *f, const struct fetcher_key *key)
{
    struct followed *p = followed_find(f, key);
    if (p == nullptr || (!p->flushing && !p->unready && !p->ahead))
        return;
    p->flushing = false;
    if (p->unready)
        p->resume_ms = 0;
    changed(f, p);
}
