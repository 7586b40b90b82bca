/* The JSON reader. */
#include "proto/base/base64.h"
#include "proto/base/json.h"
#include "tests/unit/unit.h"

static const struct json *read_text(struct arena *arena, const char *text)
{
    return json_read(arena, slice_from_text(text));
}

TEST(what_was_written_is_read)
{
    static const uint8_t ALL[] = "\x01\"\\/\b\f\n\r\t\x1f\xc3\xa9\xf0\x9f\x98\x80";
    struct buffer out = {0};
    struct arena arena;
    arena_init(&arena, 0);
    json_open(&out, '{');
    json_key(&out, "text");
    json_bytes(&out, slice_of(ALL, sizeof(ALL) - 1));
    json_key(&out, "none");
    json_bytes(&out, SLICE_NULL);
    json_close(&out, '}');
    const struct json *map = json_read(&arena, buffer_slice(&out));
    assert_non_null(map);
    assert_true(slice_equal(json_get(map, "text")->text, slice_of(ALL, sizeof(ALL) - 1)));
    assert_int_equal(json_get(map, "none")->kind, JSON_NULL);
    assert_null(json_get(map, "other"));
    arena_deinit(&arena);
    buffer_deinit(&out);
}

TEST(escapes_and_nesting)
{
    struct arena arena;
    arena_init(&arena, 0);
    const struct json *list =
        read_text(&arena, " [ \"\\u00e9\\ud83d\\ude00\\u0000\" , -1.5e3, {\"a\":[true,false]} ] ");
    assert_non_null(list);
    assert_true(slice_equal(list->first->text, slice_of("\xc3\xa9\xf0\x9f\x98\x80\0", 7)));
    assert_true(slice_equals_text(list->first->next->text, "-1.5e3"));
    assert_int_equal(json_get(list->first->next->next, "a")->first->kind, JSON_TRUE);
    arena_deinit(&arena);
}

TEST(wrong_texts_are_refused)
{
    static const char *const WRONG[] = {"",
                                        "{",
                                        "{\"a\"}",
                                        "{\"a\":}",
                                        "{a:1}",
                                        "[1,]",
                                        "[1 2]",
                                        "\"a",
                                        "\"\n\"",
                                        "\"\\x\"",
                                        "\"\\u12\"",
                                        "\"\\ud83d\"",
                                        "\"\\ud83dx\"",
                                        "nul",
                                        "1 2",
                                        "[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[["};
    struct arena arena;
    arena_init(&arena, 0);
    for (size_t i = 0; i < sizeof(WRONG) / sizeof(*WRONG); i++)
        if (read_text(&arena, WRONG[i]) != nullptr)
            fail_msg("%s was taken", WRONG[i]);
    arena_deinit(&arena);
}

TEST(base64_keeps_every_byte)
{
    uint8_t bytes[256];
    for (int i = 0; i < 256; i++)
        bytes[i] = (uint8_t)i;
    for (size_t size = 0; size <= 256; size++) {
        struct buffer text = {0}, back = {0};
        base64_append(&text, slice_of(bytes, size));
        assert_true(base64_decode(buffer_slice(&text), &back));
        assert_true(slice_equal(buffer_slice(&back), slice_of(bytes, size)));
        buffer_deinit(&text);
        buffer_deinit(&back);
    }
}
