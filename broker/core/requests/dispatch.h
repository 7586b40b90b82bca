/*
 * Finds the handler of a request: it decodes the header, checks the API key and the version, and
 * decodes the body. It also has the table of the APIs that this broker serves.
 */
#pragma once

#include "broker/core/requests/request.h"
#include "coord/image/acl.h"

enum handler_flags {
    HANDLER_PUBLIC = 0,
    HANDLER_INTERNAL = 1,  /* for brokers only; ApiVersions does not list it */
    HANDLER_TELEMETRY = 4, /* ApiVersions lists it if client.telemetry.enable is set */
    HANDLER_OWN = 16, /* for clients, but Kafka has no such API; ApiVersions does not list it */
    HANDLER_FREE = 2  /* brokers send it, too, so it does not count for the request quota */
};

/* A line of broker/handlers/needs.def. */
struct need {
    enum { NEED_NOTHING, NEED_WHOLE, NEED_EACH, NEED_OR, NEED_NODE } kind;
    enum acl_operation operation;
    enum acl_resource resource;
};

struct handler {
    int16_t key;
    int flags;
    const struct need *needs;
    int needs_count;
};

enum {
#define API(name, key, flags) HANDLER_NUMBER_##name,
#include "broker/handlers/handlers.def"
#undef API
    HANDLERS_COUNT
};

/* Decodes a request and starts its handler. The request is answered, parked or refused when this
 * returns. */
void dispatch(struct request *req) ON(NET);

/* Returns NULL if this broker does not serve the key. */
const struct handler *handler_find(int16_t key);
/* `number` is below HANDLERS_COUNT. */
const struct handler *handler_at(int number);
int handler_number(const struct handler *h);
/* Calls the request's handler, without any more checks. */
void handler_run(struct request *req);
/* Returns true if needs.def says that the API may need this. */
bool handler_needs(const struct handler *h, enum acl_resource resource,
                   enum acl_operation operation);

/* The lowest version that ApiVersions reports. For Produce it is 0, although versions 0 to 2 are
 * refused: old versions of librdkafka do not compress otherwise. */
int16_t handler_advertised_min(const struct api_info *api);
/* Returns true if the API changes the cluster's topics, settings or rights. */
bool handler_administers(const struct handler *h);
