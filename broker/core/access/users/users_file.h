/*
 * The file bootstrap.users beside the quorum's folder. `kafka-storage format --add-scram` writes
 * it, and a node that forms a cluster begins with its users. It has no passwords, only what a
 * server keeps of them. One line for each credential:
 *
 *   mechanism iterations name salt stored_key server_key       (the last four in base64)
 */
#pragma once

#include "coord/image/image_access.h"
#include "proto/base/arena.h"

/* Both return 0, or -errno after logging the reason. */
[[nodiscard]] int users_file_write(const char *quorum_dir, const struct image_user *users,
                                   int32_t count);
/* Appends the file's users to *users, in the arena. A missing file has none. */
[[nodiscard]] int users_file_read(const char *quorum_dir, struct arena *arena,
                                  struct image_user **users, int32_t *count);
