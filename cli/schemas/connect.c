/* See connect.h. */
#include "cli/schemas/connect.h"

#include <errno.h>
#include <stdarg.h>

#include "broker/features/schema_client/subjects.h"
#include "cli/commands.h"
#include "proto/text/names.h"

constexpr int TIMEOUT_MS = 30000;
constexpr int RETRIES = 3;
constexpr int RESOURCE_BROKER = 4;
#define NAME_IT "Add --registry URL, or " SR_URL " to the profile"

static bool is_one_of(const char *host, const char *hosts)
{
    return names_have(slice_from_text(hosts), slice_from_text(host));
}

/* Asks one broker where its registry listens. *is_private: nobody else sees what is sent there. */
static bool address_add(struct cluster *c, size_t index, struct buffer *urls, bool *is_private)
{
    const struct describe_configs_config *found;
    struct address a;
    const char *host = (const char *)arena_text(&c->arena, c->nodes.items[index].host).data;
    if (!config_peek(c, RESOURCE_BROKER, arena_printf(&c->arena, "%d", c->nodes.items[index].id),
                     SLICE("schema.registry.listener"), &found))
        return false;
    if (found == nullptr || found->value.size == 0 ||
        !address_parse(found->value, ADDRESS_NEEDS_PORT, &a))
        return true;
    bool secure = strcasecmp(a.name, "https") == 0, v6 = strchr(host, ':') != nullptr;
    *is_private = *is_private && (secure || is_one_of(host, "localhost,127.0.0.1,::1"));
    buffer_printf(urls, "%s://%s%s%s:%d,", secure ? "https" : "http", v6 ? "[" : "", host,
                  v6 ? "]" : "", a.port);
    return true;
}

/* Sets SR_URL. A few addresses are enough for a command that outlives a broker. */
static int discover(struct cluster *c, bool *is_private)
{
    struct metadata_response m;
    struct buffer urls = {0};
    bool told = false;
    int status = cluster_metadata(c, nullptr, 0, &m);
    *is_private = true;
    for (size_t i = 0; status == STATUS_DONE && i < c->nodes.count && (i < 3 || urls.size == 0);
         i++)
        told = address_add(c, i, &urls, is_private) || told;
    if (status == STATUS_DONE && urls.size == 0)
        status = say(STATUS_USAGE, "%s. " NAME_IT,
                     told ? "the brokers have no schema.registry.listener"
                          : "you may not read the brokers' settings, which name their registry");
    buffer_append(&urls, "", 1);
    settings_put(&c->settings, SR_URL, (const char *)urls.data);
    buffer_deinit(&urls);
    return status;
}

static int remote_open(struct schemas *r, struct settings *s, struct sr_remote_options options)
{
    struct buffer why = {0};
    options.timeout_ms = setting_number(s, "request.timeout.ms", TIMEOUT_MS);
    options.retries = RETRIES;
    arena_init(&r->arena, 0);
    if (settings_finish(s, sr_setting_is_known, &why) == 0)
        r->remote = sr_remote_new(s, options, &why);
    r->session = (struct sr_session){.client = sr_remote_client(r->remote), .arena = &r->arena};
    return settings_say(r->remote != nullptr ? 0 : -EINVAL, &why);
}

int schemas_open_by(struct schemas *r, struct settings *s)
{
    *r = (struct schemas){0};
    return remote_open(r, s, (struct sr_remote_options){0});
}

int schemas_open(struct schemas *r, struct cluster *c, const struct args *a)
{
    struct settings *s = &c->settings;
    /* A command that needs no broker can only mean the registry with --user and --ca. */
    bool alone = a->command->kind == LOCAL, is_private = false;
    bool inherits = sr_settings_inherit_login(s);
    int status = STATUS_DONE;
    *r = (struct schemas){0};
    if (arg(a, "registry") != nullptr)
        settings_put(s, SR_URL, arg(a, "registry"));
    bool named = setting(s, SR_URL) != nullptr;
    inherits = inherits || (named && alone && arg(a, "user") != nullptr);
    if (alone && (!named || inherits))
        status = named ? cluster_prepare(c) : cluster_start(c);
    if (status == STATUS_DONE && !named)
        status = discover(c, &is_private);
    struct sr_remote_options options = {
        .user = inherits || is_private ? c->rules.user : nullptr,
        .password = c->rules.password,
        .inherits_tls =
            !named || (alone && (arg(a, "ca") != nullptr || arg(a, "cert") != nullptr))};
    if (status == STATUS_DONE)
        status = remote_open(r, s, options);
    if (alone)
        cluster_stop(c);
    return status;
}

void schemas_close(struct schemas *r)
{
    sr_remote_free(r->remote);
    arena_deinit(&r->arena);
    *r = (struct schemas){0};
}

int schemas_say(const struct sr_session *s, const char *fmt, ...)
{
    char what[512];
    va_list args;
    va_start(args, fmt);
    vsnprintf(what, sizeof(what), fmt, args);
    va_end(args);
    say(STATUS_DONE, "%s: " SLICE_FMT, what, SLICE_ARG(s->why));
    if (s->status == SR_NO_LOGIN)
        return say(STATUS_DENIED, "a registry's login is basic.auth.user.info=USER:PASSWORD. "
                                  "basic.auth.credentials.source=SASL_INHERIT sends the cluster's");
    return s->status == 0              ? STATUS_UNREACHED
           : s->status == SR_FORBIDDEN ? STATUS_DENIED
                                       : STATUS_REFUSED;
}

void subject_split(const char *text, struct slice *subject, int32_t *version)
{
    *subject = slice_from_text(text);
    *version = SR_LATEST;
    const char *colon = strrchr(text + sr_context_of(*subject).size, ':');
    int64_t number = SR_LATEST;
    if (colon == nullptr || (strcmp(colon, ":latest") != 0 &&
                             !slice_to_number(slice_from_text(colon + 1), 0, INT32_MAX, &number)))
        return;
    subject->size = (size_t)(colon - text);
    *version = (int32_t)number;
}
