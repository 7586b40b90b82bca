/*
 * Fills in values from elsewhere, as Kafka's config.providers do:
 *
 *   config.providers=env
 *   config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
 *   advertised.listeners=PLAINTEXT://${env:HOST}:9092
 *
 * ${NAME:path:key} is a key of a file, or a file of a folder. Kafka leaves a variable that it
 * cannot fill in as it is. Here it stops the start.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/config/config_internal.h"
#include "proto/base/logging.h"
#include "proto/text/names.h"
#include "proto/text/properties.h"
#include "proto/text/regex.h"
#include "proto/text/text_file.h"

static const char PREFIX[] = "config.providers";

/* ${provider:path:key}; the path may be missing. */
struct variable {
    struct slice whole, provider, path, key;
};

bool config_is_provider(const char *name)
{
    size_t size = sizeof(PREFIX) - 1;
    return strncmp(name, PREFIX, size) == 0 && (name[size] == '\0' || name[size] == '.');
}

/* --- Where values come from. Each returns NULL, or why there is none. --- */

static const char *from_environment(const struct variable *v, struct buffer *out)
{
    char *name = slice_to_text(v->key);
    const char *value = getenv(name);
    free(name);
    if (value == nullptr)
        return "this environment variable is not set";
    buffer_append_slice(out, slice_from_text(value));
    return nullptr;
}

static const char *from_file(const struct variable *v, struct buffer *out)
{
    char *path = slice_to_text(v->path);
    struct properties p = {0};
    const char *error = path != nullptr ? properties_read(&p, path) : "it names no file";
    struct slice value = SLICE_NULL;
    FOR_EACH (it, p.list.items, p.list.count)
        if (slice_equals_text(v->key, it->key))
            value = slice_from_text(it->value);
    buffer_append_slice(out, value);
    error = !slice_is_null(value) ? nullptr : error != nullptr ? error : "the file has no such key";
    properties_deinit(&p);
    free(path);
    return error;
}

static const char *from_folder(const struct variable *v, struct buffer *out)
{
    char path[4096];
    if (slice_is_null(v->path) || memchr(v->key.data, '/', v->key.size) != nullptr)
        return "it has to be a folder, a colon and the name of a file there";
    snprintf(path, sizeof(path), SLICE_FMT "/" SLICE_FMT, SLICE_ARG(v->path), SLICE_ARG(v->key));
    return text_file_read(path, out);
}

/* --- Providers --- */

static const char *option(const struct providers *p, struct slice provider, const char *name)
{
    char key[256];
    snprintf(key, sizeof(key), "%s." SLICE_FMT ".%s", PREFIX, SLICE_ARG(provider), name);
    return p->find(p->settings, key);
}

static bool is_declared(const struct providers *p, struct slice provider)
{
    return names_have(slice_from_text(p->find(p->settings, PREFIX)), provider);
}

static bool matches(const char *pattern, struct slice text)
{
    struct regex *re;
    bool all = regex_new(REGEX_NAMES, slice_from_text(pattern), &re, nullptr) == 0 &&
               regex_matches(re, text);
    regex_free(re);
    return all;
}

/* A path with ".." could lead out of an allowed folder. */
static bool is_below(const char *folders, struct slice path)
{
    struct slice rest = slice_from_text(folders), folder;
    if (memmem(path.data, path.size, "..", 2) != nullptr)
        return false;
    while (names_next(&rest, &folder)) {
        while (folder.size > 1 && folder.data[folder.size - 1] == '/')
            folder.size--;
        if (folder.size > 0 && path.size >= folder.size &&
            memcmp(path.data, folder.data, folder.size) == 0 &&
            (path.size == folder.size || path.data[folder.size] == '/'))
            return true;
    }
    return false;
}

static const char *value_of(const struct providers *p, const struct variable *v, struct buffer *out)
{
    const char *class = option(p, v->provider, "class");
    const char *dot = class != nullptr ? strrchr(class, '.') : nullptr;
    const char *kind = dot != nullptr ? dot + 1 : class != nullptr ? class : "";
    const char *pattern = option(p, v->provider, "param.allowlist.pattern");
    const char *folders = option(p, v->provider, "param.allowed.paths");
    bool env = strcmp(kind, "EnvVarConfigProvider") == 0;
    bool file = strcmp(kind, "FileConfigProvider") == 0;
    if (!env && !file && strcmp(kind, "DirectoryConfigProvider") != 0)
        return "config.providers.NAME.class has to be EnvVarConfigProvider, FileConfigProvider or "
               "DirectoryConfigProvider of org.apache.kafka.common.config.provider";
    if (env && pattern != nullptr && !matches(pattern, v->key))
        return "param.allowlist.pattern does not allow it";
    if (!env && folders != nullptr && !is_below(folders, v->path))
        return "param.allowed.paths does not allow it";
    return env ? from_environment(v, out) : file ? from_file(v, out) : from_folder(v, out);
}

/* --- Values --- */

/* Finds the next variable of a provider that is declared. Other texts may look like one. */
static bool variable_next(const struct providers *p, struct slice text, struct variable *v)
{
    for (size_t at = 0; at + 1 < text.size; at++) {
        if (text.data[at] != '$' || text.data[at + 1] != '{')
            continue;
        const uint8_t *end = memchr(text.data + at, '}', text.size - at);
        if (end == nullptr)
            return false;
        size_t size = (size_t)(end - text.data) - at;
        struct slice rest = slice_of(text.data + at + 2, size - 2);
        *v = (struct variable){.whole = slice_of(text.data + at, size + 1)};
        slice_next(&rest, ':', &v->provider);
        if (slice_is_null(rest) || !is_declared(p, v->provider))
            continue;
        const uint8_t *colon = memchr(rest.data, ':', rest.size);
        size_t path_size = colon != nullptr ? (size_t)(colon - rest.data) : 0;
        v->path = colon != nullptr ? slice_of(rest.data, path_size) : SLICE_NULL;
        v->key = colon != nullptr ? slice_of(colon + 1, rest.size - path_size - 1) : rest;
        return true;
    }
    return false;
}

/* `echo` ends a file with a line end, which nobody means as a part of a password. */
static struct slice without_line_end(struct slice value)
{
    const uint8_t *end = memchr(value.data, '\n', value.size);
    if (end != nullptr && end == value.data + value.size - 1)
        value.size -= value.size > 1 && end[-1] == '\r' ? 2 : 1;
    return value;
}

const char *providers_fill_in(const struct providers *p, const char *text, struct buffer *out,
                              struct slice *variable)
{
    struct slice rest = slice_from_text(text);
    struct variable v;
    const char *error = nullptr;
    *variable = SLICE_NULL;
    while (error == nullptr && variable_next(p, rest, &v)) {
        struct buffer value = {0};
        size_t before = (size_t)(v.whole.data - rest.data);
        error = value_of(p, &v, &value);
        buffer_append(out, rest.data, before);
        buffer_append_slice(out, without_line_end(buffer_slice(&value)));
        buffer_deinit(&value);
        rest = slice_of(v.whole.data + v.whole.size, rest.size - before - v.whole.size);
        *variable = v.whole;
    }
    buffer_append_slice(out, rest);
    return error;
}

/* --- The settings of a node --- */

static const char *given_find(const void *config, const char *key)
{
    const struct config_given *g = config_given_find(config, key);
    return g != nullptr ? g->value : nullptr;
}

static int fill_in(const struct config *c, struct config_given *g)
{
    struct buffer out = {0};
    struct slice variable;
    const char *error =
        providers_fill_in(&(struct providers){given_find, c}, g->value, &out, &variable);
    if (error != nullptr) {
        LOG_ERROR("cannot fill in a setting",
                  "key=%s variable=\"" SLICE_FMT "\" reason=\"%s\" where=%s", g->name,
                  SLICE_ARG(variable), error, g->where);
    } else if (!slice_is_null(variable)) {
        g->unfilled = g->value;
        g->value = slice_to_text(slice_trim(buffer_slice(&out)));
    }
    buffer_deinit(&out);
    return error != nullptr ? -EINVAL : 0;
}

int config_fill_in(struct config *c)
{
    FOR_EACH (g, c->given.items, c->given.count)
        if (g->unfilled == nullptr && !config_is_provider(g->name) && fill_in(c, g) < 0)
            return -EINVAL;
    return 0;
}

const char *config_listener_text_now(const struct config *c, const char *listener,
                                     enum config_key key, char **text)
{
    const struct config_given *g = config_given_for_listener(c, listener, key);
    if (g == nullptr || g->unfilled == nullptr) {
        *text = slice_to_text(slice_from_text(config_listener_text(c, listener, key)));
        return nullptr;
    }
    struct buffer out = {0};
    struct slice variable;
    const char *error =
        providers_fill_in(&(struct providers){given_find, c}, g->unfilled, &out, &variable);
    struct slice value = slice_trim(buffer_slice(&out));
    const char *first = config_listener_text(c, listener, key);
    if (error == nullptr && value.size == 0 && first != nullptr && *first != '\0')
        error = "it has become empty";
    *text = error == nullptr ? slice_to_text(value) : nullptr;
    buffer_deinit(&out);
    return error;
}
