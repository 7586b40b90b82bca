/* The stored form of a deleted topic. One list of fields serves for writing and for reading. */
#include "coord/image/best_log.h"
#include "coord/image/image_deleted.h"
#include "coord/image/image_mirrors.h"
#include "coord/image/image_tier.h"
#include "proto/wire.h"

constexpr int VERSION = 0;

/* One of the two is set. Writing changes no field, because other threads read the topic. */
struct coder {
    struct wire_reader *r;
    struct wire_writer *w;
};

#define FIELD(k, type, field)                                                                      \
    ((k)->w != nullptr ? wire_put_##type((k)->w, field) : (void)((field) = wire_get_##type((k)->r)))
#define ROOM(k, items, count)                                                                      \
    ((k)->w != nullptr                                                                             \
         ? (items)                                                                                 \
         : ((items) = arena_need((k)->r->arena, (size_t)(count) * sizeof(*(items)))))
#define CODEC_FOR_EACH(k, item, items, count)                                                      \
    FIELD(k, i32, count), (void)ROOM(k, items, count);                                             \
    FOR_EACH (item, items, count)

static void code_slice(const struct coder *k, struct slice *text)
{
    if (k->w != nullptr)
        wire_put_bytes(k->w, true, true, *text);
    else
        *text = wire_get_bytes(k->r, true, true);
}

static bool code_presence(const struct coder *k, const void *part)
{
    bool present = part != nullptr;
    FIELD(k, bool, present);
    return present;
}

static void code_ids(const struct coder *k, int32_t **ids, int *count)
{
    CODEC_FOR_EACH (k, id, *ids, *count) {
        FIELD(k, i32, *id);
    }
}

static void code_tier(const struct coder *k, struct image_tier *head)
{
    FIELD(k, i64, head->version);
    FIELD(k, i64, head->life);
    FIELD(k, i64, head->start_offset);
    FIELD(k, i64, head->end_offset);
    FIELD(k, i32, head->last_epoch);
    FIELD(k, i64, head->bytes);
    FIELD(k, i64, head->objects);
    code_slice(k, &head->index);
}

static void code_partition(const struct coder *k, struct image_partition *p)
{
    FIELD(k, i32, p->leader_epoch);
    FIELD(k, i32, p->partition_epoch);
    code_ids(k, &p->replicas, &p->replicas_count);
    code_ids(k, &p->isr, &p->isr_count);
    code_ids(k, &p->elr, &p->elr_count);
    code_ids(k, &p->adding, &p->adding_count);
    code_ids(k, &p->removing, &p->removing_count);
    if (code_presence(k, p->tier))
        code_tier(k, ROOM(k, p->tier, 1));
}

static void code_mirror(const struct coder *k, struct topic_mirror *m)
{
    code_slice(k, &m->name);
    FIELD(k, uuid, m->source_id);
    FIELD(k, i8, m->state);
    code_slice(k, &m->reason);
    FIELD(k, i64, m->changed_ms);
    CODEC_FOR_EACH (k, p, m->partitions, m->partitions_count) {
        FIELD(k, i64, p->end_offset);
        FIELD(k, i32, p->end_epoch);
        FIELD(k, i32, p->own_epoch);
        FIELD(k, bool, p->cuts);
        FIELD(k, i64, p->lost_offset);
        FIELD(k, i64, p->lost_end_offset);
        code_slice(k, &p->commits);
    }
}

/* The partitions whose move is canceled come last. There are none below LEVEL_REPEATED_CANCELS, so
 * the bytes of a lower level stay as they were. */
static void code_canceled_moves(const struct coder *k, struct image_topic *t)
{
    for (int32_t i = 0; k->w != nullptr && i < t->partitions_count; i++)
        if (t->partitions[i].move_canceled)
            wire_put_i32(k->w, i);
    while (k->r != nullptr && k->r->err == 0 && wire_remaining(k->r) > 0) {
        int32_t i = wire_get_i32(k->r);
        CHECK(i >= 0 && i < t->partitions_count);
        t->partitions[i].move_canceled = true;
    }
}

static void code_all(const struct coder *k, struct image_topic *t, struct acl **acls,
                     int *acls_count)
{
    int8_t version = VERSION;
    FIELD(k, i8, version);
    CHECK(version == VERSION);
    CODEC_FOR_EACH (k, p, t->partitions, t->partitions_count) {
        code_partition(k, p);
    }
    CODEC_FOR_EACH (k, config, t->configs, t->configs_count) {
        code_slice(k, &config->name);
        code_slice(k, &config->value);
    }
    if (code_presence(k, t->mirror))
        code_mirror(k, ROOM(k, t->mirror, 1));
    CODEC_FOR_EACH (k, acl, *acls, *acls_count) {
        FIELD(k, i8, acl->operation);
        FIELD(k, i8, acl->permission);
        code_slice(k, &acl->principal);
        code_slice(k, &acl->host);
    }
    code_canceled_moves(k, t);
}

struct slice deleted_content_encode(const struct image *img, const struct image_topic *topic,
                                    struct arena *arena)
{
    struct buffer bytes = {0};
    struct wire_writer w;
    int count;
    struct acl *acls = image_acls_of_topic(img, topic->name, arena, &count);
    wire_writer_init(&w, &bytes);
    code_all(&(struct coder){.w = &w}, (struct image_topic *)topic, &acls, &count);
    struct slice value = arena_copy(arena, buffer_slice(&bytes));
    wire_writer_deinit(&w);
    buffer_deinit(&bytes);
    return value;
}

struct deleted_content *deleted_content_decode(const struct deleted_topic *row, struct arena *arena)
{
    struct deleted_content *c = arena_need(arena, sizeof(*c));
    struct wire_reader r;
    wire_reader_init(&r, row->value, arena);
    code_all(&(struct coder){.r = &r}, &c->topic, &c->acls, &c->acls_count);
    CHECK(r.err == 0); /* the state machine wrote it, and snapshots have checksums */
    c->topic.id = row->id;
    c->topic.name = row->name;
    FOR_EACH (p, c->topic.partitions, c->topic.partitions_count) {
        p->leader = p->successor = p->last_known_leader = -1;
        p->unsure = arena_need(arena, (size_t)p->replicas_count * sizeof(*p->unsure));
        FOR_EACH (id, p->replicas, p->replicas_count)
            if (partition_has_member(p, *id))
                p->unsure[p->unsure_count++] = *id;
    }
    return c;
}
