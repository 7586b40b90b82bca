/* Which thread runs a job, and when. */
#include <string.h>

#include "proto/base/thread.h"
#include "proto/base/work_queue.h"
#include "tests/unit/unit.h"

static char noted[16];
static sem_t entered, released;

static struct work_queue *begin(int threads)
{
    memset(noted, 0, sizeof(noted));
    sem_init(&entered, 0, 0);
    sem_init(&released, 0, 0);
    return work_queue_new("test", threads);
}

static void note(void *letter)
{
    noted[strlen(noted)] = *(char *)letter;
}

static void hang(void *arg)
{
    (void)arg;
    thread_assert(&BACKGROUND);
    sem_post(&entered);
    sem_wait(&released);
}

TEST(urgent_jobs_run_first_and_each_kind_in_its_order)
{
    struct work_queue *q = begin(1);
    work_queue_run(q, hang, nullptr);
    sem_wait(&entered);
    work_queue_run(q, note, "c");
    work_queue_run_urgent(q, note, "a");
    work_queue_add(q, note, "d");
    work_queue_run_urgent(q, note, "b");
    assert_string_equal(noted, "");
    sem_post(&released);
    work_queue_free(q);
    assert_string_equal(noted, "abcd");
}

TEST(a_folder_whose_threads_all_hang_holds_up_no_other)
{
    struct work_queue *q = begin(3);
    assert_ptr_equal(work_queue_for(q, -1), q);
    for (int dir = 1; dir >= -1; dir--) {
        for (int i = 0; i < 3; i++) {
            work_queue_run(work_queue_for(q, dir), hang, nullptr);
            sem_wait(&entered);
        }
    }
    work_queue_run(work_queue_for(q, 1), note, "a");
    assert_string_equal(noted, "");
    for (int i = 0; i < 9; i++)
        sem_post(&released);
    work_queue_stop(q);
    assert_string_equal(noted, "a");
    work_queue_free(q);
}

TEST(no_job_is_lost_after_the_stop_or_without_a_thread)
{
    for (int threads = 0; threads < 2; threads++) {
        struct work_queue *q = begin(threads);
        if (threads > 0)
            work_queue_stop(q);
        assert_int_equal(work_queue_is_stopped(q), threads > 0);
        work_queue_add(q, note, "c");
        work_queue_run(q, note, "a");
        work_queue_run(work_queue_for(q, 2), note, "b");
        assert_string_equal(noted, "ab");
        work_queue_free(q);
        assert_string_equal(noted, "abc");
    }
}
