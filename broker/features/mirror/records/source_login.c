/* Reads a client properties file with the keys of Java's clients, or those of librdkafka. */
#include "broker/features/mirror/records/source_login.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "broker/core/access/sasl/jaas.h"
#include "broker/core/config/providers.h"
#include "broker/core/net/tls.h"
#include "proto/client/aliases.h"
#include "proto/text/properties.h"
#include "proto/text/text_file.h"

static const enum config_key SSL_KEYS[] = {
    CONFIG_SSL_KEYSTORE, CONFIG_SSL_KEYSTORE_PASSWORD,   CONFIG_SSL_CHAIN,
    CONFIG_SSL_KEY,      CONFIG_SSL_KEY_PASSWORD,        CONFIG_SSL_TRUSTSTORE,
    CONFIG_SSL_TRUSTED,  CONFIG_SSL_TRUSTSTORE_PASSWORD, CONFIG_SSL_REVOKED,
    CONFIG_SSL_CIPHERS,  CONFIG_SSL_PROTOCOLS,
};

/* The last value counts. NULL: there is none. */
static const char *file_find(const void *file, const char *key)
{
    const struct properties *f = file;
    for (size_t i = f->list.count; i > 0; i--)
        if (strcmp(aliases_java_name(f->list.items[i - 1].key), key) == 0)
            return f->list.items[i - 1].value;
    return NULL;
}

static char *file_copy(const struct properties *f, const char *key)
{
    const char *value = file_find(f, key);
    return value != NULL && *value != '\0' ? mem_strdup(value) : NULL;
}

static bool is_of_librdkafka(const char *key)
{
    return strcmp(key, "sasl.username") == 0 || strcmp(key, "sasl.password") == 0;
}

static const char *file_fill_in(struct properties *f)
{
    const char *error = NULL;
    for (size_t i = 0; error == NULL && i < f->list.count; i++) {
        struct property *p = &f->list.items[i];
        struct buffer out = {0};
        struct slice variable;
        if (config_is_provider(p->key))
            continue;
        error = providers_fill_in(&(struct providers){file_find, f}, p->value, &out, &variable);
        while (strstr(p->key, "password") == NULL && out.size > 0 &&
               isspace(out.data[out.size - 1]))
            out.size--;
        free(p->value);
        p->value = slice_to_text(buffer_slice(&out));
        buffer_deinit(&out);
    }
    return error;
}

static const char *file_read(struct properties *f, const char *path)
{
    f->may_be_literal = is_of_librdkafka;
    const char *error = properties_read(f, path);
    return error != NULL ? error : file_fill_in(f);
}

static char *text_of_file(const char *path, const char **error)
{
    struct buffer bytes = {0};
    const char *why = text_file_read(path, &bytes);
    char *text = slice_to_text(buffer_slice(&bytes));
    buffer_deinit(&bytes);
    *error = why != NULL ? why : *error;
    return text;
}

static bool tls_read(struct source_login *l, const struct properties *f, struct buffer *why)
{
    char **texts = l->ssl.texts;
    const char *key_path = file_find(f, "ssl.key.location"), *error = NULL;
    const char *check = file_find(f, config_name(CONFIG_SSL_HOST_CHECK));
    FOR_EACH (key, SSL_KEYS, ARRAY_COUNT(SSL_KEYS))
        texts[*key] = file_copy(f, config_name(*key));
    if (check == NULL || (*check != '\0' && strcasecmp(check, "none") != 0))
        texts[CONFIG_SSL_HOST_CHECK] = mem_strdup("https");
    /* librdkafka has the key and the certificate in two files. */
    if (key_path != NULL && texts[CONFIG_SSL_KEY] == NULL) {
        texts[CONFIG_SSL_KEY] = text_of_file(key_path, &error);
        if (texts[CONFIG_SSL_CHAIN] == NULL && texts[CONFIG_SSL_KEYSTORE] != NULL)
            texts[CONFIG_SSL_CHAIN] = text_of_file(texts[CONFIG_SSL_KEYSTORE], &error);
    }
    if (error != NULL)
        buffer_printf(why, "ssl.key.location or ssl.certificate.location: %s", error);
    return error == NULL && tls_new_for_client(&l->ssl, &l->tls, why) == 0;
}

static const char *jaas_take(struct source_login *l, const char *line)
{
    struct jaas j = {0};
    const char *error = jaas_read(&j, line);
    FOR_EACH (option, j.options.items, error == NULL ? j.options.count : 0) {
        if (strcmp(option->key, "username") == 0 && l->user == NULL)
            l->user = mem_strdup(option->value);
        else if (strcmp(option->key, "password") == 0 && l->password == NULL)
            l->password = mem_strdup(option->value);
    }
    jaas_deinit(&j);
    return error;
}

static bool sasl_read(struct source_login *l, const struct properties *f, struct buffer *why)
{
    const char *line = file_find(f, "sasl.jaas.config"), *error = NULL;
    const char *mechanism = file_find(f, "sasl.mechanism");
    l->mechanism = mem_strdup(mechanism != NULL ? mechanism : "SCRAM-SHA-512");
    l->user = file_copy(f, "sasl.username");
    l->password = file_copy(f, "sasl.password");
    if (strcmp(l->mechanism, "PLAIN") != 0 && strcmp(l->mechanism, "SCRAM-SHA-256") != 0 &&
        strcmp(l->mechanism, "SCRAM-SHA-512") != 0)
        buffer_printf(why, "sasl.mechanism must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
    else if (line != NULL && (error = jaas_take(l, line)) != NULL)
        buffer_printf(why, "sasl.jaas.config: %s", error);
    else if (l->user == NULL || l->password == NULL)
        buffer_printf(why, "it needs sasl.jaas.config, or sasl.username and sasl.password");
    else
        return true;
    return false;
}

static bool has_address(const char *list, struct slice address)
{
    struct slice rest = slice_from_text(list), item;
    while (slice_next(&rest, ',', &item))
        if (slice_equal(item, address))
            return true;
    return false;
}

static bool take(struct source_login *l, const struct properties *f, const char *addresses,
                 struct buffer *why)
{
    const char *protocol = file_find(f, "security.protocol");
    const char *allowed = file_find(f, "bootstrap.servers");
    struct slice rest = slice_from_text(addresses), address;
    while (allowed != NULL && slice_next(&rest, ',', &address)) {
        if (has_address(allowed, address))
            continue;
        buffer_printf(why, "its bootstrap.servers does not have " SLICE_FMT, SLICE_ARG(address));
        return false;
    }
    protocol = protocol != NULL ? protocol : "PLAINTEXT";
    bool sasl = strncasecmp(protocol, "SASL_", 5) == 0;
    const char *transport = protocol + (sasl ? 5 : 0);
    bool secure = strcasecmp(transport, "SSL") == 0;
    if (!secure && strcasecmp(transport, "PLAINTEXT") != 0) {
        buffer_printf(why, "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
        return false;
    }
    return (!secure || tls_read(l, f, why)) && (!sasl || sasl_read(l, f, why));
}

static bool is_file_name(const char *name)
{
    for (const char *c = name; *c != '\0'; c++)
        if (!isalnum((unsigned char)*c) && strchr("._-", *c) == NULL)
            return false;
    return *name != '\0';
}

struct source_login *source_login_read(const char *dir, const char *name, const char *addresses,
                                       struct buffer *why)
{
    struct buffer path = {0};
    struct properties f = {0};
    if (!is_file_name(name)) {
        buffer_printf(why, "a mirror's name may have letters, digits, '.', '_' and '-'");
        return NULL;
    }
    struct source_login *l = mem_zalloc(sizeof(*l));
    buffer_printf(&path, "%s/%s.properties", dir != NULL ? dir : "", name);
    l->refs = 1;
    l->path = slice_to_text(buffer_slice(&path));
    buffer_deinit(&path);
    if (dir == NULL || *dir == '\0' || (access(l->path, F_OK) != 0 && errno == ENOENT))
        return l;
    buffer_printf(why, "cannot use %s: ", l->path);
    const char *error = file_read(&f, l->path);
    if (error != NULL)
        buffer_printf(why, "%s", error);
    bool good = error == NULL && take(l, &f, addresses, why);
    FOR_EACH (p, f.list.items, f.list.count) {
        free(p->key);
        free(p->value);
    }
    vec_deinit(&f.list);
    if (good)
        return l;
    source_login_unref(l);
    return NULL;
}

void source_login_unref(struct source_login *l)
{
    if (l == NULL || --l->refs > 0)
        return;
    tls_context_free(l->tls);
    FOR_EACH (text, l->ssl.texts, CONFIG_COUNT)
        free(*text);
    free(l->mechanism);
    free(l->user);
    free(l->password);
    free(l->path);
    free(l);
}
