/* Reads AWS's files. */
#include "broker/features/tier/store/profile.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "proto/text/text_file.h"

const char *profile_variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && *value != '\0' ? value : NULL;
}

/* A key without a value is the `parent` of the indented lines after it. "": there is none. */
struct wanted {
    const char *section, *parent, *key;
};

static struct slice find_in(struct slice text, struct wanted wanted)
{
    struct slice line, name, parent = SLICE(""), found = SLICE_NULL;
    bool inside = false;
    ptrdiff_t parent_indent = 0;
    while (text_next_line(&text, &line)) {
        ptrdiff_t indent = slice_trim(line).data - line.data;
        line = slice_trim(line);
        if (line.size == 0 || line.data[0] == '#' || line.data[0] == ';')
            continue;
        parent = indent > parent_indent ? parent : SLICE("");
        if (line.data[0] == '[') {
            line = slice_of(line.data + 1, line.size - 1);
            inside = slice_next(&line, ']', &name) && slice_equals_text(name, wanted.section);
        } else if (!inside || !slice_next(&line, '=', &name)) {
            continue;
        } else if (slice_trim(line).size == 0) {
            parent = slice_trim(name);
            parent_indent = indent;
        } else if (slice_equals_text(slice_trim(name), wanted.key) &&
                   slice_equals_text(parent, wanted.parent)) {
            found = slice_trim(line);
        }
    }
    return found;
}

static bool file_get(bool of_config, struct wanted wanted, char *out, size_t size)
{
    const char *home = profile_variable("HOME");
    const char *path =
        profile_variable(of_config ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE");
    char usual[1024];
    struct buffer text = {0};
    snprintf(usual, sizeof(usual), "%s/.aws/%s", home != NULL ? home : "",
             of_config ? "config" : "credentials");
    out[0] = '\0';
    if (text_file_read(path != NULL ? path : usual, &text) == NULL)
        snprintf(out, size, SLICE_FMT, SLICE_ARG(find_in(buffer_slice(&text), wanted)));
    text_wipe(&text);
    return out[0] != '\0';
}

bool profile_get(const char *key, char *out, size_t size)
{
    const char *name = profile_variable("AWS_PROFILE");
    char section[256];
    name = name != NULL ? name : "default";
    snprintf(section, sizeof(section), "%s%s", strcmp(name, "default") != 0 ? "profile " : "",
             name);
    return file_get(false, (struct wanted){name, "", key}, out, size) ||
           file_get(true, (struct wanted){section, "", key}, out, size);
}

const char *profile_endpoint(const char *service, const char *variable, char *out, size_t size)
{
    char value[200], section[256];
    const char *ignored = profile_variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS");
    if (ignored == NULL && profile_get("ignore_configured_endpoint_urls", value, sizeof(value)))
        ignored = value;
    if (ignored != NULL && strcasecmp(ignored, "true") == 0)
        return NULL;
    if (profile_variable(variable) != NULL)
        return profile_variable(variable);
    if (profile_variable("AWS_ENDPOINT_URL") != NULL)
        return profile_variable("AWS_ENDPOINT_URL");
    bool has_services = profile_get("services", value, sizeof(value));
    snprintf(section, sizeof(section), "services %s", value);
    if (has_services &&
        file_get(true, (struct wanted){section, service, "endpoint_url"}, out, size))
        return out;
    return profile_get("endpoint_url", out, size) ? out : NULL;
}
