/* A replay writes what follows each other in a segment at once, and each entry to its place. */
#include "tests/unit/replication/log/log_fixture.h"

#include "replication/journal/gathered.h"
#include "replication/log/segments/segment.h"

static struct segment *created(int64_t base_offset)
{
    struct segment *seg = segment_new(&faults.fs, test_folder, base_offset);
    assert_int_equal(segment_create(seg), 0);
    return seg;
}

static void add(struct gathered *g, struct segment *seg, int64_t mark, int64_t position,
                const char *text)
{
    struct journal_entry entry = {
        .mark = mark, .position = position, .batches = slice_from_text(text)};
    assert_int_equal(gathered_add(g, seg, &entry), 0);
}

/* Takes over the reference. */
static void assert_has(struct segment *seg, struct slice wanted)
{
    uint8_t bytes[256];
    assert_int_equal(segment_acquire(seg), 0);
    assert_int_equal(fs_real.read(NULL, seg->log.file, bytes, sizeof(bytes), 0), wanted.size);
    assert_memory_equal(bytes, wanted.data, wanted.size);
    segment_unpin(seg);
}

static void gaps_repeats_and_other_segments_end_a_write(void **state)
{
    (void)state;
    struct gathered g = {0};
    struct segment *a = created(0), *b = created(10), *next = created(20);
    add(&g, a, 1, 5, "f"); /* the ring has wrapped, so the newest entries come first */
    add(&g, b, 2, 0, "w");
    add(&g, a, 1, 0, "ab");
    add(&g, b, 2, 0, "wx");
    add(&g, a, 1, 2, "cd");
    add(&g, next, 2, 2, "z");
    assert_int_equal(gathered_write(&g), 0);
    assert_int_equal(faults.writes, 5);
    assert_has(a, SLICE("abcd\0f"));
    assert_has(b, SLICE("wx"));
    assert_has(next, SLICE("\0\0z"));
    gathered_deinit(&g);
}

static void a_long_run_takes_several_writes(void **state)
{
    (void)state;
    struct gathered g = {0};
    struct segment *seg = created(0);
    char all[2 * FS_PARTS_MAX + 1];
    for (int i = 0; i < (int)sizeof(all); i++) {
        all[i] = (char)('a' + i % 26);
        add(&g, seg, 1, i, (char[]){all[i], '\0'});
    }
    assert_int_equal(gathered_write(&g), 0);
    assert_int_equal(faults.writes, 3);
    assert_has(seg, slice_of(all, sizeof(all)));
    gathered_deinit(&g);
}

static void full_memory_is_written_and_its_error_is_told(void **state)
{
    (void)state;
    static uint8_t bytes[1 << 20];
    struct gathered g = {0};
    struct segment *seg = created(0);
    struct journal_entry entry = {.batches = slice_of(bytes, sizeof(bytes))};
    int err;
    faults.write_error = -ENOSPC;
    while ((err = gathered_add(&g, seg, &entry)) == 0)
        assert_true(g.bytes.size <= GATHERED_BYTES_MAX);
    assert_int_equal(err, -ENOSPC);
    gathered_deinit(&g);
    segment_unref(seg);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOG_TEST(gaps_repeats_and_other_segments_end_a_write),
        LOG_TEST(a_long_run_takes_several_writes),
        LOG_TEST(full_memory_is_written_and_its_error_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
