/* Inboxes: order, waking, closing, many writers. */
#include <stdlib.h>

#include <poll.h>

#include "proto/base/thread.h"
#include "tests/unit/unit.h"

constexpr int WRITERS = 4;
constexpr int MESSAGES = 2000;

struct note {
    struct inbox_message message;
    int writer;
    int number;
};

static struct inbox in;
static int next_number[WRITERS];

static void note_run(struct inbox_message *message)
{
    struct note *note = CONTAINER_OF(message, struct note, message);
    thread_assert(&NET);
    assert_int_equal(note->number, next_number[note->writer]);
    next_number[note->writer]++;
    free(note);
}

static struct note *note_new(int writer, int number)
{
    struct note *note = mem_zalloc(sizeof(*note));
    *note = (struct note){{.run = note_run}, writer, number};
    return note;
}

static void writer_run(void *arg)
{
    int writer = *(int *)arg;
    for (int i = 0; i < MESSAGES; i++)
        CHECK(inbox_post(&in, &note_new(writer, i)->message));
}

TEST(messages_of_each_writer_arrive_in_order)
{
    thread_set_role(&NET);
    assert_int_equal(inbox_init(&in), 0);
    pthread_t threads[WRITERS];
    int ids[WRITERS];
    for (int i = 0; i < WRITERS; i++) {
        ids[i] = i;
        assert_int_equal(thread_start(&threads[i], &BACKGROUND, "writer", writer_run, &ids[i]), 0);
    }
    int got = 0;
    while (got < WRITERS * MESSAGES) {
        struct pollfd wakeup = {.fd = inbox_fd(&in), .events = POLLIN};
        assert_int_equal(poll(&wakeup, 1, 60000), 1); /* 0: a wake-up was lost */
        got += inbox_drain(&in);
    }
    for (int i = 0; i < WRITERS; i++) {
        pthread_join(threads[i], nullptr);
        assert_int_equal(next_number[i], MESSAGES);
    }
    assert_int_equal(inbox_drain(&in), 0);
    inbox_deinit(&in);
}

TEST(closed_inbox_takes_nothing_more)
{
    assert_int_equal(inbox_init(&in), 0);
    inbox_close(&in);
    struct note *note = note_new(0, 0);
    assert_false(inbox_post(&in, &note->message));
    assert_int_equal(inbox_drain(&in), 0);
    free(note);
    inbox_deinit(&in);
}
