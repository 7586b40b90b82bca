/*
 * The sticky assignor. A task that moves has to restore its stores, so tasks stay where they are as
 * far as the balance allows. The members' numbers of active tasks differ by one at most.
 *
 * 1. A task stays with its member, if the member and its process have room.
 * 2. Else it goes to a member that has its stores: as a standby task, or left on its disk.
 * 3. Else it goes to the member with the fewest tasks.
 *
 * Standby tasks are placed by the same steps, each in a process that does not have the task yet.
 */
#include <stdlib.h>

#include "coord/groups/streams/streams_internal.h"

struct process {
    struct worker *workers; /* a list */
    struct worker *idlest;  /* the worker with the fewest tasks */
    int64_t size;
    int64_t tasks;
    const struct task *marked; /* it has this task; see task_mark() */
};

struct worker {
    struct streams_member *member;
    struct process *process;
    struct worker *next; /* in its process */
    int64_t tasks;
};

/* A list of workers. */
struct holder {
    struct worker *worker;
    int64_t progress; /* of its copy of the stores */
    struct holder *next;
};

struct task {
    int32_t subtopology;
    int32_t partition;
    int32_t wanted;         /* how many more workers it needs in this round */
    struct worker *former;  /* who had it as an active task */
    struct holder *copies;  /* who else has its stores */
    struct holder *holders; /* who has it now, in any role */
};

struct plan {
    struct arena arena;
    const struct streams_topology *topology;
    struct task *tasks;  /* by subtopology, then partition */
    struct task **mixed; /* by partition, then subtopology */
    size_t tasks_count;
    size_t *firsts; /* for each subtopology, the position of its first task */
    struct worker *workers;
    int64_t workers_count;
    struct process *processes;
    int64_t processes_count;

    /* of the round */
    enum task_role role;
    int64_t total; /* tasks that all workers have at its end */
    int64_t spare; /* workers that may still have one task more than the others */
};

/* --- What there is --- */

static int compare_mixed(const void *a, const void *b)
{
    const struct task *x = *(struct task *const *)a, *y = *(struct task *const *)b;
    return x->partition != y->partition ? x->partition - y->partition
                                        : x->subtopology - y->subtopology;
}

static void tasks_find(struct plan *p)
{
    const struct streams_topology *t = p->topology;
    p->firsts = arena_need(&p->arena, ((size_t)t->subtopologies_count + 1) * sizeof(*p->firsts));
    for (int32_t i = 0; i < t->subtopologies_count; i++) {
        p->firsts[i] = p->tasks_count;
        p->tasks_count += (size_t)t->subtopologies[i].tasks_count;
    }
    p->tasks = arena_need(&p->arena, (p->tasks_count + 1) * sizeof(*p->tasks));
    p->mixed = arena_need(&p->arena, (p->tasks_count + 1) * sizeof(struct task *));
    size_t at = 0;
    for (int32_t i = 0; i < t->subtopologies_count; i++)
        for (int32_t k = 0; k < t->subtopologies[i].tasks_count; k++, at++) {
            p->tasks[at] = (struct task){.subtopology = i, .partition = k};
            p->mixed[at] = &p->tasks[at];
        }
    qsort(p->mixed, p->tasks_count, sizeof(struct task *), compare_mixed);
}

static struct task *task_find(const struct plan *p, int32_t subtopology, int32_t partition)
{
    bool exists = partition < p->topology->subtopologies[subtopology].tasks_count;
    return exists ? &p->tasks[p->firsts[subtopology] + (size_t)partition] : nullptr;
}

static void holder_add(struct plan *p, struct holder **list, struct worker *w, int64_t progress)
{
    struct holder *h = arena_need(&p->arena, sizeof(*h));
    *h = (struct holder){w, progress, *list};
    *list = h;
}

static void history_note(struct plan *p, struct worker *w)
{
    const struct streams_member *m = w->member;
    FOR_EACH (had, m->target.items, m->target.count) {
        struct task *task = task_find(p, task_subtopology(had), had->index);
        if (task != nullptr && task_role(had) == TASK_ACTIVE)
            task->former = w;
        else if (task != nullptr)
            holder_add(p, &task->copies, w, INT64_MAX);
    }
    FOR_EACH (stored, m->offsets.items, m->offsets.count) {
        struct task *task = task_find(p, stored->subtopology, stored->partition);
        if (task != nullptr)
            holder_add(p, &task->copies, w, MIN(stored->offset, INT64_MAX - 1));
    }
}

static void workers_find(struct plan *p, const struct streams_group *g)
{
    struct map by_id = {0};
    p->workers = arena_need(&p->arena, g->members.count * sizeof(*p->workers));
    p->processes = arena_need(&p->arena, g->members.count * sizeof(*p->processes));
    MAP_FOR_EACH (entry, &g->members) {
        struct streams_member *m = entry->value;
        struct process *process = map_find(&by_id, m->process_id);
        if (process == nullptr) {
            process = &p->processes[p->processes_count++];
            map_put(&by_id, m->process_id, process);
        }
        struct worker *w = &p->workers[p->workers_count++];
        *w = (struct worker){.member = m, .process = process, .next = process->workers};
        process->workers = process->idlest = w;
        process->size++;
        history_note(p, w);
    }
    map_deinit(&by_id);
}

/* --- Placing --- */

static void give(struct plan *p, struct task *task, struct worker *w)
{
    struct process *process = w->process;
    partition_set_push(&w->member->target, task_key(p->role, task->subtopology), task->partition,
                       0);
    holder_add(p, &task->holders, w, 0);
    task->wanted--;
    p->spare -= w->tasks++ == p->total / p->workers_count;
    process->tasks++;
    process->marked = task;
    for (struct worker *other = process->workers; other != nullptr; other = other->next)
        if (other->tasks <= process->idlest->tasks)
            process->idlest = other;
}

/* Call it before choosing workers for a task. */
static void task_mark(const struct task *task)
{
    for (const struct holder *h = task->holders; h != nullptr; h = h->next)
        h->worker->process->marked = task;
}

static bool has_room(const struct plan *p, const struct task *task, const struct worker *w)
{
    int64_t share = p->total / p->workers_count;
    if (w->process->marked == task)
        return false;
    return w->tasks < share || (w->tasks == share && p->spare > 0 &&
                                w->process->tasks * p->workers_count < p->total * w->process->size);
}

/* Returns w, or else another worker of its process, which has the same disk. NULL: none has
 * room. */
static struct worker *room_near(const struct plan *p, const struct task *task, struct worker *w)
{
    if (has_room(p, task, w))
        return w;
    return has_room(p, task, w->process->idlest) ? w->process->idlest : nullptr;
}

static struct worker *best_copy(const struct plan *p, const struct task *task)
{
    struct worker *best = task->former != nullptr ? room_near(p, task, task->former) : nullptr;
    int64_t progress = INT64_MIN;
    if (best != nullptr)
        return best;
    for (const struct holder *h = task->copies; h != nullptr; h = h->next) {
        struct worker *w = room_near(p, task, h->worker);
        if (w == nullptr)
            continue;
        if (best == nullptr || h->progress > progress ||
            (h->progress == progress && w->tasks <= best->tasks)) {
            best = w;
            progress = h->progress;
        }
    }
    return best;
}

static bool is_idler(const struct process *a, const struct process *b)
{
    if (a->idlest->tasks != b->idlest->tasks)
        return a->idlest->tasks < b->idlest->tasks;
    return a->tasks * b->size < b->tasks * a->size;
}

/* NULL: every process has the task. */
static struct worker *idlest(const struct plan *p, const struct task *task)
{
    const struct process *best = nullptr;
    FOR_EACH (process, p->processes, p->processes_count)
        if (process->marked != task && (best == nullptr || is_idler(process, best)))
            best = process;
    return best != nullptr ? best->idlest : nullptr;
}

static void fill(struct plan *p, struct task *task,
                 struct worker *(*choose)(const struct plan *, const struct task *))
{
    struct worker *w;
    task_mark(task);
    while (task->wanted > 0 && (w = choose(p, task)) != nullptr)
        give(p, task, w);
}

static struct worker *former(const struct plan *p, const struct task *task)
{
    return task->former != nullptr && has_room(p, task, task->former) ? task->former : nullptr;
}

/* A member that has too many tasks keeps some of each subtopology. New tasks are dealt out one
 * subtopology after the other, so that each is spread. */
static void round_run(struct plan *p, enum task_role role)
{
    p->role = role;
    FOR_EACH (task, p->tasks, p->tasks_count)
        p->total += task->wanted;
    p->spare = p->total % p->workers_count;
    FOR_EACH (w, p->workers, p->workers_count)
        p->spare -= w->tasks > p->total / p->workers_count;
    FOR_EACH (task, p->mixed, p->tasks_count)
        fill(p, *task, former);
    FOR_EACH (task, p->mixed, p->tasks_count)
        fill(p, *task, best_copy);
    FOR_EACH (task, p->tasks, p->tasks_count)
        fill(p, task, idlest);
}

static void targets_clear(struct streams_group *g)
{
    MAP_FOR_EACH (entry, &g->members)
        partition_set_deinit(&((struct streams_member *)entry->value)->target);
}

void streams_assign(struct streams_group *g)
{
    if (g->members.count == 0 || g->topology->status != STREAMS_READY) {
        targets_clear(g);
        return;
    }
    struct plan p = {.topology = g->topology};
    arena_init(&p.arena, 0);
    tasks_find(&p);
    workers_find(&p, g);
    targets_clear(g);
    FOR_EACH (task, p.tasks, p.tasks_count)
        task->wanted = 1;
    round_run(&p, TASK_ACTIVE);
    int32_t standbys = (int32_t)MIN(g->standbys, p.processes_count - 1);
    FOR_EACH (task, p.tasks, p.tasks_count)
        if (p.topology->subtopologies[task->subtopology].told->state_changelog_topics_count > 0)
            task->wanted = standbys;
    round_run(&p, TASK_STANDBY);
    FOR_EACH (w, p.workers, p.workers_count)
        partition_set_sort(&w->member->target);
    arena_deinit(&p.arena);
}
