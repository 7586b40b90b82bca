/* See shelf_note.h. */
#include "replication/replicas/shelf_note.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mutant.h"
#include "proto/base/text_checksum.h"

#define FILE_NAME "deleted"
constexpr int BYTES_MAX = 1024;

int shelf_note_write(const struct fs *fs, const char *folder, const struct shelf_note *note)
{
    const struct checkpointed *c = &note->checkpointed;
    char path[FS_PATH_MAX], checksum[TEXT_CHECKSUM_SIZE], text[BYTES_MAX];
    struct buffer lines = {0};
    buffer_printf(&lines,
                  "0 %d %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 "\n",
                  note->clean, note->bytes, c->first_offset, c->recovery_point, c->high_watermark,
                  c->log_start, c->cleaned_offset);
    log_report_print(&note->report, &lines);
    buffer_append(&lines, "\n", sizeof("\n"));
    text_checksum_make((const char *)lines.data, checksum);
    snprintf(text, sizeof(text), "%s%s", checksum, (const char *)lines.data);
    buffer_deinit(&lines);
    snprintf(path, sizeof(path), "%s/" FILE_NAME, folder);
    return note->bytes > 0 ? fs_write_text(fs, path, text) : fs_put_text(fs, path, text);
}

int shelf_note_sync(const struct fs *fs, const char *folder)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/" FILE_NAME, folder);
    int err = SYNC(SHELF_NOTE, fs_sync_path(fs, path));
    if (err == 0)
        err = SYNC(SHELF_NOTE_NAME, fs->sync_dir(fs->arg, folder));
    fs_folder_of(folder, path);
    return err == 0 ? SYNC(SHELVED_FOLDER, fs->sync_dir(fs->arg, path)) : err;
}

static int parse(char *text, struct shelf_note *note)
{
    struct checkpointed *c = &note->checkpointed;
    int64_t version = -1, clean = 0;
    int64_t *numbers[] = {
        &version,           &clean,        &note->bytes,      &c->first_offset, &c->recovery_point,
        &c->high_watermark, &c->log_start, &c->cleaned_offset};
    char *at = strchr(text, '\n');
    if (at == nullptr || text_checksum_check(text) != TEXT_INTACT)
        return -EBADMSG;
    FOR_EACH (number, numbers, ARRAY_COUNT(numbers))
        **number = strtoll(at, &at, 10);
    note->clean = clean != 0;
    const char *report = at + 1;
    return version == 0 && *at == '\n' ? log_report_parse(&report, &note->report) : -EBADMSG;
}

int shelf_note_read(const struct fs *fs, const char *folder, struct shelf_note *note)
{
    char path[FS_PATH_MAX], *text = nullptr;
    *note = (struct shelf_note){0};
    snprintf(path, sizeof(path), "%s/" FILE_NAME, folder);
    int err = fs_read_text(fs, path, &text, BYTES_MAX);
    if (err == 0)
        err = parse(text, note);
    free(text);
    return err;
}

int shelf_note_remove(const struct fs *fs, const char *folder)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/" FILE_NAME, folder);
    int err = fs->remove(fs->arg, path);
    return err == -ENOENT ? 0 : err;
}
