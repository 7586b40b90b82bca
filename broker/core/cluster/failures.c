/* Sends reports of failed replicas as REPLICA_FAILED commands. */
#include "broker/core/cluster/failures.h"

#include <stdlib.h>

#include "coord/image/offline.h"
#include "coord/metadata/command.h"
#include "coord/quorum/quorum.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "replication/replicas/reads/reads.h"

constexpr int REPORTS_FREE = 3;    /* reports of one replica that are sent without a pause */
constexpr int PAUSE_MIN_MS = 1000; /* the first pause; each further report doubles it */
constexpr int PAUSE_MAX_MS =
    60000; /* the longest pause; the count restarts after twice this time */

struct key {
    struct uuid topic_id;
    int32_t index;
};

struct replica_reports {
    bool under_way;
    bool again; /* look again at next_ms */
    int count;
    int64_t next_ms; /* no report is sent before this time */
};

struct failures {
    struct failures_parts parts; /* constant */
    struct map replicas;         /* struct key -> struct replica_reports */
};

struct report {
    struct inbox_message message;
    struct inbox *inbox; /* outlives `failures`, as answers may come after failures_free() */
    struct failures *failures;
    struct key key;
    bool serves;
    enum error_code err;
};

struct failures *failures_new(const struct failures_parts *parts)
{
    struct failures *f = mem_zalloc(sizeof(*f));
    f->parts = *parts;
    return f;
}

void failures_free(struct failures *f)
{
    if (f == nullptr)
        return;
    MAP_FOR_EACH (entry, &f->replicas)
        free(entry->value);
    map_deinit(&f->replicas);
    free(f);
}

static void report_answered(struct inbox_message *message)
{
    struct report *r = CONTAINER_OF(message, struct report, message);
    struct replica_reports *reports = map_find(&r->failures->replicas, MAP_KEY(r->key));
    if (reports != nullptr && !r->serves) {
        reports->under_way = false;
        /* The report may not have arrived, and no other node can tell that this replica has
         * failed. */
        if (r->err == ERR_REQUEST_TIMED_OUT || r->err == ERR_NOT_CONTROLLER) {
            reports->again = true;
            reports->next_ms = MAX(reports->next_ms, clock_monotonic_ms() + PAUSE_MIN_MS);
        }
    }
    free(r);
}

static void report_done(void *arg, enum error_code err, struct slice value)
{
    struct report *r = arg;
    if (err != ERR_NONE)
        LOG_WARN("the report of a failed replica was not accepted",
                 "partition=%d error=%s reason=\"" SLICE_FMT "\"", r->key.index, error_name(err),
                 SLICE_ARG(value));
    r->err = err;
    if (!inbox_post(r->inbox, &r->message))
        free(r);
}

/* Submits the command. This function sets the node id and the broker epoch in `c`. */
static void report_send(struct failures *f, const struct image *img, struct replica_failed c)
{
    struct report *r = mem_zalloc(sizeof(*r));
    *r = (struct report){.message.run = report_answered,
                         .inbox = f->parts.inbox,
                         .failures = f,
                         .key = {c.topic_id, c.partition},
                         .serves = c.serves};
    c.node_id = f->parts.node_id;
    c.broker_epoch = image_find_broker(img, c.node_id)->epoch;
    quorum_submit(f->parts.quorum, COMMAND(replica_failed, &c), f->parts.timeout_ms, report_done,
                  r);
}

void failures_damaged(struct failures *f, const struct image *img, struct uuid topic_id,
                      int32_t index)
{
    report_send(f, img,
                (struct replica_failed){.topic_id = topic_id, .partition = index, .serves = true});
}

static struct replica_reports *reports_get(struct failures *f, struct key key)
{
    struct replica_reports *reports = map_find(&f->replicas, MAP_KEY(key));
    if (reports == nullptr) {
        reports = mem_zalloc(sizeof(*reports));
        CHECK(map_put(&f->replicas, MAP_KEY(key), reports) == nullptr);
    }
    return reports;
}

void failures_look(struct failures *f, const struct image *img, const struct image_topic *topic,
                   int32_t index)
{
    int64_t now_ms = clock_monotonic_ms();
    bool works = replicas_works(f->parts.replicas, topic->id, index);
    enum offline_news news = offline_news(&topic->partitions[index], f->parts.node_id, works);
    if (news == OFFLINE_KNOWN)
        return;
    struct replica_reports *reports = reports_get(f, (struct key){topic->id, index});
    if (reports->under_way || now_ms < reports->next_ms) {
        reports->again = true;
        return;
    }
    if (now_ms - reports->next_ms > 2 * PAUSE_MAX_MS)
        reports->count = 0;
    reports->count++;
    reports->next_ms =
        now_ms + backoff_ms(PAUSE_MIN_MS, PAUSE_MAX_MS, reports->count - REPORTS_FREE + 1);
    reports->under_way = true;
    report_send(f, img,
                (struct replica_failed){.topic_id = topic->id,
                                        .partition = index,
                                        .returned = news == OFFLINE_RETURNED});
}

void failures_turn(struct failures *f, const struct image *img)
{
    int64_t now_ms = clock_monotonic_ms();
    VEC(struct key) gone = {0};
    MAP_FOR_EACH (entry, &f->replicas) {
        struct replica_reports *reports = entry->value;
        struct key key;
        memcpy(&key, entry->key.data, sizeof(key));
        const struct image_topic *topic = image_find_topic_by_id(img, key.topic_id);
        const struct image_partition *p = image_find_partition(topic, key.index);
        bool ours = p != nullptr && ids_contain(p->replicas, p->replicas_count, f->parts.node_id);
        if (!reports->under_way &&
            (!ours || (!reports->again && now_ms - reports->next_ms > 2 * PAUSE_MAX_MS))) {
            vec_push(&gone, key);
        } else if (reports->again && !reports->under_way && now_ms >= reports->next_ms) {
            reports->again = false;
            if (ours)
                failures_look(f, img, topic, key.index);
        }
    }
    FOR_EACH (key, gone.items, gone.count)
        free(map_remove(&f->replicas, MAP_KEY(*key)));
    vec_deinit(&gone);
}

bool failures_under_way(const struct failures *f)
{
    MAP_FOR_EACH (entry, &f->replicas)
        if (((const struct replica_reports *)entry->value)->under_way)
            return true;
    return false;
}

int failures_wait_ms(const struct failures *f)
{
    int64_t now_ms = clock_monotonic_ms(), wait_ms = -1;
    MAP_FOR_EACH (entry, &f->replicas) {
        const struct replica_reports *reports = entry->value;
        if (!reports->again || reports->under_way)
            continue;
        int64_t left_ms = MAX(reports->next_ms - now_ms, 0);
        wait_ms = wait_ms < 0 ? left_ms : MIN(wait_ms, left_ms);
    }
    return (int)wait_ms;
}
