/* Reads one partition, batch by batch, as the broker stores them. Old formats are converted. */
#pragma once

#include "cli/mirror/sides.h"
#include "proto/base/map.h"
#include "proto/records.h"

struct cursor {
    struct lead lead;
    int64_t next, end;  /* batches from `end` on are not read */
    bool committed;     /* markers and aborted batches are left out */
    bool skips;         /* it goes on after records that are deleted meanwhile */
    int64_t start;      /* the log start, as last seen */
    int16_t error_code; /* why it has failed */
    /* the current batch */
    bool has;
    struct slice batch;
    struct batch_header h;
    /* private */
    struct arena arena;
    struct slice rest;
    struct buffer converted;
    const struct fetch_aborted_transaction *aborted;
    int32_t aborted_count;
    struct map aborting; /* producer ids */
};

/* Goes to the next batch. `has` is false at the end. Returns an exit status. */
[[nodiscard]] int cursor_step(struct cursor *k);
/* Reads `start` again. It stays as it is if the leader does not answer. */
void cursor_read_start(struct cursor *k);
void cursor_deinit(struct cursor *k);
