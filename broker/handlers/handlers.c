/* The node gives this table to broker/core/requests, which so needs to know no handler. */
#include "broker/handlers/handlers.h"

#define API(name, key, flags) void handle_##name(struct request *req);
#include "broker/handlers/handlers.def"
#undef API

void (*const HANDLER_FUNCTIONS[])(struct request *req) = {
#define API(name, key, flags) handle_##name,
#include "broker/handlers/handlers.def"
#undef API
};
