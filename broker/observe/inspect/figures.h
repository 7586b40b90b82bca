/* The parts of the answer to InspectBroker. They may wait, so no network thread calls them. */
#pragma once

#include "broker/core/requests/request.h"
#include "broker/observe/inspect/history.h"

void figures_fill(struct request *req, struct history *history);
/* In clients.c. */
void figures_fill_clients(struct request *req);
