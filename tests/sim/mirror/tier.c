/* A cluster's tier: the real jobs, on a store that answers at once and deletes nothing. */
#include <errno.h>

#include "coord/image/image_tier.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_retention.h"
#include "replication/partition/partition_tier.h"
#include "tests/sim/mirror/world.h"

#define PREFIX "cluster/"

struct worker {
    struct cluster *c;
    int n;
};

/* --- The store --- */

static struct buffer *object_find(const struct cluster *c, const char *key)
{
    return map_find(&c->objects, slice_from_text(key));
}

static int put(struct cluster *c, const struct fs *fs, const struct store_call *call)
{
    struct buffer bytes = {0};
    FOR_EACH (part, call->parts, call->parts_count) {
        size_t size = (size_t)part->size;
        uint8_t *to = buffer_reserve(&bytes, size);
        if (part->bytes != NULL) {
            memcpy(to, part->bytes, size);
        } else if (fs->read(fs->arg, (struct fs_file){part->fd}, to, size, part->position) !=
                   part->size) {
            buffer_deinit(&bytes);
            return -EIO;
        }
        bytes.size += size;
    }
    struct buffer *object = object_find(c, call->key);
    if (object == NULL)
        map_put(&c->objects, slice_from_text(call->key), object = mem_zalloc(sizeof(*object)));
    buffer_deinit(object);
    *object = bytes;
    return 0;
}

static int get(const struct cluster *c, struct store_call *call)
{
    const struct buffer *object = object_find(c, call->key);
    if (object == NULL)
        return -ENOENT;
    size_t size = call->size < 0 ? object->size : (size_t)call->size;
    CHECK(call->path == NULL && (size_t)call->position + size <= object->size);
    buffer_append(&call->bytes, object->data + call->position, size);
    return 0;
}

static void hands_call(void *arg, enum store_op op, struct store_call *calls, int count)
{
    struct worker *worker = arg;
    FOR_EACH (call, calls, count)
        call->err = op == STORE_PUT   ? put(worker->c, &worker->c->nodes[worker->n].fs, call)
                    : op == STORE_GET ? get(worker->c, call)
                                      : 0;
}

static enum error_code hands_commit(void *arg, const struct tier_change *to)
{
    struct cluster *c = ((struct worker *)arg)->c;
    enum error_code err =
        SUBMIT(c, tier_commit, tier_commit, TOPIC_ID, 0, to->leader_epoch, to->version,
               to->start_offset, to->end_offset, to->last_epoch, to->bytes, to->objects, to->index);
    trace(c->w, "%c's store has %lld to %lld: %s", c->name, (long long)to->start_offset,
          (long long)to->end_offset, error_name(err));
    c->w->counters[COUNTER_heads] += err == ERR_NONE;
    return err;
}

static int64_t hands_now_ms(void *arg)
{
    return ((struct worker *)arg)->c->w->now_ms;
}

static void entries_read(const struct cluster *c, struct slice entries, int64_t from, int64_t end,
                         struct buffer *out)
{
    char key[STORE_KEY_SIZE];
    for (int i = tier_entries_find(entries, from); i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        tier_entry_key(&(struct tier_place){PREFIX, TOPIC_ID, 0}, &e, key);
        const struct buffer *object = object_find(c, key);
        CHECK(object != NULL);
        struct slice batch, rest = slice_of(object->data, e.level > 0 ? 0 : (size_t)e.bytes);
        struct batch_header h;
        if (e.level > 0)
            entries_read(c, tier_page_entries(buffer_slice(object)), from, end, out);
        while (batch_next(&rest, &batch, &h) > 0)
            if (batch_last_offset(&h) >= from && batch_last_offset(&h) < end)
                buffer_append_slice(out, batch);
    }
}

void store_read(const struct cluster *c, const struct partition *p, int64_t from, int64_t end,
                struct buffer *out)
{
    if (partition_tier_has_records(p))
        entries_read(c, tier_index_decode(p->tier.index, p->tier.start_offset).entries, from, end,
                     out);
}

void store_deinit(struct cluster *c)
{
    MAP_FOR_EACH (entry, &c->objects) {
        buffer_deinit(entry->value);
        free(entry->value);
    }
    map_deinit(&c->objects);
}

/* --- A node --- */

struct partition_tier head_of(const struct image_partition *p)
{
    const struct image_tier *t = p->tier;
    if (t == NULL)
        return (struct partition_tier){0};
    return (struct partition_tier){t->version,    t->life,       t->start_offset,
                                   t->end_offset, t->last_epoch, .index = t->index};
}

void tier_step(struct cluster *c, int n)
{
    struct node *node = &c->nodes[n];
    struct age age = {c->w->now_ms, true};
    struct tier_options options = {.prefix = PREFIX,
                                   .age = age,
                                   .object_bytes = 600,
                                   .chunk_bytes = 200,
                                   .upload_ms = 1500,
                                   .retention_check_ms = 1500,
                                   .delete_delay_ms = 500,
                                   .sweep_ms = 10000,
                                   .fanout = 3,
                                   .uploads_max = 3,
                                   .point = -1,
                                   .may_replace = true,
                                   .cleaner = {4000, 200, INT64_MAX, &node->fs, "/data/compacted"}};
    struct tier_hands hands = {&(struct worker){c, n}, hands_call, hands_commit, NULL,
                               hands_now_ms};
    struct replica r = {.partition = node->partition, .topic = SLICE("t"), .topic_id = TOPIC_ID};
    enum tier_task task = tier_next_task(&node->work, r.partition, &options, age.ms, true);
    mutex_init(&r.lock);
    if (task != TIER_NOTHING)
        (void)tier_run(task, &node->work, &r, &options, &hands);
    mutex_deinit(&r.lock);
    (void)partition_apply_retention(r.partition, age);
    log_remove_deleted(partition_log(r.partition), age.ms);
}
