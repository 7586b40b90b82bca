/* Copies the newest committed batches of many partitions into one file. */
#include "replication/tier/tail.h"

#include <errno.h>

#include "proto/base/crc32c.h"
#include "replication/mirror/partition_mirror.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/job_internal.h"

constexpr int PIECE_BYTES = 16 << 20;
constexpr int BEHIND_BYTES_MIN = 1 << 20;
constexpr int AGAIN_SHARE = 4; /* records go again if the tails that they keep are so much larger */
constexpr int BLOCK_BYTES = 256 << 10;

/* When a tail was made. */
struct since {
    int64_t index, ms, sent_bytes;
};

struct chain {
    struct piece_key key;
    int32_t leader_epoch;
    int64_t sent_end, made_end; /* of the pieces in the store; the same with the newest piece */
    bool in_tail, is_whole;
    /* Tails from `needs` on have all between the head's end and sent_end. Once the head reaches
     * next_offset, those from `next` on do. */
    struct since needs, next;
    int64_t next_offset;
};

void tails_begin(struct tails *t, const struct restore_object *object, struct fs_file file)
{
    t->object = *object;
    t->object.is_tail = true;
    t->object.needs_index = object->index;
    t->file = file;
    t->has_news = object->index != t->sent_index;
    t->has_more = false;
    buffer_clear(&t->list);
    MAP_FOR_EACH (entry, &t->chains)
        ((struct chain *)entry->value)->in_tail = false;
}

/* `stored_end` is where objects end, or where the log starts. */
static struct chain *chain_of(struct tails *t, struct partition *p, const struct piece *piece,
                              int64_t stored_end)
{
    struct since now = {t->object.index, t->object.written_ms, t->sent_bytes};
    struct chain *c = map_find(&t->chains, MAP_KEY(piece->key));
    if (c == nullptr) {
        c = mem_zalloc(sizeof(*c));
        c->key = piece->key;
        map_put(&t->chains, MAP_KEY(c->key), c);
    }
    if (c->leader_epoch != piece->leader_epoch || stored_end >= c->sent_end ||
        (now.ms - c->needs.ms > t->options->delete_delay_ms &&
         log_bytes_between(p->log, stored_end, c->sent_end) * AGAIN_SHARE <
             now.sent_bytes - c->needs.sent_bytes)) {
        c->leader_epoch = piece->leader_epoch;
        c->sent_end = c->next_offset = stored_end;
        c->next = now;
    }
    if (stored_end >= c->next_offset) {
        c->needs = c->next;
        c->next_offset = c->sent_end;
        c->next = now;
    }
    return c;
}

static int copy_range(struct tails *t, const struct file_range *range, struct piece *piece)
{
    const struct fs *fs = ((const struct segment *)range->owner)->fs;
    struct buffer block = {0};
    struct slice batch;
    struct batch_header h;
    int err = 0;
    for (int64_t at = 0, size = BLOCK_BYTES; err == 0 && at < range->size;) {
        size_t wanted = (size_t)MIN(size, range->size - at), whole = 0;
        int64_t got = fs->read(fs->arg, (struct fs_file){range->fd}, buffer_reserve(&block, wanted),
                               wanted, range->position + at);
        struct slice rest = slice_of(block.data, (size_t)MAX(got, (int64_t)0));
        while (batch_next(&rest, &batch, &h) > 0 && batch_crc_matches(batch)) {
            whole += batch.size;
            piece->end_offset = batch_next_offset(&h);
        }
        bool is_large = whole == 0 && rest.size >= BATCH_HEADER_SIZE &&
                        batch_header_decode(rest, &h) == 0 && batch_size(&h) > size &&
                        batch_size(&h) <= range->size - at;
        size = is_large ? batch_size(&h) : BLOCK_BYTES;
        err = whole > 0 ? fs_write_at(fs, t->file, block.data, whole, piece->position + piece->size)
              : is_large ? 0
                         : -EBADMSG;
        piece->crc = crc32c(piece->crc, block.data, whole);
        piece->size += (int64_t)whole;
        at += (int64_t)whole;
    }
    buffer_deinit(&block);
    return err;
}

static struct partition *led(struct replica *r, int32_t leader_epoch)
{
    struct partition *p = r->partition;
    return p != nullptr && partition_role(p) == PARTITION_LEADER && !log_is_doubted(p->log) &&
                   partition_leader_epoch(p) == leader_epoch && partition_watermark_is_known(p)
               ? p
               : nullptr;
}

/* -EBADMSG: the log cannot be read there now. */
static int copy_next(struct tails *t, const struct tier_hands *hands, struct replica *r,
                     struct piece *piece, int64_t high_watermark)
{
    struct log_read read = {0};
    int64_t left = MIN(t->bytes_max - piece->position - piece->size, (int64_t)PIECE_BYTES);
    struct log_read_limits limits = {
        .end_offset = high_watermark, .bytes_max = (int32_t)left, .at_least_one = true};
    mutex_lock(&r->lock);
    struct partition *p = led(r, piece->leader_epoch);
    enum error_code refused = p != nullptr ? log_read(p->log, piece->end_offset, &limits, &read)
                                           : ERR_NOT_LEADER_OR_FOLLOWER;
    mutex_unlock(&r->lock);
    if (refused == ERR_NONE && hands->check != nullptr)
        refused = hands->check(r, &read);
    if (refused != ERR_NONE || read.range.size == 0)
        return -EBADMSG;
    int err = copy_range(t, &read.range, piece);
    read.range.release(read.range.owner);
    return err;
}

/* Whether uploads have more to do from this offset on than one job takes. */
static bool is_behind(const struct tails *t, struct partition *p, int64_t offset)
{
    const struct log_tier_config *c = &p->config.log.tier;
    int64_t end = log_last_stable_offset(p->log, p->high_watermark);
    return offset < end && (c->lag_ms == 0 || c->lag_bytes == 0) &&
           log_bytes_between(p->log, offset, end) >
               MAX(t->options->object_bytes * TIER_UPLOADS_MAX, (int64_t)BEHIND_BYTES_MIN);
}

int tails_add(struct tails *t, const struct tier_hands *hands, struct replica *r,
              int32_t leader_epoch)
{
    struct piece piece = {
        .key = {r->topic_id, r->index}, .leader_epoch = leader_epoch, .position = t->object.bytes};
    int64_t high_watermark = 0;
    bool uploads = false, waits = false;
    struct chain *c = nullptr;
    mutex_lock(&r->lock);
    struct partition *p = led(r, leader_epoch);
    /* A mirror may still cut its newest records, but a restore point must not wait for it. */
    if (p != nullptr && (partition_is_tiered(p) || partition_is_mirrored(p))) {
        int64_t stored_end = MAX(p->tier.end_offset, log_start_offset(p->log));
        high_watermark = p->high_watermark;
        piece.start_offset = partition_start_offset(p);
        uploads = partition_is_tiered(p) && !p->config.log.tier.copy_disabled &&
                  !partition_is_mirrored(p);
        c = chain_of(t, p, &piece, uploads ? stored_end : high_watermark);
        waits = is_behind(t, p, c->sent_end);
    }
    mutex_unlock(&r->lock);
    if (c == nullptr)
        return 0;
    piece.base_offset = piece.end_offset = c->sent_end;
    int err = 0;
    while (err == 0 && !waits && piece.end_offset < high_watermark && piece.size < PIECE_BYTES &&
           piece.position + piece.size < t->bytes_max)
        err = copy_next(t, hands, r, &piece, high_watermark);
    piece.kind = !uploads                            ? PIECE_LEFT_OUT
                 : piece.end_offset < high_watermark ? PIECE_PART
                                                     : PIECE_WHOLE;
    restore_piece_append(&t->list, &piece);
    t->object.bytes += piece.size;
    t->object.needs_index = MIN(t->object.needs_index, c->needs.index);
    t->has_news = t->has_news || piece.size > 0 || (!c->is_whole && piece.kind != PIECE_PART);
    t->has_more = t->has_more || (piece.kind == PIECE_PART && err == 0 && !waits);
    c->made_end = piece.end_offset;
    c->in_tail = true;
    c->leader_epoch = uploads ? leader_epoch : -1; /* the next piece cannot build on this one */
    c->is_whole = piece.kind != PIECE_PART;
    return err == -EBADMSG ? 0 : err;
}

int tails_send(struct tails *t, const struct tier_hands *hands, const char *prefix,
               struct tier_outcome *outcome)
{
    VEC(struct piece_key) gone = {0};
    const struct store_part parts[2] = {{.fd = t->file.fd, .size = t->object.bytes},
                                        {.bytes = t->list.data, .size = (int64_t)t->list.size}};
    t->object.list_size = parts[1].size;
    t->object.list_crc = crc32c(0, t->list.data, t->list.size);
    t->has_news = t->has_news && t->list.size > 0;
    int err = t->has_news ? restore_points_put(hands, prefix, &t->object, parts, outcome) : 0;
    t->sent_index = err == 0 ? t->object.index : -1;
    t->sent_bytes += t->has_news ? t->object.bytes + t->object.list_size : 0;
    while (t->needed.count > 0 && t->needed.items[0].index < t->object.needs_index)
        vec_remove(&t->needed, 0);
    if (err == 0 && t->object.bytes > 0)
        vec_push(&t->needed, t->object);
    MAP_FOR_EACH (entry, &t->chains) {
        struct chain *c = entry->value;
        if (!c->in_tail)
            vec_push(&gone, c->key);
        else if (err == 0)
            c->sent_end = c->made_end;
    }
    FOR_EACH (key, gone.items, gone.count)
        free(map_remove(&t->chains, MAP_KEY(*key)));
    vec_deinit(&gone);
    return err;
}

bool tails_are_listed(const struct tails *t, const struct restore_objects *all)
{
    struct map listed = {0};
    bool are = true;
    FOR_EACH (o, all->list.items, all->list.count) {
        int64_t key[] = {o->node_id, o->written_ms, o->list_crc};
        if (!o->is_cut)
            map_put(&listed, MAP_KEY(key), o);
    }
    FOR_EACH (o, t->needed.items, t->needed.count) {
        int64_t key[] = {o->node_id, o->written_ms, o->list_crc};
        are = are && map_find(&listed, MAP_KEY(key)) != nullptr;
    }
    map_deinit(&listed);
    return are;
}

void tails_deinit(struct tails *t)
{
    MAP_FOR_EACH (entry, &t->chains)
        free(entry->value);
    map_deinit(&t->chains);
    buffer_deinit(&t->list);
    vec_deinit(&t->needed);
    *t = (struct tails){0};
}
