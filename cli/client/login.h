/* Shared by channel.c and login.c: how a connection is encrypted and who logs in. */
#pragma once

#include "cli/client/channel.h"

SSL *login_tls(const struct login_rules *r, const struct channel *c);
/* Returns 0, or -errno with the reason in `why`. */
int login(const struct login_rules *r, struct channel *c, struct buffer *why) MUST_CHECK;
