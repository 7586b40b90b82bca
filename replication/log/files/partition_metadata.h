/*
 * The file partition.metadata in a partition's folder tells to which topic the folder belongs.
 *
 *   version: 0
 *   topic_id: 6x-Xc0SbQnG3lTzVqWq5mA
 *   made: 1766404183297                  Millrace's own, in ms; Apache Kafka does not read this far
 *   foreign: true                        only if `made` was added to another version's folder
 *
 * The file is written when the folder is created, and synced with the first flush. If it is missing
 * or torn, the folder was not finished: no batch in it ever counted. After a power cut, the batches
 * may even belong to an earlier topic of the same name.
 *
 * If a partition is removed from this node and comes back, it has a new log. What was noted about
 * the old log is not true for the new one, and `made` tells them apart.
 */
#pragma once

#include "proto/wire.h"
#include "replication/log/files/file_names.h"
#include "replication/log/files/fs.h"

/* Reads the file. 0; -ENOENT if it is missing; -EBADMSG if it is torn; or another -errno. made_ms
 * is 0 if another version wrote the file. */
[[nodiscard]] int partition_metadata_read(const struct fs *fs, const char *dir,
                                          struct uuid *topic_id, int64_t *made_ms);
/* Writes the file without a sync. 0 or -errno. */
[[nodiscard]] int partition_metadata_put(const struct fs *fs, const char *dir, struct uuid topic_id,
                                         int64_t made_ms);
/* Replaces the file durably. 0 or -errno. */
[[nodiscard]] int partition_metadata_replace(const struct fs *fs, const char *dir,
                                             struct uuid topic_id, int64_t made_ms);
/* Whether Apache Kafka or another version created the folder. 1, 0 or -errno. */
[[nodiscard]] int partition_folder_is_foreign(const struct fs *fs, const char *dir);
/* The size of the folder's segments, or -errno. */
[[nodiscard]] int64_t partition_folder_log_bytes(const struct fs *fs, const char *dir);
/* Returns 1 if a folder has more than it has when it is created, for example batches. 0 or
 * -errno. */
[[nodiscard]] int partition_folder_has_content(const struct fs *fs, const char *dir);
/* Makes a name for a folder that is put away: <dir>.<topic id><ending>. Long topic names are
 * shortened, because the file system limits names. */
void partition_folder_name(const char *dir, struct uuid topic_id, const char *ending,
                           char name[FS_PATH_MAX]);
/* Finds a free name for records that are set aside: <dir>.<topic id>-stray, or the same with
 * "-2-stray" at its end. If both exist, the one with fewer bytes is removed. So a partition that is
 * damaged again and again does not fill the disk, and its first, complete copy is kept. 0 or
 * -errno. */
[[nodiscard]] int partition_folder_stray(const struct fs *fs, const char *dir, struct uuid topic_id,
                                         char aside[FS_PATH_MAX]);
/* Renames the folder to such a name, durably. `aside` is the new path, or "" if there was no
 * folder. 0 or -errno. */
[[nodiscard]] int partition_folder_set_aside(const struct fs *fs, const char *dir,
                                             struct uuid topic_id, char aside[FS_PATH_MAX]);
/* Renames a folder whose partition this node does not have to <dir>.<unique id>-stray. Nothing
 * removes it afterwards. `aside` is set as above. It is not synced: if a power cut brings the old
 * name back, the next start renames it again. 0 or -errno. */
[[nodiscard]] int partition_folder_keep(const struct fs *fs, const char *dir,
                                        char aside[FS_PATH_MAX]);
/* Deletes a folder and its files, for example one that log_retire() left. 0 or -errno. */
[[nodiscard]] int partition_folder_remove(const struct fs *fs, const char *dir);
