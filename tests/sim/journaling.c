/* See journaling.h. */
#include "tests/sim/journaling.h"

#include <stdio.h>
#include <stdlib.h>

#include "replication/journal/replay.h"
#include "replication/log/log_journal.h"
#include "tests/sim/node.h"

struct journaling {
    struct journal *journal;
    struct journal_counts counts;
    struct drain drain;
    int64_t drain_ends_ms; /* 0: none is under way */
};

static void begin(struct sim *s, struct node *node)
{
    struct journal_place place = folder_journal_place(node->folder);
    struct journaling *j = mem_zalloc(sizeof(*j));
    if (journal_open(&place, 1024 << s->seed % 7, &j->counts, &j->journal) == 0)
        node->journaling = j;
    else
        free(j);
}

void journaling_offer(struct sim *s, struct replica *r, struct log_flush *flush)
{
    struct node *node = &s->nodes[r->node];
    struct log *log = partition_log(r->partition);
    if ((s->seed % 4 == 0 && s->plan.script == nullptr) || log_unflushed_bytes(log) == 0 ||
        log_is_failed(log))
        return;
    if (node->journaling == nullptr)
        begin(s, node);
    if (node->journaling == nullptr || journal_is_broken(node->journaling->journal))
        return;
    log_join_journal(log, journal_new_mark(node->journaling->journal));
    log_offer_flush(log, flush);
}

int journaling_sync(struct sim *s, struct replica *r, struct log_flush *flush)
{
    struct journaling *j = s->nodes[r->node].journaling;
    bool large = (s->now_ms + r->index) % 16 == 0; /* such a flush passes the journal by */
    int names_error = 0;
    bool committed = j != nullptr && !large && journal_add(j->journal, flush) &&
                     journal_commit(j->journal, s->now_ms, &names_error) == 0;
    if (names_error != 0)
        return names_error;
    if (!committed)
        return log_flush_sync(partition_log(r->partition), flush);
    s->seen.journaled++;
    log_hold_appends(partition_log(r->partition), s->seed % 3 != 0 && !s->plan.write_caching);
    return 0;
}

static void drain_end(struct journaling *j)
{
    j->drain_ends_ms = 0;
    (void)!journal_drain_end(j->journal, &j->drain);
}

void journaling_step(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    struct journaling *j = node->journaling;
    if (j == nullptr)
        return;
    struct replica *any = &node->replicas[s->now_ms % s->plan.partitions];
    if (s->now_ms % 173 == 0 && !any->offline) /* as before a compaction */
        (void)!log_leave_journal(partition_log(any->partition));
    if (j->drain_ends_ms == 0 && journal_drain_due_ms(j->journal) <= s->now_ms) {
        journal_drain_begin(j->journal, &j->drain);
        j->drain_ends_ms = s->now_ms + 1 + s->now_ms % 8 * (int64_t)(s->seed % 5 * 10);
    }
    if (j->drain_ends_ms == 0 || s->now_ms < j->drain_ends_ms)
        return;
    if (s->plan.every_ms[FAULT_SYNC] > 0 && !s->healing && s->now_ms % 64 == 0)
        disk_fail_sync(node->disk);
    drain_end(j);
    s->seen.drains++;
    FOR_EACH (r, node->replicas, s->plan.partitions)
        if (r->partition != nullptr)
            log_check_journaled(partition_log(r->partition));
}

bool journaling_close(struct node *node)
{
    struct journaling *j = node->journaling;
    if (j != nullptr && j->drain_ends_ms != 0)
        drain_end(j);
    return j == nullptr || journal_close(j->journal) == 0;
}

void journaling_free(struct node *node)
{
    if (node->journaling == nullptr)
        return;
    drain_drop(&node->journaling->drain);
    journal_free(node->journaling->journal);
    free(node->journaling);
    node->journaling = nullptr;
}

void journaling_note(const struct sim *s, const struct node *node, int64_t flushed[PARTITIONS_MAX])
{
    for (int i = 0; i < PARTITIONS_MAX; i++) {
        const struct replica *r = &node->replicas[i];
        const struct log *log = r->partition != nullptr ? partition_log(r->partition) : nullptr;
        bool known = i < s->plan.partitions && node->journaling != nullptr && log != nullptr &&
                     !log_is_interrupted(log) && r->before == nullptr;
        /* A log that starts over may have failed half way. */
        known =
            known && log_size_bytes(log) > 0 && log_flushed_end_offset(log) <= log_end_offset(log);
        /* So may a truncation, which then has removed more than the log knows. */
        known = known && !(log_is_failed(log) && log_has_truncation_note(log));
        flushed[i] = known ? log_flushed_end_offset(log) : 0;
    }
}

void journaling_check(struct sim *s, int n, const int64_t flushed[PARTITIONS_MAX])
{
    struct log_config config = log_config_default();
    struct disk *copy = disk_copy(s->nodes[n].disk);
    struct fs fs = disk_fs(copy);
    struct rng rng;
    rng_init(&rng, s->seed);
    (void)disk_crash(copy, &rng);
    journaling_replay(copy);
    for (int i = 0; i < s->plan.partitions; i++) {
        char path[32];
        struct log_peek left = {0};
        snprintf(path, sizeof(path), FOLDER_PATH "/" TOPIC "-%d", i);
        if (flushed[i] > 0 &&
            (log_peek(path, &fs, &config, &left) != 0 || left.end_offset < flushed[i]))
            fail(s, "node %d has partition %d up to %lld, and had flushed %lld", n, i,
                 (long long)left.end_offset, (long long)flushed[i]);
    }
    disk_free(copy);
}

/* A start reads this, too. It finds the blocks by it if the header is torn. */
static int64_t noted_id(const struct fs *fs)
{
    static const char key[] = " journal=";
    char *text;
    if (fs_read_text(fs, FOLDER_PATH "/meta.properties", &text, 4096) != 0)
        return 0;
    const char *at = strstr(text, key);
    int64_t id = at != nullptr ? strtoll(at + strlen(key), nullptr, 10) : 0;
    free(text);
    return id;
}

static int note_nothing(void *arg, int64_t id)
{
    (void)arg, (void)id;
    return 0;
}

void journaling_replay(struct disk *copy)
{
    struct fs fs = disk_fs(copy);
    struct journal_place place = {
        .fs = &fs, .dir = FOLDER_PATH, .unit = FOLDER_JOURNAL_UNIT, .note = note_nothing};
    CHECK(journal_replay(&place, noted_id(&fs)) == 0);
}
