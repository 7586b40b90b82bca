/* millrace bench: makes the plan, and runs its steps until somebody falls behind. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "cli/bench/load.h"
#include "cli/bench/own_topic.h"
#include "cli/bench/report.h"
#include "cli/commands.h"
#include "cli/output/table.h"

#define RATES "1,2,5,10,20,50,100,200,500,1000"
constexpr int DISK_MB = 10000;

/* --- the plan --- */

static int numbers_read(struct plan *p, const struct args *a)
{
    const struct {
        const char *name;
        int64_t min, max, initial, *out;
    } numbers[] = {
        {"partitions", 1, 10000, 100, &p->partitions},
        {"replicas", 1, INT16_MAX, 0, &p->replicas},
        {"seconds", 1, 3600, 5, &p->seconds},
        {"record-size", 1, 1000000, 1024, &p->record_bytes},
        {"linger", 0, 100, 5, &p->linger_ms},
        {"in-flight", 1, 1000, 5, &p->in_flight},
        {"disk", 1, INT32_MAX, DISK_MB, &p->disk_bytes},
    };
    int status = STATUS_DONE;
    for (size_t i = 0; i < ARRAY_COUNT(numbers) && status == STATUS_DONE; i++) {
        *numbers[i].out = numbers[i].initial;
        status = arg_number(a, numbers[i].name, numbers[i].min, numbers[i].max, numbers[i].out);
    }
    p->disk_bytes *= PLAN_MB;
    return status;
}

static int producer_settings_read(struct plan *p, struct settings *s, const struct args *a)
{
    static const char *const UNUSED[][2] = {{"compression.type", "none"},
                                            {"enable.idempotence", "false"},
                                            {"transactional.id", ""},
                                            {"partitioner", ""}};
    FOR_EACH (it, UNUSED, ARRAY_COUNT(UNUSED))
        if (setting(s, (*it)[0]) != nullptr && !setting_is(s, (*it)[0], (*it)[1]))
            say(STATUS_DONE, "%s has no effect here", (*it)[0]);
    const char *acks = arg(a, "acks") != nullptr ? arg(a, "acks") : setting(s, "acks");
    p->acks = acks != nullptr && strcmp(acks, "1") == 0 ? 1 : -1;
    if (acks == nullptr || p->acks == 1 || strcmp(acks, "-1") == 0 || strcasecmp(acks, "all") == 0)
        return STATUS_DONE;
    return say(STATUS_USAGE, "--acks needs all or 1, not \"%s\"%s", acks,
               strcmp(acks, "0") == 0 ? ": without an answer there is nothing to measure" : "");
}

static int options_read(struct plan *p, struct cluster *c, const struct args *a)
{
    const char *rates = arg(a, "rates") != nullptr ? arg(a, "rates") : RATES;
    const char *wrong = plan_rates_read(p, rates);
    if (wrong != nullptr)
        return say(STATUS_USAGE, "--rates %s, not \"%s\"", wrong, rates);
    int status = numbers_read(p, a);
    if (status == STATUS_DONE && p->rates[0] * p->seconds < p->record_bytes)
        return say(STATUS_USAGE, "at the first rate, no record of %lld bytes is due within %lld s",
                   (long long)p->record_bytes, (long long)p->seconds);
    return status == STATUS_DONE ? producer_settings_read(p, &c->settings, a) : status;
}

/* Every broker may become a leader, so each must be within reach. */
static int brokers_check(struct plan *p, struct cluster *c)
{
    struct metadata_response m;
    struct channel *channel;
    int status = cluster_metadata(c, nullptr, 0, &m);
    if (status != STATUS_DONE)
        return status;
    if (m.brokers_count == 0)
        return say(STATUS_REFUSED, "the cluster has no broker that serves. See millrace doctor");
    if (p->replicas == 0)
        p->replicas = MIN(m.brokers_count, 3);
    for (int32_t i = 0; i < m.brokers_count && status == STATUS_DONE; i++)
        status = cluster_connect(c, m.brokers[i].node_id, &channel);
    return status;
}

/* Default rates that do not fit are left out. Those that the user has named are refused. */
static int disk_fit(struct plan *p, struct cluster *c, const struct args *a)
{
    /* All replicas may be on one disk, as when a cluster is tried on one machine. */
    int64_t room = arg(a, "disk") == nullptr ? own_topic_room(c) : -1;
    bool tight = room >= 0 && room / 2 < p->disk_bytes;
    if (tight)
        p->disk_bytes = room / 2;
    int count = p->rates_count;
    while (count > 0 && plan_bytes(p, count) > (double)p->disk_bytes)
        count--;
    if (count == p->rates_count)
        return STATUS_DONE;
    char limit[24];
    bytes_text(p->disk_bytes, limit);
    bool refused = count == 0 || arg(a, "rates") != nullptr;
    double needed_mb =
        plan_bytes(p, arg(a, "rates") != nullptr ? p->rates_count : count + 1) / PLAN_MB;
    p->rates_count = count;
    return say(refused ? STATUS_USAGE : STATUS_DONE,
               "%s%g MB/s would write more than %s%s. --disk %.0f allows it",
               refused ? "nothing was done: " : "the higher rates are left out: ",
               (double)p->rates[count] / PLAN_MB, limit,
               tight ? ", which is half of what a broker's disk has free" : "", needed_mb + 0.5);
}

/* --- the run --- */

/* From now on these signals only make the descriptor readable. SIGHUP comes when the terminal is
 * closed. After `nohup` it is ignored, and would still be delivered if it were blocked. */
static int signals_open(void)
{
    struct sigaction hangup;
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    if (sigaction(SIGHUP, nullptr, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
        sigaddset(&signals, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int step_check(const struct step *s, const struct load *l)
{
    if (s->acknowledged < s->records)
        return say_refused(load_error(l), SLICE_NULL,
                           "%lld of %lld records were not acknowledged in time",
                           (long long)(s->records - s->acknowledged), (long long)s->records);
    return ferror(stdout) ? say(STATUS_REFUSED, "cannot write the output") : STATUS_DONE;
}

static int steps_run(const struct plan *p, struct load *l, bool json, struct outcome *o)
{
    struct step *s = mem_alloc(sizeof(*s));
    /* A new partition may take long for its first record, so that is not measured. */
    step_init(s, p, 0);
    int status = load_run(l, s);
    if (status == STATUS_DONE)
        status = step_check(s, l);
    if (status == STATUS_DONE && !json)
        report_heads();
    for (int i = 0; i < p->rates_count && status == STATUS_DONE; i++) {
        step_init(s, p, p->rates[i]);
        status = load_run(l, s);
        if (status != STATUS_DONE)
            break;
        report_step(s, json);
        status = step_check(s, l);
        o->last_rate = s->rate;
        o->verdict = step_judge(s);
        if (o->verdict != VERDICT_KEPT_UP)
            break;
        o->kept_rate = s->rate;
    }
    free(s);
    return status;
}

static int measure(struct cluster *c, const struct plan *p, struct own_topic *topic, int signals)
{
    struct outcome outcome = {0};
    int status = own_topic_create(topic, c);
    if (!topic->may_exist)
        return status;
    if (status == STATUS_DONE) {
        struct load *l = load_new(c, p, topic->wanted.name, signals);
        status = steps_run(p, l, c->json, &outcome);
        load_free(l);
    }
    if (status > 128)
        say(STATUS_DONE, "interrupted, removing the topic");
    int removal = own_topic_remove(topic, c);
    outcome.failed = status != STATUS_DONE;
    outcome.removed = !topic->may_exist;
    report_end(&outcome, topic->wanted.name, c->json);
    return status != STATUS_DONE ? status : removal;
}

int run_bench(struct cluster *c, const struct args *a)
{
    struct plan plan = {0};
    struct own_topic topic = {0};
    int status = options_read(&plan, c, a);
    if (status == STATUS_DONE)
        status = brokers_check(&plan, c);
    if (status == STATUS_DONE)
        status = own_topic_prepare(&topic, c, a, &plan);
    if (status == STATUS_DONE)
        status = disk_fit(&plan, c, a);
    if (status != STATUS_DONE)
        return status;
    report_plan(&plan, topic.wanted.name, c->json);
    if (arg(a, "dry-run") != nullptr)
        return STATUS_DONE;
    int signals = signals_open();
    if (signals < 0)
        return say(STATUS_REFUSED, "cannot watch for signals: %s", strerror(errno));
    status = measure(c, &plan, &topic, signals);
    close(signals);
    return status;
}
