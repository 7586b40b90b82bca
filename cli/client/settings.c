/* See settings.h. */
#include "cli/client/settings.h"

#include <stdio.h>

#include "broker/features/schema_client/remote.h"
#include "cli/habits.h"
#include "cli/output/say.h"

/* Settings whose value is one of some words, in any letter case. Their readers take any other
 * word for the safest one. */
static const char *const WORDS[][2] = {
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

bool setting_is_used(const char *key)
{
    key = setting_name(key);
    FOR_EACH (row, WORDS, ARRAY_COUNT(WORDS))
        if (strcmp(key, (*row)[0]) == 0)
            return true;
    FOR_EACH (name, NUMBERS, ARRAY_COUNT(NUMBERS))
        if (strcmp(key, *name) == 0)
            return true;
    return setting_is_for_login(key) || strcmp(key, "compression.type") == 0 ||
           strcmp(key, "transactional.id") == 0;
}

static bool is_one_of(const char *words, const char *value)
{
    struct slice rest = slice_from_text(words), word;
    while (slice_next(&rest, ' ', &word))
        if (slice_equal_any_case(word, slice_from_text(value)))
            return true;
    return false;
}

/* Says it with this status, if the value of a row of WORDS is none of them. */
static int word_check(const struct settings *s, const char *const row[2], int status)
{
    const char *value = setting(s, row[0]);
    if (value == nullptr || is_one_of(row[1], value))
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

int settings_say(int rc, struct buffer *why)
{
    if (why->size > 0)
        say(STATUS_DONE, SLICE_FMT, SLICE_ARG(buffer_slice(why)));
    buffer_deinit(why);
    return rc == 0 ? STATUS_DONE : STATUS_USAGE;
}

int settings_check(struct settings *s)
{
    struct buffer why = {0};
    if (settings_say(settings_finish(s, setting_is_used, &why), &why) != STATUS_DONE)
        return STATUS_USAGE;
    FOR_EACH (key, NUMBERS, ARRAY_COUNT(NUMBERS)) {
        int64_t number = setting_number(s, *key, -1);
        if (setting(s, *key) == nullptr || (number >= 0 && number <= INT32_MAX))
            continue;
        say(STATUS_DONE, "%s=%s is not a whole number from 0 to %d, and is ignored", *key,
            setting(s, *key), INT32_MAX);
        settings_put(s, *key, "");
    }
    for (size_t i = 0; i < ARRAY_COUNT(WORDS); i++) {
        const char *value = setting(s, WORDS[i][0]);
        if (value != nullptr && strcmp(WORDS[i][1], "true false") == 0 &&
            is_one_of("t 1 f 0", value)) /* as in librdkafka */
            settings_put(s, WORDS[i][0], is_one_of("t 1", value) ? "true" : "false");
        else if (value != nullptr && is_one_of("\"\" ''", value))
            quotes_drop(s, WORDS[i][0]);
        word_check(s, WORDS[i], STATUS_DONE);
    }
    return STATUS_DONE;
}

int settings_put_pair(struct settings *s, const char *pair)
{
    const char *equals = strchr(pair, '=');
    if (equals == nullptr || equals == pair)
        return say(STATUS_USAGE, "\"%s\" is not a setting. Write it as key=value", pair);
    char *key = slice_to_text(slice_of(pair, (size_t)(equals - pair)));
    const char *advice = habit_of_property(key);
    if (advice != nullptr)
        say(STATUS_DONE, "%s has no effect here. %s", key, advice);
    else if (!setting_is_used(key) && !sr_setting_is_known(key))
        say(STATUS_DONE, "%s has no effect here", key);
    settings_put(s, key, equals + 1);
    free(key);
    return STATUS_DONE;
}

int settings_read(struct settings *s, const char *path)
{
    return say_unread(path, settings_load(s, path));
}

void settings_profile_path(const char *name, char *path, size_t size)
{
    const char *base = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    if (base != nullptr && *base != '\0')
        snprintf(path, size, "%s/millrace/%s.properties", base, name);
    else
        snprintf(path, size, "%s/.config/millrace/%s.properties", home != nullptr ? home : "",
                 name);
}

int settings_read_profile(struct settings *s, const char *name)
{
    char path[4096];
    settings_profile_path(name, path, sizeof(path));
    return settings_read(s, path);
}
