/* The table of share sessions. */
#include "broker/features/queues/sessions.h"

constexpr int SESSION_BYTES = 256; /* with its entry in the table */

struct session {
    struct buffer key; /* the member's size, the member, the group */
    uint64_t holder;
    uint64_t connection;
    int32_t epoch; /* of the next request */
    int32_t turn;  /* as in struct session_view */
    VEC(struct session_partition) partitions;
    struct queue_caller *caller; /* NULL: no fetch is under way */
    struct charge charge;
};

struct sessions {
    int32_t count_max; /* constant */
    struct mutex lock;
    struct map table; /* guarded by lock, with the sessions' fields */
};

int session_partition_compare(const void *a, const void *b)
{
    const struct session_partition *x = a, *y = b;
    int order = memcmp(&x->topic_id, &y->topic_id, sizeof(x->topic_id));
    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

struct sessions *sessions_new(int32_t count_max)
{
    struct sessions *ss = mem_zalloc(sizeof(*ss));
    ss->count_max = count_max;
    mutex_init(&ss->lock);
    return ss;
}

static void session_free(struct session *s)
{
    if (s == nullptr)
        return;
    charge_end(&s->charge);
    vec_deinit(&s->partitions);
    buffer_deinit(&s->key);
    free(s);
}

void sessions_free(struct sessions *ss)
{
    MAP_FOR_EACH (e, &ss->table)
        session_free(e->value);
    map_deinit(&ss->table);
    mutex_deinit(&ss->lock);
    free(ss);
}

int64_t sessions_count(struct sessions *ss)
{
    mutex_lock(&ss->lock);
    int64_t count = (int64_t)ss->table.count;
    mutex_unlock(&ss->lock);
    return count;
}

static struct buffer key_of(const struct session_request *in)
{
    struct buffer key = {0};
    uint8_t size = (uint8_t)in->member.size;
    buffer_append_slice(&key, slice_of(&size, 1));
    buffer_append_slice(&key, in->member);
    buffer_append_slice(&key, in->group);
    return key;
}

static struct slice group_of(const struct session *s)
{
    size_t skipped = 1 + (size_t)s->key.data[0];
    return slice_of(s->key.data + skipped, s->key.size - skipped);
}

/* The member has gone on, so its fetch waits no longer. */
static void caller_dismiss(struct session *s, bool ended)
{
    if (s->caller == nullptr)
        return;
    atomic_store(&s->caller->hurried, true);
    atomic_store(&s->caller->ended, ended);
    queue_caller_wake(s->caller);
    s->caller = nullptr;
}

static bool contains(const struct session_partition *sorted, size_t count,
                     const struct session_partition *p)
{
    return count > 0 && bsearch(p, sorted, count, sizeof(*p), session_partition_compare) != nullptr;
}

/* Returns false, and changes nothing, if there is no memory for it. */
static bool partitions_change(struct session *s, const struct session_request *in)
{
    size_t had = in->epoch == SESSION_EPOCH_OPEN ? 0 : s->partitions.count, added = 0, kept = 0;
    FOR_EACH (p, in->added, in->added_count)
        added += !contains(s->partitions.items, had, p);
    if (in->epoch != SESSION_EPOCH_OPEN && added == 0 && in->forgotten_count == 0)
        return true;
    size_t bytes = SESSION_BYTES + 2 * (s->key.size + (had + added) * sizeof(*in->added));
    if (bytes > s->charge.amount && !charge_set(&s->charge, in->payer, bytes))
        return false;
    s->partitions.count = had;
    FOR_EACH (p, in->added, in->added_count)
        if (!contains(s->partitions.items, had, p))
            vec_push(&s->partitions, *p);
    if (added > 0)
        qsort(s->partitions.items, had + added, sizeof(*in->added), session_partition_compare);
    FOR_EACH (p, s->partitions.items, s->partitions.count) {
        bool twice = kept > 0 && session_partition_compare(p, &s->partitions.items[kept - 1]) == 0;
        if (!twice && !contains(in->forgotten, (size_t)in->forgotten_count, p))
            s->partitions.items[kept++] = *p;
    }
    s->partitions.count = kept;
    return true;
}

/* A session that is opened again stays the same, so its member keeps its records. */
static enum error_code session_enter(struct sessions *ss, const struct session_request *in,
                                     struct session **found) HOLDS(ss->lock)
{
    struct session *s = *found, *created = nullptr;
    if (s == nullptr && in->epoch != SESSION_EPOCH_OPEN)
        return ERR_SHARE_SESSION_NOT_FOUND;
    if (in->epoch == SESSION_EPOCH_CLOSE)
        return ERR_NONE;
    if (in->epoch != SESSION_EPOCH_OPEN && in->epoch != s->epoch)
        return ERR_INVALID_SHARE_SESSION_EPOCH;
    if (s == nullptr && ss->table.count >= (size_t)ss->count_max)
        return ERR_SHARE_SESSION_LIMIT_REACHED;
    if (s == nullptr) {
        s = created = mem_alloc(sizeof(*s));
        *s = (struct session){.key = key_of(in), .holder = keys_hash(in->member)};
    }
    if (!partitions_change(s, in)) {
        session_free(created);
        return ERR_SHARE_SESSION_LIMIT_REACHED;
    }
    if (created != nullptr)
        map_put(&ss->table, buffer_slice(&s->key), s);
    s->epoch = in->epoch == INT32_MAX ? 1 : in->epoch + 1;
    *found = s;
    return ERR_NONE;
}

enum error_code sessions_begin(struct sessions *ss, const struct session_request *in,
                               struct arena *arena, struct session_view *out)
{
    struct buffer key = key_of(in);
    bool closes = in->epoch == SESSION_EPOCH_CLOSE;
    *out = (struct session_view){0};
    mutex_lock(&ss->lock);
    struct session *s = map_find(&ss->table, buffer_slice(&key));
    enum error_code err = session_enter(ss, in, &s);
    if (err == ERR_NONE) {
        caller_dismiss(s, in->epoch <= SESSION_EPOCH_OPEN || s->connection != in->connection);
        s->caller = closes ? nullptr : in->caller;
        s->connection = in->connection;
        out->holder = s->holder;
        out->turn = s->turn;
        out->count = in->caller != nullptr || closes ? (int32_t)s->partitions.count : 0;
        out->partitions = arena_need(arena, sizeof(*out->partitions) * (size_t)out->count);
        if (out->count > 0)
            memcpy(out->partitions, s->partitions.items,
                   sizeof(*out->partitions) * (size_t)out->count);
        if (closes)
            session_free(map_remove(&ss->table, buffer_slice(&key)));
    }
    mutex_unlock(&ss->lock);
    buffer_deinit(&key);
    return err;
}

void sessions_leave(struct sessions *ss, const struct session_request *in, int32_t turn)
{
    struct buffer key = key_of(in);
    mutex_lock(&ss->lock);
    struct session *s = map_find(&ss->table, buffer_slice(&key));
    if (s != nullptr)
        s->turn = turn;
    if (s != nullptr && s->caller == in->caller)
        s->caller = nullptr;
    mutex_unlock(&ss->lock);
    buffer_deinit(&key);
}

void sessions_lose(struct sessions *ss, uint64_t connection,
                   void (*each)(void *arg, struct slice group, const struct session_view *view),
                   void *arg)
{
    VEC(struct session *) lost = {0};
    mutex_lock(&ss->lock);
    MAP_FOR_EACH (e, &ss->table)
        if (((struct session *)e->value)->connection == connection)
            vec_push(&lost, (struct session *)e->value);
    FOR_EACH (s, lost.items, lost.count) {
        caller_dismiss(*s, true);
        map_remove(&ss->table, buffer_slice(&(*s)->key));
        struct session_view view = {(*s)->holder, (*s)->partitions.items,
                                    (int32_t)(*s)->partitions.count, 0};
        each(arg, group_of(*s), &view);
        session_free(*s);
    }
    mutex_unlock(&ss->lock);
    vec_deinit(&lost);
}
