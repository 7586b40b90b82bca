/* The trees of large lists, beside a plain array. */
#include "coord/image/row_tree.h"
#include "proto/base/rng.h"
#include "tests/unit/unit.h"

constexpr int KEYS = 200;
constexpr int KEPT = 8;

struct pair {
    int32_t key, value;
};

static int comparisons;

static int compare(const void *a, const void *b)
{
    comparisons++;
    return ((const struct pair *)a)->key - ((const struct pair *)b)->key;
}

LARGE_ROWS(pairs, pair, compare, ROW_FIELD(pair, key), ROW_FIELD(pair, value));

struct both {
    struct row_tree *tree;
    int values[KEYS]; /* 0: there is no row */
};

static void assert_same(const struct both *b)
{
    for (int key = 0; key < KEYS; key++)
        for (enum row_seek how = ROW_AT; how <= ROW_UP_TO; how++) {
            int at = key + (how == ROW_AFTER);
            while (how != ROW_AT && at >= 0 && at < KEYS && b->values[at] == 0)
                at += how == ROW_UP_TO ? -1 : 1;
            const struct pair *p = row_tree_seek(b->tree, &pairs_rows, &(struct pair){key, 0}, how);
            assert_int_equal(p != nullptr ? p->value : 0, at >= 0 && at < KEYS ? b->values[at] : 0);
        }
}

TEST(an_edit_leaves_earlier_trees_as_they_were)
{
    struct both now = {0}, kept[KEPT] = {0};
    struct rng rng;
    rng_init(&rng, 1);
    for (int step = 1; step < 10000; step++) {
        struct pair p = {(int32_t)rng_below(&rng, KEYS), rng_below(&rng, 2) ? step : 0};
        now.tree = (p.value != 0 ? row_tree_put : row_tree_remove)(now.tree, &pairs_rows, &p);
        now.values[p.key] = p.value;
        if (rng_below(&rng, 20) > 0)
            continue;
        struct both *old = &kept[rng_below(&rng, KEPT)];
        assert_same(old);
        row_tree_unref(old->tree);
        *old = now;
        row_tree_ref(old->tree);
    }
    for (int i = 0; i < KEPT; i++)
        row_tree_unref(kept[i].tree);
    row_tree_unref(now.tree);
}

TEST(an_edit_among_100000_rows_visits_few)
{
    struct row_tree *tree = nullptr;
    for (int i = 0; i < 200000; i++) {
        struct pair p = {i % 2 ? i % 100000 : 200000 - i % 100000, 1};
        comparisons = 0;
        tree = (i < 100000 ? row_tree_put : row_tree_remove)(tree, &pairs_rows, &p);
        assert_true(comparisons <= 24);
    }
    assert_null(tree);
}
