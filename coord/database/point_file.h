/*
 * A snapshot of the metadata (quorum_backup()) as a restore point of tiered storage: what it says
 * about each partition, and the changes that a restore from the store makes to it.
 *
 * The functions return 0, or -EIO with the cause in `reason`.
 */
#pragma once

#include "proto/base/buffer.h"
#include "proto/base/vec.h"

#define POINT_REASON_SIZE 200

struct point_log {
    char *topic; /* owned */
    struct uuid topic_id;
    int32_t partition, leader_epoch;
    bool tiered;
    int64_t start_offset, end_offset; /* of its head; 0 without one */
    struct buffer head;               /* the head's index; only if it was asked for */
    int64_t log_end_offset;           /* set by the restore */
};

struct point_file {
    int64_t applied_index, generation;
    char cluster_id[64];
    VEC(int32_t) brokers;
    VEC(struct point_log) logs; /* by topic and partition */
    char reason[POINT_REASON_SIZE];
};

/* Call point_file_deinit() afterwards, also after an error. */
int point_file_read(const char *path, bool with_heads, struct point_file *out) MUST_CHECK;
void point_file_deinit(struct point_file *file);

struct point_listener {
    char host[256];
    int32_t port;
    int16_t security_protocol;
};

struct point_listeners {
    VEC(struct point_listener) list;
    char reason[POINT_REASON_SIZE];
};

/* Appends the advertised listeners of some brokers. Those that were alive are preferred. */
int point_file_listeners(const char *path, int brokers_max, struct point_listeners *out) MUST_CHECK;

/* Makes the snapshot fit a restore on one node, and stores file->generation. The node leads all
 * partitions. One that was not its own begins a move back to its replicas. No group's offset stays
 * beyond the end of a log. All transactional producers are fenced. */
int point_file_settle(const char *path, struct point_file *file, int32_t node_id) MUST_CHECK;
/* The restored cluster will not write to its store. */
int point_file_set_read_only(const char *path, char reason[POINT_REASON_SIZE]) MUST_CHECK;
