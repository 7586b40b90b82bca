/*
 * An object is Kafka's batches, then this footer. The object's entry has the footer's size and
 * checksum, and the footer has those of the batches.
 *
 *   format int8, chunks count int32
 *   { end offset int64, end position int64, largest timestamp int64, CRC-32C uint32 }*
 *   { producer id int64, first offset int64, the marker's offset int64 }*
 *
 * A chunk is whole batches, and what one GET reads. The last list has all aborted transactions that
 * overlap the object. They were decided before the upload, so no reader looks further.
 */
#pragma once

#include "proto/records.h"
#include "replication/log/segments/txn_index.h"
#include "replication/tier/index.h"

struct tier_chunk {
    int64_t base_offset, end_offset;
    int64_t position, end_position;
    int64_t max_timestamp;
    uint32_t crc;
};

/* Set chunk_bytes and base_offset; the rest is zero at first. */
struct footer_builder {
    int64_t chunk_bytes, base_offset;
    VEC(struct tier_chunk) chunks;
    VEC(struct aborted_txn) aborted;
};

void footer_builder_add(struct footer_builder *b, struct slice batch, const struct batch_header *h);
/* The end and the size of what was added. */
int64_t footer_builder_end(const struct footer_builder *b);
int64_t footer_builder_bytes(const struct footer_builder *b);
/* Returns the object's entry, without generation, version and epoch. */
struct tier_entry footer_builder_finish(const struct footer_builder *b, int64_t wall_ms,
                                        struct buffer *footer);
void footer_builder_deinit(struct footer_builder *b);

/* Whether the footer's lists fit its size and its entry. The calls below need that. */
bool footer_is_valid(const struct tier_entry *entry, struct slice footer);
int footer_chunks_count(struct slice footer);
struct tier_chunk footer_chunk_at(const struct tier_entry *entry, struct slice footer, int i);
int footer_aborted_count(struct slice footer);
struct aborted_txn footer_aborted_at(struct slice footer, int i);
/* Calls `each` for the aborted transactions that may have records in [offset, end_offset). */
void footer_each_aborted(struct slice footer, int64_t offset, int64_t end_offset,
                         void (*each)(void *arg, int64_t producer_id, int64_t first_offset),
                         void *arg);
