/*
 * sim_files: every kind of file is damaged in every way. A seed is one case:
 *
 *   load -> all nodes stop, or crash -> one file of one node is damaged -> they return in turn
 *
 * The kinds are found on the node's disk, so a new file is covered by itself.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "replication/journal/format.h"
#include "replication/log/log_journal.h"
#include "tests/sim/cli.h"
#include "tests/sim/node.h"

constexpr int COPY_MS = 600; /* the node is restarted once, and its disk is copied meanwhile */
constexpr int LOAD_MS = 1700;
constexpr int GAP_MS = 400;       /* between two returns */
constexpr int PATIENCE_MS = 1500; /* for an election */
constexpr int KINDS_MAX = 26;
constexpr int PATH_SIZE = 128;
constexpr int64_t NEVER = INT64_MAX;

enum damage { REMOVED, EMPTIED, CUT_SHORT, FLIPPED, OLDER, DAMAGES };
enum phase { FIRST_LOAD, COPYING, LOAD, STOPPING, FIRST_BACK, SECOND_BACK };

static const int ORDERS[][REPLICAS] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2},
                                       {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};

static struct {
    enum damage damage;
    bool crash;
    const int *order;
    size_t kind;
    int victim;
    enum phase phase;
    int64_t since_ms;
    struct disk *older;
    bool marked[PARTITIONS_MAX]; /* the victim's logs that relied on a journal which is gone */
} run;

/* --- The kinds of files --- */

struct kind {
    char name[PATH_SIZE]; /* the path, with N for each number */
    char path[PATH_SIZE]; /* one of them */
    bool folder;
    int count;
};

struct walk {
    struct sim *s;
    const char *folder;
    VEC(struct kind) * kinds;
    char newest[PATH_SIZE]; /* the folder's last segment */
};

static void kind_note(const struct walk *w, const char *path, const char *ending, bool folder)
{
    struct kind found = {.folder = folder};
    size_t size = 0;
    for (const char *c = path; *c != '\0'; c++)
        if (!isdigit(*c) || !isdigit(c[1]))
            found.name[size++] = isdigit(*c) ? 'N' : *c;
    strcat(found.name, ending);
    size_t i = 0;
    while (i < w->kinds->count && strcmp(w->kinds->items[i].name, found.name) != 0)
        i++;
    if (i == w->kinds->count)
        vec_push(w->kinds, found);
    struct kind *kind = &w->kinds->items[i];
    if (rng_below(&w->s->faults, (uint64_t)++kind->count) == 0)
        strcpy(kind->path, path);
}

static int entry_found(void *arg, const char *name)
{
    struct walk *w = arg;
    const struct fs *fs = &w->s->nodes[run.victim].fs;
    char path[PATH_SIZE];
    CHECK(snprintf(path, sizeof(path), "%s/%s", w->folder, name) < PATH_SIZE - 16);
    if (strstr(name, ".deleted") != nullptr)
        return 0; /* every start removes these unread */
    if (strncmp(name, TOPIC "-", 2) == 0) {
        struct walk below = {w->s, path, w->kinds, ""};
        kind_note(w, path, "", true);
        CHECK(fs->list(fs->arg, path, entry_found, &below) == 0);
        kind_note(w, below.newest, " (newest)", false);
        return 0;
    }
    kind_note(w, path, "", false);
    if (strstr(name, ".log") != nullptr)
        strcpy(w->newest, path);
    return 0;
}

/* --- Damage --- */

static void file_read(const struct fs *fs, const char *path, struct buffer *out)
{
    struct fs_file file;
    if (fs->open(fs->arg, path, FS_READ, &file) != 0)
        return;
    size_t size = (size_t)fs->size(fs->arg, file);
    out->size = (size_t)fs->read(fs->arg, file, buffer_reserve(out, size + 1), size, 0);
    fs->close(fs->arg, file);
}

static void file_damage(struct sim *s, const struct fs *fs, const char *path)
{
    struct fs older = disk_fs(run.older);
    struct buffer bytes = {0};
    struct fs_file file;
    file_read(run.damage == OLDER ? &older : fs, path, &bytes);
    uint64_t bit = rng_below(&s->faults, MAX(bytes.size * 8, (size_t)1));
    if (run.damage == FLIPPED && bytes.size > 0)
        bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    if (run.damage == EMPTIED || run.damage == CUT_SHORT)
        bytes.size = run.damage == EMPTIED ? 0 : bit / 8;
    CHECK(fs->remove(fs->arg, path) == 0);
    if (run.damage != REMOVED) {
        CHECK(fs->open(fs->arg, path, FS_CREATE, &file) == 0);
        CHECK(bytes.size == 0 || fs_write_at(fs, file, bytes.data, bytes.size, 0) == 0);
        CHECK(fs->sync(fs->arg, file) == 0);
        fs->close(fs->arg, file);
    }
    buffer_deinit(&bytes);
}

/* A folder has no bytes to cut or flip, so these cases get the older copy as well. */
static void folder_damage(struct node *node, const char *path)
{
    struct disk *nothing = disk_new();
    disk_put_back(node->disk, run.damage <= EMPTIED ? nothing : run.older, path);
    disk_free(nothing);
    if (run.damage == EMPTIED)
        CHECK(node->fs.make_dir(node->fs.arg, path) == 0);
    node->new_disk = run.damage <= EMPTIED && strcmp(path, FOLDER_PATH) == 0;
}

static int is_mark(void *arg, const char *name)
{
    (void)arg;
    return strstr(name, LOG_MARK_SUFFIX) != nullptr;
}

static void marks_note(const struct sim *s, const struct fs *fs)
{
    for (int i = 0; i < s->plan.partitions; i++) {
        char path[PATH_SIZE];
        snprintf(path, sizeof(path), FOLDER_PATH "/" TOPIC "-%d", i);
        run.marked[i] = fs->list(fs->arg, path, is_mark, nullptr) > 0;
    }
}

/* Call this when the victim has started, before the metadata can be sure of its logs again. */
static void marks_check(struct sim *s)
{
    for (int i = 0; i < s->plan.partitions; i++) {
        struct log_report report = {.condition = LOG_DOUBTFUL};
        if (run.marked[i])
            folder_report(s->nodes[run.victim].folder, committed_topic(s)->id, i, &report);
        if (report.condition == LOG_WHOLE)
            fail(s, "partition %d has lost its journal, and looks whole", i);
        run.marked[i] = false;
    }
}

static void damage(struct sim *s)
{
    struct node *node = &s->nodes[run.victim];
    struct walk w = {.s = s, .folder = FOLDER_PATH};
    typeof(*w.kinds) kinds = {0};
    w.kinds = &kinds;
    kind_note(&w, FOLDER_PATH, "", true);
    CHECK(node->fs.list(node->fs.arg, FOLDER_PATH, entry_found, &w) == 0);
    if (kinds.count > KINDS_MAX)
        fail(s, "there are %zu kinds of files: raise KINDS_MAX", kinds.count);
    const struct kind *kind = &kinds.items[run.kind % kinds.count];
    trace(s, "node %d: damage %d to %s", run.victim, run.damage, kind->path);
    FOR_EACH (r, node->replicas, s->plan.partitions)
        r->before = disk_new(); /* its log may fail to open; nothing is ever put back */
    if (strstr(kind->path, JOURNAL_FILE) != nullptr && run.damage != FLIPPED)
        marks_note(s, &node->fs);
    if (kind->folder)
        folder_damage(node, kind->path);
    else
        file_damage(s, &node->fs, kind->path);
    /* Of two equal logs, the one that begins earlier leads. So a deletion of records that only the
     * damaged file knew of is undone. */
    for (int i = 0; run.crash && strstr(kind->path, "log-start") && i < s->plan.partitions; i++)
        s->promises[i].deleted_to = 0;
    node->scrubs = true;
    s->seen.harmed++;
    vec_deinit(&kinds);
}

/* --- The course of a case --- */

static void next_phase(const struct sim *s)
{
    run.phase++;
    run.since_ms = s->now_ms;
}

static void stop(struct sim *s, int n)
{
    s->nodes[n].stop_by_ms = s->nodes[n].stopping ? s->nodes[n].stop_by_ms : s->now_ms + 1500;
    s->nodes[n].stopping = true;
}

/* Clean stops come one after the other. Returns whether all nodes are down. */
static bool stop_all(struct sim *s)
{
    if (run.crash)
        quorum_replace_controller(s);
    for (int i = 0; i < REPLICAS; i++) {
        int n = (int)((s->seed / 7 + (uint64_t)i) % REPLICAS);
        if (run.crash)
            node_crash(s, n, false);
        if (s->nodes[n].up) {
            stop(s, n);
            return false;
        }
        s->nodes[n].start_ms = NEVER;
    }
    return true;
}

/* The victim's log is damaged, and the power cut has left a sign of damage in another one. Then
 * only the third node can tell what was acknowledged. */
static bool has_two_suspects(const struct image_partition *p)
{
    int damaged = 0, doubtful = 0;
    FOR_EACH (r, p->reports, p->reports_count) {
        damaged += r->node_id == run.victim && !log_report_is_usable(r);
        doubtful += r->node_id != run.victim && r->condition == LOG_DOUBTFUL;
    }
    return damaged == 1 && doubtful == 1 && p->reports_count == 2;
}

static bool all_have(const struct sim *s, int isr_count)
{
    for (int i = 0; i < s->plan.partitions; i++) {
        const struct image_partition *p = committed_partition(s, i);
        if ((p->leader < 0 || p->isr_count < isr_count) &&
            !(run.phase == SECOND_BACK && has_two_suspects(p)))
            return false;
    }
    return true;
}

/* After a crash of all, any two nodes must bring every partition back. */
static bool third_may_return(struct sim *s)
{
    int64_t waited_ms = s->now_ms - run.since_ms;
    if (run.crash && waited_ms > PATIENCE_MS + s->plan.session_ms)
        fail(s, "two of three nodes are back, and a partition has no leader");
    return waited_ms >= GAP_MS && (!run.crash || (all_have(s, 2) && !s->controller_down));
}

static bool step(struct sim *s)
{
    struct node *victim = &s->nodes[run.victim];
    if (victim->up)
        marks_check(s);
    if (run.phase == FIRST_LOAD && s->now_ms >= COPY_MS && committed_topic(s) != nullptr) {
        stop(s, run.victim);
        next_phase(s);
    } else if (run.phase == COPYING && !victim->up) {
        run.older = disk_copy(victim->disk);
        victim->start_ms = s->now_ms;
        next_phase(s);
    } else if (run.phase == LOAD && s->now_ms >= LOAD_MS && all_have(s, REPLICAS)) {
        memset(s->plan.every_ms, 0, sizeof(s->plan.every_ms));
        next_phase(s);
    } else if (run.phase == STOPPING && stop_all(s)) {
        damage(s);
        disk_settle_names(victim->disk);
        s->nodes[run.order[0]].start_ms = s->now_ms;
        next_phase(s);
    } else if (run.phase == FIRST_BACK && s->now_ms - run.since_ms >= GAP_MS) {
        s->nodes[run.order[1]].start_ms = s->now_ms;
        next_phase(s);
    }
    return run.phase == SECOND_BACK && third_may_return(s);
}

static void plan_case(struct plan *plan, uint64_t seed)
{
    uint64_t number = seed - 1;
    *plan = (struct plan){.nodes = REPLICAS,
                          .partitions = 2,
                          .min_isr = 2,
                          .window = 2,
                          .session_ms = 600,
                          .lag_ms = 600,
                          .flush_ms = 4,
                          .every_ms = {[FAULT_ELECT] = 250, [FAULT_DELETE] = 500},
                          .txns = true,
                          .txn_timeout_ms = 600};
    plan_draw_fetching(plan, seed);
    memset(&run, 0, sizeof(run));
    run.kind = number % KINDS_MAX;
    run.damage = (enum damage)(number / KINDS_MAX % DAMAGES);
    run.crash = number / KINDS_MAX / DAMAGES % 2;
    run.order = ORDERS[number / KINDS_MAX / DAMAGES / 2 % ARRAY_COUNT(ORDERS)];
    run.victim = (int)(number / KINDS_MAX / DAMAGES / 2 / ARRAY_COUNT(ORDERS) % REPLICAS);
}

static bool run_case(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct sim *s = mem_zalloc(sizeof(*s));
    struct plan plan;
    plan_case(&plan, seed);
    plan.script = step;
    bool good = sim_run(s, seed, &plan);
    const int64_t seen[] = {s->seen.harmed, s->seen.acked, s->seen.by_logs, s->seen.anew};
    for (size_t i = 0; i < ARRAY_COUNT(seen); i++)
        counters[i] += seen[i];
    memcpy(failure, s->failure, FAILURE_SIZE);
    disk_free(run.older);
    free(s);
    return good;
}

static void print_case(uint64_t seed)
{
    static const char *const DAMAGE_NAMES[] = {"removed", "emptied", "cut short", "flipped",
                                               "older"};
    printf("case %llu: node %d, kind %zu, %s, after %s, order %d%d%d\n", (unsigned long long)seed,
           run.victim, run.kind, DAMAGE_NAMES[run.damage], run.crash ? "a crash" : "clean stops",
           run.order[0], run.order[1], run.order[2]);
}

int main(int argc, char **argv)
{
    static const char *const names[] = {"harmed", "acked", "by_logs", "anew"};
    return cli_main(&(struct simulation){names, ARRAY_COUNT(names), run_case, print_case}, argc,
                    argv);
}
