/* Compares a broker's folders, links and metadata with those of its peers. */
#include "coord/controller/health.h"

#include <stdarg.h>
#include <stdio.h>

#include "proto/base/vec.h"

constexpr int STALL_MS_MIN = 2000;
constexpr int SUSPECT_MS = 400; /* what stands still for so long is watched closely */
constexpr int FRESH_MS = 1000;  /* an older sync says nothing about a disk */
constexpr int ONE_FILE_STALLS =
    10; /* while other syncs end, a large one may take so many stall times */
/* A slow folder takes at least this time, and this multiple of its peers' time. */
constexpr int SLOW_US = 25000;
constexpr int SLOW_FACTOR = 8;
constexpr int PATH_SHOWN_MAX = 250;

int64_t health_stall_ms(int64_t session_timeout_ms)
{
    return MAX(session_timeout_ms * 4 / 3, (int64_t)STALL_MS_MIN);
}

/* The cause is that of the first finding of the worst kind. */
PRINTF(4, 5)
static void find(struct health_verdict *out, enum demotion_kind kind, uint64_t folders,
                 const char *format, ...)
{
    out->folders |= folders;
    out->suspect = true;
    if (kind <= out->kind)
        return;
    out->kind = kind;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(out->cause, sizeof(out->cause), format, arguments);
    va_end(arguments);
}

/* Slowness becomes a finding only after its trial. */
static void find_slow(const struct health_broker *b, struct health_verdict *out, uint64_t folders,
                      const char *cause)
{
    out->slow = out->suspect = true;
    if (!b->on_trial)
        find(out, DEMOTION_SLOW, folders, "%s", cause);
}

/* --- Folders --- */

/* For how long the folder has had work, and has ended no sync. */
static int64_t still_ms(const struct health_folder *f)
{
    return MIN(f->stalled_ms, f->sync_age_ms);
}

/* The time of the folder's quickest recent sync, or of a standstill that is slow by itself. A busy
 * folder nearly always has a sync under way, and that must not hide a slow disk of its peer. */
static int64_t cost_us(const struct health_folder *f)
{
    int64_t still_us = still_ms(f) * 1000;
    return MAX(f->sync_us, still_us >= SLOW_US ? still_us : 0);
}

/* Nothing waits for a failed folder. */
static struct health_stood stood_of(const struct health_folder *f)
{
    return f->failed ? (struct health_stood){0} : (struct health_stood){still_ms(f), f->stalled_ms};
}

bool health_folder_hangs(const struct health_folder *f, int64_t stall_ms)
{
    struct health_stood stood = stood_of(f);
    return stood.syncs_ms >= stall_ms || stood.call_ms >= ONE_FILE_STALLS * stall_ms;
}

int64_t health_still_ms(const struct health_broker *b, uint64_t except)
{
    int64_t ms = 0;
    FOR_EACH (f, b->folders, b->folders_count)
        if ((except & health_folder_bit((int)(f - b->folders))) == 0)
            ms = MAX(ms, stood_of(f).syncs_ms);
    return ms;
}

static void stood_extend(struct health_stood *s, struct health_stood other)
{
    *s = (struct health_stood){MAX(s->syncs_ms, other.syncs_ms), MAX(s->call_ms, other.call_ms)};
}

void health_standstill_note(struct health_standstill *s, const struct health_folder *f,
                            int64_t stall_ms, int64_t now_ms)
{
    int64_t span = now_ms / (stall_ms / HEALTH_SPANS);
    for (s->span = MAX(s->span, span - HEALTH_SPANS); s->span < span;)
        s->spans[++s->span % HEALTH_SPANS] = (struct health_stood){0};
    stood_extend(&s->spans[s->span % HEALTH_SPANS], stood_of(f));
    s->longest = (struct health_stood){0};
    FOR_EACH (each, s->spans, HEALTH_SPANS)
        stood_extend(&s->longest, *each);
}

/* The cost of a broker's slowest folder that takes writes, or -1 if it has none. All folders count,
 * because every broker may have one quick and one slow disk. */
static int64_t slowest_us(const struct health_broker *b, int64_t age_ms_max)
{
    int64_t slowest = -1;
    FOR_EACH (f, b->folders, b->folders_count)
        if (!f->failed && !f->full)
            slowest = MAX(slowest, f->sync_age_ms > age_ms_max ? INT64_MAX : cost_us(f));
    return slowest;
}

/* What a broker suffers from. A peer is spared if it is far quicker, and has not just stood still
 * in the same way for half as long. For when a shared disk goes on, its brokers do not all report
 * so at once. */
struct harm {
    int64_t cost_us;
    int64_t age_ms_max; /* an older measurement of a peer proves nothing */
    int64_t stood_ms;   /* INT64_MAX: no standstill of a peer counts */
    bool is_one_call;
};

static bool most_are_spared(const struct health_view *v, const struct health_broker *b,
                            struct harm h)
{
    int peers = 0, spared = 0;
    FOR_EACH (peer, v->brokers, v->count) {
        int64_t us = slowest_us(peer, h.age_ms_max);
        int64_t stood_ms = h.is_one_call ? peer->stood.call_ms : peer->stood.syncs_ms;
        if (peer == b || us < 0)
            continue;
        peers++;
        spared += us <= h.cost_us / SLOW_FACTOR && stood_ms < h.stood_ms / 2;
    }
    return 2 * spared > peers;
}

/* Whether a standstill is the broker's own, and not that of a shared disk. If an earlier verdict
 * has `blamed` the broker, peers that follow do not excuse it. */
static bool stands_alone(const struct health_view *v, const struct health_broker *b, bool blamed,
                         int64_t ms, bool is_one_call)
{
    return blamed || most_are_spared(v, b, (struct harm){ms * 1000, FRESH_MS, ms, is_one_call});
}

/* Old measurements of the peers only raise a suspicion. */
static bool is_far_slower(const struct health_view *v, const struct health_broker *b, int64_t us,
                          struct health_verdict *out)
{
    out->suspect |= most_are_spared(v, b, (struct harm){us, INT64_MAX, INT64_MAX, false});
    return most_are_spared(v, b, (struct harm){us, FRESH_MS, INT64_MAX, false});
}

static void folders_judge(const struct health_view *v, const struct health_broker *b,
                          struct health_verdict *out)
{
    FOR_EACH (f, b->folders, b->folders_count) {
        uint64_t bit = health_folder_bit((int)(f - b->folders));
        struct slice path = slice_of(f->path.data, MIN(f->path.size, (size_t)PATH_SHOWN_MAX));
        int64_t us = cost_us(f);
        if (f->failed) /* its replicas are offline */
            continue;
        out->in_use |= bit;
        out->suspect |= f->stalled_ms >= SUSPECT_MS;
        if (f->full) {
            find(out, DEMOTION_STUCK, bit, "the disk of the log folder " SLICE_FMT " is full",
                 SLICE_ARG(path));
        } else if (health_folder_hangs(f, v->stall_ms) &&
                   stands_alone(v, b, b->hung, f->stalled_ms, still_ms(f) < v->stall_ms)) {
            out->hangs = true;
            find(out, DEMOTION_STUCK, bit, "writes or syncs hang in the log folder " SLICE_FMT,
                 SLICE_ARG(path));
        } else if (v->judges_slowness && us >= SLOW_US && is_far_slower(v, b, us, out)) {
            char cause[DEMOTION_CAUSE_SIZE];
            snprintf(cause, sizeof(cause),
                     "the log folder " SLICE_FMT " is far slower than those of other brokers: "
                     "a sync takes %lld ms",
                     SLICE_ARG(path), (long long)(us / 1000));
            find_slow(b, out, bit, cause);
        }
    }
    if (out->in_use == 0 && b->folders_count > 0)
        find(out, DEMOTION_STUCK, HEALTH_ALL_FOLDERS, "all its log folders have failed");
}

/* With a folder that hangs, the cause is known, and producers have waited long enough. */
static void metadata_judge(const struct health_view *v, const struct health_broker *b,
                           struct health_verdict *out)
{
    out->suspect |= b->log_behind_ms >= SUSPECT_MS;
    if (out->hangs)
        out->stale = MAX(b->log_behind_ms, b->roles_behind_ms) >= v->stall_ms / 4;
    else if (b->needs_roles && b->roles_behind_ms >= v->stall_ms)
        out->stale = true; /* it serves nothing, so its other partitions need new leaders too */
    else
        out->stale = b->log_behind_ms >= v->stall_ms &&
                     stands_alone(v, b, b->demoted == DEMOTION_STUCK, b->log_behind_ms, false);
    out->fails_over = out->hangs || out->stale;
    if (out->stale)
        find(out, DEMOTION_STUCK, HEALTH_ALL_FOLDERS,
             "it does not receive or cannot store the metadata log");
}

/* --- Links --- */

/* Every cut ends with one packet that is sent again. So one loss is no sign of a bad link. */
static bool keeps_losing(const struct health_link *link)
{
    return link->losses >= HEALTH_LOSSES / 2;
}

/* What happened while one end was away says nothing about the link. */
static struct health_link link_of(const struct health_broker *from, const struct health_broker *to)
{
    FOR_EACH (link, from->links, from->links_count)
        if (link->peer == to->node_id)
            return (struct health_link){link->peer,
                                        MIN(link->silent_ms, MIN(from->active_ms, to->active_ms)),
                                        link->losses};
    return (struct health_link){0};
}

/* Weighs the signs of trouble: a broker's demotion, and its bad links in both directions. Lost
 * packets and demotions outlast their cause, so one silent link outweighs them all. */
static int signs_of(const struct health_view *v, const struct health_broker *b)
{
    int signs = (int)b->demoted, silence = 2 * v->count + DEMOTION_KINDS;
    FOR_EACH (peer, v->brokers, v->count) {
        struct health_link both[] = {link_of(b, peer), link_of(peer, b)};
        FOR_EACH (link, both, 2)
            signs += link->silent_ms >= SUSPECT_MS ? silence : keeps_losing(link);
    }
    return signs;
}

/* One end of a silent link has to give way: the one with more signs of trouble. Else it is the
 * target, which then still follows, so no copy is lost. */
static bool target_is_blamed(const struct health_view *v, const struct health_broker *from,
                             const struct health_broker *to)
{
    int more = signs_of(v, to) - signs_of(v, from);
    if (more != 0)
        return more > 0;
    bool both_ways = link_of(to, from).silent_ms >= SUSPECT_MS;
    return !both_ways || to->node_id > from->node_id;
}

/* Whether the peer loses packets on its link to this broker, and on no other. */
static bool loses_only_with(const struct health_broker *peer, const struct health_broker *b)
{
    bool elsewhere = false;
    FOR_EACH (link, peer->links, peer->links_count)
        elsewhere |= link->peer != b->node_id && keeps_losing(link);
    return !elsewhere && link_of(b, peer).losses + link_of(peer, b).losses >= HEALTH_LOSSES;
}

/* Returns whether most peers lose packets only with it. One alone may be the cause itself. */
static bool losses_judge(const struct health_view *v, const struct health_broker *b,
                         struct health_verdict *out)
{
    int witnesses = 0;
    FOR_EACH (peer, v->brokers, v->count) {
        out->suspect |= link_of(b, peer).losses > 0;
        witnesses += loses_only_with(peer, b);
    }
    if (witnesses < 2 || 2 * witnesses < v->count)
        return false;
    find_slow(b, out, HEALTH_ALL_FOLDERS, "its links to other brokers lose packets");
    return true;
}

static void links_judge(const struct health_view *v, const struct health_broker *b,
                        struct health_verdict *out)
{
    bool lossy = v->judges_slowness && losses_judge(v, b, out), unreached = false;
    FOR_EACH (peer, v->brokers, v->count) {
        struct health_link outward = link_of(b, peer), inward = link_of(peer, b);
        out->suspect |= outward.silent_ms >= SUSPECT_MS;
        unreached |= inward.silent_ms >= SUSPECT_MS;
        if (outward.silent_ms >= v->stall_ms && !target_is_blamed(v, b, peer))
            find(out, DEMOTION_STUCK, HEALTH_ALL_FOLDERS, "it cannot reach broker %d",
                 peer->node_id);
        /* A lossy broker that counted as unreached would go on following, and set the pace. */
        if (inward.silent_ms >= v->stall_ms && !lossy && target_is_blamed(v, peer, b))
            find(out, DEMOTION_UNREACHED, HEALTH_ALL_FOLDERS, "broker %d cannot reach it",
                 peer->node_id);
    }
    out->fails_over |= unreached && out->kind > DEMOTION_SLOW;
}

struct health_verdict health_judge(const struct health_view *v, const struct health_broker *b)
{
    if (v->count < 2) /* nobody could take over */
        return (struct health_verdict){0};
    struct health_verdict out = {.suspect = b->demoted != DEMOTION_NONE};
    folders_judge(v, b, &out);
    metadata_judge(v, b, &out);
    links_judge(v, b, &out);
    return out;
}
