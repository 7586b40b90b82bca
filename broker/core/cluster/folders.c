/* Compares the log folders with each other, and their owners with the configuration. */
#include "broker/core/cluster/folders.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/logging.h"

static int refuse_node(const char *dir, int32_t owner, int32_t self)
{
    LOG_ERROR("a log folder belongs to another node",
              "dir=%s node.id=%d this=%d way_out=\"set log.dirs to this node's own folder, or "
              "node.id to the id in the folder; into an empty folder the node copies its data from "
              "the other nodes\"",
              dir, owner, self);
    return -EINVAL;
}

static int refuse_cluster(const char *dir, const char *owner, const char *right)
{
    LOG_ERROR("a log folder belongs to another cluster",
              "dir=%s cluster.id=%s right=%s way_out=\"set log.dirs to a folder of this cluster\"",
              dir, owner, right);
    return -EINVAL;
}

static bool refuse_half_restored(const char *dir)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/" FOLDER_RESTORING, dir);
    if (access(path, F_OK) != 0)
        return false;
    LOG_ERROR("a restore into a log folder has not finished",
              "dir=%s way_out=\"wait for it, or empty the folders and restore again\"", dir);
    return true;
}

char *folders_full_path(char *path)
{
    char folder[PATH_MAX], whole[PATH_MAX];
    const char *rest = strncmp(path, "./", 2) == 0 ? path + 2 : path;
    if (*path == '/' || getcwd(folder, sizeof(folder)) == NULL ||
        snprintf(whole, sizeof(whole), "%s/%s", folder, rest) >= (int)sizeof(whole))
        return path;
    free(path);
    return mem_strdup(whole);
}

bool folders_are_same(const char *a, const char *b)
{
    struct stat x, y;
    return strcmp(a, b) == 0 ||
           (stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino);
}

/* Whether `inner` lies directly in `outer`, where its name means that it is being deleted. */
static bool is_doomed(const char *outer, const char *inner)
{
    char path[PATH_MAX];
    if (realpath(inner, path) == NULL)
        return false;
    char *slash = strrchr(path, '/');
    if (!replicas_deletes_folder(slash + 1))
        return false;
    slash[slash == path] = '\0';
    return folders_are_same(path, outer);
}

int folders_tell_apart(char **dirs, int *count)
{
    int kept = 0;
    for (int i = 0; i < *count; i++) {
        int same = 0;
        while (same < kept && !folders_are_same(dirs[same], dirs[i]))
            same++;
        if (same == kept) {
            dirs[kept++] = dirs[i];
            continue;
        }
        LOG_WARN("log.dirs names a folder twice, it counts once", "dir=%s same=%s", dirs[i],
                 dirs[same]);
        free(dirs[i]);
    }
    *count = kept;
    for (int i = 0; i < kept * kept; i++) {
        const char *outer = dirs[i / kept], *inner = dirs[i % kept];
        if (!is_doomed(outer, inner))
            continue;
        LOG_ERROR("a log folder lies in another one, where folders with such a name are deleted",
                  "dir=%s in=%s way_out=\"rename the folder, and change log.dirs\"", inner, outer);
        return -EINVAL;
    }
    return 0;
}

int folders_check(const struct config *c, char *const *dirs, int count, char cluster_id[64])
{
    int32_t self = (int32_t)config_number(c, CONFIG_NODE_ID);
    const char *wanted = config_text(c, CONFIG_CLUSTER_ID);
    snprintf(cluster_id, 64, "%s", wanted != NULL ? wanted : "");
    bool any = false;
    for (int i = 0; i < count; i++) {
        struct folder_owner owner;
        if (refuse_half_restored(dirs[i]))
            return -EINVAL;
        if (replicas_folder_owner(&fs_real, dirs[i], &owner) != 0)
            continue;
        if (owner.node_id >= 0 && owner.node_id != self)
            return refuse_node(dirs[i], owner.node_id, self);
        if (owner.cluster_id[0] == '\0')
            continue;
        if (cluster_id[0] != '\0' && strcmp(cluster_id, owner.cluster_id) != 0)
            return refuse_cluster(dirs[i], owner.cluster_id, cluster_id);
        snprintf(cluster_id, 64, "%s", owner.cluster_id);
        any = true;
    }
    if (!any)
        cluster_id[0] = '\0';
    return 0;
}
