/* Finds the mount of a folder by its path, because devices do not tell: a volume, a folder of the
 * host and the container's root can all be on the same one. */
#include "cli/node/lasting.h"

#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/output/say.h"
#include "proto/text/names.h"

/* The folder may not exist yet. Then its nearest parent counts. */
static bool resolve(const char *folder, char real[PATH_MAX])
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s%s", folder[0] == '/' ? "/" : "./", folder);
    while (realpath(path, real) == nullptr) {
        char *slash = strrchr(path, '/');
        if (slash == nullptr)
            return false;
        slash[slash == path] = '\0';
    }
    return true;
}

static bool mount_find(const char *real, char found[PATH_MAX])
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    if (mounts == nullptr)
        return false;
    snprintf(found, PATH_MAX, "/");
    for (const struct mntent *m; (m = getmntent(mounts)) != nullptr;) {
        size_t size = strlen(m->mnt_dir);
        if (size > strlen(found) && strncmp(real, m->mnt_dir, size) == 0 &&
            (real[size] == '/' || real[size] == '\0'))
            snprintf(found, PATH_MAX, "%s", m->mnt_dir);
    }
    endmntent(mounts);
    return true;
}

int lasting_check(const char *url)
{
    const char *temporary = getenv("MILLRACE_TEMPORARY_MOUNTS");
    const char *folder = strncmp(url, "file://", 7) == 0 ? url + 7 : url;
    char real[PATH_MAX], mount[PATH_MAX];
    if (temporary == nullptr || strstr(folder, "://") != nullptr)
        return STATUS_DONE;
    if (!resolve(folder, real) || !mount_find(real, mount))
        return say(STATUS_REFUSED, "cannot find the mount of %s: %s", folder, strerror(errno));
    struct slice rest = slice_from_text(temporary), one;
    while (names_next(&rest, &one))
        if (slice_equals_text(one, mount))
            return say(STATUS_REFUSED,
                       "no backup was made: %s would be deleted with this container. Use /backup, "
                       "which is millrace-backup beside docker-compose.yml, or mount a folder",
                       folder);
    return STATUS_DONE;
}
