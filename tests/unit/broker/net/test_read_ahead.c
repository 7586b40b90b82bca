/* Reading frames with few system calls. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/core/net/read_ahead.h"
#include "tests/unit/unit.h"

constexpr int LARGE = 4096;

struct pair {
    int here, there;
    struct read_ahead a;
    uint8_t out[LARGE];
};

static void pair_open(struct pair *p)
{
    int fds[2];
    *p = (struct pair){0};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    p->here = fds[0];
    p->there = fds[1];
}

static void pair_close(struct pair *p)
{
    close(p->here);
    close(p->there);
}

static ssize_t take(struct pair *p, size_t size)
{
    errno = 0;
    return read_ahead_recv(&p->a, p->here, p->out, size);
}

TEST(small_pieces_come_in_order_and_the_rest_is_known)
{
    struct pair p;
    pair_open(&p);
    assert_int_equal(send(p.there, "abcdefgh", 8, 0), 8);
    read_ahead_begin(&p.a);
    assert_int_equal(take(&p, 4), 4);
    assert_memory_equal(p.out, "abcd", 4);
    assert_true(read_ahead_any(&p.a));
    assert_int_equal(take(&p, 100), 4);
    assert_memory_equal(p.out, "efgh", 4);
    assert_false(read_ahead_any(&p.a));
    pair_close(&p);
}

TEST(a_drained_socket_is_asked_again_in_the_next_turn_only)
{
    struct pair p;
    pair_open(&p);
    assert_int_equal(send(p.there, "ab", 2, 0), 2);
    read_ahead_begin(&p.a);
    assert_int_equal(take(&p, 2), 2);
    assert_int_equal(send(p.there, "cd", 2, 0), 2);
    assert_int_equal(take(&p, 2), -1);
    assert_int_equal(errno, EAGAIN);
    read_ahead_begin(&p.a);
    assert_int_equal(take(&p, 2), 2);
    assert_memory_equal(p.out, "cd", 2);
    pair_close(&p);
}

TEST(large_frames_are_whole_and_the_end_is_told)
{
    struct pair p;
    uint8_t sent[LARGE];
    size_t got = 0;
    pair_open(&p);
    for (size_t i = 0; i < LARGE; i++)
        sent[i] = (uint8_t)(i * 7);
    assert_int_equal(send(p.there, sent, LARGE, 0), LARGE);
    shutdown(p.there, SHUT_WR);
    read_ahead_begin(&p.a);
    assert_int_equal(take(&p, 4), 4);
    for (got = 4; got < LARGE;) {
        ssize_t n = read_ahead_recv(&p.a, p.here, p.out + got, LARGE - got);
        assert_true(n > 0);
        got += (size_t)n;
    }
    assert_memory_equal(p.out + 4, sent + 4, LARGE - 4);
    read_ahead_begin(&p.a);
    assert_int_equal(take(&p, 4), 0);
    pair_close(&p);
}
