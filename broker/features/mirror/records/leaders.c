/* Asks the source who leads its partitions, whether its topics are still the same, and where their
 * logs start. */
#include "broker/features/mirror/records/mirrors_internal.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/messages.h"

constexpr int ASK_EVERY_MS = 30000; /* when nothing is wrong */
constexpr int ASK_PAUSE_MIN_MS = 50;
constexpr int ASK_PAUSE_MAX_MS = 2000;
constexpr int ANSWER_MS = 10000;
constexpr int GONE_MS = 3000; /* one broker of the source may be behind the others */
constexpr int EARLIEST = -2;

static void ask_in(struct mirror *m, int64_t delay_ms)
{
    int64_t due_ms = clock_monotonic_ms() + delay_ms;
    struct timeval after = {.tv_sec = delay_ms / 1000, .tv_usec = delay_ms % 1000 * 1000};
    if (m->asking) {
        m->asks_again = true;
    } else if (m->ask_due_ms == 0 || due_ms < m->ask_due_ms) {
        m->ask_due_ms = due_ms;
        event_add(m->ask_timer, &after);
    }
}

void leaders_doubt(struct mirror *m)
{
    ask_in(m, m->ask_pause_ms);
}

void leaders_ask_now(struct mirror *m)
{
    m->ask_pause_ms = ASK_PAUSE_MIN_MS;
    ask_in(m, 0);
}

/* --- Metadata --- */

static void partition_told(struct copy *c, const struct metadata_partition *p) ON(NET)
{
    const struct image_topic *topic =
        image_find_topic_by_id(c->topic->mirror->all->img, c->key.topic_id);
    bool changed = c->leader != p->leader_id || c->source_epoch != p->leader_epoch;
    c->leader = MAX(p->leader_id, -1);
    c->source_epoch = MAX(p->leader_epoch, -1);
    if (changed)
        copy_place(c);
    /* A client that moves here would take our metadata for outdated. */
    if (p->leader_epoch >= topic->partitions[c->key.index].leader_epoch)
        copy_serve(c, &(struct mirror_need){.kind = NEED_EPOCH, .epoch = p->leader_epoch});
}

static void topic_lost(struct copied_topic *t, enum error_code err) ON(NET)
{
    int64_t now_ms = clock_monotonic_ms();
    bool gone = err == ERR_UNKNOWN_TOPIC_OR_PARTITION;
    const char *reason = gone ? "the source no longer has this topic"
                              : "the source has another topic of this name now";
    FOR_EACH (c, t->copies.items, t->copies.count) {
        if (*c == nullptr)
            continue;
        if (err == ERR_TOPIC_AUTHORIZATION_FAILED)
            copy_say(*c, "the mirror's user may not describe topic %.200s at the source", t->name);
        else
            copy_say(*c, "%s", gone || err == ERR_NONE ? reason : error_name(err));
        (*c)->leader = -1;
        copy_place(*c);
    }
    if (!gone && err != ERR_NONE)
        t->doubted_ms = 0;
    else if (t->doubted_ms == 0)
        t->doubted_ms = now_ms;
    else if (now_ms - t->doubted_ms >= GONE_MS)
        topic_stop(t, "%s", reason);
}

static void topic_told(struct copied_topic *t, const struct metadata_topic_result *r) ON(NET)
{
    if (r->error_code != ERR_NONE ||
        (!uuid_is_zero(t->source_id) && !uuid_equal(r->topic_id, t->source_id))) {
        topic_lost(t, (enum error_code)r->error_code);
        return;
    }
    t->doubted_ms = 0;
    FOR_EACH (p, r->partitions, r->partitions_count)
        if ((uint32_t)p->partition_index < t->copies.count &&
            t->copies.items[p->partition_index] != nullptr)
            partition_told(t->copies.items[p->partition_index], p);
    FOR_EACH (c, t->copies.items, t->copies.count)
        if (*c != nullptr && (*c)->leader < 0)
            copy_say(*c, "the partition has no leader at the source");
}

static bool lacks_leader(const struct mirror *m)
{
    MAP_FOR_EACH (entry, &m->topics_by_name) {
        const struct copied_topic *t = entry->value;
        FOR_EACH (c, t->copies.items, t->copies.count)
            if (*c != nullptr && t->runs && (*c)->leader < 0)
                return true;
    }
    return false;
}

static void mirror_say(struct mirror *m, const char *why)
{
    if (*why != '\0' && *m->why == '\0')
        LOG_WARN("a mirror cannot reach its source, trying again", "mirror=%s reason=\"%s\"",
                 m->name, why);
    if (*why == '\0' && *m->why != '\0')
        LOG_INFO("a mirror reaches its source again", "mirror=%s", m->name);
    mutex_lock(&m->all->lock);
    snprintf(m->why, sizeof(m->why), "%s", why);
    FOR_EACH (l, m->sessions.items, m->sessions.count)
        if ((*l)->unsure && *why != '\0') /* the newer reason */
            snprintf((*l)->why, sizeof((*l)->why), "%s", why);
    mutex_unlock(&m->all->lock);
}

static void told(void *arg, const struct source_answer *a)
{
    thread_assert(&NET);
    struct mirror *m = arg;
    const struct metadata_response *r = a->response;
    if (m->source == nullptr)
        return;
    mirror_say(m, a->why);
    for (int32_t i = 0; r != nullptr && i < r->topics_count; i++) {
        struct copied_topic *t = map_find(&m->topics_by_name, r->topics[i].name);
        if (t != nullptr && t->runs)
            topic_told(t, &r->topics[i]);
    }
    if (r != nullptr) {
        FOR_EACH (l, m->sessions.items, m->sessions.count) {
            (*l)->unsure = false;
            session_wake(*l);
        }
    }
    bool again = m->asks_again || r == nullptr || lacks_leader(m);
    m->asking = m->asks_again = false;
    ask_in(m, again ? m->ask_pause_ms : ASK_EVERY_MS);
    m->ask_pause_ms = backoff_next_ms(ASK_PAUSE_MIN_MS, ASK_PAUSE_MAX_MS, m->ask_pause_ms);
}

static void on_ask(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    struct mirror *m = arg;
    int64_t now_ms = clock_monotonic_ms();
    if (now_ms - m->asked_ms > 2 * ASK_PAUSE_MAX_MS)
        m->ask_pause_ms = ASK_PAUSE_MIN_MS;
    m->ask_due_ms = 0;
    m->asked_ms = now_ms;
    arena_deinit(&m->ask_arena);
    arena_init(&m->ask_arena, 0);
    struct metadata_request *in = arena_need(&m->ask_arena, sizeof(*in));
    metadata_request_init(in);
    in->allow_auto_topic_creation = false;
    in->topics = metadata_topic_array(&m->ask_arena, (int32_t)m->topics_by_name.count);
    in->topics_count = 0;
    MAP_FOR_EACH (entry, &m->topics_by_name) {
        const struct copied_topic *t = entry->value;
        if (t->runs)
            in->topics[in->topics_count++].name = arena_text(&m->ask_arena, t->name);
    }
    m->asking = in->topics_count > 0;
    struct source_request request = {.broker = SOURCE_ANY,
                                     .api_key = API_METADATA,
                                     .version_min = 10,
                                     .version_max = 12,
                                     .message = in,
                                     .timeout_ms = ANSWER_MS};
    if (m->asking)
        source_send(m->source, &request, told, m);
}

void leaders_start(struct mirror *m)
{
    arena_init(&m->ask_arena, 0);
    m->ask_pause_ms = ASK_PAUSE_MIN_MS;
    m->ask_timer = evtimer_new(m->all->thread->base, on_ask, m);
    CHECK(m->ask_timer != nullptr);
}

/* --- Where logs start --- */

struct starts {
    struct mirror *mirror;
    struct arena arena;
    struct list_offsets_request in;
    struct fetcher_key *keys;
    size_t count;
};

static void starts_told(void *arg, const struct source_answer *a)
{
    thread_assert(&NET);
    struct starts *s = arg;
    const struct mirror *m = s->mirror;
    const struct list_offsets_response *r = a->response;
    struct map asked = {0};
    for (size_t i = 0; m->source != nullptr && i < s->count; i++) {
        struct copy *c = copy_find(m->all, &s->keys[i]);
        if (c == nullptr || c->session != nullptr) /* it has been asked for again since */
            continue;
        copy_rest(c, RETRY_MS);
        map_put(&asked, MAP_KEY(c->key), c);
    }
    for (int32_t i = 0; r != nullptr && i < r->topics_count; i++) {
        const struct copied_topic *t = map_find(&m->topics_by_name, r->topics[i].name);
        if (t == nullptr)
            continue;
        FOR_EACH (p, r->topics[i].partitions, r->topics[i].partitions_count) {
            struct fetcher_key key = {t->id, p->partition_index, 0};
            struct copy *c = map_remove(&asked, MAP_KEY(key));
            if (c != nullptr && p->error_code == ERR_NONE)
                copy_started(c, p->offset);
        }
    }
    map_deinit(&asked);
    arena_deinit(&s->arena);
    free(s);
}

static int by_topic(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct uuid));
}

void starts_ask(struct mirror *m, int32_t broker, struct copy *const *copies, size_t count)
{
    struct starts *s = mem_zalloc(sizeof(*s));
    arena_init(&s->arena, 0);
    s->mirror = m;
    s->count = count;
    s->keys = arena_need(&s->arena, count * sizeof(*s->keys));
    for (size_t i = 0; i < count; i++)
        s->keys[i] = copies[i]->key;
    qsort(s->keys, count, sizeof(*s->keys), by_topic);
    list_offsets_request_init(&s->in);
    s->in.replica_id = -1;
    s->in.topics = list_offsets_topic_array(&s->arena, (int32_t)count);
    struct list_offsets_partition *all = list_offsets_partition_array(&s->arena, (int32_t)count);
    for (size_t i = 0; i < count; i++) {
        const struct copy *c = copy_find(m->all, &s->keys[i]);
        if (i == 0 || by_topic(&s->keys[i], &s->keys[i - 1]) != 0) {
            s->in.topics[s->in.topics_count].name = arena_text(&s->arena, c->topic->name);
            s->in.topics[s->in.topics_count++].partitions = &all[i];
        }
        s->in.topics[s->in.topics_count - 1].partitions_count++;
        all[i].partition_index = c->key.index;
        all[i].current_leader_epoch = c->source_epoch;
        all[i].timestamp = EARLIEST;
    }
    struct source_request request = {.broker = broker,
                                     .connection_id = SESSIONS, /* fetches wait in the others */
                                     .api_key = API_LIST_OFFSETS,
                                     .version_min = 4,
                                     .version_max = 7,
                                     .message = &s->in,
                                     .timeout_ms = ANSWER_MS};
    source_send(m->source, &request, starts_told, s);
}
