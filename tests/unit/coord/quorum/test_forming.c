/* When empty voters form a cluster. */
#include "coord/quorum/forming.h"
#include "coord/quorum/quorum_internal.h"
#include "tests/unit/unit.h"

static const struct transport_answer EMPTY = {.status = STATUS_EMPTY, .node_id = 3};

/* The decision of node 2, one of three voters, for these answers of nodes 1 and 3. */
static enum forming_step decide(const struct transport_answer *one,
                                const struct transport_answer *three, struct forming_terms terms,
                                uint64_t wanted_mark)
{
    struct quorum_answers answers = {0};
    uint64_t mark;
    if (one != nullptr)
        vec_push(&answers.list, *one);
    if (three != nullptr)
        vec_push(&answers.list, *three);
    terms.node_id = 2;
    terms.voters = 3;
    enum forming_step step = forming_decide(&answers, terms, &mark);
    assert_int_equal(mark, wanted_mark);
    vec_deinit(&answers.list);
    return step;
}

TEST(majority_waits_for_the_others)
{
    struct forming_terms terms = {.wait_ms = 100, .waited_ms = 99};
    assert_int_equal(decide(nullptr, &EMPTY, terms, 0), FORMING_WAITS);
    terms.waited_ms = 100;
    assert_int_equal(decide(nullptr, nullptr, terms, 0), FORMING_TOO_FEW);
    assert_int_equal(decide(nullptr, &EMPTY, terms, 0), FORMING_BEGINS);
    terms.wait_ms = -1;
    assert_int_equal(decide(nullptr, &EMPTY, terms, 0), FORMING_WAITS);
    assert_int_equal(decide(&EMPTY, &EMPTY, terms, 0), FORMING_BEGINS);
}

TEST(voter_with_a_damaged_log_still_has_a_cluster)
{
    struct transport_answer one = {.status = STATUS_WAITING, .node_id = 1, .cluster_id = "a"};
    assert_int_equal(decide(&one, &EMPTY, (struct forming_terms){0}, 0), FORMING_EXISTS);
}

TEST(lowest_voter_chooses_the_mark)
{
    struct forming_terms terms = {.marked = true};
    struct transport_answer one = {.status = STATUS_EMPTY, .node_id = 1};
    assert_int_equal(decide(nullptr, &EMPTY, terms, 0), FORMING_BEGINS);
    assert_int_equal(decide(&one, &EMPTY, terms, 0), FORMING_FOLLOWS);
    one.status = STATUS_FORMING;
    one.restored = 7;
    assert_int_equal(decide(&one, &EMPTY, terms, 7), FORMING_JOINS);
}
