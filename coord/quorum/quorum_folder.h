/*
 * Errors of the quorum's folder that can pass: a missing right, a read-only or a full disk. They
 * are no damage. The node names them, and waits where it can repeat the step.
 */
#pragma once

#include "proto/base/check.h"

struct quorum;

/* Before the log is read. Returns -errno, after logging it, if this user may not use a file. */
[[nodiscard]] int folder_check_rights(const struct quorum *q);
/* Returns false if the disk has no room for one more file of the log. */
bool folder_has_room(const char *dir);
/* Notes the result of a write to the folder, 0 or -errno, among the node's troubles. */
void folder_note(const struct quorum *q, int err);
/* Notes among the node's troubles which file libraft is trying again to write, or that there is
 * none any more. Call it for each attempt, and after a success. */
void folder_note_retries(const struct quorum *q);
/* The database's callback for a full disk. `arg` is the quorum. */
void folder_note_full(void *arg);
/* Blocks while the folder has such an error, so the node acknowledges nothing meanwhile. Returns
 * true if there was one and it has passed; false if there is none, or the node is stopped. */
bool folder_await(struct quorum *q);
