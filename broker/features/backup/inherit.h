/*
 * What a new backup need not copy: the pieces of the last backup, and those of runs that did not
 * finish. It takes only what it can read. Of each old tail it reads the list, and of some all
 * bytes.
 */
#pragma once

#include "broker/features/backup/saving.h"

/* Fills the logs that `file` has. It fails only if the store does not answer. */
[[nodiscard]] int inherit_run(struct saving *s, const struct point_file *file, bool from_last);

/* Whether the backup with this number reads all of an old tail. Among any INHERIT_TURNS backups in
 * a row, one does. `bytes` is the size of all old tails. */
constexpr int INHERIT_TURNS = 8;
bool inherit_reads_all(int64_t tail_id, int64_t number, int64_t bytes);
