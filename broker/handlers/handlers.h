/* The functions that serve the APIs, in the order of handlers.def. */
#pragma once

struct request;

extern void (*const HANDLER_FUNCTIONS[])(struct request *req);
