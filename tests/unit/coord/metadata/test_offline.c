/* Reports on a partition without a leader: which brokers have it, and what would bring it back. */
#include "metadata_kit.h"

#include "coord/image/offline.h"

static void begin(struct kit *k, const char *min_isr)
{
    kit_init(k);
    kit_brokers(k, 3);
    assert_int_equal(kit_topic_on(k, "t", min_isr, IDS(1, 2, 3), 3), ERR_NONE);
}

static void expect(struct kit *k, const char *wanted)
{
    struct buffer text = {0};
    const struct image_partition *p = kit_partition(k, "t", 0);
    assert_int_equal(p->leader, -1);
    offline_explain(kit_image(k), image_find_topic(kit_image(k), SLICE("t")), 0, &text);
    buffer_append(&text, "", 1);
    assert_string_equal((const char *)text.data, wanted);
    buffer_deinit(&text);
}

TEST(any_eligible_one_brings_it_back)
{
    struct kit k;
    begin(&k, "3");
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    expect(&k,
           "all committed records are on broker 1 (down) and, as eligible replicas, on 3 (down), "
           "2 (down)"
           ": it comes back when one of them starts");
    assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
    assert_int_equal(kit_partition(&k, "t", 0)->leader, 2);
    kit_deinit(&k);
}

TEST(the_last_in_sync_or_an_unclean_election)
{
    struct kit k;
    begin(&k, "1");
    assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&k, 2), ERR_NONE);
    expect(&k, "all committed records are on broker 1 (down): it comes back when that one starts; "
               "or it comes back without some records, by an unclean election of 2");
    kit_deinit(&k);
}

/* Applies each report that is due until the metadata knows the replica's state. Returns the number
 * of reports. */
static int reports_made(struct kit *k, int32_t node_id, bool works)
{
    int count = 0;
    for (; count < 5; count++) {
        const struct image *img = kit_image(k);
        enum offline_news news = offline_news(kit_partition(k, "t", 0), node_id, works);
        if (news == OFFLINE_KNOWN)
            break;
        struct replica_failed c = {.node_id = node_id,
                                   .broker_epoch = image_find_broker(img, node_id)->epoch,
                                   .topic_id = image_find_topic(img, SLICE("t"))->id,
                                   .returned = news == OFFLINE_RETURNED};
        assert_int_equal(KIT_RUN(k, replica_failed, &c), ERR_NONE);
    }
    return count;
}

/* This also holds at earlier levels, where the metadata cannot record that a replica is offline. */
TEST(a_failed_replica_is_reported_once)
{
    for (int level = LEVEL_FIRST; level <= LEVEL_NOW; level++) {
        struct kit k;
        kit_init(&k);
        kit_level(&k, level);
        kit_brokers(&k, 3);
        assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2, 3), 3), ERR_NONE);
        assert_int_equal(reports_made(&k, 1, true), 0);
        for (int32_t id = 1; id <= 3; id++)
            assert_int_equal(reports_made(&k, id, false), 1);
        assert_int_equal(kit_partition(&k, "t", 0)->leader, -1);
        /* When another broker is fenced, at most one more report follows. */
        assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
        assert_true(reports_made(&k, 3, false) <= 1);
        assert_int_equal(kit_partition(&k, "t", 0)->leader, -1);
        kit_deinit(&k);
    }
}

TEST(a_replica_that_works_again_is_reported_once)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_OFFLINE_REPLICAS);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    assert_int_equal(reports_made(&k, 1, false), 1);
    assert_int_equal(reports_made(&k, 1, true), 1);
    assert_int_equal(kit_partition(&k, "t", 0)->offline_count, 0);
    kit_deinit(&k);
}
