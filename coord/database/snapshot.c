/*
 * Snapshots: the serialized database, compressed.
 *
 *     "MRS1" | version int32 | raw size int64 | packed size int64 | packed | zero padding to 8
 *     | "CRC3" | crc32c int32 of all before "CRC3"     (absent in snapshots of older versions)
 *
 * In version 1, `packed` is one LZ4 block. Larger databases need version 2, which has pieces:
 *
 *     { raw size int32 | packed size int32 | LZ4 block }*
 *
 * Software that knows only version 1 cannot keep such a large database anyway. So it never gets a
 * snapshot in version 2 that it could have used in version 1.
 */
#include "coord/database/snapshot.h"

#include <errno.h>
#include <limits.h>
#include <lz4.h>
#include <raft.h>
#include <stdlib.h>
#include <time.h>

#include "coord/database/database_internal.h"
#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "proto/wire.h"

constexpr int SNAPSHOT_HEADER = 24;
constexpr int SNAPSHOT_WHOLE = 1;
constexpr int SNAPSHOT_PIECES = 2;
constexpr int SNAPSHOT_TRAILER = 8;
constexpr int PIECE_BYTES = 64 << 20;
constexpr int PIECE_HEADER = 8;
/* A shared libraft writes a snapshot with one system call, which cannot write more. */
constexpr size_t SNAPSHOT_FILE_MAX = (size_t)INT_MAX - 4096 - 64;
/* LZ4 compresses at most by this factor. */
constexpr int LZ4_RATIO_MAX = 255;
/* Positions in the header of a database file: the format versions for writing and reading (1 means
 * no WAL), the number of pages, and the number of free pages. */
constexpr int FORMAT_TO_WRITE = 18;
constexpr int FORMAT_TO_READ = 19;
constexpr int PAGES = 28;
constexpr int PAGES_FREE = 36;

constexpr int READ_TRIES = 3;
constexpr int READ_PAUSE_MS = 100;

struct database_pin {
    sqlite3 *db;
    int64_t whole_max;
};

struct database_pin *database_pin(struct database *s)
{
    struct database_pin *pin = mem_zalloc(sizeof(*pin));
    pin->db = database_connect(s);
    pin->whole_max = s->whole_max;
    /* A read transaction keeps the state of its first read until it ends. */
    if (pin->db != nullptr && sqlite3_exec(pin->db, "BEGIN; SELECT count(*) FROM cluster", nullptr,
                                           nullptr, nullptr) == SQLITE_OK)
        return pin;
    if (pin->db != nullptr)
        LOG_WARN("could not hold the metadata database for a snapshot", "error=\"%s\"",
                 sqlite3_errmsg(pin->db));
    database_pin_free(pin);
    return nullptr;
}

void database_pin_free(struct database_pin *pin)
{
    if (pin == nullptr)
        return;
    sqlite3_close(pin->db);
    free(pin);
}

/* --- A copy of the database in memory --- */

static bool copy_database(sqlite3 *to, sqlite3 *from)
{
    sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");
    if (backup == nullptr)
        return false;
    int rc = sqlite3_backup_step(backup, -1);
    return sqlite3_backup_finish(backup) == SQLITE_OK && rc == SQLITE_DONE;
}

/* Returns 0 when the database cannot be read. */
static int64_t bytes_of(sqlite3 *db)
{
    static const char sql[] =
        "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size";
    sqlite3_stmt *st = nullptr;
    int64_t bytes = 0;
    if (sqlite3_prepare_v2(db, sql, -1, &st, nullptr) == SQLITE_OK &&
        sqlite3_step(st) == SQLITE_ROW)
        bytes = sqlite3_column_int64(st, 0);
    sqlite3_finalize(st);
    return bytes;
}

/* Opens the bytes as a separate database. It may become smaller. */
static sqlite3 *database_over(unsigned char *bytes, int64_t size, int64_t capacity)
{
    sqlite3 *db = nullptr;
    if (sqlite3_open(":memory:", &db) != SQLITE_OK ||
        sqlite3_deserialize(db, "main", bytes, size, capacity, 0) != SQLITE_OK)
        database_fail(db, "deserialize");
    return db;
}

static int64_t size_now(sqlite3 *db)
{
    sqlite3_int64 size = 0;
    CHECK(sqlite3_serialize(db, "main", &size, SQLITE_SERIALIZE_NOCOPY) != nullptr);
    return size;
}

/* Deleted rows leave free pages. If there are many, they are removed from the snapshot. */
static int64_t without_free_pages(unsigned char *bytes, int64_t size)
{
    uint64_t pages = 0, unused = 0;
    for (int i = 0; i < 4; i++) {
        pages = pages << 8 | bytes[PAGES + i];
        unused = unused << 8 | bytes[PAGES_FREE + i];
    }
    if (unused <= pages / 4)
        return size;
    sqlite3 *db = database_over(bytes, size, size);
    if (sqlite3_exec(db, "PRAGMA journal_mode=OFF; PRAGMA temp_store=MEMORY; VACUUM", nullptr,
                     nullptr, nullptr) != SQLITE_OK)
        database_fail(db, "vacuum");
    size = size_now(db);
    sqlite3_close(db);
    return size;
}

/*
 * Copies page by page. sqlite3_serialize() on the file itself would replace a page that cannot be
 * read with zeros, without an error.
 */
int database_copy(sqlite3 *from, unsigned char **bytes, int64_t *size)
{
    int64_t capacity = bytes_of(from);
    *bytes = nullptr;
    *size = 0;
    if (capacity == 0)
        return MAX(sqlite3_errcode(from), SQLITE_ERROR);
    *bytes = mem_alloc((size_t)capacity);
    sqlite3 *memory = database_over(*bytes, 0, capacity);
    bool whole = copy_database(memory, from);
    int rc = sqlite3_errcode(memory);
    *size = whole ? size_now(memory) : 0;
    sqlite3_close(memory);
    if (!whole) {
        free(*bytes);
        *bytes = nullptr;
        return rc;
    }
    /* A WAL database cannot be opened from memory. So the header has to say that it is not one. */
    (*bytes)[FORMAT_TO_WRITE] = (*bytes)[FORMAT_TO_READ] = 1;
    return SQLITE_OK;
}

/* --- Encoding --- */

static unsigned char *copy_surely(sqlite3 *db, int64_t *size)
{
    struct timespec pause = {.tv_nsec = READ_PAUSE_MS * 1000000};
    for (int i = 1;; i++) {
        unsigned char *bytes;
        int rc = database_copy(db, &bytes, size);
        if (rc == SQLITE_OK)
            return bytes;
        LOG_WARN("could not read the metadata database for a snapshot", "error=\"%s\" try=%d",
                 sqlite3_errstr(rc), i);
        if (i == READ_TRIES)
            database_fail(db, "snapshot");
        nanosleep(&pause, nullptr);
    }
}

static size_t pack(uint8_t *to, const unsigned char *raw, int64_t size)
{
    int packed = LZ4_compress_default((const char *)raw, (char *)to, (int)size,
                                      LZ4_compressBound((int)size));
    CHECK(packed > 0);
    return (size_t)packed;
}

static size_t pack_pieces(uint8_t *to, const unsigned char *raw, int64_t size, int64_t piece_max)
{
    size_t used = 0;
    for (int64_t at = 0; at < size; at += piece_max) {
        int64_t piece = MIN(size - at, piece_max);
        size_t packed = pack(to + used + PIECE_HEADER, raw + at, piece);
        wire_store(to + used, (uint64_t)piece, 4);
        wire_store(to + used + 4, packed, 4);
        used += PIECE_HEADER + packed;
    }
    return used;
}

static size_t packed_max(int64_t size, int64_t piece_max)
{
    int64_t pieces = size / piece_max + 1;
    return (size_t)(pieces * (PIECE_HEADER + LZ4_compressBound((int)piece_max)));
}

static void finish(uint8_t *out, bool whole, int64_t raw_size, size_t packed, size_t *size)
{
    memcpy(out, "MRS1", 4);
    wire_store(out + 4, whole ? SNAPSHOT_WHOLE : SNAPSHOT_PIECES, 4);
    wire_store(out + 8, (uint64_t)raw_size, 8);
    wire_store(out + 16, (uint64_t)packed, 8);
    size_t used = SNAPSHOT_HEADER + packed;
    size_t padded = (used + 7) & ~(size_t)7;
    memset(out + used, 0, padded - used);
    memcpy(out + padded, "CRC3", 4);
    wire_store(out + padded + 4, crc32c(0, out, padded), 4);
    *size = padded + SNAPSHOT_TRAILER;
}

int database_pin_encode(struct database_pin *pin, void **data, size_t *size)
{
    int64_t raw_size;
    unsigned char *raw = copy_surely(pin->db, &raw_size);
    raw_size = without_free_pages(raw, raw_size);
    bool whole = raw_size <= pin->whole_max;
    int64_t piece_max = whole ? raw_size : MIN(pin->whole_max, PIECE_BYTES);
    uint8_t *out =
        raft_malloc(SNAPSHOT_HEADER + packed_max(raw_size, piece_max) + 8 + SNAPSHOT_TRAILER);
    CHECK(out != nullptr);
    size_t packed = whole ? pack(out + SNAPSHOT_HEADER, raw, raw_size)
                          : pack_pieces(out + SNAPSHOT_HEADER, raw, raw_size, piece_max);
    free(raw);
    finish(out, whole, raw_size, packed, size);
    if (*size > SNAPSHOT_FILE_MAX) {
        raft_free(out);
        *data = nullptr;
        return -EFBIG;
    }
    *data = out;
    return 0;
}

/* --- Decoding --- */

bool database_snapshot_checksum_right(struct slice bytes)
{
    if (bytes.size < SNAPSHOT_HEADER + SNAPSHOT_TRAILER)
        return false;
    size_t size = bytes.size - SNAPSHOT_TRAILER;
    const uint8_t *trailer = bytes.data + size;
    return memcmp(trailer, "CRC3", 4) != 0 ||
           wire_load(trailer + 4, 4) == crc32c(0, bytes.data, size);
}

static bool unpack_block(struct slice packed, unsigned char *to, uint64_t size)
{
    if (size > INT_MAX || packed.size > INT_MAX)
        return false;
    int got =
        LZ4_decompress_safe((const char *)packed.data, (char *)to, (int)packed.size, (int)size);
    return got >= 0 && (uint64_t)got == size;
}

static bool unpack_pieces(struct slice packed, unsigned char *to, uint64_t size)
{
    const uint8_t *at = packed.data, *end = packed.data + packed.size;
    while (end - at > PIECE_HEADER) {
        uint64_t piece = wire_load(at, 4), length = wire_load(at + 4, 4);
        at += PIECE_HEADER;
        if (piece > size || length > (uint64_t)(end - at) ||
            !unpack_block(slice_of(at, length), to, piece))
            return false;
        at += length;
        to += piece;
        size -= piece;
    }
    return at == end && size == 0;
}

/* Returns the database, which the caller frees. NULL: the bytes are no snapshot, or a damaged
 * one. */
static unsigned char *unpack(struct slice bytes, int64_t *raw_size)
{
    if (!database_snapshot_checksum_right(bytes) || memcmp(bytes.data, "MRS1", 4) != 0)
        return nullptr;
    uint64_t version = wire_load(bytes.data + 4, 4);
    uint64_t size = wire_load(bytes.data + 8, 8), packed = wire_load(bytes.data + 16, 8);
    if ((version != SNAPSHOT_WHOLE && version != SNAPSHOT_PIECES) || size < 512 ||
        packed > bytes.size - SNAPSHOT_HEADER || size / LZ4_RATIO_MAX > packed)
        return nullptr;
    unsigned char *raw = mem_alloc(size);
    struct slice body = slice_of(bytes.data + SNAPSHOT_HEADER, packed);
    if (version == SNAPSHOT_WHOLE ? unpack_block(body, raw, size)
                                  : unpack_pieces(body, raw, size)) {
        *raw_size = (int64_t)size;
        return raw;
    }
    free(raw);
    return nullptr;
}

bool database_snapshot_intact(struct slice snapshot)
{
    int64_t size;
    unsigned char *raw = unpack(snapshot, &size);
    free(raw);
    return raw != nullptr;
}

/* Replaces the content of the database. On a full disk it waits for room, as database_apply()
 * does. */
static void replace_all(struct database *s, sqlite3 *with)
{
    bool told = false;
    while (!copy_database(s->db, with)) {
        if (!database_lacks_room(s))
            database_fail(s->db, "restore");
        database_await_room(s, &told);
    }
    database_has_room(s, told);
}

int database_restore(struct database *s, struct slice snapshot)
{
    int64_t size;
    unsigned char *raw = unpack(snapshot, &size);
    if (raw == nullptr) {
        LOG_ERROR("cannot read the snapshot", "size=%zu reason=malformed", snapshot.size);
        return -EBADMSG;
    }
    sqlite3 *memory = database_adopt(database_over(raw, size, size));
    replace_all(s, memory);
    sqlite3_close(memory);
    free(raw);
    return 0;
}

int database_import(struct database *s, const char *file)
{
    sqlite3 *db = nullptr;
    if (sqlite3_open_v2(file, &db, SQLITE_OPEN_READONLY, nullptr) != SQLITE_OK) {
        LOG_ERROR("cannot read the file", "file=%s error=\"%s\"", file, sqlite3_errmsg(db));
        sqlite3_close(db);
        return -EIO;
    }
    db = database_adopt(db);
    replace_all(s, db);
    sqlite3_close(db);
    return 0;
}
