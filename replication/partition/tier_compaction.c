/* See tier_compaction.h. */
#include "replication/partition/tier_compaction.h"

#include "proto/wire.h"

struct tier_compaction tier_compaction_decode(struct slice *index)
{
    struct tier_compaction c = {0};
    struct wire_reader r;
    if (index->size == 0 || index->data[0] != TIER_COMPACTION_FORMAT)
        return c;
    wire_reader_init(&r, slice_of(index->data + 1, index->size - 1), NULL);
    c.cleaned_offset = wire_get_i64(&r);
    c.cleaned_ms = wire_get_i64(&r);
    c.replaced_version = wire_get_i64(&r);
    c.first_end_offset = wire_get_i64(&r);
    c.first_epoch = wire_get_i32(&r);
    c.generation = wire_get_i64(&r);
    *index = slice_of(r.at, wire_remaining(&r));
    return c;
}

void tier_compaction_encode(const struct tier_compaction *c, struct buffer *out)
{
    struct wire_writer w;
    if (c->cleaned_offset == 0 && c->replaced_version == 0 && c->first_end_offset == 0 &&
        c->generation == 0)
        return;
    wire_writer_init(&w, out);
    wire_put_i8(&w, TIER_COMPACTION_FORMAT);
    wire_put_i64(&w, c->cleaned_offset);
    wire_put_i64(&w, c->cleaned_ms);
    wire_put_i64(&w, c->replaced_version);
    wire_put_i64(&w, c->first_end_offset);
    wire_put_i32(&w, c->first_epoch);
    wire_put_i64(&w, c->generation);
    wire_writer_deinit(&w);
}
