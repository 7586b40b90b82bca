/* Decides what the replicas of a partition are asked next, and what their answers mean. */
#include "proto/comparison.h"

constexpr int PATIENCE_MS = 10000; /* for a replica in sync that has not learned the end yet */
constexpr int PAUSE_MS = 50;
constexpr int SURVEYS_MAX = 20;

#define FOR_EACH_LEFT(r, c)                                                                        \
    FOR_EACH (r, (c)->replicas.items, (ptrdiff_t)(c)->replicas.count)                              \
        if (r->verdict == VERDICT_EQUAL)

void comparison_init(struct comparison *c, struct uuid id, struct uuid topic_id, int32_t partition,
                     bool background)
{
    *c = (struct comparison){.start = -1, .end = -1, .position = -1, .differs_below = -1};
    c->question = (struct checksum_replica_request){
        .id = id, .topic_id = topic_id, .partition = partition, .background = background};
}

void comparison_add(struct comparison *c, int32_t node_id, bool in_sync)
{
    struct compared r = {.node_id = node_id, .in_sync = in_sync, .offset = -1, .other = -1};
    vec_push(&c->replicas, r);
}

void comparison_deinit(struct comparison *c)
{
    vec_deinit(&c->replicas);
}

const char *verdict_name(enum comparison_verdict v)
{
    static const char *const NAMES[] = {
        [VERDICT_EQUAL] = "equal",     [VERDICT_DIFFERS] = "differs", [VERDICT_DAMAGED] = "damaged",
        [VERDICT_DOWN] = "down",       [VERDICT_BEHIND] = "behind",   [VERDICT_BUSY] = "busy",
        [VERDICT_OFFLINE] = "offline", [VERDICT_REFUSED] = "refused"};
    return NAMES[v];
}

void comparison_answer(struct comparison *c, struct compared *r,
                       const struct checksum_replica_response *answer)
{
    if (c->question.step == COMPARISON_RELEASE)
        return;
    r->answer = *answer;
    r->answered = answer->error_code == ERR_NONE &&
                  (c->question.step == COMPARISON_SURVEY || answer->reached > c->question.from);
    c->read_bytes += answer->read_bytes;
}

void comparison_drop(struct comparison *c, struct compared *r, enum comparison_verdict why)
{
    r->surveyed = false;
    if (c->question.step != COMPARISON_RELEASE)
        r->verdict = why;
}

void comparison_cancel(struct comparison *c)
{
    c->ended = true;
}

/* --- Questions. Each returns whether there is one. --- */

static void forget_answers(struct comparison *c, enum comparison_step step)
{
    c->question.step = (int8_t)step;
    FOR_EACH (r, c->replicas.items, (ptrdiff_t)c->replicas.count)
        r->asked = r->answered = false;
}

static bool ask_release(struct comparison *c)
{
    bool any = false;
    forget_answers(c, COMPARISON_RELEASE);
    FOR_EACH (r, c->replicas.items, (ptrdiff_t)c->replicas.count) {
        r->asked = r->surveyed;
        r->surveyed = false;
        any = any || r->asked;
    }
    return any;
}

static bool finish(struct comparison *c)
{
    c->ended = true;
    return ask_release(c);
}

static bool ask_survey(struct comparison *c)
{
    bool any = false;
    forget_answers(c, COMPARISON_SURVEY);
    c->differs_below = -1;
    FOR_EACH_LEFT(r, c)
    {
        any = r->asked = true;
        r->surveyed = c->question.newest;
    }
    return any || finish(c);
}

static bool ask_sum(struct comparison *c, int64_t to)
{
    forget_answers(c, COMPARISON_SUM);
    c->question.from = c->position;
    c->question.to = to;
    c->question.bound = c->end;
    FOR_EACH_LEFT(r, c)
    {
        r->asked = r->answer.start <= c->position;
        if (!r->asked)
            c->question.to = MIN(c->question.to, r->answer.start);
    }
    return true;
}

/* Asks for the next range, or for the lower half of the one that has a difference. */
static bool ask_next_range(struct comparison *c)
{
    int64_t start = -1;
    FOR_EACH_LEFT(r, c)
    if (start < 0)
        start = r->answer.start;
    c->position = MAX(c->position, start); /* the leader has deleted what is below */
    if (start < 0 || c->position >= c->end)
        return finish(c);
    if (c->differs_below <= c->position) {
        c->differs_below = -1;
        return ask_sum(c, c->end);
    }
    return ask_sum(c, c->position + (c->differs_below - c->position + 1) / 2);
}

/* --- Answers --- */

/* What a replica needs before the present question is answered; a later one wins. */
enum need { NEED_NOTHING, NEED_TIME, NEED_PAUSE, NEED_RANGE, NEED_SURVEY, NEED_RELEASE };

static enum need give_up(struct compared *r, enum comparison_verdict verdict, int64_t offset)
{
    r->verdict = verdict;
    r->offset = offset;
    return NEED_NOTHING;
}

static enum need need_of(struct comparison *c, struct compared *r, int64_t now_ms)
{
    const struct checksum_replica_response *a = &r->answer;
    bool patient = c->patient_till_ms == 0 || now_ms < c->patient_till_ms;
    bool sums = c->question.step == COMPARISON_SUM;
    switch (a->error_code) {
    case ERR_NONE:
        /* Another leader may have other records, after an unclean election. */
        if ((a->compacted && !c->question.newest) || (sums && a->leader_epoch != r->leader_epoch))
            break;
        return r->answered ? NEED_NOTHING : NEED_TIME;
    case ERR_FETCH_SESSION_ID_NOT_FOUND: /* the log has changed since the survey */
        break;
    case ERR_OFFSET_OUT_OF_RANGE: /* retention was faster */
        return a->start > c->position ? NEED_RANGE : give_up(r, VERDICT_REFUSED, -1);
    case ERR_CORRUPT_MESSAGE:
        return give_up(r, VERDICT_DAMAGED, a->reached);
    case ERR_OFFSET_NOT_AVAILABLE:
        return patient && r->in_sync ? NEED_PAUSE : give_up(r, VERDICT_BEHIND, a->end);
    case ERR_UNKNOWN_TOPIC_ID:
    case ERR_REPLICA_NOT_AVAILABLE:
        patient = patient && !c->may_have_moved;
        return patient && r->in_sync ? NEED_PAUSE : give_up(r, VERDICT_OFFLINE, -1);
    case ERR_KAFKA_STORAGE_ERROR:
        return give_up(r, VERDICT_OFFLINE, -1);
    case ERR_THROTTLING_QUOTA_EXCEEDED: /* other comparisons have its memory */
        return patient && !sums ? NEED_RELEASE : give_up(r, VERDICT_BUSY, -1);
    default:
        return give_up(r, VERDICT_REFUSED, -1);
    }
    c->question.newest = c->question.newest || a->compacted;
    return c->surveys < SURVEYS_MAX ? NEED_SURVEY : give_up(r, VERDICT_BUSY, -1);
}

static bool take_survey(struct comparison *c)
{
    int64_t start = -1;
    c->end = -1;
    FOR_EACH_LEFT(r, c)
    {
        r->leader_epoch = r->answer.leader_epoch;
        c->end = MAX(c->end, r->answer.end);
        start = start < 0 ? r->answer.start : start;
    }
    c->start = c->start < 0 ? start : c->start;
    return ask_next_range(c);
}

/* Returns the replica whose checksum most others have, too. *votes counts them, *voters all. */
static const struct compared *majority(struct comparison *c, int *votes, int *voters)
{
    const struct compared *best = nullptr;
    *votes = *voters = 0;
    FOR_EACH_LEFT(r, c)
    {
        int same = 0;
        FOR_EACH_LEFT(other, c)
        same += r->answered && other->answered && other->answer.checksum == r->answer.checksum;
        *voters += r->answered;
        best = same > *votes ? r : best;
        *votes = MAX(*votes, same);
    }
    return best;
}

static bool take_sums(struct comparison *c)
{
    int64_t least = c->question.to, most = c->question.from;
    int votes, voters;
    FOR_EACH_LEFT(r, c)
    {
        least = r->answered ? MIN(least, r->answer.reached) : least;
        most = r->answered ? MAX(most, r->answer.reached) : most;
    }
    const struct compared *best = majority(c, &votes, &voters);
    if (voters == 0)
        return ask_next_range(c);
    if (least < MIN(most, c->question.to))
        return ask_sum(c, least);
    if (votes == voters) {
        c->position = least;
        return ask_next_range(c);
    }
    c->differs_below = least;
    if (least > c->position + 1)
        return ask_next_range(c);
    c->confirming = !c->confirming;
    if (c->confirming)
        return ask_survey(c);
    FOR_EACH_LEFT(r, c)
    {
        if (r->answered && r->answer.checksum != best->answer.checksum) {
            r->other = best->node_id;
            give_up(r, VERDICT_DIFFERS, c->position);
        }
    }
    c->differs_below = -1;
    return ask_next_range(c);
}

bool comparison_next(struct comparison *c, int64_t now_ms)
{
    enum need need = NEED_NOTHING;
    c->pause_ms = 0;
    if (c->ended)
        return finish(c);
    if (!c->begun || c->question.step == COMPARISON_RELEASE) {
        /* The pause differs between comparisons, so that two do not block each other for ever. */
        c->pause_ms = c->begun ? PAUSE_MS + c->question.id.bytes[0] : 0;
        c->begun = true;
        return ask_survey(c);
    }
    FOR_EACH_LEFT(r, c)
    {
        enum need own = r->asked ? need_of(c, r, now_ms) : NEED_NOTHING;
        need = MAX(need, own);
    }
    if (need != NEED_PAUSE && need != NEED_RELEASE && need != NEED_SURVEY)
        c->patient_till_ms = 0;
    else if (c->patient_till_ms == 0)
        c->patient_till_ms = now_ms + PATIENCE_MS;
    if (need == NEED_NOTHING)
        return c->question.step == COMPARISON_SURVEY ? take_survey(c) : take_sums(c);
    if (need == NEED_RANGE)
        return ask_next_range(c);
    if (need == NEED_RELEASE) {
        ask_release(c); /* a pause and a survey follow, also if there is nothing to release */
        return true;
    }
    if (need == NEED_SURVEY) {
        c->surveys++;
        return ask_survey(c);
    }
    /* With `newest` all are asked again, which keeps what they have reserved. */
    FOR_EACH (r, c->replicas.items, (ptrdiff_t)c->replicas.count)
        r->asked = r->asked && r->verdict == VERDICT_EQUAL && (!r->answered || c->question.newest);
    c->pause_ms = need == NEED_PAUSE ? PAUSE_MS : 0;
    return true;
}
