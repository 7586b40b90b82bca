/*
 * A broker that is short of processor time may lose its lease for a moment (self.h). It must not
 * answer for its groups meanwhile. After a refusal, most clients look for the coordinator and ask
 * again. Some give up, for example librdkafka with DeleteGroups. So such requests wait until the
 * broker has its lease again, or has lost it for good.
 */
#pragma once

#include "broker/core/requests/request.h"

/* Runs the request's handler, now or later. */
void lease_wait_handle(struct request *req) ON(NET);
