/* See client_settings.h. */
#include "broker/core/access/client_settings.h"

#include <errno.h>

#include "broker/core/access/sasl/jaas_file.h"
#include "broker/core/config/providers.h"
#include "proto/text/names.h"

#define PROTOCOLS  "PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"
#define MECHANISMS "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER"

/* librdkafka's names, and Java's. */
static const char *const ALIASES[][2] = {
    {"metadata.broker.list", "bootstrap.servers"},
    {"sasl.mechanisms", "sasl.mechanism"},
    {"ssl.ca.location", "ssl.truststore.location"},
    {"ssl.ca.pem", "ssl.truststore.certificates"},
    {"ssl.certificate.location", "ssl.keystore.location"},
    {"ssl.certificate.pem", "ssl.keystore.certificate.chain"},
    {"ssl.key.pem", "ssl.keystore.key"},
    /* Java has these only since 4.1, so they keep librdkafka's shorter names. */
    {"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id"},
    {"sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret"},
    {"compression.codec", "compression.type"},
    {"request.required.acks", "acks"},
    {"message.timeout.ms", "delivery.timeout.ms"},
    {"queue.buffering.max.ms", "linger.ms"},
};

const char *setting_name(const char *key)
{
    while (strncmp(key, "topic.", 6) == 0) /* kcat's way to name a topic's property */
        key += 6;
    FOR_EACH (alias, ALIASES, ARRAY_COUNT(ALIASES))
        if (strcmp(key, (*alias)[0]) == 0)
            return (*alias)[1];
    return key;
}

static struct property *find(const struct settings *s, const char *key)
{
    FOR_EACH (it, s->all.list.items, s->all.list.count)
        if (strcmp(it->key, key) == 0)
            return it;
    return nullptr;
}

void settings_put(struct settings *s, const char *key, const char *value)
{
    const char *name = setting_name(key), *dot = strrchr(name, '.');
    struct slice text = slice_from_text(value);
    char *copy =
        slice_to_text(dot != nullptr && strcmp(dot, ".password") == 0 ? text : slice_trim(text));
    if (find(s, name) == nullptr)
        vec_push(&s->all.list, (struct property){.key = mem_strdup(name)});
    struct property *it = find(s, name);
    free(it->value);
    it->value = copy;
}

const char *setting_or_empty(const struct settings *s, const char *key)
{
    const struct property *found = find(s, key);
    return found != nullptr ? found->value : nullptr;
}

const char *setting(const struct settings *s, const char *key)
{
    const char *value = setting_or_empty(s, key);
    return value != nullptr && *value != '\0' ? value : nullptr;
}

bool setting_is(const struct settings *s, const char *key, const char *words)
{
    return names_find_word(words, slice_from_text(setting(s, key))) >= 0;
}

int64_t setting_number(const struct settings *s, const char *key, int64_t absent)
{
    int64_t n;
    return slice_to_number(slice_from_text(setting(s, key)), INT64_MIN, INT64_MAX, &n) ? n : absent;
}

/* --- The file --- */

/* Java does not know these keys, so the file may be one of kcat, which has no escapes. */
static bool is_of_librdkafka(const char *key)
{
    return strcmp(key, "sasl.username") == 0 || strcmp(key, "sasl.password") == 0;
}

const char *settings_load(struct settings *s, const char *path)
{
    struct properties file = {.may_be_literal = is_of_librdkafka};
    const char *error = properties_read(&file, path);
    FOR_EACH (it, file.list.items, file.list.count)
        settings_put(s, it->key, it->value);
    properties_deinit(&file);
    return error;
}

bool setting_is_for_login(const char *key)
{
    return config_is_provider(key) || strncmp(key, "ssl.", 4) == 0 ||
           strncmp(key, "sasl.", 5) == 0 || strncmp(key, "https.ca.", 9) == 0 ||
           names_have(
               SLICE("bootstrap.servers,security.protocol,enable.ssl.certificate.verification"),
               slice_from_text(key));
}

static const char *look_up(const void *settings, const char *key)
{
    return setting(settings, key);
}

/* A line that has lost its end goes on with the next setting, which may be a password. */
static int word_refuse(const char *key, const char *value, const char *problem, struct buffer *why)
{
    int size = (int)strcspn(value, "=\r\n");
    buffer_printf(why, "%s=%.*s is not %s", key, size, value, problem);
    return -EINVAL;
}

int settings_finish(struct settings *s, bool (*is_used)(const char *key), struct buffer *why)
{
    FOR_EACH (it, s->all.list.items, s->all.list.count) {
        struct buffer out = {0};
        struct slice variable;
        if (config_is_provider(it->key) || !is_used(it->key))
            continue;
        const char *error =
            providers_fill_in(&(struct providers){look_up, s}, it->value, &out, &variable);
        buffer_append(&out, "", 1);
        if (error == nullptr)
            settings_put(s, it->key, (const char *)out.data);
        buffer_deinit(&out);
        if (error == nullptr)
            continue;
        buffer_printf(why, "%s: cannot fill in " SLICE_FMT ": %s", it->key, SLICE_ARG(variable),
                      error);
        return -EINVAL;
    }
    const char *protocol = setting(s, "security.protocol");
    if (protocol == nullptr || setting_is(s, "security.protocol", PROTOCOLS))
        return 0;
    return word_refuse("security.protocol", protocol, "known. Use one of: " PROTOCOLS, why);
}

/* --- TLS --- */

bool settings_want_tls(const struct settings *s)
{
    return setting_is(s, "security.protocol", "SSL,SASL_SSL");
}

const char *settings_tls(struct settings *s, struct tls **out, struct buffer *why)
{
    /* Java's way to switch the check off is an empty value, librdkafka's is "none". */
    const char *check = setting_or_empty(s, "ssl.endpoint.identification.algorithm");
    struct tls_client client = {
        look_up, s, .verifies = !setting_is(s, "enable.ssl.certificate.verification", "false,f,0"),
        .checks_host = check == nullptr || (*check != '\0' && strcasecmp(check, "none") != 0)};
    size_t said = why->size;
    *out = nullptr;
    const char *wrong = settings_want_tls(s) ? tls_new_for_client(client, out, why) : nullptr;
    if (wrong == nullptr ||
        (strstr(wrong, ".key") == nullptr && strstr(wrong, ".truststore") == nullptr))
        return wrong;
    /* librdkafka takes a password as it is written, and Java without the blanks around it. */
    bool changed = false;
    FOR_EACH (it, s->all.list.items, s->all.list.count) {
        char *trimmed = slice_to_text(slice_trim(slice_from_text(it->value)));
        if (strncmp(it->key, "ssl.", 4) == 0 && strcmp(trimmed, it->value) != 0) {
            settings_put(s, it->key, trimmed);
            changed = true;
            why->size = said;
        }
        free(trimmed);
    }
    return changed ? tls_new_for_client(client, out, why) : wrong;
}

/* --- SASL --- */

bool settings_want_sasl(const struct settings *s)
{
    return setting_is(s, "security.protocol", "SASL_PLAINTEXT,SASL_SSL");
}

int settings_mechanism(const struct settings *s, const char **out, struct buffer *why)
{
    const char *given = setting(s, "sasl.mechanism");
    *out = !settings_want_sasl(s) ? nullptr : given != nullptr ? given : "SCRAM-SHA-512";
    if (*out == nullptr || names_have(SLICE(MECHANISMS), slice_from_text(*out)))
        return 0;
    return word_refuse("sasl.mechanism", *out, "supported. Use one of: " MECHANISMS, why);
}

/* Finds name=value in a JAAS line that Java would refuse. Returns whether it is there. */
static bool loose_take(struct settings *s, const char *line, const char *name, const char *key)
{
    static const char BLANKS[] = " \t\r\n";
    struct buffer value = {0};
    bool found = false;
    for (const char *at = line; !found && *(at += strspn(at, BLANKS)) != '\0';) {
        struct slice word = slice_of(at, strcspn(at, "= \t\r\n"));
        at += word.size + strspn(at + word.size, BLANKS);
        if (*at != '=')
            continue;
        at += 1 + strspn(at + 1, BLANKS);
        const char *ends = *at == '"' ? "\"" : *at == '\'' ? "'" : "; \t\r\n";
        bool quoted = *at == *ends && *at != ';';
        buffer_clear(&value);
        for (at += quoted; strchr(ends, *at) == nullptr; at++) {
            at += *at == '\\' && at[1] != '\0';
            buffer_append(&value, at, 1);
        }
        at += *at != '\0';
        found = slice_equals_text(word, name);
    }
    buffer_append(&value, "", 1);
    if (found)
        settings_put(s, key, (const char *)value.data);
    buffer_deinit(&value);
    return found;
}

/* An option of OAUTHBEARER counts unless its setting is given. */
static void token_option_take(struct settings *s, const struct jaas_option *option)
{
    static const char EXTENSION[] = "extension_", EXTENSIONS[] = "sasl.oauthbearer.extensions";
    static const char *const OPTIONS[][2] = {{"clientId", "sasl.oauthbearer.client.id"},
                                             {"clientSecret", "sasl.oauthbearer.client.secret"},
                                             {"scope", "sasl.oauthbearer.scope"},
                                             {"ssl.truststore.location", "https.ca.location"},
                                             {"ssl.truststore.password", "https.ca.password"},
                                             {"ssl.truststore.certificates", "https.ca.pem"}};
    FOR_EACH (known, OPTIONS, ARRAY_COUNT(OPTIONS))
        if (strcmp(option->key, (*known)[0]) == 0 && setting(s, (*known)[1]) == nullptr)
            settings_put(s, (*known)[1], option->value);
    if (strncmp(option->key, EXTENSION, strlen(EXTENSION)) != 0)
        return;
    struct buffer list = {0};
    if (setting(s, EXTENSIONS) != nullptr)
        buffer_printf(&list, "%s,", setting(s, EXTENSIONS));
    buffer_printf(&list, "%s=%s", option->key + strlen(EXTENSION), option->value);
    buffer_append(&list, "", 1);
    settings_put(s, EXTENSIONS, (const char *)list.data);
    buffer_deinit(&list);
}

bool settings_want_token(const struct settings *s)
{
    return setting_is(s, "sasl.mechanism", "OAUTHBEARER");
}

int settings_jaas(const struct settings *s, const char *path, struct settings *to,
                  struct buffer *why)
{
    const char *line = setting(s, "sasl.jaas.config"), *error = nullptr;
    const char *module = settings_want_token(s)
                             ? "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
                         : setting_is(s, "sasl.mechanism", "PLAIN")
                             ? "org.apache.kafka.common.security.plain.PlainLoginModule"
                             : "org.apache.kafka.common.security.scram.ScramLoginModule";
    struct jaas j = {0};
    if (line != nullptr)
        error = jaas_read(&j, line);
    else if (path != nullptr)
        error = jaas_file_read(&j, path, "KafkaClient", module);
    if (error == nullptr) {
        FOR_EACH (option, j.options.items, j.options.count) {
            if (settings_want_token(s))
                token_option_take(to, option);
            else if (strcmp(option->key, "username") == 0)
                settings_put(to, "sasl.username", option->value);
            else if (strcmp(option->key, "password") == 0)
                settings_put(to, "sasl.password", option->value);
        }
    }
    if (error != nullptr && line != nullptr && loose_take(to, line, "username", "sasl.username")) {
        loose_take(to, line, "password", "sasl.password");
        buffer_printf(why, "Java's clients would refuse this sasl.jaas.config: %s", error);
        error = nullptr;
    }
    if (error != nullptr)
        buffer_printf(why, "cannot read %s: %s", line != nullptr ? "sasl.jaas.config" : path,
                      error);
    jaas_deinit(&j);
    return error == nullptr ? 0 : -EINVAL;
}
