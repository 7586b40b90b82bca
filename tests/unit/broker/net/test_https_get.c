/* HTTP/1.1 responses, as servers send them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "broker/net/https_get.h"
#include "proto/base/vec.h"

#define OK "HTTP/1.1 200 OK\r\n"

static void a_body_comes_whole_in_any_form(void **state)
{
    static const char *const ANSWERS[] = {
        OK "\r\n{\"a\":1}",
        OK "Content-Type: x\r\ncontent-length:  7\r\n\r\n{\"a\":1}",
        OK "Content-Length: 7\r\n\r\n{\"a\":1}more",
        OK "Transfer-Encoding: chunked\r\n\r\n4;x=y\r\n{\"a\"\r\n3\r\n:1}\r\n0\r\n\r\n",
    };
    (void)state;
    FOR_EACH (answer, ANSWERS, ARRAY_COUNT(ANSWERS)) {
        struct buffer body = {0};
        const char *error = https_read_answer(slice_from_text(*answer), &body);
        if (error != NULL)
            fail_msg("%s", error);
        assert_true(slice_equals_text(buffer_slice(&body), "{\"a\":1}"));
        buffer_deinit(&body);
    }
}

static void other_answers_are_refused(void **state)
{
    static const char *const ANSWERS[] = {
        "",
        "\r\n\r\n",
        "HTTP/1.1 302 Found\r\nLocation: https://other.test/\r\n\r\n{}",
        "HTTP/1.1 500 No\r\n\r\n{}",
        OK "Content-Length: 9\r\n\r\n{}",
        OK "Transfer-Encoding: chunked\r\n\r\n",
        OK "Transfer-Encoding: chunked\r\n\r\n4\r\n{}",
        OK "Transfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n{}",
        OK "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n",
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(ANSWERS); i++) {
        struct buffer body = {0};
        if (https_read_answer(slice_from_text(ANSWERS[i]), &body) == NULL)
            fail_msg("%s is taken", ANSWERS[i]);
        buffer_deinit(&body);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_body_comes_whole_in_any_form),
        cmocka_unit_test(other_answers_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
