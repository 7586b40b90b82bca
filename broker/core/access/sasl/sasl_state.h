/*
 * The states of a connection on a listener with SASL: which request may come next, and how it is
 * answered. It has no socket and no clock.
 *
 *   START -> (ApiVersions) -> VERSIONS_KNOWN -> SaslHandshake -> TOKEN … -> READY
 *                                                version 0    -> RAW_TOKEN … -> READY
 *
 * Each request is judged twice: sasl_admit() before it is served, and sasl_served() with the
 * outcome. A client that is READY may log in again before its session ends (KIP-368).
 */
#pragma once

#include <stdint.h>

#include "proto/base/check.h"
#include "proto/errors.h"

enum sasl_state {
    SASL_START,
    SASL_VERSIONS_KNOWN,
    SASL_TOKEN,
    SASL_RAW_TOKEN, /* frames without a header */
    SASL_READY
};

/* Refusals are held back for a moment, so that guessing takes time. */
enum sasl_verdict {
    SASL_SERVE,
    SASL_REFUSE,      /* ILLEGAL_SASL_STATE */
    SASL_REFUSE_LATE, /* the same, held back, and then the connection is closed */
    SASL_CLOSE        /* now, without an answer */
};

/* The facts about a session that decide whether a request is admitted. */
struct sasl_session {
    enum sasl_state state;
    bool again;     /* it was READY before: this is a re-authentication */
    int64_t age_ms; /* since the last login */
    int64_t end_ms; /* how long after its login it ends; 0: never */
};

struct sasl_request {
    int16_t key; /* not used in SASL_RAW_TOKEN */
    int16_t version;
    bool known; /* this broker serves the key in this version */
};

[[nodiscard]] enum sasl_verdict sasl_admit(const struct sasl_session *s,
                                           const struct sasl_request *r);

struct sasl_outcome {
    enum sasl_state next;
    bool late;  /* the answer is held back */
    bool close; /* after the answer */
};

/* `error` is that of the answer. `complete`: the mechanism needs no more tokens. */
[[nodiscard]] struct sasl_outcome sasl_served(const struct sasl_session *s,
                                              const struct sasl_request *r, enum error_code error,
                                              bool complete);
