/*
 * Each connection goes to a broker of the source.
 *
 *   down --> reading the file --> ApiVersions --> SASL --> Metadata --> up
 *
 * Requests wait in their connection until it is up. After any failure it is down again, because a
 * client (net/client.h) would otherwise connect again without logging in. A broker may limit how
 * long a login is valid. After half of that time, the next request takes a new connection.
 */
#include "broker/features/mirror/records/source.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/net/client.h"
#include "broker/features/mirror/records/source_login.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/client/sasl_client.h"
#include "proto/client/versions.h"
#include "proto/level_floor.h"
#include "proto/text/address.h"

constexpr int GREETING_MS = 5000; /* for each request before a connection is up */
constexpr int METADATA_VERSION = 12;
constexpr int BROKERS_MAX = 10000;

struct place {
    int32_t broker; /* SOURCE_ANY: it is one of the given addresses */
    char host[256];
    int32_t port;
};

struct connection {
    struct source *source;
    int32_t broker;
    int connection_id;
    struct place at;
    size_t turn, tries;         /* for SOURCE_ANY: the next place, and how many have failed */
    struct client *client;      /* NULL: it is down */
    struct source_login *login; /* of the client */
    bool up, logs_in;
    int sent;         /* requests that await their answer */
    int64_t renew_ms; /* 0: the login does not expire */
    struct sasl_client sasl;
    struct api_versions_response versions; /* only api_keys, which are owned, and `feature` */
    struct api_versions_supported_feature feature;
    struct list waiting;
};

struct call {
    struct list link;
    struct connection *connection;
    struct source_request request;
    int16_t version;
    source_answered *answered;
    void *arg;
};

struct source {
    struct net_thread *thread;
    struct net *net;
    const char *dir;
    char *name, *addresses, *cluster_id, *generation;
    VEC(struct place) places; /* the given addresses come first */
    bool addresses_good;
    VEC(struct connection *) connections;
    struct source_login *login; /* NULL: it has to be read */
    struct event *turn;
    bool reading, freed;
    int holds; /* callbacks that are running or will come */
};

struct reading {
    struct source *source;
    struct source_login *login;
    struct buffer why;
};

static void connection_start(struct connection *l) ON(NET);

static void release(struct source *s)
{
    if (--s->holds > 0)
        return;
    FOR_EACH (l, s->connections.items, s->connections.count)
        free(*l);
    vec_deinit(&s->connections);
    vec_deinit(&s->places);
    source_login_unref(s->login);
    free(s->name);
    free(s->addresses);
    free(s->cluster_id);
    free(s->generation);
    free(s);
}

/* --- Addresses --- */

static struct place *place_find(const struct source *s, int32_t broker)
{
    FOR_EACH (p, s->places.items, s->places.count)
        if (p->broker == broker)
            return p;
    return nullptr;
}

static void place_note(struct source *s, int32_t broker, struct slice host, int32_t port)
{
    struct place new = {.broker = broker, .port = port};
    if (host.size == 0 || host.size >= sizeof(new.host) || port < 1 || port > UINT16_MAX)
        return;
    memcpy(new.host, host.data, host.size);
    struct place *old = broker >= 0 ? place_find(s, broker) : nullptr;
    if (old != nullptr)
        *old = new;
    else if (s->places.count < BROKERS_MAX)
        vec_push(&s->places, new);
}

static void places_learn(struct source *s, int16_t api_key, const void *response)
{
    if (api_key == API_METADATA) {
        const struct metadata_response *r = response;
        FOR_EACH (b, r->brokers, r->brokers_count)
            if (b->node_id >= 0)
                place_note(s, b->node_id, b->host, b->port);
    } else if (api_key == API_FIND_COORDINATOR) {
        const struct find_coordinator_response *r = response;
        if (r->error_code == ERR_NONE && r->node_id >= 0)
            place_note(s, r->node_id, r->host, r->port);
        FOR_EACH (c, r->coordinators, r->coordinators_count)
            if (c->error_code == ERR_NONE && c->node_id >= 0)
                place_note(s, c->node_id, c->host, c->port);
    }
}

static bool addresses_read(struct source *s)
{
    struct address a;
    for (struct slice rest = slice_from_text(s->addresses), item; address_next(&rest, &item);) {
        if (!address_of_broker(item, ADDRESS_NEEDS_PORT, &a))
            return false;
        place_note(s, SOURCE_ANY, slice_from_text(a.host), a.port);
    }
    return true;
}

/* --- Failures --- */

static void call_end(struct call *c, int err, const char *why, const void *response)
{
    struct source *s = c->connection->source;
    const struct source_login *login = c->connection->login;
    struct source_answer answer = {err,        why,
                                   c->version, versions_level(&c->connection->versions),
                                   response,   login != nullptr ? login->user : nullptr};
    c->answered(c->arg, &answer);
    free(c);
    release(s);
}

static void connection_close(struct connection *l) ON(NET)
{
    struct client *client = l->client;
    struct source_login *login = l->login;
    if (l->logs_in)
        sasl_client_deinit(&l->sasl);
    free(l->versions.api_keys);
    l->versions = (struct api_versions_response){0};
    l->client = nullptr;
    l->login = nullptr;
    l->up = l->logs_in = false;
    l->renew_ms = 0;
    client_free(client);
    source_login_unref(login);
}

static void waiting_fail(struct connection *l, int err, const char *why)
{
    struct list failed, *link;
    list_init(&failed);
    list_splice(&failed, &l->waiting);
    l->tries = 0;
    while ((link = list_pop_front(&failed)) != nullptr)
        call_end(CONTAINER_OF(link, struct call, link), err, why, nullptr);
}

static void login_forget(struct source *s)
{
    source_login_unref(s->login);
    s->login = nullptr;
}

/* Ends a connection that is not up yet. */
static void connection_fail(struct connection *l, int err, const char *fmt, ...) ON(NET)
    PRINTF(3, 4);
static void connection_fail(struct connection *l, int err, const char *fmt, ...)
{
    struct source *s = l->source;
    char why[SOURCE_WHY_MAX];
    va_list args;
    int size = snprintf(why, sizeof(why), "%.100s:%d ", l->at.host, l->at.port);
    va_start(args, fmt);
    vsnprintf(why + size, sizeof(why) - (size_t)size, fmt, args);
    va_end(args);
    connection_close(l);
    l->turn++;
    if (l->broker == SOURCE_ANY && err != -EACCES && err != -EXDEV &&
        ++l->tries < s->places.count && s->login != nullptr) {
        connection_start(l);
        return;
    }
    /* A source that is down must not cost a token for each attempt. */
    if (err != -ECONNREFUSED || s->login == nullptr || s->login->stale_ms == 0)
        login_forget(s);
    waiting_fail(l, err, why);
}

static void connection_broke(struct connection *l, int err) ON(NET)
{
    bool connected = err == -ECONNRESET || err == -EBADMSG || err == -EPIPE;
    if (err == -EPROTO)
        connection_fail(l, err, "failed in TLS: %s", client_reason(l->client));
    else if (connected && l->versions.api_keys == nullptr)
        connection_fail(l, err, "does not answer as Kafka 2.8 or later. %s %s",
                        l->login->tls != nullptr ? "Check security.protocol and the certificates in"
                                                 : "If it needs TLS, set security.protocol in",
                        l->login->path);
    else if (connected && l->login->mechanism == nullptr)
        connection_fail(l, -EACCES, "closed the connection. If it needs a login, set one in %s",
                        l->login->path);
    else
        connection_fail(l, err, "cannot be reached: %s", strerror(-err));
}

static void connection_lost(void *arg)
{
    thread_assert(&NET);
    connection_close(arg);
}

/* --- Requests --- */

static void call_answered(void *arg, int err, const void *response)
{
    thread_assert(&NET);
    struct call *c = arg;
    struct connection *l = c->connection;
    char why[SOURCE_WHY_MAX] = "";
    l->sent--;
    if (err == -ECANCELED &&
        !l->source->freed) /* another request's failure closed the connection */
        err = -ECONNRESET;
    if (err != 0)
        snprintf(why, sizeof(why), "%.100s:%d did not answer: %s", l->at.host, l->at.port,
                 strerror(-err));
    if (err != 0 && l->up) {
        l->turn++;
        connection_close(l);
    } else if (err == 0) {
        places_learn(l->source, c->request.api_key, response);
    }
    call_end(c, err, why, response);
}

static void waiting_send(struct connection *l) ON(NET)
{
    struct list *link;
    while (l->up && (link = list_pop_front(&l->waiting)) != nullptr) {
        struct call *c = CONTAINER_OF(link, struct call, link);
        const struct source_request *r = &c->request;
        char why[SOURCE_WHY_MAX];
        c->version = versions_choose(&l->versions, r->api_key, r->version_max);
        if (c->version >= 0 && c->version >= r->version_min) {
            l->sent++;
            client_send(l->client, r->api_key, c->version, r->message, r->timeout_ms, call_answered,
                        c);
            continue;
        }
        int level = versions_level(&l->versions);
        if (level > 0 && level < LEVEL_FLOOR)
            snprintf(why, sizeof(why),
                     "%.100s:%d is older than Millrace " LEVEL_FLOOR_RELEASE
                     ", so upgrade it first",
                     l->at.host, l->at.port);
        else
            snprintf(why, sizeof(why), "%.100s:%d does not serve %s in version %d or later",
                     l->at.host, l->at.port, api_find(r->api_key)->name, r->version_min);
        call_end(c, -ENOTSUP, why, nullptr);
    }
}

/* --- A new connection --- */

typedef void greeting_step(struct connection *l, const void *response);

struct greeting {
    struct connection *connection;
    greeting_step *step;
};

static void greeting_answered(void *arg, int err, const void *response)
{
    thread_assert(&NET);
    struct greeting g = *(struct greeting *)arg;
    struct source *s = g.connection->source;
    free(arg);
    if (err == 0)
        g.step(g.connection, response);
    else if (err != -ECANCELED)
        connection_broke(g.connection, err);
    release(s);
}

static void greet(struct connection *l, int16_t api_key, int16_t version, const void *message,
                  greeting_step *step) ON(NET)
{
    if (version < 0) {
        connection_fail(l, -ENOTSUP, "does not serve %s", api_find(api_key)->name);
        return;
    }
    struct greeting *g = mem_alloc(sizeof(*g));
    *g = (struct greeting){l, step};
    l->source->holds++;
    client_send(l->client, api_key, version, message, GREETING_MS, greeting_answered, g);
}

static void cluster_told(struct connection *l, const void *response)
{
    thread_assert(&NET);
    const struct metadata_response *r = response;
    struct source *s = l->source;
    struct slice id = slice_of(r->cluster_id.data, MIN(r->cluster_id.size, (size_t)64));
    if (id.size == 0) {
        connection_fail(l, -EAGAIN, "has no cluster id yet");
        return;
    }
    if (s->cluster_id == nullptr)
        s->cluster_id = slice_to_text(id);
    if (!slice_equals_text(id, s->cluster_id)) {
        connection_fail(l, -EXDEV, "belongs to cluster " SLICE_FMT ", not to %.64s", SLICE_ARG(id),
                        s->cluster_id);
        return;
    }
    if (s->generation != nullptr && r->generation >= 0 &&
        r->generation != strtoll(s->generation, nullptr, 10)) {
        connection_fail(l, -EXDEV,
                        "was restored, and this copy may have more. Keep the copy with millrace "
                        "mirror failover, or follow with millrace mirror resume --cut");
        return;
    }
    places_learn(s, API_METADATA, r);
    l->up = true;
    l->tries = 0;
    client_on_lost(l->client, connection_lost, l);
    waiting_send(l);
}

static void cluster_ask(struct connection *l) ON(NET)
{
    struct metadata_request in;
    metadata_request_init(&in);
    in.topics_count = 0;
    in.allow_auto_topic_creation = false;
    in.wants_generation = l->source->generation != nullptr;
    greet(l, API_METADATA, versions_choose(&l->versions, API_METADATA, METADATA_VERSION), &in,
          cluster_told);
}

static void login_ask(struct connection *l) ON(NET);

static void login_told(struct connection *l, const void *response)
{
    thread_assert(&NET);
    union sasl_answer answer;
    struct buffer why = {0};
    memcpy(&answer, response, api_find(l->sasl.api_key)->response.struct_size);
    int rc = sasl_client_take(&l->sasl, &answer, &why);
    if (rc == 0 && answer.authenticate.session_lifetime_ms > 0)
        l->renew_ms = clock_monotonic_ms() + answer.authenticate.session_lifetime_ms / 2;
    if (rc > 0)
        login_ask(l);
    else if (rc == 0)
        cluster_ask(l);
    else
        connection_fail(l, -EACCES, "refused the login of %.64s: " SLICE_FMT,
                        l->login->user != nullptr ? l->login->user : "the token",
                        SLICE_ARG(buffer_slice(&why)));
    buffer_deinit(&why);
}

static void login_ask(struct connection *l)
{
    greet(l, l->sasl.api_key, versions_choose(&l->versions, l->sasl.api_key, INT16_MAX),
          &l->sasl.request, login_told);
}

static void versions_told(struct connection *l, const void *response)
{
    thread_assert(&NET);
    const struct api_versions_response *r = response;
    size_t size = (size_t)MAX(r->api_keys_count, 0) * sizeof(*r->api_keys);
    uint8_t random[SASL_CLIENT_RANDOM];
    l->feature = (struct api_versions_supported_feature){.name = SLICE("millrace.version"),
                                                         .max_version = (int16_t)versions_level(r)};
    l->versions = (struct api_versions_response){.api_keys = mem_alloc(size + 1),
                                                 .api_keys_count = r->api_keys_count,
                                                 .supported_features = &l->feature,
                                                 .supported_features_count = 1};
    if (size > 0)
        memcpy(l->versions.api_keys, r->api_keys, size);
    if (r->error_code != ERR_NONE || versions_choose(r, API_FETCH, INT16_MAX) < 12) {
        connection_fail(l, -ENOTSUP, "is no broker of Kafka 2.8 or later");
        return;
    }
    if (l->login->mechanism == nullptr) {
        cluster_ask(l);
        return;
    }
    rng_system_bytes(random, sizeof(random));
    sasl_client_init(&l->sasl, l->login->mechanism, l->login->user, l->login->password, random);
    l->logs_in = true;
    login_ask(l);
}

static void connection_start(struct connection *l)
{
    struct source *s = l->source;
    const struct place *at = l->broker == SOURCE_ANY ? &s->places.items[l->turn % s->places.count]
                                                     : place_find(s, l->broker);
    struct api_versions_request in;
    char why[SOURCE_WHY_MAX];
    if (at == nullptr) {
        snprintf(why, sizeof(why), "the source has not named the address of broker %d", l->broker);
        waiting_fail(l, -EHOSTUNREACH, why);
        return;
    }
    l->at = *at;
    l->login = s->login;
    l->login->refs++;
    l->client = client_new(s->thread, at->host, at->port, l->login->tls, "millrace-mirror");
    client_set_foreign(l->client);
    client_log_nothing(l->client);
    api_versions_request_init(&in);
    in.client_software_name = SLICE("millrace");
    in.client_software_version = SLICE("mirror");
    greet(l, API_API_VERSIONS, 3, &in, versions_told);
}

/* --- The file --- */

static void fail_down_lines(struct source *s, const char *why)
{
    for (size_t i = 0; i < s->connections.count; i++)
        if (s->connections.items[i]->client == nullptr)
            waiting_fail(s->connections.items[i], -EINVAL, why);
}

static void reading_ended(void *arg)
{
    thread_assert(&NET);
    struct reading *r = arg;
    struct source *s = r->source;
    char why[SOURCE_WHY_MAX];
    snprintf(why, sizeof(why), SLICE_FMT, SLICE_ARG(buffer_slice(&r->why)));
    s->reading = false;
    s->login = r->login;
    if (r->login == nullptr)
        fail_down_lines(s, why);
    else if (!s->freed)
        event_active(s->turn, EV_TIMEOUT, 0);
    buffer_deinit(&r->why);
    free(r);
    release(s);
}

static void reading_run(void *arg)
{
    struct reading *r = arg;
    const struct source *s = r->source;
    r->login = source_login_read(s->dir, s->name, s->addresses, &r->why);
    net_call(s->thread, reading_ended, r);
}

static void reading_start(struct source *s)
{
    if (s->reading)
        return;
    struct reading *r = mem_zalloc(sizeof(*r));
    r->source = s;
    s->reading = true;
    s->holds++;
    work_queue_run(s->net->offload, reading_run, r);
}

/* --- Calls from outside --- */

static void on_turn(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    struct source *s = arg;
    s->holds++;
    if (s->login != nullptr && s->login->stale_ms != 0 &&
        s->login->stale_ms <= clock_monotonic_ms())
        login_forget(s);
    if (!s->addresses_good)
        fail_down_lines(s, "the source's address must be host:port, or several with commas");
    for (size_t i = 0; i < s->connections.count && s->addresses_good && !s->freed; i++) {
        struct connection *l = s->connections.items[i];
        if (l->up && l->sent == 0 && l->renew_ms != 0 && l->renew_ms <= clock_monotonic_ms())
            connection_close(l);
        if (l->up)
            waiting_send(l);
        else if (l->client != nullptr || list_is_empty(&l->waiting))
            continue;
        else if (s->login != nullptr)
            connection_start(l);
        else
            reading_start(s);
    }
    release(s);
}

struct source *source_new(struct net_thread *thread, const struct source_options *options)
{
    struct source *s = mem_zalloc(sizeof(*s));
    s->thread = thread;
    s->net = options->net;
    s->dir = config_text(options->config, CONFIG_MIRROR_DIR);
    s->name = slice_to_text(options->name);
    s->addresses = slice_to_text(options->addresses);
    s->cluster_id =
        slice_is_null(options->cluster_id) ? nullptr : slice_to_text(options->cluster_id);
    s->generation = options->generation.size > 0 ? slice_to_text(options->generation) : nullptr;
    s->addresses_good = addresses_read(s);
    s->holds = 1;
    s->turn = evtimer_new(thread->base, on_turn, s);
    CHECK(s->turn != nullptr);
    return s;
}

void source_free(struct source *s)
{
    if (s == nullptr)
        return;
    s->freed = true;
    for (size_t i = 0; i < s->connections.count; i++) {
        connection_close(s->connections.items[i]);
        waiting_fail(s->connections.items[i], -ECANCELED, "the request was canceled");
    }
    event_free(s->turn);
    release(s);
}

static struct connection *connection_get(struct source *s, int32_t broker, int connection_id)
{
    FOR_EACH (l, s->connections.items, s->connections.count)
        if ((*l)->broker == broker && (*l)->connection_id == connection_id)
            return *l;
    struct connection *l = mem_zalloc(sizeof(*l));
    *l = (struct connection){.source = s, .broker = broker, .connection_id = connection_id};
    list_init(&l->waiting);
    vec_push(&s->connections, l);
    return l;
}

void source_send(struct source *s, const struct source_request *request, source_answered *answered,
                 void *arg)
{
    CHECK(!s->freed);
    struct call *c = mem_zalloc(sizeof(*c));
    *c = (struct call){.connection = connection_get(s, request->broker, request->connection_id),
                       .request = *request,
                       .answered = answered,
                       .arg = arg};
    s->holds++;
    list_push_back(&c->connection->waiting, &c->link);
    event_active(s->turn, EV_TIMEOUT, 0);
}

int64_t source_moved_ms(struct source *s, int32_t broker, int connection_id)
{
    const struct client *client = connection_get(s, broker, connection_id)->client;
    return client != nullptr ? client_moved_ms(client) : 0;
}
