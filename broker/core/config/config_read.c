/* Gathers settings from files, the environment and the command line. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/config/config_foreign.h"
#include "broker/core/config/config_internal.h"
#include "proto/base/logging.h"
#include "proto/text/properties.h"
#include "proto/text/text_file.h"

/* Text that is copied from a web page has no-break spaces, which look like blanks. */
static void breaks_allow(struct buffer *text)
{
    uint8_t *at;
    while (text->size > 0 && (at = memmem(text->data, text->size, "\xc2\xa0", 2)) != nullptr) {
        *at = ' ';
        memmove(at + 1, at + 2, text->size - (size_t)(at + 2 - text->data));
        text->size--;
    }
}

/* Returns the text in UTF-8 without blanks at its ends. Terminals may use another encoding, too. */
static char *clean(const char *value, bool secret)
{
    struct buffer text;
    const char *problem = text_decode(slice_from_text(value), &text);
    CHECK(problem == nullptr); /* it has no NUL */
    if (!secret)
        breaks_allow(&text);
    char *out = slice_to_text(slice_trim(buffer_slice(&text)));
    buffer_deinit(&text);
    return out;
}

static void give(struct config *c, const char *name, const char *value, const char *where)
{
    char *key = clean(name, false);
    const struct config_name *known = config_name_find(key);
    char *usual = clean(value, known == nullptr || config_is_secret(known->key));
    config_give(c, key, usual, where);
    free(key);
    free(usual);
}

int config_set(struct config *c, const char *assignment)
{
    char *copy = mem_strdup(assignment);
    char *equals = strchr(copy, '=');
    if (equals == nullptr) {
        /* It may be a part of a password, so it is not shown. */
        LOG_ERROR("bad setting", "where=--set right=\"key=value\"");
    } else {
        *equals = '\0';
        give(c, copy, equals + 1, "--set");
    }
    free(copy);
    return equals != nullptr ? 0 : -EINVAL;
}

/* --- Files --- */

int config_read_file(struct config *c, const char *path)
{
    struct properties p = {0};
    const char *error = properties_read(&p, path);
    if (p.wrong_line > 0)
        LOG_ERROR("bad setting",
                  "where=%s:%d right=\"four hexadecimal digits after \\u, or "
                  "\\\\ for a backslash\"",
                  path, p.wrong_line);
    else if (error != nullptr)
        LOG_ERROR("cannot read the configuration", "file=%s error=\"%s\"", path, error);
    FOR_EACH (it, p.list.items, p.list.count) {
        char where[300];
        snprintf(where, sizeof(where), "%.250s:%d", path, it->line);
        give(c, it->key, it->value, where);
    }
    properties_deinit(&p);
    return error == nullptr ? 0 : -EINVAL;
}

/* --- Environment --- */

#define BITNAMI "KAFKA_CFG_" /* the prefix in its image */

/* Makes KAFKA_LOG_DIRS log.dirs. Two underscores become one underscore, and three become a dash. */
static void environment_name(const char *variable, size_t size, char *name)
{
    for (size_t i = 0; i < size; i++) {
        if (variable[i] != '_') {
            *name++ = (char)tolower((unsigned char)variable[i]);
            continue;
        }
        size_t run = 1;
        while (i + run < size && variable[i + run] == '_' && run < 3)
            run++;
        *name++ = run == 1 ? '.' : run == 2 ? '_' : '-';
        i += run - 1;
    }
    *name = '\0';
}

/* Bitnami's image has no double underscore, but knows these two names of listeners. */
static void underscores_restore(char *name)
{
    static const char *const NAMES[] = {"sasl.ssl", "sasl.plaintext"};
    FOR_EACH (one, NAMES, ARRAY_COUNT(NAMES))
        for (char *at; (at = strstr(name, *one)) != nullptr;)
            at[strlen("sasl")] = '_';
}

/* Container images set other variables, such as KAFKA_HEAP_OPTS. */
static bool is_setting(const char *name)
{
    struct config_override override;
    return config_name_find(name) != nullptr || config_override_parse(name, &override) ||
           config_foreign_guard(name) != nullptr || config_is_provider(name);
}

static void read_variables(struct config *c, char **environment, const char *prefix)
{
    size_t skipped = strlen(prefix);
    for (; *environment != nullptr; environment++) {
        const char *variable = *environment;
        const char *equals = strchr(variable, '=');
        size_t size = equals ? (size_t)(equals - variable) : 0;
        if (size <= skipped || size > 200 || strncmp(variable, prefix, skipped) != 0)
            continue;
        char name[256], where[256];
        environment_name(variable + skipped, size - skipped, name);
        snprintf(where, sizeof(where), "%.*s", (int)size, variable);
        if (strcmp(prefix, BITNAMI) == 0)
            underscores_restore(name);
        if (!is_setting(name))
            continue;
        char *value = properties_variable(equals + 1);
        give(c, name, value, where);
        free(value);
    }
}

int config_read_environment(struct config *c, char **environment)
{
    read_variables(c, environment, BITNAMI);
    read_variables(c, environment, "KAFKA_");
    return 0;
}
