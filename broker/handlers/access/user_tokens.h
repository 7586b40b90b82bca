/* The delegation tokens of a user who loses access. */
#pragma once

#include "broker/core/requests/submissions.h"

/* Submits the end of each token that the user owns or has asked for. `done` is called for each. */
void user_tokens_end(struct request *req, struct submissions *all, struct slice user,
                     request_submitted *done, void *arg) ON(NET);
