/*
 * create.users: the users that a cluster begins with, in the form of Kafka's
 * `kafka-storage format --add-scram`:
 *
 *   SCRAM-SHA-512=[name=admin,password=…]
 *
 * In place of the password there can be salt=… and saltedpassword=…, both in base64. A value may
 * stand in double quotes. Several users, or both mechanisms of one, are separated by commas.
 */
#pragma once

#include "coord/image/image_access.h"
#include "proto/base/arena.h"

/* Makes the credentials, which takes milliseconds for each. They are in the arena. Returns NULL, or
 * what is wrong, without any part of the text. */
[[nodiscard]] const char *first_users_read(struct slice text, struct arena *arena,
                                           struct image_user **users, int32_t *count);
