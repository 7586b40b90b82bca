/* See folder.h. After damage, the next batch is searched byte by byte. */
#include "cli/records/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/output/say.h"
#include "proto/base/order.h"

constexpr int NAME_DIGITS = 20;
constexpr int READ_BYTES = 1 << 20;
constexpr int BLOCK_BYTES = 4096;

ORDER_BY_VALUE(compare_offsets, int64_t)

static int64_t start_read(const char *dir)
{
    char path[PATH_MAX], text[32];
    snprintf(path, sizeof(path), "%s/log-start-offset-checkpoint", dir);
    FILE *file = fopen(path, "re");
    if (file == nullptr)
        return 0;
    size_t size = fread(text, 1, sizeof(text) - 1, file);
    fclose(file);
    text[size] = '\0';
    return strncmp(text, "0\n", 2) == 0 ? strtoll(text + 2, nullptr, 10) : 0;
}

int folder_open(struct folder *f, const char *path)
{
    *f = (struct folder){.path = path, .start_offset = start_read(path)};
    DIR *dir = opendir(path);
    if (dir == nullptr)
        return say(STATUS_USAGE, "cannot read %s: %s", path, strerror(errno));
    for (const struct dirent *entry; (entry = readdir(dir)) != nullptr;) {
        if (strspn(entry->d_name, "0123456789") != NAME_DIGITS)
            continue;
        if (strcmp(entry->d_name + NAME_DIGITS, ".log") == 0)
            vec_push(&f->segments, strtoll(entry->d_name, nullptr, 10));
        f->journaled |= strcmp(entry->d_name + NAME_DIGITS, ".journaled") == 0;
    }
    closedir(dir);
    if (f->journaled)
        (void)say(STATUS_DONE, "the node is running or did not stop cleanly, so the newest "
                               "records may be only in its journal");
    if (f->segments.count == 0)
        return say(STATUS_USAGE, "%s has no segments. Name the folder of one partition", path);
    qsort(f->segments.items, f->segments.count, sizeof(int64_t), compare_offsets);
    return STATUS_DONE;
}

void folder_close(struct folder *f)
{
    vec_deinit(&f->segments);
}

/* A part of a segment's file, in memory. */
struct window {
    int fd;
    bool goes_on; /* in the journal, perhaps in the middle of a batch */
    int64_t file_bytes, position;
    struct buffer bytes;
};

/* Blocks that cannot be read are filled with bytes that are no batch. */
static void window_fill(struct window *w, int64_t position, int64_t size)
{
    buffer_clear(&w->bytes);
    uint8_t *room = buffer_reserve(&w->bytes, (size_t)size);
    for (int64_t done = 0; done < size;) {
        int64_t got = lseek(w->fd, position + done, SEEK_SET);
        if (got >= 0)
            got = read(w->fd, room + done, (size_t)(size - done));
        if (got <= 0) {
            got = MIN(size - done, BLOCK_BYTES - (position + done) % BLOCK_BYTES);
            memset(room + done, 0xff, (size_t)got);
        }
        done += got;
    }
    w->position = position;
    w->bytes.size = (size_t)size;
}

/* The range must be in the file. Positions do not go back. */
static struct slice window_get(struct window *w, int64_t position, int64_t size)
{
    if (position + size > w->position + (int64_t)w->bytes.size)
        window_fill(w, position, MIN(MAX(size, (int64_t)READ_BYTES), w->file_bytes - position));
    return slice_of(w->bytes.data + (position - w->position), (size_t)size);
}

static bool batch_at(struct window *w, int64_t position, struct batch_header *h, struct slice *out)
{
    int64_t left = w->file_bytes - position;
    if (left < BATCH_HEADER_SIZE ||
        batch_header_decode(window_get(w, position, BATCH_HEADER_SIZE), h) != 0 ||
        batch_size(h) > left || h->base_offset < 0 || h->base_offset > INT64_MAX - INT32_MAX ||
        h->records_count < 0 || h->records_count - 1 > h->last_offset_delta)
        return false;
    *out = window_get(w, position, batch_size(h));
    return batch_crc_matches(*out);
}

/* Whether the file ends within a batch that begins here. One with a damaged length seems to, but
 * later ones are then found behind it. */
static bool is_begun(struct window *w, int64_t position)
{
    struct batch_header h;
    int64_t left = w->file_bytes - position;
    if (left < BATCH_HEADER_SIZE)
        return true;
    window_fill(w, position, BATCH_HEADER_SIZE);
    return batch_header_decode(buffer_slice(&w->bytes), &h) == 0 && batch_size(&h) > left;
}

static int batches_read(struct window *w, const char *path, const struct folder_visitor *v)
{
    int64_t position = 0, good_end = 0;
    bool zeros = true; /* since good_end. A crash may leave them at a segment's end. */
    int status = STATUS_DONE;
    while (status == STATUS_DONE && position < w->file_bytes) {
        struct batch_header h;
        struct slice batch;
        if (!batch_at(w, position, &h, &batch)) {
            zeros = zeros && *window_get(w, position, 1).data == 0;
            position++;
            continue;
        }
        if (position > good_end)
            v->damage(v->arg, path, good_end, position);
        status = v->batch(v->arg, batch, &h);
        good_end = position += batch_size(&h);
        zeros = true;
    }
    if (!zeros && !(w->goes_on && is_begun(w, good_end)))
        v->damage(v->arg, path, good_end, position);
    return status;
}

static int file_read(const char *path, bool goes_on, const struct folder_visitor *v)
{
    struct window w = {.fd = open(path, O_RDONLY | O_CLOEXEC), .goes_on = goes_on};
    struct stat found;
    int status;
    if (w.fd >= 0 && fstat(w.fd, &found) == 0) {
        w.file_bytes = found.st_size;
        status = batches_read(&w, path, v);
    } else {
        status = say(STATUS_REFUSED, "cannot read %s: %s", path, strerror(errno));
    }
    if (w.fd >= 0)
        close(w.fd);
    buffer_deinit(&w.bytes);
    return status;
}

int folder_read_file(const char *path, const struct folder_visitor *v)
{
    return file_read(path, false, v);
}

int folder_read(const struct folder *f, const struct folder_visitor *v)
{
    int status = STATUS_DONE;
    for (size_t i = 0; status == STATUS_DONE && i < f->segments.count; i++) {
        char path[PATH_MAX];
        snprintf(path, sizeof(path), "%s/%020" PRId64 ".log", f->path, f->segments.items[i]);
        status = file_read(path, f->journaled && i + 1 == f->segments.count, v);
    }
    return status;
}
