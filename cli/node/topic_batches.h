/*
 * The batches of one partition, as a running cluster can take them at their old offsets. Pure.
 *
 * That cluster has producers of its own. So committed records lose theirs, and empty batches stand
 * in for markers, for records that are not committed, and for gaps. A transaction's outcome follows
 * its records, so the batches are shown twice.
 */
#pragma once

#include "coord/database/backup_file.h"
#include "proto/records.h"

/* All zero at first. */
struct topic_batches {
    VEC(struct txn_outcome {
        int64_t marker_offset; /* INT64_MAX: there is none */
        bool commits;
    })
    outcomes;        /* in the order in which the transactions begin */
    struct map open; /* producer id -> its place in `outcomes`, from 1 */
    size_t begun;
    int64_t next_offset, end_offset;
    struct buffer out; /* the caller sends and clears it */
};

void topic_batches_learn(struct topic_batches *t, struct slice batch, const struct batch_header *h);
/* Ends the first pass. Nothing from end_offset on counts. */
void topic_batches_rewind(struct topic_batches *t, int64_t end_offset);
void topic_batches_add(struct topic_batches *t, const struct backup_file *metadata,
                       struct slice batch, const struct batch_header *h);
/* Adds empty batches up to this offset. */
void topic_batches_fill(struct topic_batches *t, int64_t offset);
void topic_batches_deinit(struct topic_batches *t);
