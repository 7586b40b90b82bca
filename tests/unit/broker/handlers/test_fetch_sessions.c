/* Fetch sessions: what is answered, what is refused, and which session is evicted. */
#include "broker/handlers/records/fetch_sessions.h"
#include "tests/unit/unit.h"

constexpr int EVICTION_MS = 120000;
constexpr int PARTITIONS = 10; /* in all sessions, with names of one letter */
constexpr int BY_NAME = 7;
constexpr int BY_ID = 13;

/* A session cache and one client's request, which is rebuilt for each call. */
struct client {
    struct fetch_sessions *cache;
    struct arena arena;
    struct fetch_request in;
    struct fetch_plan plan;
    struct fetch_news news[8];
    int32_t session_id;
    int16_t version;
    bool follower;
    int64_t now_ms;
};

static struct fetch_sessions *cache_of(int slots)
{
    struct fetch_sessions_options options = {.slots_max = slots,
                                             .bytes_max = (size_t)PARTITIONS *
                                                          (FETCH_SESSION_PARTITION_BYTES + 2),
                                             .eviction_ms = EVICTION_MS,
                                             .seed = 1};
    return fetch_sessions_new(&options);
}

static void client_init(struct client *c, struct fetch_sessions *cache)
{
    *c = (struct client){.cache = cache, .version = BY_NAME};
    arena_init(&c->arena, 0);
}

static void client_deinit(struct client *c)
{
    arena_deinit(&c->arena);
}

static struct uuid id_of(char name)
{
    struct uuid id = {{0}};
    id.bytes[0] = (uint8_t)name;
    return id;
}

/* `what` names partitions by a topic's letter and a digit: "a0a1b0". */
static void request(struct client *c, int32_t id, int32_t epoch, const char *what,
                    const char *forget)
{
    fetch_request_init(&c->in);
    c->in.session_id = id;
    c->in.session_epoch = epoch;
    c->in.topics = fetch_topic_array(&c->arena, 8);
    c->in.forgotten_topics_data = fetch_forgotten_topic_array(&c->arena, 8);
    for (; *what != '\0'; what += 2) {
        struct fetch_topic *t = &c->in.topics[c->in.topics_count++];
        t->topic = arena_copy(&c->arena, slice_of(what, 1));
        t->topic_id = id_of(*what);
        t->partitions = fetch_partition_array(&c->arena, 1);
        t->partitions_count = 1;
        t->partitions[0].partition = what[1] - '0';
        t->partitions[0].partition_max_bytes = 100;
    }
    for (; *forget != '\0'; forget += 2) {
        struct fetch_forgotten_topic *t =
            &c->in.forgotten_topics_data[c->in.forgotten_topics_data_count++];
        t->topic = arena_copy(&c->arena, slice_of(forget, 1));
        t->topic_id = id_of(*forget);
        t->partitions = arena_need(&c->arena, sizeof(int32_t));
        t->partitions[0] = forget[1] - '0';
        t->partitions_count = 1;
    }
}

static enum error_code begin(struct client *c)
{
    for (size_t i = 0; i < ARRAY_COUNT(c->news); i++)
        c->news[i] = (struct fetch_news){.high_watermark = 10};
    struct fetch_terms terms = {.version = c->version};
    return fetch_sessions_begin(c->cache, &c->in, &terms, c->now_ms, &c->arena, &c->plan);
}

static enum error_code end(struct client *c)
{
    return fetch_sessions_end(c->cache, &c->plan, c->news, c->follower, c->now_ms, &c->session_id);
}

/* Returns the plan's partitions in the notation of request(). */
static const char *planned(const struct client *c)
{
    static char text[64];
    size_t size = 0;
    for (int i = 0; i < c->plan.count; i++) {
        const struct fetch_want *w = &c->plan.wants[i];
        text[size++] = (char)(c->plan.by_id ? w->topic_id.bytes[0] : w->topic.data[0]);
        text[size++] = (char)('0' + w->partition);
    }
    text[size] = '\0';
    return text;
}

/* Returns how many partitions the response includes. */
static int included(const struct client *c)
{
    int count = 0;
    for (int i = 0; i < c->plan.count; i++)
        count += c->news[i].include;
    return count;
}

static int32_t open_session(struct client *c, const char *what)
{
    request(c, 0, 0, what, "");
    assert_int_equal(begin(c), ERR_NONE);
    assert_int_equal(end(c), ERR_NONE);
    return c->session_id;
}

static void refused(struct client *c, int32_t id, int32_t epoch, enum error_code err)
{
    request(c, id, epoch, "", "");
    assert_int_equal(begin(c), err);
}

TEST(fetch_without_a_session_gets_everything_and_no_session)
{
    struct client c;
    client_init(&c, cache_of(10));
    request(&c, 0, -1, "a0a1", "");
    assert_int_equal(begin(&c), ERR_NONE);
    assert_int_equal(end(&c), ERR_NONE);
    assert_int_equal(c.session_id, 0);
    assert_int_equal(included(&c), 2);
    assert_int_equal(fetch_sessions_count(c.cache), 0);
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(incremental_answer_has_only_news)
{
    for (int16_t version = BY_NAME; version <= BY_ID; version += BY_ID - BY_NAME) {
        struct client c;
        client_init(&c, cache_of(10));
        c.version = version;
        int32_t id = open_session(&c, "a0a1b0");
        assert_true(id > 0);
        assert_int_equal(included(&c), 3);

        request(&c, id, 1, "", "");
        assert_int_equal(begin(&c), ERR_NONE);
        assert_string_equal(planned(&c), "a0a1b0");
        assert_int_equal(end(&c), ERR_NONE);
        assert_int_equal(c.session_id, id);
        assert_int_equal(included(&c), 0);

        request(&c, id, 2, "", "");
        assert_int_equal(begin(&c), ERR_NONE);
        c.news[1].high_watermark = 11;
        assert_int_equal(end(&c), ERR_NONE);
        assert_int_equal(included(&c), 1);
        assert_true(c.news[1].include);
        client_deinit(&c);
        fetch_sessions_free(c.cache);
    }
}

TEST(partition_with_records_is_served_last_the_next_time)
{
    struct client c;
    client_init(&c, cache_of(10));
    int32_t id = open_session(&c, "a0a1b0");
    request(&c, id, 1, "", "");
    assert_int_equal(begin(&c), ERR_NONE);
    c.news[0].records = true;
    assert_int_equal(end(&c), ERR_NONE);
    request(&c, id, 2, "", "");
    assert_int_equal(begin(&c), ERR_NONE);
    assert_string_equal(planned(&c), "a1b0a0");
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(error_is_told_and_so_is_its_end)
{
    struct client c;
    client_init(&c, cache_of(10));
    int32_t id = open_session(&c, "a0");
    for (int32_t epoch = 1; epoch <= 4; epoch++) {
        request(&c, id, epoch, "", "");
        assert_int_equal(begin(&c), ERR_NONE);
        if (epoch <= 2)
            c.news[0].error_code = ERR_NOT_LEADER_OR_FOLLOWER;
        assert_int_equal(end(&c), ERR_NONE);
        assert_int_equal(included(&c), epoch <= 3 ? 1 : 0);
    }
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(partitions_are_added_changed_and_forgotten)
{
    struct client c;
    client_init(&c, cache_of(10));
    int32_t id = open_session(&c, "a0a1");
    request(&c, id, 1, "c0a1", "a0");
    c.in.topics[1].partitions[0].fetch_offset = 77;
    assert_int_equal(begin(&c), ERR_NONE);
    assert_string_equal(planned(&c), "a1c0");
    assert_int_equal(c.plan.wants[0].fetch_offset, 77);
    assert_int_equal(end(&c), ERR_NONE);
    assert_int_equal(included(&c), 1); /* the new one */
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

/* The follower may have ignored the previous response, which was for another offset. */
TEST(follower_that_moved_on_is_told_again)
{
    for (int follower = 0; follower < 2; follower++) {
        struct client c;
        client_init(&c, cache_of(10));
        c.follower = follower;
        int32_t id = open_session(&c, "a0a1");
        request(&c, id, 1, "a1", "");
        assert_int_equal(begin(&c), ERR_NONE);
        assert_int_equal(end(&c), ERR_NONE);
        assert_int_equal(included(&c), follower);
        request(&c, id, 2, "", "");
        assert_int_equal(begin(&c), ERR_NONE);
        assert_int_equal(end(&c), ERR_NONE);
        assert_int_equal(included(&c), 0);
        client_deinit(&c);
        fetch_sessions_free(c.cache);
    }
}

TEST(follower_is_sent_records_once_unless_it_asks_again)
{
    for (int follower = 0; follower < 2; follower++) {
        struct client c;
        client_init(&c, cache_of(10));
        c.follower = follower;
        int32_t id = open_session(&c, "a0a1a2");
        request(&c, id, 1, "", "");
        assert_int_equal(begin(&c), ERR_NONE);
        c.news[1].records = c.news[2].records = true;
        assert_int_equal(end(&c), ERR_NONE);
        for (int32_t epoch = 2; epoch <= 3; epoch++) {
            request(&c, id, epoch, "a2", "");
            assert_int_equal(begin(&c), ERR_NONE);
            assert_string_equal(planned(&c), "a0a1a2");
            assert_false(c.plan.wants[0].was_sent || c.plan.wants[2].was_sent);
            assert_int_equal(c.plan.wants[1].was_sent, follower && epoch == 2);
            assert_int_equal(end(&c), ERR_NONE);
        }
        client_deinit(&c);
        fetch_sessions_free(c.cache);
    }
}

TEST(session_that_forgets_all_is_gone)
{
    struct client c;
    client_init(&c, cache_of(10));
    int32_t id = open_session(&c, "a0");
    request(&c, id, 1, "", "a0");
    assert_int_equal(begin(&c), ERR_NONE);
    assert_int_equal(end(&c), ERR_NONE);
    assert_int_equal(c.session_id, 0);
    refused(&c, id, 2, ERR_FETCH_SESSION_ID_NOT_FOUND);
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(wrong_session_epoch_and_kind_of_name_are_refused)
{
    struct client c;
    client_init(&c, cache_of(10));
    int32_t id = open_session(&c, "a0");
    refused(&c, id + 1, 1, ERR_FETCH_SESSION_ID_NOT_FOUND);
    refused(&c, id, 2, ERR_INVALID_FETCH_SESSION_EPOCH);
    c.version = BY_ID;
    refused(&c, id, 1, ERR_FETCH_SESSION_TOPIC_ID_ERROR);
    c.version = BY_NAME;
    request(&c, id, 1, "", "");
    assert_int_equal(begin(&c), ERR_NONE); /* the errors left the session intact */
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(answer_to_a_request_that_was_overtaken_is_an_error)
{
    struct client first, second;
    struct fetch_sessions *cache = cache_of(10);
    client_init(&first, cache);
    client_init(&second, cache);
    int32_t id = open_session(&first, "a0");
    request(&first, id, 1, "", "");
    assert_int_equal(begin(&first), ERR_NONE);
    request(&second, id, 2, "", "");
    assert_int_equal(begin(&second), ERR_NONE);
    assert_int_equal(end(&first), ERR_INVALID_FETCH_SESSION_EPOCH);
    assert_int_equal(end(&second), ERR_NONE);
    client_deinit(&first);
    client_deinit(&second);
    fetch_sessions_free(cache);
}

TEST(epoch_0_and_minus_1_end_the_session_they_name)
{
    for (int32_t epoch = -1; epoch <= 0; epoch++) {
        struct client c;
        client_init(&c, cache_of(10));
        int32_t id = open_session(&c, "a0");
        request(&c, id, epoch, "a0", "");
        assert_int_equal(begin(&c), ERR_NONE);
        refused(&c, id, 1, ERR_FETCH_SESSION_ID_NOT_FOUND);
        client_deinit(&c);
        fetch_sessions_free(c.cache);
    }
}

TEST(full_cache_gives_no_session_to_a_young_rival)
{
    struct client c;
    client_init(&c, cache_of(1));
    int32_t id = open_session(&c, "a0");
    c.now_ms = EVICTION_MS / 2;
    assert_int_equal(open_session(&c, "a0a1"), 0);
    assert_int_equal(included(&c), 2); /* served without a session */
    request(&c, id, 1, "", "");
    assert_int_equal(begin(&c), ERR_NONE);
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(unused_session_goes_first_then_a_smaller_settled_one)
{
    struct client c;
    client_init(&c, cache_of(2));
    int32_t small = open_session(&c, "a0");
    int32_t large = open_session(&c, "a0a1a2");
    c.now_ms = EVICTION_MS;
    request(&c, small, 1, "", "");
    assert_int_equal(begin(&c), ERR_NONE);
    assert_int_equal(end(&c), ERR_NONE);
    c.now_ms = EVICTION_MS + 1;
    int32_t other = open_session(&c, "b0"); /* `large` was unused for too long */
    assert_true(other > 0);
    refused(&c, large, 1, ERR_FETCH_SESSION_ID_NOT_FOUND);
    assert_int_equal(open_session(&c, "b1"), 0); /* not larger than `small` */
    assert_true(open_session(&c, "b1b2") > 0);   /* only `small` is old enough to evict */
    refused(&c, small, 2, ERR_FETCH_SESSION_ID_NOT_FOUND);
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(follower_takes_a_consumers_place_and_never_the_other_way)
{
    struct client c;
    client_init(&c, cache_of(1));
    int32_t consumer = open_session(&c, "a0a1a2");
    c.follower = true;
    int32_t follower = open_session(&c, "a0");
    assert_true(follower > 0);
    refused(&c, consumer, 1, ERR_FETCH_SESSION_ID_NOT_FOUND);
    c.follower = false;
    c.now_ms = EVICTION_MS;
    assert_int_equal(open_session(&c, "a0a1a2"), 0);
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(cache_holds_so_many_partitions_in_however_many_sessions)
{
    struct client a, b, follower;
    struct fetch_sessions *cache = cache_of(10);
    client_init(&a, cache);
    client_init(&b, cache);
    client_init(&follower, cache);
    follower.follower = true;
    int32_t first = open_session(&a, "a0a1a2a3a4");
    assert_int_not_equal(first, 0);
    assert_int_not_equal(open_session(&a, "b0b1b2b3"), 0);
    assert_int_equal(open_session(&b, "c0c1"), 0);
    assert_int_not_equal(open_session(&b, "c0"), 0);
    request(&a, first, 1, "a5", "");
    assert_int_equal(begin(&a), ERR_FETCH_SESSION_ID_NOT_FOUND); /* over the limit: it is closed */
    assert_int_equal(fetch_sessions_count(cache), 2);
    assert_int_not_equal(open_session(&follower, "d0d1d2d3d4d5d6d7"), 0);
    assert_int_equal(fetch_sessions_count(cache), 1); /* the consumers' sessions were evicted */
    client_deinit(&a);
    client_deinit(&b);
    client_deinit(&follower);
    fetch_sessions_free(cache);
}

TEST(long_names_count_for_the_size_of_the_cache)
{
    char name[200];
    struct client c;
    client_init(&c, cache_of(10));
    memset(name, 'a', sizeof(name));
    request(&c, 0, 0, "a0a1a2a3", "");
    FOR_EACH (t, c.in.topics, c.in.topics_count)
        t->topic = slice_of(name, sizeof(name));
    assert_int_equal(begin(&c), ERR_NONE);
    assert_int_equal(end(&c), ERR_NONE);
    assert_int_equal(c.session_id, 0);
    assert_int_not_equal(open_session(&c, "a0a1a2a3"), 0);
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}

TEST(cache_of_no_slots_never_gives_one)
{
    struct client c;
    client_init(&c, cache_of(0));
    assert_int_equal(open_session(&c, "a0"), 0);
    client_deinit(&c);
    fetch_sessions_free(c.cache);
}
