/* Reads what the listeners ask of their clients. */
#include "broker/core/http/doors.h"

#include <strings.h>

#include "broker/core/access/sasl/sasl.h"
#include "broker/core/config/config_access.h"
#include "broker/core/requests/login_failures.h"
#include "broker/core/requests/server.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"

static bool is_word(const char *text, const char *word)
{
    return text != nullptr && strcasecmp(text, word) == 0;
}

/* Returns the setting that names a listener's certificate authorities. If it is empty, the system's
 * authorities are used. */
static struct slice trust_of(const struct config *config, const char *name, enum config_key *key)
{
    const char *text = config_listener_text(config, name, CONFIG_SSL_TRUSTED);
    *key = text != nullptr && *text != '\0' ? CONFIG_SSL_TRUSTED : CONFIG_SSL_TRUSTSTORE;
    text = config_listener_text(config, name, *key);
    return slice_from_text(text != nullptr ? text : "");
}

/* The HTTP port checks the certificates. Its authorities have to be those of the listener, or have
 * to be chosen for this port. */
static bool certificates_count(const struct config *config, const struct listener_address *port,
                               const char *name)
{
    enum config_key key;
    struct slice theirs = trust_of(config, name, &key);
    struct slice ours = trust_of(config, port->name, &key);
    if (!is_word(port->name, "https"))
        return false;
    if (slice_equal(ours, theirs) ||
        (ours.size > 0 && config_override_text(config, port->name, "", key) != nullptr))
        return true;
    if (port == &config->http)
        LOG_WARN("the console takes no certificates for a listener that trusts other authorities",
                 "listener=%s way_out=\"set listener.name.https.ssl.truststore.location\"", name);
    else
        LOG_WARN("the registry takes no certificates for a listener that trusts other authorities",
                 "listener=%s way_out=\"set listener.name.https.ssl.truststore.location\"", name);
    return false;
}

static void door_add(struct doors *d, const struct config *config,
                     const struct listener_address *port, const struct listener *listener)
{
    const char *name = listener_name(listener), *auth = nullptr;
    struct sasl *sasl = listener_sasl(listener);
    /* As in Kafka, a listener with SASL asks for certificates only by a key of its own. */
    if (listener_tls(listener) != nullptr)
        auth = sasl != nullptr ? config_override_text(config, name, "", CONFIG_SSL_CLIENT_AUTH)
                               : config_listener_text(config, name, CONFIG_SSL_CLIENT_AUTH);
    struct door door = {sasl, is_word(auth, "required")};
    d->has_sasl |= sasl != nullptr;
    d->requires_certificates |= door.needs_certificate;
    if (sasl != nullptr) {
        if (!door.needs_certificate || certificates_count(config, port, name))
            vec_push(&d->with_sasl, door);
    } else if (d->rules == nullptr && (door.needs_certificate || is_word(auth, "requested")) &&
               certificates_count(config, port, name)) {
        d->rules = listener_rules(listener);
    }
}

void doors_init(struct doors *d, const struct config *config, const struct server *server,
                const struct listener_address *port)
{
    const struct listener *listener;
    *d = (struct doors){.failures = login_failures_new()};
    mutex_init(&d->lock);
    rng_system_bytes(d->attempts.key, sizeof(d->attempts.key));
    for (int i = 0; (listener = server_listener(server, i)) != nullptr; i++)
        door_add(d, config, port, listener);
    bool has_provider = false;
    FOR_EACH (door, d->with_sasl.items, d->with_sasl.count) {
        struct sasl_exchange *x = sasl_exchange_new_password(door->sasl);
        d->has_passwords |= x != nullptr;
        has_provider |= sasl_provider(door->sasl) != nullptr;
        sasl_exchange_free(x);
    }
    if (port == &config->http && !has_provider &&
        config_text(config, CONFIG_OIDC_CLIENT) != nullptr)
        LOG_WARN("browsers cannot log in through the identity provider",
                 "key=%s way_out=\"OAUTHBEARER in sasl.enabled.mechanisms of a listener\"",
                 config_name(CONFIG_OIDC_CLIENT));
    if (d->with_sasl.count == 0 || !is_word(port->name, "http") || config_is_loopback(port->host) ||
        config_number(config, CONFIG_SASL_PLAIN_OPEN))
        return;
    if (port != &config->http)
        LOG_WARN("the registry takes passwords without TLS, so others on the network can read them",
                 "port=%d way_out=\"https in schema.registry.listener\"", port->port);
    else
        LOG_WARN("the console takes passwords without TLS, so others on the network can read them",
                 "port=%d way_out=\"https in http.listener, or http.console=off\"", port->port);
}

const struct door *doors_with_provider(const struct doors *d, struct slice subject)
{
    FOR_EACH (door, d->with_sasl.items, d->with_sasl.count)
        if (door_is_open(door, subject) && sasl_provider(door->sasl) != nullptr)
            return door;
    return nullptr;
}

bool doors_offer_login(const struct doors *d, struct slice subject)
{
    FOR_EACH (door, d->with_sasl.items, d->with_sasl.count)
        if (door_is_open(door, subject))
            return true;
    return d->rules != nullptr && !slice_is_null(subject);
}

void doors_deinit(struct doors *d)
{
    login_failures_free(d->failures);
    mutex_deinit(&d->lock);
    vec_deinit(&d->with_sasl);
}
