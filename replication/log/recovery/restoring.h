/*
 * Gives a log's folder what the journal's layout of it says (../layout.h), before the log is
 * opened. Nothing is synced. Each step may be repeated after another crash.
 *
 * A power cut may have taken the layout's mark. So a missing mark makes a layout void only if the
 * folder shows why it is gone:
 *
 *   the folder has                              because                          the layout
 *   the mark                                                                     counts
 *   a successor of the mark                     the log has left the journal     is void
 *   neither, and the same partition.metadata    the mark was never synced        counts
 *   neither, and a torn partition.metadata      nothing in it was ever synced    counts if first
 *     unless another folder has one of them     the log has another name now     is void
 *   neither, and another partition.metadata     it is another log                is void
 *   nothing, not even its name                  it was removed or moved          is void
 *
 * A first layout counts only when the folder's own name is durable, which makes the last row true.
 * Other folders have no say about one that can tell which log it is.
 */
#pragma once

#include "replication/log/layout.h"

struct restoring {
    const struct fs *fs;
    const char *dir;
    int64_t mark;
    const struct layout *layout;
    bool is_elsewhere; /* some folder has the mark, or a successor */
};

enum restoring_state { RESTORING_VOID, RESTORING_WHOLE, RESTORING_LACKS_FILES };

/* Returns the state of the folder, or -errno. It changes nothing. */
[[nodiscard]] int restoring_look(const struct restoring *r);
/* Makes the mark, the new segments and the small files, if the layout counts. Returns the state
 * before that, or -errno. */
[[nodiscard]] int restoring_make_files(const struct restoring *r);
/* Makes the epochs' file fit the batches, when those of the journal have been written. 0 or
 * -errno. */
[[nodiscard]] int restoring_make_epochs(const struct restoring *r);
