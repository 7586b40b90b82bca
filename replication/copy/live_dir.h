/* A log folder of a node that may be running, as another process sees it. Nothing in it is
 * changed. */
#pragma once

#include "replication/copy/log_copy.h"

struct live_dir;

/* `path` is borrowed. */
struct live_dir *live_dir_new(const char *path);
void live_dir_free(struct live_dir *d);

/* Reads what only the journal has now, for the copies that follow. As journal_ends_read(). */
[[nodiscard]] int live_dir_read_journal(struct live_dir *d, const struct fs *fs);

/* log_copy(), which is repeated while the node is in the way. The copy is compared with the node's
 * checkpoints: -EBADMSG if it lacks records that were on disk. *cleaned_offset is from these
 * checkpoints, so compaction may have come further. */
[[nodiscard]] int live_dir_copy(struct live_dir *d, struct slice topic, int32_t index,
                                const struct log_copy *c, struct log_copied *out,
                                int64_t *cleaned_offset);
