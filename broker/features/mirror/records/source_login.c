/* See source_login.h. */
#include "broker/features/mirror/records/source_login.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "broker/core/access/oauth/client_token.h"
#include "proto/base/clock.h"
#include "proto/text/address.h"
#include "proto/text/text_file.h"

constexpr int TOKEN_MS_MIN = 500; /* for one whose life is not known */

static const char *credential(const struct source_login *l, const char *key)
{
    return setting(setting(&l->file, key) != nullptr ? &l->file : &l->jaas, key);
}

static bool token_read(struct source_login *l, struct buffer *why)
{
    struct client_token *t = client_token_new(&l->file, why);
    if (t == nullptr)
        return false;
    int err = client_token_message(t, &l->token, why);
    int64_t left_ms = client_token_left_ms(t);
    l->password = (const char *)l->token.data;
    l->stale_ms = clock_monotonic_ms() + MAX(left_ms, TOKEN_MS_MIN);
    client_token_free(t);
    return err == 0;
}

/* The JAAS file in KAFKA_OPTS is the node's own, so it is not read. */
static bool sasl_read(struct source_login *l, struct buffer *why)
{
    size_t said = why->size;
    bool by_token = settings_want_token(&l->file);
    if (settings_mechanism(&l->file, &l->mechanism, why) < 0 ||
        settings_jaas(&l->file, nullptr, by_token ? &l->file : &l->jaas, why) < 0)
        return false;
    why->size = said;
    if (by_token)
        return token_read(l, why);
    l->user = credential(l, "sasl.username");
    l->password = credential(l, "sasl.password");
    if (l->user != nullptr && l->password != nullptr)
        return true;
    buffer_printf(why, "it needs sasl.jaas.config, or sasl.username and sasl.password");
    return false;
}

/* Returns NULL, or why this address must not be used with these settings. */
static const char *address_refusal(const struct settings *s, struct slice text)
{
    struct slice rest = slice_from_text(setting_or_empty(s, "bootstrap.servers")), entry;
    struct address wanted, a = {0};
    bool valid = address_of_broker(text, ADDRESS_NEEDS_PORT, &wanted), named = slice_is_null(rest);
    while (valid && !named && address_next(&rest, &entry))
        named = (address_of_broker(entry, ADDRESS_NEEDS_PORT, &a) ||
                 address_of_broker(entry, ADDRESS_KAFKA_PORT, &a)) &&
                a.port == wanted.port && strcasecmp(a.host, wanted.host) == 0;
    if (!named)
        return "its bootstrap.servers does not have";
    return (address_asks_for_tls(&wanted) || address_asks_for_tls(&a)) && !settings_want_tls(s)
               ? "its security.protocol does not ask for TLS, unlike the address of"
               : nullptr;
}

static bool take(struct source_login *l, const char *addresses, struct buffer *why)
{
    if (settings_finish(&l->file, setting_is_for_login, why) < 0)
        return false;
    const char *protocol = setting_or_empty(&l->file, "security.protocol");
    if (protocol != nullptr && *protocol == '\0') {
        buffer_printf(why, "security.protocol is empty");
        return false;
    }
    for (struct slice rest = slice_from_text(addresses), address; address_next(&rest, &address);) {
        const char *refusal = address_refusal(&l->file, address);
        if (refusal == nullptr)
            continue;
        buffer_printf(why, "%s " SLICE_FMT, refusal, SLICE_ARG(address));
        return false;
    }
    return settings_tls(&l->file, &l->tls, why) == nullptr &&
           (!settings_want_sasl(&l->file) || sasl_read(l, why));
}

static bool is_file_name(const char *name)
{
    for (const char *c = name; *c != '\0'; c++)
        if (!isalnum((unsigned char)*c) && strchr("._-", *c) == nullptr)
            return false;
    return *name != '\0';
}

struct source_login *source_login_read(const char *dir, const char *name, const char *addresses,
                                       struct buffer *why)
{
    struct buffer path = {0};
    if (!is_file_name(name)) {
        buffer_printf(why, "a mirror's name may have letters, digits, '.', '_' and '-'");
        return nullptr;
    }
    struct source_login *l = mem_zalloc(sizeof(*l));
    buffer_printf(&path, "%s/%s.properties", dir != nullptr ? dir : "", name);
    l->refs = 1;
    l->path = slice_to_text(buffer_slice(&path));
    buffer_deinit(&path);
    bool absent = dir == nullptr || *dir == '\0' || (access(l->path, F_OK) != 0 && errno == ENOENT);
    const char *error = absent ? nullptr : settings_load(&l->file, l->path);
    buffer_printf(why, "cannot use %s: %s", l->path, error != nullptr ? error : "");
    if (error == nullptr && take(l, addresses, why))
        return l;
    source_login_unref(l);
    return nullptr;
}

void source_login_unref(struct source_login *l)
{
    if (l == nullptr || --l->refs > 0)
        return;
    tls_context_free(l->tls);
    properties_deinit(&l->file.all);
    properties_deinit(&l->jaas.all);
    text_wipe(&l->token);
    free(l->path);
    free(l);
}
