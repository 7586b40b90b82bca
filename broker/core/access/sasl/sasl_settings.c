/* Reads the settings of a listener with SASL. The node does not start if Kafka would understand a
 * setting differently, or if the setting would let clients in by accident. */
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/core/access/oauth/provider.h"
#include "broker/core/access/principal_rules.h"
#include "broker/core/access/sasl/jaas_file.h"
#include "broker/core/access/sasl/kerberos.h"
#include "broker/core/access/sasl/sasl_internal.h"
#include "broker/core/config/config_access.h"
#include "broker/core/config/config_internal.h"
#include "coord/image/image.h"
#include "proto/base/logging.h"
#include "proto/text/names.h"

static const struct mechanism *const MECHANISMS[] = {&sasl_plain, &sasl_scram_256, &sasl_scram_512,
                                                     &sasl_oauthbearer, &sasl_gssapi};

struct reading {
    const struct config *config;
    const struct listener_address *listener;
    struct sasl *sasl;
    const struct mechanism *mechanism; /* NULL: all */
};

/* Values are not shown: some are passwords. */
static int refuse(const struct reading *r, enum config_key key, const char *reason,
                  const char *right)
{
    char prefix[64] = "";
    if (r->mechanism != nullptr)
        snprintf(prefix, sizeof(prefix), "%s.", r->mechanism->name);
    for (char *c = prefix; *c != '\0'; c++)
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c - 'A' + 'a' : *c);
    LOG_ERROR("cannot use SASL", "listener=%s key=%s%s reason=\"%s\" right=\"%s\"",
              r->listener->name, prefix, config_name(key), reason, right);
    return -EINVAL;
}

static bool shows_passwords(const struct reading *r)
{
    return r->mechanism == &sasl_plain &&
           r->listener->security_protocol == SECURITY_SASL_PLAINTEXT &&
           !config_is_loopback(r->listener->host) &&
           config_number(r->config, CONFIG_SASL_PLAIN_OPEN) == 0;
}

static const char *own_text(const struct reading *r, enum config_key key)
{
    const char *text = config_mechanism_text(r->config, r->listener->name, r->mechanism->name, key);
    return text != nullptr && *text != '\0' ? text : nullptr;
}

/* The last one counts. Returns NULL if there is none. */
static const char *option_of(const struct jaas *j, const char *key)
{
    const char *value = nullptr;
    FOR_EACH (option, j->options.items, j->options.count)
        value = strcmp(option->key, key) == 0 ? option->value : value;
    return value;
}

/* --- Kerberos --- */

static int kerberos_refuse(const struct reading *r, const char *reason)
{
    return refuse(r, CONFIG_SASL_JAAS, reason,
                  "com.sun.security.auth.module.Krb5LoginModule required keyTab=\"FILE\" "
                  "principal=\"kafka/HOST@REALM\"; or others in sasl.enabled.mechanisms, "
                  "such as SCRAM-SHA-512");
}

/* Without both options, r->sasl->kerberos stays NULL. */
static int kerberos_read(struct reading *r, const struct jaas *j)
{
    const char *keytab = option_of(j, "keyTab"), *principal = option_of(j, "principal");
    char reason[KERBEROS_REASON_MAX];
    if (keytab == nullptr || principal == nullptr)
        return 0;
    r->sasl->kerberos_rules = principal_rules_new_kerberos(own_text(r, CONFIG_KERBEROS_RULES));
    if (r->sasl->kerberos_rules == nullptr)
        return refuse(r, CONFIG_KERBEROS_RULES, "a rule is not valid",
                      "RULE:[1:$1@$0](.*@REALM)s/@.*//, DEFAULT, with commas between several");
    /* Java takes a URL, too. */
    keytab += strncmp(keytab, "file://", 7) == 0 ? 7 : strncmp(keytab, "file:", 5) == 0 ? 5 : 0;
    r->sasl->kerberos = kerberos_new(keytab, principal, reason);
    if (r->sasl->kerberos == nullptr)
        return kerberos_refuse(r, reason);
    LOG_INFO("clients can log in by Kerberos", "listener=%s principal=%s default_realm=%s",
             r->listener->name, principal, kerberos_realm(r->sasl->kerberos));
    return 0;
}

/* --- Requests to the identity provider --- */

/* As in Kafka, the options of the JAAS line say which authorities sign for the provider. */
static int https_start(struct reading *r, const struct jaas *j)
{
    const char *keys = own_text(r, CONFIG_TOKEN_KEYS);
    struct https_settings settings = {.proxy = own_text(r, CONFIG_TOKEN_PROXY),
                                      .truststore = option_of(j, "ssl.truststore.location"),
                                      .truststore_password =
                                          option_of(j, "ssl.truststore.password"),
                                      .trusted = option_of(j, "ssl.truststore.certificates")};
    char error[HTTPS_ERROR_MAX];
    bool needed = (keys != nullptr && token_source_is_remote(keys)) ||
                  config_text(r->config, CONFIG_OIDC_CLIENT) != nullptr;
    if (!needed || r->sasl->https != nullptr ||
        (r->sasl->https = https_new(&settings, error)) != nullptr)
        return 0;
    return refuse(r, CONFIG_TOKEN_KEYS, error, WEB_INSTALL "; or keep the keys in a file");
}

/* --- sasl.jaas.config --- */

static void user_add(struct sasl *s, const struct jaas_option *option)
{
    static const char PREFIX[] = "user_";
    size_t size = sizeof(PREFIX) - 1;
    if (strncmp(option->key, PREFIX, size) != 0 || option->key[size] == '\0')
        return;
    struct sasl_user user = {mem_strdup(option->key + size), mem_strdup(option->value)};
    vec_push(&s->users, user);
}

static int jaas_take(struct reading *r, const struct jaas *j)
{
    if (strcmp(j->module, r->mechanism->module) != 0)
        return refuse(r, CONFIG_SASL_JAAS, "another class than the mechanism's",
                      r->mechanism->module);
    size_t before = r->sasl->users.count;
    FOR_EACH (option, j->options.items, j->options.count) {
        if (r->mechanism == &sasl_plain)
            user_add(r->sasl, option);
        else if (strncmp(option->key, "user_", 5) == 0)
            LOG_WARN("a user has no effect for this mechanism, as in Kafka",
                     "listener=%s mechanism=%s right=\"kafka-configs --alter --entity-type users "
                     "--add-config 'SCRAM-SHA-512=[password=...]'\"",
                     r->listener->name, r->mechanism->name);
    }
    if (r->mechanism == &sasl_plain)
        LOG_INFO("users are read from the configuration", "listener=%s mechanism=%s users=%zu",
                 r->listener->name, r->mechanism->name, r->sasl->users.count - before);
    if (r->mechanism == &sasl_oauthbearer)
        return https_start(r, j);
    return r->mechanism == &sasl_gssapi ? kerberos_read(r, j) : 0;
}

static void listener_lower(const struct reading *r, char out[sizeof(r->listener->name)])
{
    for (size_t i = 0; i < sizeof(r->listener->name); i++)
        out[i] = (char)tolower((unsigned char)r->listener->name[i]);
}

/* As in Kafka, the section `listener.KafkaServer` comes before `KafkaServer`. */
static int file_read(struct reading *r, const char *path)
{
    char listener[sizeof(r->listener->name)], section[sizeof(listener) + 16];
    struct jaas j;
    listener_lower(r, listener);
    snprintf(section, sizeof(section), "%s.KafkaServer", listener);
    const char *error = jaas_file_read(&j, path, section, r->mechanism->module);
    if (error == nullptr && j.module == nullptr)
        error = jaas_file_read(&j, path, "KafkaServer", r->mechanism->module);
    if (error != nullptr)
        LOG_ERROR("cannot read the JAAS file",
                  "file=%s error=\"%s\" right=\"KafkaServer { %s required %s; };\"", path, error,
                  r->mechanism->module, "user_NAME=\"PASSWORD\"");
    int rc = error != nullptr ? -EINVAL : j.module != nullptr ? jaas_take(r, &j) : 0;
    jaas_deinit(&j);
    return rc;
}

/* Whether a setting lists users of PLAIN under a key that no listener of this node reads. */
static bool is_stray(const struct config *c, const struct config_given *g)
{
    struct config_override o;
    if (strstr(g->name, "sasl.jaas.config") == nullptr || strstr(g->value, "user_") == nullptr ||
        strstr(g->value, sasl_plain.module) == nullptr)
        return false;
    if (!config_override_parse(g->name, &o) || strcmp(o.mechanism, "plain") != 0)
        return true;
    FOR_EACH (l, c->listeners, c->listeners_count)
        if (strcasecmp(l->name, o.listener) == 0)
            return false;
    return strcasecmp(c->controller.name, o.listener) != 0;
}

/* PLAIN also takes the users in the metadata. A node that may have some does not need the file. */
static bool goes_without(const struct reading *r, const char *path)
{
    char quorum[PATH_MAX];
    struct stat found;
    if (r->mechanism != &sasl_plain ||
        (access(path, R_OK) == 0 && stat(path, &found) == 0 && !S_ISDIR(found.st_mode)))
        return false;
    return config_text(r->config, CONFIG_CREATE_USERS) != nullptr ||
           (config_quorum_dir(r->config, quorum, sizeof(quorum)) == 0 && access(quorum, F_OK) == 0);
}

static int file_read_if_named(struct reading *r)
{
    char *path = jaas_file_path();
    int rc = 0;
    if (path != nullptr && goes_without(r, path))
        LOG_WARN("the JAAS file in KAFKA_OPTS is not read",
                 "file=%s reason=\"it cannot be opened\" listener=%s", path, r->listener->name);
    else if (path != nullptr)
        rc = file_read(r, path);
    free(path);
    return rc;
}

/* The listener has no sasl.jaas.config for PLAIN. */
static int other_users_read(struct reading *r)
{
    char listener[sizeof(r->listener->name)], right[256];
    int rc = file_read_if_named(r);
    listener_lower(r, listener);
    snprintf(
        right, sizeof(right),
        "the key listener.name.%s.plain.sasl.jaas.config, because no "
        "listener reads these users. In a variable, write __ for each _ of the listener's name",
        listener);
    FOR_EACH (g, r->config->given.items, r->config->given.count)
        if (rc == 0 && r->sasl->users.count == 0 && is_stray(r->config, g))
            rc = config_refuse_given(g, true, right);
    return rc;
}

static int jaas_read_for(struct reading *r)
{
    const char *text =
        config_override_text(r->config, r->listener->name, r->mechanism->name, CONFIG_SASL_JAAS);
    if (text == nullptr || *text == '\0')
        return r->mechanism == &sasl_plain    ? other_users_read(r)
               : r->mechanism == &sasl_gssapi ? file_read_if_named(r)
                                              : 0;
    struct jaas j;
    const char *error = jaas_read(&j, text);
    int rc = error == nullptr ? jaas_take(r, &j)
                              : refuse(r, CONFIG_SASL_JAAS, error,
                                       "org.apache.kafka.common.security.plain.PlainLoginModule "
                                       "required user_NAME=\"PASSWORD\";");
    jaas_deinit(&j);
    return rc;
}

/* --- Web tokens --- */

static bool is_validator(const char *handler)
{
    static const char END[] = ".OAuthBearerValidatorCallbackHandler";
    size_t size = strlen(handler);
    return strncmp(handler, "org.apache.kafka.", 17) == 0 && size > sizeof(END) &&
           strcmp(handler + size - (sizeof(END) - 1), END) == 0;
}

static int64_t own_number(const struct reading *r, enum config_key key)
{
    return config_mechanism_number(r->config, r->listener->name, r->mechanism->name, key);
}

static bool is_true(const struct reading *r, enum config_key key)
{
    const char *own = own_text(r, key); /* only a listener's own value is a text */
    return own != nullptr ? strcmp(own, "true") == 0 : config_number(r->config, key) != 0;
}

static int token_rules_read(struct reading *r)
{
    static const char OPEN[] = "it is not set, so tokens meant for others would be accepted";
    struct token_rules *rules = &r->sasl->token_rules;
    *rules = (struct token_rules){.issuer = own_text(r, CONFIG_TOKEN_ISSUER),
                                  .audience = own_text(r, CONFIG_TOKEN_AUDIENCE),
                                  .user = own_text(r, CONFIG_TOKEN_USER),
                                  .skew_s = own_number(r, CONFIG_TOKEN_SKEW_S),
                                  .groups = own_text(r, CONFIG_TOKEN_GROUPS),
                                  .audience_claim = own_text(r, CONFIG_TOKEN_AUDIENCE_CLAIM)};
    bool browsers = config_text(r->config, CONFIG_OIDC_CLIENT) != nullptr;
    if (own_text(r, CONFIG_TOKEN_KEYS) == nullptr)
        return refuse(r, CONFIG_TOKEN_KEYS, "it is not set", "file:///path/of/keys.json");
    if (rules->user == nullptr)
        return refuse(r, CONFIG_TOKEN_USER, "it is empty", "sub, or another claim");
    if (browsers && (rules->issuer == nullptr || !token_source_is_remote(rules->issuer)))
        return refuse(r, CONFIG_TOKEN_ISSUER, "http.oidc.client.id needs the provider's address",
                      "the iss of your tokens, such as https://login.example");
    if (rules->issuer == nullptr && !is_true(r, CONFIG_TOKEN_ANY_ISSUER))
        return refuse(r, CONFIG_TOKEN_ISSUER, OPEN, "the iss of your tokens");
    if (rules->audience == nullptr && !is_true(r, CONFIG_TOKEN_ANY_AUDIENCE))
        return refuse(r, CONFIG_TOKEN_AUDIENCE, OPEN,
                      "the aud of your tokens; if they have none, their client_id, with "
                      "sasl.oauthbearer.audience.claim.name=client_id");
    return 0;
}

static int tokens_read(struct reading *r)
{
    struct sasl *s = r->sasl;
    const char *keys = own_text(r, CONFIG_TOKEN_KEYS);
    if (token_rules_read(r) < 0 || https_start(r, &(struct jaas){0}) < 0)
        return -EINVAL;
    s->shared_names = own_text(r, CONFIG_TOKEN_SHARED_NAMES);
    s->super_users = slice_from_text(config_text(r->config, CONFIG_SUPER_USERS));
    s->tokens = token_source_new(keys, own_number(r, CONFIG_TOKEN_REFRESH_MS), s->https);
    if (s->tokens == nullptr)
        return refuse(r, CONFIG_TOKEN_KEYS, "there is no key set",
                      "file:///path or https://host/path of a JSON Web Key Set");
    if (strncmp(keys, "http://", 7) == 0)
        LOG_WARN("the keys that sign tokens come without TLS, so others on the network can log in",
                 "listener=%s right=https", r->listener->name);
    struct provider_settings browsers = {.client = config_text(r->config, CONFIG_OIDC_CLIENT),
                                         .secret = config_text(r->config, CONFIG_OIDC_SECRET),
                                         .scope = config_text(r->config, CONFIG_OIDC_SCOPE),
                                         .audience = config_text(r->config, CONFIG_OIDC_AUDIENCE),
                                         .rules = &s->token_rules,
                                         .keys = s->tokens,
                                         .https = s->https};
    s->provider = browsers.client != nullptr ? provider_new(&browsers) : nullptr;
    return 0;
}

/* --- Mechanisms --- */

static int mechanism_add(struct reading *r)
{
    const char *listener = r->listener->name, *name = r->mechanism->name;
    const char *handler = own_text(r, CONFIG_SASL_HANDLER);
    bool tokens = r->mechanism == &sasl_oauthbearer;
    if (shows_passwords(r))
        return refuse(r, CONFIG_SASL_MECHANISMS,
                      "without TLS, anyone on the network can read PLAIN passwords",
                      "SASL_SSL for this listener, SCRAM-SHA-512 instead, or "
                      "sasl.plain.without.tls.allowed=true");
    if (handler != nullptr && !(tokens && is_validator(handler)))
        return refuse(r, CONFIG_SASL_HANDLER, "Java classes cannot be loaded",
                      "remove this setting");
    struct sasl_enabled enabled = {.mechanism = r->mechanism};
    enabled.session_ms = config_mechanism_number(r->config, listener, name, CONFIG_SASL_SESSION_MS);
    r->sasl->names[r->sasl->enabled.count] = slice_from_text(name);
    vec_push(&r->sasl->enabled, enabled);
    if (jaas_read_for(r) < 0)
        return -EINVAL;
    if (r->mechanism == &sasl_gssapi && r->sasl->kerberos == nullptr)
        return kerberos_refuse(r, "Kerberos (GSSAPI, the default) needs a keyTab and a principal");
    return tokens ? tokens_read(r) : 0;
}

static const struct mechanism *mechanism_find(struct slice name)
{
    FOR_EACH (m, MECHANISMS, ARRAY_COUNT(MECHANISMS))
        if (name.size == strlen((*m)->name) &&
            strncasecmp((const char *)name.data, (*m)->name, name.size) == 0)
            return *m;
    return nullptr;
}

static bool has(const struct sasl *s, const struct mechanism *m)
{
    FOR_EACH (enabled, s->enabled.items, s->enabled.count)
        if (enabled->mechanism == m)
            return true;
    return false;
}

static int read_all(struct reading *r)
{
    static const char RIGHT[] =
        "one or more of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and GSSAPI";
    const char *list = config_listener_text(r->config, r->listener->name, CONFIG_SASL_MECHANISMS);
    struct slice rest = slice_from_text(list), name;
    while (names_next(&rest, &name)) {
        r->mechanism = mechanism_find(name);
        if (r->mechanism == nullptr)
            return refuse(r, CONFIG_SASL_MECHANISMS, "there is no such mechanism", RIGHT);
        if (!has(r->sasl, r->mechanism) && mechanism_add(r) < 0)
            return -EINVAL;
    }
    return 0;
}

/* Kafka looks for this text only under the listener's and the mechanism's name. */
static void unused_warn(const struct reading *r)
{
    if (config_text(r->config, CONFIG_SASL_JAAS) != nullptr ||
        config_override_text(r->config, r->listener->name, "", CONFIG_SASL_JAAS) != nullptr)
        LOG_WARN("this setting has no effect, as in Kafka",
                 "key=sasl.jaas.config right=listener.name.%s.%s.sasl.jaas.config",
                 r->listener->name, r->sasl->enabled.items[0].mechanism->name);
}

int sasl_new(const struct config *c, const struct listener_address *listener, struct sasl **out)
{
    struct reading r = {.config = c, .listener = listener, .sasl = mem_zalloc(sizeof(*r.sasl))};
    mutex_init(&r.sasl->lock);
    sasl_random(r.sasl->key, sizeof(r.sasl->key));
    r.sasl->delegation_secret = slice_from_text(config_text(c, CONFIG_DELEGATION_SECRET));
    int rc = read_all(&r);
    *out = rc == 0 ? r.sasl : nullptr;
    if (rc == 0)
        unused_warn(&r);
    else
        sasl_free(r.sasl);
    return rc;
}
