/* GetTelemetrySubscriptions, PushTelemetry: the clients' own metrics (KIP-714). Without
 * client.telemetry.enable, ApiVersions does not list them, and they are refused. */
#include "broker/observe/metrics/telemetry.h"
#include "broker/core/requests/request.h"
#include "broker/node.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/codec.h"

static struct telemetry_client client_of(struct request *req, struct uuid instance)
{
    const struct conn *c = req->conn;
    const char *port = strrchr(c->peer, ':');
    size_t size = port != nullptr ? (size_t)(port - c->peer) : 0;
    return (struct telemetry_client){
        .instance = instance,
        .client_id = req->header.client_id,
        .software_name = slice_from_text(c->software_name),
        .software_version = slice_from_text(c->software_version),
        .address = slice_of(c->peer, size),
        .port = slice_from_text(port != nullptr ? port + 1 : ""),
        .payer = conn_payer(c),
    };
}

static enum error_code check(const struct request *req)
{
    if (config_number(&req->node->config, CONFIG_TELEMETRY) == 0)
        return ERR_UNSUPPORTED_VERSION; /* the client stops asking */
    return req->image == nullptr ? ERR_THROTTLING_QUOTA_EXCEEDED : ERR_NONE; /* it tries again */
}

HANDLER(get_telemetry_subscriptions)
{
    thread_assert(&NET);
    static int8_t CODECS[] = {CODEC_ZSTD, CODEC_LZ4, CODEC_GZIP, CODEC_SNAPPY};
    struct uuid id =
        uuid_is_zero(in->client_instance_id) ? rng_system_uuid() : in->client_instance_id;
    struct telemetry_client client = client_of(req, id);
    struct telemetry_subscription s;
    enum error_code err = check(req);
    if (err == ERR_NONE)
        err = telemetry_subscribe(req->node->telemetry, req->image, &client, clock_monotonic_ms(),
                                  &s, &req->arena);
    out->error_code = (int16_t)err;
    if (err == ERR_NONE) {
        out->client_instance_id = id;
        out->subscription_id = s.number;
        out->push_interval_ms = s.interval_ms;
        out->requested_metrics = s.metrics;
        out->requested_metrics_count = s.metrics_count;
        out->accepted_compression_types = CODECS;
        out->accepted_compression_types_count = (int32_t)ARRAY_COUNT(CODECS);
        out->telemetry_max_bytes =
            (int32_t)config_number(&req->node->config, CONFIG_TELEMETRY_MAX_BYTES);
        /* Totals are still right after a push was lost. Apache Kafka asks for differences. */
        out->delta_temporality = false;
    }
    request_reply(req);
}

HANDLER(push_telemetry)
{
    thread_assert(&NET);
    struct telemetry_client client = client_of(req, in->client_instance_id);
    struct telemetry_push push = {.subscription = in->subscription_id,
                                  .terminating = in->terminating,
                                  .codec = in->compression_type,
                                  .metrics = in->metrics};
    enum error_code err = check(req);
    if (err == ERR_NONE)
        err =
            telemetry_push(req->node->telemetry, req->image, &client, &push, clock_monotonic_ms());
    out->error_code = (int16_t)err;
    request_reply(req);
}
