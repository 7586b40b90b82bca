/* What the files of this folder share. */
#pragma once

#include <sqlite3.h>

#include "coord/database/database.h"
#include "coord/database/page_checks.h"
#include "proto/base/map.h"

enum database_statement {
    DATABASE_BEGIN,
    DATABASE_COMMIT,
    DATABASE_PUT_CLUSTER,
    DATABASE_PUT_BROKER,
    DATABASE_DELETE_BROKER,
    DATABASE_PUT_ENDPOINT,
    DATABASE_DELETE_ENDPOINTS,
    DATABASE_PUT_TOPIC,
    DATABASE_DELETE_TOPIC,
    DATABASE_PUT_PARTITION,
    DATABASE_DELETE_PARTITIONS,
    DATABASE_PUT_TIER,
    DATABASE_DELETE_TIERS,
    DATABASE_PUT_REMOVAL,
    DATABASE_TRIM_REMOVALS,
    DATABASE_PUT_CONFIG,
    DATABASE_DELETE_CONFIGS,
    DATABASE_PUT_RESOURCE,
    DATABASE_DELETE_RESOURCE,
    DATABASE_PUT_USER,
    DATABASE_DELETE_USER,
    DATABASE_PUT_ACL,
    DATABASE_DELETE_ACL,
    DATABASE_PUT_TOKEN,
    DATABASE_DELETE_TOKEN,
    DATABASE_PUT_SHARE,
    DATABASE_DELETE_SHARE,
    DATABASE_PUT_GROUP,
    DATABASE_DELETE_GROUP,
    DATABASE_PUT_GROUP_PART,
    DATABASE_DELETE_GROUP_PART,
    DATABASE_DELETE_GROUP_PARTS,
    DATABASE_PUT_OFFSET,
    DATABASE_DELETE_OFFSET,
    DATABASE_DELETE_OFFSETS,
    DATABASE_DELETE_TOPIC_OFFSETS,
    DATABASE_OUTDATE_PENDING_OFFSET,
    DATABASE_DELETE_PENDING_OFFSET,
    DATABASE_DELETE_PENDING_OFFSETS,
    DATABASE_DELETE_TOPIC_PENDING_OFFSETS,
    DATABASE_PUT_TXN,
    DATABASE_DELETE_TXN,
    DATABASE_PUT_TXN_OFFSET,
    DATABASE_OUTDATE_OLDER_OFFSETS,
    DATABASE_COMMIT_TXN_OFFSETS,
    DATABASE_DELETE_TXN_OFFSETS,
    DATABASE_GROUPS_OF_PRODUCER,
    DATABASE_PUT_MIRRORED,
    DATABASE_GET_MIRRORED,
    DATABASE_DELETE_MIRRORED,
    DATABASE_PUT_MIRRORED_PARTITION,
    DATABASE_DELETE_MIRRORED_PARTITIONS,
    DATABASE_PUT_MIRROR_POINT,
    DATABASE_DELETE_MIRROR_POINT,
    DATABASE_LOWER_OFFSETS,
    DATABASE_PUT_SLOT,
    DATABASE_PUT_STREAM,
    DATABASE_DELETE_STREAM,
    DATABASE_STATEMENTS
};

#define DATABASE_READERS_KEPT 8
/* The largest snapshot in one piece, as older software needs it. */
#define DATABASE_WHOLE_MAX (1LL << 30)

struct database_reader {
    sqlite3 *db;
    sqlite3_stmt *offset, *offsets, *each_offset, *pending;
    sqlite3_stmt *group, *parts, *groups, *each_group, *txn, *txns, *removals;
};

struct database {
    struct page_checks *checks;                    /* constant after open */
    char *path;                                    /* constant after open */
    sqlite3 *db;                                   /* QUORUM only */
    sqlite3_stmt *statements[DATABASE_STATEMENTS]; /* QUORUM only */
    int64_t changed_index;                         /* QUORUM only */
    void (*disk_full)(void *arg);                  /* constant; NULL: none */
    void *disk_full_arg;
    _Atomic bool given_up;
    int64_t whole_max; /* constant: the largest database whose snapshot is one block */
    _Atomic int64_t bytes_max;
    _Atomic int64_t bytes;   /* only QUORUM writes it */
    int unmeasured_entries;  /* QUORUM only */
    size_t unmeasured_bytes; /* QUORUM only */
    int told;                /* how full it was when that was last logged; QUORUM only */
    struct mutex lock;
    struct database_reader *readers[DATABASE_READERS_KEPT]; /* idle ones; protected by lock */
    int readers_count;                                      /* protected by lock */
};

/* Copies the rows into tables that have the columns of this version (database_adopt.c). Takes the
 * snapshot. */
sqlite3 *database_adopt(sqlite3 *snapshot);

/* database_tier.c. The first writes one head, or deletes all of a topic that is gone. */
void database_put_tier(struct database *s, const struct image *img, const struct change *c);
void database_load_tiers(struct database *s, struct metadata *m);

/* Copies all pages of a database that holds a read transaction. The bytes can be opened as a
 * database in memory; the caller frees them. Returns SQLITE_OK, or the reason why a page could not
 * be read. Any thread. */
int database_copy(sqlite3 *from, unsigned char **bytes, int64_t *size) MUST_CHECK;

/* database_mirrors.c. `t` is NULL for a topic that was deleted. */
void database_put_mirrored(struct database *s, struct uuid id, const struct image_topic *t);
void database_put_mirrored_partition(struct database *s, const struct image_topic *t,
                                     int32_t index);
void database_put_mirror_point(struct database *s, const struct change *c);
/* Returns the first change that is no CHANGE_OFFSETS_LOWERED. */
const struct change *database_lower_offsets(struct database *s, const struct change *c,
                                            const struct change *end);
void database_load_mirrored(struct database *s, struct image_topic *t, struct arena *arena);

/* True when the writer's last error means that the disk is full. */
bool database_lacks_room(struct database *s);
/* Calls disk_full() and waits a moment. Stops the process after database_give_up(). */
void database_await_room(struct database *s, bool *told);
/* Call it after the last database_await_room(). told: there was such a call. */
void database_has_room(const struct database *s, bool told);

/* Stops the process, because the database must not lack anything. */
void database_fail(sqlite3 *db, const char *what) __attribute__((noreturn));
/* Prepare and run our own statements on our own data. An error stops the process. */
sqlite3_stmt *database_prepare(sqlite3 *db, const char *sql);
bool database_step(sqlite3 *db, sqlite3_stmt *statement);
void database_bind_text(sqlite3_stmt *statement, int at, struct slice text);
void database_bind_blob(sqlite3_stmt *statement, int at, struct slice blob);
/* A null slice when the column is NULL. Valid until the next step. */
struct slice database_column(sqlite3_stmt *statement, int at);
struct uuid database_column_uuid(sqlite3_stmt *st, int at);
/* A read-only connection, or NULL after logging an error. */
sqlite3 *database_connect(struct database *s);
void database_readers_free(struct database *s);
