/* See modes.h. */
#include "replication/log/files/modes.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/text/regex.h"
#include "replication/log/files/fs.h"

constexpr int LOG_DIR_LEVELS = 2; /* quorum/raft/FILE */

#define OWN_NAMES                                                                                  \
    ".+-[0-9]+(\\..+-(stray|delete|deleted|future))?|.*[-.]checkpoint(\\.tmp)?|\\.millrace-.*|"    \
    "\\.lock|\\.kafka_cleanshutdown|(quorum|meta\\.properties|restore-point|bootstrap\\.users).*|" \
    "tier-cache"

struct closing {
    const char *dir;
    int levels;
    struct regex *own; /* only for a log folder */
    bool is_shared;
};

static int close_entry(void *arg, const char *name)
{
    const struct closing *c = arg;
    char path[FS_PATH_MAX];
    struct stat st;
    if (snprintf(path, sizeof(path), "%s/%s", c->dir, name) < (int)sizeof(path) &&
        lstat(path, &st) == 0 && !S_ISLNK(st.st_mode))
        modes_close(path, c->levels);
    return 0;
}

void modes_close(const char *path, int levels)
{
    struct stat st;
    if (stat(path, &st) != 0 || (st.st_mode & S_IRWXO) == 0 || st.st_uid != geteuid() ||
        (st.st_mode & S_ISVTX) != 0)
        return;
    if (S_ISDIR(st.st_mode) && levels > 0)
        (void)!fs_real.list(nullptr, path, close_entry,
                            &(struct closing){.dir = path, .levels = levels - 1});
    (void)chmod(path, st.st_mode & ALLPERMS & ~(mode_t)S_IRWXO);
}

static int close_own(void *arg, const char *name)
{
    struct closing *c = arg;
    if (regex_matches(c->own, slice_from_text(name)))
        return close_entry(c, name);
    c->is_shared = c->is_shared || strcmp(name, "lost+found") != 0;
    return 0;
}

void modes_close_log_dir(const char *dir)
{
    struct stat st;
    struct closing c = {.dir = dir, .levels = LOG_DIR_LEVELS};
    if (stat(dir, &st) != 0 || (st.st_mode & S_IRWXO) == 0)
        return;
    CHECK(regex_new(REGEX_NAMES, SLICE(OWN_NAMES), &c.own, nullptr) == 0);
    if (fs_real.list(nullptr, dir, close_own, &c) == 0 && !c.is_shared)
        modes_close(dir, 0);
    regex_free(c.own);
}
