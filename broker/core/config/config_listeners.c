/* Checks listeners, advertised listeners, and values that depend on each other. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "broker/core/config/address_overrides.h"
#include "broker/core/config/config_access.h"
#include "broker/core/config/config_groups.h"
#include "broker/core/config/config_internal.h"
#include "broker/core/config/cordons.h"
#include "broker/core/config/first_topics.h"
#include "coord/image/image.h"
#include "proto/base/logging.h"
#include "proto/text/address.h"
#include "proto/text/names.h"

constexpr int QUORUM_PORT_ABOVE = 1000; /* as 10092 is above 9092 */

static const char *const PROTOCOLS[] = {
    [SECURITY_PLAINTEXT] = "PLAINTEXT",
    [SECURITY_SSL] = "SSL",
    [SECURITY_SASL_PLAINTEXT] = "SASL_PLAINTEXT",
    [SECURITY_SASL_SSL] = "SASL_SSL",
};

static int protocol_parse(struct slice name)
{
    for (int i = 0; i < (int)ARRAY_COUNT(PROTOCOLS); i++)
        if (slice_equal_any_case(name, slice_from_text(PROTOCOLS[i])))
            return i;
    return -1;
}

static bool is_in_list(const struct config *c, enum config_key key, const char *name)
{
    return names_find_word(config_text(c, key), slice_from_text(name)) >= 0;
}

/* --- Protocols --- */

/* Reads the next NAME:PROTOCOL. Returns 1, 0 at the end, or -EINVAL. */
static int mapping_next(struct slice *rest, struct slice *name, int *protocol)
{
    struct slice entry, word;
    if (!names_next(rest, &entry))
        return 0;
    slice_next(&entry, ':', name);
    *protocol = slice_next(&entry, ':', &word) && slice_is_null(entry) ? protocol_parse(word) : -1;
    return *protocol >= 0 ? 1 : -EINVAL;
}

static int map_check(const struct config *c)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_PROTOCOL_MAP)), name;
    int rc, protocol;
    while ((rc = mapping_next(&rest, &name, &protocol)) > 0)
        continue;
    return rc == 0 ? 0
                   : config_refuse(c, CONFIG_PROTOCOL_MAP,
                                   "NAME:PROTOCOL for each listener, with commas between them; "
                                   "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
}

/* Returns a listener's protocol: from the map, or else from its own name. Returns -1 if neither
 * says it: such a listener must not be open to everybody. */
static int protocol_of(const struct config *c, const char *listener)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_PROTOCOL_MAP)), name;
    int protocol;
    while (mapping_next(&rest, &name, &protocol) > 0)
        if (slice_equal_any_case(name, slice_from_text(listener)))
            return protocol;
    protocol = protocol_parse(slice_from_text(listener));
    if (protocol < 0 && is_in_list(c, CONFIG_CONTROLLER_LISTENERS, listener))
        return SECURITY_PLAINTEXT; /* as in Kafka, for the quorum alone */
    return protocol;
}

static int protocol_check(const struct config *c, struct listener_address *l)
{
    char right[300];
    int protocol = protocol_of(c, l->name);
    l->security_protocol = (int16_t)protocol;
    if (protocol < 0) {
        snprintf(
            right, sizeof(right),
            "a protocol for %.64s: listener.security.protocol.map=%.64s:SSL, or %.64s:PLAINTEXT",
            l->name, l->name, l->name);
        return config_refuse(c, CONFIG_LISTENERS, right);
    }
    if (protocol == SECURITY_PLAINTEXT || protocol == SECURITY_SSL ||
        !is_in_list(c, CONFIG_CONTROLLER_LISTENERS, l->name))
        return 0;
    snprintf(right, sizeof(right),
             "SSL for %.64s: nodes authenticate by certificate there, not by password", l->name);
    return config_refuse(
        c, config_text(c, CONFIG_PROTOCOL_MAP) != nullptr ? CONFIG_PROTOCOL_MAP : CONFIG_LISTENERS,
        right);
}

/* --- Listeners --- */

/* Kafka allows the same characters. The % is for the zone of an IPv6 address. */
static bool is_host(const char *host)
{
    while (isalnum((uint8_t)*host) || (*host != '\0' && strchr("-_.:%", *host) != nullptr))
        host++;
    return *host == '\0';
}

static bool listener_parse(struct slice text, struct listener_address *out)
{
    struct address a;
    bool good = address_parse(text, ADDRESS_NEEDS_PORT, &a) && a.name[0] != '\0' && is_host(a.host);
    *out = (struct listener_address){.port = a.port};
    memcpy(out->name, a.name, sizeof(out->name));
    memcpy(out->host, a.host, sizeof(out->host));
    return good;
}

/* Returns the number of addresses, or -EINVAL. */
static int list_parse(const struct config *c, enum config_key key, struct listener_address *out)
{
    struct slice rest = slice_from_text(config_text(c, key)), entry;
    int count = 0;
    while (rest.size > 0 && names_next(&rest, &entry)) {
        if (count == LISTENERS_MAX)
            return config_refuse(c, key, "at most 16 listeners");
        if (!listener_parse(entry, &out[count++]))
            return config_refuse(c, key, "NAME://host:port, several separated by commas");
    }
    return count;
}

static const struct listener_address *listener_find(const struct config *c, const char *name)
{
    for (int i = 0; i < c->listeners_count; i++)
        if (strcasecmp(c->listeners[i].name, name) == 0)
            return &c->listeners[i];
    return nullptr;
}

/* Kafka looks for the listener that is called like the protocol. */
static const struct listener_address *speaks(const struct config *c, const char *protocol)
{
    const struct listener_address *found = listener_find(c, protocol);
    int wanted = protocol_parse(slice_from_text(protocol));
    for (int i = 0; found == nullptr && i < c->listeners_count; i++)
        if (c->listeners[i].security_protocol == wanted)
            found = &c->listeners[i];
    return found != nullptr && found->security_protocol == wanted ? found : nullptr;
}

static bool is_port_taken(const struct config *c, int32_t port)
{
    FOR_EACH (l, c->listeners, c->listeners_count)
        if (l->port == port)
            return true;
    return false;
}

/*
 * Kafka forbids a controller listener on a node that is only a broker. Here such a node needs one,
 * because the quorum's leader connects to it. It lies beside the listener that brokers use among
 * themselves, so it is reached from the same network, and several brokers fit on one machine.
 */
static int controller_choose(struct config *c)
{
    const char *inter = config_text(c, CONFIG_INTER_BROKER_LISTENER);
    const char *protocol = config_text(c, CONFIG_INTER_BROKER_PROTOCOL);
    const struct listener_address *beside = inter != nullptr      ? listener_find(c, inter)
                                            : protocol != nullptr ? speaks(c, protocol)
                                                                  : nullptr;
    struct slice names = slice_from_text(config_text(c, CONFIG_CONTROLLER_LISTENERS)), name;
    struct listener_address chosen = beside != nullptr ? *beside : c->listeners[0];
    while (chosen.port != 0 && is_port_taken(c, chosen.port))
        chosen.port += QUORUM_PORT_ABOVE;
    if (c->is_controller || chosen.port == 0 || chosen.port > UINT16_MAX ||
        !names_next(&names, &name) || name.size == 0)
        return config_refuse(
            c, CONFIG_LISTENERS,
            "also a listener for the quorum, with the name in controller.listener.names: "
            "CONTROLLER://host:10092");
    snprintf(chosen.name, sizeof(chosen.name), SLICE_FMT, SLICE_ARG(name));
    c->controller = chosen;
    return protocol_check(c, &c->controller);
}

static bool is_address_taken(const struct config *c, const struct listener_address *wanted)
{
    FOR_EACH (l, c->listeners, c->listeners_count)
        if (l != wanted && l->port == wanted->port && l->port != 0 &&
            strcmp(l->host, wanted->host) == 0)
            return true;
    return false;
}

static int listeners_check(struct config *c)
{
    struct listener_address all[LISTENERS_MAX];
    int count = list_parse(c, CONFIG_LISTENERS, all);
    for (int i = 0; i < count; i++) {
        bool controller = is_in_list(c, CONFIG_CONTROLLER_LISTENERS, all[i].name);
        if (protocol_check(c, &all[i]) < 0)
            return -EINVAL;
        if (controller)
            c->controller = all[i];
        else
            c->listeners[c->listeners_count++] = all[i];
    }
    if (!c->is_broker && c->is_set[CONFIG_LISTENERS] && c->listeners_count > 0)
        return config_refuse(c, CONFIG_LISTENERS,
                             "the quorum's listener alone: with process.roles=controller this node "
                             "has no clients");
    if (!c->is_broker)
        c->listeners_count = 0; /* the default has one for clients */
    if (count >= 0 && c->listeners_count == 0 && c->is_broker)
        return config_refuse(c, CONFIG_LISTENERS, "at least one for clients");
    FOR_EACH (l, c->listeners, c->listeners_count)
        if (is_address_taken(c, l) || is_address_taken(c, &c->controller))
            return config_refuse(c, CONFIG_LISTENERS, "another port for each listener");
    if (count >= 0 && c->controller.name[0] == '\0')
        return controller_choose(c);
    return count < 0 ? count : 0;
}

void config_tell_chosen_listener(const struct config *c)
{
    struct listener_address all[LISTENERS_MAX];
    if (list_parse(c, CONFIG_LISTENERS, all) == c->listeners_count)
        LOG_INFO("this broker also listens for the quorum",
                 "listener=%s host=%s port=%d next=\"the controllers must reach this port; for "
                 "another one, add %s://host:port to listeners\"",
                 c->controller.name, c->controller.host, c->controller.port, c->controller.name);
}

static bool is_any_address(const char *host)
{
    return *host == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

/* Drops advertised listeners without a host, such as "PLAINTEXT://:9092". Kafka advertises the
 * machine's name for them. Here each client is then told the address that it connected to, which is
 * never worse. */
static int without_hosts_drop(const struct config *c, struct listener_address *all, int count)
{
    int kept = 0;
    for (int i = 0; i < count; i++) {
        const struct listener_address *l = listener_find(c, all[i].name);
        if (all[i].host[0] != '\0' || l == nullptr || l->port != all[i].port)
            all[kept++] = all[i];
    }
    return MIN(kept, count);
}

static int advertised_check(struct config *c)
{
    int count = list_parse(c, CONFIG_ADVERTISED_LISTENERS, c->advertised);
    count = without_hosts_drop(c, c->advertised, count);
    c->advertised_count = MAX(count, 0);
    for (int i = 0; i < count; i++) {
        const struct listener_address *a = &c->advertised[i];
        if (is_any_address(a->host) || a->port == 0)
            return config_refuse(
                c, CONFIG_ADVERTISED_LISTENERS,
                "an address that clients can connect to; leave the key out to answer with "
                "the address each client used");
        if (listener_find(c, a->name) == nullptr &&
            !is_in_list(c, CONFIG_CONTROLLER_LISTENERS, a->name))
            return config_refuse(c, CONFIG_ADVERTISED_LISTENERS, "names of entries in `listeners`");
    }
    return count < 0 ? count : 0;
}

/* --- Between brokers --- */

/* Counts the entries of a list. */
static int count_of(const struct config *c, enum config_key key)
{
    struct slice rest = slice_from_text(config_text(c, key)), entry;
    int count = 0;
    while (names_next(&rest, &entry))
        count += entry.size > 0;
    return count;
}

/* Brokers authenticate by certificate only. Without certificates, a broker cannot use a listener
 * that asks for passwords. */
static int between_nodes_check(const struct config *c, const struct listener_address *l)
{
    bool alone = c->is_controller && count_of(c, CONFIG_QUORUM_VOTERS) <= 1 &&
                 count_of(c, CONFIG_QUORUM_BOOTSTRAP) <= 1;
    bool shown = l->security_protocol == SECURITY_SASL_SSL &&
                 c->controller.security_protocol == SECURITY_SSL;
    if (alone || shown || l->security_protocol == SECURITY_PLAINTEXT ||
        l->security_protocol == SECURITY_SSL)
        return 0;
    char right[300];
    snprintf(
        right, sizeof(right),
        "a listener for brokers alone, or %s:SASL_SSL,%s:SSL in listener.security.protocol.map "
        "with a certificate for each node: brokers have no passwords here",
        l->name, c->controller.name);
    return config_refuse(c, CONFIG_INTER_BROKER_LISTENER, right);
}

static int inter_broker_check(struct config *c)
{
    if (!c->is_broker)
        return 0;
    const char *name = config_text(c, CONFIG_INTER_BROKER_LISTENER);
    const char *protocol = config_text(c, CONFIG_INTER_BROKER_PROTOCOL);
    const struct listener_address *found = name != nullptr ? listener_find(c, name) : c->listeners;
    if (found == nullptr)
        return config_refuse(c, CONFIG_INTER_BROKER_LISTENER, "the name of one of `listeners`");
    if (protocol != nullptr && name == nullptr)
        found = speaks(c, protocol);
    if (found == nullptr)
        return config_refuse(c, CONFIG_INTER_BROKER_PROTOCOL,
                             "the protocol of one of `listeners`, which other brokers then use");
    if (protocol != nullptr && strcmp(PROTOCOLS[found->security_protocol], protocol) != 0)
        return config_refuse(c, CONFIG_INTER_BROKER_PROTOCOL,
                             "the protocol of the listener in inter.broker.listener.name");
    memcpy(c->inter_broker_listener, found->name, sizeof(c->inter_broker_listener));
    return between_nodes_check(c, found);
}

/* --- Others --- */

constexpr int METRICS_PASSWORD_MIN =
    16; /* wrong ones are not slowed down, so it must be hard to guess */

static int url_check(const struct config *c, enum config_key key, struct listener_address *out)
{
    const char *text = config_text(c, key);
    if (text == nullptr ||
        (listener_parse(slice_from_text(text), out) &&
         (strcasecmp(out->name, "http") == 0 || strcasecmp(out->name, "https") == 0)))
        return 0;
    return config_refuse(c, key, "http://host:port, or https://host:port");
}

static int http_check(struct config *c)
{
    const char *password = config_text(c, CONFIG_METRICS_PASSWORD);
    const char *user = config_text(c, CONFIG_METRICS_USER);
    if (password != nullptr && strlen(password) < METRICS_PASSWORD_MIN)
        return config_refuse(c, CONFIG_METRICS_PASSWORD, "16 characters or more");
    if (password == nullptr && c->is_set[CONFIG_METRICS_USER])
        return config_refuse(c, CONFIG_METRICS_USER, "metrics.password as well");
    if (password != nullptr && (user == nullptr || strchr(user, ':') != nullptr))
        return config_refuse(c, CONFIG_METRICS_USER, "a name without a colon");
    int rc = url_check(c, CONFIG_HTTP_LISTENER, &c->http);
    if (rc == 0)
        rc = url_check(c, CONFIG_REGISTRY_LISTENER, &c->registry);
    return rc < 0 ? rc : url_check(c, CONFIG_METRICS_LISTENER, &c->metrics);
}

static bool is_https_port(const struct config *c, const char *name)
{
    return strcasecmp(name, "https") == 0 &&
           (strcasecmp(c->http.name, name) == 0 || strcasecmp(c->metrics.name, name) == 0 ||
            strcasecmp(c->registry.name, name) == 0);
}

static bool is_server(struct slice text, bool with_id)
{
    struct slice id;
    struct address a;
    if (with_id &&
        !(slice_next(&text, '@', &id) && slice_to_number(id, 0, INT32_MAX, &(int64_t){0})))
        return false;
    return address_parse(text, ADDRESS_NEEDS_PORT, &a) && a.name[0] == '\0' && a.host[0] != '\0' &&
           is_host(a.host) && a.port > 0;
}

static int servers_check(const struct config *c, enum config_key key, bool with_id)
{
    struct slice rest = slice_from_text(config_text(c, key)), entry;
    while (names_next(&rest, &entry))
        if (!is_server(entry, with_id))
            return config_refuse(c, key,
                                 with_id ? "id@host:port for each voter, with commas between them"
                                         : "host:port for each server, with commas between them");
    return 0;
}

/* Refuses ssl.client.auth for a listener that does not exist. The listener that was meant would not
 * ask for certificates. */
static int overrides_check(const struct config *c)
{
    struct config_override o;
    FOR_EACH (g, c->given.items, c->given.count)
        if (config_override_parse(g->name, &o) && o.key == CONFIG_SSL_CLIENT_AUTH &&
            listener_find(c, o.listener) == nullptr && !is_https_port(c, o.listener) &&
            strcmp(g->value, "none") != 0 &&
            !is_in_list(c, CONFIG_CONTROLLER_LISTENERS, o.listener))
            return config_refuse_given(g, false, "the name of one of `listeners` in the key");
    return 0;
}

/* config_override_parse() takes a mechanism that it does not know for a part of the listener's
 * name. Such a line would have no effect. */
static int mechanisms_check(const struct config *c)
{
    struct config_override o;
    FOR_EACH (g, c->given.items, c->given.count) {
        if (!config_override_parse(g->name, &o) || listener_find(c, o.listener) != nullptr)
            continue;
        o.listener[strcspn(o.listener, ".")] = '\0';
        if (listener_find(c, o.listener) != nullptr)
            return config_refuse_given(g, true,
                                       "plain, scram-sha-256, scram-sha-512, oauthbearer or gssapi "
                                       "behind the listener's name in the key");
    }
    return 0;
}

static void roles_read(struct config *c)
{
    c->is_controller = is_in_list(c, CONFIG_PROCESS_ROLES, "controller");
    c->is_broker = is_in_list(c, CONFIG_PROCESS_ROLES, "broker");
}

static int id_check(const struct config *c)
{
    const struct config_given *id = config_given_find(c, "node.id");
    const struct config_given *former = config_given_find(c, "broker.id");
    if (config_number(c, CONFIG_NODE_ID) < 0)
        return config_refuse(c, CONFIG_NODE_ID, "a number of 0 or more, different on each node");
    if (id != nullptr && former != nullptr && strcmp(id->value, former->value) != 0)
        return config_refuse_given(former, false, "the same number as node.id, or remove this key");
    return 0;
}

static int addresses_check(const struct config *c)
{
    const char *overrides = config_text(c, CONFIG_CONNECTIONS_PER_IP_OVERRIDES);
    if (!address_overrides_valid(slice_from_text(overrides)))
        return config_refuse(
            c, CONFIG_CONNECTIONS_PER_IP_OVERRIDES,
            "address:count, with commas between several; host names are not allowed");
    if (config_number(c, CONFIG_CONNECTIONS_PER_IP) == 0 && *overrides == '\0')
        LOG_WARN(CONFIG_UNEXPECTED,
                 "key=%s value=\"0\" meaning=\"no client can connect, unless "
                 "max.connections.per.ip.overrides names its address\"",
                 config_name(CONFIG_CONNECTIONS_PER_IP));
    return 0;
}

static int first_topics_check(const struct config *c)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_CREATE_TOPICS));
    struct first_topic topic;
    int rc;
    while ((rc = first_topic_next(&rest, &topic)) > 0)
        continue;
    return rc == 0 ? 0
                   : config_refuse(c, CONFIG_CREATE_TOPICS,
                                   "NAME:PARTITIONS:REPLICAS:compact with commas between topics; "
                                   "all but the name may be left out");
}

int config_check(struct config *c)
{
    if (config_apply(c) < 0 || id_check(c) < 0)
        return -EINVAL;
    roles_read(c);
    if (map_check(c) < 0 || listeners_check(c) < 0 || advertised_check(c) < 0 ||
        inter_broker_check(c) < 0 || http_check(c) < 0 || overrides_check(c) < 0 ||
        mechanisms_check(c) < 0 || servers_check(c, CONFIG_QUORUM_VOTERS, true) < 0 ||
        servers_check(c, CONFIG_QUORUM_BOOTSTRAP, false) < 0 || cordons_check(c) < 0 ||
        addresses_check(c) < 0 || first_topics_check(c) < 0)
        return -EINVAL;
    return config_check_access(c) < 0 ? -EINVAL : config_check_groups(c);
}
