/* Reads and checks the batches of an object, and makes its footer. */
#include "replication/tier/object.h"

#include <errno.h>
#include <stdio.h>

#include "replication/disk/disk.h"

constexpr int BLOCK_BYTES = 256 << 10;

void object_deinit(struct object *o)
{
    FOR_EACH (range, o->ranges, o->ranges_count)
        range->release(range->owner);
    footer_builder_deinit(&o->builder);
    buffer_deinit(&o->footer);
}

/* Checks and adds the whole batches of a block. *size becomes what to read next. */
static int add_block(struct footer_builder *b, struct slice *rest, int64_t end, int64_t *size)
{
    struct slice batch;
    struct batch_header h;
    int found;
    while ((found = batch_next(rest, &batch, &h)) > 0) {
        /* Only the log start may lie inside a batch. */
        int64_t first = footer_builder_bytes(b) == 0 ? batch_last_offset(&h) : h.base_offset;
        if (!batch_crc_matches(batch) || first < footer_builder_end(b) ||
            batch_last_offset(&h) >= end)
            return -EBADMSG;
        footer_builder_add(b, batch, &h);
    }
    bool begun = rest->size >= BATCH_HEADER_SIZE && batch_header_decode(*rest, &h) == 0;
    *size = MAX(begun ? batch_size(&h) : 0, (int64_t)BLOCK_BYTES);
    return found;
}

static int add_range(struct footer_builder *b, const struct file_range *range, int64_t end)
{
    const struct fs *fs = ((const struct segment *)range->owner)->fs;
    struct buffer block = {0};
    int err = 0;
    for (int64_t at = 0, size = BLOCK_BYTES; err == 0 && at < range->size;) {
        int64_t wanted = MIN(size, range->size - at);
        int64_t got =
            fs->read(fs->arg, (struct fs_file){range->fd}, buffer_reserve(&block, (size_t)wanted),
                     (size_t)wanted, range->position + at);
        struct slice rest = slice_of(block.data, (size_t)MAX(got, (int64_t)0));
        err = got < 0 ? (int)got : got < wanted ? -EBADMSG : add_block(b, &rest, end, &size);
        if (err == 0 && (int64_t)rest.size == got && MIN(size, range->size - at) <= got)
            err = -EBADMSG; /* a batch reaches beyond the range */
        at += got - (int64_t)rest.size;
    }
    buffer_deinit(&block);
    return err;
}

static int read_range(struct job *job, const struct footer_builder *b, int64_t end,
                      struct log_read *read)
{
    int64_t bytes = footer_builder_bytes(b);
    struct log_read_limits limits = {.end_offset = end,
                                     .bytes_max = (int32_t)(job->options->object_bytes - bytes),
                                     .at_least_one = bytes == 0};
    *read = (struct log_read){0};
    mutex_lock(&job->r->lock);
    struct partition *p = job_partition(job);
    enum error_code err = p == nullptr ? ERR_NOT_LEADER_OR_FOLLOWER
                          : log_is_doubted(p->log)
                              ? ERR_KAFKA_STORAGE_ERROR
                              : log_read(p->log, footer_builder_end(b), &limits, read);
    mutex_unlock(&job->r->lock);
    if (err == ERR_NONE && job->hands->check != nullptr)
        err = job->hands->check(job->r, read);
    if (err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_OFFSET_OUT_OF_RANGE)
        return -ESTALE;
    return err == ERR_NONE ? 0 : -EIO;
}

static int add_aborted(struct job *job, struct footer_builder *b)
{
    int64_t end = footer_builder_end(b);
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    const struct log *log = p != nullptr ? p->log : nullptr;
    int err = log == nullptr || log_start_offset(log) > b->base_offset ? -ESTALE : 0;
    struct log_segments from =
        err == 0 ? log_segments_from(log, b->base_offset) : (struct log_segments){0};
    for (size_t i = 0; i < from.count; i++) {
        const struct txn_index *ix = &from.items[i]->txns;
        FOR_EACH (txn, ix->entries.items, ix->entries.count)
            if (txn->last_offset >= b->base_offset && txn->first_offset < end)
                vec_push(&b->aborted, *txn);
    }
    mutex_unlock(&job->r->lock);
    return err;
}

int object_make(struct job *job, struct object *o, int64_t from, int64_t end)
{
    struct footer_builder *b = &o->builder;
    *b = (struct footer_builder){.chunk_bytes = job->options->chunk_bytes, .base_offset = from};
    int err = 0;
    while (err == 0 && o->ranges_count < RANGES_MAX && footer_builder_end(b) < end &&
           footer_builder_bytes(b) < job->options->object_bytes) {
        struct log_read read;
        err = read_range(job, b, end, &read);
        if (err != 0 || read.range.size == 0)
            break;
        disk_background_begin();
        err = add_range(b, &read.range, end);
        disk_background_end();
        if (err == -EBADMSG && job->hands->check != nullptr)
            (void)job->hands->check(job->r, &read);
        if (read.range.size == 0) /* the check has released it */
            break;
        o->parts[o->ranges_count] = (struct store_part){
            .fd = read.range.fd, .position = read.range.position, .size = read.range.size};
        o->ranges[o->ranges_count++] = read.range;
    }
    if (err != 0 && err != -ESTALE)
        snprintf(job->outcome->reason, STORE_REASON_SIZE, "the log cannot be read at offset %lld",
                 (long long)footer_builder_end(b));
    if (err != 0 || o->ranges_count == 0 || (err = add_aborted(job, b)) != 0)
        return err;
    o->entry = footer_builder_finish(b, job->options->age.ms, &o->footer);
    o->parts[o->ranges_count] =
        (struct store_part){.bytes = o->footer.data, .size = (int64_t)o->footer.size};
    job_sign(job, &o->entry);
    return 0;
}
