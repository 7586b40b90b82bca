/*
 * Metrics that clients push (KIP-714): which metrics a client is asked for, how often it may push,
 * and what it pushed last.
 *
 * Subscriptions are settings of client-metrics resources. A client asks for its own subscription
 * (GetTelemetrySubscriptions). The answer has the subscription's id, and the client's pushes name
 * it. The latest metrics of each client are kept in memory, on the node that the client chose.
 *
 * Any thread. All times must come from one clock that never goes back.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/arena.h"
#include "proto/base/budget.h"
#include "proto/base/buffer.h"
#include "proto/errors.h"

struct telemetry;

/* The properties of a client. Subscriptions select clients by them. */
struct telemetry_client {
    struct uuid instance; /* identifies the client object; it stays the same over connections */
    struct slice client_id;
    struct slice software_name;
    struct slice software_version;
    struct slice address;
    struct slice port;
    struct payer payer; /* of the metrics that are kept */
};

struct telemetry_subscription {
    int32_t number;
    int32_t interval_ms;
    struct slice *metrics; /* prefixes, in the arena; a single "*": all metrics */
    int metrics_count;
};

struct telemetry_push {
    int32_t subscription;
    bool terminating; /* the client's last push */
    int8_t codec;
    struct slice metrics;
};

struct telemetry *telemetry_new(size_t push_bytes_max);
void telemetry_free(struct telemetry *t);

/* Returns THROTTLING_QUOTA_EXCEEDED if the client asks again before its interval is over. */
enum error_code telemetry_subscribe(struct telemetry *t, const struct image *img,
                                    const struct telemetry_client *client, int64_t now_ms,
                                    struct telemetry_subscription *out, struct arena *arena);

/* Errors:
 *
 *   INVALID_REQUEST              the instance id is not valid, or its last push has come already
 *   THROTTLING_QUOTA_EXCEEDED    too early
 *   UNKNOWN_SUBSCRIPTION_ID      subscriptions have changed, and the client has to ask again
 *   UNSUPPORTED_COMPRESSION_TYPE, TELEMETRY_TOO_LARGE
 *   INVALID_RECORD               the data is not valid, or too large when it is decompressed */
enum error_code telemetry_push(struct telemetry *t, const struct image *img,
                               const struct telemetry_client *client,
                               const struct telemetry_push *push, int64_t now_ms);

/* The latest metrics of the clients that are active now, in the text format of Prometheus. The
 * caller frees the page with free(). */
struct telemetry_page *telemetry_page_new(struct telemetry *t);
/* Writes further clients until `out` has piece_bytes. Returns true when all are written. */
[[nodiscard]] bool telemetry_page_write(struct telemetry_page *page, int64_t now_ms,
                                        size_t piece_bytes, struct buffer *out);
