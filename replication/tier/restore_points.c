/* The keys of restore points, and the lists of their tails. */
#include "replication/tier/restore_points.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/crc32c.h"
#include "proto/wire.h"
#include "replication/tier/job_internal.h"

#define FORMAT "1"
constexpr int FIELDS = 8;
constexpr int AT_ONCE = 96; /* lists that are asked for together */

int64_t restore_points_owner(struct slice store_id)
{
    return crc32c(0, store_id.data, store_id.size) % INT32_MAX + 1;
}

int64_t restore_points_keep_own(struct restore_objects *all, int64_t owner)
{
    int64_t generation = -1;
    size_t kept = 0;
    FOR_EACH (o, all->list.items, all->list.count)
        if (o->owner == 0 || o->owner == owner)
            all->list.items[kept++] = *o;
        else
            generation = o->generation;
    all->list.count = kept;
    return generation;
}

/* The owner shares a field with the node, so that older versions can read the key. */
void restore_object_key(const char *prefix, const struct restore_object *o,
                        char key[STORE_KEY_SIZE])
{
    const int64_t fields[FIELDS] = {
        o->generation, o->index,     o->needs_index, o->written_ms, o->owner << 32 | o->node_id,
        o->bytes,      o->list_size, o->list_crc};
    int at = snprintf(key, STORE_KEY_SIZE, "%spoints/" FORMAT, prefix);
    FOR_EACH (field, fields, FIELDS)
        at += snprintf(key + at, (size_t)(STORE_KEY_SIZE - at), "-%" PRIx64, (uint64_t)*field);
    snprintf(key + at, (size_t)(STORE_KEY_SIZE - at), o->is_tail ? ".tail" : ".point");
}

static bool key_parse(const char *prefix, const char *key, struct restore_object *out)
{
    char again[STORE_KEY_SIZE];
    int64_t n[FIELDS];
    char *at = strchr(key + strlen(prefix), '-');
    FOR_EACH (field, n, FIELDS)
        if (at == nullptr || *at != '-' || (*field = strtoll(at + 1, &at, 16)) < 0)
            return false;
    *out =
        (struct restore_object){n[0], n[1],         n[2],       n[3], n[4] & UINT32_MAX, n[5], n[6],
                                n[7], at[1] == 't', n[4] >> 32, false};
    restore_object_key(prefix, out, again);
    return strcmp(key, again) == 0;
}

void restore_piece_append(struct buffer *list, const struct piece *p)
{
    const int64_t numbers[] = {p->start_offset, p->base_offset, p->end_offset, p->position,
                               p->size};
    uint8_t *at = buffer_reserve(list, PIECE_SIZE);
    memcpy(at, &p->key.topic_id, 16);
    wire_store(at + 16, (uint32_t)p->key.partition, 4);
    wire_store(at + 20, (uint32_t)p->leader_epoch, 4);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        wire_store(at + 24 + 8 * i, (uint64_t)numbers[i], 8);
    wire_store(at + 64, p->crc, 4);
    at[68] = (uint8_t)p->kind;
    list->size += PIECE_SIZE;
}

struct piece restore_piece_at(const uint8_t at[PIECE_SIZE])
{
    struct piece p = {.key.partition = (int32_t)wire_load(at + 16, 4),
                      .leader_epoch = (int32_t)wire_load(at + 20, 4),
                      .start_offset = (int64_t)wire_load(at + 24, 8),
                      .base_offset = (int64_t)wire_load(at + 32, 8),
                      .end_offset = (int64_t)wire_load(at + 40, 8),
                      .position = (int64_t)wire_load(at + 48, 8),
                      .size = (int64_t)wire_load(at + 56, 8),
                      .crc = (uint32_t)wire_load(at + 64, 4),
                      .kind = at[68]};
    memcpy(&p.key.topic_id, at, 16);
    return p;
}

bool restore_piece_covers(const struct restore_object *tail, const struct piece *piece,
                          int64_t index, int32_t leader_epoch)
{
    return tail->index >= index && piece->leader_epoch >= leader_epoch && piece->kind != PIECE_PART;
}

int64_t restore_points_floor(const struct restore_objects *all, const struct restore_object *point)
{
    int64_t floor = point->index;
    FOR_EACH (o, all->list.items, all->list.count)
        if (o->generation == point->generation && o->index >= point->index && o->is_tail)
            floor = MIN(floor, o->needs_index);
    return floor;
}

static int by_age(const void *a, const void *b)
{
    const struct restore_object *x = a, *y = b;
    int64_t order = x->generation != y->generation ? x->generation - y->generation
                    : x->index != y->index         ? x->index - y->index
                                                   : x->written_ms - y->written_ms;
    return (order > 0) - (order < 0);
}

int restore_points_list(const struct tier_hands *hands, const char *prefix,
                        struct restore_objects *out, struct tier_outcome *outcome)
{
    struct store_call call = {0};
    struct restore_object o;
    int err;
    snprintf(call.key, sizeof(call.key), "%spoints/", prefix);
    vec_clear(&out->list);
    do {
        vec_clear(&call.keys);
        err = job_call(hands, STORE_LIST, &call, outcome);
        FOR_EACH (key, call.keys.items, call.keys.count)
            if (key_parse(prefix, key->text, &o)) {
                o.is_cut = key->size - o.bytes != o.list_size;
                vec_push(&out->list, o);
            }
    } while (err == 0 && call.more.size > 0);
    store_call_deinit(&call);
    vec_sort(&out->list, by_age);
    return err;
}

int restore_points_put(const struct tier_hands *hands, const char *prefix,
                       const struct restore_object *o, const struct store_part parts[2],
                       struct tier_outcome *outcome)
{
    struct store_call call = {.parts = parts, .parts_count = o->is_tail ? 2 : 1};
    restore_object_key(prefix, o, call.key);
    return job_call(hands, STORE_PUT, &call, outcome);
}

static int show_list(const struct store_call *call, const struct restore_object *tail,
                     const struct piece_reader *reader, struct tier_outcome *outcome)
{
    const struct buffer *list = &call->bytes;
    if (call->err != 0 && call->err != -ERANGE)
        return call->err == -ENOENT ? 0 : job_store_error(call, outcome);
    if (call->err != 0 || crc32c(0, list->data, list->size) != tail->list_crc) {
        snprintf(outcome->reason, sizeof(outcome->reason), "%.230s is damaged", call->key);
        return -EBADMSG;
    }
    for (size_t at = 0; at + PIECE_SIZE <= list->size; at += PIECE_SIZE) {
        struct piece piece = restore_piece_at(list->data + at);
        reader->each(reader->arg, tail, &piece);
    }
    return 0;
}

int restore_points_read_pieces(const struct tier_hands *hands, const char *prefix,
                               const struct restore_objects *all, const struct piece_reader *reader,
                               struct tier_outcome *outcome)
{
    int err = 0;
    for (size_t next = 0; (err == 0 || err == -EBADMSG) && next < all->list.count;) {
        struct store_call calls[AT_ONCE] = {0};
        const struct restore_object *tails[AT_ONCE];
        int count = 0;
        for (; count < AT_ONCE && next < all->list.count; next++) {
            const struct restore_object *o = tails[count] = &all->list.items[next];
            if (!o->is_tail || o->generation != reader->generation || o->index < reader->index)
                continue;
            restore_object_key(prefix, o, calls[count].key);
            calls[count].ahead = count % 4 != 0; /* uses all of the store's connections */
            calls[count].position = o->bytes;
            calls[count++].size = o->list_size;
        }
        hands->call(hands->arg, STORE_GET, calls, count);
        for (int i = 0; i < count; i++) {
            int shown = show_list(&calls[i], tails[i], reader, outcome);
            err = shown != 0 && (err == 0 || err == -EBADMSG) ? shown : err;
            store_call_deinit(&calls[i]);
        }
    }
    return err;
}
