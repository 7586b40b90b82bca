/*
 * Keeps the files of libraft's log in a state that gives every entry its index at the next start.
 *
 * libraft writes to a file called open-N. When the file is full, and before it stores a snapshot,
 * it renames the file to its first and last index. An open file does not say where it begins. At a
 * start, it is taken to follow the last closed file, or the snapshot if there is no closed file.
 * libraft 0.22.1 can break this in two ways, and then a node applies the wrong entries:
 *
 * - It does not report when it cannot close a file. That file is later read behind all others.
 * - It stores the leader's snapshot first, and removes the old files afterwards. If a crash leaves
 *   them, new entries are later taken to follow the old ones.
 *
 * All functions may run on any thread.
 */
#pragma once

#include <stdint.h>

#include "proto/base/check.h"

/* Closes the files that libraft has given up, which shows in a gap between closed files. The caller
 * may know more: the files have the entry `first`, and libraft has closed or given up all files up
 * to the entry `last`. 0 means unknown. Returns the entry up to which the closed files have no gap;
 * 0 if there is none, or if the folder cannot be read. */
uint64_t segments_mend(const char *dir, uint64_t first, uint64_t last);
/* Removes a batch in which an open file ends. libraft would free memory twice when it loads the
 * file. Call it only while libraft does not write. 0 or -errno. */
[[nodiscard]] int segments_trim_open(const char *dir);
/* True if an open file has entries. */
bool segments_has_open(const char *dir);
/* Checks that no file has entries left from before the cut at `index`. Call it right after the
 * first append that follows the cut. Returns 0, -EEXIST if some are left, or another -errno. */
[[nodiscard]] int segments_check_cut(const char *dir, uint64_t index);
/* Removes the closed files that end below `index`, the newest first. 0 or -errno. */
[[nodiscard]] int segments_remove_below(const char *dir, uint64_t index);
/* Removes the open files that have entries. 0 or -errno. */
[[nodiscard]] int segments_remove_open(const char *dir);
