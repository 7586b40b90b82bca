/*
 * The partitions that a member has given up, each with the group's offset at that moment. Pure.
 *
 * A transaction may name a partition that its member no longer has, for two reasons:
 *
 *   - The program keeps one map of offsets and never removes an entry. It repeats an old offset,
 *     which claims no work. The transaction is sound, but that offset must not replace the new
 *     owner's.
 *   - The program has processed records after it gave the partition up. The new owner processes
 *     them too, so the transaction must abort.
 *
 * The offset from which the new owner began tells the two apart. It is not stored. A coordinator
 * that has not seen the member give the partition up uses the group's current offset.
 */
#pragma once

#include "proto/base/map.h"

/* A zeroed struct is valid and empty. */
struct given_up {
    struct map partitions;
    bool lacks_offsets; /* some were added since given_up_fill() */
};

void given_up_deinit(struct given_up *g);
size_t given_up_bytes(const struct given_up *g);

/* Notes that the member has just given the partition up. given_up_fill() must follow. */
void given_up_add(struct given_up *g, struct slice topic, int32_t partition);

/* Finds the group's offset of a partition: -1 if it has none. Returns false if it is not known. */
typedef bool given_up_reader(void *arg, struct slice topic, int32_t partition, int64_t *offset);
/* Gives the partitions that were just added their offsets. */
void given_up_fill(struct given_up *g, given_up_reader *read_offset, void *arg);

/* Returns false if the group's offset of that moment is not known. */
bool given_up_find(const struct given_up *g, struct slice topic, int32_t partition,
                   int64_t *offset);
