/* A VFS of SQLite that passes everything on to the default one, and checks the pages on the way. */
#include "coord/database/page_checks.h"

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "proto/base/thread.h"
#include "proto/base/vec.h"

constexpr int PAGE_BYTES = 4096;
constexpr int UNKNOWN = 0;

/* By position / PAGE_BYTES. In the WAL there are headers between the pages, but each page still
 * has a number of its own. */
struct sums {
    struct mutex lock; /* a leaf; it is not held over a disk access */
    VEC(uint32_t) of;
};

struct page_checks {
    sqlite3_vfs vfs;
    sqlite3_vfs *real;
    char name[32];
    struct sums database, wal;
};

/* It lies behind the file of the default VFS, which is therefore used as it is. */
struct checked {
    sqlite3_io_methods methods;
    const sqlite3_io_methods *real;
    struct sums *sums;
    const char *path;
};

static const struct checked *checked_of(const sqlite3_file *file)
{
    return CONTAINER_OF(file->pMethods, struct checked, methods);
}

static uint32_t sum_get(struct sums *sums, sqlite3_int64 position)
{
    size_t page = (size_t)position / PAGE_BYTES;
    mutex_lock(&sums->lock);
    uint32_t sum = page < sums->of.count ? sums->of.items[page] : UNKNOWN;
    mutex_unlock(&sums->lock);
    return sum;
}

static void sum_set(struct sums *sums, sqlite3_int64 position, uint32_t sum)
{
    size_t page = (size_t)position / PAGE_BYTES;
    mutex_lock(&sums->lock);
    while (sums->of.count <= page)
        vec_push(&sums->of, UNKNOWN);
    sums->of.items[page] = sum;
    mutex_unlock(&sums->lock);
}

static int checked_read(sqlite3_file *file, void *data, int size, sqlite3_int64 position)
{
    const struct checked *c = checked_of(file);
    uint32_t sum = size == PAGE_BYTES ? sum_get(c->sums, position) : UNKNOWN;
    int rc = c->real->xRead(file, data, size, position);
    bool read = rc == SQLITE_OK || rc == SQLITE_IOERR_SHORT_READ; /* then zeros follow */
    if (!read || sum == UNKNOWN || sum == crc32c(0, data, PAGE_BYTES) ||
        sum != sum_get(c->sums, position)) /* it was written meanwhile */
        return rc;
    LOG_ERROR("the metadata database was damaged on the disk, stopping",
              "path=%s position=%lld way_out=\"start the node again: it rebuilds the file\"",
              c->path, position);
    abort();
}

static int checked_write(sqlite3_file *file, const void *data, int size, sqlite3_int64 position)
{
    const struct checked *c = checked_of(file);
    if (size == PAGE_BYTES)
        sum_set(c->sums, position, UNKNOWN);
    int rc = c->real->xWrite(file, data, size, position);
    if (size == PAGE_BYTES && rc == SQLITE_OK)
        sum_set(c->sums, position, crc32c(0, data, PAGE_BYTES));
    return rc;
}

static int checked_truncate(sqlite3_file *file, sqlite3_int64 size)
{
    const struct checked *c = checked_of(file);
    mutex_lock(&c->sums->lock);
    c->sums->of.count = MIN(c->sums->of.count, (size_t)size / PAGE_BYTES);
    mutex_unlock(&c->sums->lock);
    return c->real->xTruncate(file, size);
}

static int checked_open(sqlite3_vfs *vfs, const char *path, sqlite3_file *file, int flags,
                        int *flags_out)
{
    struct page_checks *checks = CONTAINER_OF(vfs, struct page_checks, vfs);
    int rc = checks->real->xOpen(checks->real, path, file, flags, flags_out);
    if (rc != SQLITE_OK || (flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_WAL)) == 0)
        return rc;
    struct checked *c = (void *)((char *)file + (size_t)vfs->szOsFile - sizeof(*c));
    *c = (struct checked){.methods = *file->pMethods,
                          .real = file->pMethods,
                          .sums = flags & SQLITE_OPEN_WAL ? &checks->wal : &checks->database,
                          .path = path};
    c->methods.xRead = checked_read;
    c->methods.xWrite = checked_write;
    c->methods.xTruncate = checked_truncate;
    file->pMethods = &c->methods;
    return SQLITE_OK;
}

struct page_checks *page_checks_new(void)
{
    struct page_checks *checks = mem_zalloc(sizeof(*checks));
    checks->real = sqlite3_vfs_find(nullptr);
    CHECK(checks->real != nullptr);
    mutex_init(&checks->database.lock);
    mutex_init(&checks->wal.lock);
    snprintf(checks->name, sizeof(checks->name), "checks-%p", (void *)checks);
    checks->vfs = *checks->real;
    checks->vfs.zName = checks->name;
    checks->vfs.szOsFile = (checks->real->szOsFile + 7) / 8 * 8 + (int)sizeof(struct checked);
    checks->vfs.xOpen = checked_open;
    CHECK(sqlite3_vfs_register(&checks->vfs, 0) == SQLITE_OK);
    return checks;
}

void page_checks_free(struct page_checks *checks)
{
    if (checks == nullptr)
        return;
    sqlite3_vfs_unregister(&checks->vfs);
    vec_deinit(&checks->database.of);
    vec_deinit(&checks->wal.of);
    mutex_deinit(&checks->database.lock);
    mutex_deinit(&checks->wal.lock);
    free(checks);
}

const char *page_checks_vfs(const struct page_checks *checks)
{
    return checks->name;
}
