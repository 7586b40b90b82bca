/* Who has sent an HTTP request: by a password, a token or a certificate. The checks may wait. */
#pragma once

#include "broker/core/http/doors.h"
#include "coord/image/image.h"

struct visitor {
    struct doors *doors;
    struct arena *arena;
    const struct image *img;
    const _Atomic bool *stopping;        /* it ends the waits */
    struct slice address, peer, subject; /* as in struct http_client */

    /* the result */
    struct slice user;        /* null: not logged in */
    struct slice groups;      /* as in struct access_client */
    int64_t lasts_ms;         /* 0: the login does not end */
    struct slice refused_for; /* why a listener refused it; null: none did */
    /* ERR_SASL_AUTHENTICATION_FAILED, ERR_THROTTLING_QUOTA_EXCEEDED or ERR_BROKER_NOT_AVAILABLE. A
     * missing login is no error. */
    enum error_code error;
    const char *message;
};

/* By the header Authorization, which may be NULL, or else by the certificate. If no listener has
 * SASL, a client without one is ANONYMOUS. */
void visitor_check(struct visitor *v, const char *authorization);
void visitor_check_password(struct visitor *v, struct slice user, struct slice password);
/* Asks one door. Returns false if this node cannot tell now. */
bool visitor_check_token(struct visitor *v, const struct door *door, struct slice token);
void visitor_log_failure(const struct visitor *v, struct slice user, const char *reason);
