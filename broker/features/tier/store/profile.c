/* Reads AWS's files. */
#include "broker/features/tier/store/profile.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define FILE_BYTES_MAX (1 << 20)

const char *profile_variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && *value != '\0' ? value : NULL;
}

int profile_read_file(const char *path, struct buffer *out)
{
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return -errno;
    size_t got;
    while (out->size < FILE_BYTES_MAX &&
           (got = fread(buffer_reserve(out, 4096), 1, 4096, file)) > 0)
        out->size += got;
    int err = ferror(file) ? -errno : out->size >= FILE_BYTES_MAX ? -EFBIG : 0;
    fclose(file);
    while (out->size > 0 && isspace(out->data[out->size - 1]))
        out->size--;
    *buffer_reserve(out, 1) = '\0';
    return err;
}

static struct slice find_in(struct slice text, const char *section, const char *key)
{
    struct slice line, name, found = SLICE_NULL;
    bool inside = false;
    while (slice_next(&text, '\n', &line)) {
        while (line.size > 0 && isspace(line.data[line.size - 1]))
            line.size--;
        if (line.size > 0 && line.data[0] == '[') {
            line = slice_of(line.data + 1, line.size - 1);
            inside = slice_next(&line, ']', &name) && slice_equals_text(name, section);
        } else if (inside && slice_next(&line, '=', &name) && slice_equals_text(name, key)) {
            slice_next(&line, '\n', &found);
        }
    }
    return found;
}

bool profile_get(const char *key, char *out, size_t size)
{
    static const char *const VARIABLES[] = {"AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"};
    static const char *const FILES[] = {"credentials", "config"};
    const char *home = profile_variable("HOME"), *name = profile_variable("AWS_PROFILE");
    name = name != NULL ? name : "default";
    out[0] = '\0';
    for (int i = 0; i < 2 && out[0] == '\0'; i++) {
        char usual[1024], section[256];
        struct buffer text = {0};
        const char *path = profile_variable(VARIABLES[i]);
        snprintf(usual, sizeof(usual), "%s/.aws/%s", home != NULL ? home : "", FILES[i]);
        snprintf(section, sizeof(section), "%s%s",
                 i == 1 && strcmp(name, "default") != 0 ? "profile " : "", name);
        if (profile_read_file(path != NULL ? path : usual, &text) == 0)
            snprintf(out, size, SLICE_FMT, SLICE_ARG(find_in(buffer_slice(&text), section, key)));
        buffer_deinit(&text);
    }
    return out[0] != '\0';
}
