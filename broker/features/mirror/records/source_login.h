/* How to log in at a mirror's source, as the file NAME.properties in mirror.config.dir says. */
#pragma once

#include "broker/core/access/client_settings.h"

struct source_login {
    int refs;
    struct tls *tls;             /* NULL: connections are plain */
    const char *mechanism;       /* NULL: there is no SASL */
    const char *user, *password; /* with a mechanism; a token has no user */
    struct buffer token;         /* the first message of OAUTHBEARER, which is its password */
    int64_t stale_ms;            /* from then on a new connection needs a new token; 0: never */
    char *path;                  /* of the file, also if there is none */
    struct settings file, jaas;  /* they own these texts */
};

/* Reads the file, and those that it names. It may wait for an identity provider. Returns NULL
 * with a sentence in `why`. */
struct source_login *source_login_read(const char *dir, const char *name, const char *addresses,
                                       struct buffer *why);
/* NULL is allowed. One thread has all references. */
void source_login_unref(struct source_login *login);
