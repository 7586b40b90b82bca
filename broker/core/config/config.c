/* The table of keys, and the values that they have. */
#include "broker/core/config/config.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "broker/core/config/config_internal.h"

struct config_entry {
    struct topic_config rule; /* its default_value is for texts only */
    int64_t initial;
};

static const struct config_entry ENTRIES[CONFIG_COUNT] = {
#define KEY(id, key, kind, first, text, low, high, allowed)                                        \
    [id] = {.rule = {.name = key,                                                                  \
                     .type = kind,                                                                 \
                     .default_value = text,                                                        \
                     .min = low,                                                                   \
                     .max = high,                                                                  \
                     .values = allowed},                                                           \
            .initial = first},
#include "broker/core/config/config.def"
};

const struct config_name config_names[] = {
#define KEY(id, name, type, initial, text, min, max, words) {name, id, 1},
#define ALSO(id, name, unit)                                {name, CONFIG_##id, unit},
#include "broker/core/config/config.def"
};
const int config_names_count = (int)ARRAY_COUNT(config_names);

const struct config_name *config_name_find(const char *name)
{
    FOR_EACH (n, config_names, config_names_count)
        if (strcmp(n->name, name) == 0)
            return n;
    return nullptr;
}

const char *config_name(enum config_key key)
{
    return ENTRIES[key].rule.name;
}

enum config_type config_type(enum config_key key)
{
    return ENTRIES[key].rule.type;
}

bool config_is_secret(enum config_key key)
{
    return ENTRIES[key].rule.type == CONFIG_PASSWORD;
}

bool config_is_text(enum config_key key)
{
    enum config_type type = ENTRIES[key].rule.type;
    return type == CONFIG_STRING || type == CONFIG_LIST || type == CONFIG_PASSWORD ||
           ENTRIES[key].rule.default_value != nullptr;
}

struct topic_config config_rule(const struct config_name *name)
{
    struct topic_config rule = ENTRIES[name->key].rule;
    rule.name = name->name;
    if (name->unit == 1)
        return rule;
    rule.type = CONFIG_INT;
    rule.min = (rule.min + name->unit - 1) / name->unit;
    rule.max = MIN(rule.max / name->unit, INT32_MAX);
    return rule;
}

/* --- Values --- */

void config_value_text(const struct config *c, enum config_key key, char *text, size_t size)
{
    if (config_is_text(key))
        snprintf(text, size, "%s", c->texts[key] ? c->texts[key] : "");
    else if (ENTRIES[key].rule.type == CONFIG_BOOLEAN)
        snprintf(text, size, "%s", c->numbers[key] ? "true" : "false");
    else
        snprintf(text, size, "%" PRId64, c->numbers[key]);
}

struct slice config_initial_text(const struct config *c, enum config_key key, struct arena *arena)
{
    const struct config_entry *e = &ENTRIES[key];
    if (config_is_text(key))
        return slice_from_text(e->rule.default_value);
    if (e->rule.type == CONFIG_BOOLEAN)
        return e->initial ? SLICE("true") : SLICE("false");
    return arena_printf(arena, "%" PRId64, c->is_set[key] ? e->initial : c->numbers[key]);
}

bool config_is_known(struct slice name)
{
    FOR_EACH (n, config_names, config_names_count)
        if (slice_equals_text(name, n->name))
            return true;
    return false;
}

struct slice config_set_text(const struct config *c, const char *name)
{
    const struct config_name *wanted = config_name_find(name);
    const struct config_given *g = config_given_find(c, name);
    int64_t unit = 0;
    /* log.dirs also returns a value that was given as log.dir. Values in another unit are not
     * returned. */
    if (g == nullptr && wanted != nullptr && strcmp(config_name(wanted->key), name) == 0)
        g = config_given_for(c, wanted->key, &unit);
    return g != nullptr && unit <= 1 ? slice_from_text(g->value) : SLICE_NULL;
}

int64_t config_bounded(enum config_key key, int64_t number)
{
    if (number <= CONFIG_MS_MAX)
        return number;
    return strcmp(strrchr(config_name(key), '.'), ".ms") == 0 ? CONFIG_MS_MAX : number;
}

int config_parse_number(enum config_key key, const char *text, int64_t *number)
{
    char *usual = config_value_usual(&ENTRIES[key].rule, text);
    *number = usual == nullptr ? 0 : strcmp(usual, "true") == 0 ? 1 : strtoll(usual, nullptr, 10);
    free(usual);
    return usual != nullptr ? 0 : -EINVAL;
}

const struct listener_address *config_inter_broker(const struct config *c)
{
    FOR_EACH (l, c->listeners, c->listeners_count)
        if (strcasecmp(l->name, c->inter_broker_listener) == 0)
            return l;
    return &c->listeners[0];
}

const char *config_override_text(const struct config *c, const char *listener,
                                 const char *mechanism, enum config_key key)
{
    FOR_EACH (o, c->overrides.items, c->overrides.count)
        if (o->key == key && strcasecmp(o->listener, listener) == 0 &&
            strcasecmp(o->mechanism, mechanism) == 0)
            return o->text;
    return nullptr;
}

const char *config_listener_text(const struct config *c, const char *listener, enum config_key key)
{
    const char *own = config_override_text(c, listener, "", key);
    return own != nullptr ? own : c->texts[key];
}

const char *config_mechanism_text(const struct config *c, const char *listener,
                                  const char *mechanism, enum config_key key)
{
    const char *own = config_override_text(c, listener, mechanism, key);
    return own != nullptr ? own : config_listener_text(c, listener, key);
}

int64_t config_mechanism_number(const struct config *c, const char *listener, const char *mechanism,
                                enum config_key key)
{
    const char *own = config_mechanism_text(c, listener, mechanism, key);
    return config_bounded(key, own != nullptr ? strtoll(own, nullptr, 10) : c->numbers[key]);
}

/* Finds the first of these folders that has the metadata. Returns `dirs` if none has. */
static const char *metadata_find(const char *dirs)
{
    char marker[PATH_MAX];
    size_t size;
    for (const char *at = dirs; *at != '\0'; at += size + (at[size] == ',')) {
        size = strcspn(at, ",");
        int written =
            snprintf(marker, sizeof(marker), "%.*s/quorum/quorum.properties", (int)size, at);
        if (written < (int)sizeof(marker) && access(marker, F_OK) == 0)
            return at;
    }
    return dirs;
}

int config_quorum_dir(const struct config *c, char *path, size_t size)
{
    const char *dir = config_text(c, CONFIG_METADATA_DIR);
    if (dir == nullptr || *dir == '\0')
        dir = metadata_find(config_text(c, CONFIG_LOG_DIRS));
    int written = snprintf(path, size, "%.*s/quorum", (int)strcspn(dir, ","), dir);
    return written < (int)size ? 0 : -ENAMETOOLONG;
}

/* --- Memory --- */

static void values_clear(struct config *c)
{
    for (int i = 0; i < CONFIG_COUNT; i++)
        free(c->texts[i]);
    FOR_EACH (o, c->overrides.items, c->overrides.count)
        free(o->text);
    vec_clear(&c->overrides);
}

void config_reset(struct config *c)
{
    values_clear(c);
    for (int i = 0; i < CONFIG_COUNT; i++) {
        const char *text = ENTRIES[i].rule.default_value;
        c->numbers[i] = ENTRIES[i].initial;
        c->texts[i] = text != nullptr ? mem_strdup(text) : nullptr;
        c->is_set[i] = false;
    }
}

void config_init(struct config *c)
{
    *c = (struct config){0};
    config_reset(c);
}

void config_deinit(struct config *c)
{
    values_clear(c);
    vec_deinit(&c->overrides);
    FOR_EACH (g, c->given.items, c->given.count) {
        free(g->name);
        free(g->value);
        free(g->where);
        free(g->unfilled);
    }
    vec_deinit(&c->given);
    *c = (struct config){0};
}
