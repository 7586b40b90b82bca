/*
 * Encrypts a file for the store, with AES-256-GCM and a key that PBKDF2 makes from a secret.
 *
 *   format int8, salt (16 bytes), the encrypted bytes, tag (16 bytes)
 *
 * Each file has its own salt, and so its own key and nonce.
 */
#pragma once

#include "replication/log/files/fs.h"

constexpr int SEAL_SECRET_MIN = 16; /* characters */

/* Both return the size that they wrote, or -errno. `to` is empty. -EKEYREJECTED: OpenSSL
 * refuses the secret, as in FIPS mode an empty one. */
[[nodiscard]] int64_t seal_close(const char *secret, struct fs_file from, struct fs_file to);
/* -EBADMSG: the secret is wrong, or the file is damaged. */
[[nodiscard]] int64_t seal_open(const char *secret, struct fs_file from, struct fs_file to);
/* Calls one of them for two paths. `to` is replaced, and only its owner may read it. */
[[nodiscard]] int64_t seal_file(int64_t (*how)(const char *, struct fs_file, struct fs_file),
                                const char *secret, const char *from, const char *to);
