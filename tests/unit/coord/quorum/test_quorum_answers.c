/* The answers of the other nodes decide which cluster a node joins. Their order does not matter. */
#include "tests/unit/coord/metadata/metadata_kit.h"

#include "coord/quorum/quorum_answers.h"
#include "coord/quorum/quorum_internal.h"

static struct transport_answer answer(enum join_status status, const char *cluster_id,
                                      uint64_t restored, const char *leader)
{
    struct transport_answer a = {.status = (int8_t)status, .restored = restored};
    snprintf(a.cluster_id, sizeof(a.cluster_id), "%s", cluster_id);
    snprintf(a.leader_address, sizeof(a.leader_address), "%s", leader);
    return a;
}

#define FORMED(cluster, restored, leader) answer(STATUS_FORMED, cluster, restored, leader)

/* Checks the result for every rotation of the list, forwards and backwards. */
static void expect(const struct transport_answer *list, size_t count, const char *own,
                   uint64_t own_restored, const struct quorum_side *wanted)
{
    for (size_t turn = 0; turn < 2 * count; turn++) {
        struct quorum_answers answers = {0};
        struct quorum_side side;
        for (size_t i = 0; i < count; i++)
            vec_push(&answers.list,
                     list[turn < count ? (i + turn) % count : (2 * count - 1 - i + turn) % count]);
        quorum_answers_judge(&answers, own, own_restored, &side);
        vec_deinit(&answers.list);
        assert_string_equal(side.cluster_id, wanted->cluster_id);
        assert_string_equal(side.leader_address, wanted->leader_address);
        assert_int_equal(side.restored, wanted->restored);
    }
}

TEST(who_belongs_to_no_cluster_says_nothing_of_one)
{
    const struct transport_answer list[] = {answer(STATUS_EMPTY, "", 0, ""),
                                            answer(STATUS_WAITING, "a", 7, "a1"),
                                            answer(STATUS_FORMING, "", 0, "")};
    expect(list, 3, "", 0, &(struct quorum_side){.cluster_id = ""});
    expect(list, 0, "", 0, &(struct quorum_side){.cluster_id = ""});
}

TEST(own_cluster_is_right_whoever_else_answers)
{
    const struct transport_answer list[] = {FORMED("a", 0, "a1"), FORMED("a", 0, "a1"),
                                            FORMED("b", 0, "")};
    expect(list, 3, "b", 0, &(struct quorum_side){.cluster_id = "b"});
    expect(list, 3, "c", 0, &(struct quorum_side){.cluster_id = "a", .leader_address = "a1"});
}

TEST(a_leader_counts_before_numbers_and_is_one_of_its_own_cluster)
{
    const struct transport_answer list[] = {FORMED("a", 0, ""), FORMED("a", 0, ""),
                                            FORMED("b", 0, "b2"), FORMED("b", 0, "")};
    expect(list, 4, "", 0, &(struct quorum_side){.cluster_id = "b", .leader_address = "b2"});
    const struct transport_answer two[] = {FORMED("a", 0, "a1"), FORMED("b", 0, "b1"),
                                           FORMED("b", 0, "b1")};
    expect(two, 3, "", 0, &(struct quorum_side){.cluster_id = "b", .leader_address = "b1"});
    expect(two, 2, "", 0, &(struct quorum_side){.cluster_id = "a", .leader_address = "a1"});
}

TEST(most_name_the_leader)
{
    const struct transport_answer list[] = {FORMED("a", 0, "a1"), FORMED("a", 0, "a2"),
                                            FORMED("a", 0, "a2"), FORMED("a", 0, "")};
    expect(list, 4, "", 0, &(struct quorum_side){.cluster_id = "a", .leader_address = "a2"});
}

TEST(a_log_from_before_a_restore_is_another_side)
{
    const struct transport_answer list[] = {FORMED("a", 0, ""), FORMED("a", 0, ""),
                                            FORMED("a", 9, "a1")};
    expect(list, 3, "a", 0,
           &(struct quorum_side){.cluster_id = "a", .restored = 9, .leader_address = "a1"});
    const struct transport_answer none_leads[] = {FORMED("a", 0, ""), FORMED("a", 9, "")};
    expect(none_leads, 2, "a", 9, &(struct quorum_side){.cluster_id = "a", .restored = 9});
    expect(none_leads, 2, "a", 0, &(struct quorum_side){.cluster_id = "a"});
}
