/* Reads the metadata database with SQL. */
#include "coord/quorum/sql.h"

#include <errno.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

#include "coord/database/cells.h"
#include "coord/database/database_internal.h"
#include "coord/database/events_table.h"
#include "coord/quorum/quorum_internal.h"
#include "proto/base/json.h"
#include "proto/base/utf8.h"

static void print_row(sqlite3_stmt *row, bool json, FILE *out)
{
    struct buffer line = {0}, cell = {0};
    if (json)
        json_open(&line, '{');
    for (int i = 0; i < sqlite3_column_count(row); i++) {
        if (json) {
            json_key(&line, sqlite3_column_name(row, i));
            cell_json(&line, row, i);
        } else {
            buffer_printf(&line, "%s", i > 0 ? "\t" : "");
            buffer_clear(&cell);
            cell_text(&cell, row, i);
            text_show(&line, buffer_slice(&cell), false);
        }
    }
    buffer_printf(&line, "%s\n", json ? "}" : "");
    fwrite(line.data, 1, line.size, out);
    buffer_deinit(&line);
    buffer_deinit(&cell);
}

/* Runs one statement, and moves *query to the next one. */
static int print_one(sqlite3 *db, const char **query, bool json, FILE *out)
{
    sqlite3_stmt *row = nullptr;
    int rc = sqlite3_prepare_v2(db, *query, -1, &row, query);
    if (rc == SQLITE_OK && row == nullptr)
        return SQLITE_DONE; /* only white space or a comment */
    for (int i = 0; !json && rc == SQLITE_OK && i < sqlite3_column_count(row); i++)
        fprintf(out, "%s%s", sqlite3_column_name(row, i),
                i + 1 < sqlite3_column_count(row) ? "\t" : "\n");
    while (rc == SQLITE_OK || rc == SQLITE_ROW) {
        rc = sqlite3_step(row);
        if (rc == SQLITE_ROW)
            print_row(row, json, out);
    }
    sqlite3_finalize(row);
    return rc;
}

static int print_all(sqlite3 *db, const char *query, bool json, FILE *out)
{
    int rc = SQLITE_DONE;
    while (rc == SQLITE_DONE && *query != '\0')
        rc = print_one(db, &query, json, out);
    if (rc != SQLITE_DONE) {
        fprintf(stderr, "millrace: %s\n", sqlite3_errmsg(db));
        return -EINVAL;
    }
    if (fflush(out) != 0 || ferror(out)) {
        fprintf(stderr, "millrace: cannot write the answer: %s\n", strerror(errno));
        return -EIO;
    }
    return 0;
}

/* Makes a copy in memory. Reading the file itself would keep the node from reusing its WAL, which
 * would grow until the reader has finished. That can take long, for example when the output goes to
 * `less`. */
static int copy_read(const char *path, unsigned char **bytes, int64_t *size)
{
    sqlite3 *file = nullptr;
    *bytes = nullptr;
    int rc = sqlite3_open_v2(path, &file, SQLITE_OPEN_READONLY, nullptr);
    if (rc == SQLITE_OK)
        rc = sqlite3_busy_timeout(file, 5000);
    if (rc == SQLITE_OK)
        rc = sqlite3_exec(file, "BEGIN; SELECT count(*) FROM sqlite_schema", nullptr, nullptr,
                          nullptr);
    if (rc == SQLITE_OK)
        rc = database_copy(file, bytes, size);
    sqlite3_close(file);
    if (rc != SQLITE_OK) {
        fprintf(stderr, "millrace: cannot read %s: %s\n", path, sqlite3_errstr(rc));
        return -ENOENT;
    }
    return 0;
}

/* Overwrites the secrets in the copy with zeros, because SQLite does not ask hide_secrets() about
 * the columns of JOIN ... USING. The file of an older version lacks these tables. */
static int secrets_erase(sqlite3 *copy)
{
    static const char *const SECRETS[][2] = {{"users", "salt"},
                                             {"users", "stored_key"},
                                             {"users", "server_key"},
                                             {"delegation_tokens", "fingerprint"}};
    int rc = SQLITE_OK;
    for (size_t i = 0; rc == SQLITE_OK && i < ARRAY_COUNT(SECRETS); i++) {
        const char *table = SECRETS[i][0], *column = SECRETS[i][1];
        char sql[128];
        snprintf(sql, sizeof(sql), "UPDATE %s SET %s = zeroblob(length(%s))", table, column,
                 column);
        if (sqlite3_table_column_metadata(copy, "main", table, column, nullptr, nullptr, nullptr,
                                          nullptr, nullptr) != SQLITE_ERROR)
            rc = sqlite3_exec(copy, sql, nullptr, nullptr, nullptr);
    }
    return rc;
}

static int copy_open(const char *path, sqlite3 **copy, unsigned char **bytes)
{
    int64_t size = 0;
    *copy = nullptr;
    if (copy_read(path, bytes, &size) < 0)
        return -ENOENT;
    int rc = sqlite3_open(":memory:", copy);
    /* Do not let a query write to other files. */
    (void)sqlite3_limit(*copy, SQLITE_LIMIT_ATTACHED, 0);
    if (rc == SQLITE_OK)
        rc = sqlite3_deserialize(*copy, "main", *bytes, size, size, 0);
    if (rc == SQLITE_OK)
        rc = secrets_erase(*copy);
    if (rc == SQLITE_OK && sqlite3_deserialize(*copy, "main", *bytes, size, size,
                                               SQLITE_DESERIALIZE_READONLY) == SQLITE_OK)
        return 0;
    fprintf(stderr, "millrace: cannot read %s: %s\n", path, sqlite3_errmsg(*copy));
    return -EIO;
}

/* Columns that hold secrets read as NULL. So they do not end up in terminals and tickets. */
static int hide_secrets(void *arg, int action, const char *table, const char *column,
                        const char *schema, const char *view)
{
    static const char *const SHOWN[] = {"name", "mechanism", "iterations", ""};
    (void)arg, (void)schema, (void)view;
    if (action == SQLITE_READ && sqlite3_stricmp(table, "delegation_tokens") == 0)
        return sqlite3_stricmp(column, "fingerprint") == 0 ? SQLITE_IGNORE : SQLITE_OK;
    if (action != SQLITE_READ || sqlite3_stricmp(table, "users") != 0)
        return SQLITE_OK;
    FOR_EACH (shown, SHOWN, ARRAY_COUNT(SHOWN)) {
        if (sqlite3_stricmp(column, *shown) == 0)
            return SQLITE_OK;
    }
    return SQLITE_IGNORE;
}

/* Adds the table `events`. If that fails, only queries that use it fail. Returns the copy, which
 * the caller frees after closing the database. */
static unsigned char *events_attach(sqlite3 *db, const char *quorum_dir)
{
    char path[4096];
    unsigned char *bytes;
    int64_t size = 0;
    snprintf(path, sizeof(path), "%s/" EVENTS_FILE, quorum_dir);
    (void)sqlite3_limit(db, SQLITE_LIMIT_ATTACHED, 1);
    if (copy_read(path, &bytes, &size) == 0 &&
        sqlite3_exec(db, "ATTACH ':memory:' AS node", nullptr, nullptr, nullptr) == SQLITE_OK)
        (void)sqlite3_deserialize(db, "node", bytes, size, size, SQLITE_DESERIALIZE_READONLY);
    (void)sqlite3_limit(db, SQLITE_LIMIT_ATTACHED, 0);
    return bytes;
}

int sql_run(const char *quorum_dir, const char *query, bool json, FILE *out)
{
    char path[4096];
    if (snprintf(path, sizeof(path), "%s/metadata.db", quorum_dir) >= (int)sizeof(path))
        return -ENAMETOOLONG;
    sqlite3 *db;
    unsigned char *bytes;
    int result = copy_open(path, &db, &bytes);
    const char *lacks = result == 0 ? check_database(quorum_dir, db) : nullptr;
    if (lacks != nullptr)
        fprintf(stderr, "millrace: the result is incomplete: %s\n", lacks);
    unsigned char *events =
        result == 0 && strcasestr(query, "events") ? events_attach(db, quorum_dir) : nullptr;
    if (result == 0 && sqlite3_set_authorizer(db, hide_secrets, nullptr) != SQLITE_OK)
        result = -EIO;
    if (result == 0)
        result = print_all(db, query, json, out);
    sqlite3_close(db);
    free(events);
    free(bytes);
    return result;
}
