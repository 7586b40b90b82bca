/* The queue of events, and its thread. */
#include "broker/observe/events/events.h"

#include <stdio.h>
#include <unistd.h>

#include "broker/observe/events/from_images.h"
#include "broker/observe/events/from_log.h"
#include "broker/subsystem.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/thread.h"
#include "proto/base/utf8.h"

constexpr int PAUSE_MS = 500; /* between two writes, so that changes come together */
constexpr int TRIES = 5;
constexpr int IDLE_MS = 3600000;
constexpr int TEXT_BYTES_MAX = 1000;
constexpr int IMAGES_MAX = 16;
constexpr size_t QUEUE_BYTES = (size_t)4 << 20;
constexpr size_t FREQUENT_BYTES = (size_t)1
                                  << 20; /* queue limit for events that any client can cause */

/* A row, an image or a reader. */
struct item {
    struct list link;
    struct events_row row; /* its texts are in `bytes`. An image has only the time */
    struct image *img;
    int32_t controller;
    bool alone; /* no later image replaces it: see replaces_last() */
    void (*fn)(void *arg, struct events_table *table);
    void *arg;
    uint8_t bytes[];
};

struct events {
    int32_t node_id;
    struct log_listener listener;
    pthread_t thread;
    struct rest rest;
    struct mutex lock;
    /* guarded by lock */
    struct list queue, readers;
    size_t queued_bytes;
    int images;           /* in the queue */
    struct item *last;    /* the last of them; NULL: none */
    struct image *newest; /* the last that was published */
    int64_t skipped;
    bool idle; /* the thread has to be woken */
    bool stopped;
    /* events thread only */
    struct events_table *table;
    struct image *recorded;
    int64_t lost; /* skipped events that no row reports yet */
};

struct events *events_new(int32_t node_id)
{
    struct events *e = mem_zalloc(sizeof(*e));
    e->node_id = node_id;
    e->listener = (struct log_listener){events_of_log_line, e};
    mutex_init(&e->lock);
    rest_init(&e->rest);
    list_init(&e->queue);
    list_init(&e->readers);
    log_set_listener(&e->listener);
    return e;
}

void events_free(struct events *e)
{
    log_set_listener(nullptr);
    image_unref(e->newest);
    image_unref(e->recorded);
    rest_deinit(&e->rest);
    mutex_deinit(&e->lock);
    free(e);
}

int32_t events_node(const struct events *e)
{
    return e->node_id;
}

/* --- The queue --- */

static void item_free(struct item *it)
{
    if (it != nullptr)
        image_unref(it->img);
    free(it);
}

/* Needs the lock. */
static void push(struct events *e, struct item *it)
{
    it->row.time_ms = clock_wall_ms();
    it->row.node = e->node_id;
    list_push_back(&e->queue, &it->link);
    if (e->idle)
        rest_cut(&e->rest);
    e->idle = false;
}

/* Clients choose some texts. Control characters, and bytes that are no UTF-8, become '?'. */
static struct slice text_copy(struct slice text, uint8_t *to)
{
    size_t size = MIN(text.size, TEXT_BYTES_MAX);
    for (size_t at = 0, step; at < size; at += MAX(step, 1)) {
        step = text.data[at] < ' ' ? 0 : utf8_size(text.data + at, size - at);
        to[at] = '?';
        memcpy(to + at, text.data + at, step);
    }
    return slice_of(to, size);
}

struct slice events_text(struct slice text, struct arena *arena)
{
    return text.size > 0 ? text_copy(text, arena_need(arena, text.size)) : text;
}

static bool is_frequent(struct slice kind)
{
    return slice_equals_text(kind, "group") || slice_equals_text(kind, "offsets") ||
           slice_equals_text(kind, "denied") || slice_equals_text(kind, "throttled");
}

void events_add(struct events *e, const struct events_row *row)
{
    const struct slice *given[] = EVENTS_ROW_TEXTS(row);
    size_t size = sizeof(struct item), used = 0;
    FOR_EACH (text, given, ARRAY_COUNT(given))
        size += MIN((*text)->size, TEXT_BYTES_MAX);
    struct item *it = mem_zalloc(size);
    struct slice *texts[] = EVENTS_ROW_TEXTS(&it->row);
    it->row = *row;
    FOR_EACH (text, texts, ARRAY_COUNT(texts)) {
        **text = text_copy(**text, it->bytes + used);
        used += (*text)->size;
    }
    size_t room = is_frequent(row->kind) ? FREQUENT_BYTES : QUEUE_BYTES;
    mutex_lock(&e->lock);
    if (e->stopped || e->queued_bytes >= room) {
        e->skipped++;
    } else {
        e->queued_bytes += size;
        push(e, it);
        it = nullptr;
    }
    mutex_unlock(&e->lock);
    item_free(it);
}

static bool same_brokers(const struct image *a, const struct image *b)
{
    bool same = a != nullptr && a->brokers_count == b->brokers_count;
    for (int i = 0; same && i < b->brokers_count; i++)
        same = a->brokers[i] == b->brokers[i];
    return same;
}

/* Needs the lock. A change of a broker is compared by itself: it is the reason for the changes of
 * partitions in the same image. So is a subsystem's news: it may last only a moment,
 * and the next one overwrites its reason. */
static bool replaces_last(const struct events *e, const struct item *it)
{
    if (e->last == nullptr)
        return false;
    if (e->images >= IMAGES_MAX)
        return true;
    return e->last->controller == it->controller &&
           (it->controller < 0 || (!it->alone && !e->last->alone));
}

void events_published(struct events *e, struct image *img, int32_t controller)
{
    struct item *it = mem_zalloc(sizeof(*it)), *dropped = it;
    struct image *before = nullptr;
    it->img = image_ref(img);
    it->controller = controller;
    mutex_lock(&e->lock);
    if (!e->stopped && (e->newest == nullptr || e->newest->index < img->index)) {
        before = e->newest;
        e->newest = image_ref(img);
        it->alone = !same_brokers(before, img);
        FOR_EACH_HOOK (i, is_news)
            it->alone = it->alone || SUBSYSTEMS[i]->is_news(before, img);
        dropped = replaces_last(e, it) ? e->last : nullptr;
        if (dropped != nullptr)
            list_remove(&dropped->link);
        e->images += dropped == nullptr;
        e->last = it;
        push(e, it);
    }
    mutex_unlock(&e->lock);
    image_unref(before);
    item_free(dropped);
}

void events_read(struct events *e, void (*fn)(void *arg, struct events_table *table), void *arg)
{
    mutex_lock(&e->lock);
    bool late = e->stopped;
    if (!late) {
        struct item *it = mem_zalloc(sizeof(*it));
        it->fn = fn;
        it->arg = arg;
        list_push_back(&e->readers, &it->link);
        rest_cut(&e->rest);
    }
    mutex_unlock(&e->lock);
    if (late)
        fn(arg, nullptr);
}

/* --- The thread --- */

static void image_write(struct events *e, const struct item *it)
{
    struct events_rows rows = {0};
    struct arena arena;
    arena_init(&arena, 0);
    if (e->recorded != nullptr && it->controller >= 0)
        events_of_images(e->recorded, it->img, &arena, &rows);
    FOR_EACH (row, rows.list.items, rows.list.count) {
        row->time_ms = it->row.time_ms;
        row->node = e->node_id;
        events_table_add(e->table, row,
                         it->controller == e->node_id ? EVENTS_ORIGINAL : it->controller);
    }
    vec_deinit(&rows.list);
    arena_deinit(&arena);
    image_unref(e->recorded);
    e->recorded = image_ref(it->img);
}

static void lost_write(struct events *e, int64_t time_ms)
{
    char id[16], details[64];
    snprintf(id, sizeof(id), "%d", e->node_id);
    snprintf(details, sizeof(details), "%lld events were not recorded", (long long)e->lost);
    struct events_row row = {.time_ms = time_ms,
                             .node = e->node_id,
                             .kind = SLICE("skipped"),
                             .resource = SLICE("broker"),
                             .subject = slice_from_text(id),
                             .details = slice_from_text(details),
                             .reason = SLICE("they came too quickly, or could not be written")};
    events_table_add(e->table, &row, EVENTS_ORIGINAL);
    if (events_table_commit(e->table) == 0)
        e->lost = 0;
}

/* Returns how many events were not written. */
static int64_t items_write(struct events *e, struct list *queue, struct image *before)
{
    image_unref(e->recorded);
    e->recorded = before != nullptr ? image_ref(before) : nullptr;
    LIST_FOR_EACH (it, queue, struct item, link) {
        if (it->img != nullptr)
            image_write(e, it);
        else
            events_table_add(e->table, &it->row, EVENTS_ORIGINAL);
    }
    return events_table_commit(e->table);
}

/* The first events that fail are tried again. They tell why, and a full disk needs a moment to free
 * its reserve. */
static void queue_write(struct events *e, struct list *queue)
{
    struct image *before = e->recorded != nullptr ? image_ref(e->recorded) : nullptr;
    int64_t time_ms = 0, lost = items_write(e, queue, before);
    for (int tries = 1; lost > 0 && e->lost == 0 && tries < TRIES; tries++) {
        usleep(PAUSE_MS * 1000);
        lost = items_write(e, queue, before);
    }
    image_unref(before);
    for (struct list *link; (link = list_pop_front(queue)) != nullptr;) {
        time_ms = CONTAINER_OF(link, struct item, link)->row.time_ms;
        item_free(CONTAINER_OF(link, struct item, link));
    }
    e->lost += lost;
    if (e->lost > 0 && time_ms > 0)
        lost_write(e, time_ms);
}

/* Writes the queue, then runs one reader. So even many readers do not delay the writes. */
static void events_loop(void *arg)
{
    struct events *e = arg;
    for (;;) {
        struct list queue;
        list_init(&queue);
        mutex_lock(&e->lock);
        list_splice(&queue, &e->queue);
        struct list *reader = list_pop_front(&e->readers);
        bool stopped = e->stopped, idle = list_is_empty(&queue);
        e->lost += e->skipped;
        e->skipped = e->images = 0;
        e->queued_bytes = 0;
        e->last = nullptr;
        e->idle = idle;
        mutex_unlock(&e->lock);
        queue_write(e, &queue);
        if (reader != nullptr) {
            struct item *it = CONTAINER_OF(reader, struct item, link);
            it->fn(it->arg, stopped ? nullptr : e->table);
            item_free(it);
        } else if (stopped) {
            return;
        } else {
            (void)rest_for(&e->rest, idle ? IDLE_MS : PAUSE_MS);
        }
    }
}

int events_start(struct events *e, struct events_table *table)
{
    e->table = table;
    return thread_start(&e->thread, &BACKGROUND, "events", events_loop, e);
}

void events_stop(struct events *e)
{
    mutex_lock(&e->lock);
    e->stopped = true;
    mutex_unlock(&e->lock);
    rest_end(&e->rest);
    pthread_join(e->thread, nullptr);
    events_table_free(e->table);
}
