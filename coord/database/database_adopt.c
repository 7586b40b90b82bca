/*
 * Reads snapshots that another version of this software wrote. Their tables may have other columns.
 * Columns that both versions have are copied. Columns that only this version has get their
 * defaults. Columns that only the other version has are dropped. They have only defaults as long as
 * this software knows the cluster's level, and that is checked once the metadata is loaded
 * (level.h).
 */
#include <stdlib.h>

#include "coord/database/database_internal.h"
#include "proto/base/buffer.h"
#include "proto/base/logging.h"

static struct buffer schema_text(sqlite3 *db)
{
    struct buffer text = {0};
    sqlite3_stmt *st =
        database_prepare(db, "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY name");
    while (database_step(db, st)) {
        buffer_append_slice(&text, database_column(st, 0));
        buffer_append(&text, ";", 1);
    }
    sqlite3_finalize(st);
    return text;
}

static bool has_column(sqlite3 *db, struct slice table, struct slice column)
{
    sqlite3_stmt *st = database_prepare(db, "SELECT 1 FROM pragma_table_info(?) WHERE name=?");
    database_bind_text(st, 1, table);
    database_bind_text(st, 2, column);
    bool found = database_step(db, st);
    sqlite3_finalize(st);
    return found;
}

/* Writes the columns that both tables have to *columns, as SQL. Returns their number. */
static int columns_of_both(sqlite3 *own, sqlite3 *other, struct slice table, struct buffer *columns)
{
    int count = 0;
    sqlite3_stmt *st = database_prepare(own, "SELECT name FROM pragma_table_info(?)");
    database_bind_text(st, 1, table);
    while (database_step(own, st)) {
        struct slice name = database_column(st, 0);
        if (has_column(other, table, name))
            buffer_printf(columns, "%s\"" SLICE_FMT "\"", count++ > 0 ? "," : "", SLICE_ARG(name));
    }
    sqlite3_finalize(st);
    return count;
}

static sqlite3_stmt *prepare_text(sqlite3 *db, struct buffer *sql)
{
    buffer_append(sql, "", 1);
    sqlite3_stmt *st = database_prepare(db, (const char *)sql->data);
    buffer_deinit(sql);
    return st;
}

static void copy_table(sqlite3 *own, sqlite3 *other, struct slice table)
{
    struct buffer columns = {0}, from = {0}, to = {0};
    int count = columns_of_both(own, other, table, &columns);
    struct slice list = buffer_slice(&columns);
    if (count > 0) {
        buffer_printf(&from, "SELECT " SLICE_FMT " FROM \"" SLICE_FMT "\"", SLICE_ARG(list),
                      SLICE_ARG(table));
        buffer_printf(&to, "INSERT INTO \"" SLICE_FMT "\"(" SLICE_FMT ") VALUES(", SLICE_ARG(table),
                      SLICE_ARG(list));
        for (int i = 0; i < count; i++)
            buffer_printf(&to, "%s?", i > 0 ? "," : "");
        buffer_printf(&to, ")");
        sqlite3_stmt *rows = prepare_text(other, &from), *put = prepare_text(own, &to);
        while (database_step(other, rows)) {
            for (int i = 0; i < count; i++)
                sqlite3_bind_value(put, i + 1, sqlite3_column_value(rows, i));
            CHECK(!database_step(own, put));
        }
        sqlite3_finalize(rows);
        sqlite3_finalize(put);
    }
    buffer_deinit(&columns);
}

sqlite3 *database_adopt(sqlite3 *snapshot)
{
    sqlite3 *own;
    if (sqlite3_open(":memory:", &own) != SQLITE_OK ||
        sqlite3_exec(own, database_schema, nullptr, nullptr, nullptr) != SQLITE_OK)
        database_fail(own, "adopt");
    struct buffer ours = schema_text(own), theirs = schema_text(snapshot);
    bool same = slice_equal(buffer_slice(&ours), buffer_slice(&theirs));
    buffer_deinit(&ours);
    buffer_deinit(&theirs);
    if (same) {
        sqlite3_close(own);
        return snapshot;
    }
    LOG_INFO("taking over metadata that another version wrote", "reason=\"other columns\"");
    sqlite3_stmt *st = database_prepare(own, "SELECT name FROM sqlite_schema WHERE type='table'");
    while (database_step(own, st))
        copy_table(own, snapshot, database_column(st, 0));
    sqlite3_finalize(st);
    sqlite3_close(snapshot);
    return own;
}
