/* The ways to log in at an HTTP port, called doors. Each listener for clients gives one door, which
 * demands at least as much as that listener. */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/http/attempts.h"
#include "proto/base/thread.h"

constexpr int DOORS_WAITERS_MAX = 8; /* the other threads stay free for those who are logged in */

struct server;

struct door {
    struct sasl *sasl;
    bool needs_certificate; /* beside the password or the token */
};

struct doors {
    /* constant */
    VEC(struct door) with_sasl;
    const struct principal_rules *rules;  /* NULL: a certificate alone is no login */
    bool has_passwords;                   /* a door takes them */
    bool has_sasl, requires_certificates; /* true if any listener does */
    struct login_failures *failures;

    _Atomic int waiters; /* calls that wait for their turn, or for the keys of tokens */
    struct mutex lock;
    struct attempts attempts; /* guarded by lock */
};

/* Logs a warning for settings that are unsafe, or that close a door. */
void doors_init(struct doors *d, const struct config *config, const struct server *server,
                const struct listener_address *port);
void doors_deinit(struct doors *d);

/* Below, `subject` is that of the client's certificate, or null. */

/* Returns the first open door with an identity provider for browsers, or NULL. */
const struct door *doors_with_provider(const struct doors *d, struct slice subject);
/* Whether this client has any way to log in. */
bool doors_offer_login(const struct doors *d, struct slice subject);

static inline bool door_is_open(const struct door *door, struct slice subject)
{
    return !door->needs_certificate || !slice_is_null(subject);
}
