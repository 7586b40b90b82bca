/* Checks of the settings about access control. */
#include "broker/core/config/config_access.h"

#include <errno.h>
#include <strings.h>

#include "broker/core/config/config_foreign.h"
#include "broker/core/config/config_internal.h"
#include "coord/image/image.h"
#include "proto/base/logging.h"

bool config_is_loopback(const char *host)
{
    return strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 ||
           strcasecmp(host, "localhost") == 0;
}

/* Returns true if other machines can reach the CONTROLLER port. */
static bool is_reached(const struct config *c)
{
    return c->controller.port != 0 && !config_is_loopback(c->controller.host);
}

static bool has_several(const struct config *c, enum config_key key)
{
    return config_text(c, key) != nullptr && strchr(config_text(c, key), ',') != nullptr;
}

/* The names of certificates have commas, but two users with a comma between them are a mistake. */
static bool is_one_user(struct slice entry)
{
    const uint8_t *colon = entry.size > 0 ? memchr(entry.data, ':', entry.size) : nullptr;
    return colon != nullptr && colon != entry.data &&
           memmem(entry.data, entry.size, ",User:", 6) == nullptr &&
           memmem(entry.data, entry.size, ", User:", 7) == nullptr;
}

/* Returns true if super.users has this name. With a null name, it returns true if an entry is
 * malformed. */
static bool super_users_have(const struct config *c, struct slice name)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_SUPER_USERS)), entry;
    while (slice_next(&rest, ';', &entry))
        if (slice_is_null(name) ? entry.size > 0 && !is_one_user(entry) : slice_equal(entry, name))
            return true;
    return false;
}

/* Brokers without certificates are clients like others: they need a name that may replicate. */
static bool brokers_are_known(const struct config *c)
{
    bool alone = !has_several(c, CONFIG_QUORUM_VOTERS) && !has_several(c, CONFIG_QUORUM_BOOTSTRAP);
    return alone || c->controller.security_protocol == SECURITY_SSL ||
           super_users_have(c, SLICE("User:ANONYMOUS"));
}

/* --- Settings without effect --- */

static bool has_sasl(const struct listener_address *l)
{
    return l->security_protocol == SECURITY_SASL_PLAINTEXT ||
           l->security_protocol == SECURITY_SASL_SSL;
}

/* Returns true if the node has logins or knows other nodes by certificate. Versions without these
 * ignored the settings below, and a file that was written for them has to go on working. */
static bool is_strict(const struct config *c)
{
    FOR_EACH (l, c->listeners, c->listeners_count)
        if (has_sasl(l))
            return true;
    return c->controller.security_protocol == SECURITY_SSL;
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns the key without listener.name.NAME. before it, or NULL if it is not about security. */
static const char *security_key_of(const char *name)
{
    static const char *const KINDS[] = {".ssl.",       ".sasl.",           ".authorizer.",
                                        ".super.",     ".allow.everyone.", ".principal.",
                                        ".delegation."};
    const char *rest = begins_with(name, "listener.name.") ? name + strlen("listener.name.") : "";
    FOR_EACH (kind, KINDS, ARRAY_COUNT(KINDS)) {
        if (begins_with(name, *kind + 1))
            return name;
        if (strstr(rest, *kind) != nullptr)
            return strstr(rest, *kind) + 1;
    }
    return nullptr;
}

/* Returns true for keys that ask for no protection: those of Kafka's brokers as clients, of
 * Kerberos, and of container images. */
static bool is_harmless(const char *key)
{
    static const char *const PREFIXES[] = {"sasl.mechanism",
                                           "sasl.login.",
                                           "sasl.client.",
                                           "sasl.kerberos.",
                                           "sasl.oauthbearer.allow.",
                                           "sasl.oauthbearer.assertion.",
                                           "sasl.oauthbearer.client.",
                                           "sasl.oauthbearer.header.",
                                           "sasl.oauthbearer.jwks.endpoint.retry.",
                                           "sasl.oauthbearer.jwt.",
                                           "sasl.oauthbearer.scope",
                                           "sasl.oauthbearer.token.",
                                           "ssl.key.credentials",
                                           "ssl.keystore.credentials",
                                           "ssl.keystore.filename",
                                           "ssl.truststore.credentials",
                                           "ssl.truststore.filename"};
    FOR_EACH (prefix, PREFIXES, ARRAY_COUNT(PREFIXES))
        if (begins_with(key, *prefix))
            return true;
    return !begins_with(key, "sasl.") && config_foreign_has(slice_from_text(key));
}

/* For a security setting without effect, returns what to write instead. Otherwise NULL. */
static const char *without_effect(const struct config_given *g)
{
    struct config_override override;
    const char *key = security_key_of(g->name);
    if (key == nullptr || *g->value == '\0' || config_name_find(g->name) != nullptr ||
        config_override_parse(g->name, &override))
        return nullptr;
    if (strcmp(key, "principal.builder.class") == 0 ||
        strcmp(key, "sasl.oauthbearer.jwt.validator.class") == 0)
        return begins_with(g->value, "org.apache.kafka.")
                   ? nullptr
                   : "remove this setting: Java classes cannot be loaded";
    return is_harmless(key)
               ? nullptr
               : "a key of docs/config.md: this one is unknown, and would protect nothing";
}

static int unknown_check(const struct config *c)
{
    FOR_EACH (g, c->given.items, c->given.count)
        if (without_effect(g) != nullptr)
            return config_refuse_given(g, true, without_effect(g));
    return 0;
}

static int without_authorizer_check(const struct config *c)
{
    bool closed =
        c->is_set[CONFIG_OPEN_WITHOUT_ACL] && config_number(c, CONFIG_OPEN_WITHOUT_ACL) == 0;
    enum config_key key = closed ? CONFIG_OPEN_WITHOUT_ACL : CONFIG_SUPER_USERS;
    if (!closed && config_text(c, CONFIG_SUPER_USERS) == nullptr)
        return 0;
    if (is_strict(c))
        return config_refuse(c, key,
                             "set authorizer.class.name, or remove this setting: without an "
                             "authorizer every client may do everything");
    LOG_WARN("every client may do everything",
             "add=authorizer.class.name because=\"%s has no effect without it\"", config_name(key));
    return 0;
}

/* --- All together --- */

void config_warn_if_open(const struct config *c)
{
    FOR_EACH (l, c->listeners, c->listeners_count) {
        bool tls = l->security_protocol == SECURITY_SSL;
        const char *certificates = config_listener_text(c, l->name, CONFIG_SSL_CLIENT_AUTH);
        if (has_sasl(l) || config_is_loopback(l->host) ||
            (tls && strcmp(certificates, "required") == 0))
            continue;
        LOG_WARN("clients of other machines are let in without a login",
                 "listener=%s change=%s manual=docs/security.md", l->name,
                 config_name(tls ? CONFIG_SSL_CLIENT_AUTH : CONFIG_PROTOCOL_MAP));
        return;
    }
}

int config_check_access(const struct config *c)
{
    if (super_users_have(c, SLICE_NULL))
        return config_refuse(c, CONFIG_SUPER_USERS, "User:NAME, with semicolons between several");
    if (is_strict(c) && unknown_check(c) < 0)
        return -EINVAL;
    if (config_text(c, CONFIG_AUTHORIZER) == nullptr)
        return without_authorizer_check(c);
    if (c->controller.security_protocol != SECURITY_SSL && is_reached(c) &&
        config_number(c, CONFIG_QUORUM_PLAINTEXT) == 0)
        return config_refuse(c, CONFIG_AUTHORIZER,
                             "CONTROLLER:SSL in listener.security.protocol.map, because anyone who "
                             "reaches that port bypasses all ACLs; or, if only nodes reach it, "
                             "controller.quorum.plaintext.allowed=true");
    if (!brokers_are_known(c))
        return config_refuse(
            c, CONFIG_AUTHORIZER,
            "CONTROLLER:SSL with a certificate for each node, or User:ANONYMOUS in "
            "super.users: without that, brokers may not replicate");
    return 0;
}
