/* Compares the log folders with each other, and their owners with the configuration. */
#include "broker/core/cluster/folders.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coord/image/image_resources.h"
#include "coord/image/image_tier.h"
#include "proto/base/logging.h"
#include "proto/base/time_text.h"
#include "proto/restore_marks.h"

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
    if (*path == '/' || getcwd(folder, sizeof(folder)) == nullptr ||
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
    if (realpath(inner, path) == nullptr)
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
    snprintf(cluster_id, 64, "%s", wanted != nullptr ? wanted : "");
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

static long long restored_number(const struct image *img, struct slice name)
{
    char text[24];
    struct slice value = image_resource_config(img, RESOURCE_TIER, TIER_RESOURCE, name);
    snprintf(text, sizeof(text), SLICE_FMT, SLICE_ARG(value));
    return strtoll(text, nullptr, 10);
}

/* The file goes once it fits, because a later recovery may bring other metadata. */
static int origin_check(const char *dir, const struct image *img)
{
    char path[PATH_MAX], text[FOLDER_ORIGIN_SIZE] = "", own[32], right[32] = "none", *plan;
    snprintf(path, sizeof(path), "%s/" FOLDER_ORIGIN, dir);
    FILE *file = fopen(path, "re");
    if (file == nullptr)
        return 0;
    (void)!fgets(text, sizeof(text), file);
    fclose(file);
    long long own_ms = strtoll(text, &plan, 10);
    long long right_ms = restored_number(img, SLICE(RESTORED_FROM_MS));
    if (own_ms == right_ms &&
        strtoll(plan, nullptr, 10) == restored_number(img, SLICE(RESTORED_PLAN))) {
        unlink(path);
        return 0;
    }
    time_text(own_ms, own);
    if (right_ms > 0)
        time_text(right_ms, right);
    LOG_ERROR("this node was restored from another backup than the metadata, or with other options",
              "dir=%s backup=%s right=%s way_out=\"stop all nodes, empty their folders, and "
              "restore each of --nodes with the same command\"",
              dir, own, right);
    return -EINVAL;
}

int folders_check_origin(const struct config *c, const struct image *img)
{
    int err = 0;
    struct slice rest = slice_from_text(config_text(c, CONFIG_LOG_DIRS)), name;
    while (err == 0 && slice_next(&rest, ',', &name)) {
        char *dir = slice_to_text(name);
        err = origin_check(dir, img);
        free(dir);
    }
    return err;
}
