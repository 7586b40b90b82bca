/* Looks for the usual problems of a cluster, as a client on this machine sees it. */
#include "cli/admin/doctor.h"

#include <errno.h>
#include <openssl/x509.h>
#include <stdarg.h>
#include <stdio.h>

#include "cli/commands.h"
#include "cli/output/table.h"
#include "proto/base/clock.h"
#include "proto/base/clock_vote.h"
#include "proto/base/json.h"

#define CLOCKS_MS        10000 /* the largest accepted difference between clocks */
#define CERTIFICATE_DAYS 21
#define NAMES_MAX        5
#define DISK_PERCENT     10

void doctor_tell(struct doctor *d, enum finding finding, const char *check, const char *hint,
                 const char *fmt, ...)
{
    static const char *const WORDS[] = {"ok", "note", "BAD"}, *const NAMES[] = {"ok", "note",
                                                                                "bad"};
    char text[2048];
    struct buffer b = {0};
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    d->bad += finding == FINDING_BAD;
    if (d->cluster->json) {
        json_open(&b, '{');
        json_key_text(&b, "finding", slice_from_text(NAMES[finding]));
        json_key_text(&b, "check", slice_from_text(check));
        json_key_text(&b, "text", slice_from_text(text));
        json_key_text(&b, "hint", slice_from_text(hint));
        json_close(&b, '}');
        json_print(&b);
    } else {
        text_show(&b, slice_from_text(text), true);
        printf("%-5s " SLICE_FMT "\n", WORDS[finding], SLICE_ARG(buffer_slice(&b)));
        if (hint != NULL)
            printf("      %s\n", hint);
        fflush(stdout); /* the next check may take long */
    }
    buffer_deinit(&b);
}

void doctor_names_add(struct doctor_names *n, struct slice name)
{
    if (n->count++ < NAMES_MAX)
        buffer_printf(&n->text, "%s" SLICE_FMT, n->count > 1 ? ", " : "", SLICE_ARG(name));
}

void doctor_names_tell(struct doctor *d, enum finding finding, const char *check,
                       struct doctor_names *n, const char *what)
{
    if (n->count > NAMES_MAX)
        buffer_printf(&n->text, " and %d more", n->count - NAMES_MAX);
    if (n->count > 0)
        doctor_tell(d, finding, check, n->hint, "%s: " SLICE_FMT, what,
                    SLICE_ARG(buffer_slice(&n->text)));
    buffer_deinit(&n->text);
}

/* --- addresses --- */

static bool is_loopback(const char *host)
{
    return strcmp(host, "localhost") == 0 || strncmp(host, "127.", 4) == 0 ||
           strcmp(host, "::1") == 0;
}

/* Says what to do about an advertised address that cannot be used. */
static void advertised_tell(struct doctor *d, const struct cluster_node *node, const char *why)
{
    const char *hint =
        "If it runs, advertised.listeners has to name an address that works from here: "
        "clients get it from the cluster.";
    if (is_loopback(node->host) && !is_loopback(d->cluster->first->host))
        hint = "That works only on the broker's own machine: advertised.listeners has to name an "
               "address that clients can reach.";
    doctor_tell(d, FINDING_BAD, "advertised", hint, "broker %d is advertised as %s:%d: %s",
                node->id, node->host, node->port, why);
}

static int certificate_days(const struct channel *channel)
{
    int days = INT32_MAX, seconds;
    X509 *certificate = channel->ssl != NULL ? SSL_get1_peer_certificate(channel->ssl) : NULL;
    if (certificate != NULL)
        ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate));
    X509_free(certificate);
    return days;
}

/* Whether a broker belongs to the cluster that named it. */
static bool is_same_cluster(struct doctor *d, struct cluster_node *node, struct slice cluster_id)
{
    struct metadata_request in = {0};
    struct metadata_response out;
    int status = cluster_ask(d->cluster, node->channel, API_METADATA, 12, &in, &out);
    return status != STATUS_DONE || slice_equal(out.cluster_id, cluster_id);
}

static void node_check(struct doctor *d, struct cluster_node *node, struct slice cluster_id)
{
    struct buffer why = {0};
    int64_t start_us = clock_monotonic_us();
    int rc = channel_open(&d->cluster->rules, node->host, node->port, &node->channel, &why);
    if (rc < 0) {
        char *reason = slice_to_text(buffer_slice(&why));
        node->channel = NULL;
        advertised_tell(d, node, reason);
        free(reason);
    } else if (!is_same_cluster(d, node, cluster_id)) {
        doctor_tell(d, FINDING_BAD, "advertised", NULL,
                    "%s:%d should be broker %d, but belongs to another cluster", node->host,
                    node->port, node->id);
    } else {
        doctor_tell(d, FINDING_GOOD, "advertised", NULL, "broker %d answers at %s:%d, in %.1f ms",
                    node->id, node->host, node->port,
                    (double)(clock_monotonic_us() - start_us) / 1000);
    }
    int days = node->channel != NULL ? certificate_days(node->channel) : INT32_MAX;
    if (days < CERTIFICATE_DAYS)
        doctor_tell(d, FINDING_BAD, "certificate", NULL,
                    "the certificate of broker %d is valid for %d more days", node->id, days);
    buffer_deinit(&why);
}

/* Tries each address that clients may begin with. The first one that answers is used. */
static int bootstrap_check(struct doctor *d)
{
    struct cluster *c = d->cluster;
    const char *servers = setting(&c->settings, "bootstrap.servers");
    struct slice rest = slice_from_text(servers != NULL ? servers : "127.0.0.1:9092"), entry;
    int status = login_rules_read(&c->rules, &c->settings);
    bool denied = false;
    arena_init(&c->arena, 0);
    while (status == STATUS_DONE && slice_next(&rest, ',', &entry)) {
        struct channel *channel = NULL;
        struct buffer why = {0};
        char *host = NULL;
        int32_t port;
        if (address_read(entry, &host, &port) < 0)
            return say(STATUS_USAGE, "\"" SLICE_FMT "\" is not an address: write it as host:port",
                       SLICE_ARG(entry));
        int rc = channel_open(&c->rules, host, port, &channel, &why);
        denied = denied || rc == -EACCES;
        if (rc < 0)
            doctor_tell(d, FINDING_BAD, "bootstrap", NULL, "%s:%d does not answer: " SLICE_FMT,
                        host, port, SLICE_ARG(buffer_slice(&why)));
        else
            doctor_tell(d, FINDING_GOOD, "bootstrap", NULL, "%s:%d answers", host, port);
        if (c->first == NULL)
            c->first = channel;
        else
            channel_close(channel);
        buffer_deinit(&why);
        free(host);
    }
    if (status == STATUS_DONE && c->first == NULL)
        return denied ? STATUS_DENIED : STATUS_UNREACHED;
    return status;
}

/* --- machines --- */

/* A broker reports the last fetch time of each voter, by its own clock or by the controller's.
 * *theirs_ms is the latest of these times; -1: the broker reports none. */
static int clock_ask(struct doctor *d, struct channel *channel, int64_t *theirs_ms)
{
    struct describe_quorum_partition partition = {0};
    struct describe_quorum_topic topic = {
        .topic_name = SLICE("__cluster_metadata"), .partitions = &partition, .partitions_count = 1};
    struct describe_quorum_request in = {.topics = &topic, .topics_count = 1};
    struct describe_quorum_response out;
    *theirs_ms = -1;
    if (channel_version(channel, API_DESCRIBE_QUORUM, INT16_MAX) < 1)
        return STATUS_DONE;
    int status = cluster_ask(d->cluster, channel, API_DESCRIBE_QUORUM, INT16_MAX, &in, &out);
    if (status != STATUS_DONE || out.topics_count != 1 || out.topics->partitions_count != 1)
        return status;
    FOR_EACH (voter, out.topics->partitions->current_voters,
              out.topics->partitions->current_voters_count)
        *theirs_ms = MAX(*theirs_ms, voter->last_fetch_timestamp);
    return STATUS_DONE;
}

struct broker_clock {
    int32_t node_id;
    int64_t ahead_ms; /* of the clock here */
};

static void outliers_tell(struct doctor *d, const struct broker_clock *clocks, size_t count)
{
    FOR_EACH (clock, clocks, count) {
        size_t near = 0;
        FOR_EACH (other, clocks, count)
            near += llabs(other->ahead_ms - clock->ahead_ms) <= CLOCK_FAR_MS;
        if (2 * near <= count)
            doctor_tell(d, FINDING_BAD, "clock",
                        "A Millrace broker with such a clock expires nothing, so its disks fill. "
                        "Correct the clock.",
                        "no majority of the brokers agrees with the clock of broker %d",
                        clock->node_id);
    }
}

static int clocks_compare(struct doctor *d, struct broker_clock *clocks, size_t *count)
{
    bool agree = false, apart = false;
    for (size_t i = 0; i < d->cluster->nodes.count; i++) {
        const struct cluster_node *node = &d->cluster->nodes.items[i];
        int64_t theirs_ms = -1;
        int status = node->channel != NULL ? clock_ask(d, node->channel, &theirs_ms) : STATUS_DONE;
        int64_t apart_ms = llabs(clock_wall_ms() - theirs_ms);
        if (status != STATUS_DONE)
            return status;
        if (theirs_ms > 0)
            clocks[(*count)++] = (struct broker_clock){node->id, theirs_ms - clock_wall_ms()};
        agree = agree || (theirs_ms > 0 && apart_ms <= CLOCKS_MS);
        if (theirs_ms <= 0 || apart_ms <= CLOCKS_MS)
            continue;
        apart = true;
        doctor_tell(
            d, FINDING_BAD, "clock", NULL,
            "the time on broker %d is %lld s %s than here: timestamps and retention are affected",
            node->id, (long long)apart_ms / 1000,
            theirs_ms > clock_wall_ms() ? "later" : "earlier");
    }
    if (agree && !apart)
        doctor_tell(d, FINDING_GOOD, "clock", NULL, "the clocks agree");
    return STATUS_DONE;
}

static int clocks_check(struct doctor *d)
{
    struct broker_clock *clocks = mem_alloc((d->cluster->nodes.count + 1) * sizeof(*clocks));
    size_t count = 0;
    int status = clocks_compare(d, clocks, &count);
    outliers_tell(d, clocks, count);
    free(clocks);
    return status;
}

static void disk_check(struct doctor *d, int32_t node_id,
                       const struct describe_log_dirs_result *dir)
{
    char room[24];
    if (dir->error_code == ERR_REPLICA_NOT_AVAILABLE) {
        doctor_tell(d, FINDING_BAD, "disk", NULL,
                    "broker %d is still loading its logs in " SLICE_FMT, node_id,
                    SLICE_ARG(dir->log_dir));
        return;
    }
    if (dir->error_code != ERR_NONE) {
        doctor_tell(d, FINDING_BAD, "disk", NULL, "broker %d cannot use " SLICE_FMT ": %s", node_id,
                    SLICE_ARG(dir->log_dir), error_name(dir->error_code));
        return;
    }
    if (dir->total_bytes <= 0)
        return;
    bytes_text(dir->usable_bytes, room);
    int64_t percent = dir->usable_bytes * 100 / dir->total_bytes;
    doctor_tell(d, percent < DISK_PERCENT ? FINDING_BAD : FINDING_GOOD, "disk", NULL,
                "broker %d has %s (%lld %%) left in " SLICE_FMT, node_id, room, (long long)percent,
                SLICE_ARG(dir->log_dir));
}

static void strays_tell(struct doctor *d, int32_t node_id, int64_t bytes)
{
    char size[24];
    bytes_text(bytes, size);
    doctor_tell(d, FINDING_NOTE, "disk", "Delete those that you no longer need.",
                "broker %d keeps %s of records in folders that end with -stray", node_id, size);
}

static int disks_check(struct doctor *d)
{
    struct describe_log_dirs_request in = {0};
    struct describe_log_dirs_response out;
    int status = STATUS_DONE;
    for (size_t i = 0; i < d->cluster->nodes.count && status == STATUS_DONE; i++) {
        const struct cluster_node *node = &d->cluster->nodes.items[i];
        if (node->channel == NULL ||
            channel_version(node->channel, API_DESCRIBE_LOG_DIRS, INT16_MAX) < 4)
            continue;
        status =
            cluster_ask(d->cluster, node->channel, API_DESCRIBE_LOG_DIRS, INT16_MAX, &in, &out);
        if (status == STATUS_DONE && out.error_code == ERR_CLUSTER_AUTHORIZATION_FAILED) {
            doctor_tell(d, FINDING_NOTE, "access", "Allow it DESCRIBE on the cluster",
                        "this user may not see clocks, disks, or other users' topics and groups");
            return STATUS_DONE;
        }
        for (int32_t k = 0; status == STATUS_DONE && k < out.results_count; k++)
            disk_check(d, node->id, &out.results[k]);
        if (status == STATUS_DONE && out.stray_bytes > 0)
            strays_tell(d, node->id, out.stray_bytes);
        if (status == STATUS_DONE && out.refused_renewal.size > 0)
            doctor_tell(d, FINDING_BAD, "certificate", "Correct the file. No restart is needed.",
                        "broker %d refused a renewal, and uses the old files: " SLICE_FMT, node->id,
                        SLICE_ARG(out.refused_renewal));
        if (status == STATUS_DONE && out.store_failure.size > 0)
            doctor_tell(d, FINDING_BAD, "store",
                        "Until it works, tiered topics fill the disks, and old records cannot be "
                        "read.",
                        "the store fails for broker %d: " SLICE_FMT, node->id,
                        SLICE_ARG(out.store_failure));
    }
    return status;
}

/* Brokers of one version serve the same requests. */
static void versions_check(struct doctor *d)
{
    const struct cluster_node *first = NULL;
    FOR_EACH (node, d->cluster->nodes.items, d->cluster->nodes.count) {
        if (node->channel == NULL)
            continue;
        first = first != NULL ? first : node;
        const struct api_versions_response *a = first->channel->versions;
        const struct api_versions_response *b = node->channel->versions;
        bool same = a->api_keys_count == b->api_keys_count;
        for (int32_t i = 0; same && i < a->api_keys_count; i++)
            same = a->api_keys[i].api_key == b->api_keys[i].api_key &&
                   a->api_keys[i].max_version == b->api_keys[i].max_version;
        if (!same) {
            doctor_tell(d, FINDING_NOTE, "versions", NULL,
                        "brokers %d and %d run different versions", first->id, node->id);
            return;
        }
    }
}

int run_doctor(struct cluster *c, const struct args *a)
{
    struct doctor d = {.cluster = c};
    struct metadata_response m;
    (void)a;
    int status = bootstrap_check(&d);
    if (status == STATUS_DONE)
        status = cluster_metadata(c, NULL, -1, &m);
    for (size_t i = 0; i < c->nodes.count && status == STATUS_DONE; i++)
        node_check(&d, &c->nodes.items[i], m.cluster_id);
    if (status == STATUS_DONE) {
        versions_check(&d);
        status = clocks_check(&d);
    }
    if (status == STATUS_DONE)
        status = disks_check(&d);
    if (status == STATUS_DONE)
        status = doctor_quorum(&d);
    if (status == STATUS_DONE)
        status = doctor_topics(&d, &m);
    if (status == STATUS_DONE)
        status = doctor_groups(&d);
    if (c->first != NULL)
        cluster_stop(c);
    if (status == STATUS_DONE && !c->json)
        printf(d.bad == 0 ? "Everything looks well.\n" : "Something is wrong: %d.\n", d.bad);
    return status == STATUS_DONE && d.bad > 0 ? STATUS_REFUSED : status;
}
