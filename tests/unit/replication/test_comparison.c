/* A comparison of three logs in memory, with few keys to a pass and steps of uneven size. */
#include "proto/base/map.h"
#include "proto/base/rng.h"
#include "proto/comparison.h"
#include "replication/verify/newest.h"
#include "tests/unit/unit.h"

constexpr int RECORDS = 200;
constexpr int KEYS = 60;
constexpr int TOMBSTONE = 0;
constexpr int GONE = -1;

struct model {
    bool compacted;
    int64_t start, end;
    uint8_t keys[RECORDS];
    int values[RECORDS];
    enum error_code error; /* of the next `errors` answers */
    int errors;
    bool held;
};

static struct rng rng;
static struct model models[3];

static int draw(int below)
{
    return (int)rng_below(&rng, (uint64_t)below);
}

static bool is_newest(const struct model *m, int offset)
{
    return memchr(m->keys + offset + 1, m->keys[offset], (size_t)(RECORDS - offset - 1)) == nullptr;
}

/* Equal logs. Compacted ones are so up to different offsets, and have purged up to others. */
static void models_make(uint64_t seed, bool compacted)
{
    struct model whole = {.compacted = compacted, .end = RECORDS};
    rng_init(&rng, seed);
    for (int i = 0; i < RECORDS; i++) {
        whole.keys[i] = (uint8_t)draw(KEYS);
        whole.values[i] = draw(4);
    }
    FOR_EACH (m, models, 3) {
        *m = whole;
        int cleaned = compacted ? draw(RECORDS) : 0, purged = draw(cleaned + 1);
        for (int i = 0; i < cleaned; i++)
            if (!is_newest(m, i) || (i < purged && m->values[i] == TOMBSTONE))
                m->values[i] = GONE;
    }
}

static void sum_newest(const struct model *m, const struct checksum_replica_request *q,
                       struct checksum_replica_response *a)
{
    struct newest n;
    newest_init(&n, (uint64_t[]){1, 2}, q->from, q->bound, 500);
    for (int64_t offset = q->from; offset < q->bound; offset++) {
        struct batch_builder b;
        struct buffer batch = {0};
        struct batch_header h;
        if (m->values[offset] == GONE)
            continue;
        batch_builder_init(&b);
        b.header.base_offset = offset;
        batch_builder_append(&b, 0, MAP_KEY(m->keys[offset]),
                             m->values[offset] == TOMBSTONE ? SLICE_NULL
                                                            : MAP_KEY(m->values[offset]),
                             SLICE_NULL, 0);
        assert_int_equal(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &batch), 0);
        assert_int_equal(batch_header_decode(buffer_slice(&batch), &h), 0);
        assert_int_equal(newest_visit(&n, buffer_slice(&batch), &h, false), 0);
        batch_builder_deinit(&b);
        buffer_deinit(&batch);
    }
    assert_in_range(n.records.capacity * sizeof(*n.records.items) +
                        n.map.slots_count * sizeof(*n.map.slots),
                    1, 500);
    a->reached = MIN(n.full_at, q->to);
    a->checksum = (int64_t)newest_checksum(&n, q->from, a->reached);
    newest_deinit(&n);
}

static struct checksum_replica_response answer(struct model *m,
                                               const struct checksum_replica_request *q)
{
    struct checksum_replica_response a = {
        .compacted = m->compacted, .start = m->start, .end = m->end, .reached = q->from};
    if (q->step != COMPARISON_RELEASE && m->errors-- > 0)
        a.error_code = (int16_t)m->error;
    else if (q->step != COMPARISON_SUM)
        m->held = q->step == COMPARISON_SURVEY && q->newest;
    else if (m->end < q->bound)
        a.error_code = ERR_OFFSET_NOT_AVAILABLE;
    else if (m->start > q->from)
        a.error_code = ERR_OFFSET_OUT_OF_RANGE;
    else if (q->newest && draw(3) > 0)
        sum_newest(m, q, &a);
    else if (!q->newest)
        for (int left = draw(40); left > 0 && a.reached < q->to; left--)
            a.checksum = (a.checksum * 31 + m->values[a.reached++] + 1) % 1000000007;
    return a;
}

/* `meanwhile` may be NULL. Returns the simulated time that it took. */
static int64_t compare(struct comparison *c, void (*meanwhile)(void))
{
    int64_t now_ms = 1;
    comparison_init(c, UUID_ZERO, UUID_ZERO, 0, false);
    for (int i = 0; i < 3; i++)
        comparison_add(c, i, true);
    for (int questions = 0; comparison_next(c, now_ms); questions++) {
        assert_true(questions < 5000);
        now_ms += c->pause_ms;
        FOR_EACH (r, c->replicas.items, 3) {
            if (meanwhile != nullptr)
                meanwhile();
            if (!r->asked)
                continue;
            struct checksum_replica_response a = answer(&models[r->node_id], &c->question);
            comparison_answer(c, r, &a);
        }
    }
    FOR_EACH (m, models, 3)
        assert_false(m->held);
    return now_ms;
}

/* `node` has this verdict, and the others are equal. */
static void assert_verdict(struct comparison *c, int node, enum comparison_verdict verdict,
                           int64_t offset)
{
    FOR_EACH (r, c->replicas.items, 3) {
        assert_int_equal(r->verdict, r->node_id == node ? verdict : VERDICT_EQUAL);
        assert_int_equal(r->offset, r->node_id == node ? offset : -1);
    }
    comparison_deinit(c);
}

static void retain(void)
{
    struct model *m = &models[draw(3)];
    m->start = MIN(m->start + draw(4), (int64_t)RECORDS);
}

TEST(equal_logs_are_equal_while_their_starts_rise)
{
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct comparison c;
        models_make(seed, seed % 2);
        compare(&c, seed % 4 < 2 ? retain : nullptr);
        assert_true(c.position >= RECORDS);
        assert_verdict(&c, -1, VERDICT_EQUAL, -1);
    }
}

TEST(the_first_difference_is_found_also_where_a_replica_has_not_begun)
{
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct comparison c;
        models_make(seed, seed % 2);
        int node = draw(3), offset = draw(RECORDS);
        while (!is_newest(&models[node], offset))
            offset++;
        models[node].values[offset] = models[node].values[RECORDS - 1] = 7;
        if (node > 0) /* in a tie, the leader is taken to be right */
            models[3 - node].start = draw(RECORDS);
        compare(&c, nullptr);
        assert_verdict(&c, node, VERDICT_DIFFERS, offset);
    }
}

TEST(a_value_whose_tombstone_was_missed_differs)
{
    struct comparison c;
    models_make(1, true);
    FOR_EACH (m, models, 3) {
        m->keys[10] = m->keys[150] = KEYS;
        m->values[10] = m->values[150] = GONE;
    }
    models[0].values[10] = models[2].values[10] = 1;
    models[0].values[150] = TOMBSTONE;
    compare(&c, nullptr);
    assert_verdict(&c, 2, VERDICT_DIFFERS, 10);
}

TEST(replicas_are_waited_for_only_so_long)
{
    static const struct {
        enum error_code error;
        int errors;
        enum comparison_verdict verdict;
    } cases[] = {{ERR_THROTTLING_QUOTA_EXCEEDED, 3, VERDICT_EQUAL},
                 {ERR_THROTTLING_QUOTA_EXCEEDED, 9999, VERDICT_BUSY},
                 {ERR_FETCH_SESSION_ID_NOT_FOUND, 3, VERDICT_EQUAL},
                 {ERR_FETCH_SESSION_ID_NOT_FOUND, 9999, VERDICT_BUSY},
                 {ERR_REPLICA_NOT_AVAILABLE, 3, VERDICT_EQUAL},
                 {ERR_REPLICA_NOT_AVAILABLE, 9999, VERDICT_OFFLINE},
                 {ERR_INVALID_REQUEST, 1, VERDICT_REFUSED}};
    struct comparison c;
    for (size_t i = 0; i < 2 * ARRAY_COUNT(cases); i++) {
        models_make(i, i % 2);
        models[1].error = cases[i / 2].error;
        models[1].errors = cases[i / 2].errors;
        assert_true(compare(&c, nullptr) < 11000);
        assert_verdict(&c, 1, cases[i / 2].verdict, -1);
    }
    models_make(1, false);
    models[2].end = 120;
    assert_in_range(compare(&c, nullptr), 10000, 11000);
    assert_verdict(&c, 2, VERDICT_BEHIND, 120);
}

TEST(a_replica_that_may_have_moved_is_not_waited_for)
{
    struct comparison c;
    comparison_init(&c, UUID_ZERO, UUID_ZERO, 0, false);
    c.may_have_moved = true;
    comparison_add(&c, 0, true);
    assert_true(comparison_next(&c, 1));
    comparison_answer(&c, c.replicas.items,
                      &(struct checksum_replica_response){.error_code = ERR_REPLICA_NOT_AVAILABLE});
    assert_false(comparison_next(&c, 1));
    assert_int_equal(c.replicas.items[0].verdict, VERDICT_OFFLINE);
    comparison_deinit(&c);
}
