/* See quorum_mirrors.h. */
#include "coord/quorum/quorum_mirrors.h"

#include "coord/quorum/quorum_internal.h"

int quorum_read_moment(struct quorum *q, const struct moment_visitor *v)
{
    return database_read_moment(q->database, v);
}

int quorum_read_mirror_point(struct quorum *q, struct slice mirror, struct arena *arena,
                             struct slice *value)
{
    return database_read_mirror_point(q->database, mirror, arena, value);
}
