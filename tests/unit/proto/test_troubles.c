/* A node keeps the last error of each subject, and shows those that last. */
#include "proto/base/logging.h"
#include "proto/base/troubles.h"
#include "tests/unit/unit.h"

static struct troubles *t;
static struct trouble_list seen;
static int64_t time_ms;
static int lines;

static int64_t now_ms(void)
{
    return time_ms;
}

static void heard(void *arg, const char *event, const char *fmt, va_list facts)
{
    (void)arg, (void)event, (void)fmt, (void)facts;
    lines++;
}

static int begin(void **state)
{
    static const struct log_listener listener = {heard, nullptr};
    (void)state;
    log_set_listener(&listener);
    t = troubles_new(1, now_ms);
    time_ms = lines = 0;
    return 0;
}

static int end(void **state)
{
    (void)state;
    troubles_free(t);
    vec_deinit(&seen.all);
    return 0;
}

static size_t shown(void)
{
    vec_clear(&seen.all);
    troubles_list_all(t, &seen);
    return seen.all.count;
}

static bool is_node_3(const void *arg, int32_t peer)
{
    (void)arg;
    return peer == 3;
}

#define KIT_TEST(name) TEST_WITH(name, begin, end)

KIT_TEST(a_lasting_trouble_is_logged_once_and_has_the_last_error)
{
    troubles_note(t, TROUBLE_BROKER_PORT, 2, "b:1", "first");
    time_ms = TROUBLE_LASTS_MS;
    assert_int_equal(shown(), 0); /* one failure does not last */
    troubles_note(t, TROUBLE_BROKER_PORT, 2, "b:1", "second");
    troubles_note(t, TROUBLE_BROKER_PORT, 2, "b:2", "third\n\x1b");
    troubles_clear(t, TROUBLE_FETCH, 2, nullptr);
    assert_int_equal(shown(), 1);
    assert_string_equal(seen.all.items[0].error, "third??");
    assert_int_equal(seen.all.items[0].since_ms, 0);
    assert_int_equal(lines, 1);
    troubles_clear(t, TROUBLE_BROKER_PORT, 2, nullptr);
    assert_int_equal(shown(), 0);
    assert_int_equal(lines, 2);
}

KIT_TEST(failures_between_successes_are_not_told)
{
    for (; time_ms < 5 * TROUBLE_LASTS_MS; time_ms += 500) {
        troubles_note(t, TROUBLE_LOOKUP, -1, "b", "no");
        troubles_clear(t, TROUBLE_LOOKUP, -1, "b");
        troubles_set(nullptr, TROUBLE_LOOKUP, -1, "b", "no");
    }
    assert_int_equal(lines, 0);
}

KIT_TEST(nodes_that_left_and_old_failures_are_forgotten)
{
    troubles_set(t, TROUBLE_FOLDER, -1, "/a", "full");
    troubles_set(t, TROUBLE_FETCH, 3, "c:1", "no");
    troubles_note(t, TROUBLE_FETCH, 2, "b:1", "no");
    time_ms += TROUBLE_LASTS_MS;
    troubles_note(t, TROUBLE_FETCH, 2, "b:1", "no");
    troubles_sweep(t, is_node_3, nullptr);
    assert_int_equal(shown(), 2);
    time_ms += TROUBLE_FORGET_MS;
    troubles_sweep(t, is_node_3, nullptr);
    assert_int_equal(shown(), 1);
    assert_string_equal(seen.all.items[0].where, "/a");
}

KIT_TEST(a_full_table_has_room_for_a_folder)
{
    for (int peer = 0; peer < 2 * TROUBLES_MAX; peer++)
        troubles_set(t, TROUBLE_FETCH, peer, "b:1", "no");
    troubles_set(t, TROUBLE_FOLDER, -1, "/a", "full");
    assert_int_equal(shown(), TROUBLES_MAX);
    assert_string_equal(seen.all.items[TROUBLES_MAX - 1].where, "/a");
}

KIT_TEST(what_others_tell_is_replaced_bounded_and_forgotten)
{
    struct trouble one = {.kind = TROUBLE_FETCH, .node = 2, .peer = 9};
    struct trouble_list told = {{&one, 1, 1}}, nothing = {0};
    troubles_hear(t, 2, &told, 100);
    troubles_hear(t, 2, &told, 100);
    troubles_hear(t, 3, &told, 100); /* a node speaks only for itself */
    assert_int_equal(shown(), 1);
    troubles_hear(t, 2, &nothing, 100);
    assert_int_equal(shown(), 0);
    for (; one.node < 2 * TROUBLES_MAX; one.node++)
        troubles_hear(t, one.node, &told, 100);
    one.peer = -1;
    troubles_hear(t, one.node, &told, 200);
    assert_int_equal(shown(), TROUBLES_MAX);
    time_ms += 100;
    assert_int_equal(shown(), 1);
    assert_int_equal(lines, 0);
}
