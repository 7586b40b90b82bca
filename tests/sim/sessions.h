/* Followers that fetch through replication/partition/fetcher.c, as in most seeds. */
#pragma once

#include "tests/sim/sim.h"

void sessions_step(struct sim *s, int n);
/* Takes MSG_SESSION_FETCH and MSG_SESSION_FETCHED. */
void sessions_take(struct sim *s, int n, struct message *m);
/* The replica has got another log. */
void sessions_leave(struct sim *s, const struct replica *r);
void sessions_free(struct node *node);
