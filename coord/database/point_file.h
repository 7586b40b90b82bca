/*
 * A snapshot of the metadata (quorum_backup()) as a restore point: what it says about each
 * partition, and the changes that a restore makes to it. A backup has one more table, `point_logs`.
 *
 * The functions return 0, or -EIO with the cause in `reason`.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buffer.h"
#include "proto/base/vec.h"

constexpr int POINT_REASON_SIZE = 200;

/* A row of `point_logs`: what a backup has of a partition. */
struct point_saved {
    int64_t start_offset, end_offset;
    int64_t end_before;   /* records below it are older than the snapshot */
    struct buffer pieces; /* broker/features/backup/manifest.h */
};

struct point_log {
    char *topic, *replicas; /* owned; "1,2,3" */
    struct uuid topic_id;
    int32_t partition, leader_epoch;
    int32_t replication_factor; /* as it was read; without the replicas that a move removes */
    bool tiered, compacted;
    bool is_unfinished;               /* `millrace topic restore` has not filled it */
    int64_t start_offset, end_offset; /* of its head; 0 without one */
    struct buffer head;               /* the head's index; only if it was asked for */
    int64_t lowest_commit;            /* of all groups; INT64_MAX: there is none */
    struct point_saved saved;
    /* Set by the restore: */
    int64_t log_end_offset;
    int32_t node_id;    /* which gets the records */
    bool drops_head;    /* all records are on that node, and are uploaded again */
    bool keeps_records; /* its topic gets retention.ms=-1 */
};

/* A deleted topic. */
struct point_gone {
    struct uuid topic_id;
    char *name; /* owned; NULL: it was purged */
};

struct point_file {
    int64_t applied_index, generation;
    int64_t restored_from_ms, restored_plan; /* restore_marks.h; only the first is read */
    char cluster_id[64];
    char store_id[32]; /* "": the cluster has no store. A restore may empty it */
    VEC(int32_t) brokers;
    VEC(struct point_log) logs; /* by topic and partition */
    VEC(struct point_gone) gone;
    char reason[POINT_REASON_SIZE];
};

/* Call point_file_deinit() afterwards, also after an error. */
[[nodiscard]] int point_file_read(const char *path, bool with_heads, struct point_file *out);
void point_file_deinit(struct point_file *file);

/* Whether it has keys of users, tokens, or such a setting of brokers; also if it cannot be read. */
bool point_file_has_secrets(const char *path, bool (*is_secret)(struct slice name));
/* Adds the table `point_logs`. */
[[nodiscard]] int point_file_save(const char *path, struct point_file *file);

/* What belongs to one topic. */
enum point_row_kind { POINT_SETTING, POINT_COMMIT, POINT_QUEUE };
struct point_row {
    enum point_row_kind kind;
    struct slice name, text; /* a setting and its value; a group, and the metadata of its commit */
    int32_t partition;
    int64_t offset;
};
struct point_rows {
    VEC(struct point_row) list; /* by kind, name and partition */
    char reason[POINT_REASON_SIZE];
};
[[nodiscard]] int point_file_topic(const char *path, const char *topic, struct arena *arena,
                                   struct point_rows *out);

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
[[nodiscard]] int point_file_listeners(const char *path, int brokers_max,
                                       struct point_listeners *out);

/* Makes the snapshot fit the restored logs, and stores the generation and the origin in `file`.
 * The node of a log leads. If it was no replica, a move back to the replicas begins. No group's
 * offset stays beyond the end of a log. All transactional producers are fenced. */
[[nodiscard]] int point_file_settle(const char *path, struct point_file *file, int32_t node_id);
/* The restored cluster will not write to its store. */
[[nodiscard]] int point_file_set_read_only(const char *path, char reason[POINT_REASON_SIZE]);
