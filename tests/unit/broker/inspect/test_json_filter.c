/* Filter conditions on JSON, as users type them. */
#include "broker/observe/inspect/json_filter.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

#define VALUE                                                                                      \
    "{\"id\":9007199254740993,\"n\":1.50,\"code\":\"42\",\"note\":\"green tea\",\"a.b\":null,"     \
    "\"order\":{\"paid\":true},\"items\":[{\"k\":1},{\"k\":2}],\"tags\":[\"x\",\"y\"]}"

enum outcome { NO, YES, REFUSED };

static void each_is(enum outcome wanted, const char *const *texts, size_t count)
{
    struct arena arena;
    struct slice why;
    arena_init(&arena, 0);
    FOR_EACH (text, texts, count) {
        const struct json_filter *f = json_filter_read(&arena, slice_from_text(*text), &why);
        enum outcome got = f == nullptr                                              ? REFUSED
                           : json_filter_matches(f, json_read(&arena, SLICE(VALUE))) ? YES
                                                                                     : NO;
        if (got != wanted)
            fail_msg("%s", *text);
    }
    arena_deinit(&arena);
}

TEST(true_conditions_match)
{
    static const char *const TEXTS[] = {".id==9007199254740993",
                                        " .n = 1.5 ",
                                        ".n>1&&.n<=2",
                                        "$.order.paid == true",
                                        "order.paid",
                                        "note contains tea",
                                        ".note == 'green tea'",
                                        ".code == 42",
                                        ".code == \"4\\u0032\"",
                                        ".\"a.b\" == null",
                                        ".[\"a.b\"]",
                                        ".items[1].k == 2",
                                        ".items[].k > 1",
                                        ".tags contains y",
                                        "NOT .missing",
                                        ".n or .missing and .missing",
                                        "!(.n < 0)",
                                        ".n != null"};
    each_is(YES, TEXTS, ARRAY_COUNT(TEXTS));
}

TEST(false_conditions_do_not)
{
    static const char *const TEXTS[] = {".id==9007199254740992",
                                        ".n == \"1.50\"",
                                        ".note > 1",
                                        ".missing != 1",
                                        ".items[0].k == 2",
                                        ".items.k",
                                        "(.n or .missing) and .missing",
                                        ".order == null"};
    each_is(NO, TEXTS, ARRAY_COUNT(TEXTS));
}

TEST(broken_and_endless_conditions_are_refused)
{
    static char deep[30000];
    const char *const texts[] = {" ",         ".a ==", "== 1",   "(.a",       ".a)",
                                 ".a == \"x", ".a[",   ".a and", ".a == b c", deep};
    memset(deep, '(', sizeof(deep) - 1);
    each_is(REFUSED, texts, ARRAY_COUNT(texts));
}
