/* The leader epoch cache of one log and its checkpoint file. */
#include "replication/log/epochs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/buffer.h"
#include "proto/base/search.h"

constexpr int FILE_BYTES_MAX = 16 * 1024 * 1024;

void epochs_init(struct epochs *e, const struct fs *fs, const char *path)
{
    *e = (struct epochs){.fs = fs, .path = mem_strdup(path)};
}

void epochs_deinit(struct epochs *e)
{
    free(e->path);
    vec_deinit(&e->entries);
    *e = (struct epochs){0};
}

/* Parses a non-negative number and the character after it. */
static bool take_number(const char **at, char closing, int64_t *number)
{
    char *end;
    if (**at < '0' || **at > '9')
        return false;
    errno = 0;
    *number = strtoll(*at, &end, 10);
    if (errno != 0 || *end != closing)
        return false;
    *at = end + 1;
    return true;
}

static int parse(struct epochs *e, const char *text)
{
    int64_t version, count, epoch, start;
    if (!take_number(&text, '\n', &version) || version != 0 || !take_number(&text, '\n', &count))
        return -EBADMSG;
    for (int64_t i = 0; i < count; i++) {
        if (!take_number(&text, ' ', &epoch) || epoch > INT32_MAX ||
            !take_number(&text, '\n', &start))
            return -EBADMSG;
        const struct epoch_entry *last =
            e->entries.count > 0 ? &e->entries.items[e->entries.count - 1] : nullptr;
        if (last != nullptr && (epoch <= last->epoch || start < last->start_offset))
            return -EBADMSG;
        struct epoch_entry entry = {(int32_t)epoch, start};
        vec_push(&e->entries, entry);
    }
    return 0;
}

int epochs_load(struct epochs *e)
{
    char *text;
    vec_clear(&e->entries);
    int err = fs_read_text(e->fs, e->path, &text, FILE_BYTES_MAX);
    if (err == -EFBIG)
        err = -EBADMSG;
    if (err == 0)
        err = parse(e, text);
    if (err != 0)
        vec_clear(&e->entries);
    free(text);
    return err;
}

static void print(const struct epochs *e, struct buffer *text)
{
    buffer_printf(text, "0\n%zu\n", e->entries.count);
    FOR_EACH (entry, e->entries.items, (ptrdiff_t)e->entries.count)
        buffer_printf(text, "%" PRId32 " %" PRId64 "\n", entry->epoch, entry->start_offset);
    buffer_append(text, "", 1);
}

int epochs_store(const struct epochs *e)
{
    struct buffer text = {0};
    print(e, &text);
    int err = fs_write_text(e->fs, e->path, (const char *)text.data);
    buffer_deinit(&text);
    return err;
}

int epochs_put(const struct epochs *e)
{
    struct buffer text = {0};
    print(e, &text);
    int err = fs_replace_text(e->fs, e->path, (const char *)text.data);
    buffer_deinit(&text);
    return err;
}

int epochs_settle(struct epochs *e)
{
    struct buffer text = {0};
    print(e, &text);
    int err = fs_put_text(e->fs, e->path, (const char *)text.data);
    buffer_deinit(&text);
    e->deferred = e->deferred && err != 0;
    return err;
}

/* A copy of the entries, to restore them if a change cannot be stored. */
struct saved {
    struct epoch_entry *items;
    size_t count;
};

static struct saved save(const struct epochs *e)
{
    size_t size = e->entries.count * sizeof(struct epoch_entry);
    struct saved old = {.items = mem_alloc(size + 1), .count = e->entries.count};
    if (size > 0)
        memcpy(old.items, e->entries.items, size);
    return old;
}

static int store_or_restore(struct epochs *e, struct saved old)
{
    int err = e->deferred ? 0 : epochs_store(e);
    if (err != 0) {
        vec_clear(&e->entries);
        FOR_EACH (entry, old.items, (ptrdiff_t)old.count)
            vec_push(&e->entries, *entry);
    }
    free(old.items);
    return err;
}

bool epochs_note(struct epochs *e, int32_t epoch, int64_t start_offset)
{
    if (epoch < 0 || epochs_latest(e, nullptr) == epoch)
        return false;
    while (e->entries.count > 0) {
        const struct epoch_entry *last = &e->entries.items[e->entries.count - 1];
        if (last->epoch <= epoch && last->start_offset < start_offset)
            break;
        e->entries.count--;
    }
    struct epoch_entry entry = {epoch, start_offset};
    if (epochs_latest(e, nullptr) != epoch)
        vec_push(&e->entries, entry);
    return true;
}

int epochs_truncate_end(struct epochs *e, int64_t end_offset)
{
    size_t keep = e->entries.count;
    while (keep > 0 && e->entries.items[keep - 1].start_offset >= end_offset)
        keep--;
    if (keep == e->entries.count)
        return 0;
    struct saved old = save(e);
    e->entries.count = keep;
    return store_or_restore(e, old);
}

void epochs_truncate_start(struct epochs *e, int64_t start_offset)
{
    size_t covering = 0; /* the last entry that starts at or below start_offset */
    while (covering + 1 < e->entries.count &&
           e->entries.items[covering + 1].start_offset <= start_offset)
        covering++;
    if (e->entries.count == 0 || e->entries.items[covering].start_offset >= start_offset)
        return;
    for (size_t i = 0; i < covering; i++)
        vec_remove(&e->entries, 0);
    e->entries.items[0].start_offset = start_offset;
}

int epochs_clear(struct epochs *e)
{
    if (e->entries.count == 0)
        return 0;
    struct saved old = save(e);
    vec_clear(&e->entries);
    return store_or_restore(e, old);
}

int32_t epochs_latest(const struct epochs *e, int64_t *start_offset)
{
    const struct epoch_entry *last =
        e->entries.count > 0 ? &e->entries.items[e->entries.count - 1] : nullptr;
    if (start_offset != nullptr)
        *start_offset = last ? last->start_offset : -1;
    return last ? last->epoch : -1;
}

int32_t epochs_at(const struct epochs *e, int64_t offset)
{
    size_t above = SEARCH(i, e->entries.count, e->entries.items[i].start_offset <= offset);
    return above > 0 ? e->entries.items[above - 1].epoch : -1;
}

bool epochs_contradict(const struct epochs *e, int64_t start_offset, const struct batch_header *h)
{
    return batch_last_offset(h) >= start_offset && h->leader_epoch != -1 &&
           (h->leader_epoch != epochs_at(e, batch_last_offset(h)) ||
            epochs_split(e, start_offset, h));
}

bool epochs_split(const struct epochs *e, int64_t start_offset, const struct batch_header *h)
{
    return epochs_at(e, MAX(h->base_offset, start_offset)) != epochs_at(e, batch_last_offset(h));
}

void epochs_end(const struct epochs *e, int32_t asked, int64_t log_end_offset, int32_t *epoch,
                int64_t *end_offset)
{
    *epoch = -1;
    *end_offset = -1;
    for (size_t i = e->entries.count; i > 0; i--) {
        if (e->entries.items[i - 1].epoch > asked)
            continue;
        *epoch = e->entries.items[i - 1].epoch;
        *end_offset = i < e->entries.count ? e->entries.items[i].start_offset : log_end_offset;
        return;
    }
}

int64_t epochs_begin(const struct epochs *e)
{
    return e->entries.count > 0 ? e->entries.items[0].start_offset : -1;
}
