/* Opens the database and writes the changes of log entries to it. */
#include "coord/database/database_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "coord/image/image_resources.h"
#include "coord/image/image_shares.h"
#include "coord/metadata/txn.h"
#include "proto/base/logging.h"

#define ROOM_WAIT_MS   100 /* between two checks of a full disk */
#define ROOM_BYTES_MIN (64 << 10)

static const char *const statements[DATABASE_STATEMENTS] = {
    [DATABASE_BEGIN] = "BEGIN IMMEDIATE",
    [DATABASE_COMMIT] = "COMMIT",
    [DATABASE_PUT_CLUSTER] = "INSERT OR REPLACE INTO cluster VALUES(?,?)",
    [DATABASE_PUT_BROKER] = "INSERT OR REPLACE INTO brokers VALUES(?,?,?,?,?,?,?,?,?,?,?,?)",
    [DATABASE_DELETE_BROKER] = "DELETE FROM brokers WHERE node_id=?",
    [DATABASE_PUT_ENDPOINT] = "INSERT INTO endpoints VALUES(?,?,?,?,?,?)",
    [DATABASE_DELETE_ENDPOINTS] = "DELETE FROM endpoints WHERE node_id=?",
    [DATABASE_PUT_TOPIC] = "INSERT OR REPLACE INTO topics VALUES(?,?)",
    [DATABASE_DELETE_TOPIC] = "DELETE FROM topics WHERE topic_id=?",
    [DATABASE_PUT_PARTITION] =
        "INSERT OR REPLACE INTO partitions VALUES(?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)",
    [DATABASE_DELETE_PARTITIONS] = "DELETE FROM partitions WHERE topic_id=?",
    [DATABASE_PUT_TIER] = "INSERT OR REPLACE INTO tiers VALUES(?,?,?,?,?,?,?,?,?,?)",
    [DATABASE_DELETE_TIERS] = "DELETE FROM tiers WHERE topic_id=?",
    [DATABASE_PUT_REMOVAL] = "INSERT INTO removals VALUES(NULL,?,?,?)",
    [DATABASE_TRIM_REMOVALS] =
        "DELETE FROM removals WHERE number <= (SELECT max(number) FROM removals) - ?",
    [DATABASE_PUT_CONFIG] = "INSERT OR REPLACE INTO configs VALUES(?,?,?)",
    [DATABASE_DELETE_CONFIGS] = "DELETE FROM configs WHERE topic_id=?",
    [DATABASE_PUT_RESOURCE] = "INSERT INTO resource_configs VALUES(?,?,?,?)",
    [DATABASE_DELETE_RESOURCE] = "DELETE FROM resource_configs WHERE kind=? AND resource=?",
    [DATABASE_PUT_USER] = "INSERT OR REPLACE INTO users VALUES(?,?,?,?,?,?)",
    [DATABASE_DELETE_USER] = "DELETE FROM users WHERE name=? AND mechanism=?",
    [DATABASE_PUT_ACL] = "INSERT OR REPLACE INTO acls VALUES(?,?,?,?,?,?,?)",
    [DATABASE_DELETE_ACL] = "DELETE FROM acls WHERE resource=? AND pattern=? AND name=?"
                            " AND principal=? AND host=? AND operation=? AND permission=?",
    [DATABASE_PUT_TOKEN] = "INSERT OR REPLACE INTO delegation_tokens VALUES(?,?,?,?,?,?,?,?)",
    [DATABASE_DELETE_TOKEN] = "DELETE FROM delegation_tokens WHERE token_id=?",
    [DATABASE_PUT_SHARE] = "INSERT OR REPLACE INTO share_partitions VALUES(?,?,?,?,?,?)",
    [DATABASE_DELETE_SHARE] =
        "DELETE FROM share_partitions WHERE group_id=? AND topic_id=? AND partition=?",
    [DATABASE_PUT_GROUP] = "INSERT OR REPLACE INTO \"groups\" VALUES(?,?)",
    [DATABASE_DELETE_GROUP] = "DELETE FROM \"groups\" WHERE group_id=?",
    [DATABASE_PUT_GROUP_PART] = "INSERT OR REPLACE INTO group_parts VALUES(?,?,?)",
    [DATABASE_DELETE_GROUP_PART] = "DELETE FROM group_parts WHERE group_id=? AND key=?",
    [DATABASE_DELETE_GROUP_PARTS] = "DELETE FROM group_parts WHERE group_id=?",
    [DATABASE_PUT_OFFSET] = "INSERT OR REPLACE INTO group_offsets VALUES(?,?,?,?,?,?,?,?)",
    [DATABASE_DELETE_OFFSET] =
        "DELETE FROM group_offsets WHERE group_id=? AND topic=? AND partition=?",
    [DATABASE_DELETE_OFFSETS] = "DELETE FROM group_offsets WHERE group_id=?",
    [DATABASE_DELETE_TOPIC_OFFSETS] =
        "DELETE FROM group_offsets WHERE topic IN (SELECT value FROM json_each(?))",
    [DATABASE_OUTDATE_PENDING_OFFSET] =
        "UPDATE txn_offsets SET commit_time_ms=-1 WHERE group_id=? AND topic=? AND partition=?",
    [DATABASE_DELETE_PENDING_OFFSET] =
        "DELETE FROM txn_offsets WHERE group_id=? AND topic=? AND partition=?",
    [DATABASE_DELETE_PENDING_OFFSETS] = "DELETE FROM txn_offsets WHERE group_id=?",
    [DATABASE_DELETE_TOPIC_PENDING_OFFSETS] =
        "DELETE FROM txn_offsets WHERE topic IN (SELECT value FROM json_each(?))",
    [DATABASE_PUT_TXN] = "INSERT OR REPLACE INTO transactions VALUES(?,?,?,?,?,?,?)",
    [DATABASE_DELETE_TXN] = "DELETE FROM transactions WHERE transactional_id=?",
    /* The next statement compares times. With ?10 they follow the order of the log. */
    [DATABASE_PUT_TXN_OFFSET] =
        "INSERT OR REPLACE INTO txn_offsets VALUES(?1,?2,?3,?4,?5,?6,?7,"
        " max(?8, ifnull((SELECT max(commit_time_ms)+1 FROM txn_offsets WHERE ?10 AND group_id=?2"
        " AND topic=?3 AND partition=?4 AND producer_id<>?1), ?8)), ?9)",
    [DATABASE_OUTDATE_OLDER_OFFSETS] =
        "UPDATE txn_offsets SET commit_time_ms=-1 WHERE (producer_id, group_id, topic, partition) "
        "IN"
        " (SELECT other.producer_id, group_id, topic, partition FROM txn_offsets AS own"
        " JOIN txn_offsets AS other USING (group_id, topic, partition) WHERE own.producer_id=?"
        " AND other.producer_id<>own.producer_id AND other.commit_time_ms<=own.commit_time_ms)",
    [DATABASE_COMMIT_TXN_OFFSETS] =
        "INSERT OR REPLACE INTO group_offsets SELECT group_id, topic, partition, committed_offset,"
        " leader_epoch, metadata, commit_time_ms, expire_time_ms FROM txn_offsets"
        " WHERE producer_id=? AND commit_time_ms>=0 ORDER BY group_id, topic, partition",
    [DATABASE_DELETE_TXN_OFFSETS] = "DELETE FROM txn_offsets WHERE producer_id=?",
    [DATABASE_GROUPS_OF_PRODUCER] = "SELECT DISTINCT group_id FROM txn_offsets WHERE producer_id=?",
    [DATABASE_PUT_MIRRORED] = "INSERT INTO mirrored_topics VALUES(?,?,?,?,?,?,?,?)",
    [DATABASE_GET_MIRRORED] = "SELECT mirror, source_id, state, reason, changed_ms, attempt,"
                              " limit_ms FROM mirrored_topics WHERE topic_id=?",
    [DATABASE_DELETE_MIRRORED] = "DELETE FROM mirrored_topics WHERE topic_id=?",
    [DATABASE_PUT_MIRRORED_PARTITION] =
        "INSERT OR REPLACE INTO mirrored_partitions VALUES(?,?,?,?,?,?,?,?,?,?)",
    [DATABASE_DELETE_MIRRORED_PARTITIONS] = "DELETE FROM mirrored_partitions WHERE topic_id=?",
    [DATABASE_PUT_MIRROR_POINT] = "INSERT OR REPLACE INTO mirror_points VALUES(?,?)",
    [DATABASE_DELETE_MIRROR_POINT] = "DELETE FROM mirror_points WHERE mirror=?",
    /* LIMIT makes SQLite read the JSON once. */
    [DATABASE_LOWER_OFFSETS] =
        "WITH ends AS (SELECT json_extract(value,'$[0]') AS t,"
        " json_extract(value,'$[1]') AS p, json_extract(value,'$[2]') AS o FROM json_each(?)"
        " LIMIT -1) UPDATE group_offsets SET committed_offset=o, leader_epoch=-1 FROM ends"
        " WHERE topic=t AND partition=p AND committed_offset>o",
    [DATABASE_PUT_SLOT] = "INSERT OR REPLACE INTO slots VALUES(?,?,?)",
    [DATABASE_PUT_STREAM] = "INSERT OR REPLACE INTO streams VALUES(?,?,?,?)",
    [DATABASE_DELETE_STREAM] = "DELETE FROM streams WHERE node_id=? AND incarnation=?",
};

void database_fail(sqlite3 *db, const char *what)
{
    LOG_ERROR("cannot keep the metadata database, stopping", "during=\"%s\" error=\"%s\" code=%d",
              what, sqlite3_errmsg(db), sqlite3_extended_errcode(db));
    abort();
}

sqlite3_stmt *database_prepare(sqlite3 *db, const char *sql)
{
    sqlite3_stmt *statement;
    if (sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, &statement, NULL) != SQLITE_OK)
        database_fail(db, sql);
    return statement;
}

bool database_step(sqlite3 *db, sqlite3_stmt *statement)
{
    int rc = sqlite3_step(statement);
    if (rc == SQLITE_ROW)
        return true;
    if (rc != SQLITE_DONE)
        database_fail(db, sqlite3_sql(statement));
    sqlite3_reset(statement);
    return false;
}

void database_bind_text(sqlite3_stmt *statement, int at, struct slice text)
{
    if (slice_is_null(text))
        sqlite3_bind_null(statement, at);
    else
        sqlite3_bind_text(statement, at, (const char *)text.data, (int)text.size, SQLITE_STATIC);
}

void database_bind_blob(sqlite3_stmt *statement, int at, struct slice blob)
{
    if (slice_is_null(blob))
        sqlite3_bind_null(statement, at);
    else
        sqlite3_bind_blob(statement, at, blob.data, (int)blob.size, SQLITE_STATIC);
}

struct slice database_column(sqlite3_stmt *statement, int at)
{
    if (sqlite3_column_type(statement, at) == SQLITE_NULL)
        return SLICE_NULL;
    const void *data = sqlite3_column_blob(statement, at);
    size_t size = (size_t)sqlite3_column_bytes(statement, at);
    return slice_of(data ? data : "", size);
}

static void remove_files(const char *path)
{
    static const char *const suffixes[] = {"", "-wal", "-shm", "-journal"};
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
        char name[4096];
        snprintf(name, sizeof(name), "%s%s", path, suffixes[i]);
        unlink(name);
    }
}

/* Makes the empty file, because SQLite would let other users of the machine open it. The files that
 * SQLite makes beside it get the same mode. */
static int create_private(const char *path)
{
    int fd = open(path, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0)
        LOG_ERROR("cannot make the metadata database", "path=%s error=\"%s\"", path,
                  strerror(errno));
    return fd < 0 || close(fd) != 0 ? -EIO : 0;
}

int database_open(const char *path, void (*disk_full)(void *arg), void *arg, struct database **out)
{
    static const char settings[] = "PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF;"
                                   "PRAGMA wal_autocheckpoint=4000; PRAGMA temp_store=MEMORY;"
                                   /* Write to the disk only in a commit, so that only a commit can
                                    * find it full. */
                                   "PRAGMA cache_spill=OFF;";
    *out = NULL;
    remove_files(path);
    if (create_private(path) != 0)
        return -EIO;
    struct database *s = mem_zalloc(sizeof(*s));
    s->path = mem_strdup(path);
    s->checks = page_checks_new();
    s->disk_full = disk_full;
    s->disk_full_arg = arg;
    s->whole_max = DATABASE_WHOLE_MAX;
    mutex_init(&s->lock);
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_FULLMUTEX;
    if (sqlite3_open_v2(path, &s->db, flags, page_checks_vfs(s->checks)) != SQLITE_OK ||
        sqlite3_exec(s->db, settings, NULL, NULL, NULL) != SQLITE_OK ||
        sqlite3_exec(s->db, database_schema, NULL, NULL, NULL) != SQLITE_OK) {
        LOG_ERROR("cannot make the metadata database", "path=%s error=\"%s\"", path,
                  sqlite3_errmsg(s->db));
        database_close(s);
        return -EIO;
    }
    sqlite3_busy_timeout(s->db, 5000);
    for (int i = 0; i < DATABASE_STATEMENTS; i++)
        s->statements[i] = database_prepare(s->db, statements[i]);
    *out = s;
    return 0;
}

void database_close(struct database *s)
{
    if (s == NULL)
        return;
    for (int i = 0; i < DATABASE_STATEMENTS; i++)
        sqlite3_finalize(s->statements[i]);
    database_readers_free(s);
    if (sqlite3_close(s->db) == SQLITE_OK) /* or the connection still uses the checks */
        page_checks_free(s->checks);
    mutex_deinit(&s->lock);
    free(s->path);
    free(s);
}

static void run(struct database *s, enum database_statement which)
{
    CHECK(!database_step(s->db, s->statements[which]));
}

static void put_cluster(struct database *s, const char *key, struct slice text, int64_t number)
{
    sqlite3_stmt *st = s->statements[DATABASE_PUT_CLUSTER];
    sqlite3_bind_text(st, 1, key, -1, SQLITE_STATIC);
    if (slice_is_null(text))
        sqlite3_bind_int64(st, 2, number);
    else
        database_bind_text(st, 2, text);
    run(s, DATABASE_PUT_CLUSTER);
}

static void put_broker(struct database *s, const struct image *img, int32_t node_id)
{
    sqlite3_bind_int(s->statements[DATABASE_DELETE_ENDPOINTS], 1, node_id);
    run(s, DATABASE_DELETE_ENDPOINTS);
    const struct image_broker *b = image_find_broker(img, node_id);
    if (b == NULL) {
        sqlite3_bind_int(s->statements[DATABASE_DELETE_BROKER], 1, node_id);
        run(s, DATABASE_DELETE_BROKER);
        return;
    }
    sqlite3_stmt *st = s->statements[DATABASE_PUT_BROKER];
    sqlite3_bind_int(st, 1, node_id);
    database_bind_blob(st, 2, MAP_KEY(b->incarnation));
    sqlite3_bind_int64(st, 3, b->epoch);
    sqlite3_bind_int(st, 4, b->fenced);
    sqlite3_bind_int(st, 5, b->shutting_down);
    database_bind_text(st, 6, b->rack);
    sqlite3_bind_int(st, 7, b->level);
    sqlite3_bind_int(st, 8, b->starting);
    sqlite3_bind_int(st, 9, b->demotion.kind);
    sqlite3_bind_int(st, 10, b->demotion.count);
    database_bind_text(st, 11, b->demotion.cause);
    database_bind_blob(st, 12, b->demotion.partitions);
    run(s, DATABASE_PUT_BROKER);
    for (int i = 0; i < b->endpoints_count; i++) {
        const struct image_endpoint *e = &b->endpoints[i];
        st = s->statements[DATABASE_PUT_ENDPOINT];
        sqlite3_bind_int(st, 1, node_id);
        sqlite3_bind_int(st, 2, i);
        database_bind_text(st, 3, e->listener);
        database_bind_text(st, 4, e->host);
        sqlite3_bind_int(st, 5, e->port);
        sqlite3_bind_int(st, 6, e->security_protocol);
        run(s, DATABASE_PUT_ENDPOINT);
    }
}

static void put_configs(struct database *s, struct slice owner, const struct image_config *configs,
                        int count)
{
    database_bind_blob(s->statements[DATABASE_DELETE_CONFIGS], 1, owner);
    run(s, DATABASE_DELETE_CONFIGS);
    for (int i = 0; i < count; i++) {
        sqlite3_stmt *st = s->statements[DATABASE_PUT_CONFIG];
        database_bind_blob(st, 1, owner);
        database_bind_text(st, 2, configs[i].name);
        database_bind_text(st, 3, configs[i].value);
        run(s, DATABASE_PUT_CONFIG);
    }
}

/* Takes the text. */
static void bind_built(sqlite3_stmt *st, int at, struct buffer *text)
{
    struct slice bytes = buffer_slice(text);
    sqlite3_bind_text(st, at, (const char *)bytes.data, (int)bytes.size, SQLITE_TRANSIENT);
    buffer_deinit(text);
}

static void bind_brokers(sqlite3_stmt *st, int at, const int32_t *ids, int count)
{
    struct buffer text = {0};
    for (int i = 0; i < count; i++)
        buffer_printf(&text, "%s%d", i > 0 ? "," : "", ids[i]);
    bind_built(st, at, &text);
}

static void bind_reports(sqlite3_stmt *st, int at, const struct image_partition *p)
{
    struct buffer text = {0};
    for (int i = 0; i < p->reports_count; i++) {
        buffer_printf(&text, "%s", i > 0 ? "," : "");
        log_report_print(&p->reports[i], &text);
    }
    bind_built(st, at, &text);
}

static void put_partition(struct database *s, const struct image_topic *t, int32_t index)
{
    const struct image_partition *p = image_find_partition(t, index);
    CHECK(p != NULL);
    sqlite3_stmt *st = s->statements[DATABASE_PUT_PARTITION];
    database_bind_blob(st, 1, MAP_KEY(t->id));
    sqlite3_bind_int(st, 2, index);
    sqlite3_bind_int(st, 3, p->leader);
    sqlite3_bind_int(st, 4, p->leader_epoch);
    sqlite3_bind_int(st, 5, p->partition_epoch);
    bind_brokers(st, 6, p->replicas, p->replicas_count);
    bind_brokers(st, 7, p->isr, p->isr_count);
    bind_brokers(st, 8, p->elr, p->elr_count);
    bind_brokers(st, 9, p->adding, p->adding_count);
    bind_brokers(st, 10, p->removing, p->removing_count);
    sqlite3_bind_int(st, 11, p->last_known_leader);
    bind_brokers(st, 12, p->offline, p->offline_count);
    sqlite3_bind_int(st, 13, p->awaits_leader);
    bind_brokers(st, 14, p->unsure, p->unsure_count);
    bind_reports(st, 15, p);
    sqlite3_bind_int(st, 16, p->successor);
    run(s, DATABASE_PUT_PARTITION);
    database_put_mirrored_partition(s, t, index);
}

static void put_topic(struct database *s, const struct image *img, struct uuid id)
{
    const struct image_topic *t = image_find_topic_by_id(img, id);
    database_bind_blob(s->statements[DATABASE_DELETE_PARTITIONS], 1, MAP_KEY(id));
    run(s, DATABASE_DELETE_PARTITIONS);
    database_put_mirrored(s, id, t);
    put_configs(s, MAP_KEY(id), t ? t->configs : NULL, t ? t->configs_count : 0);
    if (t == NULL) {
        database_bind_blob(s->statements[DATABASE_DELETE_TOPIC], 1, MAP_KEY(id));
        run(s, DATABASE_DELETE_TOPIC);
        database_put_tier(s, img, &(struct change){.topic_id = id});
        return;
    }
    database_bind_blob(s->statements[DATABASE_PUT_TOPIC], 1, MAP_KEY(id));
    database_bind_text(s->statements[DATABASE_PUT_TOPIC], 2, t->name);
    run(s, DATABASE_PUT_TOPIC);
    for (int32_t i = 0; i < t->partitions_count; i++)
        put_partition(s, t, i);
}

static void put_removal(struct database *s, const struct change *c)
{
    sqlite3_stmt *st = s->statements[DATABASE_PUT_REMOVAL];
    database_bind_blob(st, 1, MAP_KEY(c->topic_id));
    sqlite3_bind_int(st, 2, c->partition);
    sqlite3_bind_int(st, 3, c->node_id);
    run(s, DATABASE_PUT_REMOVAL);
    sqlite3_bind_int(s->statements[DATABASE_TRIM_REMOVALS], 1, DATABASE_REMOVALS_MAX);
    run(s, DATABASE_TRIM_REMOVALS);
}

static void put_resource(struct database *s, const struct image *img, const struct change *c)
{
    sqlite3_stmt *st = s->statements[DATABASE_DELETE_RESOURCE];
    sqlite3_bind_int64(st, 1, c->number);
    database_bind_text(st, 2, c->key);
    run(s, DATABASE_DELETE_RESOURCE);
    const struct image_resource *r = image_find_resource(img, (int8_t)c->number, c->key);
    for (int i = 0; r != NULL && i < r->configs_count; i++) {
        st = s->statements[DATABASE_PUT_RESOURCE];
        sqlite3_bind_int64(st, 1, c->number);
        database_bind_text(st, 2, c->key);
        database_bind_text(st, 3, r->configs[i].name);
        database_bind_text(st, 4, r->configs[i].value);
        run(s, DATABASE_PUT_RESOURCE);
    }
}

static void put_user(struct database *s, const struct image *img, const struct change *c)
{
    struct scram_credential credential;
    bool there = image_scram_credential(img, c->key, (int)c->number, &credential);
    enum database_statement which = there ? DATABASE_PUT_USER : DATABASE_DELETE_USER;
    sqlite3_stmt *st = s->statements[which];
    database_bind_text(st, 1, c->key);
    sqlite3_bind_int64(st, 2, c->number);
    if (there) {
        sqlite3_bind_int(st, 3, credential.iterations);
        database_bind_blob(st, 4, credential.salt);
        database_bind_blob(st, 5, credential.stored_key);
        database_bind_blob(st, 6, credential.server_key);
    }
    run(s, which);
}

static void put_token(struct database *s, const struct image *img, struct slice id)
{
    const struct image_token *token = image_find_token(img, id);
    enum database_statement which = token != NULL ? DATABASE_PUT_TOKEN : DATABASE_DELETE_TOKEN;
    sqlite3_stmt *st = s->statements[which];
    database_bind_text(st, 1, id);
    if (token != NULL) {
        database_bind_text(st, 2, token->owner);
        database_bind_text(st, 3, token->requester);
        database_bind_blob(st, 4, token->renewers);
        database_bind_blob(st, 5, token->fingerprint);
        sqlite3_bind_int64(st, 6, token->issue_ms);
        sqlite3_bind_int64(st, 7, token->expiry_ms);
        sqlite3_bind_int64(st, 8, token->max_ms);
    }
    run(s, which);
}

static void put_acl(struct database *s, const struct image *img, const struct acl *acl)
{
    enum database_statement which =
        image_has_acl(img, acl) ? DATABASE_PUT_ACL : DATABASE_DELETE_ACL;
    sqlite3_stmt *st = s->statements[which];
    sqlite3_bind_int(st, 1, acl->resource);
    sqlite3_bind_int(st, 2, acl->pattern);
    database_bind_text(st, 3, acl->name);
    database_bind_text(st, 4, acl->principal);
    database_bind_text(st, 5, acl->host);
    sqlite3_bind_int(st, 6, acl->operation);
    sqlite3_bind_int(st, 7, acl->permission);
    run(s, which);
}

static void put_share(struct database *s, const struct image *img, const struct change *c)
{
    const struct image_share *share = image_find_share(img, c->key, c->topic_id, c->partition);
    enum database_statement which = share != NULL ? DATABASE_PUT_SHARE : DATABASE_DELETE_SHARE;
    sqlite3_stmt *st = s->statements[which];
    database_bind_text(st, 1, c->key);
    database_bind_blob(st, 2, MAP_KEY(c->topic_id));
    sqlite3_bind_int(st, 3, c->partition);
    if (share != NULL) {
        sqlite3_bind_int(st, 4, share->state_partition);
        sqlite3_bind_int64(st, 5, share->epoch);
        sqlite3_bind_int64(st, 6, share->start_offset);
    }
    run(s, which);
}

static void put_group(struct database *s, const struct change *c)
{
    enum database_statement which =
        slice_is_null(c->value) ? DATABASE_DELETE_GROUP : DATABASE_PUT_GROUP;
    database_bind_text(s->statements[which], 1, c->key);
    if (which == DATABASE_PUT_GROUP)
        database_bind_blob(s->statements[which], 2, c->value);
    run(s, which);
    if (c->kind == CHANGE_GROUP_HEAD)
        return;
    database_bind_text(s->statements[DATABASE_DELETE_GROUP_PARTS], 1, c->key);
    run(s, DATABASE_DELETE_GROUP_PARTS);
}

static void put_group_part(struct database *s, const struct change *c)
{
    enum database_statement which =
        slice_is_null(c->part->value) ? DATABASE_DELETE_GROUP_PART : DATABASE_PUT_GROUP_PART;
    database_bind_text(s->statements[which], 1, c->key);
    database_bind_blob(s->statements[which], 2, c->part->key);
    if (which == DATABASE_PUT_GROUP_PART)
        database_bind_blob(s->statements[which], 3, c->part->value);
    run(s, which);
}

static void bind_offset_key(sqlite3_stmt *st, const struct change *c)
{
    int at = 1;
    if (!slice_is_null(c->key))
        database_bind_text(st, at++, c->key);
    if (!slice_is_null(c->topic))
        database_bind_text(st, at++, c->topic);
    if (at > 2)
        sqlite3_bind_int(st, at, c->partition);
}

static void delete_offsets(struct database *s, const struct change *c)
{
    static const enum database_statement one[] = {DATABASE_DELETE_OFFSET,
                                                  DATABASE_DELETE_PENDING_OFFSET},
                                         of_group[] = {DATABASE_DELETE_OFFSETS,
                                                       DATABASE_DELETE_PENDING_OFFSETS},
                                         of_topic[] = {DATABASE_DELETE_TOPIC_OFFSETS,
                                                       DATABASE_DELETE_TOPIC_PENDING_OFFSETS};
    const enum database_statement *which = slice_is_null(c->key)     ? of_topic
                                           : slice_is_null(c->topic) ? of_group
                                                                     : one;
    for (int i = 0; i < (c->number != 0 ? 2 : 1); i++) {
        bind_offset_key(s->statements[which[i]], c);
        run(s, which[i]);
    }
}

static void put_offset(struct database *s, const struct change *c)
{
    sqlite3_stmt *st = s->statements[DATABASE_PUT_OFFSET];
    bind_offset_key(st, c);
    sqlite3_bind_int64(st, 4, c->offset);
    sqlite3_bind_int(st, 5, c->leader_epoch);
    database_bind_text(st, 6, c->value);
    sqlite3_bind_int64(st, 7, c->commit_time_ms);
    sqlite3_bind_int64(st, 8, c->expire_time_ms);
    run(s, DATABASE_PUT_OFFSET);
    if (c->number == 0)
        return;
    bind_offset_key(s->statements[DATABASE_OUTDATE_PENDING_OFFSET], c);
    run(s, DATABASE_OUTDATE_PENDING_OFFSET);
}

static void put_txn(struct database *s, const struct change *c)
{
    struct txn *t;
    if (slice_is_null(c->value)) {
        database_bind_text(s->statements[DATABASE_DELETE_TXN], 1, c->key);
        run(s, DATABASE_DELETE_TXN);
        return;
    }
    CHECK(txn_decode(c->key, c->value, &t) == 0);
    sqlite3_stmt *st = s->statements[DATABASE_PUT_TXN];
    database_bind_text(st, 1, c->key);
    sqlite3_bind_int(st, 2, (int)t->state);
    sqlite3_bind_int64(st, 3, t->producer_id);
    sqlite3_bind_int(st, 4, t->epoch);
    sqlite3_bind_int64(st, 5, t->start_ms);
    sqlite3_bind_int64(st, 6, t->updated_ms);
    database_bind_blob(st, 7, c->value);
    run(s, DATABASE_PUT_TXN);
    txn_free(t);
}

static void put_txn_offset(struct database *s, const struct change *c)
{
    sqlite3_stmt *st = s->statements[DATABASE_PUT_TXN_OFFSET];
    sqlite3_bind_int64(st, 1, c->number);
    database_bind_text(st, 2, c->key);
    database_bind_text(st, 3, c->topic);
    sqlite3_bind_int(st, 4, c->partition);
    sqlite3_bind_int64(st, 5, c->offset);
    sqlite3_bind_int(st, 6, c->leader_epoch);
    database_bind_text(st, 7, c->value);
    sqlite3_bind_int64(st, 8, c->commit_time_ms);
    sqlite3_bind_int64(st, 9, c->expire_time_ms);
    sqlite3_bind_int(st, 10, c->in_order);
    run(s, DATABASE_PUT_TXN_OFFSET);
}

static void end_txn_offsets(struct database *s, const struct change *c)
{
    if (c->offset == TXN_OFFSETS_END_NEWEST) {
        sqlite3_bind_int64(s->statements[DATABASE_OUTDATE_OLDER_OFFSETS], 1, c->number);
        run(s, DATABASE_OUTDATE_OLDER_OFFSETS);
    }
    if (c->offset != TXN_OFFSETS_END_ABORT) {
        sqlite3_bind_int64(s->statements[DATABASE_COMMIT_TXN_OFFSETS], 1, c->number);
        run(s, DATABASE_COMMIT_TXN_OFFSETS);
    }
    sqlite3_bind_int64(s->statements[DATABASE_DELETE_TXN_OFFSETS], 1, c->number);
    run(s, DATABASE_DELETE_TXN_OFFSETS);
}

static void put_slot(struct database *s, const struct image *img, int64_t slot)
{
    CHECK(slot >= 0 && slot < COORDINATOR_SLOTS);
    sqlite3_stmt *st = s->statements[DATABASE_PUT_SLOT];
    sqlite3_bind_int64(st, 1, slot);
    sqlite3_bind_int(st, 2, img->slots[slot].node_id);
    sqlite3_bind_int(st, 3, img->slots[slot].epoch);
    run(s, DATABASE_PUT_SLOT);
}

static void put_stream(struct database *s, const struct change *c)
{
    bool forgotten = slice_is_null(c->value);
    sqlite3_stmt *st = s->statements[forgotten ? DATABASE_DELETE_STREAM : DATABASE_PUT_STREAM];
    sqlite3_bind_int(st, 1, c->node_id);
    database_bind_blob(st, 2, MAP_KEY(c->incarnation));
    if (forgotten) {
        run(s, DATABASE_DELETE_STREAM);
        return;
    }
    sqlite3_bind_int64(st, 3, c->number);
    database_bind_blob(st, 4, c->value);
    run(s, DATABASE_PUT_STREAM);
}

static void put_partition_row(struct database *s, const struct change *c, const struct image *img)
{
    const struct image_topic *t = image_find_topic_by_id(img, c->topic_id);
    if (t != NULL && c->partition < t->partitions_count)
        put_partition(s, t, c->partition);
    /* else: the topic was deleted later in the same entry, and that change removes the rows */
}

/* Writes a change that needs no image. */
static void put_row(struct database *s, const struct change *c)
{
    switch (c->kind) {
    case CHANGE_GROUP_PART:
        put_group_part(s, c);
        break;
    case CHANGE_GROUP:
    case CHANGE_GROUP_HEAD:
        put_group(s, c);
        break;
    case CHANGE_OFFSET:
        put_offset(s, c);
        break;
    case CHANGE_OFFSET_GONE:
        delete_offsets(s, c);
        break;
    case CHANGE_MIRROR_POINT:
        database_put_mirror_point(s, c);
        break;
    case CHANGE_TXN:
        put_txn(s, c);
        break;
    case CHANGE_TXN_OFFSET:
        put_txn_offset(s, c);
        break;
    case CHANGE_TXN_OFFSETS_END:
        end_txn_offsets(s, c);
        break;
    default:
        CHECK(false);
    }
}

static void put(struct database *s, const struct change *c, const struct image *img)
{
    switch (c->kind) {
    case CHANGE_CLUSTER:
        put_cluster(s, "cluster_id", img->cluster_id, 0);
        break;
    case CHANGE_BROKER:
        put_broker(s, img, c->node_id);
        break;
    case CHANGE_TOPIC:
        put_topic(s, img, c->topic_id);
        break;
    case CHANGE_PARTITION:
        put_partition_row(s, c, img);
        break;
    case CHANGE_TIER:
        database_put_tier(s, img, c);
        break;
    case CHANGE_REMOVAL:
        put_removal(s, c);
        break;
    case CHANGE_SLOT:
        put_slot(s, img, c->number);
        break;
    case CHANGE_CONFIG:
        put_configs(s, SLICE(""), img->broker_configs, img->broker_configs_count);
        break;
    case CHANGE_RESOURCE:
        put_resource(s, img, c);
        break;
    case CHANGE_PRODUCER_IDS:
        put_cluster(s, "next_producer_id", SLICE_NULL, c->number);
        break;
    case CHANGE_STREAM:
        put_stream(s, c);
        break;
    case CHANGE_USER:
        put_user(s, img, c);
        break;
    case CHANGE_TOKEN:
        put_token(s, img, c->key);
        break;
    case CHANGE_SHARE:
        put_share(s, img, c);
        break;
    case CHANGE_ACL:
        put_acl(s, img, c->acl);
        break;
    default:
        put_row(s, c);
    }
}

static bool means_full(int err)
{
    return err == ENOSPC || err == EDQUOT;
}

/* Checks several signs, because SQLite has a separate error code only for a write that failed with
 * ENOSPC. It has none for a quota, or when the WAL's index cannot grow. And only some of its
 * functions keep the errno of the system call. */
bool database_lacks_room(struct database *s)
{
    int err = errno, rc = sqlite3_errcode(s->db) & 0xff;
    struct statvfs disk;
    if (rc != SQLITE_IOERR)
        return rc == SQLITE_FULL;
    return means_full(err) || means_full(sqlite3_system_errno(s->db)) ||
           (statvfs(s->path, &disk) == 0 && disk.f_bavail * disk.f_frsize < ROOM_BYTES_MIN);
}

/* Returns false when the disk is full. Then the transaction was rolled back. */
static bool commit(struct database *s)
{
    int rc = sqlite3_step(s->statements[DATABASE_COMMIT]);
    if (rc != SQLITE_DONE && !database_lacks_room(s))
        database_fail(s->db, "COMMIT");
    sqlite3_reset(s->statements[DATABASE_COMMIT]);
    if (rc != SQLITE_DONE && sqlite3_get_autocommit(s->db) == 0 &&
        sqlite3_exec(s->db, "ROLLBACK", NULL, NULL, NULL) != SQLITE_OK)
        database_fail(s->db, "ROLLBACK");
    return rc == SQLITE_DONE;
}

void database_await_room(struct database *s, bool *told)
{
    struct timespec pause = {.tv_nsec = ROOM_WAIT_MS * 1000000};
    if (atomic_load(&s->given_up))
        database_fail(s->db, "waiting for room on the disk");
    if (!*told)
        LOG_ERROR("the metadata's disk is full, waiting for room", "path=%s", s->path);
    if (s->disk_full != NULL)
        s->disk_full(s->disk_full_arg);
    nanosleep(&pause, NULL);
    *told = true;
}

void database_has_room(const struct database *s, bool told)
{
    if (told)
        LOG_INFO("the metadata's disk has room again", "path=%s", s->path);
}

void database_give_up(struct database *s)
{
    if (s != NULL)
        atomic_store(&s->given_up, true);
}

static bool is_of_deleted_topic(const struct change *c)
{
    return c->kind == CHANGE_OFFSET_GONE && slice_is_null(c->key);
}

/* Deleting a topic's offsets reads all offsets. So topics that are deleted one after the other
 * share one statement, which takes their names as JSON; topic names need no escapes. Returns the
 * first change that was not written. */
static const struct change *put_deleted_topics(struct database *s, const struct change *c,
                                               const struct change *end, const struct image *img)
{
    struct change all = *c;
    struct buffer names = {0};
    for (; c < end && (c->kind == CHANGE_TOPIC || is_of_deleted_topic(c)); c++) {
        if (c->kind == CHANGE_TOPIC)
            put(s, c, img);
        else
            buffer_printf(&names, "%c\"" SLICE_FMT "\"", names.size == 0 ? '[' : ',',
                          SLICE_ARG(c->topic));
    }
    buffer_printf(&names, "]");
    all.topic = buffer_slice(&names);
    delete_offsets(s, &all);
    buffer_deinit(&names);
    return c;
}

static bool apply_once(struct database *s, int64_t index, const struct changes *changes,
                       const struct image *img)
{
    run(s, DATABASE_BEGIN);
    const struct change *c = changes->list.items, *end = c + changes->list.count;
    while (c < end) {
        if (is_of_deleted_topic(c))
            c = put_deleted_topics(s, c, end, img);
        else if (c->kind == CHANGE_OFFSETS_LOWERED)
            c = database_lower_offsets(s, c, end);
        else
            put(s, c++, img);
    }
    put_cluster(s, "applied_index", SLICE_NULL, index);
    put_cluster(s, "image_index", SLICE_NULL, img->index);
    return commit(s);
}

void database_apply(struct database *s, int64_t index, const struct changes *changes,
                    const struct image *img)
{
    bool told = false;
    while (changes->list.count > 0 && !apply_once(s, index, changes, img))
        database_await_room(s, &told);
    if (changes->list.count > 0)
        s->changed_index = index;
    database_has_room(s, told);
}

int64_t database_changed_index(const struct database *s)
{
    return s->changed_index;
}
