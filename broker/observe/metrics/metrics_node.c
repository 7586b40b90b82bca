/* This broker: its threads, connections, replicas and log folders. */
#include <sys/statvfs.h>

#include "broker/core/access/sasl/sasl.h"
#include "broker/core/cluster/wiring.h"
#include "broker/core/net/tls.h"
#include "broker/core/requests/server.h"
#include "broker/core/requests/strangers.h"
#include "broker/observe/metrics/metrics_internal.h"
#include "replication/replicas/reads/reads.h"
#include "replication/replicas/strays.h"
#include "replication/replicas/writer.h"

/* Kafka has network threads and request handlers. Here the same threads do both. */
static void threads_print(const struct services *from, struct exposition *e)
{
    static const char HELP[] =
        "Share of the last 30 s in which the network threads had nothing to do, from 0 to 1.";
    int threads;
    int64_t busy_us = net_busy_us(from->net, &threads);
    struct window_point last = metrics_window(from->counters, WINDOW_THREADS, busy_us, 0);
    double idle = 1 - (double)last.sum / ((double)MAX(last.at_us, (int64_t)1) * MAX(threads, 1));
    idle = MIN(MAX(idle, 0.0), 1.0);
    metric_one(e, "kafka_network_socketserver_networkprocessoravgidle_percent", "gauge", HELP,
               idle);
    metric_one(e, "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", "gauge",
               HELP, idle);
}

static void connections_print(const struct services *from, struct exposition *e)
{
    const struct listener *l;
    metric_one(e, "kafka_server_socketserver_connections", "gauge",
               "Open connections of clients and other brokers.", server_connections(from->server));
    if (!metric_begin(e, "kafka_server_socket_server_metrics_connection_count", "gauge",
                      "Open connections of each listener."))
        return;
    for (int i = 0; (l = server_listener(from->server, i)) != nullptr; i++) {
        metric_row(e, "kafka_server_socket_server_metrics_connection_count");
        metric_label(e, "listener", slice_from_text(listener_name(l)));
        metric_value(e, listener_connections(l));
    }
}

static void logins_print(const struct services *from, struct exposition *e)
{
    static const struct metric_family LOGINS[LOGIN_ENDS] = {
        [LOGIN_DONE] = {"kafka_server_socket_server_metrics_successful_authentication_total",
                        "counter", "Clients that logged in by SASL."},
        [LOGIN_FAILED] = {"kafka_server_socket_server_metrics_failed_authentication_total",
                          "counter", "Logins by SASL that were refused."},
        [LOGIN_DONE_AGAIN] =
            {"kafka_server_socket_server_metrics_successful_reauthentication_total", "counter",
             "Clients that logged in again on their connection."},
        [LOGIN_FAILED_AGAIN] = {"kafka_server_socket_server_metrics_failed_reauthentication_total",
                                "counter", "Refused logins of clients that had logged in before."},
    };
    const struct listener *l;
    for (int end = 0; end < LOGIN_ENDS; end++) {
        const struct metric_family *f = &LOGINS[end];
        if (!metric_begin(e, f->name, f->type, f->help))
            continue;
        for (int i = 0; (l = server_listener(from->server, i)) != nullptr; i++) {
            if (listener_sasl(l) == nullptr)
                continue;
            metric_row(e, f->name);
            metric_label(e, "listener", slice_from_text(listener_name(l)));
            metric_value(e, listener_logins(l, (enum login_end)end));
        }
    }
}

static void mechanisms_print(const struct services *from, struct exposition *e)
{
    const struct listener *l;
    static const char NAME[] = "millrace_logins_total";
    if (!metric_begin(e, NAME, "counter", "Logins by SASL, first and repeated ones."))
        return;
    for (int i = 0; (l = server_listener(from->server, i)) != nullptr; i++) {
        const struct sasl *sasl = listener_sasl(l);
        int32_t count = 0;
        const struct slice *names = sasl != nullptr ? sasl_mechanisms(sasl, &count) : nullptr;
        for (int m = 0; m < count; m++) {
            for (int good = 0; good <= 1; good++) {
                metric_row(e, NAME);
                metric_label(e, "listener", slice_from_text(listener_name(l)));
                metric_label(e, "mechanism", names[m]);
                metric_label(e, "result", good ? SLICE("successful") : SLICE("failed"));
                metric_value(e, sasl_logins(sasl, m, good));
            }
        }
    }
}

static void strangers_print(const struct services *from, struct exposition *e)
{
    static const char *const REASONS[STRANGER_ENDS] = {[STRANGER_NO_ROOM] = "no_room",
                                                       [STRANGER_LATE] = "timeout",
                                                       [STRANGER_FRAME_SIZE] = "size"};
    static const char NAME[] = "millrace_connections_closed_before_login_total";
    const struct listener *l;
    if (!metric_begin(e, NAME, "counter", "Connections that a limit closed before their login."))
        return;
    for (int i = 0; (l = server_listener(from->server, i)) != nullptr; i++) {
        const struct strangers *s = listener_strangers(l);
        for (int end = 0; s != nullptr && end < STRANGER_ENDS; end++) {
            metric_row(e, NAME);
            metric_label(e, "listener", slice_from_text(listener_name(l)));
            metric_label(e, "reason", slice_from_text(REASONS[end]));
            metric_value(e, atomic_load(&s->closed[end]));
        }
    }
}

static void certificates_print(const struct services *from, struct exposition *e)
{
    static const struct {
        const char *name, *help;
    } METRICS[] = {{"millrace_certificate_expiry_timestamp_seconds",
                    "When the listener's certificate expires, as Unix time."},
                   {"millrace_certificate_renewal_refused",
                    "1 while the listener has renewed files that it cannot use."}};
    struct tls_state states[TLS_STATES_MAX];
    int count = tls_states(from->config, states);
    FOR_EACH (m, METRICS, ARRAY_COUNT(METRICS)) {
        if (!metric_begin(e, m->name, "gauge", m->help))
            continue;
        FOR_EACH (s, states, count) {
            metric_row(e, m->name);
            metric_label(e, "listener", slice_from_text(s->listener));
            metric_value(e, m == METRICS ? s->expires_s : s->refused[0] != '\0');
        }
    }
}

struct replica_counts {
    int leaders, partitions, under_min_isr, at_min_isr, offline;
};

static void replica_count(void *arg, struct replica *r)
{
    struct replica_counts *c = arg;
    struct replica_view view = replica_view(r);
    bool leads = view.online && view.role == PARTITION_LEADER;
    c->partitions++;
    c->offline += !view.online;
    c->leaders += leads;
    c->under_min_isr += leads && view.under_min_isr;
    c->at_min_isr += leads && view.at_min_isr;
}

static void replicas_print(const struct services *from, struct exposition *e)
{
    struct replica_counts c = {0};
    int64_t shrinks, expands;
    replicas_each(from->replicas, replica_count, &c);
    wiring_isr_changes(from->wiring, &shrinks, &expands);
    metric_one(e, "kafka_server_kafkaserver_brokerstate", "gauge",
               "Kafka's number for the state of this broker: 2 while it loads its logs, then 3.",
               replicas_logs_left(from->replicas) > 0 ? 2 : 3);
    metric_one(e, "kafka_server_replicamanager_partitioncount", "gauge",
               "Partitions that have a replica on this broker.", c.partitions);
    metric_one(e, "kafka_server_replicamanager_leadercount", "gauge",
               "Partitions that this broker leads.", c.leaders);
    metric_one(e, "kafka_server_replicamanager_underminisrpartitioncount", "gauge",
               "Partitions led by this broker whose ISR is too small for writes with acks=all.",
               c.under_min_isr);
    metric_one(e, "kafka_server_replicamanager_atminisrpartitioncount", "gauge",
               "Partitions led by this broker whose ISR is just large enough for writes with "
               "acks=all.",
               c.at_min_isr);
    metric_one(e, "kafka_server_replicamanager_offlinereplicacount", "gauge",
               "Replicas on this broker that are offline: their log folder failed or their log is "
               "damaged.",
               c.offline);
    metric_one(e, "kafka_server_replicamanager_isrshrinks_total", "counter",
               "How often this broker, as the leader, removed replicas from an ISR.",
               (double)shrinks);
    metric_one(e, "kafka_server_replicamanager_isrexpands_total", "counter",
               "How often this broker, as the leader, added a replica to an ISR.", (double)expands);
    metric_one(
        e, "kafka_log_logmanager_remaininglogstorecover", "gauge",
        "Logs that are not loaded yet. This broker serves no partitions until all are loaded.",
        replicas_logs_left(from->replicas));
}

static void dir_print(const struct services *from, struct exposition *e, const char *name,
                      const char *help, bool free)
{
    struct statvfs disk;
    if (!metric_begin(e, name, "gauge", help))
        return;
    for (int i = 0; i < replicas_dirs_count(from->replicas); i++) {
        const char *path = replicas_dir_path(from->replicas, i);
        if (replicas_dir_failed(from->replicas, i) || statvfs(path, &disk) != 0)
            continue;
        metric_row(e, name);
        metric_label(e, "dir", slice_from_text(path));
        metric_value(e, (int64_t)((free ? disk.f_bavail : disk.f_blocks) * disk.f_frsize));
    }
}

static void journals_print(const struct services *from, struct exposition *e)
{
    static const struct metric_family FAMILIES[JOURNAL_COUNTS] = {
        [JOURNAL_SYNCS] = {"millrace_journal_syncs_total", "counter",
                           "Syncs of the log folder's journal."},
        [JOURNAL_ENTRIES] = {"millrace_journal_entries_total", "counter",
                             "Flushes of partitions that these syncs made durable."},
        [JOURNAL_WRITTEN_BYTES] = {"millrace_journal_written_bytes_total", "counter",
                                   "Bytes written to the journal."},
        [JOURNAL_REFUSALS] = {"millrace_journal_full_total", "counter",
                              "Flushes that synced their segment, because the journal was full."},
        [JOURNAL_SEGMENT_SYNCS] = {"millrace_journal_segment_syncs_total", "counter",
                                   "Segments that were synced to make room in the journal."},
        [JOURNAL_USED_BYTES] = {"millrace_journal_used_bytes", "gauge",
                                "Bytes of the journal that a start after a crash would replay."},
        [JOURNAL_FAILED] = {"millrace_journal_failed", "gauge",
                            "1 if a failed sync has ended the journal until the next start."},
        [JOURNAL_HOLDING] = {"millrace_journal_holding", "gauge",
                             "1 while appends wait in memory for one larger write."},
    };
    for (int kind = 0; kind < JOURNAL_COUNTS; kind++) {
        const struct metric_family *f = &FAMILIES[kind];
        if (!metric_begin(e, f->name, f->type, f->help))
            continue;
        for (int i = 0; i < replicas_dirs_count(from->replicas); i++) {
            metric_row(e, f->name);
            metric_label(e, "dir", slice_from_text(replicas_dir_path(from->replicas, i)));
            metric_value(e, writer_counts(from->replicas, i)->of[kind]);
        }
    }
}

static void dirs_print(const struct services *from, struct exposition *e)
{
    int failed = 0;
    for (int i = 0; i < replicas_dirs_count(from->replicas); i++)
        failed += replicas_dir_failed(from->replicas, i);
    metric_one(e, "kafka_log_logmanager_offlinelogdirectorycount", "gauge",
               "Log folders that have failed.", failed);
    dir_print(from, e, "millrace_log_dir_free_bytes",
              "Space that the log folder's disk has left for this broker.", true);
    dir_print(from, e, "millrace_log_dir_total_bytes", "Size of the log folder's disk.", false);
    journals_print(from, e);
    struct strays_size strays = strays_size(from->replicas);
    metric_one(e, "millrace_stray_folders", "gauge",
               "Folders that are set aside as *-stray, counted once a minute.",
               (double)strays.folders);
    metric_one(e, "millrace_stray_bytes", "gauge", "Size of the records in these folders.",
               (double)strays.bytes);
}

void metrics_node_print(const struct services *from, struct exposition *e)
{
    threads_print(from, e);
    connections_print(from, e);
    logins_print(from, e);
    mechanisms_print(from, e);
    strangers_print(from, e);
    certificates_print(from, e);
    replicas_print(from, e);
    dirs_print(from, e);
}
