/* Record formats: kcat's tokens give the same output as in kcat, and text from records cannot
 * control the terminal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>

#include "cli/output/say.h"
#include "cli/records/format.h"
#include "proto/base/check.h"

/* Headers a=1, a=null. */
static const uint8_t HEADERS[] = {2, 'a', 2, '1', 2, 'a', 1};

static const struct shown RECORD = {.topic = {(const uint8_t *)"orders", 6},
                                    .partition = 3,
                                    .leader_epoch = 7,
                                    .broker = 2,
                                    .offset = 42,
                                    .timestamp = 1771063200123,
                                    .key = {(const uint8_t *)"k", 1},
                                    .value = {(const uint8_t *)"v\xff", 2},
                                    .headers = {HEADERS, sizeof(HEADERS)}};

static void assert_written(struct buffer *out, const char *wanted)
{
    char *text = slice_to_text(buffer_slice(out));
    assert_string_equal(text, wanted);
    free(text);
    buffer_deinit(out);
}

static void gives(const char *form, const struct shown *record, const char *null,
                  const char *wanted)
{
    struct format f = {.null = null};
    struct buffer out = {0};
    char wrong;
    assert_int_equal(format_read(&f, form, &wrong), 0);
    format_write(&f, record, &out);
    assert_written(&out, wanted);
    format_deinit(&f);
}

static void kcats_tokens(void **state)
{
    (void)state;
    gives("%t [%p] at %o: %k=%s\\n", &RECORD, NULL, "orders [3] at 42: k=v\xff\n");
    gives("%K %S %T %h", &RECORD, NULL, "1 2 1771063200123 a=1,a=NULL");
    gives("100%% \\x41\\t\\\\", &RECORD, NULL, "100% A\t\\");
}

static void the_size_in_four_bytes(void **state)
{
    struct format f = {0};
    struct buffer out = {0};
    char wrong;
    (void)state;
    assert_int_equal(format_read(&f, "%R%s", &wrong), 0);
    format_write(&f, &RECORD, &out);
    assert_int_equal(out.size, 6);
    assert_memory_equal(out.data, "\0\0\0\x02v\xff", 6);
    buffer_deinit(&out);
    format_deinit(&f);
}

static void null_and_empty_differ_in_size_only(void **state)
{
    struct shown nothing = {.topic = RECORD.topic};
    (void)state;
    gives("%k|%s|%K|%S", &nothing, NULL, "||-1|-1");
    gives("%k|%s", &nothing, "NULL", "NULL|NULL");
    nothing.value = slice_of("", 0);
    gives("%s|%S", &nothing, NULL, "|0");
}

static void bytes_in_other_forms(void **state)
{
    (void)state;
    gives("%s{hex} %s{base64} %s{json} %k{json}", &RECORD, NULL,
          "76ff dv8= {\"base64\":\"dv8=\"} \"k\"");
    gives("{%k}%k{x}", &RECORD, NULL, "{k}k{x}");
    gives("%h{<%k:%v>\\n}", &RECORD, NULL, "<a:1>\n<a:>\n");
    gives("%d %e", &RECORD, NULL, "2026-02-14T10:00:00.123Z 7");
    gives("%d{strftime[%H:%M]}", &RECORD, NULL, "10:00");
}

static void an_unknown_token_is_named(void **state)
{
    struct format f = {0};
    char wrong = 0;
    (void)state;
    assert_int_equal(format_read(&f, "%s %x", &wrong), -EINVAL);
    assert_int_equal(wrong, 'x');
    assert_int_equal(format_read(&f, "%", &wrong), -EINVAL);
    assert_int_equal(wrong, 0);
    format_deinit(&f);
}

static void the_terminal_obeys_nothing(void **state)
{
    static const char HOSTILE[] = "a\x1b[2J\x7f\xc2\x9b\xe2\x80\xae\xff\tb\n\xc3\xa9\xe2\x82\xac";
    struct buffer out = {0};
    (void)state;
    text_show(&out, SLICE(HOSTILE), true);
    assert_written(&out, "a\\x1b[2J\\x7f\\xc2\\x9b\\xe2\\x80\\xae\\xff\tb\n\xc3\xa9\xe2\x82\xac");
    text_show(&out, SLICE("a\tb\n"), false);
    assert_written(&out, "a\\x09b\\x0a");
}

static void both_kinds_of_json(void **state)
{
    struct buffer out = {0};
    struct shown record = RECORD;
    (void)state;
    format_write_json(&record, &out);
    assert_written(&out,
                   "{\"topic\":\"orders\",\"partition\":3,\"offset\":42,"
                   "\"timestamp\":1771063200123,\"key\":\"k\",\"value\":{\"base64\":\"dv8=\"},"
                   "\"headers\":[[\"a\",\"1\"],[\"a\",null]]}");
    record.value = SLICE_NULL;
    format_write_envelope(&record, &out);
    assert_written(&out,
                   "{\"topic\":\"orders\",\"partition\":3,\"offset\":42,\"tstype\":\"create\","
                   "\"ts\":1771063200123,\"broker\":2,\"headers\":[\"a\",\"1\",\"a\",null],"
                   "\"key\":\"k\",\"payload\":null}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kcats_tokens),
        cmocka_unit_test(the_size_in_four_bytes),
        cmocka_unit_test(null_and_empty_differ_in_size_only),
        cmocka_unit_test(bytes_in_other_forms),
        cmocka_unit_test(an_unknown_token_is_named),
        cmocka_unit_test(the_terminal_obeys_nothing),
        cmocka_unit_test(both_kinds_of_json),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
