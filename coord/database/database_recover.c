/* After a disaster, one node is left. This file changes the state so that this node can go on with
 * it. */
#include "coord/database/database_internal.h"
#include "coord/image/cordon.h"
#include "coord/image/image_resources.h"
#include "coord/image/image_schemas.h"
#include "coord/image/image_tier.h"
#include "coord/image/level.h"
#include "proto/base/buffer.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "proto/restore_marks.h"

/*
 * Other nodes may have seen a newer state than this one. So all epochs and producer ids are raised
 * beyond any that can have been given out. Brokers are unfenced again by their next hello.
 */
#define TABLE(name, sql, put, load, digest, grows, deleted, restored, state) restored
#define ON_RESTORE(sql)                                                      sql ";"
#define FROM_STORE(sql)
static const char TAKE_OVER[] = "BEGIN;"
#include "coord/image/tables.def"
    ;

/* Records and clients may have schema ids that this state does not know, even if it has no schemas.
 * Two restores of one backup must not go on with the same id, either. So each second has its own
 * 1,000 ids. Ids have only 31 bits, so that repeats after 4.5 hours. The period is a prime, which
 * keeps restores at the same time of day apart. A cluster that never had a schema begins again
 * after 100 million, so that its restores do not use the ids up. */
static void schema_ids_skip(struct buffer *sql)
{
    buffer_printf(sql,
                  "REPLACE INTO resource_configs"
                  " SELECT %d, '" SCHEMA_IDS "', '" SCHEMA_IDS_FLOOR "',"
                  " ifnull(max(id), 0) + 1000000 + strftime('%%s', 'now') %% 16381 * 1000"
                  " FROM (SELECT last_id AS id FROM schema_subjects"
                  " UNION ALL SELECT value+0 FROM resource_configs WHERE kind=%d AND"
                  " (value+0 < 100000000 OR (SELECT max(last_id) FROM schema_subjects) > 0));",
                  RESOURCE_SCHEMAS, RESOURCE_SCHEMAS);
}

/* Two restores of one backup must not give out the same producer ids: a producer that has outlived
 * the first cluster would have its records dropped as duplicates. Chance needs no clock, and a
 * range of ids (PRODUCER_RANGE_BITS) lasts for hundreds of restores. */
static void producer_ids_skip(struct buffer *sql)
{
    uint32_t chance;
    rng_system_bytes(&chance, sizeof(chance));
    buffer_printf(sql, "UPDATE cluster SET value=value+%lld WHERE key='next_producer_id';",
                  (long long)chance / 1000 * 1000);
}

/* The records may have passed their retention since the backup. It begins anew for them. */
static void retention_begin_anew(struct buffer *sql)
{
    long long now_ms = clock_wall_ms();
    buffer_printf(sql,
                  "DELETE FROM configs WHERE name='" RETENTION_FROM_MS "' AND value+0 < %lld;"
                  "REPLACE INTO resource_configs"
                  " VALUES(%d, '" SLICE_FMT "', '" RETENTION_FROM_MS "', '%lld');",
                  now_ms, RESOURCE_TIER, SLICE_ARG(TIER_RESOURCE), now_ms);
}

void database_take_over(struct database *s, int32_t node_id, bool own_log)
{
    struct buffer sql = {0};
    buffer_append(&sql, TAKE_OVER, strlen(TAKE_OVER));
    /* The store may have objects that this state does not know. They must not count as garbage.
     * The clock tells two restores from one backup apart. */
    buffer_printf(&sql,
                  "INSERT INTO resource_configs VALUES(%d, '" SLICE_FMT "', '" TIER_GENERATION "',"
                  " strftime('%%s', 'now')) ON CONFLICT DO UPDATE"
                  " SET value=max(value+1, excluded.value+0);",
                  RESOURCE_TIER, SLICE_ARG(TIER_RESOURCE));
    schema_ids_skip(&sql);
    producer_ids_skip(&sql);
    /* A broker that is gone must not keep the cluster below the floor. */
    buffer_printf(&sql, "UPDATE brokers SET level=max(level, %d);", LEVEL_FLOOR);
    if (!own_log)
        retention_begin_anew(&sql);
    if (own_log)
        /* If this node is in sync or eligible, it has everything that was committed. So it need not
         * wait for replicas that are gone. Replicas that still exist follow it. */
        buffer_printf(&sql,
                      "UPDATE partitions SET isr='%d', elr=''"
                      " WHERE ','||isr||','||elr||',' LIKE '%%,%d,%%';",
                      node_id, node_id);
    else
        /* A new log begins with index 1, and broker epochs come from its indexes. The nodes may be
         * others, too, and have the ids of drained ones. */
        buffer_printf(&sql,
                      "UPDATE brokers SET epoch=0;"
                      "UPDATE cluster SET value=0"
                      " WHERE key IN ('image_index', 'applied_index');"
                      "DELETE FROM resource_configs WHERE kind=%d AND name='" SLICE_FMT "';",
                      RESOURCE_BROKER, SLICE_ARG(BROKER_DRAIN));
    buffer_append(&sql, "COMMIT", sizeof("COMMIT"));
    bool told = false;
    while (sqlite3_exec(s->db, (const char *)sql.data, nullptr, nullptr, nullptr) != SQLITE_OK) {
        if (!database_lacks_room(s))
            database_fail(s->db, "take over");
        database_roll_back(s);
        database_await_room(s, &told);
    }
    database_has_room(s, told);
    buffer_deinit(&sql);
}
