/* Reads the properties of Kafka's clients. */
#include "cli/client/settings.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>

#include "broker/core/access/sasl/jaas_file.h"
#include "broker/core/config/providers.h"
#include "cli/output/say.h"
#include "proto/client/aliases.h"
#include "proto/text/properties.h"

/* Settings whose value is one of some words, in any letter case. Their readers take any other
 * word for the safest one. */
static const char *const WORDS[][2] = {
    {"security.protocol", "PLAINTEXT SSL SASL_PLAINTEXT SASL_SSL"},
    {"ssl.endpoint.identification.algorithm", "https none"},
    {"isolation.level", "read_committed read_uncommitted"},
    {"auto.offset.reset", "earliest latest none smallest beginning largest end error"},
    {"acks", "all -1 0 1"},
    {"partitioner",
     "default murmur2_random murmur2 consistent_random consistent random fnv1a fnv1a_random"},
    {"enable.idempotence", "true false"},
    {"enable.ssl.certificate.verification", "true false"},
};

/* Settings whose value is a whole number, of 31 bits at most. */
static const char *const NUMBERS[] = {"socket.connection.setup.timeout.ms",
                                      "request.timeout.ms",
                                      "default.api.timeout.ms",
                                      "delivery.timeout.ms",
                                      "fetch.max.bytes",
                                      "max.partition.fetch.bytes"};

static const char *name_of(const char *key)
{
    if (strncmp(key, "topic.", 6) == 0) /* kcat's way to name a topic's property */
        key += 6;
    return aliases_java_name(key);
}

bool setting_is_used(const char *key)
{
    static const char *const OTHERS[] = {"bootstrap.servers", "compression.type",
                                         "transactional.id"};
    key = name_of(key);
    FOR_EACH (row, WORDS, ARRAY_COUNT(WORDS))
        if (strcmp(key, (*row)[0]) == 0)
            return true;
    FOR_EACH (name, NUMBERS, ARRAY_COUNT(NUMBERS))
        if (strcmp(key, *name) == 0)
            return true;
    FOR_EACH (name, OTHERS, ARRAY_COUNT(OTHERS))
        if (strcmp(key, *name) == 0)
            return true;
    return config_is_provider(key) || strncmp(key, "ssl.", 4) == 0 || strncmp(key, "sasl.", 5) == 0;
}

static struct setting *find(const struct settings *s, const char *key)
{
    FOR_EACH (it, s->list.items, s->list.count)
        if (strcmp(it->key, key) == 0)
            return it;
    return NULL;
}

static char *trimmed(const char *text)
{
    struct slice value = slice_from_text(text);
    while (value.size > 0 && isspace(value.data[0]))
        value = slice_of(value.data + 1, value.size - 1);
    while (value.size > 0 && isspace(value.data[value.size - 1]))
        value.size--;
    return slice_to_text(value);
}

/* Drops the blanks around a value, as Java's clients do. A password may have some. */
static char *value_of(const char *key, const char *text)
{
    const char *dot = strrchr(key, '.');
    return dot != NULL && strcmp(dot, ".password") == 0 ? mem_strdup(text) : trimmed(text);
}

bool settings_trim_ssl(struct settings *s)
{
    bool changed = false;
    FOR_EACH (it, s->list.items, s->list.count) {
        if (strncmp(it->key, "ssl.", 4) != 0)
            continue;
        char *value = trimmed(it->value);
        changed = changed || strcmp(value, it->value) != 0;
        free(it->value);
        it->value = value;
    }
    return changed;
}

void settings_put(struct settings *s, const char *key, const char *value)
{
    struct setting *old = find(s, name_of(key));
    if (old == NULL) {
        struct setting new = {mem_strdup(name_of(key)), value_of(key, value)};
        vec_push(&s->list, new);
        return;
    }
    free(old->value);
    old->value = value_of(key, value);
}

static bool is_one_of(const char *words, const char *value)
{
    struct slice rest = slice_from_text(words), word;
    while (slice_next(&rest, ' ', &word))
        if (word.size == strlen(value) &&
            strncasecmp((const char *)word.data, value, word.size) == 0)
            return true;
    return false;
}

static const char *provider_find(const void *settings, const char *key)
{
    return setting(settings, key);
}

/* A value that only other clients use is left alone, as its provider may be one of theirs. */
static int fill_in(struct settings *s, const struct setting *one)
{
    struct buffer out = {0};
    struct slice variable;
    if (config_is_provider(one->key) || !setting_is_used(one->key))
        return STATUS_DONE;
    const char *error =
        providers_fill_in(&(struct providers){provider_find, s}, one->value, &out, &variable);
    int status = error == NULL ? STATUS_DONE
                               : say(STATUS_USAGE, "%s: cannot fill in " SLICE_FMT ": %s", one->key,
                                     SLICE_ARG(variable), error);
    buffer_append(&out, "", 1);
    settings_put(s, one->key, (const char *)out.data);
    buffer_deinit(&out);
    return status;
}

/* Says it with this status, if the value of a row of WORDS is none of them. */
static int word_check(const struct settings *s, const char *const row[2], int status)
{
    const char *value = setting(s, row[0]);
    if (value == NULL || is_one_of(row[1], value))
        return STATUS_DONE;
    if (strcmp(row[0], "auto.offset.reset") == 0 && strncmp(value, "by_duration:", 12) == 0)
        return STATUS_DONE; /* the consumer refuses it */
    return say(status, "%s=%s is not known. Use one of: %s", row[0], value, row[1]);
}

int setting_require_known(const struct settings *s, const char *key)
{
    FOR_EACH (row, WORDS, ARRAY_COUNT(WORDS))
        if (strcmp((*row)[0], key) == 0)
            return word_check(s, *row, STATUS_USAGE);
    return STATUS_DONE;
}

static void quotes_drop(struct settings *s, const char *key)
{
    say(STATUS_DONE, "%s=%s counts as empty. Leave out the quotes", key, setting(s, key));
    settings_put(s, key, "");
}

int settings_check(struct settings *s)
{
    FOR_EACH (one, s->list.items, s->list.count)
        if (fill_in(s, one) != STATUS_DONE)
            return STATUS_USAGE;
    if (setting_require_known(s, "security.protocol") != STATUS_DONE)
        return STATUS_USAGE;
    FOR_EACH (key, NUMBERS, ARRAY_COUNT(NUMBERS)) {
        int64_t number = setting_number(s, *key, -1);
        if (setting(s, *key) == NULL || (number >= 0 && number <= INT32_MAX))
            continue;
        say(STATUS_DONE, "%s=%s is not a whole number from 0 to %d, and is ignored", *key,
            setting(s, *key), INT32_MAX);
        settings_put(s, *key, "");
    }
    for (size_t i = 0; i < ARRAY_COUNT(WORDS); i++) {
        const char *value = setting(s, WORDS[i][0]);
        if (value != NULL && strcmp(WORDS[i][1], "true false") == 0 &&
            is_one_of("t 1 f 0", value)) /* as in librdkafka */
            settings_put(s, WORDS[i][0], is_one_of("t 1", value) ? "true" : "false");
        else if (value != NULL && is_one_of("\"\" ''", value))
            quotes_drop(s, WORDS[i][0]);
        word_check(s, WORDS[i], STATUS_DONE);
    }
    return STATUS_DONE;
}

int settings_put_pair(struct settings *s, const char *pair)
{
    const char *equals = strchr(pair, '=');
    if (equals == NULL || equals == pair)
        return say(STATUS_USAGE, "\"%s\" is not a setting. Write it as key=value", pair);
    char *key = slice_to_text(slice_of(pair, (size_t)(equals - pair)));
    if (!setting_is_used(key))
        say(STATUS_DONE, "%s has no effect here", key);
    settings_put(s, key, equals + 1);
    free(key);
    return STATUS_DONE;
}

/* Java does not know these keys, so the file may be one of kcat, which has no escapes. */
static bool is_of_librdkafka(const char *key)
{
    return strcmp(key, "sasl.username") == 0 || strcmp(key, "sasl.password") == 0;
}

int settings_read(struct settings *s, const char *path)
{
    struct properties file = {.may_be_literal = is_of_librdkafka};
    int status = say_unread(path, properties_read(&file, path));
    FOR_EACH (it, file.list.items, file.list.count)
        settings_put(s, it->key, it->value);
    properties_deinit(&file);
    return status;
}

int settings_read_profile(struct settings *s, const char *name)
{
    const char *base = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    char path[4096];
    if (base != NULL && *base != '\0')
        snprintf(path, sizeof(path), "%s/millrace/%s.properties", base, name);
    else
        snprintf(path, sizeof(path), "%s/.config/millrace/%s.properties", home != NULL ? home : "",
                 name);
    return settings_read(s, path);
}

const char *setting(const struct settings *s, const char *key)
{
    const struct setting *found = find(s, key);
    return found != NULL && found->value[0] != '\0' ? found->value : NULL;
}

bool setting_is(const struct settings *s, const char *key, const char *value)
{
    const char *found = setting(s, key);
    return found != NULL && strcasecmp(found, value) == 0;
}

int64_t setting_number(const struct settings *s, const char *key, int64_t absent)
{
    const char *text = setting(s, key);
    char *end;
    errno = 0;
    long long value = text != NULL ? strtoll(text, &end, 10) : 0;
    return text == NULL || *end != '\0' || errno != 0 ? absent : value;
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
        for (at += quoted; strchr(ends, *at) == NULL; at++) {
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

int settings_read_jaas(struct settings *s)
{
    const char *line = setting(s, "sasl.jaas.config"), *error = NULL;
    const char *module = setting_is(s, "sasl.mechanism", "PLAIN")
                             ? "org.apache.kafka.common.security.plain.PlainLoginModule"
                             : "org.apache.kafka.common.security.scram.ScramLoginModule";
    if (setting(s, "sasl.username") != NULL)
        return STATUS_DONE;
    char *path = line == NULL ? jaas_file_path() : NULL;
    struct jaas j = {0};
    if (line != NULL)
        error = jaas_read(&j, line);
    else if (path != NULL)
        error = jaas_file_read(&j, path, "KafkaClient", module);
    FOR_EACH (option, j.options.items, error == NULL ? j.options.count : 0) {
        if (strcmp(option->key, "username") == 0)
            settings_put(s, "sasl.username", option->value);
        else if (strcmp(option->key, "password") == 0)
            settings_put(s, "sasl.password", option->value);
    }
    if (error != NULL && line != NULL && loose_take(s, line, "username", "sasl.username")) {
        loose_take(s, line, "password", "sasl.password");
        say(STATUS_DONE, "Java's clients would refuse this sasl.jaas.config: %s", error);
        error = NULL;
    }
    int status = error == NULL ? STATUS_DONE
                               : say(STATUS_USAGE, "cannot read %s: %s",
                                     path != NULL ? path : "sasl.jaas.config", error);
    jaas_deinit(&j);
    free(path);
    return status;
}
