/*
 * meta.properties tells to which node and cluster a log folder belongs. The format is that of
 * Apache Kafka.
 *
 *   checksum=1c291ca3                     of the other lines; Kafka skips it
 *   version=1
 *   cluster.id=bWlsbHJhY2UtdGVzdHMtMQ     written when the node has joined its cluster
 *   node.id=1
 *   directory.id=6x-Xc0SbQnG3lTzVqWq5mA   random, created with the file
 *
 * While the folder relies on a journal, the node's id is followed by " journal=<id>" and advice.
 * Software that would not replay the journal does not understand that line, and refuses the folder.
 *
 * Folders of another node or cluster are not touched, because their offsets would be taken for this
 * node's. A file with a wrong checksum counts as a missing one, so the folder gets a new id.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "proto/base/text_checksum.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"

#define FILE_NAME "meta.properties"
constexpr int FILE_BYTES_MAX = 65536;
#define JOURNAL        " journal="
#define JOURNAL_ADVICE " (start the newer version, and stop it cleanly)"

static void file_path(const struct log_dir *dir, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/" FILE_NAME, dir->path);
}

/* The value of a key, up to the end of the line. A null slice if the key is missing. */
static struct slice value_of(const char *text, const char *key)
{
    size_t size = strlen(key);
    for (const char *line = text; line != nullptr; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, key, size) == 0 && line[size] == '=')
            return slice_of(line + size + 1, strcspn(line + size + 1, "\r\n"));
    }
    return SLICE_NULL;
}

/* As fs_read_text(). -EBADMSG: the checksum is wrong. */
static int read_checked(const struct fs *fs, const char *path, char **text)
{
    int err = fs_read_text(fs, path, text, FILE_BYTES_MAX);
    if (err != 0 || text_checksum_check(*text) != TEXT_DAMAGED)
        return err;
    free(*text);
    *text = nullptr;
    return -EBADMSG;
}

static int write_checked(struct replicas *rs, const struct log_dir *dir, const char *lines)
{
    char path[FS_PATH_MAX], checksum[TEXT_CHECKSUM_SIZE];
    struct buffer text = {0};
    text_checksum_make(lines, checksum);
    buffer_printf(&text, "%s%s", checksum, lines);
    buffer_append(&text, "", 1);
    file_path(dir, path);
    int err = fs_write_text(rs->fs, path, (const char *)text.data);
    if (err != 0)
        LOG_WARN("could not write whose log folder it is", "file=%s error=\"%s\"", path,
                 strerror(-err));
    buffer_deinit(&text);
    return err;
}

static int store(struct replicas *rs, const struct log_dir *dir, struct slice cluster_id,
                 struct slice directory_id)
{
    struct buffer text = {0};
    buffer_printf(&text, "version=1\n");
    if (!slice_is_null(cluster_id))
        buffer_printf(&text, "cluster.id=" SLICE_FMT "\n", SLICE_ARG(cluster_id));
    buffer_printf(&text, "node.id=%" PRId32, rs->options.node_id);
    if (dir->journal_id != 0)
        buffer_printf(&text, JOURNAL "%" PRId64 JOURNAL_ADVICE, dir->journal_id);
    if (!slice_is_null(directory_id))
        buffer_printf(&text, "\ndirectory.id=" SLICE_FMT, SLICE_ARG(directory_id));
    buffer_printf(&text, "\n");
    buffer_append(&text, "", 1);
    int err = write_checked(rs, dir, (const char *)text.data);
    buffer_deinit(&text);
    return err;
}

int meta_properties_load(struct replicas *rs, struct log_dir *dir)
{
    char path[FS_PATH_MAX], *text;
    file_path(dir, path);
    int err = read_checked(rs->fs, path, &text);
    if (err == -EBADMSG)
        LOG_ERROR("meta.properties is damaged, writing a new one", "file=%s", path);
    if (err == -ENOENT || err == -EBADMSG) {
        dir->is_new = true;
        uuid_to_text(rng_system_uuid(), dir->id);
        err = store(rs, dir, SLICE_NULL, slice_from_text(dir->id));
        return err == -ENOSPC || err == -EROFS ? 0 : err;
    }
    if (err != 0)
        return err;
    char self[16];
    snprintf(self, sizeof(self), "%" PRId32, rs->options.node_id);
    struct slice node_id = value_of(text, "node.id");
    const char *journal = strstr(text, JOURNAL);
    if (journal != nullptr && !slice_is_null(node_id)) {
        dir->journal_id = strtoll(journal + strlen(JOURNAL), nullptr, 10);
        node_id.size = strcspn((const char *)node_id.data, " \r\n");
    }
    if (!slice_is_null(node_id) && !slice_equals_text(node_id, self)) {
        LOG_ERROR("a log folder belongs to another node", "file=%s node.id=" SLICE_FMT " right=%s",
                  path, SLICE_ARG(node_id), self);
        err = -EINVAL;
    }
    dir->is_new = slice_is_null(value_of(text, "cluster.id"));
    struct uuid id;
    if (uuid_from_text(value_of(text, "directory.id"), &id) == 0)
        uuid_to_text(id, dir->id);
    free(text);
    return err;
}

int meta_properties_note_journal(struct log_dir *dir, int64_t id)
{
    struct replicas *rs = dir->owner;
    char path[FS_PATH_MAX], *text;
    file_path(dir, path);
    mutex_lock(&dir->meta_lock);
    int64_t before = dir->journal_id;
    int err = read_checked(rs->fs, path, &text);
    dir->journal_id = id;
    if (err == 0)
        err = store(rs, dir, value_of(text, "cluster.id"), value_of(text, "directory.id"));
    if (err != 0)
        dir->journal_id = before;
    mutex_unlock(&dir->meta_lock);
    free(text);
    return err;
}

int replicas_folder_owner(const struct fs *fs, const char *path, struct folder_owner *out)
{
    char file[FS_PATH_MAX], *text;
    *out = (struct folder_owner){.node_id = -1};
    snprintf(file, sizeof(file), "%s/" FILE_NAME, path);
    int err = read_checked(fs, file, &text);
    if (err != 0)
        return err;
    struct slice node_id = value_of(text, "node.id"), cluster_id = value_of(text, "cluster.id");
    if (!slice_is_null(node_id))
        out->node_id = (int32_t)strtol((const char *)node_id.data, nullptr, 10);
    snprintf(out->cluster_id, sizeof(out->cluster_id), SLICE_FMT, SLICE_ARG(cluster_id));
    free(text);
    return 0;
}

bool replicas_disk_is_new(const struct replicas *rs)
{
    for (int i = 0; i < rs->dirs_count; i++)
        if (rs->dirs[i].is_new)
            return true;
    return false;
}

/* Reads the folder's file again; the caller frees the text. NULL: it cannot be read, which was
 * logged when it was loaded. */
static char *reload(struct replicas *rs, const struct log_dir *dir, char path[FS_PATH_MAX])
{
    char *text = nullptr;
    file_path(dir, path);
    return !dir->failed && read_checked(rs->fs, path, &text) == 0 ? text : nullptr;
}

bool replicas_are_of(struct replicas *rs, struct slice cluster_id)
{
    bool all = true;
    for (int i = 0; i < rs->dirs_count; i++) {
        char path[FS_PATH_MAX], *text = reload(rs, &rs->dirs[i], path);
        struct slice known = text != nullptr ? value_of(text, "cluster.id") : SLICE_NULL;
        if (!slice_is_null(known) && !slice_equal(known, cluster_id)) {
            LOG_ERROR("a log folder belongs to another cluster",
                      "file=%s cluster.id=" SLICE_FMT " right=" SLICE_FMT, path, SLICE_ARG(known),
                      SLICE_ARG(cluster_id));
            all = false;
        }
        free(text);
    }
    return all;
}

void replicas_note_cluster(struct replicas *rs, struct slice cluster_id)
{
    for (int i = 0; i < rs->dirs_count; i++) {
        mutex_lock(&rs->dirs[i].meta_lock);
        char path[FS_PATH_MAX], id[UUID_TEXT_SIZE], *text = reload(rs, &rs->dirs[i], path);
        if (text != nullptr && slice_is_null(value_of(text, "cluster.id"))) {
            struct slice directory_id = value_of(text, "directory.id");
            uuid_to_text(rng_system_uuid(), id);
            (void)store(rs, &rs->dirs[i], cluster_id,
                        slice_is_null(directory_id) ? slice_from_text(id) : directory_id);
        } else if (text != nullptr && text_checksum_check(text) == TEXT_UNCHECKED) {
            (void)write_checked(rs, &rs->dirs[i], text);
        }
        free(text);
        mutex_unlock(&rs->dirs[i].meta_lock);
        writer_resume(rs->dirs[i].writer);
    }
}
