/* What one partition of __consumer_offsets holds: for each key, a checksum of its newest value.
 * Pure. A zeroed struct is empty. */
#pragma once

#include "broker/features/offsets_topic/rows.h"
#include "proto/base/map.h"

struct written {
    struct map groups; /* a group's id -> struct map: key -> checksum */
};

void written_deinit(struct written *w);
/* Takes the log's next record. A null value deletes its key. */
void written_see(struct written *w, struct slice key, struct slice value);

typedef void written_emit(void *arg, struct slice key, struct slice value);
/* Emits the records after which the partition has exactly these rows of the group. It counts them
 * as written. */
void written_update(struct written *w, struct slice group, const struct rows *rows,
                    written_emit *emit, void *arg);
