/* How a leader's messages are changed before libraft gets them. libraft handles several kinds of
 * them wrongly. */
#include <stdlib.h>

#include "coord/quorum/quorum_internal.h"
#include "tests/unit/unit.h"

constexpr int PARTS_MAX = 4;

/* The messages as libraft would get them. take() frees their entries, as libraft does. */
static struct raft_append_entries parts[PARTS_MAX];
static char first_bytes[PARTS_MAX];
static int parts_count;

static void take(struct raft_io *io, struct raft_message *message)
{
    const struct raft_append_entries *a = &message->append_entries;
    (void)io;
    assert_true(parts_count < PARTS_MAX);
    parts[parts_count] = *a;
    first_bytes[parts_count++] = a->n_entries > 0 ? *(char *)a->entries[0].buf.base : 0;
    if (a->n_entries > 0) {
        raft_free(a->entries[0].batch);
        raft_free(a->entries);
    }
}

/* A node whose snapshot (term 2) ends at index `snapshot`, and whose commit index is `commit`. */
static struct quorum *node_at(raft_index snapshot, raft_index commit)
{
    struct quorum *q = mem_zalloc(sizeof(*q));
    q->raft.trail.snapshot.index = snapshot;
    q->raft.trail.snapshot.term = snapshot > 0 ? 2 : 0;
    q->raft.commit_index = commit;
    q->recv = take;
    parts_count = 0;
    return q;
}

/* Delivers `count` entries of term 2 after index `prev`. Each has its index as its only byte. */
static void receive(struct quorum *q, raft_index prev, unsigned count, raft_index change,
                    raft_index commit)
{
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES,
                             .append_entries = {.term = 3,
                                                .prev_log_index = prev,
                                                .prev_log_term = prev > 0 ? 2 : 0,
                                                .leader_commit = commit,
                                                .n_entries = count}};
    if (count > 0) {
        char *batch = raft_malloc(count);
        m.append_entries.entries = raft_calloc(count, sizeof(struct raft_entry));
        for (unsigned i = 0; i < count; i++) {
            raft_index index = prev + 1 + i;
            batch[i] = (char)index;
            m.append_entries.entries[i] =
                (struct raft_entry){.term = 2,
                                    .type = index == change ? RAFT_CHANGE : RAFT_COMMAND,
                                    .buf = {batch + i, 1},
                                    .batch = batch};
        }
    }
    entries_recv(q, &q->io, m);
    free(q);
}

static void expect(int part, raft_index prev, unsigned count, raft_index commit)
{
    assert_true(part < parts_count);
    assert_int_equal(parts[part].prev_log_index, prev);
    assert_int_equal(parts[part].prev_log_term, prev > 0 ? 2 : 0);
    assert_int_equal(parts[part].n_entries, count);
    assert_int_equal(parts[part].leader_commit, commit);
    assert_int_equal(first_bytes[part], count > 0 ? prev + 1 : 0);
}

TEST(entries_that_the_snapshot_has_are_not_appended_again)
{
    receive(node_at(22, 22), 0, 25, 0, 22);
    expect(0, 22, 3, 22);
    receive(node_at(22, 22), 5, 17, 0, 22); /* the snapshot already has all these entries */
    expect(0, 22, 0, 22);
    receive(node_at(22, 22), 0, 0, 0, 22);
    expect(0, 22, 0, 22);
    receive(node_at(22, 22), 22, 2, 0, 22);
    expect(0, 22, 2, 22);
    assert_int_equal(parts_count, 1);
}

TEST(entries_of_an_earlier_term_are_refused_also_at_the_beginning_of_the_log)
{
    struct quorum *q = node_at(0, 0);
    q->raft.current_term = 4;
    receive(q, 0, 2, 0, 0);
    assert_int_equal(parts_count, 1);
    assert_true(parts[0].prev_log_index > 0);
}

TEST(what_is_committed_stays_so)
{
    receive(node_at(0, 40), 10, 5, 0, 50);
    expect(0, 10, 5, 40);
    receive(node_at(0, 40), 10, 5, 0, 30);
    expect(0, 10, 5, 30);
    receive(node_at(0, 40), 38, 5, 0, 50);
    expect(0, 38, 5, 50);
}

TEST(a_configuration_begins_a_message)
{
    receive(node_at(0, 4), 3, 5, 6, 9);
    expect(0, 3, 2, 9);
    expect(1, 5, 3, 9);
    assert_int_equal(parts_count, 2);
}

/* Otherwise this node would not know that the last configuration change is committed. If the next
 * change were taken back, it would return to the configuration before both. */
TEST(the_last_change_is_committed_before_the_next_one_comes)
{
    struct quorum *q = node_at(0, 4);
    q->raft.configuration_uncommitted_index = 5;
    receive(q, 6, 1, 7, 6);
    expect(0, 6, 0, 6);
    expect(1, 6, 1, 6);
    assert_int_equal(parts_count, 2);
    q = node_at(0, 4);
    q->raft.configuration_uncommitted_index = 5;
    receive(q, 6, 1, 7, 4); /* 5 is not committed yet, so the message is not changed */
    expect(0, 6, 1, 4);
    assert_int_equal(parts_count, 1);
}

static struct raft_server before[] = {{1, nullptr, RAFT_VOTER}, {2, nullptr, RAFT_VOTER}},
                          after[] = {{1, nullptr, RAFT_VOTER}, {2, nullptr, RAFT_STANDBY}};

/* Returns how many of the entries 11 to 13 node `to` gets. Entry 12 is a configuration change. */
static unsigned entries_for(raft_id to, struct raft_server *from, struct raft_server *into,
                            raft_index commit)
{
    struct quorum *q = node_at(0, commit);
    struct raft_append_entries a = {.prev_log_index = 10, .n_entries = 3};
    q->raft.configuration_committed = (struct raft_configuration){from, 2};
    q->raft.configuration = (struct raft_configuration){into, 2};
    q->raft.configuration_uncommitted_index = 12;
    entries_hold_back(q, to, &a);
    free(q);
    return a.n_entries;
}

TEST(a_voter_hears_that_it_is_none_when_that_is_committed)
{
    assert_int_equal(entries_for(2, before, after, 11), 1);
    assert_int_equal(entries_for(2, before, after, 12), 3);
    assert_int_equal(entries_for(1, before, after, 11), 3);
    assert_int_equal(entries_for(2, after, before, 11), 3); /* node 2 becomes a voter */
}
