/* Sending responses: how much memory they take, and that all their bytes arrive. */
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/core/net/output.h"
#include "tests/unit/unit.h"

constexpr int SEGMENT_BYTES = 1 << 30;
constexpr int PIECES_MAX = 2000;
constexpr size_t MIB = (size_t)1 << 20;

/* --- Memory that libevent allocates --- */

static size_t held_bytes, largest_bytes;
static size_t refuse_from; /* allocations of this size or more fail; 0: none fails */

static void *counted_alloc(size_t size)
{
    largest_bytes = MAX(largest_bytes, size);
    if (refuse_from != 0 && size >= refuse_from)
        return nullptr;
    void *p = malloc(size);
    held_bytes += malloc_usable_size(p);
    return p;
}

static void counted_free(void *p)
{
    held_bytes -= malloc_usable_size(p);
    free(p);
}

static void *counted_realloc(void *p, size_t size)
{
    CHECK(p == nullptr); /* buffers do not grow in place */
    return counted_alloc(size);
}

/* --- A client, and a response with pieces of one segment --- */

struct client {
    struct output output;
    int here, there;
    int segment;
    int pieces_open;
    struct buffer answer;
    struct wire_writer writer;
    struct file_range ranges[PIECES_MAX];
    struct buffer sent; /* the bytes that must arrive */
};

static void piece_released(void *owner)
{
    struct client *c = owner;
    c->pieces_open--;
}

static void client_open(struct client *c)
{
    int fds[2];
    *c = (struct client){0};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    c->here = fds[0];
    c->there = fds[1];
    c->segment = memfd_create("segment", MFD_CLOEXEC);
    assert_true(c->segment >= 0);
    assert_int_equal(ftruncate(c->segment, SEGMENT_BYTES), 0);
    output_init(&c->output, nullptr);
    wire_writer_init(&c->writer, &c->answer);
    largest_bytes = held_bytes = 0;
}

static void client_close(struct client *c)
{
    output_deinit(&c->output);
    assert_int_equal(c->pieces_open, 0);
    wire_writer_deinit(&c->writer);
    buffer_deinit(&c->answer);
    buffer_deinit(&c->sent);
    close(c->here);
    close(c->there);
    close(c->segment);
}

static void add_text(struct client *c, const char *text)
{
    buffer_append(&c->answer, text, strlen(text));
    buffer_append(&c->sent, text, strlen(text));
}

/* Writes `size` bytes at `position` of the segment, and adds them to the response after their
 * length. */
static void add_piece(struct client *c, int index, int64_t position, int32_t size)
{
    uint8_t length[4];
    wire_store(length, (uint64_t)size, sizeof(length));
    buffer_append(&c->sent, length, sizeof(length));
    uint8_t *bytes = buffer_reserve(&c->sent, (size_t)size);
    for (int32_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)(index * 31 + i % 251);
    assert_int_equal(pwrite(c->segment, bytes, (size_t)size, position), size);
    c->sent.size += (size_t)size;
    c->ranges[index] = (struct file_range){.fd = c->segment,
                                           .position = position,
                                           .size = size,
                                           .owner = c,
                                           .release = piece_released};
    c->pieces_open++;
    wire_put_records(&c->writer, false, false, (struct records){.file = &c->ranges[index]});
}

static void assert_all_arrives(struct client *c)
{
    static uint8_t got[1 << 16];
    size_t at = 0;
    while (at < c->sent.size) {
        errno = 0;
        ssize_t written = output_size(&c->output) > 0 ? output_write(&c->output, c->here) : 0;
        if (written < 0 && errno == EAGAIN) /* its turn may be over while the socket has room */
            written = output_write(&c->output, c->here);
        assert_true(written > 0 || errno == EAGAIN || output_size(&c->output) == 0);
        ssize_t n = recv(c->there, got, sizeof(got), 0);
        assert_true(n > 0);
        assert_true((size_t)n <= c->sent.size - at);
        assert_memory_equal(got, c->sent.data + at, (size_t)n);
        at += (size_t)n;
    }
    assert_int_equal(output_size(&c->output), 0);
}

TEST(bytes_behind_a_piece_of_a_file_take_no_more_room_than_they_need)
{
    static struct client c;
    client_open(&c);
    add_text(&c, "head");
    add_piece(&c, 0, SEGMENT_BYTES - 200000, 100000);
    add_text(&c, "the end of the answer");
    assert_true(output_add(&c.output, &c.writer));
    assert_true(largest_bytes < MIB);
    assert_all_arrives(&c);
    client_close(&c);
}

TEST(pieces_in_memory_arrive_between_those_of_files_and_large_ones_are_not_copied)
{
    static struct client c;
    static const int32_t sizes[] = {2000000, 100, 100000, 2000000, 100, 100000};
    client_open(&c);
    const uint8_t *memory = mmap(nullptr, SEGMENT_BYTES, PROT_READ, MAP_SHARED, c.segment, 0);
    for (int i = 0; i < (int)ARRAY_COUNT(sizes); i++) {
        add_piece(&c, i, (int64_t)i << 22, sizes[i]);
        if (sizes[i] != 100000)
            c.ranges[i].bytes = memory + c.ranges[i].position;
    }
    assert_true(output_add(&c.output, &c.writer));
    assert_true(largest_bytes < MIB);
    assert_int_equal(c.pieces_open, 4);
    assert_all_arrives(&c);
    assert_int_equal(c.pieces_open, 0);
    munmap((void *)memory, SEGMENT_BYTES);
    client_close(&c);
}

TEST(a_reader_that_stands_still_costs_little_however_many_partitions_it_reads)
{
    static struct client c;
    client_open(&c);
    for (int i = 0; i < 1700; i++)
        add_piece(&c, i, (int64_t)i * 30000, 30000);
    add_text(&c, "end");
    assert_true(output_add(&c.output, &c.writer));
    assert_true(held_bytes < 4 * MIB);
    assert_all_arrives(&c);
    client_close(&c);
}

TEST(small_pieces_are_copied_again_once_the_reader_has_caught_up)
{
    static struct client c;
    client_open(&c);
    for (int round = 0; round < 3; round++) {
        buffer_clear(&c.answer);
        buffer_clear(&c.sent);
        for (int i = 0; i < 100; i++)
            add_piece(&c, i, (int64_t)i * 30000, 30000);
        assert_true(output_add(&c.output, &c.writer));
        int by_sendfile = c.pieces_open;
        assert_true(by_sendfile > 0 && by_sendfile < 100);
        assert_all_arrives(&c);
        assert_int_equal(c.pieces_open, 0);
    }
    client_close(&c);
}

TEST(an_answer_without_memory_is_refused_and_not_sent_without_its_end)
{
    static struct client c;
    client_open(&c);
    add_text(&c, "head");
    add_piece(&c, 0, 0, 100000);
    for (int i = 0; i < 100000; i++)
        add_text(&c, "the end of the answer");
    add_piece(&c, 1, 0, 100000);
    refuse_from = MIB;
    assert_false(output_add(&c.output, &c.writer));
    refuse_from = 0;
    /* The caller releases the pieces that the output did not take. */
    for (size_t i = 0; i < c.writer.splices.count; i++)
        piece_released(&c);
    client_close(&c);
}

int main(void)
{
    event_set_mem_functions(counted_alloc, counted_realloc, counted_free);
    return unit_run(nullptr, nullptr);
}
