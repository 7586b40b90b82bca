/* Kafka's SaslServerAuthenticator as two functions. */
#include "broker/core/access/sasl/sasl_state.h"

#include "proto/api.h"
#include "proto/messages.h"

constexpr int AGAIN_AFTER_MS = 1000; /* a client may not log in again earlier, as in Kafka */

static enum sasl_verdict admit_when_ready(const struct sasl_session *s,
                                          const struct sasl_request *r)
{
    if (r->key == API_SASL_HANDSHAKE && r->known)
        return s->end_ms > 0 && s->age_ms >= AGAIN_AFTER_MS ? SASL_SERVE : SASL_REFUSE;
    if (s->end_ms > 0 && s->age_ms >= s->end_ms)
        return SASL_CLOSE;
    return r->key == API_SASL_AUTHENTICATE && r->known ? SASL_REFUSE : SASL_SERVE;
}

enum sasl_verdict sasl_admit(const struct sasl_session *s, const struct sasl_request *r)
{
    switch (s->state) {
    case SASL_START:
        /* An unknown version of ApiVersions is answered with the versions that there are. */
        if (r->key == API_API_VERSIONS)
            return SASL_SERVE;
        return r->key == API_SASL_HANDSHAKE && r->known ? SASL_SERVE : SASL_CLOSE;
    case SASL_VERSIONS_KNOWN:
        return r->key == API_SASL_HANDSHAKE && r->known ? SASL_SERVE : SASL_CLOSE;
    case SASL_TOKEN:
        if (!r->known)
            return SASL_CLOSE;
        return r->key == API_SASL_AUTHENTICATE ? SASL_SERVE : SASL_REFUSE_LATE;
    case SASL_RAW_TOKEN:
        return SASL_SERVE;
    case SASL_READY:
        return admit_when_ready(s, r);
    }
    return SASL_CLOSE;
}

/* After a mechanism that is not enabled the client may ask for another one. franz-go does. */
static struct sasl_outcome handshake_served(const struct sasl_session *s,
                                            const struct sasl_request *r, enum error_code error)
{
    if (error != ERR_NONE)
        return (struct sasl_outcome){.next = s->again ? SASL_READY : SASL_VERSIONS_KNOWN,
                                     .late = true};
    return (struct sasl_outcome){.next = r->version == 0 ? SASL_RAW_TOKEN : SASL_TOKEN};
}

struct sasl_outcome sasl_served(const struct sasl_session *s, const struct sasl_request *r,
                                enum error_code error, bool complete)
{
    if (s->state == SASL_TOKEN || s->state == SASL_RAW_TOKEN)
        return (struct sasl_outcome){.next = error == ERR_NONE && complete ? SASL_READY : s->state,
                                     .late = error != ERR_NONE,
                                     .close = error != ERR_NONE};
    if (r->key == API_SASL_HANDSHAKE)
        return handshake_served(s, r, error);
    if (s->state == SASL_START && error == ERR_NONE)
        return (struct sasl_outcome){.next = SASL_VERSIONS_KNOWN};
    return (struct sasl_outcome){.next = s->state};
}
