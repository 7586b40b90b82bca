/* The broker writes dead letters for whoever sets them up. So that client needs the rights. */
#pragma once

#include "broker/core/requests/config_change.h"

/* Checks a change of a group's settings. One that names no other topic for the letters, and does
 * not switch copies on, needs no right. ERR_TOPIC_AUTHORIZATION_FAILED with a sentence in
 * reason. */
enum error_code config_check_letters(struct request *req, const struct config_change *c,
                                     char reason[200]) MUST_CHECK;
