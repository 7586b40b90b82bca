/* The tier: its real jobs on each node, and what the head and the store must have. */
#include <errno.h>

#include "coord/image/level.h"
#include "replication/partition/partition_retention.h"
#include "tests/sim/partition/world.h"

constexpr int STACK_BYTES = 256 << 10;

void tier_plan(struct world *w)
{
    struct plan *plan = &w->plan;
    struct log_config *c = &plan->config.log;
    int kind = draw(w, 4), without = plan->mirrors ? draw(w, 5) : 1;
    plan->stores[0] = without != 0;
    plan->stores[1] = without != 1;
    plan->level = !plan->mirrors && draw(w, 3) == 0 ? LEVEL_FLOOR : LEVEL_NOW;
    plan->switches = kind == 0;
    plan->store_ms = 20 << draw(w, 4);
    if (plan->compacts || plan->mirrors) /* so that they get on between the faults */
        plan->store_ms = 21 + plan->store_ms / 8;
    if (plan->compacts) {
        plan->late_ms = kind == 1 ? 8000 + draw(w, 8000) : 0;
        plan->fault_ms *= kind == 1 ? 1 : 2;
        plan->point_ms = kind == 2 && draw(w, 2) == 0 ? 3000 : 0;
        plan->wrong_node = draw(w, 3) == 0 ? 0 : -1;
    }
    c->retention_ms = kind != 1 && draw(w, 4) == 0 ? 4000 + draw(w, 8000) : -1;
    c->retention_bytes = !plan->compacts && draw(w, 4) == 0 ? 3000 + draw(w, 10000) : -1;
    c->delete_enabled = !plan->compacts || c->retention_ms >= 0;
    c->tier.local_ms = draw(w, 2) == 0 ? 500 : 4000;
    c->tier.local_bytes = draw(w, 2) == 0 ? 0 : 3000;
}

/* --- The head and the store --- */

static size_t walk(struct cluster *c, struct slice entries, int64_t from, int64_t end,
                   struct buffer *out)
{
    char key[STORE_KEY_SIZE];
    size_t count = 0;
    for (int i = tier_entries_find(entries, from); i < tier_entries_count(entries); i++, count++) {
        struct tier_entry e = tier_entry_at(entries, i);
        tier_entry_key(&(struct tier_place){PREFIX, TOPIC_ID, 0}, &e, key);
        struct stored *object = store_find(c, key);
        if (object == nullptr) {
            fail(c->w, "%c's head names %s, which the store lacks", c->name, key);
            break;
        }
        object->named_ms = c->w->now_ms;
        if (e.level > 0)
            count += walk(c, tier_page_entries(buffer_slice(&object->bytes)), from, end, out);
        if (e.level > 0 || out == nullptr)
            continue;
        struct slice batch, rest = slice_of(object->bytes.data, (size_t)e.bytes);
        struct batch_header h;
        int64_t next = -1;
        while (batch_next(&rest, &batch, &h) > 0)
            if ((next = batch_next_offset(&h)) > from && next <= end)
                buffer_append_slice(out, batch);
        if (next != e.end_offset)
            fail(c->w, "%s ends at %lld", key, (long long)next);
    }
    return count;
}

size_t tier_walk(struct cluster *c, int64_t from, int64_t end, struct buffer *out)
{
    struct partition_tier head = head_of(c);
    from = MAX(from, head.start_offset);
    return from < end && head.start_offset < head.end_offset
               ? walk(c, tier_index_decode(head.index, head.start_offset).entries, from, end, out)
               : 0;
}

void tier_check_objects(struct cluster *c, enum copy copy)
{
    struct partition_tier head = head_of(c);
    struct buffer bytes = {0};
    if (head.start_offset >= head.end_offset)
        return;
    if (head.end_offset > history_end(c)) {
        fail(c->w, "%c's store has records that are not committed", c->name);
        return;
    }
    tier_walk(c, 0, INT64_MAX, &bytes);
    check_copy(c, "the store", buffer_slice(&bytes), head.start_offset, head.end_offset, copy);
    buffer_deinit(&bytes);
}

static bool is_on(const struct cluster *c)
{
    return image_topic_is_tiered(c->img, topic_of(c));
}

enum error_code tier_commit(struct cluster *c, const struct tier_commit *commit)
{
    struct world *w = c->w;
    int32_t epoch = state_of(c)->leader_epoch;
    if (w->plan.compacts)
        tier_walk(c, 0, INT64_MAX, nullptr); /* notes what was named until now */
    command_encode_tier_commit(&c->command, commit);
    enum error_code err = submit(c, nullptr);
    trace(w, "%c's commit in epoch %d on version %lld: %lld to %lld, %s", c->name,
          commit->leader_epoch, (long long)commit->version, (long long)commit->start_offset,
          (long long)commit->end_offset, error_name(err));
    COUNT(w, fenced, err == ERR_FENCED_LEADER_EPOCH);
    if (err != ERR_NONE)
        return err;
    if (commit->leader_epoch < epoch)
        fail(w, "a replaced leader has changed the head");
    w->deleted_offset = MAX(w->deleted_offset, head_of(c).start_offset);
    COUNT(w, commits, 1);
    COUNT(w, first_copies_anew, commit->end_offset < 0 && is_on(c));
    FOR_EACH (node, c->nodes, commit->end_offset < 0 && !is_on(c) ? NODES : 0)
        if (in_isr(node) && node->p != nullptr &&
            log_start_offset(node->p->log) > head_of(c).start_offset)
            fail(w, "the store is given up, and %s lacks some of its records", node->name);
    if (w->plan.compacts)
        tier_check_objects(c, COPY_STORE);
    else
        tier_walk(c, 0, INT64_MAX, nullptr);
    return err;
}

void tier_toggle(struct cluster *c)
{
    struct command_config_op op = {TIER_ENABLE, CONFIG_SET,
                                   is_on(c) ? SLICE("false") : SLICE("true")};
    trace(c->w, "%c's tier is switched %s", c->name, is_on(c) ? "off" : "on");
    CHECK(SUBMIT(c, alter_configs, alter_configs, SLICE("t"), false, &op, 1) == ERR_NONE);
    COUNT(c->w, switches, 1);
}

void tier_operate(struct cluster *c)
{
    struct world *w = c->w;
    if (!is_on(c) && (w->plan.switches ? w->healing : w->now_ms >= START_MS + w->plan.late_ms))
        tier_toggle(c);
    store_step(c);
}

const char *tier_unfinished(struct cluster *c)
{
    struct partition_tier head = head_of(c);
    struct log *log = leader_of(c)->p->log;
    size_t saved = 0;
    if (MAX(head.end_offset, log_start_offset(log)) < log_end_offset(log))
        return "records were not uploaded";
    if (c->w->plan.compacts && head.start_offset < head.end_offset &&
        tier_compaction_decode(&head.index).cleaned_offset < head.end_offset)
        return "records were not compacted";
    FOR_EACH (object, c->objects.items, c->objects.count)
        saved += strstr(object->key, ".head") != nullptr;
    return c->events.count > 0 || saved > 1 ||
                   tier_walk(c, 0, INT64_MAX, nullptr) + saved != c->objects.count
               ? "the store has garbage"
               : nullptr;
}

static void check_retention(struct node *node, const struct tier_change *change)
{
    int64_t start_offset = change->start_offset;
    const struct partition *p = node->p;
    const struct cluster *c = node->c;
    const struct log_config *config = &c->w->plan.config.log;
    if (start_offset <= MAX(partition_start_offset(p), c->w->deleted_offset) ||
        change->leader_epoch != c->epoch) /* the commit is refused */
        return;
    COUNT(c->w, expired, 1);
    int64_t bytes = log_bytes_between(p->log, history_end(c), log_end_offset(p->log));
    for (int64_t at = start_offset; at < history_end(c); at++)
        if (c->history.items[at].header.base_offset == at)
            bytes += batch_size(&c->history.items[at].header);
    int64_t age_ms = c->w->now_ms - c->history.items[start_offset - 1].timestamp;
    age_ms += config->compact_enabled ? 2 : 0; /* the last records of its batch may be gone */
    if (partition_tier_is_leaving(p) &&
        (age_ms > config->tier.local_ms || bytes >= config->tier.local_bytes ||
         start_offset <= partition_tier_compaction(p).cleaned_offset))
        return;
    if ((config->retention_ms < 0 || age_ms <= config->retention_ms) &&
        (config->retention_bytes < 0 || bytes < config->retention_bytes))
        fail(c->w, "retention raises the start to %lld too early", (long long)start_offset);
}

/* --- Jobs --- */

static void job_pause(struct node *node)
{
    CHECK(swapcontext(&node->job.own, &node->job.caller) == 0);
}

static void job_resume(struct node *node)
{
    CHECK(swapcontext(&node->job.caller, &node->job.own) == 0);
}

static void call_done(struct store_call *call)
{
    ((struct node *)call->arg)->job.awaited--;
}

static void hands_call(void *arg, enum store_op op, struct store_call *calls, int count)
{
    struct node *node = arg;
    const struct store *s = &node->store;
    void (*const begin[STORE_OPS])(void *, struct store_call *) = {s->put, s->get, s->list,
                                                                   s->delete};
    FOR_EACH (call, calls, count) {
        call->done = call_done;
        call->arg = node;
        call->err = -ECANCELED;
        node->job.awaited += !node->dying;
        if (!node->dying)
            begin[op](node, call);
    }
    job_pause(node);
}

static enum error_code hands_commit(void *arg, const struct tier_change *change)
{
    struct node *node = arg;
    enum error_code result = ERR_REQUEST_TIMED_OUT;
    if (node->dying)
        return result;
    if (node->job.task == TIER_RETENTION)
        check_retention(node, change);
    node->job.awaited++;
    store_commit(node, change, &result);
    job_pause(node);
    return result;
}

static int64_t now_ms(void *arg)
{
    return ((struct node *)arg)->w->now_ms;
}

static struct node *beginning; /* makecontext() passes no pointer */

static void job_main(void)
{
    struct node *node = beginning;
    struct runner *job = &node->job;
    struct tier_hands hands = {node, hands_call, hands_commit, nullptr, now_ms};
    struct replica r = {.partition = node->p, .topic = SLICE("t"), .topic_id = TOPIC_ID};
    mutex_init(&r.lock);
    struct tier_outcome outcome = tier_run(job->task, &job->work, &r, &job->options, &hands);
    mutex_deinit(&r.lock);
    if (outcome.err != 0)
        trace(node->w, "job %d of %s: %s", job->task, node->name, outcome.reason);
    job->task = TIER_NOTHING;
}

static void job_begin(struct node *node)
{
    struct world *w = node->w;
    struct runner *job = &node->job;
    job->options.age = node->id == w->plan.wrong_node && !w->healing
                           ? (struct age){w->now_ms + 3600000, false}
                           : (struct age){w->now_ms, true};
    job->options.point = w->plan.point_ms > 0 ? w->now_ms / w->plan.point_ms : -1;
    job->options.cleaner.map_bytes_max = w->now_ms < START_MS + 40000 ? w->plan.map_bytes : 4000;
    job->task = tier_next_task(&job->work, node->p, &job->options, w->now_ms, true);
    if (job->task == TIER_NOTHING)
        return;
    CHECK(getcontext(&job->own) == 0);
    job->own.uc_stack = (stack_t){.ss_sp = job->stack, .ss_size = STACK_BYTES};
    job->own.uc_link = &job->caller;
    makecontext(&job->own, job_main, 0);
    beginning = node;
}

void tier_step(struct node *node)
{
    struct world *w = node->w;
    if (node->job.task == TIER_NOTHING)
        job_begin(node);
    if (node->job.task != TIER_NOTHING && node->job.awaited == 0)
        job_resume(node);
    if (draw(w, 10) == 0) {
        (void)partition_apply_retention(node->p, (struct age){w->now_ms, true});
        log_remove_deleted(node->p->log, w->now_ms);
        tier_cache_tend(node->reader.cache);
    }
    /* In each step, because a deletion that a crash has interrupted shows only after the start. */
    if (!partition_is_tiered(node->p) && w->plan.config.log.delete_enabled && w->plan.switches)
        w->deleted_offset = MAX(w->deleted_offset, log_start_offset(node->p->log));
}

static void loaded(void *arg, struct uuid topic_id, int32_t partition)
{
    (void)arg, (void)topic_id, (void)partition; /* consumers poll */
}

void tier_start(struct node *node)
{
    const struct plan *plan = &node->w->plan;
    struct tier_cache_parts cache = {&node->store, &node->cache_fs, "/cache", 3000,
                                     node,         now_ms,          loaded};
    node->dying = false;
    node->job = (struct runner){.stack = node->c->has_store ? mem_alloc(STACK_BYTES) : nullptr};
    node->job.options =
        (struct tier_options){.prefix = PREFIX,
                              .object_bytes = 600,
                              .chunk_bytes = 200,
                              .upload_ms = 1500,
                              .retention_check_ms = 1500,
                              .delete_delay_ms = DELETE_DELAY_MS,
                              .sweep_ms = plan->compacts ? 10000 : 4000,
                              .fanout = 3,
                              .uploads_max = plan->late_ms > 0 ? 1 : 3,
                              .cleaner = {0, 200, INT64_MAX, &node->fs, "/data/compacted"}};
    node->cache_disk = disk_new();
    node->cache_fs = disk_fs(node->cache_disk);
    node->store = store_of(node);
    node->reader = (struct tier_reader){tier_cache_new(&cache), PREFIX};
}

void tier_stop(struct node *node)
{
    node->dying = true;
    store_cancel(node);
    while (node->job.task != TIER_NOTHING)
        job_resume(node);
    tier_work_deinit(&node->job.work);
    free(node->job.stack);
    tier_cache_free(node->reader.cache);
    disk_free(node->cache_disk);
}
