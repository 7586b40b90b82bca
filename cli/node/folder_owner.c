/* See folder_owner.h. */
#include "cli/node/folder_owner.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/logging.h"

/* Finds the nearest folder above `path` that exists. It overwrites `path`. */
static int parent_stat(char *path, struct stat *out)
{
    for (;;) {
        path = dirname(path);
        if (stat(path, out) == 0)
            return 0;
        if (strcmp(path, ".") == 0 || strcmp(path, "/") == 0)
            return -errno;
    }
}

/* seteuid() switches root's capabilities off, so they are switched on again. */
static int become(const struct stat *owner)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct held[_LINUX_CAPABILITY_U32S_3];
    bool done = syscall(SYS_capget, &header, held) == 0 && setegid(owner->st_gid) == 0 &&
                seteuid(owner->st_uid) == 0 && syscall(SYS_capset, &header, held) == 0;
    return done ? 0 : -errno;
}

int folder_owner_enter(const struct config *c)
{
    char dir[PATH_MAX];
    struct stat owner;
    int err = config_quorum_dir(c, dir, sizeof(dir));
    if (err != 0)
        return err;
    /* The node creates the quorum folder itself. The folder above may be shared by a group. */
    int found = stat(dir, &owner) == 0 ? 0 : -errno;
    bool known = found == 0 && owner.st_uid != 0;
    if (!known && ((geteuid() != 0 && found != -EACCES) || parent_stat(dir, &owner) != 0))
        return 0;
    if (owner.st_uid == geteuid() || (geteuid() == 0 && become(&owner) == 0))
        return 0;
    fprintf(stderr,
            "millrace: %s belongs to user %u, who could not use this command's files. Run it as "
            "that user: sudo -u '#%u' ...\n",
            dir, owner.st_uid, owner.st_uid);
    return -EPERM;
}

void folder_owner_leave(void)
{
    if (getuid() != 0 || geteuid() == 0)
        return;
    CHECK(seteuid(0) == 0 && setegid(getgid()) == 0);
    prctl(PR_SET_DUMPABLE, 1); /* a change of the user has cleared it */
}

void folder_owner_warn(const struct config *c)
{
    char dir[PATH_MAX];
    struct stat owner;
    if (geteuid() == 0 && config_quorum_dir(c, dir, sizeof(dir)) == 0 && stat(dir, &owner) == 0 &&
        owner.st_uid != 0)
        LOG_WARN("root runs this node in the folder of another user",
                 "dir=%s owner=%u next=\"run chown -R on the node's folders before that user "
                 "starts it again\"",
                 dir, owner.st_uid);
}
