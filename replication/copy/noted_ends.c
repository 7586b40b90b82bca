/* See noted_ends.h. */
#include "replication/copy/noted_ends.h"

#include "replication/replicas_internal.h"

struct noted_ends {
    struct log_dir *dirs; /* only their paths and their checkpoints */
    size_t count;
};

struct noted_ends *noted_ends_new(char *const *dirs, size_t count)
{
    struct noted_ends *ends = mem_zalloc(sizeof(*ends));
    ends->dirs = mem_zalloc((count + 1) * sizeof(*ends->dirs));
    ends->count = count;
    for (size_t i = 0; i < count; i++) {
        ends->dirs[i].path = dirs[i];
        if (checkpoints_peek(&fs_real, &ends->dirs[i]) != 0)
            checkpoints_forget(&ends->dirs[i]);
    }
    return ends;
}

void noted_ends_free(struct noted_ends *ends)
{
    FOR_EACH (dir, ends->dirs, ends->count)
        checkpoints_forget(dir);
    free(ends->dirs);
    free(ends);
}

int64_t noted_ends_get(const struct noted_ends *ends, struct slice topic, int32_t index,
                       struct uuid topic_id)
{
    int64_t end_offset = 0;
    FOR_EACH (dir, ends->dirs, ends->count)
        end_offset = MAX(end_offset, checkpoints_of(dir, topic, index, topic_id).high_watermark);
    return end_offset;
}
