/*
 * A client of another cluster, the source of a mirror: Apache Kafka 2.8 and later, or Millrace.
 *
 * It belongs to one NET thread, and connects with the first request. Each new connection asks for
 * the versions, logs in, and checks the cluster's id. Certificates and the password are in the file
 * NAME.properties in the node's mirror.config.dir, with the keys of Kafka's clients. Without that
 * file, connections are plain. If it has bootstrap.servers, it is used for these addresses only.
 * The file is read again after a connection has failed, so a new password needs no restart.
 */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/net/net.h"

constexpr int SOURCE_ANY = -1; /* a broker that answers; the others are tried in turn */
constexpr int SOURCE_WHY_MAX = 300;

struct source;

struct source_options {
    const struct config *config;
    struct net *net;
    struct slice name;      /* of the mirror, which need not exist yet; copied, like the next two */
    struct slice addresses; /* host:port,host:port */
    struct slice cluster_id; /* null: any, as long as it stays the same */
    struct slice generation; /* MIRROR_GENERATION; empty: any */
};

struct source_request {
    int32_t broker;    /* SOURCE_ANY, or an id from Metadata, FindCoordinator or DescribeCluster */
    int connection_id; /* each id has its own connection to a broker; for requests that wait */
    int16_t api_key;
    int16_t version_min, version_max; /* the newest that the broker knows is used */
    const void *message;              /* must stay as it is until the answer */
    int64_t timeout_ms;
};

/* Valid during the callback only. */
struct source_answer {
    /* 0 or -errno. -EACCES: the login was refused. -EXDEV: it is another cluster. -ENOTSUP: the
     * broker lacks these versions. -EINVAL: the file or the address is wrong. -EPROTO: TLS failed.
     * -ECANCELED: source_free(). */
    int err;
    const char *why; /* a sentence with the address and the cause; "" without an error */
    int16_t version;
    int level;            /* the broker's metadata level; 0: it is not Millrace */
    const void *response; /* NULL after an error */
    const char *user;     /* who has logged in by a password; may be NULL */
};
typedef void source_answered(void *arg, const struct source_answer *answer);

struct source *source_new(struct net_thread *thread, const struct source_options *options) ON(NET);
/* Requests without an answer end with -ECANCELED. NULL is allowed. It may be called in a
 * callback. */
void source_free(struct source *s) ON(NET);
/* `answered` is called once, on this thread, and never before this function returns. */
void source_send(struct source *s, const struct source_request *request, source_answered *answered,
                 void *arg) ON(NET);
/* When a part of an answer last arrived on this connection; 0: none has. */
int64_t source_moved_ms(struct source *s, int32_t broker, int connection_id) ON(NET);
