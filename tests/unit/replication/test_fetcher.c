/* What a follower asks for, and when. */
#include <stdio.h>

#include "proto/base/vec.h"
#include "replication/partition/fetcher.h"
#include "replication/partition/partition.h"
#include "tests/unit/unit.h"

constexpr int BACKOFF_MS = 50;
constexpr int PARTITIONS = 4;

/* A follower's partitions 0..3 and their positions. In a request's text, "0@5" fetches partition 0
 * at offset 5, and "-1" forgets partition 1. A stream begins with "0>5", and goes on with "0=5". */
struct bench {
    struct fetcher *f;
    struct arena arena;
    struct fetcher_request request;
    int64_t now_ms;
    int64_t offsets[PARTITIONS];   /* -1: no position now */
    int64_t unflushed[PARTITIONS]; /* records after the offset */
    int64_t start_offset;
    int32_t epochs[PARTITIONS];
    int doublings;
    char text[128];
};

static struct fetcher_key key(int32_t index)
{
    return (struct fetcher_key){.topic_id = {{7}}, .index = index};
}

static bool position_of(void *arg, const struct fetcher_key *k, struct fetcher_position *out)
{
    struct bench *b = arg;
    *out = (struct fetcher_position){.fetch_offset = b->offsets[k->index],
                                     .end_offset = b->offsets[k->index] + b->unflushed[k->index],
                                     .log_start_offset = b->start_offset,
                                     .leader_epoch = b->epochs[k->index],
                                     .doublings = b->doublings,
                                     .last_fetched_epoch = -1};
    return b->offsets[k->index] >= 0;
}

static void assign(struct bench *b, int count)
{
    for (int32_t i = 0; i < PARTITIONS; i++) {
        struct fetcher_key k = key(i);
        if (i < count)
            fetcher_follow(b->f, &k);
        else
            fetcher_leave(b->f, &k);
    }
}

static void bench_init(struct bench *b, int count)
{
    *b = (struct bench){.f = fetcher_new(BACKOFF_MS, 1 << 20), .now_ms = 1000};
    arena_init(&b->arena, 0);
    assign(b, count);
}

static void bench_deinit(struct bench *b)
{
    fetcher_free(b->f);
    arena_deinit(&b->arena);
}

/* Returns the next request as text, or "none". */
static const char *next(struct bench *b)
{
    if (!fetcher_next(b->f, b->now_ms, position_of, b, &b->arena, &b->request))
        return "none";
    const struct fetch_request *r = &b->request.fetch;
    int size = snprintf(b->text, sizeof(b->text), "%d/%d%s:", r->session_id, r->session_epoch,
                        b->request.wait ? "" : "!");
    assert_in_range(r->topics_count, 0, 1); /* all partitions are of one topic */
    FOR_EACH (t, r->topics, r->topics_count)
        FOR_EACH (p, t->partitions, t->partitions_count) {
            char wish = "@>="[p->stream_wish];
            size += snprintf(b->text + size, sizeof(b->text) - (size_t)size, " %d%c%d",
                             p->partition, wish, (int)p->fetch_offset);
        }
    FOR_EACH (t, r->forgotten_topics_data, r->forgotten_topics_data_count)
        size += snprintf(b->text + size, sizeof(b->text) - (size_t)size, " -%d", t->partitions[0]);
    return b->text;
}

static bool answer(struct bench *b, int64_t number)
{
    return fetcher_answered(b->f, number, ERR_NONE, 9, b->now_ms);
}

/* Opens session 9, so that request 2 is the first incremental one. */
static void open_session(struct bench *b)
{
    assert_string_not_equal(next(b), "none");
    assert_true(answer(b, 1));
}

static bool takes(struct bench *b, int64_t number, int32_t index)
{
    int32_t leader_epoch;
    struct fetcher_key k = key(index);
    return fetcher_takes(b->f, number, &k, &leader_epoch);
}

/* Takes five records from a response. They are on disk at once, or later if `flushing` is set. */
static void records(struct bench *b, int32_t index, bool flushing)
{
    struct fetcher_key k = key(index);
    b->offsets[index] += 5;
    fetcher_taken(b->f, &k, flushing ? FETCHED_FLUSHING : FETCHED_MOVED, b->now_ms);
}

static void flushed(struct bench *b, int32_t index)
{
    struct fetcher_key k = key(index);
    b->offsets[index] += b->unflushed[index];
    b->unflushed[index] = 0;
    fetcher_flushed(b->f, &k);
}

TEST(session_is_opened_at_once_then_only_news_are_told)
{
    struct bench b;
    bench_init(&b, 2);
    assert_string_equal(next(&b), "0/0!: 0@0 1@0");
    assert_string_equal(next(&b), "none"); /* until the session is known */
    assert_true(answer(&b, 1));
    assert_string_equal(next(&b), "9/1:");
    assert_true(answer(&b, 2));
    records(&b, 1, false);
    assert_string_equal(next(&b), "9/2: 1@5");
    bench_deinit(&b);
}

TEST(partition_being_flushed_holds_up_only_itself)
{
    struct bench b;
    bench_init(&b, 2);
    open_session(&b);
    assert_string_equal(next(&b), "9/1:");
    assert_true(answer(&b, 2));
    records(&b, 0, true);
    assert_string_equal(next(&b), "9/2: -0"); /* partition 1 goes on without partition 0 */
    assert_string_equal(next(&b), "none");
    flushed(&b, 0);
    assert_string_equal(next(&b), "9/3: 0@5"); /* this ends the wait of request 3 */
    assert_string_equal(next(&b), "none");
    assert_true(answer(&b, 3));
    assert_string_equal(next(&b), "none"); /* request 4 waits; there is nothing to add */
    bench_deinit(&b);
}

TEST(only_partition_keeps_its_session_while_it_is_flushed)
{
    struct bench b;
    bench_init(&b, 1);
    open_session(&b);
    for (int32_t epoch = 1; epoch < 5; epoch++) {
        assert_string_not_equal(next(&b), "none");
        assert_int_equal(b.request.fetch.session_epoch, epoch);
        assert_int_equal(b.request.fetch.forgotten_topics_data_count, 0);
        assert_true(answer(&b, epoch + 1));
        records(&b, 0, true);
        assert_string_equal(next(&b), "none");
        assert_int_equal(fetcher_pause_ms(b.f, b.now_ms), -1);
        flushed(&b, 0);
    }
    bench_deinit(&b);
}

TEST(records_are_taken_once_though_two_answers_bring_them)
{
    struct bench b;
    bench_init(&b, 2);
    open_session(&b);
    assert_string_equal(next(&b), "9/1:");
    assert_true(answer(&b, 2));
    records(&b, 0, true);
    assert_string_equal(next(&b), "9/2: -0");
    flushed(&b, 0);
    assert_string_equal(next(&b), "9/3: 0@5"); /* both requests have partition 1 at offset 0 */
    assert_true(answer(&b, 3));
    assert_true(takes(&b, 3, 1));
    records(&b, 1, true);
    assert_true(answer(&b, 4));
    assert_false(takes(&b, 4, 1));
    flushed(&b, 1);
    assert_string_equal(next(&b), "9/4: 1@5");
    assert_false(takes(&b, 4, 1));
    assert_true(takes(&b, 5, 1));
    bench_deinit(&b);
}

TEST(failed_partition_backs_off_alone)
{
    struct bench b;
    struct fetcher_key first = key(0);
    bench_init(&b, 2);
    open_session(&b);
    assert_string_equal(next(&b), "9/1:");
    assert_true(answer(&b, 2));
    fetcher_taken(b.f, &first, FETCHED_FAILED, b.now_ms);
    assert_string_equal(next(&b), "9/2: -0");
    assert_int_equal(fetcher_pause_ms(b.f, b.now_ms), BACKOFF_MS);
    b.now_ms += BACKOFF_MS;
    assert_string_equal(next(&b), "9/3: 0@0");
    bench_deinit(&b);
}

TEST(partition_without_a_position_is_looked_at_again)
{
    struct bench b;
    bench_init(&b, 1);
    b.offsets[0] = -1;
    assert_string_equal(next(&b), "none");
    assert_int_equal(fetcher_pause_ms(b.f, b.now_ms), BACKOFF_MS);
    b.offsets[0] = 3;
    assert_string_equal(next(&b), "none");
    flushed(&b, 0); /* a flush that was begun under another leader */
    assert_string_equal(next(&b), "0/0!: 0@3");
    bench_deinit(&b);
}

TEST(failed_request_pauses_and_opens_a_new_session)
{
    struct bench b;
    bench_init(&b, 2);
    open_session(&b);
    assert_string_equal(next(&b), "9/1:");
    assert_false(fetcher_answered(b.f, 2, ERR_FETCH_SESSION_ID_NOT_FOUND, 0, b.now_ms));
    assert_string_equal(next(&b), "none");
    assert_int_equal(fetcher_pause_ms(b.f, b.now_ms), BACKOFF_MS);
    b.now_ms += BACKOFF_MS;
    assert_string_equal(next(&b), "0/0!: 0@0 1@0");
    bench_deinit(&b);
}

TEST(answer_of_a_former_session_is_not_taken)
{
    struct bench b;
    bench_init(&b, 2);
    open_session(&b);
    assert_string_equal(next(&b), "9/1:");
    assign(&b, 0);
    assign(&b, 1);
    assert_string_equal(next(&b), "0/0!: 0@0");
    assert_false(answer(&b, 2));
    assert_false(takes(&b, 2, 0));
    assert_true(answer(&b, 3));
    assert_string_equal(next(&b), "9/1:");
    bench_deinit(&b);
}

TEST(partition_that_leaves_is_forgotten_and_the_session_goes_on)
{
    struct bench b;
    bench_init(&b, 4);
    open_session(&b);
    assert_string_equal(next(&b), "9/1:");
    assign(&b, 1);
    assign(&b, 3); /* two return before the leader is told; one of them has no position yet */
    b.offsets[2] = -1;
    assert_string_equal(next(&b), "9/2: 1@0 -3 -2");
    assert_true(answer(&b, 2));
    assert_true(takes(&b, 2, 0));
    for (int32_t i = 1; i < 4; i++)
        assert_false(takes(&b, 2, i));
    assert_true(answer(&b, 3));
    assert_string_equal(next(&b), "9/3:");
    bench_deinit(&b);
}

static void answer_without_session(struct bench *b, int64_t number)
{
    assert_true(fetcher_answered(b->f, number, ERR_NONE, 0, b->now_ms));
}

TEST(leader_that_gives_no_session_is_asked_for_everything)
{
    struct bench b;
    bench_init(&b, 2);
    assert_string_equal(next(&b), "0/0!: 0@0 1@0");
    answer_without_session(&b, 1);
    records(&b, 0, true);
    assert_string_equal(next(&b), "0/-1: 1@0");
    assert_string_equal(next(&b), "none");
    flushed(&b, 0);
    assert_string_equal(next(&b), "0/-1: 1@0 0@5");
    answer_without_session(&b, 2);
    assert_true(takes(&b, 2, 1)); /* the later request has only repeated its position */
    assert_string_equal(next(&b), "none");
    bench_deinit(&b);
}

/* Only the first partition with records is sure to get some. */
TEST(partitions_take_turns_without_a_session)
{
    struct bench b;
    bench_init(&b, 3);
    for (int32_t i = 0; i < 7; i++) {
        assert_string_not_equal(next(&b), "none");
        assert_int_equal(b.request.fetch.topics[0].partitions[0].partition, i % 3);
        answer_without_session(&b, i + 1);
        records(&b, i % 3, false);
    }
    bench_deinit(&b);
}

TEST(session_that_was_refused_is_asked_for_again)
{
    struct bench b;
    bench_init(&b, 2);
    assert_string_equal(next(&b), "0/0!: 0@0 1@0");
    answer_without_session(&b, 1);
    assert_string_equal(next(&b), "0/-1: 0@0 1@0");
    answer_without_session(&b, 2);
    b.offsets[0] = -1;
    assert_string_equal(next(&b), "0/0!: 1@0");
    assert_true(answer(&b, 3));
    b.offsets[0] = 0;
    b.now_ms += BACKOFF_MS;
    assert_string_equal(next(&b), "9/1: 0@0");
    bench_deinit(&b);
}

TEST(newer_leader_epoch_is_told)
{
    struct bench b;
    int32_t leader_epoch;
    struct fetcher_key first = key(0);
    bench_init(&b, 2);
    open_session(&b);
    assert_string_equal(next(&b), "9/1:");
    b.epochs[0] = 4;
    assign(&b, 2);
    assert_string_equal(next(&b), "9/2: 0@0");
    assert_true(answer(&b, 2));
    assert_false(takes(&b, 2, 0));
    assert_true(answer(&b, 3));
    assert_true(fetcher_takes(b.f, 3, &first, &leader_epoch));
    assert_int_equal(leader_epoch, 4);
    bench_deinit(&b);
}

/* --- Streams --- */

static void stream_open(struct bench *b)
{
    bench_init(b, 2);
    fetcher_stream(b->f);
    open_session(b);
    for (int32_t i = 0; i < 2; i++)
        records(b, i, false);
    assert_string_equal(next(b), "9/1: 0>5 1>5");
}

/* An answer to request `number` brings five records, or does not fit the log. */
static void streamed(struct bench *b, int64_t number, int32_t index, enum error_code err)
{
    struct fetcher_key k = key(index);
    struct fetched part = {.records = SLICE("five"), .streamed = true};
    assert_true(takes(b, number, index));
    b->unflushed[index] += err == ERR_NONE ? 5 : 0;
    struct fetcher_result result = {err, err == ERR_NONE, b->offsets[index] + b->unflushed[index]};
    fetcher_appended(b->f, &k, &part, result, b->now_ms);
}

TEST(a_stream_brings_more_during_a_flush_and_only_what_is_durable_is_told)
{
    struct bench b;
    stream_open(&b);
    streamed(&b, 2, 0, ERR_NONE);
    assert_string_equal(next(&b), "none");
    flushed(&b, 0);
    streamed(&b, 2, 0, ERR_NONE);
    assert_string_equal(next(&b), "9/2: 0=10");
    streamed(&b, 2, 0, ERR_NONE); /* it left before the leader had request 3 */
    flushed(&b, 0);
    assert_string_equal(next(&b), "9/3: 0=20");
    bench_deinit(&b);
}

TEST(after_a_lost_answer_the_partition_begins_again_and_ignores_late_ones)
{
    struct bench b;
    stream_open(&b);
    streamed(&b, 2, 0, ERR_NONE);
    streamed(&b, 2, 0, ERR_OFFSET_NOT_AVAILABLE);
    assert_false(takes(&b, 2, 0));
    assert_string_equal(next(&b), "9/2: -0");
    b.now_ms += BACKOFF_MS;
    assert_string_equal(next(&b), "none"); /* not all is on disk */
    flushed(&b, 0);
    assert_string_equal(next(&b), "9/3: 0>10");
    assert_false(takes(&b, 3, 0));
    assert_true(takes(&b, 4, 0) && takes(&b, 2, 1));
    bench_deinit(&b);
}

TEST(an_answer_cuts_no_records_that_came_after_the_position_was_told)
{
    struct bench b;
    struct fetcher_key first = key(0), second = key(1);
    stream_open(&b);
    streamed(&b, 2, 0, ERR_NONE);
    assert_false(fetcher_may_cut(b.f, &first));
    assert_true(fetcher_may_cut(b.f, &second));
    flushed(&b, 0);
    assert_string_equal(next(&b), "9/2: 0>10");
    assert_true(fetcher_may_cut(b.f, &first));
    bench_deinit(&b);
}

TEST(an_answer_without_records_makes_it_look_at_its_position)
{
    struct bench b;
    struct fetcher_key first = key(0);
    stream_open(&b);
    b.start_offset = 3; /* its own retention has raised it */
    fetcher_appended(b.f, &first, &(struct fetched){.streamed = true},
                     (struct fetcher_result){.next_offset = 5}, b.now_ms);
    assert_string_equal(next(&b), "9/2: 0=5");
    assert_int_equal(b.request.fetch.topics[0].partitions[0].log_start_offset, 3);
    bench_deinit(&b);
}

TEST(a_new_leader_epoch_ends_the_stream)
{
    struct bench b;
    stream_open(&b);
    streamed(&b, 2, 0, ERR_NONE);
    flushed(&b, 0);
    b.epochs[0] = 4;
    assign(&b, 2);
    assert_string_equal(next(&b), "9/2: 0>10");
    assert_false(takes(&b, 2, 0));
    bench_deinit(&b);
}

TEST(answers_grow_with_the_rate_only_while_the_partition_does_not_gain)
{
    static const struct {
        int doublings, lag, asked_mib;
    } STEPS[] = {{0, 10, 1}, {1, 90, 1}, {2, 80, 1}, {2, 99, 1}, {3, 80, 1},
                 {4, 90, 2}, {5, 50, 4}, {0, 60, 4}, {0, 70, 1}};
    struct bench b;
    struct fetcher_key k = key(0);
    bench_init(&b, 1);
    for (size_t i = 0; i < ARRAY_COUNT(STEPS); i++) {
        b.doublings = STEPS[i].doublings;
        assert_string_not_equal(next(&b), "none");
        assert_int_equal(b.request.fetch.topics->partitions->partition_max_bytes,
                         STEPS[i].asked_mib << 20);
        assert_true(answer(&b, b.request.number));
        struct fetched got = {.records = SLICE("x"),
                              .high_watermark = b.offsets[0]++ + STEPS[i].lag};
        fetcher_appended(b.f, &k, &got, (struct fetcher_result){0}, b.now_ms);
    }
    bench_deinit(&b);
}
