/* Measures, reports, and sends clients away when this broker has lost its roles. */
#include "broker/core/cluster/health_reports.h"

#include <stdlib.h>

#include "broker/core/cluster/pings.h"
#include "broker/core/cluster/replica_throttle.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant_world.h"
#include "replication/replicas/folder_health.h"
#include "replication/replicas/writer.h"

constexpr int PROBE_MS = 200;
#define REPLACED DEMOTION_KINDS /* for its clients, that is worse than any demotion */

struct health_reports {
    const struct link_parts *parts;
    int64_t session_ms;
    struct pings *pings;
    struct health_advice advice;
    struct health_standstill stood;
    int64_t probed_ms, turned_ms;
    int64_t needed_ms;        /* the last time at which clients had no better broker to go to */
    bool stale;               /* the controller fences it, because its metadata is old */
    bool held_up;             /* a folder that hangs holds up a network thread */
    enum demotion_kind worst; /* its state since it last had a lease, or REPLACED */
};

struct health_reports *health_reports_start(const struct link_parts *parts)
{
    struct health_reports *h = mem_zalloc(sizeof(*h));
    h->parts = parts;
    h->worst = REPLACED;
    h->session_ms = config_number(parts->config, CONFIG_SESSION_TIMEOUT_MS);
    h->pings = pings_start(&(struct pings_parts){parts->self, parts->peers, parts->quorum,
                                                 parts->thread, health_stall_ms(h->session_ms)});
    return h;
}

void health_reports_stop(struct health_reports *h)
{
    pings_stop(h->pings);
    free(h);
}

static int folders_count(const struct health_reports *h)
{
    return replicas_loaded(h->parts->replicas) ? replicas_dirs_count(h->parts->replicas) : 0;
}

static void folders_watch(struct health_reports *h, int64_t now_ms)
{
    struct troubles *t = h->parts->self->troubles;
    int64_t stall_ms = health_stall_ms(h->session_ms), stalled_ms = 0;
    for (int i = 0; i < folders_count(h); i++) {
        struct folder_health f = replicas_folder_health(h->parts->replicas, i);
        struct health_folder times = {
            .stalled_ms = f.stalled_ms, .sync_age_ms = f.sync_age_ms, .failed = f.failed};
        stalled_ms = MAX(stalled_ms, f.stalled_ms);
        health_standstill_note(&h->stood, &times, stall_ms, now_ms);
        if (health_folder_hangs(&times, stall_ms))
            troubles_set(t, TROUBLE_SYNCS, -1, f.path, "writes or syncs hang");
        else if (!f.failed && writer_counts(h->parts->replicas, i)->of[JOURNAL_FAILED] != 0)
            troubles_set(t, TROUBLE_SYNCS, -1, f.path,
                         "its journal has failed, so each partition is synced separately. "
                         "Check the disk, and restart the node");
        else
            troubles_clear(t, TROUBLE_SYNCS, -1, f.path);
        /* A lone broker gets no advice. The probe tells one large sync from a hung disk. */
        if (h->advice.measure || MIN(f.stalled_ms, f.sync_age_ms) >= 2 * PROBE_MS)
            replicas_folder_probe(h->parts->replicas, i);
    }
    h->held_up = stalled_ms >= PROBE_MS && net_stuck_ms(h->parts->net) >= stall_ms / 2;
}

/* Without a quorum no broker has a lease, so clients may as well wait here. That is likely if most
 * peers are down. And a process that was paused gets the time to learn what has happened. */
static bool is_replaced(struct health_reports *h) ON(NET)
{
    int64_t now_ms = clock_monotonic_ms();
    bool paused = now_ms - h->turned_ms >= h->session_ms;
    h->turned_ms = now_ms;
    if (self_reading(h->parts->self) == READING_ALL || paused || pings_most_are_down(h->pings))
        h->needed_ms = now_ms;
    return h->stale || now_ms - h->needed_ms >= h->session_ms;
}

/* Requests that wait on a broker without roles may never end, and a network thread may hang in a
 * write. Clients would wait for their timeouts. A closed connection sends them elsewhere, each
 * time that its state gets worse. A slow broker answers them itself. */
static void clients_release(struct health_reports *h, const struct image *img) ON(NET)
{
    struct self *self = h->parts->self;
    bool leased = self_has_lease(self), replaced = is_replaced(h);
    atomic_store(&self->replaced, replaced);
    enum demotion_kind state = replaced ? REPLACED : broker_demotion(img, self->id);
    if (state > MAX(h->worst, (enum demotion_kind)DEMOTION_SLOW) && !atomic_load(&self->resigned)) {
        LOG_INFO("closing the connections of clients", "reason=%s",
                 replaced ? "no_lease" : "demoted");
        h->parts->disconnect(h->parts->arg);
    }
    h->worst = leased ? state : MAX(h->worst, state);
}

void health_reports_turn(struct health_reports *h, bool searches)
{
    int64_t now_ms = clock_monotonic_ms();
    if (now_ms - h->probed_ms >= PROBE_MS) {
        h->probed_ms = now_ms;
        folders_watch(h, now_ms);
    }
    const struct self *self = h->parts->self;
    struct image *img = wiring_image(h->parts->wiring);
    if (img == nullptr) /* it has had no roles yet */
        return;
    if (atomic_load(&self->broker_epoch) >= 0)
        pings_turn(h->pings, img, h->advice.measure || searches);
    clients_release(h, img);
    image_unref(img);
}

static void partition_add(void *list, struct uuid topic_id, int32_t index)
{
    demotion_partitions_add(list, topic_id, index);
}

void health_reports_send(struct health_reports *h, struct arena *arena,
                         struct broker_hello_request *in)
{
    struct quorum_status status;
    struct buffer list = {0};
    quorum_status(h->parts->quorum, &status);
    in->log_index = status.applied_index;
    in->recall = h->advice.recall;
    in->stood_ms = h->stood.longest.syncs_ms;
    in->call_stood_ms = h->stood.longest.call_ms;
    in->folders_count = folders_count(h);
    in->folders = broker_hello_folder_array(arena, in->folders_count);
    for (int i = 0; i < in->folders_count; i++) {
        struct folder_health f = replicas_folder_health(h->parts->replicas, i);
        if (MUTANT(MUTANT_STALL_UNREPORTED))
            f.stalled_ms = 0;
        in->folders[i] = (struct broker_hello_folder){.path = slice_from_text(f.path),
                                                      .stalled_ms = f.stalled_ms,
                                                      .sync_us = f.sync_us,
                                                      .sync_age_ms = f.sync_age_ms,
                                                      .full = f.full,
                                                      .failed = f.failed};
        /* Each network thread serves the partitions of all folders. */
        if ((h->advice.folders & (h->held_up ? HEALTH_ALL_FOLDERS : health_folder_bit(i))) != 0)
            replicas_folder_each(h->parts->replicas, i, partition_add, &list);
    }
    demotion_partitions_sort(&list);
    in->listed_folders = (int64_t)h->advice.folders;
    in->listed_partitions = arena_copy(arena, buffer_slice(&list));
    buffer_deinit(&list);
    if (!MUTANT(MUTANT_PINGS_UNREPORTED))
        pings_report(h->pings, arena, in);
}

bool health_reports_take(struct health_reports *h, const struct broker_hello_response *r)
{
    h->stale = r->fenced && r->lease_ms == 0;
    bool changed = h->advice.folders != (uint64_t)r->sick_folders || h->advice.recall != r->recall;
    h->advice = (struct health_advice){
        .measure = r->measure, .folders = (uint64_t)r->sick_folders, .recall = r->recall};
    replica_throttle_pause(h->parts->throttle, r->pauses_copying);
    replicas_yield(h->parts->replicas, r->pauses_copying);
    for (int i = 0; i < folders_count(h); i++)
        replicas_folder_avoid(h->parts->replicas, i,
                              (h->advice.folders & health_folder_bit(i)) != 0);
    return changed;
}

struct health_report health_reports_read(const struct broker_hello_request *in,
                                         int64_t committed_index, struct arena *arena)
{
    struct health_report r = {.log_index = in->log_index,
                              .roles_index = in->applied_index,
                              .committed_index = committed_index,
                              .stood = {in->stood_ms, in->call_stood_ms},
                              .recall = in->recall,
                              .listed = (uint64_t)in->listed_folders,
                              .partitions = in->listed_partitions};
    r.folders = arena_need(arena, sizeof(*r.folders) * (size_t)MAX(in->folders_count, 0));
    FOR_EACH (f, in->folders, in->folders_count)
        r.folders[r.folders_count++] = (struct health_folder){
            f->path, f->stalled_ms, f->sync_us, f->sync_age_ms, f->full, f->failed};
    r.links = arena_need(arena, sizeof(*r.links) * (size_t)MAX(in->links_count, 0));
    FOR_EACH (link, in->links, in->links_count)
        r.links[r.links_count++] = (struct health_link){link->peer, link->silent_ms, link->losses};
    return r;
}
