/* Fuzzes the console's parsing of requests. The input has these lines: a path, a query, a host, a
 * time, a JSON filter, a text to search for, and a record's value, which is also used as a body. */
#include "broker/core/http/guard.h"
#include "broker/core/http/url.h"
#include "broker/observe/inspect/filter.h"
#include "proto/text/position.h"
#include "proto/text/record_json.h"
#include "tests/fuzz/fuzz.h"

enum line { PATH, QUERY, HOST, TIME, FILTER, TEXT, VALUE, LINES };

static void check_url(struct arena *arena, const struct slice *lines)
{
    const struct json *path = url_match(arena, "topics/{topic}/messages", lines[PATH]);
    CHECK(path == nullptr || json_get(path, "topic")->text.size < lines[PATH].size);
    for (const struct json *q = url_query(arena, lines[QUERY])->first; q != nullptr; q = q->next)
        CHECK(!slice_is_null(q->text) && q->key.size + q->text.size <= lines[QUERY].size);
    char *host = slice_to_text(lines[HOST]), *when = slice_to_text(lines[TIME]);
    if (guard_host_is_ours(host, "*.ours") && !guard_host_is_ours(host, ""))
        CHECK(strcasestr(host, ".ours") != nullptr);
    struct range range = {0};
    if (range_read(when, 1771063200000, &range) == 0)
        CHECK(range.from.kind != POSITION_NONE || range.to.kind != POSITION_NONE);
    free(host);
    free(when);
}

static void check_record(struct arena *arena, const struct slice *lines)
{
    struct search_records_request in = {.json = lines[FILTER], .text = lines[TEXT]};
    struct slice why = SLICE_NULL, name, value;
    struct buffer headers = {0};
    const struct json *body = json_read(arena, lines[VALUE]);
    int count =
        record_json_headers(arena, body != nullptr ? json_get(body, "h") : nullptr, &headers);
    struct record r = {.value = lines[VALUE], .headers = buffer_slice(&headers)};
    struct filter *f = filter_new(arena, &in, &why);
    CHECK((f == nullptr) == (why.size > 0));
    if (f != nullptr && filter_matches(f, &r, r.value, SLICE_NULL))
        CHECK(in.json.size == 0 || body != nullptr || r.value.data[0] == 0);
    while (count-- > 0)
        CHECK(record_header_next(&r.headers, &name, &value) == 1);
    filter_free(f);
    buffer_deinit(&headers);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size), lines[LINES];
    struct arena arena;
    FOR_EACH (line, lines, LINES)
        if (!slice_next(&rest, '\n', line))
            *line = SLICE("");
    arena_init(&arena, 0);
    check_url(&arena, lines);
    check_record(&arena, lines);
    arena_deinit(&arena);
    return 0;
}

void fuzz_generate(struct rng *rng, struct buffer *out)
{
    static const char *const TIMES[] = {"@2026-02-14T10:30:00.5+01:00", "@-1h30m",
                                        "-9223372036854775808",
                                        ("@-2147483647w2147483647w2147483647w2147483647w"
                                         "2147483647w2147483647w2147483647w2147483647w"),
                                        "@9223372036854775807:1h"};
    static const char *const TERMS[] = {".a.b == 4e1", "not (.h[][0] contains 'n')",
                                        ".[\"a\"].c < \"\\u00e4\"", "$.h[1] != null"};
    buffer_printf(out, "topics/a%%2Fb/messages\nkey=a+b%%00&header.x&&limit=5\n%s:9644\n%s\n.a",
                  rng_below(rng, 2) ? "[::1]" : "a.ours.",
                  TIMES[rng_below(rng, ARRAY_COUNT(TIMES))]);
    for (uint64_t left = rng_below(rng, 4); left > 0; left--)
        buffer_printf(out, " %s %s", left % 2 ? "and" : "||",
                      TERMS[rng_below(rng, ARRAY_COUNT(TERMS))]);
    buffer_printf(out, "\n%s\n{\"a\":{\"b\":40,\"c\":\"\xc3\xa4\"},",
                  rng_below(rng, 2) ? "\xc3\x84" : "");
    buffer_printf(out, "\"h\":[[\"n\",null],[\"m\",{\"base64\":\"/w==\"}]]}");
}
