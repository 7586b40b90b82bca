/* See checksums.h. */
#include "replication/copy/checksums.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/buffer.h"
#include "proto/base/crc32c.h"

constexpr int CHUNK_BYTES = 1 << 20;
constexpr int TEXT_BYTES_MAX = 64 << 20;
#define LINE "%08" PRIx32 " %s\n"

void checksums_deinit(struct checksums *c)
{
    vec_deinit(&c->files);
}

void checksums_add(struct checksums *c, const char *name, uint32_t crc)
{
    struct file_checksum file = {.crc = crc};
    CHECK(strlen(name) < sizeof(file.name));
    memcpy(file.name, name, strlen(name));
    vec_push(&c->files, file);
}

const struct file_checksum *checksums_find(const struct checksums *c, const char *name)
{
    FOR_EACH (file, c->files.items, c->files.count)
        if (strcmp(file->name, name) == 0)
            return file;
    return nullptr;
}

/* The text ends with a NUL. */
static void encode(const struct checksums *c, struct buffer *text)
{
    FOR_EACH (file, c->files.items, c->files.count)
        buffer_printf(text, LINE, file->crc, file->name);
    buffer_printf(text, LINE, crc32c(0, buffer_slice(text).data, text->size), CHECKSUMS_FILE);
    buffer_append(text, "", 1);
}

static int decode(const char *text, struct checksums *out)
{
    struct slice rest = slice_from_text(text), line;
    struct buffer again = {0};
    while (slice_next(&rest, '\n', &line)) {
        struct file_checksum file;
        char copy[64];
        snprintf(copy, sizeof(copy), SLICE_FMT, SLICE_ARG(line));
        if (sscanf(copy, "%8" SCNx32 " %39s", &file.crc, file.name) == 2 &&
            strcmp(file.name, CHECKSUMS_FILE) != 0)
            vec_push(&out->files, file);
    }
    encode(out, &again);
    int err = strcmp(text, (const char *)again.data) == 0 ? 0 : -EBADMSG;
    buffer_deinit(&again);
    return err;
}

int checksums_read(const struct fs *fs, const char *dir, struct checksums *out)
{
    char path[FS_PATH_MAX], *text;
    *out = (struct checksums){0};
    snprintf(path, sizeof(path), "%s/" CHECKSUMS_FILE, dir);
    int err = fs_read_text(fs, path, &text, TEXT_BYTES_MAX);
    if (err != 0)
        return err == -ENOENT ? 0 : err;
    err = decode(text, out);
    if (err != 0)
        vec_clear(&out->files);
    free(text);
    return err;
}

int checksums_write(const struct fs *fs, const char *dir, const struct checksums *c)
{
    char path[FS_PATH_MAX];
    struct buffer text = {0};
    snprintf(path, sizeof(path), "%s/" CHECKSUMS_FILE, dir);
    encode(c, &text);
    int err = fs_put_synced_text(fs, path, (const char *)text.data);
    buffer_deinit(&text);
    return err;
}

int checksum_of_file(const struct fs *fs, const char *path, uint32_t *crc)
{
    struct fs_file file;
    *crc = 0;
    int err = fs->open(fs->arg, path, FS_READ, &file);
    if (err != 0)
        return err;
    uint8_t *chunk = mem_alloc(CHUNK_BYTES);
    int64_t position = 0, got;
    while ((got = fs->read(fs->arg, file, chunk, CHUNK_BYTES, position)) > 0) {
        *crc = crc32c(*crc, chunk, (size_t)got);
        position += got;
    }
    free(chunk);
    fs->close(fs->arg, file);
    return (int)got;
}
