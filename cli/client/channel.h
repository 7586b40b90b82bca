/*
 * One connection to a broker: TCP, TLS, the versions that the broker knows, and SASL. It carries
 * one request at a time, or several with channel_send_behind(). The socket does not block, so a
 * command can wait for several connections.
 */
#pragma once

#include <openssl/ssl.h>

#include "cli/client/settings.h"
#include "proto/api.h"

/* What all connections of a command share. */
struct login_rules {
    struct tls *tls;  /* NULL: no TLS */
    const char *sasl; /* the mechanism; NULL: none */
    const char *user, *password;
    struct client_token *token; /* for OAUTHBEARER */
    int64_t connect_ms;         /* how long connecting may take */
    bool awaits_start;          /* a cluster that starts lets the requests wait */
    /* Called when the broker asks for a certificate, as by SSL_set_cert_cb(). May be NULL. */
    int (*certificate_wanted)(SSL *ssl, void *arg);
    void *arg;
};

struct channel {
    char *host;
    int32_t port;
    int fd;
    SSL *ssl; /* NULL: not encrypted */
    bool wants_write;
    struct api_versions_response *versions;
    struct arena versions_arena;
    int32_t correlation_id;
    const struct api_info *api; /* of the request that waits for its answer; NULL: none does */
    int16_t version;
    int32_t behind; /* further requests that wait for their answers */
    struct buffer out, in;
    size_t sent, expected; /* bytes of `out`; size of the answer, 0: not known yet */
    int64_t moved_ms;      /* when bytes were last sent or received */
    struct login_rules rules;
    bool behind_proxy; /* channel_version() then has none of Millrace's own requests */
};

/* Prepares the rules from the settings. Returns an exit status after saying what is wrong. */
[[nodiscard]] int login_rules_read(struct login_rules *r, struct settings *s);

/* Returns 0, or -errno with the reason in `why`. -EACCES: the broker refused the credentials.
 * -ETIMEDOUT may come early: a node that has not reached its cluster closes after some seconds. */
[[nodiscard]] int channel_open(const struct login_rules *r, const char *host, int32_t port,
                               struct channel **out, struct buffer *why);
/* NULL is allowed. */
void channel_close(struct channel *c);

/* The highest metadata level that the broker knows; 0: it is not Millrace. */
int channel_level(const struct channel *c);
/* The newest version that both sides know, and at most version_max; -1: there is none. */
int16_t channel_version(const struct channel *c, int16_t api_key, int16_t version_max);

/* Begins a request. `in` is the API's request struct. channel_turn() sends it. */
void channel_send(struct channel *c, int16_t api_key, int16_t version, const void *in);
/* Whether the last request has gone to the kernel. */
bool channel_has_sent(const struct channel *c);
/* Begins a request although others wait for their answers, which come in order. They must have the
 * same API and version, and channel_has_sent() must be true. */
void channel_send_behind(struct channel *c, int16_t api_key, int16_t version, const void *in);
/* Sends and receives what is possible now. Returns 1 if the answer is there, 0 if not, or -errno.
 * After an error the connection can only be closed. */
[[nodiscard]] int channel_turn(struct channel *c);
/* What poll() should wait for. */
short channel_events(const struct channel *c);
/* Decodes the answer that channel_turn() found. It points into the connection's memory, and is
 * valid until the next request or turn. 0 or -errno. */
[[nodiscard]] int channel_answer(struct channel *c, struct arena *arena, void *out);

/* channel_send(), channel_turn() and channel_answer() in one. The answer's data is copied to the
 * arena. -ETIMEDOUT after timeout_ms of silence. -ENOTSUP if a proxy does not pass this request;
 * then the connection can still be used. */
[[nodiscard]] int channel_ask(struct channel *c, int16_t api_key, int16_t version, const void *in,
                              struct arena *arena, void *out, int64_t timeout_ms);
/* The reason for an error of channel_ask(), for people. */
const char *channel_error(int rc);
/* The same as channel_ask(), but `in` and `out` have their newest form in any version
 * (proto/client/singly.h). */
[[nodiscard]] int channel_ask_any(struct channel *c, int16_t api_key, int16_t version,
                                  const void *in, struct arena *arena, void *out,
                                  int64_t timeout_ms);
