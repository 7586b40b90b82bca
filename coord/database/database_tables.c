/* What follows from tables.def: the schema, the statements that put and delete the rows of each
 * table, and writing and loading a LIST. */
#include "coord/database/database_internal.h"

#define TABLE(name, sql, ...) sql
const char database_schema[] =
#include "coord/image/tables.def"
    ;

static const char *const NAMES[] = {
#define TABLE(name, ...) #name,
#include "coord/image/tables.def"
};

/* `columns` gives the name of each column, and its place in the primary key. */
static void table_open(struct database *s, enum table_id table, sqlite3_stmt *columns)
{
    struct database_table *t = &s->tables[table];
    char *put = sqlite3_mprintf("INSERT OR REPLACE INTO \"%s\" VALUES", NAMES[table]);
    char *remove = sqlite3_mprintf("DELETE FROM \"%s\"", NAMES[table]);
    int count = 0;
    sqlite3_bind_text(columns, 1, NAMES[table], -1, SQLITE_STATIC);
    while (database_step(s->db, columns)) {
        put = sqlite3_mprintf("%z%c?", put, count++ == 0 ? '(' : ','); /* %z frees the text */
        if (sqlite3_column_int(columns, 1) == 0)
            continue;
        CHECK(sqlite3_column_int(columns, 1) == count && count <= DATABASE_KEYS_MAX);
        remove = sqlite3_mprintf("%z %s \"%s\"=?", remove, count == 1 ? "WHERE" : "AND",
                                 sqlite3_column_text(columns, 0));
        t->deletes[t->keys_count++] = database_prepare(s->db, remove);
    }
    CHECK(t->keys_count > 0);
    CHECK(ROW_KINDS[table] == nullptr || ROW_KINDS[table]->fields_count == count);
    put = sqlite3_mprintf("%z)", put);
    t->put = database_prepare(s->db, put);
    sqlite3_free(put);
    sqlite3_free(remove);
}

void database_tables_open(struct database *s)
{
    sqlite3_stmt *columns = database_prepare(s->db, "SELECT name, pk FROM pragma_table_info(?)");
    for (enum table_id table = 0; table < TABLES_COUNT; table++)
        table_open(s, table, columns);
    sqlite3_finalize(columns);
}

static void bind_value(sqlite3_stmt *st, int at, struct database_value value)
{
    if (value.type == SQLITE_INTEGER)
        sqlite3_bind_int64(st, at, value.number);
    else if (value.type == SQLITE_TEXT)
        database_bind_text(st, at, value.bytes);
    else
        database_bind_blob(st, at, value.bytes);
}

void database_run(struct database *s, sqlite3_stmt *st, const struct database_value *values,
                  int count)
{
    CHECK(count == sqlite3_bind_parameter_count(st));
    for (int i = 0; i < count; i++)
        bind_value(st, i + 1, values[i]);
    CHECK(!database_step(s->db, st));
}

void database_delete(struct database *s, enum table_id table, const struct database_value *key,
                     int count)
{
    database_run(s, s->tables[table].deletes[count - 1], key, count);
}

static struct database_value value_of(const void *row, const struct row_field *f)
{
    if (f->type >= FIELD_TEXT) {
        struct slice bytes = ROW_VALUE(struct slice, row, f);
        bytes = bytes.size > 0 ? bytes : SLICE("");
        return f->type == FIELD_TEXT ? DB_TEXT(bytes) : DB_BLOB(bytes);
    }
    if (f->type == FIELD_UUID)
        return DB_UUID(ROW_VALUE(struct uuid, row, f));
    return DB_INT(f->type == FIELD_I64   ? ROW_VALUE(int64_t, row, f)
                  : f->type == FIELD_I32 ? ROW_VALUE(int32_t, row, f)
                  : f->type == FIELD_I8  ? ROW_VALUE(int8_t, row, f)
                                         : ROW_VALUE(uint8_t, row, f));
}

void database_put_row(struct database *s, const struct image *img, enum table_id table,
                      const void *key)
{
    const struct database_table *t = &s->tables[table];
    const void *row = image_find_row(img, table, key);
    sqlite3_stmt *st = row != nullptr ? t->put : t->deletes[t->keys_count - 1];
    for (int i = 0; i < sqlite3_bind_parameter_count(st); i++)
        bind_value(st, i + 1, value_of(row != nullptr ? row : key, &ROW_KINDS[table]->fields[i]));
    CHECK(!database_step(s->db, st));
}

static void load_field(sqlite3_stmt *st, int at, void *row, const struct row_field *f,
                       struct arena *arena)
{
    if (f->type >= FIELD_TEXT)
        ROW_VALUE(struct slice, row, f) = arena_copy(arena, database_column(st, at));
    else if (f->type == FIELD_UUID)
        ROW_VALUE(struct uuid, row, f) = database_column_uuid(st, at);
    else if (f->type == FIELD_I64)
        ROW_VALUE(int64_t, row, f) = sqlite3_column_int64(st, at);
    else if (f->type == FIELD_I32)
        ROW_VALUE(int32_t, row, f) = sqlite3_column_int(st, at);
    else
        ROW_VALUE(uint8_t, row, f) = (uint8_t)sqlite3_column_int(st, at);
}

void database_load_rows(struct database *s, struct metadata *m, enum table_id table,
                        struct arena *arena)
{
    const struct row_kind *kind = ROW_KINDS[table];
    struct buffer rows = {0};
    void *row = arena_need(arena, kind->size);
    char *sql = sqlite3_mprintf("SELECT * FROM \"%s\"", NAMES[table]);
    sqlite3_stmt *st = database_prepare(s->db, sql);
    while (database_step(s->db, st)) {
        for (int i = 0; i < kind->fields_count; i++)
            load_field(st, i, row, &kind->fields[i], arena);
        buffer_append(&rows, row, kind->size);
    }
    sqlite3_finalize(st);
    sqlite3_free(sql);
    if (rows.size > 0)
        metadata_load_rows(m, table, rows.data, (int)(rows.size / kind->size));
    buffer_deinit(&rows);
}
