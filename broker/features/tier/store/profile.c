/* Reads AWS's files. */
#include "broker/features/tier/store/profile.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/text/text_file.h"

const char *profile_variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && *value != '\0' ? value : NULL;
}

static struct slice find_in(struct slice text, const char *section, const char *key)
{
    struct slice line, name, found = SLICE_NULL;
    bool inside = false;
    while (text_next_line(&text, &line)) {
        line = slice_trim(line);
        if (line.size > 0 && line.data[0] == '[') {
            line = slice_of(line.data + 1, line.size - 1);
            inside = slice_next(&line, ']', &name) && slice_equals_text(name, section);
        } else if (inside && slice_next(&line, '=', &name) &&
                   slice_equals_text(slice_trim(name), key)) {
            found = slice_trim(line);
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
        if (text_file_read(path != NULL ? path : usual, &text) == NULL)
            snprintf(out, size, SLICE_FMT, SLICE_ARG(find_in(buffer_slice(&text), section, key)));
        text_wipe(&text);
    }
    return out[0] != '\0';
}
