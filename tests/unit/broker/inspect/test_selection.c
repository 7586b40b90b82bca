/* Pages of hits from several partitions. */
#include "broker/observe/inspect/selection.h"
#include "proto/base/rng.h"
#include "tests/unit/unit.h"

constexpr int PARTS = 4;
constexpr int RECORDS = 30;

struct topic {
    struct rng rng;
    bool backwards;
    int64_t times[PARTS][RECORDS];
    struct selection_part parts[PARTS];
};

/* Reads the partitions in random order and stops at a random point, as a search may. */
static void page_fill(struct topic *t, struct selection *s)
{
    FOR_EACH (part, t->parts, PARTS) {
        part->rank = INT64_MIN;
        part->at.state = PART_OPEN;
    }
    for (uint64_t left = rng_below(&t->rng, 60); left > 0; left--) {
        struct selection_part *part = &t->parts[rng_below(&t->rng, PARTS)];
        struct search_records_hit hit = {.partition = part->at.index,
                                         .offset = part->at.position - t->backwards,
                                         .value = slice_of("123456789", rng_below(&t->rng, 10))};
        if (hit.offset < 0 || hit.offset >= RECORDS)
            continue;
        hit.timestamp = t->times[hit.partition][hit.offset];
        selection_offer(s, part, &hit);
        if (part->at.state == PART_OPEN)
            part->at.position += t->backwards ? -1 : 1;
    }
}

TEST(pages_have_each_record_once_and_in_order_whatever_the_timestamps)
{
    static const int64_t TIMES[] = {INT64_MIN, -1, 5, 5, 6, 7, 8, INT64_MAX};
    for (int seed = 0; seed < 300; seed++) {
        struct topic t = {.backwards = seed % 2};
        int seen[PARTS] = {0}, all = 0;
        rng_init(&t.rng, (uint64_t)seed);
        for (int i = 0; i < PARTS; i++) {
            t.parts[i].at.index = i;
            t.parts[i].at.position = t.backwards ? RECORDS : 0;
            FOR_EACH (ms, t.times[i], RECORDS)
                *ms = TIMES[rng_below(&t.rng, ARRAY_COUNT(TIMES))];
        }
        for (int pages = 0; all < PARTS * RECORDS && pages < 1000; pages++) {
            struct selection s = {.backwards = t.backwards,
                                  .limit = 1 + rng_below(&t.rng, 9),
                                  .bytes_max = rng_below(&t.rng, 50),
                                  .bound = INT64_MAX};
            page_fill(&t, &s);
            assert_true(s.hits.count <= s.limit && (s.hits.count == 1 || s.bytes <= s.bytes_max));
            FOR_EACH (one, s.hits.items, s.hits.count) {
                int nth = seen[(*one)->hit.partition]++;
                if ((*one)->hit.offset != (t.backwards ? RECORDS - 1 - nth : nth))
                    fail_msg("seed %d", seed);
                all++;
            }
            selection_deinit(&s);
        }
        assert_int_equal(all, PARTS * RECORDS);
    }
}
