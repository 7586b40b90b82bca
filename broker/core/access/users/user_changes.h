/*
 * What AlterUserScramCredentials asks for, user by user.
 *
 * Kafka takes one change for each user. Here one request may change both mechanisms of a user,
 * atomically. `kafka-configs --add-config 'SCRAM-SHA-256=[…],SCRAM-SHA-512=[…]'` sends that.
 */
#pragma once

#include "coord/image/image_access.h"
#include "proto/base/arena.h"
#include "proto/errors.h"
#include "proto/messages.h"

struct user_change {
    struct slice name;
    enum error_code err; /* ERR_NONE: `users` can be submitted (struct alter_users) */
    const char *reason;
    struct image_user *users;
    int32_t users_count;
};

/* One for each user whom the request names. All memory is in the arena. Whether there is something
 * to delete is decided when the command is applied. */
struct user_change *user_changes_read(const struct alter_user_scram_credentials_request *in,
                                      struct arena *arena, int32_t *count);
