/* The lock and the marker file of the quorum folder. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coord/quorum/quorum_internal.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/text_checksum.h"

#define MARKER "quorum.properties"
constexpr int MARKER_BYTES = 2048;

static int read_failed(const char *path, int err)
{
    LOG_ERROR("cannot read the marker of the quorum folder", "path=%s error=\"%s\"", path,
              strerror(err));
    return -err;
}

int file_read_text(const char *path, char *text, size_t size)
{
    FILE *file = fopen(path, "re");
    text[0] = '\0';
    if (file == nullptr)
        return -errno;
    text[fread(text, 1, size - 1, file)] = '\0';
    int err = ferror(file) ? -EIO : 0;
    fclose(file);
    return err;
}

int marker_read(const char *dir, struct quorum_marker *out)
{
    char path[4096], text[MARKER_BYTES], *rest = text, *line;
    *out = (struct quorum_marker){.node_id = -1};
    snprintf(path, sizeof(path), "%s/" MARKER, dir);
    int err = file_read_text(path, text, sizeof(text));
    if (err != 0)
        return err == -ENOENT ? 0 : read_failed(path, -err);
    bool damaged = text_checksum_check(text) == TEXT_DAMAGED;
    while ((line = strsep(&rest, "\r\n")) != nullptr) {
        char *value = strchr(line, '=');
        if (value == nullptr)
            continue;
        *value++ = '\0';
        if (strcmp(line, "node.id") == 0)
            out->node_id = (int32_t)strtol(value, nullptr, 10);
        else if (strcmp(line, "raft.id") == 0)
            out->raft_id = strtoull(value, nullptr, 10);
        else if (strcmp(line, "restored") == 0)
            out->restored = strtoull(value, nullptr, 10);
        else if (strcmp(line, "restoring") == 0)
            out->restoring = true, out->from_file = strcmp(value, "file") == 0;
        else if (strcmp(line, "moved") == 0)
            out->moved = true;
        else if (strcmp(line, "cluster.id") == 0)
            snprintf(out->cluster_id, sizeof(out->cluster_id), "%s", value);
        else if (strcmp(line, "address") == 0)
            snprintf(out->address, sizeof(out->address), "%s", value);
    }
    if (damaged || out->raft_id == 0 || raft_id_node(out->raft_id) != out->node_id) {
        LOG_ERROR("the marker of the quorum folder is damaged", "path=%s", path);
        *out = (struct quorum_marker){.node_id = -1, .damaged = true};
    }
    return 0;
}

int file_sync(FILE *file)
{
    return fflush(file) == 0 && fsync(fileno(file)) == 0 ? 0 : -errno;
}

int folder_sync(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    int err = fsync(fd) == 0 ? 0 : -errno;
    close(fd);
    return err;
}

/* Writes a new file and renames it. The folder is synced, too: if the marker got lost, this node
 * could vote twice in a term. */
static int write_file(const char *dir, const struct quorum_marker *m)
{
    char path[4096], temporary[4096], checksum[TEXT_CHECKSUM_SIZE];
    struct buffer text = {0};
    snprintf(path, sizeof(path), "%s/" MARKER, dir);
    snprintf(temporary, sizeof(temporary), "%s/" MARKER ".new", dir);
    FILE *file = fopen(temporary, "we");
    if (file == nullptr)
        return -errno;
    buffer_printf(&text, "node.id=%d\nraft.id=%llu\ncluster.id=%s\naddress=%s\n", m->node_id,
                  m->raft_id, m->cluster_id, m->address);
    if (m->restored != 0)
        buffer_printf(&text, "restored=%" PRIu64 "\n", m->restored);
    if (m->moved)
        buffer_printf(&text, "moved=true\n");
    if (m->restoring)
        buffer_printf(&text, "restoring=%s\n", m->from_file ? "file" : "log");
    buffer_append(&text, "", 1);
    text_checksum_make((const char *)text.data, checksum);
    fprintf(file, "%s%s", checksum, (const char *)text.data);
    buffer_deinit(&text);
    bool ok = SYNC(QUORUM_MARKER, file_sync(file)) == 0;
    ok = fclose(file) == 0 && ok;
    if (!ok || rename(temporary, path) != 0)
        return -errno;
    return SYNC(QUORUM_MARKER_NAME, folder_sync(dir));
}

void marker_write(const char *dir, const struct quorum_marker *marker)
{
    int err = write_file(dir, marker);
    if (err != 0) {
        LOG_ERROR("cannot write the marker of the quorum folder, stopping", "dir=%s error=\"%s\"",
                  dir, strerror(-err));
        abort();
    }
}

int marker_lock(const char *dir)
{
    char path[4096];
    snprintf(path, sizeof(path), "%s/lock", dir);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) != 0) {
        int err = errno == EWOULDBLOCK ? EBUSY : errno;
        LOG_ERROR("cannot lock the quorum folder", "dir=%s reason=\"%s\"", dir,
                  err == EBUSY ? "in use by another process" : strerror(err));
        if (fd >= 0)
            close(fd);
        return -err;
    }
    return fd;
}

bool marker_folder_empty(const char *dir)
{
    DIR *folder = opendir(dir);
    if (folder == nullptr)
        return true;
    bool empty = true;
    const struct dirent *entry;
    while (empty && (entry = readdir(folder)) != nullptr)
        empty = strncmp(entry->d_name, "metadata", 8) != 0 &&
                strncmp(entry->d_name, "open-", 5) != 0 &&
                strncmp(entry->d_name, "snapshot-", 9) != 0 && entry->d_name[0] != '0';
    closedir(folder);
    return empty;
}

int file_replace(const char *temporary, const char *path)
{
    char dir[4096];
    snprintf(dir, sizeof(dir), "%s", path);
    int fd = open(temporary, O_RDONLY | O_CLOEXEC);
    int err =
        fd >= 0 && SYNC(QUORUM_FILE, fsync(fd)) == 0 && rename(temporary, path) == 0 ? 0 : -errno;
    if (fd >= 0)
        close(fd);
    return err != 0 ? err : SYNC(QUORUM_FILE_NAME, folder_sync(dirname(dir)));
}

/* Deletes a folder that has only files in it. */
static int folder_delete(const char *dir)
{
    DIR *folder = opendir(dir);
    if (folder == nullptr)
        return errno == ENOENT ? 0 : -errno;
    int err = 0;
    const struct dirent *entry;
    while ((entry = readdir(folder)) != nullptr) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            unlinkat(dirfd(folder), entry->d_name, 0) != 0)
            err = -errno;
    }
    closedir(folder);
    return err == 0 && rmdir(dir) != 0 ? -errno : err;
}

int folder_replace(const char *dir, const char *aside)
{
    int err = folder_delete(aside != nullptr ? aside : dir);
    if (err == 0 && aside != nullptr && rename(dir, aside) != 0 && errno != ENOENT)
        err = -errno;
    if (err == 0 && mkdir(dir, 0755) != 0)
        err = -errno;
    return err;
}
