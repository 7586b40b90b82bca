/*
 * Values that are not allowed, but with which version 0.1.0 served. They keep the meaning that they
 * had there, and cause a warning that says it. Misspelled words and numbers are not among them:
 * that version read them as something that nobody meant.
 */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "broker/core/config/config_groups.h"
#include "broker/core/config/config_internal.h"
#include "proto/base/logging.h"

enum former_kind {
    FORMER_EMPTY,
    FORMER_NONE,    /* that word */
    FORMER_NOTHING, /* either of these */
    FORMER_BELOW,   /* a number below `bound` */
    FORMER_ABOVE,
};

#define EACH_BATCH "almost every batch begins a new segment; write a number of 1 or more"
#define NO_LIMIT   "records are kept forever; write -1"
#define NO_EFFECT  "it has no effect; remove the line"
#define LARGEST    "it is treated as 2147483647"

static const struct former {
    const char *name;
    enum former_kind kind;
    double bound;
    const char *value; /* what counts instead */
    const char *meaning;
} FORMER[] = {
    {"log.retention.minutes", FORMER_BELOW, -1, "-1", NO_LIMIT},
    {"log.retention.hours", FORMER_BELOW, -1, "-1", NO_LIMIT},
    {"log.retention.minutes", FORMER_ABOVE, INT32_MAX, "2147483647", LARGEST},
    {"log.retention.hours", FORMER_ABOVE, INT32_MAX, "2147483647", LARGEST},
    {"log.roll.hours", FORMER_BELOW, 1, "0", EACH_BATCH},
    {"log.roll.hours", FORMER_ABOVE, INT32_MAX, "2147483647", LARGEST},
    {"log.roll.jitter.hours", FORMER_BELOW, 0, "0", "there is no jitter; write 0"},
    {"log.roll.jitter.hours", FORMER_ABOVE, INT32_MAX, "2147483647", LARGEST},
    {"log.cleaner.min.cleanable.ratio", FORMER_NOTHING, 0, "0", "it is treated as 0"},
    {"log.cleaner.min.cleanable.ratio", FORMER_BELOW, 0, "0", "it is treated as 0"},
    {"log.cleaner.min.cleanable.ratio", FORMER_ABOVE, 1, "1",
     "it is treated as 1, so the ratio starts no compaction; write a number from 0 to 1"},
    {"log.cleanup.policy", FORMER_NOTHING, 0, "",
     "records are neither deleted nor compacted, until the disk is full; write delete or compact"},
    {"compression.type", FORMER_NOTHING, 0, "producer",
     "the producer's compression is kept; write producer, or uncompressed"},
    {"log.message.timestamp.type", FORMER_NOTHING, 0, "CreateTime", "it is treated as CreateTime"},
    {"ssl.client.auth", FORMER_EMPTY, 0, "none",
     "clients need no certificate; write none, requested or required"},
    {"ssl.enabled.protocols", FORMER_NOTHING, 0, "TLSv1.2,TLSv1.3", "TLS 1.2 and 1.3 are used"},
    {"ssl.endpoint.identification.algorithm", FORMER_NONE, 0, "https",
     "host names are checked; write https, or leave the value empty to switch that off"},
    {"controller.quorum.bootstrap.servers", FORMER_NONE, 0, "", NO_EFFECT},
    {"listener.security.protocol.map", FORMER_NONE, 0, "", NO_EFFECT},
    {"max.connections.per.ip.overrides", FORMER_NONE, 0, "", NO_EFFECT},
};

static bool number_read(const char *text, double *number)
{
    char *end;
    *number = strtod(text, &end);
    return end != text && *end == '\0' && text[strspn(text, "+-.0123456789")] == '\0';
}

static bool is_meant(const struct former *f, const char *value)
{
    double number;
    if (f->kind == FORMER_BELOW || f->kind == FORMER_ABOVE)
        return number_read(value, &number) &&
               (f->kind == FORMER_BELOW ? number < f->bound : number > f->bound);
    return (f->kind != FORMER_NONE && *value == '\0') ||
           (f->kind != FORMER_EMPTY && strcasecmp(value, "none") == 0);
}

/* A retention of 0 hours or minutes is refused, as in Kafka, unless a smaller unit counts. */
static const char *zero_retention(const struct config *c, const struct config_given *g,
                                  const struct config_name *name)
{
    int64_t unit;
    if (name->key != CONFIG_RETENTION_MS || strcmp(g->value, "0") != 0)
        return nullptr;
    if (config_given_for(c, name->key, &unit) != g)
        return "it has no effect, because the retention is also given in a smaller unit";
    return unit == 1 ? "records are deleted as soon as possible; write -1 to keep them forever"
                     : nullptr;
}

/* Released versions ignored the keys of share groups and streams groups, whatever their values. */
static const char *ignored_before(const struct config_given *g, const struct config_name *name,
                                  char value[24])
{
    struct topic_config rule = config_rule(name);
    double number;
    if (name->key == CONFIG_SHARE_ASSIGNORS && strcasestr(g->value, "simple") == nullptr) {
        snprintf(value, 24, "simple");
        return "the assignor simple is used; there is no other";
    }
    if (!config_was_ignored(name->key) || rule.type != CONFIG_INT ||
        !number_read(g->value, &number) ||
        (number >= (double)rule.min && number <= (double)rule.max))
        return nullptr;
    snprintf(value, 24, "%lld", (long long)(number < (double)rule.min ? rule.min : rule.max));
    return "it is out of range, so the nearest allowed number is used";
}

/* Templates for Kafka leave keys empty. Released versions ignored those with these beginnings. */
static char *empty_before(const struct config_given *g, const struct config_name *name)
{
    static const char *const LATER[] = {"log.local.", "log.remote.", "remote.", "errors.",
                                        "sasl.oauthbearer.allow."};
    char text[200];
    struct config defaults;
    bool was_ignored = config_was_ignored(name->key);
    FOR_EACH (start, LATER, ARRAY_COUNT(LATER))
        was_ignored = was_ignored || strncmp(name->name, *start, strlen(*start)) == 0;
    if (!was_ignored || *g->value != '\0' || config_is_text(name->key))
        return nullptr;
    config_init(&defaults);
    config_value_text(&defaults, name->key, text, sizeof(text));
    config_deinit(&defaults);
    LOG_WARN(CONFIG_UNEXPECTED, "key=%s value=\"\" meaning=\"the default %s is used\" where=%s",
             g->name, text, g->where);
    return mem_strdup(text);
}

bool config_takes_anything(enum config_key key)
{
    return key == CONFIG_SOCKET_SEND_BYTES || key == CONFIG_SOCKET_RECEIVE_BYTES ||
           key == CONFIG_REPLICA_RECEIVE_BYTES || key == CONFIG_REPLICA_FETCHERS ||
           (key >= CONFIG_SR_URL && key <= CONFIG_SR_KEY_PASSWORD);
}

static const char *no_number(const struct config_given *g, const struct config_name *name,
                             char value[24])
{
    int64_t n;
    if (!config_takes_anything(name->key) || config_is_text(name->key) ||
        config_parse_number(name->key, g->value, &n) == 0)
        return nullptr;
    if (name->key == CONFIG_REPLICA_FETCHERS) {
        snprintf(value, 24, "0");
        return "the default is used; write a number of connections, or 0";
    }
    snprintf(value, 24, "-1");
    return "the kernel chooses the size; write a number of bytes, or -1";
}

char *config_former_value(const struct config *c, const struct config_given *g,
                          const struct config_name *name)
{
    char text[24] = "0";
    const char *value = text, *meaning = zero_retention(c, g, name);
    if (meaning == nullptr)
        meaning = no_number(g, name, text);
    if (meaning == nullptr)
        meaning = ignored_before(g, name, text);
    FOR_EACH (f, FORMER, ARRAY_COUNT(FORMER))
        if (meaning == nullptr && strcmp(f->name, name->name) == 0 && is_meant(f, g->value)) {
            value = f->value;
            meaning = f->meaning;
        }
    if (meaning == nullptr)
        return empty_before(g, name);
    LOG_WARN(CONFIG_UNEXPECTED, "key=%s value=\"%s\" meaning=\"%s\" where=%s", g->name,
             g->unfilled != nullptr ? "[hidden]" : g->value, meaning, g->where);
    return mem_strdup(value);
}
