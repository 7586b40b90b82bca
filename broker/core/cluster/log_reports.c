/* Sends REPORT_LOGS commands. */
#include "broker/core/cluster/log_reports.h"

#include <stdlib.h>

#include "coord/image/offline.h"
#include "coord/metadata/command.h"
#include "coord/quorum/quorum.h"
#include "proto/base/clock.h"
#include "proto/base/map.h"
#include "replication/replicas/reads/reads.h"
#include "replication/replicas/recovering.h"

constexpr int LOGS_A_COMMAND = 2000;
constexpr int PAUSE_MS = 500; /* after a command that was not applied */

struct key {
    struct uuid topic_id;
    int32_t index;
};

struct log_reports {
    struct failures_parts parts; /* constant */
    struct map noted;            /* struct key -> any pointer */
    int under_way;               /* commands */
    int64_t next_ms;             /* nothing is sent before this time */
};

struct sending {
    struct inbox_message message;
    struct inbox *inbox; /* outlives `reports`, as answers may come after log_reports_free() */
    struct log_reports *reports;
    enum error_code err;
    int32_t count;
    struct command_log logs[];
};

struct log_reports *log_reports_new(const struct failures_parts *parts)
{
    struct log_reports *r = mem_zalloc(sizeof(*r));
    r->parts = *parts;
    return r;
}

void log_reports_free(struct log_reports *r)
{
    if (r != nullptr)
        map_deinit(&r->noted);
    free(r);
}

void log_reports_note(struct log_reports *r, struct uuid topic_id, int32_t index)
{
    struct key key = {topic_id, index};
    (void)map_put(&r->noted, MAP_KEY(key), r);
}

/* A report that was left out as outdated needs no second try. Its partition has changed, and is
 * noted again with the next image. */
static void answered(struct inbox_message *message)
{
    struct sending *s = CONTAINER_OF(message, struct sending, message);
    struct log_reports *r = s->reports;
    r->under_way--;
    for (int32_t i = 0; s->err != ERR_NONE && i < s->count; i++)
        log_reports_note(r, s->logs[i].topic_id, s->logs[i].partition);
    if (s->err != ERR_NONE)
        r->next_ms = clock_monotonic_ms() + PAUSE_MS;
    free(s);
}

static void done(void *arg, enum error_code err, struct slice value)
{
    struct sending *s = arg;
    (void)value;
    s->err = err;
    if (!inbox_post(s->inbox, &s->message))
        free(s);
}

static void send_logs(struct log_reports *r, const struct image *img,
                      const struct command_log *logs, int32_t count)
{
    struct sending *s = mem_alloc(sizeof(*s) + (size_t)count * sizeof(*logs));
    *s = (struct sending){
        .message.run = answered, .inbox = r->parts.inbox, .reports = r, .count = count};
    memcpy(s->logs, logs, (size_t)count * sizeof(*logs));
    struct report_logs c = {.node_id = r->parts.node_id,
                            .broker_epoch = image_find_broker(img, r->parts.node_id)->epoch,
                            .logs = s->logs,
                            .logs_count = count};
    r->under_way++;
    quorum_submit(r->parts.quorum, COMMAND(report_logs, &c), r->parts.timeout_ms, done, s);
}

/* Returns false if the image wants no report of this replica, or if its role comes later. It is
 * then noted again. */
static bool describe(const struct log_reports *r, const struct image *img, struct key key,
                     struct command_log *out)
{
    const struct image_topic *topic = image_find_topic_by_id(img, key.topic_id);
    const struct image_partition *p = image_find_partition(topic, key.index);
    bool works = replicas_works(r->parts.replicas, key.topic_id, key.index);
    if (p == nullptr || !offline_wants_report(p, r->parts.node_id, works))
        return false;
    *out = (struct command_log){
        .topic_id = key.topic_id, .partition = key.index, .leader_epoch = p->leader_epoch};
    return replicas_report(r->parts.replicas, key.topic_id, key.index, &out->report);
}

void log_reports_turn(struct log_reports *r, const struct image *img)
{
    VEC(struct command_log) logs = {0};
    if (log_reports_wait_ms(r) != 0)
        return;
    MAP_FOR_EACH (entry, &r->noted) {
        struct key key;
        struct command_log log;
        memcpy(&key, entry->key.data, sizeof(key));
        if (describe(r, img, key, &log))
            vec_push(&logs, log);
    }
    map_deinit(&r->noted);
    r->noted = (struct map){0};
    for (size_t i = 0; i < logs.count; i += LOGS_A_COMMAND)
        send_logs(r, img, logs.items + i, (int32_t)MIN(logs.count - i, LOGS_A_COMMAND));
    vec_deinit(&logs);
}

int log_reports_wait_ms(const struct log_reports *r)
{
    if (r->noted.count == 0 || r->under_way > 0)
        return -1;
    return (int)MAX(r->next_ms - clock_monotonic_ms(), 0);
}

bool log_reports_under_way(const struct log_reports *r)
{
    return r->under_way > 0;
}
