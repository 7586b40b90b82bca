/* Builds one batch of dead letters. With copies it reads the records, and waits for the disk. */
#pragma once

#include "proto/base/vec.h"
#include "replication/queues/letter.h"
#include "replication/replicas/replicas.h"

struct letters_batch {
    struct letter_terms terms;
    int64_t producer_id;
    int32_t sequence;
    /* Sorted. Afterwards only those whose letters are in the batch. */
    VEC(struct share_range) ranges;

    struct buffer bytes;
    int32_t count;
    bool too_large; /* the batch has one letter, which does not fit */
};

/* It takes at least the first record of the ranges, unless that cannot be read from `source`. */
enum error_code letters_batch_build(struct letters_batch *b, struct replica *source);

/* Sorts the offsets. Returns ERR_OFFSET_OUT_OF_RANGE if one of them has no record any more. */
enum error_code letters_seek(struct replica *source, int64_t *offsets, int32_t count);
