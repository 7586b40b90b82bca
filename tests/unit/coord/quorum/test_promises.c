/* The note of what a node has promised, and the checksums of the notes beside the log. */
#include "tests/unit/coord/quorum/quorum_log_fixture.h"
#include "tests/unit/unit.h"

constexpr int VOTE = 3;

static void votes_and_writes(const char *dir)
{
    struct quorum *q = log_open(dir);
    marker_write(dir, &q->marker);
    CHECK(q->io.set_term(&q->io, NEW_TERM) == 0 && q->io.set_vote(&q->io, VOTE) == 0);
    write_entries(q, 2, NEW_TERM, 3);
    write_entries(q, 5, NEW_TERM, 1);
}

static void flip(const struct place *p, const char *name, long bit)
{
    char path[128];
    unsigned char byte;
    snprintf(path, sizeof(path), "%s/%s", p->dir, name);
    int fd = open(path, O_RDWR);
    assert_int_equal(pread(fd, &byte, 1, bit / 8), 1);
    byte ^= (unsigned char)(1 << bit % 8);
    assert_int_equal(pwrite(fd, &byte, 1, bit / 8), 1);
    close(fd);
}

static long bits_of(const struct place *p, const char *name)
{
    char path[128], text[512];
    snprintf(path, sizeof(path), "%s/%s", p->dir, name);
    assert_int_equal(file_read_text(path, text, sizeof(text)), 0);
    return 8 * (long)strlen(text);
}

TEST(a_log_must_keep_what_the_note_promises)
{
    const struct promises noted = {.id = 2, .term = 7, .vote = VOTE, .index = 20};
    const struct promises kept[] = {
        noted, {2, 7, VOTE, 21}, {2, 8, 0, 10}, {.id = 5, .term = 1, .index = 1}};
    const struct promises broken[] = {{2, 6, VOTE, 20},
                                      {2, 7, 0, 20},
                                      {2, 7, VOTE + 1, 20},
                                      {2, 7, VOTE, 19},
                                      {2, 7 + (1ULL << 40), VOTE, 20}};
    FOR_EACH (log, kept, ARRAY_COUNT(kept))
        assert_null(promises_broken(&noted, log));
    FOR_EACH (log, broken, ARRAY_COUNT(broken)) {
        assert_non_null(promises_broken(&noted, log));
        assert_null(promises_broken(&(struct promises){0}, log));
    }
}

TEST(a_vote_that_its_file_lost_is_noticed)
{
    struct place p;
    int noticed = 0;
    place_make(&p);
    assert_int_equal(end_of(votes_and_writes, p.dir, p.log), 0);
    const char *const files[] = {"raft/metadata1", "raft/metadata2"}; /* libraft reads the newer */
    FOR_EACH (file, files, ARRAY_COUNT(files)) {
        flip(&p, *file, 24 * 8);
        noticed += damage(&p) != nullptr;
        flip(&p, *file, 24 * 8);
    }
    assert_int_equal(noticed, 1);
    assert_null(damage(&p));
    place_remove(&p);
}

/* Damages a copy of the log in `p`: cuts its open file at `size`, and flips a bit unless it is
 * -1. */
static const char *damage_of_copy(const struct place *p, long size, long bit)
{
    struct place copy;
    char command[256];
    place_make(&copy);
    snprintf(command, sizeof(command), "cp -rT %s %s && truncate -s %ld %s/open-1", p->dir,
             copy.dir, size, copy.raft_dir);
    assert_int_equal(system(command), 0);
    if (bit >= 0)
        flip(&copy, "raft/open-1", bit);
    const char *found = damage(&copy);
    place_remove(&copy);
    return found;
}

TEST(damage_anywhere_in_the_newest_entries_is_noticed)
{
    const long size = 8 + 2 * 16 + 4 * 24; /* the format, two batches, four entries */
    struct place p;
    char command[128];
    place_make(&p);
    assert_int_equal(end_of(votes_and_writes, p.dir, p.log), 0);
    snprintf(command, sizeof(command), "truncate -s 4096 %s/open-*", p.raft_dir);
    assert_int_equal(system(command), 0);
    for (long at = 0; at < size; at += 3) {
        assert_non_null(damage_of_copy(&p, at, -1));
        assert_non_null(damage_of_copy(&p, 4096, 8 * at + at % 8));
    }
    for (long spare = 0; spare <= 20; spare += 4)
        assert_null(damage_of_copy(&p, size + spare, -1));
    place_remove(&p);
}

TEST(a_damaged_note_does_not_condemn_a_whole_log)
{
    struct place p;
    place_make(&p);
    assert_int_equal(end_of(votes_and_writes, p.dir, p.log), 0);
    for (long bit = 0, bits = bits_of(&p, "log.promises"); bit < bits; bit++) {
        flip(&p, "log.promises", bit);
        assert_null(damage(&p));
        flip(&p, "log.promises", bit);
    }
    place_remove(&p);
}

TEST(a_marker_with_a_flipped_bit_is_right_or_damaged)
{
    struct place p;
    struct quorum_marker found, m = {.node_id = 1,
                                     .raft_id = raft_id_of(1, 77),
                                     .cluster_id = "cluster",
                                     .address = "a:1",
                                     .restored = 5};
    place_make(&p);
    marker_write(p.dir, &m);
    for (long bit = 0, bits = bits_of(&p, "quorum.properties"); bit < bits; bit++) {
        flip(&p, "quorum.properties", bit);
        assert_int_equal(marker_read(p.dir, &found), 0);
        assert_true(found.damaged || (found.raft_id == m.raft_id && found.restored == m.restored &&
                                      strcmp(found.cluster_id, m.cluster_id) == 0 &&
                                      strcmp(found.address, m.address) == 0));
        flip(&p, "quorum.properties", bit);
    }
    place_remove(&p);
}
