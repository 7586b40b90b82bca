/*
 * Millrace stores some values of its own among the brokers' settings: whether a broker is drained,
 * whether it has its share of replicas, its log folders, the number of voters, and which topics of
 * `create.topics` were made. Clients cannot set or delete them. They change through commands
 * (millrace cluster …). The number of voters is the exception: `millrace cluster voters` sets it as
 * a client.
 */
#pragma once

#include "broker/core/requests/config_change.h"
#include "proto/reason.h"

bool config_is_own(struct slice name);

/* Checks a new number of voters. Any other setting passes. */
enum error_code config_check_voters(const struct config_change *c,
                                    const struct command_config_op *op, struct reason *reason);

/* Adds VOTERS_CHOSEN to a checked change that sets the number of voters. */
void config_change_note_choice(struct request *req, struct config_change *c);

/* AlterConfigs deletes every setting that it does not name. For a broker's settings, this function
 * turns the request into one that deletes each of them by name, and so keeps Millrace's own. The
 * request may name those with the values that they have. Any other change is returned as it is. */
struct config_change config_change_spare_own(struct request *req, const struct config_change *c);
