/* Finds log folders whose names have a blank too many. */
#include "broker/core/config/folder_names.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/logging.h"
#include "proto/base/slice.h"

static bool is_used(const char *dir)
{
    static const char *const FILES[] = {"meta.properties", "quorum/quorum.properties"};
    char path[2 * PATH_MAX];
    for (int i = 0; i < 2; i++)
        if (snprintf(path, sizeof(path), "%s/%s", dir, FILES[i]) < PATH_MAX &&
            access(path, F_OK) == 0)
            return true;
    return false;
}

/* Writes the name that holds the data of `entry`, or `entry` itself. */
static void find(struct slice entry, char name[PATH_MAX])
{
    static const char *const BLANKS[][2] = {{"", ""}, {"", " "}, {" ", ""}, {" ", " "}};
    for (size_t i = 0; i < ARRAY_COUNT(BLANKS); i++) {
        snprintf(name, PATH_MAX, "%s" SLICE_FMT "%s", BLANKS[i][0], SLICE_ARG(entry), BLANKS[i][1]);
        if (!is_used(name))
            continue;
        if (i > 0)
            LOG_WARN(
                "a log folder has a blank too many in its name",
                "dir=\"%s\" wanted=\"" SLICE_FMT
                "\" next=\"while the node is stopped, rename the folder to the intended name\"",
                name, SLICE_ARG(entry));
        return;
    }
    snprintf(name, PATH_MAX, SLICE_FMT, SLICE_ARG(entry));
}

char *folder_names_find(const char *list)
{
    char name[PATH_MAX];
    int entries = 1;
    for (const char *at = list; *at != '\0'; at++)
        entries += *at == ',';
    size_t size = strlen(list) + 2 * (size_t)entries + 1, used = 0;
    char *found = mem_zalloc(size);
    while (*list != '\0') {
        size_t length = strcspn(list, ",");
        if (length + 3 > PATH_MAX) { /* no folder can have such a name */
            snprintf(found + used, size - used, "%s", list);
            return found;
        }
        find(slice_of(list, length), name);
        list += length + (list[length] == ',');
        used += (size_t)snprintf(found + used, size - used, "%s%s", name, *list != '\0' ? "," : "");
    }
    return found;
}
