/*
 * A member of a share group. It asks one leader at a time, and acknowledges what it got before it
 * asks again. So it holds no record that it is not working on.
 */
#include <errno.h>
#include <signal.h>
#include <sysexits.h>

#include "cli/commands.h"
#include "cli/records/job.h"
#include "cli/records/member.h"
#include "cli/records/printer.h"
#include "proto/base/clock.h"
#include "proto/base/map.h"
#include "proto/records.h"

constexpr int WAIT_MS = 500; /* for records, divided among the leaders */
constexpr int ANSWER_MS = 15000;
constexpr int RENEW_MS = 1000; /* a renewal also tells whether the lock is lost */
constexpr int AGAIN_MS = 100;
constexpr int RECORDS_MAX = 500;
constexpr int FETCH_BYTES = 16 << 20;
constexpr unsigned BODY_BYTES_MAX = 1u << 30;
constexpr int VERSION_RENEW = 2;
constexpr int MODE_EXACT = 1; /* record_limit (KIP-1206) */

enum { LOST = -1, GAP, ACCEPT, RELEASE, REJECT, RENEW };
enum { SHELL_CANNOT_RUN = 126, SHELL_NOT_FOUND = 127 };

struct worker {
    struct cluster *cluster;
    struct reader reader; /* only its partitions and their leaders are used */
    struct member member;
    struct printer printer;
    const char *command; /* NULL: records are printed */
    int8_t verdict;      /* for printed records */
    struct map sessions; /* node id -> struct session */
    bool busy;           /* the last round had records */
    int status;
};

struct session {
    int32_t node;
    int16_t version;     /* of its last request */
    int32_t epoch;       /* of the next request */
    uint32_t parts_hash; /* of the partitions that it was opened with */
};

/* The records of one partition in one answer, and what becomes of them. */
struct delivery {
    struct session *session;
    struct uuid topic_id;
    struct slice topic;
    const struct share_fetch_partition_result *in;
    int32_t range; /* in acquired_records: the one that `next` is in, or before */
    int64_t next;  /* the offsets below it have their verdicts */
    VEC(struct acknowledgement_batch) verdicts;
    int32_t lock_ms;
    int64_t lock_end_ms;
    bool renews; /* the leader allows that, as far as is known */
};

/* --- The group --- */

static void assignment_take(struct worker *w, const struct share_group_heartbeat_assignment *a)
{
    struct member *m = &w->member;
    vec_clear(&w->reader.parts);
    FOR_EACH (topic, a->topic_partitions, a->topic_partitions_count) {
        int32_t i = 0;
        while (i < m->topics_count && !uuid_equal(m->ids[i], topic->topic_id))
            i++;
        if (i == m->topics_count) {
            member_disconnect(m); /* the topic was created anew; connecting reads its id */
            m->beat_ms = clock_monotonic_ms() + AGAIN_MS;
            continue;
        }
        FOR_EACH (index, topic->partitions, topic->partitions_count)
            reader_add(&w->reader, m->topics[i], *index, 0);
    }
}

static int beat(struct worker *w, int32_t epoch)
{
    struct member *m = &w->member;
    struct share_group_heartbeat_request in = {.group_id = m->group,
                                               .member_id = slice_from_text(m->id),
                                               .member_epoch = epoch,
                                               .subscribed_topic_names =
                                                   (struct slice *)(uintptr_t)m->topics,
                                               .subscribed_topic_names_count = m->topics_count};
    struct share_group_heartbeat_response out = {.error_code = member_connect(m)};
    if (out.error_code == ERR_NONE &&
        channel_version(m->coordinator, API_SHARE_GROUP_HEARTBEAT, INT16_MAX) < 1)
        out.error_code = ERR_UNSUPPORTED_VERSION;
    if (out.error_code == ERR_NONE &&
        !member_ask(m, API_SHARE_GROUP_HEARTBEAT, INT16_MAX, &in, &out))
        out = (struct share_group_heartbeat_response){.error_code = ERR_COORDINATOR_NOT_AVAILABLE};
    if (epoch < 0)
        return STATUS_DONE; /* after an error, the coordinator notices by itself */
    if (out.error_code == ERR_UNSUPPORTED_VERSION)
        return say(STATUS_REFUSED, "this cluster has no share groups. After an upgrade, "
                                   "millrace cluster upgrade switches them on");
    if (out.error_code == ERR_GROUP_ID_NOT_FOUND && epoch > 0)
        out.error_code = ERR_UNKNOWN_MEMBER_ID; /* it was deleted after this member's removal */
    if (out.error_code != ERR_NONE)
        return member_beat_failed(m, out.error_code, out.error_message);
    m->lost_ms = 0;
    m->epoch = out.member_epoch;
    m->beat_ms = clock_monotonic_ms() + out.heartbeat_interval_ms;
    if (out.assignment != nullptr)
        assignment_take(w, out.assignment);
    return STATUS_DONE;
}

static void beat_if_due(struct worker *w)
{
    if (w->status != STATUS_DONE || clock_monotonic_ms() < w->member.beat_ms)
        return;
    struct arena kept = cluster_scratch(w->cluster);
    w->status = beat(w, w->member.epoch);
    cluster_scratch_end(w->cluster, kept);
}

/* --- Sessions --- */

static struct session *session_get(struct worker *w, int32_t node)
{
    struct session *s = map_find(&w->sessions, MAP_KEY(node));
    if (s == nullptr) {
        map_put(&w->sessions, MAP_KEY(node), s = mem_zalloc(sizeof(*s)));
        s->node = node;
    }
    return s;
}

/* Returns false if the leader did not answer. Its session has ended then. */
static bool session_ask(struct worker *w, struct session *s, int16_t api_key, const void *in,
                        void *out)
{
    struct cluster_node *node = cluster_node(w->cluster, s->node);
    int16_t version = node != nullptr && cluster_stream(w->cluster, node)
                          ? channel_version(node->stream, api_key, INT16_MAX)
                          : -1;
    if (version >= 0 &&
        channel_ask(node->stream, api_key, version, in, &w->cluster->arena, out, ANSWER_MS) == 0) {
        s->version = version;
        s->epoch = s->epoch < INT32_MAX ? s->epoch + 1 : 1;
        return true;
    }
    if (node != nullptr)
        cluster_stream_close(node);
    s->epoch = 0;
    w->reader.leaders_unknown = true;
    return false;
}

/* Opens a session at the partition's present leader. After a planned change it has the locks. */
static int16_t leader_follow(struct worker *w, struct delivery *d)
{
    struct metadata_response m;
    struct share_topic_partition partition = {.partition_index = d->in->partition_index};
    struct share_fetch_request in = {.group_id = w->member.group,
                                     .member_id = slice_from_text(w->member.id),
                                     .topics = &(struct share_topic){d->topic_id, &partition, 1},
                                     .topics_count = 1};
    struct share_fetch_response out;
    w->reader.leaders_unknown = true;
    if (!cluster_metadata_again(w->cluster, &d->topic, 1, &m) || m.topics_count != 1)
        return ERR_NETWORK_EXCEPTION;
    FOR_EACH (p, m.topics->partitions, m.topics->partitions_count)
        if (p->partition_index == partition.partition_index && p->leader_id >= 0)
            d->session = session_get(w, p->leader_id);
    *d->session = (struct session){.node = d->session->node};
    return session_ask(w, d->session, API_SHARE_FETCH, &in, &out) ? out.error_code
                                                                  : ERR_NETWORK_EXCEPTION;
}

static int16_t acknowledge_send(struct worker *w, struct delivery *d,
                                struct acknowledgement_batch *batches, size_t count)
{
    struct share_topic_partition partition = {d->in->partition_index, batches, (int32_t)count};
    struct share_topic topic = {d->topic_id, &partition, 1};
    struct share_acknowledge_request in = {.group_id = w->member.group,
                                           .member_id = slice_from_text(w->member.id),
                                           .share_session_epoch = d->session->epoch,
                                           .is_renew_ack = *batches->acknowledge_types == RENEW,
                                           .topics = &topic,
                                           .topics_count = 1};
    struct share_acknowledge_response out;
    if (!session_ask(w, d->session, API_SHARE_ACKNOWLEDGE, &in, &out))
        return ERR_NETWORK_EXCEPTION;
    if (out.error_code != ERR_NONE)
        return out.error_code;
    if (out.responses_count != 1 || out.responses->partitions_count != 1)
        return ERR_UNKNOWN_SERVER_ERROR;
    /* Only the message tells a group that forbids renewals from a lock that is lost. */
    char *message = slice_to_text(out.responses->partitions->error_message);
    d->renews = d->renews && (message == nullptr || strcasestr(message, "renew") == nullptr);
    free(message);
    d->lock_ms = out.acquisition_lock_timeout_ms > 0 ? out.acquisition_lock_timeout_ms : d->lock_ms;
    return out.responses->partitions->error_code;
}

static bool is_passing(int16_t error)
{
    return error_is_retriable(error) || error == ERR_SHARE_SESSION_NOT_FOUND ||
           error == ERR_INVALID_SHARE_SESSION_EPOCH || error == ERR_SHARE_SESSION_LIMIT_REACHED;
}

static bool may_still_hold(int16_t error)
{
    return is_passing(error) && error != ERR_UNKNOWN_TOPIC_ID;
}

static int16_t acknowledge(struct worker *w, struct delivery *d,
                           struct acknowledgement_batch *batches, size_t count)
{
    struct arena kept = cluster_scratch(w->cluster);
    int16_t error = d->session->epoch == 0 ? leader_follow(w, d) : ERR_NONE;
    if (error == ERR_NONE)
        error = acknowledge_send(w, d, batches, count);
    if (is_passing(error))
        d->session->epoch = 0;
    cluster_scratch_end(w->cluster, kept);
    return error;
}

static void verdicts_send(struct worker *w, struct delivery *d)
{
    int16_t error;
    while (may_still_hold(error = acknowledge(w, d, d->verdicts.items, d->verdicts.count)) &&
           clock_monotonic_ms() < d->lock_end_ms)
        pause_ms(AGAIN_MS);
    if (error != ERR_NONE)
        (void)say_refused(error, SLICE("they may be delivered again"),
                          "records of " SLICE_FMT "-%d were not acknowledged", SLICE_ARG(d->topic),
                          d->in->partition_index);
}

/* --- Records --- */

static int8_t TYPES[] = {GAP, ACCEPT, RELEASE, REJECT, RENEW};

static struct acknowledgement_batch batch_of(int64_t first, int64_t last, int type)
{
    return (struct acknowledgement_batch){first, last, &TYPES[type], 1};
}

static void verdict_add(struct delivery *d, int64_t first, int64_t last, int type)
{
    struct acknowledgement_batch *before =
        d->verdicts.count > 0 ? &d->verdicts.items[d->verdicts.count - 1] : nullptr;
    if (before != nullptr && before->last_offset + 1 == first && *before->acknowledge_types == type)
        before->last_offset = last;
    else if (type != LOST)
        vec_push(&d->verdicts, batch_of(first, last, type));
    d->next = last + 1;
}

/* The acquired offsets below `offset` that have no verdict have no record. Returns the range that
 * `offset` is in, or NULL if it was not acquired. */
static const struct share_fetch_acquired_record *gaps_add(struct delivery *d, int64_t offset)
{
    for (; d->range < d->in->acquired_records_count; d->range++) {
        const struct share_fetch_acquired_record *r = &d->in->acquired_records[d->range];
        int64_t first = MAX(d->next, r->first_offset), last = MIN(r->last_offset, offset - 1);
        if (first <= last)
            verdict_add(d, first, last, GAP);
        if (offset <= r->last_offset)
            return offset >= MAX(r->first_offset, d->next) ? r : nullptr;
    }
    return nullptr;
}

/* Renews the lock if it is time. Returns false if it is lost. */
static bool lock_keep(struct worker *w, struct delivery *d, int64_t offset)
{
    struct acknowledgement_batch renew = batch_of(offset, offset, RENEW);
    int64_t asked_ms = clock_monotonic_ms();
    if (d->renews && asked_ms >= d->lock_end_ms - d->lock_ms + MIN(RENEW_MS, d->lock_ms / 3)) {
        int16_t error = acknowledge(w, d, &renew, 1);
        if (error == ERR_NONE)
            d->lock_end_ms = asked_ms + d->lock_ms;
        else if (d->renews && !may_still_hold(error))
            return false;
    }
    return clock_monotonic_ms() < d->lock_end_ms;
}

/* Runs the command, and returns its verdict. Meanwhile the member stays in its group. */
static int command_run(struct worker *w, struct delivery *d, const struct shown *record)
{
    struct records_job job;
    int rc = job_start(&job, w->command, record);
    if (rc < 0) {
        w->status = say(STATUS_REFUSED, "cannot run the command: %s", strerror(-rc));
        return RELEASE;
    }
    while ((rc = job_wait(&job, AGAIN_MS)) < 0 && lock_keep(w, d, record->offset))
        beat_if_due(w);
    if (rc < 0) {
        job_stop(&job);
        say(STATUS_DONE, SLICE_FMT "-%d, offset %lld, delivery %d: %s, so the command was stopped",
            SLICE_ARG(record->topic), record->partition, (long long)record->offset,
            record->delivery,
            d->renews ? "the lock is lost" : "the lock has ended and may not be renewed");
    }
    if (rc > 0)
        say(STATUS_DONE, SLICE_FMT "-%d, offset %lld, delivery %d: status %d, %s",
            SLICE_ARG(record->topic), record->partition, (long long)record->offset,
            record->delivery, rc, rc == EX_DATAERR ? "rejected" : "released");
    if (rc == SHELL_CANNOT_RUN || rc == SHELL_NOT_FOUND)
        w->status = say(STATUS_REFUSED, "the command cannot be run. The worker stops, so that it "
                                        "does not use up the deliveries of all records");
    w->printer.printed_ms = clock_monotonic_ms();
    w->reader.stopped = --w->printer.left == 0;
    return rc < 0 ? LOST : rc == 0 ? ACCEPT : rc == EX_DATAERR ? REJECT : RELEASE;
}

static bool goes_on(const struct worker *w)
{
    return w->status == STATUS_DONE && !w->reader.stopped && interrupts_seen() == 0;
}

/* 0 or -errno. */
static int batch_deliver(struct worker *w, struct delivery *d, struct slice batch,
                         const struct batch_header *h)
{
    struct slice body = SLICE("");
    struct record record;
    int rc = batch_crc_matches(batch) ? 0 : -EBADMSG;
    if (rc == 0 && !batch_is_control(h))
        rc = batch_body(batch, h, BODY_BYTES_MAX, &w->reader.scratch, &body);
    struct record_iter it = record_iter(body);
    while (rc >= 0 && goes_on(w) && (rc = record_next(&it, &record)) > 0) {
        struct shown shown =
            reader_shown(d->topic, d->in->partition_index, d->session->node, h, &record);
        const struct share_fetch_acquired_record *range = gaps_add(d, shown.offset);
        if (range == nullptr)
            continue;
        shown.delivery = range->delivery_count;
        if (w->command == nullptr)
            w->reader.stopped = !printer_print(&w->printer, &shown);
        verdict_add(d, shown.offset, shown.offset,
                    w->command != nullptr ? command_run(w, d, &shown) : w->verdict);
    }
    return MIN(rc, 0);
}

/* Records that get no verdict are released when the connection ends. */
static void partition_deliver(struct worker *w, struct delivery *d)
{
    struct slice rest = d->in->records.bytes, batch;
    struct batch_header h;
    int rc = 0;
    while (rc == 0 && goes_on(w) && (rc = batch_next(&rest, &batch, &h)) > 0)
        rc = batch_deliver(w, d, batch, &h);
    if (rc < 0)
        w->status = say(STATUS_REFUSED, SLICE_FMT "-%d has a batch that cannot be read",
                        SLICE_ARG(d->topic), d->in->partition_index);
    if (goes_on(w))
        (void)gaps_add(d, INT64_MAX);
    printer_flush(&w->printer);
    w->reader.stopped = w->reader.stopped || w->printer.error != 0;
    if (d->verdicts.count > 0 && w->printer.error == 0)
        verdicts_send(w, d);
    vec_deinit(&d->verdicts);
}

/* --- Fetching --- */

static struct slice name_of(const struct member *m, struct uuid id)
{
    for (int32_t i = 0; i < m->topics_count; i++)
        if (uuid_equal(m->ids[i], id))
            return m->topics[i];
    return SLICE("");
}

/* Names the partitions that this node leads. Other partitions than before need a new session. */
static void topics_fill(struct worker *w, struct session *s, struct share_fetch_request *in)
{
    const struct member *m = &w->member;
    struct arena *arena = &w->cluster->arena;
    uint32_t hash = 0;
    in->topics = share_fetch_share_topic_array(arena, m->topics_count);
    for (int32_t i = 0; i < m->topics_count; i++) {
        struct share_topic *t = &in->topics[in->topics_count];
        t->topic_id = m->ids[i];
        t->partitions =
            share_fetch_share_topic_partition_array(arena, (int32_t)w->reader.parts.count);
        FOR_EACH (part, w->reader.parts.items, w->reader.parts.count)
            if (part->leader == s->node && slice_equal(part->topic, m->topics[i])) {
                t->partitions[t->partitions_count++].partition_index = part->partition;
                hash = hash * 31 + hash_bytes(MAP_KEY(t->topic_id)) + (uint32_t)part->partition;
            }
        in->topics_count += t->partitions_count > 0;
    }
    s->epoch = hash == s->parts_hash ? s->epoch : 0;
    s->parts_hash = hash;
}

/* Returns false if the leader could not be asked, or has refused something. */
static bool fetch(struct worker *w, struct session *s, int wait_ms)
{
    int64_t most = w->command != nullptr ? 1 : w->printer.left > 0 ? w->printer.left : RECORDS_MAX;
    struct share_fetch_request in = {.group_id = w->member.group,
                                     .member_id = slice_from_text(w->member.id),
                                     .max_wait_ms = wait_ms,
                                     .min_bytes = 1,
                                     .max_bytes = FETCH_BYTES,
                                     .max_records = (int32_t)MIN(most, RECORDS_MAX),
                                     .batch_size = RECORDS_MAX,
                                     .share_acquire_mode = MODE_EXACT};
    struct share_fetch_response out;
    topics_fill(w, s, &in);
    in.share_session_epoch = s->epoch;
    if (!session_ask(w, s, API_SHARE_FETCH, &in, &out))
        return false;
    int16_t error = out.error_code;
    struct slice message = out.error_message;
    s->epoch = error == ERR_NONE ? s->epoch : 0;
    int64_t lock_end_ms = clock_monotonic_ms() + out.acquisition_lock_timeout_ms;
    FOR_EACH (topic, out.responses, out.responses_count)
        FOR_EACH (p, topic->partitions, topic->partitions_count) {
            struct delivery d = {s,
                                 topic->topic_id,
                                 name_of(&w->member, topic->topic_id),
                                 .in = p,
                                 .lock_ms = out.acquisition_lock_timeout_ms,
                                 .lock_end_ms = lock_end_ms,
                                 .renews = s->version >= VERSION_RENEW};
            if (p->error_code != ERR_NONE && (error == ERR_NONE || is_passing(error))) {
                error = p->error_code;
                message = p->error_message;
            }
            w->busy = w->busy || p->acquired_records_count > 0;
            if (p->acquired_records_count > 0 && goes_on(w))
                partition_deliver(w, &d);
        }
    w->reader.leaders_unknown = w->reader.leaders_unknown || error != ERR_NONE;
    if (error != ERR_NONE && !is_passing(error))
        w->status = say_refused(error, message, "records for " SLICE_FMT, SLICE_ARG(in.group_id));
    return error == ERR_NONE;
}

static void round_run(struct worker *w)
{
    struct map leaders = {0};
    FOR_EACH (part, w->reader.parts.items, w->reader.parts.count)
        if (part->leader >= 0)
            map_put(&leaders, MAP_KEY(part->leader), session_get(w, part->leader));
    int64_t beat_in_ms = MAX(w->member.beat_ms - clock_monotonic_ms(), 1);
    int wait_ms = printer_patience_ms(&w->printer, (int)MIN(beat_in_ms, WAIT_MS));
    bool smooth = leaders.count > 0, was_busy = w->busy;
    w->busy = false;
    MAP_FOR_EACH (entry, &leaders) {
        struct arena kept = cluster_scratch(w->cluster);
        bool hurry = leaders.count > 1 && (was_busy || w->busy);
        if (goes_on(w) && !fetch(w, entry->value, hurry ? 0 : wait_ms / (int)leaders.count))
            smooth = false;
        cluster_scratch_end(w->cluster, kept);
    }
    map_deinit(&leaders);
    if (!smooth && !w->busy)
        pause_ms(MIN(wait_ms, AGAIN_MS));
}

static int options_read(struct worker *w, const struct args *a)
{
    bool release = arg(a, "release") != nullptr, reject = arg(a, "reject") != nullptr;
    w->command = arg(a, "exec");
    w->verdict = release ? RELEASE : reject ? REJECT : ACCEPT;
    if (release + reject + (w->command != nullptr) > 1)
        return say(STATUS_USAGE, "choose one of --exec, --release and --reject");
    if (w->command != nullptr && (slice_is_blank(slice_from_text(w->command)) ||
                                  arg(a, "format") != nullptr || w->cluster->json))
        return say(STATUS_USAGE, "--exec needs a command, and prints no records by itself");
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, the command's status is lost */
    return printer_read(w->cluster, a, &w->printer);
}

int run_queue_consume(struct cluster *c, const struct args *a)
{
    static struct worker w;
    struct metadata_response found;
    int32_t topics = (int32_t)a->words.count - 1;
    struct slice *names = cluster_names(c, a->words.items + 1, topics);
    w.cluster = c;
    int status = options_read(&w, a);
    if (status == STATUS_DONE)
        status = cluster_topics(c, names, topics, &found);
    if (status != STATUS_DONE)
        return status;
    reader_start(&w.reader, c, nullptr, nullptr);
    member_start(&w.member, c, &w.reader, slice_from_text(a->words.items[0]), names, topics);
    interrupts_catch();
    while (goes_on(&w) && printer_patience_ms(&w.printer, 1) > 0) {
        beat_if_due(&w);
        if (w.status == STATUS_DONE)
            w.status = reader_find_leaders(&w.reader);
        if (w.status == STATUS_DONE)
            round_run(&w);
    }
    if (w.member.epoch > 0)
        (void)beat(&w, -1);
    member_disconnect(&w.member);
    MAP_FOR_EACH (entry, &w.sessions)
        free(entry->value);
    map_deinit(&w.sessions);
    reader_stop(&w.reader);
    return printer_end(&w.printer, w.status != STATUS_DONE ? w.status : interrupts_seen());
}
