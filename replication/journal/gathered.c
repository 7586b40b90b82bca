/* See gathered.h. */
#include "replication/journal/gathered.h"

#include <stdlib.h>

#include "proto/base/logging.h"
#include "replication/log/segments/segment.h"

struct gathered_entry {
    struct segment *seg;
    int64_t mark, position;
    size_t at, size; /* in `bytes` */
};

static int by_place(const void *a, const void *b)
{
    const struct gathered_entry *x = a, *y = b;
    if (x->mark != y->mark)
        return x->mark < y->mark ? -1 : 1;
    return (x->at > y->at) - (x->at < y->at); /* a log's flushes come in their order */
}

static bool follows(const struct gathered_entry *e)
{
    return e->seg == e[-1].seg && e->position == e[-1].position + (int64_t)e[-1].size;
}

static int run_write(struct segment *seg, const struct iovec *parts, int count, int64_t position)
{
    int err = segment_acquire(seg);
    if (err == 0) {
        err = seg->fs->write(seg->fs->arg, seg->log.file, parts, count, position);
        file_cache_wrote(seg->files, &seg->log);
        segment_release(seg);
    }
    if (err != 0)
        LOG_ERROR("cannot write an entry of the journal", "segment=%s reason=\"%s\"", seg->path,
                  strerror(-err));
    return err;
}

int gathered_write(struct gathered *g)
{
    int err = 0;
    if (g->entries.count > 0)
        qsort(g->entries.items, g->entries.count, sizeof(*g->entries.items), by_place);
    for (size_t i = 0, n; err == 0 && i < g->entries.count; i += n) {
        const struct gathered_entry *run = &g->entries.items[i];
        struct iovec parts[FS_PARTS_MAX];
        size_t most = MIN(g->entries.count - i, (size_t)FS_PARTS_MAX);
        for (n = 0; n == 0 || (n < most && follows(&run[n])); n++)
            parts[n] = (struct iovec){g->bytes.data + run[n].at, run[n].size};
        err = run_write(run->seg, parts, (int)n, run->position);
    }
    vec_clear(&g->entries);
    buffer_clear(&g->bytes);
    return err;
}

int gathered_add(struct gathered *g, struct segment *seg, const struct journal_entry *entry)
{
    size_t used = g->bytes.size + g->entries.count * sizeof(struct gathered_entry);
    int err = used + entry->batches.size > GATHERED_BYTES_MAX ? gathered_write(g) : 0;
    struct gathered_entry e = {seg, entry->mark, entry->position, g->bytes.size,
                               entry->batches.size};
    vec_push(&g->entries, e);
    buffer_append_slice(&g->bytes, entry->batches);
    return err;
}

void gathered_deinit(struct gathered *g)
{
    buffer_deinit(&g->bytes);
    vec_deinit(&g->entries);
}
