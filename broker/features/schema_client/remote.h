/* A registry over HTTP, by the settings of Confluent's clients. docs/schemas.md lists them. */
#pragma once

#include <stdatomic.h>

#include "broker/core/access/client_settings.h"
#include "broker/features/schema_client/client.h"

#define SR_URL "schema.registry.url"

struct sr_remote;

struct sr_remote_options {
    int64_t timeout_ms;          /* of one attempt */
    int retries;                 /* how often all addresses are tried again */
    const char *user, *password; /* count if the settings have no login; may be NULL */
    bool inherits_tls;           /* the cluster's ssl.… count where the registry has none */
    const atomic_bool *stopped;  /* may be NULL */
};

bool sr_setting_is_known(const char *key);
/* Whether the settings ask for the cluster's login. The caller then puts it into the options. */
bool sr_settings_inherit_login(const struct settings *s);

/* Reads certificates once, and borrows nothing. Returns NULL after adding a sentence to `why`. */
[[nodiscard]] struct sr_remote *sr_remote_new(const struct settings *s,
                                              struct sr_remote_options options, struct buffer *why);
void sr_remote_free(struct sr_remote *r); /* NULL is allowed */
/* Several threads may use it. A request may arrive twice. */
struct sr_client sr_remote_client(struct sr_remote *r);
