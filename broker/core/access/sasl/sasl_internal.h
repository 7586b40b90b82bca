/* Shared by sasl.c and the mechanisms. */
#pragma once

#include "broker/core/access/oauth/token_source.h"
#include "broker/core/access/sasl/sasl.h"
#include "broker/core/access/sasl/scram.h"
#include "proto/base/map.h"
#include "proto/base/thread.h"
#include "proto/base/vec.h"

#define SASL_WRONG "the password is wrong, or there is no such user" /* for the log */

constexpr int SASL_MECHANISMS_MAX = 5;
constexpr int SASL_KEY_SIZE = 32;
constexpr int SASL_REMEMBERED_MAX = 10000; /* successful PLAIN logins; a full cache is emptied */

struct mechanism {
    const char *name;
    const char *module;  /* the class that sasl.jaas.config may name */
    const char *message; /* the error text for a refused client */
    int scram;           /* enum scram_mechanism; 0: another one */
    enum sasl_progress (*take)(struct sasl_exchange *x, const struct image *img,
                               struct slice token);
    enum sasl_progress (*work)(struct sasl_exchange *x); /* NULL: never needed */
};

extern const struct mechanism sasl_plain, sasl_scram_256, sasl_scram_512, sasl_oauthbearer,
    sasl_gssapi;

struct sasl_enabled {
    const struct mechanism *mechanism;
    int64_t session_ms; /* connections.max.reauth.ms */
};

/* A user from the configuration. */
struct sasl_user {
    char *name, *password; /* owned */
};

struct sasl {
    VEC(struct sasl_enabled) enabled;
    struct slice names[SASL_MECHANISMS_MAX];        /* of the enabled mechanisms */
    _Atomic int64_t logins[SASL_MECHANISMS_MAX][2]; /* [0]: failed, [1]: successful */
    VEC(struct sasl_user) users;                    /* for PLAIN */
    struct token_source *tokens;                    /* for OAUTHBEARER; NULL: it is not enabled */
    struct token_rules token_rules;
    const char *shared_names; /* which names of password users a token may have */
    struct slice super_users;
    VEC(const struct sasl *) siblings; /* of all listeners, also this one */
    struct https *https;               /* to the identity provider; NULL: it is never asked */
    struct provider *provider;         /* NULL: browsers cannot log in there */
    struct kerberos *kerberos;         /* for GSSAPI; NULL: it is not enabled */
    struct principal_rules *kerberos_rules;
    struct slice delegation_secret; /* for SCRAM; empty: no delegation tokens */
    uint8_t key[SASL_KEY_SIZE];     /* random */
    struct mutex lock;
    struct map remembered; /* guarded by lock; plain.c */
};

struct sasl_exchange {
    struct sasl *sasl;
    const struct mechanism *mechanism;
    int64_t session_ms; /* what the client is told */
    int64_t end_ms;     /* when its connection is closed */
    struct buffer answer;
    struct buffer user, groups;
    const char *reason;
    struct scram_server scram;
    bool challenged;     /* SCRAM: the first answer was sent */
    char message[128];   /* for the client; "": the mechanism's */
    bool raw;            /* tokens have no headers, so there is no place for an error */
    bool told;           /* OAUTHBEARER: the client got the error in a token */
    struct buffer token; /* OAUTHBEARER and GSSAPI: for the work */
    struct image *image; /* OAUTHBEARER: for the work, with a reference */
    bool silent;         /* GSSAPI: the last token has no answer, not even an empty one */
    struct kerberos_login *kerberos; /* NULL: none has begun */
    /* PLAIN: for the work */
    struct buffer password;
    struct buffer salt;
    int32_t iterations;
};

/* Sets the reason, which is for the log. */
enum sasl_progress sasl_fail(struct sasl_exchange *x, const char *reason);
/* The client's token is valid for another `left_ms`, and the client is told so. Its connection is
 * closed `grace_ms` later. */
void sasl_limit_session(struct sasl_exchange *x, int64_t left_ms, int64_t grace_ms);
/* Random bytes. */
void sasl_random(uint8_t *out, size_t size);
