/* See whole_reads.h. */
#include "replication/replicas/reads/whole_reads.h"

#include "replication/replicas/read_check.h"
#include "replication/replicas/reads/tier_reads.h"

enum error_code replica_read_whole(struct replica *r, const struct replica_read *in,
                                   struct buffer *out)
{
    struct partition_read got = {0};
    const struct file_range *file = &got.log.range;
    int32_t better;
    buffer_clear(out);
    enum error_code err = replica_read_waiting(r, in, &got, &better);
    if (err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE) { /* all that the store has is committed */
        struct replica_read committed = *in;
        committed.upto = READ_TO_HIGH_WATERMARK;
        err = replica_read_waiting(r, &committed, &got, &better);
    }
    if (err != ERR_NONE || file->size == 0)
        return err;
    if ((err = read_check(r, &got.log)) != ERR_NONE)
        return err;
    if (file->size == 0) /* the log was truncated meanwhile */
        return ERR_NOT_LEADER_OR_FOLLOWER;
    uint8_t *bytes = buffer_reserve(out, (size_t)file->size);
    int64_t size = fs_real.read(fs_real.arg, (struct fs_file){.fd = file->fd}, bytes,
                                (size_t)file->size, file->position);
    file->release(file->owner);
    struct slice rest = slice_of(bytes, (size_t)MAX(size, 0)), batch;
    struct batch_header h;
    while (batch_next(&rest, &batch, &h) == 1 && batch_crc_matches(batch))
        out->size += batch.size;
    return out->size > 0 ? ERR_NONE : ERR_CORRUPT_MESSAGE;
}
