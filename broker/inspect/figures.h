/* The parts of the answer to InspectBroker. They may wait, so no network thread calls them. */
#pragma once

#include "broker/inspect/history.h"
#include "broker/requests/request.h"

void figures_fill(struct request *req, struct history *history);
/* In clients.c. */
void figures_fill_clients(struct request *req);
