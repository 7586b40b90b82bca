/* The thread that writes tails and restore points. */
#include "broker/features/tier/restore_points.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/features/tier/store/seal.h"
#include "broker/features/tier/tiers_internal.h"
#include "coord/database/point_file.h"
#include "coord/image/image_tier.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/tier/marks.h"
#include "replication/tier/tail.h"

constexpr int TAILS_PER_POINT = 6;
constexpr int TAIL_BYTES = 256 << 20;
constexpr int PATIENCE_MS =
    5000; /* metadata waits this much longer than an interval for its tails */
constexpr int TELL_MS = 60000;

struct restore_points {
    struct tiers *t;
    pthread_t thread;
    struct rest rest;
    int64_t interval_ms;
    char path[FS_PATH_MAX], scratch[FS_PATH_MAX]; /* the metadata's copy; a file for one upload */
    /* The rest belongs to the thread. */
    struct tails tails;
    int64_t owner;
    int64_t credit_bytes, credit_ms; /* what tails may still take of the limit for uploads */
    int64_t checked_ms;              /* when it last looked for its tails */
    struct tier_options options;
    struct tier_outcome outcome;
    bool has_asked;   /* the store, in this round */
    bool is_replaced; /* by a later generation */
    int64_t told_ms;
    bool is_waiting; /* `file` waits for its tails */
    struct point_file file;
    struct restore_object object;
    struct map uncovered; /* struct piece_key -> struct point_log */
    int64_t taken_ms;     /* monotonic */
    int64_t first_ms;     /* when this process uploaded its first point; 0: never */
};

static int fail(struct restore_points *p, int err, const char *what)
{
    snprintf(p->outcome.reason, sizeof(p->outcome.reason), "%.200s: %s", what, strerror(-err));
    return err;
}

/* The file has no name, so a crash leaves nothing behind. It is too large for the quorum's disk. */
static int scratch_open(struct restore_points *p, struct fs_file *out)
{
    snprintf(p->scratch, sizeof(p->scratch), "%s/restore-point.upload", tiers_log_dir(p->t));
    unlink(p->scratch);
    int err = fs_real.open(nullptr, p->scratch, FS_CREATE_NEW, out);
    unlink(p->scratch);
    return err != 0 ? fail(p, err, p->scratch) : 0;
}

static struct restore_object object_at(const struct restore_points *p, int64_t index)
{
    return (struct restore_object){.generation = p->options.generation,
                                   .index = index,
                                   .written_ms = clock_wall_ms(),
                                   .node_id = p->t->parts.self->id,
                                   .owner = p->owner};
}

static int list_own(struct restore_points *p, struct restore_objects *all)
{
    p->has_asked = true;
    int err = restore_points_list(&p->t->hands, p->options.prefix, all, &p->outcome);
    bool has_twin = restore_points_keep_own(all, p->owner) == p->options.generation;
    mutex_lock(&p->t->lock);
    if (err == 0)
        ownership_note(p->t, RIVAL_TWIN, has_twin);
    mutex_unlock(&p->t->lock);
    return err;
}

/* --- Tails --- */

static int tail_add_topic(struct restore_points *p, const struct image_topic *topic)
{
    struct tiers *t = p->t;
    int err = 0;
    for (int32_t i = 0; err == 0 && i < topic->partitions_count; i++) {
        const struct image_partition *part = &topic->partitions[i];
        struct replica *r = part->leader == t->parts.self->id
                                ? replicas_find(t->parts.replicas, topic->id, i)
                                : nullptr;
        if (r == nullptr)
            continue;
        err = tails_add(&p->tails, &t->hands, r, part->leader_epoch);
        replica_unref(r);
    }
    return err != 0 ? fail(p, err, p->scratch) : 0;
}

/* After the loss of a tail, the next one has all records again that no object has. */
static int tails_check(struct restore_points *p)
{
    struct restore_objects all = {0};
    if (clock_monotonic_ms() - p->checked_ms < p->interval_ms)
        return 0;
    p->checked_ms = clock_monotonic_ms();
    int err = list_own(p, &all);
    if (err == 0 && !tails_are_listed(&p->tails, &all)) {
        LOG_WARN("the store has lost records of restore points", "next=\"they are sent again\"");
        tails_deinit(&p->tails);
    }
    vec_deinit(&all.list);
    return err;
}

/* Tails get at most half of the limit for uploads, so that objects go on. */
static int64_t tail_allowance(struct restore_points *p)
{
    int64_t now_ms = clock_monotonic_ms();
    mutex_lock(&p->t->lock);
    double per_ms = (double)p->t->bytes_per_second / 2000;
    mutex_unlock(&p->t->lock);
    double most = MIN(per_ms * (double)p->interval_ms / 2, (double)TAIL_BYTES);
    double credit = (double)p->credit_bytes + per_ms * (double)(now_ms - p->credit_ms);
    p->credit_ms = now_ms;
    return p->credit_bytes = (int64_t)MIN(credit, most);
}

static int tail_write(struct restore_points *p, const struct image *img)
{
    struct quorum_status status;
    struct fs_file file;
    int err = tails_check(p);
    if (err != 0 || (err = scratch_open(p, &file)) != 0)
        return err;
    quorum_status(p->t->parts.quorum, &status);
    struct restore_object object = object_at(p, MAX(status.applied_index, img->index));
    p->tails.options = &p->options;
    p->tails.bytes_max = tail_allowance(p);
    tails_begin(&p->tails, &object, file);
    FOR_EACH (topic, img->topics, img->topics_count)
        if (err == 0 && image_topic_is_tiered(img, *topic))
            err = tail_add_topic(p, *topic);
    if (err == 0)
        err = tails_send(&p->tails, &p->t->hands, p->options.prefix, &p->outcome);
    p->has_asked = p->has_asked || p->tails.has_news;
    p->credit_bytes -= p->tails.object.bytes;
    fs_real.close(nullptr, file);
    return err;
}

/* --- The metadata --- */

static void metadata_drop(struct restore_points *p)
{
    p->is_waiting = false;
    map_deinit(&p->uncovered);
    p->uncovered = (struct map){0};
    point_file_deinit(&p->file);
    unlink(p->path);
}

static int metadata_take(struct restore_points *p)
{
    char dir[FS_PATH_MAX];
    fs_folder_of(p->path, dir);
    p->taken_ms = clock_monotonic_ms();
    p->object = object_at(p, 0);
    int err = quorum_backup(dir, p->path);
    if (err != 0)
        return fail(p, err, "the metadata cannot be copied");
    p->is_waiting = true;
    err = point_file_read(p->path, false, &p->file);
    snprintf(p->outcome.reason, sizeof(p->outcome.reason), "%s", p->file.reason);
    p->object.index = p->file.applied_index;
    FOR_EACH (log, p->file.logs.items, p->file.logs.count) {
        struct piece_key key = {log->topic_id, log->partition};
        if (log->tiered)
            map_put(&p->uncovered, MAP_KEY(key), log);
    }
    if (err != 0)
        metadata_drop(p);
    return err;
}

static void piece_seen(void *arg, const struct restore_object *tail, const struct piece *piece)
{
    struct restore_points *p = arg;
    const struct point_log *log = map_find(&p->uncovered, MAP_KEY(piece->key));
    if (log != nullptr && restore_piece_covers(tail, piece, p->object.index, log->leader_epoch))
        map_remove(&p->uncovered, MAP_KEY(piece->key));
}

static int metadata_put(struct restore_points *p)
{
    struct fs_file plain, sealed;
    int err = fs_real.open(nullptr, p->path, FS_READ, &plain);
    if (err != 0)
        return fail(p, err, p->path);
    if ((err = scratch_open(p, &sealed)) == 0) {
        int64_t size = p->object.bytes =
            seal_close(config_text(p->t->parts.config, CONFIG_TIER_RESTORE_KEY), plain, sealed);
        const struct store_part parts[2] = {{.fd = sealed.fd, .size = size}};
        err = size < 0 ? fail(p, (int)size, p->scratch)
                       : restore_points_put(&p->t->hands, p->options.prefix, &p->object, parts,
                                            &p->outcome);
        fs_real.close(nullptr, sealed);
    }
    fs_real.close(nullptr, plain);
    return err;
}

/* As many points stay as remote.storage.delete.delay.ms has intervals, and one more. So a mistake
 * can be undone while its objects are there, and no clock is asked. Those of earlier generations
 * stay for that time, for another try. `all` has the new point. */
static int delete_outdated(struct restore_points *p, const struct restore_objects *all)
{
    int64_t generation = p->object.generation;
    int64_t wanted = p->options.delete_delay_ms / p->interval_ms + 2;
    const struct restore_object *kept = &p->object;
    p->first_ms = p->first_ms != 0 ? p->first_ms : clock_monotonic_ms();
    bool earlier_go = clock_monotonic_ms() - p->first_ms > p->options.delete_delay_ms;
    for (size_t i = all->list.count; i-- > 0;) {
        const struct restore_object *o = &all->list.items[i];
        if (!o->is_tail && o->generation == generation && o->index <= kept->index && wanted-- > 0)
            kept = o;
    }
    int64_t floor = restore_points_floor(all, kept);
    struct store_call call = {0};
    int err = 0;
    for (size_t i = 0; err == 0 && i < all->list.count; i++) {
        const struct restore_object *o = &all->list.items[i];
        struct store_key key = {0};
        restore_object_key(p->options.prefix, o, key.text);
        if (o->generation == generation ? o->index < (o->is_tail ? floor : kept->index)
                                        : o->generation < generation && earlier_go)
            vec_push(&call.keys, key);
        if (call.keys.count == STORE_LIST_MAX || i + 1 == all->list.count) {
            err = tier_delete(&p->t->hands, &p->options, &call, &p->outcome);
            vec_clear(&call.keys);
        }
    }
    store_call_deinit(&call);
    return err;
}

static int metadata_give_up(struct restore_points *p)
{
    MAP_FOR_EACH (entry, &p->uncovered) {
        const struct point_log *log = entry->value;
        snprintf(p->outcome.reason, sizeof(p->outcome.reason),
                 "no leader has uploaded the newest records of %.100s-%d: it is offline or behind, "
                 "or a broker lacks remote.storage.restore.key",
                 log->topic, log->partition);
    }
    return -ETIMEDOUT;
}

static int metadata_go_on(struct restore_points *p)
{
    const struct tier_hands *hands = &p->t->hands;
    struct restore_objects all = {0};
    struct piece_reader reader = {p->object.generation, p->object.index, piece_seen, p};
    int err = list_own(p, &all);
    if (err == 0)
        err = restore_points_read_pieces(hands, p->options.prefix, &all, &reader, &p->outcome);
    bool covered = err == 0 && p->uncovered.count == 0;
    if (covered && (err = metadata_put(p)) == 0) {
        (void)!tiers_set(p->t, TIER_POINT_MS, p->object.written_ms);
        vec_push(&all.list, p->object);
        err = delete_outdated(p, &all);
    } else if (err == 0 && clock_monotonic_ms() - p->taken_ms > p->interval_ms + PATIENCE_MS) {
        err = metadata_give_up(p);
    }
    if (covered || err != 0)
        metadata_drop(p);
    vec_deinit(&all.list);
    return err;
}

/* --- The thread --- */

static int round_run(struct restore_points *p, const struct image *img)
{
    bool in_charge = img->slots[0].node_id == p->t->parts.self->id;
    int err = 0;
    if (!in_charge && p->is_waiting)
        metadata_drop(p);
    else if (in_charge && !p->is_waiting && clock_monotonic_ms() - p->taken_ms >= p->interval_ms)
        err = metadata_take(p);
    int written = tail_write(p, img);
    if (err != 0 || written != 0)
        return written != 0 ? written : err;
    return p->is_waiting ? metadata_go_on(p) : 0;
}

/* A replaced cluster writes nothing, until the newer generation's mark is taken back. That one may
 * have deleted the tails by then, so the next ones do not build on them. */
static int check_replaced(struct restore_points *p)
{
    tails_deinit(&p->tails);
    p->has_asked = true;
    return ownership_check(p->t, &p->options, &p->outcome);
}

static void round_note(struct restore_points *p)
{
    struct tiers *t = p->t;
    const struct tier_outcome *o = &p->outcome;
    int64_t now_ms = clock_monotonic_ms();
    mutex_lock(&t->lock);
    bool tell = (p->has_asked || o->err != 0) && tiers_note(t, o) &&
                (now_ms - p->told_ms >= TELL_MS || (o->err == -EPERM && !p->is_replaced));
    mutex_unlock(&t->lock);
    p->is_replaced = o->store_failed ? p->is_replaced : o->err == -EPERM;
    if (!tell)
        return;
    p->told_ms = now_ms;
    LOG_WARN("could not write a restore point", "reason=\"%s\"", o->reason);
}

static void points_run(void *arg)
{
    struct restore_points *p = arg;
    struct tiers *t = p->t;
    int64_t pause_ms = p->interval_ms / TAILS_PER_POINT;
    bool hurries = false;
    while (!rest_for(&p->rest, hurries ? 1 : pause_ms)) {
        struct image *img = wiring_image(t->parts.wiring);
        mutex_lock(&t->lock);
        bool may = t->verified && (t->failures == 0 || clock_monotonic_ms() >= t->retry_ms);
        mutex_unlock(&t->lock);
        hurries = false;
        if (img != nullptr && may && !image_tier_is_read_only(img)) {
            p->options = tiers_options(t, img);
            p->owner = restore_points_owner(image_tier_store(img));
            p->outcome = (struct tier_outcome){0};
            p->has_asked = false;
            p->outcome.err = p->is_replaced ? check_replaced(p) : round_run(p, img);
            round_note(p);
            hurries = p->outcome.err == 0 && p->tails.has_more &&
                      (p->credit_bytes > 0 || p->tails.bytes_max == TAIL_BYTES);
        }
        image_unref(img);
    }
}

int restore_points_check(const struct config *c)
{
    const char *secret = config_text(c, CONFIG_TIER_RESTORE_KEY);
    if (secret != nullptr && *secret != '\0' && strlen(secret) < SEAL_SECRET_MIN)
        return config_refuse(c, CONFIG_TIER_RESTORE_KEY, "at least 16 characters");
    return 0;
}

int restore_points_start(struct tiers *t, struct restore_points **out)
{
    const struct config *c = t->parts.config;
    const char *secret = config_text(c, CONFIG_TIER_RESTORE_KEY);
    char dir[FS_PATH_MAX - 32];
    *out = nullptr;
    if (secret == nullptr || *secret == '\0')
        return 0;
    if (restore_points_check(c) < 0)
        return -EINVAL;
    int err = config_quorum_dir(c, dir, sizeof(dir));
    if (err != 0)
        return err;
    struct restore_points *p = mem_zalloc(sizeof(*p));
    p->t = t;
    p->interval_ms = config_number(c, CONFIG_TIER_RESTORE_MS);
    p->taken_ms = clock_monotonic_ms() - p->interval_ms;
    p->told_ms = clock_monotonic_ms() - TELL_MS;
    snprintf(p->path, sizeof(p->path), "%s/restore-point.sqlite", dir);
    rest_init(&p->rest);
    err = thread_start(&p->thread, &BACKGROUND, "points", points_run, p);
    if (err == 0)
        *out = p;
    else
        free(p);
    return err;
}

void restore_points_stop(struct restore_points *p)
{
    if (p == nullptr)
        return;
    rest_end(&p->rest);
    pthread_join(p->thread, nullptr);
    metadata_drop(p);
    tails_deinit(&p->tails);
    rest_deinit(&p->rest);
    free(p);
}
