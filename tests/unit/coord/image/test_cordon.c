/* Cordoned log folders: which are cordoned, and that a broker gets no new replicas if all its
 * folders are. */
#include "tests/unit/coord/controller/balance_kit.h"

#include "coord/image/cordon.h"
#include "coord/image/level.h"

#define FOLDERS SLICE("/a,/b")

TEST(folders_are_named_once_each_or_all_of_them)
{
    static const char *const GOOD[] = {"", " ", "*", "/a", "/b, /a"};
    static const char *const BAD[] = {"/c", "/a,/a", "*,/a", "*,*", "/a,"};
    FOR_EACH (text, GOOD, ARRAY_COUNT(GOOD))
        assert_true(cordon_is_valid(slice_from_text(*text), FOLDERS));
    FOR_EACH (text, BAD, ARRAY_COUNT(BAD))
        assert_false(cordon_is_valid(slice_from_text(*text), FOLDERS));
    assert_true(cordon_names(SLICE("/b, /a"), SLICE("/a")));
    assert_true(cordon_names(SLICE("*"), SLICE("/a")));
    assert_false(cordon_names(SLICE("/ab"), SLICE("/a")));
    assert_false(cordon_names(SLICE_NULL, SLICE("/a")));
}

static void assert_whole(struct kit *k, struct slice own, struct slice file, bool whole)
{
    set_broker(k, 1, CORDONED_LOG_DIRS, own);
    set_broker(k, 1, BROKER_CORDONED_LOG_DIRS, file);
    assert_int_equal(cordon_is_whole(kit_image(k), 1), whole);
}

TEST(a_setting_counts_before_the_file_even_when_it_is_empty)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 1);
    assert_whole(&k, SLICE("*"), SLICE_NULL, true); /* whatever folders it has */
    assert_whole(&k, SLICE("/a,/b"), SLICE_NULL, false);
    set_broker(&k, 1, BROKER_LOG_DIRS, FOLDERS);
    assert_whole(&k, SLICE_NULL, SLICE_NULL, false);
    assert_whole(&k, SLICE("/a"), SLICE_NULL, false);
    assert_whole(&k, SLICE("/b,/a"), SLICE_NULL, true);
    assert_whole(&k, SLICE_NULL, SLICE("/a,/b"), true);
    assert_whole(&k, SLICE("/a"), SLICE("/a,/b"), false);
    assert_whole(&k, SLICE(""), SLICE("/a,/b"), false);
    kit_deinit(&k);
}

TEST(a_cordoned_broker_keeps_what_it_has_and_gets_nothing_new)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_FIRST);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic(&k, "before", 3, 3), ERR_NONE);
    set_broker(&k, 1, CORDONED_LOG_DIRS, SLICE("*"));
    assert_int_equal(kit_topic(&k, "three", 1, 3), ERR_INVALID_REPLICATION_FACTOR);
    assert_int_equal(kit_topic(&k, "two", 12, 2), ERR_NONE);
    assert_int_equal(replicas_at(kit_image(&k), 1, false), 3);
    assert_int_equal(kit_topic_on(&k, "here", "1", IDS(2, 1), 2), ERR_INVALID_REPLICA_ASSIGNMENT);
    struct create_partitions more = {.topic = SLICE("before"), .count = 4, .assignments_count = -1};
    assert_int_equal(KIT_RUN(&k, create_partitions, &more), ERR_INVALID_REPLICATION_FACTOR);
    set_broker(&k, 1, CORDONED_LOG_DIRS, SLICE_NULL);
    assert_int_equal(KIT_RUN(&k, create_partitions, &more), ERR_NONE);
    kit_deinit(&k);
}

TEST(balancing_and_draining_go_round_a_cordoned_broker)
{
    struct kit k;
    kit_init(&k);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic(&k, "a", 30, 1), ERR_NONE);
    struct controller *c = controller_begin(&k);
    int64_t now_ms = 1000050;
    look(&k, c, now_ms);
    join(&k, 4, nullptr);
    set_broker(&k, 4, CORDONED_LOG_DIRS, SLICE("*"));
    for (int i = 0; i < 20; i++) {
        assert_int_equal(look(&k, c, now_ms += 1000), 0);
        finish_moves(&k);
    }
    set_broker(&k, 3, BROKER_DRAIN, SLICE("true"));
    for (int i = 0; i < 20; i++) {
        look(&k, c, now_ms += 1000);
        finish_moves(&k);
    }
    assert_int_equal(drain_left(kit_image(&k), 3), 0);
    assert_int_equal(replicas_at(kit_image(&k), 4, false), 0);
    set_broker(&k, 4, CORDONED_LOG_DIRS, SLICE_NULL);
    for (int i = 0; i < 20; i++) {
        look(&k, c, now_ms += 1000);
        finish_moves(&k);
    }
    assert_in_range(replicas_at(kit_image(&k), 4, false), 9, 11); /* broker 4 still counts as new */
    controller_free(c);
    kit_deinit(&k);
}
