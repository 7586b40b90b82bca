/* A store in memory. Its calls are late, fail, or fail and take effect all the same. */
#include <errno.h>
#include <stdio.h>

#include "tests/sim/partition/world.h"

constexpr int LIST_KEYS = 7;
#define COMMIT STORE_OPS

struct event {
    struct node *node;
    int op; /* an enum store_op, or COMMIT */
    int64_t effect_ms, answer_ms;
    bool has_effect, fails;
    struct store_call *call; /* this or the next; both NULL: it was answered */
    enum error_code *result;
    /* What the effect needs, which may come after the answer. */
    struct stored object;
    struct store_call garbage;
    struct tier_commit commit;
    enum error_code code;
};

static size_t position_of(const struct cluster *c, const char *key)
{
    size_t low = 0, high = c->objects.count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (strcmp(c->objects.items[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct stored *store_find(const struct cluster *c, const char *key)
{
    size_t i = position_of(c, key);
    return i < c->objects.count && strcmp(c->objects.items[i].key, key) == 0 ? &c->objects.items[i]
                                                                             : nullptr;
}

/* --- Beginning --- */

static struct event *event_add(struct node *node, int op)
{
    struct world *w = node->w;
    struct cluster *c = node->c;
    struct event *e = mem_zalloc(sizeof(*e));
    bool faulty = !w->healing, down = faulty && op != COMMIT && w->now_ms < c->outage_until_ms;
    int store_ms = w->quiet ? 1 : w->plan.store_ms;
    e->node = node;
    e->op = op;
    e->effect_ms = w->now_ms + draw(w, faulty && draw(w, 30) == 0 ? 3000 : store_ms);
    e->answer_ms = e->effect_ms + draw(w, store_ms);
    e->fails = down || (faulty && draw(w, 25) == 0);
    e->has_effect = !e->fails || draw(w, 2) == 0;
    if (e->fails)
        e->effect_ms += draw(w, 3000);
    vec_push(&c->events, e);
    return e;
}

static void put(void *arg, struct store_call *call)
{
    struct node *node = arg;
    struct event *e = event_add(node, STORE_PUT);
    e->call = call;
    memcpy(e->object.key, call->key, sizeof(call->key));
    FOR_EACH (part, call->parts, call->parts_count) {
        size_t size = (size_t)part->size;
        uint8_t *to = buffer_reserve(&e->object.bytes, size);
        if (part->bytes != nullptr)
            memcpy(to, part->bytes, size);
        else if (node->fs.read(node->fs.arg, (struct fs_file){part->fd}, to, size,
                               part->position) != part->size)
            e->has_effect = !(e->fails = true);
        e->object.bytes.size += size;
    }
}

static void get(void *arg, struct store_call *call)
{
    event_add(arg, STORE_GET)->call = call;
}

static void list(void *arg, struct store_call *call)
{
    event_add(arg, STORE_LIST)->call = call;
}

static void delete_keys(void *arg, struct store_call *call)
{
    struct event *e = event_add(arg, STORE_DELETE);
    e->call = call;
    FOR_EACH (key, call->keys.items, call->keys.count)
        vec_push(&e->garbage.keys, *key);
}

struct store store_of(struct node *node)
{
    return (struct store){node, put, get, list, delete_keys};
}

void store_commit(struct node *node, const struct tier_change *c, enum error_code *result)
{
    struct event *e = event_add(node, COMMIT);
    e->result = result;
    buffer_append_slice(&e->object.bytes, c->index);
    e->commit = (struct tier_commit){
        c->topic_id,   c->partition,  c->leader_epoch, c->version, c->start_offset,
        c->end_offset, c->last_epoch, c->bytes,        c->objects, buffer_slice(&e->object.bytes)};
}

/* --- Effects --- */

static void check_unneeded(struct cluster *c, const struct stored *object)
{
    struct world *w = c->w;
    struct tier_entry e;
    if (!w->plan.compacts || object->named_ms == 0)
        return;
    if (w->now_ms - object->named_ms < DELETE_DELAY_MS)
        fail(w, "%s is deleted while readers may need it", object->key);
    CHECK(tier_key_parse(&(struct tier_place){PREFIX, TOPIC_ID, 0}, object->key, &e));
    if (w->plan.point_ms > 0 && e.end_offset > head_of(c).start_offset &&
        w->now_ms / w->plan.point_ms - object->named_ms / w->plan.point_ms < 2)
        fail(w, "%s is deleted while the newest restore point may name it", object->key);
}

static void take_effect(struct cluster *c, struct event *e)
{
    struct world *w = c->w;
    e->has_effect = false;
    if (e->op == COMMIT)
        e->code = tier_commit(c, &e->commit);
    if (e->op == STORE_PUT) {
        const struct stored *there = store_find(c, e->object.key);
        COUNT(w, late_puts, e->call == nullptr);
        COUNT(w, pages, strstr(e->object.key, ".page") != nullptr);
        trace(w, "%s has put %s", e->node->name, strrchr(e->object.key, '/'));
        if (there != nullptr &&
            !slice_equal(buffer_slice(&there->bytes), buffer_slice(&e->object.bytes)))
            fail(w, "the key %s is used for other bytes", e->object.key);
        if (there == nullptr) {
            vec_insert(&c->objects, position_of(c, e->object.key), e->object);
            e->object.bytes = (struct buffer){0};
        }
    }
    FOR_EACH (key, e->garbage.keys.items, e->garbage.keys.count) {
        size_t i = position_of(c, key->text);
        if (store_find(c, key->text) == nullptr)
            continue;
        trace(w, "%s has deleted %s", e->node->name, strrchr(key->text, '/'));
        check_unneeded(c, &c->objects.items[i]);
        buffer_deinit(&c->objects.items[i].bytes);
        vec_remove(&c->objects, i);
        COUNT(w, deleted, 1);
    }
    if (e->op == STORE_DELETE)
        tier_walk(c, 0, INT64_MAX, nullptr);
}

static int answer_get(struct cluster *c, struct node *node, struct store_call *call)
{
    struct world *w = c->w;
    const struct stored *object = store_find(c, call->key);
    const struct fs *fs = &node->cache_fs;
    struct fs_file file;
    if (object == nullptr)
        return -ENOENT;
    buffer_append(&call->bytes, object->bytes.data + call->position, (size_t)call->size);
    if (!w->healing && draw(w, 20) == 0)
        call->bytes.data[draw(w, (int)call->size)] ^= (uint8_t)(1 << draw(w, 8));
    if (call->path == nullptr)
        return 0;
    CHECK(fs->open(fs->arg, call->path, FS_CREATE, &file) == 0);
    CHECK(fs_write_at(fs, file, call->bytes.data, call->bytes.size, 0) == 0);
    fs->close(fs->arg, file);
    return 0;
}

static void answer_list(const struct cluster *c, struct store_call *call)
{
    /* Each step of a round of compaction leaves garbage. */
    size_t most = c->w->plan.compacts ? 5 * LIST_KEYS : LIST_KEYS;
    for (size_t i = position_of(c, call->key); i < c->objects.count; i++) {
        const struct stored *object = &c->objects.items[i];
        struct store_key key = {.size = (int64_t)object->bytes.size};
        if (strncmp(object->key, call->key, strlen(call->key)) != 0 ||
            slice_compare(slice_from_text(object->key), buffer_slice(&call->more)) <= 0)
            continue;
        memcpy(key.text, object->key, sizeof(key.text));
        vec_push(&call->keys, key);
        if (call->keys.count == most)
            break;
    }
    buffer_clear(&call->more);
    if (call->keys.count == most)
        buffer_append_slice(&call->more, slice_from_text(call->keys.items[most - 1].text));
}

static void answer(struct cluster *c, struct event *e, int err)
{
    struct store_call *call = e->call;
    e->call = nullptr;
    if (e->result != nullptr) {
        *e->result = err != 0 ? ERR_REQUEST_TIMED_OUT : e->code;
        e->node->job.awaited--;
        e->result = nullptr;
    }
    if (call == nullptr)
        return;
    if (err == 0 && e->op == STORE_GET)
        err = answer_get(c, e->node, call);
    if (err == 0 && e->op == STORE_LIST)
        answer_list(c, call);
    call->err = err;
    snprintf(call->reason, sizeof(call->reason), "%s", strerror(-err));
    call->done(call);
}

static void event_free(struct event *e)
{
    buffer_deinit(&e->object.bytes);
    store_call_deinit(&e->garbage);
    free(e);
}

void store_step(struct cluster *c)
{
    for (size_t i = 0; i < c->events.count;) {
        struct event *e = c->events.items[i];
        if (e->has_effect && c->w->now_ms >= e->effect_ms)
            take_effect(c, e);
        if (c->w->now_ms >= e->answer_ms)
            answer(c, e, e->fails ? -ETIMEDOUT : 0);
        if (e->has_effect || e->call != nullptr || e->result != nullptr) {
            i++;
            continue;
        }
        vec_remove(&c->events, i);
        event_free(e);
    }
}

void store_cancel(struct node *node)
{
    struct cluster *c = node->c;
    for (size_t i = 0; i < c->events.count; i++)
        if (c->events.items[i]->node == node)
            answer(c, c->events.items[i], -ECANCELED);
}

void store_deinit(struct cluster *c)
{
    FOR_EACH (e, c->events.items, c->events.count)
        event_free(*e);
    FOR_EACH (object, c->objects.items, c->objects.count)
        buffer_deinit(&object->bytes);
    vec_deinit(&c->events);
    vec_deinit(&c->objects);
}
