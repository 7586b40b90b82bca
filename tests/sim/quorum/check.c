/*
 * The invariants of Raft. Each term has one leader. Every node applies the same entries and reaches
 * the same state at each index. A batch of commands takes effect once, however often it was
 * proposed. At the end all databases are equal, row by row.
 */
#include <sqlite3.h>
#include <stdlib.h>

#include "coord/database/database_internal.h"
#include "proto/base/crc32c.h"
#include "tests/sim/quorum/world.h"

void check_leads(struct member *m)
{
    const struct raft *raft = &m->q->raft;
    if (raft->state != RAFT_LEADER || !m->q->raft_running)
        return;
    while (world->leader_of_term.count <= raft->current_term)
        vec_push(&world->leader_of_term, 0);
    raft_id *leader = &world->leader_of_term.items[raft->current_term];
    if (*leader == raft->id)
        return;
    if (*leader != 0)
        fail("two leaders in term %llu: nodes %d and %d", raft->current_term, raft_id_node(*leader),
             m->id);
    trace("node %d leads term %llu", m->id, raft->current_term);
    *leader = raft->id;
    world->seen.leaders++;
    if (!world->healing && (int)rng_below(&world->faults, 100) < world->plan.fresh_percent)
        m->fuse = 1 + (int)rng_below(&world->faults, 30);
}

constexpr int LATE_MS = 3500; /* how long an abandoned batch may still be in flight */

/* --- The state machine: the linker replaces metadata_apply() with this --- */

void __real_metadata_apply(struct metadata *m, int64_t index, struct slice entry,
                           struct arena *arena, struct changes *changes,
                           struct command_results *results);
void __wrap_metadata_apply(struct metadata *m, int64_t index, struct slice entry,
                           struct arena *arena, struct changes *changes,
                           struct command_results *results);

/* Whether this batch is its node's next one. */
static bool is_new(const struct command_batch *batch)
{
    FOR_EACH (seen, world->batches.items, world->batches.count) {
        if (seen->node_id != batch->node_id || !uuid_equal(seen->incarnation, batch->incarnation))
            continue;
        bool next = batch->sequence == seen->sequence + 1;
        seen->sequence += next;
        return next;
    }
    if (batch->sequence > 1)
        return false;
    vec_push(&world->batches,
             ((struct batch_seen){batch->node_id, batch->incarnation, batch->sequence}));
    return true;
}

/* Returns when the command was submitted, or 0 if the command has no time in it. */
static int64_t submitted_ms(struct slice bytes, struct arena *arena)
{
    struct command c;
    CHECK(command_decode(bytes, arena, &c) == 0);
    return c.kind == COMMAND_COMMIT_OFFSETS ? c.commit_offsets.offsets[0].commit_time_ms : 0;
}

/* A command must not be applied after others that were submitted long after it timed out. */
static void check_late(const struct command_batch *batch, int64_t before_ms, struct arena *arena)
{
    FOR_EACH (command, batch->commands, batch->commands_count) {
        int64_t ms = submitted_ms(*command, arena);
        if (ms > 0 && ms + COMMAND_TIMEOUT_MS + LATE_MS < before_ms)
            fail("node %d: a command of %lld ms comes behind those of %lld ms", batch->node_id,
                 (long long)ms, (long long)before_ms);
        world->submitted_ms = MAX(world->submitted_ms, ms);
    }
}

/* How many blocks of producer ids this entry has to give out. */
static int64_t blocks_of(struct slice entry, struct arena *arena)
{
    struct slice *batches;
    int32_t count;
    int64_t blocks = 0, before_ms = world->submitted_ms;
    CHECK(command_entry_decode(entry, arena, &batches, &count) == 0);
    FOR_EACH (bytes, batches, count) {
        struct command_batch batch;
        CHECK(command_batch_decode(*bytes, arena, &batch) == 0);
        bool first = is_new(&batch);
        world->seen.repeated += !first;
        if (first)
            check_late(&batch, before_ms, arena);
        FOR_EACH (command, batch.commands, batch.commands_count)
            blocks += first && command->data[0] == COMMAND_ALLOCATE_PRODUCER_IDS;
    }
    return blocks;
}

/* A node never skips an entry that any node has applied, unless its snapshot contains it. */
static void check_whole(struct member *m, int64_t index)
{
    int64_t from = MAX(m->applied_index, (int64_t)m->q->raft.trail.snapshot.index) + 1;
    for (int64_t i = from; i < index; i++)
        if (world->log.items[i].known)
            fail("node %d does not apply entry %lld", m->id, (long long)i);
    m->applied_index = index;
}

void __wrap_metadata_apply(struct metadata *m, int64_t index, struct slice entry,
                           struct arena *arena, struct changes *changes,
                           struct command_results *results)
{
    while ((int64_t)world->log.count <= index)
        vec_push(&world->log, ((struct agreed){0}));
    uint32_t crc = crc32c(0, entry.data, entry.size);
    int64_t before = metadata_next_producer_id(m);
    check_whole(running, index);
    __real_metadata_apply(m, index, entry, arena, changes, results);
    world->seen.applied++;
    uint64_t digest = metadata_digest(m);
    struct agreed *known = &world->log.items[index];
    if (!known->known) {
        *known = (struct agreed){crc, entry.size, digest, true};
        int64_t given = (metadata_next_producer_id(m) - before) / PRODUCER_ID_BLOCK;
        int64_t wanted = blocks_of(entry, arena);
        if (given != wanted)
            fail("entry %lld gives out %lld blocks of producer ids instead of %lld",
                 (long long)index, (long long)given, (long long)wanted);
        world->blocks += given;
        return;
    }
    if (known->crc != crc || known->size != entry.size)
        fail("node %d applies another entry at %lld", running->id, (long long)index);
    else if (known->digest != digest)
        fail("node %d has another state at %lld", running->id, (long long)index);
}

/* --- The end --- */

static bool ill(const char *what)
{
    world->ill = what;
    return false;
}

bool is_well(void)
{
    int leaders = 0;
    FOR_EACH (m, world->members, world->plan.members) {
        if (!m->up || m->paused)
            return ill("a node is missing");
        leaders += m->q->ready;
        if (raft_role(&m->q->raft) < 0)
            return ill("a node does not belong to the quorum");
        if (m->q->status.voters_count != world->voters)
            return ill("a voter is missing");
        if (world->now_ms - m->acked_ms > 1500)
            return ill("a node gets no answers");
    }
    return leaders == 1 || ill("no leader");
}

/* Whether no command waits, and all nodes have applied their whole log up to the same index. */
bool have_caught_up(void)
{
    FOR_EACH (m, world->members, world->plan.members)
        if (m->waiting > 0 || m->q->applied_index != (int64_t)m->q->raft.last_stored ||
            m->q->applied_index != world->members[0].q->applied_index)
            return false;
    return true;
}

static uint64_t hash_column(uint64_t hash, sqlite3_stmt *row, int at)
{
    const uint8_t *bytes = sqlite3_column_blob(row, at);
    int size = sqlite3_column_bytes(row, at);
    hash = (hash ^ (uint64_t)(sqlite3_column_type(row, at) + 1)) * 0x100000001b3u;
    for (int i = 0; i < size; i++)
        hash = (hash ^ bytes[i]) * 0x100000001b3u;
    return hash;
}

static uint64_t hash_table(sqlite3 *db, const char *table)
{
    uint64_t hash = 0xcbf29ce484222325u;
    char *sql = sqlite3_mprintf("SELECT * FROM \"%w\"", table); /* by primary key */
    sqlite3_stmt *row;
    CHECK(sqlite3_prepare_v2(db, sql, -1, &row, nullptr) == SQLITE_OK);
    while (sqlite3_step(row) == SQLITE_ROW)
        for (int i = 0; i < sqlite3_column_count(row); i++)
            hash = hash_column(hash, row, i);
    sqlite3_finalize(row);
    sqlite3_free(sql);
    return hash;
}

static void check_databases(struct member *a, struct member *b)
{
    sqlite3_stmt *tables;
    CHECK(sqlite3_prepare_v2(a->q->database->db,
                             "SELECT name FROM sqlite_master WHERE type='table' ORDER BY 1", -1,
                             &tables, nullptr) == SQLITE_OK);
    while (sqlite3_step(tables) == SQLITE_ROW) {
        const char *name = (const char *)sqlite3_column_text(tables, 0);
        if (hash_table(a->q->database->db, name) != hash_table(b->q->database->db, name))
            fail("the databases of nodes %d and %d differ in %s", a->id, b->id, name);
    }
    sqlite3_finalize(tables);
}

void check_end(void)
{
    struct member *first = &world->members[0];
    FOR_EACH (m, world->members, world->plan.members) {
        if (m->q->applied_index != first->q->applied_index)
            fail("node %d stands at %lld, node 0 at %lld", m->id, (long long)m->q->applied_index,
                 (long long)first->q->applied_index);
        else
            check_databases(first, m);
    }
    if ((int64_t)world->ids.count > world->blocks)
        fail("%zu blocks were acknowledged, %lld given out", world->ids.count,
             (long long)world->blocks);
}
