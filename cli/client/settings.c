/* Reads the properties of Kafka's clients. */
#include "cli/client/settings.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>

#include "broker/config/properties.h"
#include "cli/output/say.h"

#define FILE_BYTES_MAX (1 << 20)

/* librdkafka's names, and Java's. */
static const char *const ALIASES[][2] = {
    {"metadata.broker.list", "bootstrap.servers"},
    {"sasl.mechanisms", "sasl.mechanism"},
    {"ssl.ca.location", "ssl.truststore.location"},
    {"ssl.ca.pem", "ssl.truststore.certificates"},
    {"ssl.certificate.location", "ssl.keystore.location"},
    {"ssl.certificate.pem", "ssl.keystore.certificate.chain"},
    {"ssl.key.pem", "ssl.keystore.key"},
    {"compression.codec", "compression.type"},
    {"request.required.acks", "acks"},
    {"message.timeout.ms", "delivery.timeout.ms"},
    {"queue.buffering.max.ms", "linger.ms"},
};

/* Settings whose value is one of some words, in any letter case. */
static const char *const WORDS[][2] = {
    {"security.protocol", "PLAINTEXT SSL SASL_PLAINTEXT SASL_SSL"},
    {"ssl.endpoint.identification.algorithm", "https none"},
    {"isolation.level", "read_committed read_uncommitted"},
};

static const char *name_of(const char *key)
{
    if (strncmp(key, "topic.", 6) == 0) /* kcat's way to name a topic's property */
        key += 6;
    for (size_t i = 0; i < ARRAY_COUNT(ALIASES); i++)
        if (strcmp(key, ALIASES[i][0]) == 0)
            return ALIASES[i][1];
    return key;
}

bool setting_is_used(const char *key)
{
    static const char *const USED[] = {"bootstrap.servers",
                                       "security.protocol",
                                       "enable.ssl.certificate.verification",
                                       "socket.connection.setup.timeout.ms",
                                       "request.timeout.ms",
                                       "isolation.level",
                                       "auto.offset.reset",
                                       "fetch.max.bytes",
                                       "max.partition.fetch.bytes",
                                       "compression.type",
                                       "acks",
                                       "partitioner",
                                       "enable.idempotence",
                                       "delivery.timeout.ms",
                                       "transactional.id"};
    key = name_of(key);
    for (size_t i = 0; i < ARRAY_COUNT(USED); i++)
        if (strcmp(key, USED[i]) == 0)
            return true;
    return strncmp(key, "ssl.", 4) == 0 || strncmp(key, "sasl.", 5) == 0;
}

static struct setting *find(const struct settings *s, const char *key)
{
    FOR_EACH (it, s->list.items, s->list.count)
        if (strcmp(it->key, key) == 0)
            return it;
    return NULL;
}

/* Drops the blanks around a value, as Java's clients do. A password may have some. */
static char *value_of(const char *key, const char *text)
{
    struct slice value = slice_from_text(text);
    bool whole = strstr(key, "password") != NULL;
    while (!whole && value.size > 0 && isspace(value.data[0]))
        value = slice_of(value.data + 1, value.size - 1);
    while (!whole && value.size > 0 && isspace(value.data[value.size - 1]))
        value.size--;
    return slice_to_text(value);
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

int settings_check(const struct settings *s)
{
    for (size_t i = 0; i < ARRAY_COUNT(WORDS); i++) {
        const char *value = setting(s, WORDS[i][0]);
        if (value != NULL && !is_one_of(WORDS[i][1], value))
            return say(STATUS_USAGE, "%s=%s is not known. Use one of: %s", WORDS[i][0], value,
                       WORDS[i][1]);
    }
    return STATUS_DONE;
}

int settings_put_pair(struct settings *s, const char *pair)
{
    const char *equals = strchr(pair, '=');
    if (equals == NULL || equals == pair)
        return say(STATUS_USAGE, "\"%s\" is no setting. Write it as key=value", pair);
    char *key = slice_to_text(slice_of(pair, (size_t)(equals - pair)));
    if (!setting_is_used(key))
        say(STATUS_DONE, "%s has no effect here", key);
    settings_put(s, key, equals + 1);
    free(key);
    return STATUS_DONE;
}

static int parse(struct settings *s, const char *path, struct slice bytes)
{
    struct properties file;
    struct property p;
    int rc = 0;
    const char *error = properties_open(&file, bytes);
    while (error == NULL && (rc = properties_next(&file, &p)) > 0) {
        settings_put(s, p.key, p.value);
        free(p.key);
        free(p.value);
    }
    properties_close(&file);
    if (error != NULL)
        return say(STATUS_USAGE, "%s: %s", path, error);
    if (rc < 0)
        return say(STATUS_USAGE, "%s, line %d: \\u needs four hexadecimal digits", path, p.line);
    return STATUS_DONE;
}

int settings_read(struct settings *s, const char *path)
{
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return say(STATUS_USAGE, "cannot read %s: %s", path, strerror(errno));
    uint8_t *bytes = mem_alloc(FILE_BYTES_MAX);
    size_t size = fread(bytes, 1, FILE_BYTES_MAX, file);
    int rc = ferror(file) ? say(STATUS_USAGE, "cannot read %s: %s", path, strerror(errno))
                          : parse(s, path, slice_of(bytes, size));
    fclose(file);
    free(bytes);
    return rc;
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

static const char *word_find(const char *text, const char *name)
{
    size_t size = strlen(name);
    for (const char *at = text; (at = strstr(at, name)) != NULL; at += size) {
        const char *next = at + size;
        while (isspace((unsigned char)*next))
            next++;
        if ((at == text || isspace((unsigned char)at[-1])) && *next == '=')
            return next + 1;
    }
    return NULL;
}

char *jaas_value(const char *jaas, const char *name)
{
    const char *at = word_find(jaas, name);
    struct buffer out = {0};
    while (at != NULL && isspace((unsigned char)*at))
        at++;
    if (at == NULL)
        return NULL;
    char quote = *at == '"' || *at == '\'' ? *at++ : '\0';
    for (; *at != '\0' && (quote != '\0' ? *at != quote : *at != ';' && *at != ' '); at++) {
        if (*at == '\\' && at[1] != '\0')
            at++;
        buffer_append(&out, at, 1);
    }
    char *text = slice_to_text(buffer_slice(&out));
    buffer_deinit(&out);
    return text;
}
