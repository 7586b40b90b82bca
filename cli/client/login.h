/* Shared by channel.c and login.c: the login by SASL. */
#pragma once

#include "cli/client/channel.h"

/* Returns 0, or -errno with the reason in `why`. */
[[nodiscard]] int login(const struct login_rules *r, struct channel *c, struct buffer *why);
