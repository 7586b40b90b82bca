/*
 * Checks the records of a Fetch that is about to be answered (read_check.h). Rounds that end with
 * too little data check nothing. A large answer is checked in turns, so that the thread's other
 * connections do not wait for all of it.
 */
#pragma once

#include "broker/handlers/records/fetch_read.h"

/* Goes on for about `bytes`. Damaged records leave st->found, or an error takes their place.
 * Returns true when all are checked. */
bool fetch_check(struct request *req, struct fetch_state *st, int64_t bytes);
