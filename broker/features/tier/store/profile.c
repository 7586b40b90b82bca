/* Reads AWS's files, as its library for Python does. */
#include "broker/features/tier/store/profile.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "proto/base/vec.h"
#include "proto/text/text_file.h"

const char *profile_variable(const char *name)
{
    const char *value = getenv(name);
    return value != nullptr && *value != '\0' ? value : nullptr;
}

/* A key without a value is the `parent` of the indented lines after it. "": there is none. */
struct wanted {
    const char *kind, *name; /* of the section: [KIND NAME], or [NAME] if the kind is "" */
    const char *parent, *key;
};

static bool is_section(struct slice title, struct wanted wanted)
{
    struct slice kind;
    if (*wanted.kind == '\0')
        return slice_equals_text(title, wanted.name);
    if (slice_equals_text(title, "default"))
        title = SLICE("profile default");
    if (!slice_next(&title, ' ', &kind) || !slice_equals_text(kind, wanted.kind))
        return false;
    struct slice name = slice_trim(title);
    if (name.size >= 2 && (name.data[0] == '"' || name.data[0] == '\'') &&
        name.data[name.size - 1] == name.data[0])
        name = slice_of(name.data + 1, name.size - 2);
    return slice_equals_text(name, wanted.name);
}

/* The first of the two ends a key. */
static char separator_of(struct slice line)
{
    FOR_EACH (c, line.data, line.size)
        if (*c == '=' || *c == ':')
            return (char)*c;
    return '=';
}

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
            inside = slice_next(&line, ']', &name) && is_section(name, wanted);
        } else if (!inside || !slice_next(&line, separator_of(line), &name)) {
            continue;
        } else if (slice_trim(line).size == 0) {
            parent = slice_trim(name);
            parent_indent = indent;
        } else if (slice_equal_any_case(name, slice_from_text(wanted.key)) &&
                   slice_equal_any_case(parent, slice_from_text(wanted.parent))) {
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
    char whole[1024];
    struct buffer text = {0};
    path = path != nullptr ? path : of_config ? "~/.aws/config" : "~/.aws/credentials";
    if (strncmp(path, "~/", 2) == 0) {
        snprintf(whole, sizeof(whole), "%s%s", home != nullptr ? home : "", path + 1);
        path = whole;
    }
    out[0] = '\0';
    if (text_file_read(path, &text) == nullptr)
        snprintf(out, size, SLICE_FMT, SLICE_ARG(find_in(buffer_slice(&text), wanted)));
    text_wipe(&text);
    return out[0] != '\0';
}

bool profile_get(const char *key, char *out, size_t size)
{
    const char *name = profile_variable("AWS_PROFILE");
    name = name != nullptr ? name : "default";
    return file_get(false, (struct wanted){"", name, "", key}, out, size) ||
           file_get(true, (struct wanted){"profile", name, "", key}, out, size);
}

const char *profile_endpoint(const char *service, const char *variable, char *out, size_t size)
{
    char value[200];
    const char *ignored = profile_variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS");
    if (ignored == nullptr && profile_get("ignore_configured_endpoint_urls", value, sizeof(value)))
        ignored = value;
    if (ignored != nullptr && strcasecmp(ignored, "true") == 0)
        return nullptr;
    if (profile_variable(variable) != nullptr)
        return profile_variable(variable);
    if (profile_variable("AWS_ENDPOINT_URL") != nullptr)
        return profile_variable("AWS_ENDPOINT_URL");
    if (profile_get("services", value, sizeof(value)) &&
        file_get(true, (struct wanted){"services", value, service, "endpoint_url"}, out, size))
        return out;
    return profile_get("endpoint_url", out, size) ? out : nullptr;
}
