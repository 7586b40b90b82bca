/* See names.h. */
#include "tests/sim/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/vec.h"
#include "replication/log/files/fs.h"

struct all {
    struct name **items;
    size_t count;
};

static const char *leaf_of(const char *path)
{
    const char *slash = path != nullptr ? strrchr(path, '/') : nullptr;
    return slash != nullptr ? slash + 1 : path;
}

static char *copy_of(const char *text)
{
    return text != nullptr ? mem_strdup(text) : nullptr;
}

void name_will_change(struct name *n, int64_t now)
{
    n->changed_last_at = now;
    if (n->changed_at != 0)
        return;
    n->old_leaf = copy_of(leaf_of(n->path));
    n->old_parent = n->parent;
    n->changed_at = now;
}

void name_settle(struct name *n)
{
    free(n->old_leaf);
    *n = (struct name){.id = n->id, .path = n->path, .parent = n->parent};
}

void name_synced(struct name *n, int64_t folder)
{
    if (n->changed_at != 0 && (n->parent == folder || n->old_parent == folder))
        name_settle(n);
}

void name_copy(struct name *to, const struct name *from)
{
    *to = *from;
    to->path = copy_of(from->path);
    to->old_leaf = copy_of(from->old_leaf);
}

void name_deinit(struct name *n)
{
    free(n->path);
    free(n->old_leaf);
    *n = (struct name){0};
}

static struct name *by_id(struct all all, int64_t id)
{
    FOR_EACH (n, all.items, all.count)
        if ((*n)->id == id)
            return *n;
    return nullptr;
}

static const char *final_leaf(const struct name *n)
{
    return n->lasts ? leaf_of(n->path) : n->old_leaf;
}

static int64_t final_parent(const struct name *n)
{
    return n->lasts ? n->parent : n->old_parent;
}

/* Whether a later change that lasts shows that the change of `n` is on the disk, too. */
static bool is_implied(struct all all, const struct name *n)
{
    FOR_EACH (it, all.items, all.count) {
        const struct name *other = *it;
        bool is_beside = other->parent == n->parent || other->parent == n->old_parent ||
                         other->old_parent == n->parent;
        if (other->lasts && is_beside && other->changed_last_at >= n->changed_at)
            return true;
    }
    return false;
}

/* Returns false if the file has no name after the power cut. */
static bool final_path(struct all all, const struct name *n, char path[FS_PATH_MAX])
{
    if (n == nullptr || final_leaf(n) == nullptr)
        return false;
    if (final_parent(n) == 0)
        return n->path != nullptr && snprintf(path, FS_PATH_MAX, "%s", n->path) > 0;
    if (!final_path(all, by_id(all, final_parent(n)), path))
        return false;
    size_t size = strlen(path);
    return snprintf(path + size, FS_PATH_MAX - size, "/%s", final_leaf(n)) > 0;
}

/* Returns false if all changes last. */
static bool choose(struct all all, struct rng *rng)
{
    enum { ALL, NONE, OLDER, ONE, WAYS } way = rng_below(rng, WAYS);
    int64_t pivot = 0, changed = 0;
    FOR_EACH (n, all.items, all.count)
        if ((*n)->changed_at != 0 && rng_below(rng, (uint64_t)++changed) == 0)
            pivot = (*n)->changed_at;
    FOR_EACH (it, all.items, all.count) {
        struct name *n = *it;
        bool drawn = way == ALL || (way == OLDER && n->changed_at < pivot) ||
                     (way == ONE && n->changed_at == pivot);
        n->lasts = n->changed_at == 0 || drawn;
    }
    for (bool again = true; again;) {
        again = false;
        FOR_EACH (n, all.items, all.count)
            if (!(*n)->lasts && is_implied(all, *n))
                again = (*n)->lasts = true;
    }
    return changed > 0 && way != ALL;
}

void names_crash(struct name **names, size_t count, struct rng *rng)
{
    struct all all = {names, count};
    VEC(char *) paths = {0};
    if (choose(all, rng)) {
        char path[FS_PATH_MAX];
        FOR_EACH (n, names, count)
            vec_push(&paths, final_path(all, *n, path) ? mem_strdup(path) : nullptr);
    }
    for (size_t i = 0; i < paths.count; i++) {
        free(names[i]->path);
        names[i]->path = paths.items[i];
        names[i]->parent = final_parent(names[i]);
    }
    FOR_EACH (n, names, count)
        name_settle(*n);
    vec_deinit(&paths);
}
