/*
 * Reads a log's folder without changing it, and finds where its whole beginning ends.
 *
 * A batch's checksum covers neither its offset nor its leader epoch. Offsets are checked against
 * both neighbours (segment_check_offsets()). Epochs are checked against their file. If only one
 * batch contradicts the file, that batch is not believed. If several do and agree with each other,
 * the file is damaged.
 */
#pragma once

#include "replication/log/log.h"

/* A place between two batches. */
struct log_place {
    int64_t segment; /* its base offset; -1: the log has no segment */
    int64_t position;
    int64_t end_offset; /* of what comes before */
    int32_t last_epoch; /* of the batch before; -1: none */
};

struct survey {
    const struct fs *fs;
    const char *dir;
    const struct log_config *config;
    int64_t from;   /* segments below this base offset are left out */
    bool checksums; /* otherwise only where a batch contradicts the epochs */
};

enum survey_epochs {
    SURVEY_EPOCHS_AGREE,
    SURVEY_EPOCHS_FILE_WRONG,  /* from `epochs_from` on */
    SURVEY_EPOCHS_BATCH_WRONG, /* the one after `end` */
    SURVEY_EPOCHS_ONE_WRONG,   /* that batch or the file; both are possible */
    SURVEY_EPOCHS_UNSURE       /* several batches contradict the file and each other */
};

struct surveyed {
    struct log_place end;
    bool damaged; /* something follows `end` */
    enum survey_epochs epochs;
    int64_t epochs_from; /* INT64_MAX unless the file is wrong */
};

/* 0, -ECANCELED, or the -errno of a folder that cannot be read. */
[[nodiscard]] int survey_run(const struct survey *s, struct surveyed *out);

/* Whether a segment may begin at `next`, above the end of the one before. Apache Kafka's compaction
 * leaves such gaps. Millrace's does not, so in its own folders a segment is missing there. Returns
 * 1, 0 or -errno. */
[[nodiscard]] int survey_gap_is_whole(const struct survey *s, int64_t end_offset, int64_t next);
