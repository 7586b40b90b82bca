/* Checks of the settings about access control, which must fit together. */
#pragma once

#include "broker/core/config/config.h"

/* A part of config_check(). */
[[nodiscard]] int config_check_access(const struct config *c);
/* Logs one warning if other machines can use a listener without saying who they are. */
void config_warn_if_open(const struct config *c);
/* Logs the quorum's listener if config_check() has chosen it, because `listeners` names none. */
void config_tell_chosen_listener(const struct config *c);
/* Returns true if only this machine reaches a listener on this host. */
bool config_is_loopback(const char *host);
