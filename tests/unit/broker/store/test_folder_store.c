/* The store in a folder keeps the promises of store.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/features/tier/store/folder.h"
#include "tests/unit/unit.h"

struct fixture {
    char dir[64], root[80];
    struct store_host host;
};

#define RUN(f, op, call) (store_await(&(f)->host.store, (f)->host.store.op, call, 1), (call)->err)

static int put(struct fixture *f, const char *key, const char *text)
{
    struct store_part part = {.bytes = (const uint8_t *)text, .size = (int64_t)strlen(text)};
    struct store_call call = {.parts = &part, .parts_count = 1};
    snprintf(call.key, sizeof(call.key), "%s", key);
    return RUN(f, put, &call);
}

static int set_up(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));
    strcpy(f->dir, "store-test-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    snprintf(f->root, sizeof(f->root), "%s/store", f->dir);
    folder_store_open(f->root, &f->host);
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    char command[128];
    f->host.free(f->host.store.arg);
    snprintf(command, sizeof(command), "rm -r %s", f->dir);
    free(f);
    return system(command);
}

TEST_WITH(only_a_mark_makes_a_store_of_a_folder, set_up, tear_down)
{
    struct fixture *f = *state;
    struct store_call call = {.key = "c/t/", .size = -1};
    assert_int_equal(put(f, "c/t/0", "a"), -ENODEV);
    assert_int_equal(RUN(f, list, &call), -ENODEV);
    assert_int_equal(RUN(f, get, &call), -ENODEV);
    assert_int_not_equal(access(f->root, F_OK), 0);
    assert_int_equal(put(f, "c/stores/id", "a"), 0);
    assert_int_equal(RUN(f, list, &call), 0);
    assert_int_equal(RUN(f, get, &call), -ENOENT);
    f->host.stop(f->host.store.arg);
    assert_int_equal(put(f, "c/t/0", "a"), -ECANCELED);
    store_call_deinit(&call);
}

TEST_WITH(a_range_is_exact_or_an_error, set_up, tear_down)
{
    struct fixture *f = *state;
    struct store_call call = {.key = "c/stores/id", .position = 2, .size = 3};
    assert_int_equal(put(f, call.key, "abcdef"), 0);
    assert_int_equal(RUN(f, get, &call), 0);
    assert_true(slice_equals_text(buffer_slice(&call.bytes), "cde"));
    call.size = 5;
    assert_int_equal(RUN(f, get, &call), -ERANGE);
    store_call_deinit(&call);
}

TEST_WITH(a_long_list_names_each_key_once_while_they_are_deleted, set_up, tear_down)
{
    struct fixture *f = *state;
    struct store_call call = {.key = "c/t/"}, folders = {.key = "c/", .folders = true};
    char path[128];
    int count = 4 * STORE_LIST_MAX + 500, seen = 0;
    assert_int_equal(put(f, "c/stores/id", "a"), 0);
    assert_int_equal(put(f, "c/t/0/0", ""), 0);
    for (int i = 1; i < count; i++) {
        snprintf(path, sizeof(path), "%s/c/t/0/%d", f->root, i);
        assert_int_equal(close(open(path, O_CREAT | O_WRONLY, 0600)), 0);
    }
    assert_int_equal(RUN(f, list, &folders), 0);
    assert_int_equal(folders.keys.count, 2);
    assert_string_equal(folders.keys.items[1].text, "c/t/");
    do {
        assert_int_equal(RUN(f, list, &call), 0);
        assert_true(call.keys.count <= STORE_LIST_MAX);
        seen += (int)call.keys.count;
        assert_int_equal(RUN(f, delete, &call), 0);
    } while (call.more.size > 0);
    assert_int_equal(seen, count);
    assert_int_equal(RUN(f, delete, &call), 0);
    assert_int_equal(RUN(f, list, &folders), 0);
    assert_int_equal(folders.keys.count, 1);
    store_call_deinit(&call);
    store_call_deinit(&folders);
}
