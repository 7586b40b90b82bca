/* What mirrors read of the database. Any thread. The functions return 0 or -EIO. */
#pragma once

#include "coord/database/database_mirrors.h"
#include "coord/quorum/quorum.h"

[[nodiscard]] int quorum_read_moment(struct quorum *q, const struct moment_visitor *v);
[[nodiscard]] int quorum_read_mirror_point(struct quorum *q, struct slice mirror,
                                           struct arena *arena, struct slice *value);
