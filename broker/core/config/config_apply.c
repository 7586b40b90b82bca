/* Checks the settings that were gathered, and gives the keys their values. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "broker/core/config/config_foreign.h"
#include "broker/core/config/config_internal.h"
#include "broker/core/config/folder_names.h"
#include "proto/base/logging.h"

/* The name of a listener may have any letter case. */
static bool is_same_name(const char *a, const char *b)
{
    struct config_override x, y;
    if (config_override_parse(a, &x) && config_override_parse(b, &y))
        return x.key == y.key && strcasecmp(x.listener, y.listener) == 0 &&
               strcmp(x.mechanism, y.mechanism) == 0;
    return strcmp(a, b) == 0;
}

const struct config_given *config_given_for_listener(const struct config *c, const char *listener,
                                                     enum config_key key)
{
    char own[256];
    snprintf(own, sizeof(own), "listener.name.%s.%s", listener, config_name(key));
    FOR_EACH (g, c->given.items, c->given.count)
        if (is_same_name(g->name, own))
            return g;
    return config_given_find(c, config_name(key));
}

const struct config_given *config_given_find(const struct config *c, const char *name)
{
    FOR_EACH (g, c->given.items, c->given.count)
        if (strcmp(g->name, name) == 0)
            return g;
    return nullptr;
}

const struct config_given *config_given_for(const struct config *c, enum config_key key,
                                            int64_t *unit)
{
    FOR_EACH (n, config_names, config_names_count) {
        const struct config_given *g = n->key == key ? config_given_find(c, n->name) : nullptr;
        *unit = n->unit;
        if (g != nullptr)
            return g;
    }
    return nullptr;
}

void config_give(struct config *c, const char *name, const char *value, const char *where)
{
    struct config_given next = {
        .name = mem_strdup(name), .value = mem_strdup(value), .where = mem_strdup(where)};
    FOR_EACH (g, c->given.items, c->given.count) {
        if (!is_same_name(g->name, name))
            continue;
        free(g->name);
        free(g->value);
        free(g->where);
        free(g->unfilled);
        *g = next;
        return;
    }
    vec_push(&c->given, next);
}

/* --- Checks --- */

/* "num.partitions=6  # six": Java takes all of it for the value. */
static bool has_comment(const char *value)
{
    return strstr(value, " #") != nullptr || strstr(value, "\t#") != nullptr;
}

int config_refuse_given(const struct config_given *g, bool secret, const char *right)
{
    if (!secret && has_comment(g->value))
        right = "the value alone: a comment needs a line of its own";
    LOG_ERROR("bad configuration value", "key=%s value=\"%s\" right=\"%s\" where=%s", g->name,
              secret || g->unfilled != nullptr ? "[hidden]" : g->value, right, g->where);
    return -EINVAL;
}

int config_refuse(const struct config *c, enum config_key key, const char *right)
{
    int64_t unit;
    const struct config_given *g = config_given_for(c, key, &unit);
    if (g != nullptr)
        return config_refuse_given(g, config_is_secret(key), right);
    const char *value = config_text(c, key);
    LOG_ERROR("bad configuration value", "key=%s value=\"%s\" right=\"%s\"", config_name(key),
              value != nullptr ? value : "", right);
    return -EINVAL;
}

/* docker's --env-file, for example, keeps the quotes. */
static bool is_quoted(const char *value)
{
    size_t size = strlen(value);
    return size >= 2 && (value[0] == '"' || value[0] == '\'') && value[size - 1] == value[0];
}

/* A certificate or a key over several lines, of which only the first belongs to the setting. */
static bool is_cut_off(const char *value)
{
    return strstr(value, "-----BEGIN") != nullptr && strstr(value, "-----END") == nullptr;
}

/* Replaces the value by its usual form. */
static int check_value(const struct config *c, struct config_given *g,
                       const struct config_name *name)
{
    char right[400];
    struct topic_config allowed = config_rule(name), *rule = &allowed;
    bool secret = rule->type == CONFIG_PASSWORD;
    if (!secret && is_quoted(g->value))
        return config_refuse_given(g, secret, "the value without quotes");
    if (secret && is_cut_off(g->value))
        return config_refuse_given(g, secret, "\\n\\ at the end of each of its lines but the last");
    /* A text that has no default can be left empty. */
    bool not_set = *g->value == '\0' && config_is_text(name->key) && rule->default_value == nullptr;
    char *usual = not_set ? mem_strdup("") : config_surprising_value(c, g, name);
    if (usual == nullptr)
        usual = config_value_usual(rule, g->value);
    if (usual == nullptr) {
        config_value_right(rule, right, sizeof(right));
        return config_refuse_given(g, secret, right);
    }
    free(g->value);
    g->value = usual;
    if (!secret && has_comment(g->value))
        LOG_WARN("a comment needs a line of its own, here it is a part of the value",
                 "key=%s where=%s", g->name, g->where);
    return 0;
}

/* Takes the mechanism off "NAME.MECHANISM". */
static void mechanism_split(struct config_override *o)
{
    static const char *const MECHANISMS[] = {"plain", "scram-sha-256", "scram-sha-512",
                                             "oauthbearer", "gssapi"};
    char *dot = strrchr(o->listener, '.');
    if (dot == nullptr)
        return;
    FOR_EACH (mechanism, MECHANISMS, ARRAY_COUNT(MECHANISMS))
        if (strcmp(dot + 1, *mechanism) == 0) {
            snprintf(o->mechanism, sizeof(o->mechanism), "%s", *mechanism);
            *dot = '\0';
            return;
        }
}

/* Finds the keys that a listener can have for itself, listener.name.NAME.…. Only those that
 * connections read with config_listener_text() are accepted. */
bool config_override_parse(const char *name, struct config_override *out)
{
    static const char PREFIX[] = "listener.name.";
    static const char *const KEYS[] = {".ssl.", ".sasl.", ".connections.max.reauth.ms"};
    const char *listener = name + sizeof(PREFIX) - 1, *key = nullptr;
    if (strncmp(name, PREFIX, sizeof(PREFIX) - 1) != 0)
        return false;
    for (size_t i = 0; i < ARRAY_COUNT(KEYS) && key == nullptr; i++)
        key = strstr(listener, KEYS[i]);
    const struct config_name *found = key != nullptr ? config_name_find(key + 1) : nullptr;
    if (found == nullptr || (size_t)(key - listener) >= sizeof(out->listener))
        return false;
    *out = (struct config_override){.key = found->key};
    memcpy(out->listener, listener, (size_t)(key - listener));
    mechanism_split(out);
    return true;
}

/* A line that is no setting may be a part of a password or of a key, so it is not shown. */
static bool is_showable(const struct config_given *g)
{
    size_t size = strlen(g->name);
    return *g->value != '\0' && size < 100 && strchr(g->name, '.') != nullptr &&
           strspn(g->name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") ==
               size;
}

static int take_unknown(const struct config_given *g)
{
    if (config_is_provider(g->name))
        return 0;
    const char *guard = config_foreign_guard(g->name);
    const char *name = is_showable(g) ? g->name : "[hidden]";
    if (guard != nullptr && *g->value != '\0' && strcasecmp(g->value, "none") != 0)
        return config_refuse_given(g, true, guard);
    if (guard != nullptr || config_foreign_has(slice_from_text(g->name)))
        LOG_INFO("a setting of Kafka has no effect here", "key=%s where=%s", name, g->where);
    else
        LOG_WARN("unknown configuration key, ignored", "key=%s where=%s", name, g->where);
    return 0;
}

static int take(struct config *c, struct config_given *g)
{
    struct config_override override;
    const struct config_name *name = config_name_find(g->name);
    bool for_listener = name == nullptr && config_override_parse(g->name, &override);
    if (for_listener)
        name = config_name_find(config_name(override.key));
    if (name == nullptr)
        return take_unknown(g);
    int rc = check_value(c, g, name);
    if (rc == 0 && for_listener) {
        override.text = mem_strdup(g->value);
        vec_push(&c->overrides, override);
    }
    return rc;
}

/* --- Values --- */

static void give_value(struct config *c, enum config_key key)
{
    int64_t unit;
    const struct config_given *g = config_given_for(c, key, &unit);
    if (g == nullptr)
        return;
    c->is_set[key] = true;
    if (config_is_text(key)) {
        bool not_set = *g->value == '\0' && c->texts[key] == nullptr;
        free(c->texts[key]);
        c->texts[key] = not_set ? nullptr : mem_strdup(g->value);
    } else if (config_type(key) == CONFIG_BOOLEAN) {
        c->numbers[key] = strcmp(g->value, "true") == 0;
    } else {
        int64_t number = strtoll(g->value, nullptr, 10);
        c->numbers[key] = number < 0 ? number : number * unit; /* -1 has no unit */
    }
}

static void find_folders(struct config *c, enum config_key key)
{
    if (c->texts[key] == nullptr)
        return;
    char *found = folder_names_find(c->texts[key]);
    free(c->texts[key]);
    c->texts[key] = found;
}

int config_apply(struct config *c)
{
    config_reset(c);
    if (config_fill_in(c) < 0)
        return -EINVAL;
    FOR_EACH (g, c->given.items, c->given.count) {
        int rc = take(c, g);
        if (rc < 0)
            return rc;
    }
    for (enum config_key key = 0; key < CONFIG_COUNT; key++)
        give_value(c, key);
    find_folders(c, CONFIG_LOG_DIRS);
    find_folders(c, CONFIG_METADATA_DIR);
    return 0;
}
