/*
 * While the controller is silent, a broker asks all voters at once which of them leads.
 *
 * A node whose metadata log stands still learns of no new controller from its own quorum. It finds
 * that controller here, which then hears what is wrong with it.
 *
 * All of it runs on the link's thread.
 */
#pragma once

#include "broker/core/cluster/link.h"

struct controller_search;

/* `parts` must outlive it. */
struct controller_search *controller_search_start(const struct link_parts *parts) ON(NET);
void controller_search_stop(struct controller_search *s) ON(NET);
/* A controller has answered a hello, and gets the next one after this time. */
void controller_search_put_off(struct controller_search *s, int64_t next_ms) ON(NET);
/* Call it with each attempt at a hello. */
void controller_search_turn(struct controller_search *s) ON(NET);
/* Whether it has asked the voters since a controller last answered. */
bool controller_search_is_on(const struct controller_search *s) ON(NET);
/* Puts the controller that has answered into the status, unless the status has a later term. */
void controller_search_name_leader(const struct controller_search *s, struct quorum_status *status)
    ON(NET);
