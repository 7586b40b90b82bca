/* millrace profile create: saves the options for connecting as a profile. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/commands.h"
#include "proto/text/text_file.h"

/* Writes what a properties file would read differently as an escape. */
static void escaped_append(struct buffer *b, const char *text, bool is_key)
{
    for (const char *at = text; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ')
            buffer_printf(b, "\\u%04x", *at);
        else if (*at == '\\' || (*at == ' ' && at == text) || (is_key && strchr(" :#!", *at)))
            buffer_printf(b, "\\%c", *at);
        else
            buffer_append(b, at, 1);
    }
}

/* The profile is used in other folders, too. "probe" is librdkafka's word for the system's CAs. */
static bool is_relative_path(const struct property *it)
{
    const char *dot = strrchr(it->key, '.');
    return dot != nullptr && strcmp(dot, ".location") == 0 &&
           strchr("/$", it->value[0]) == nullptr && strcmp(it->value, "probe") != 0;
}

static int text_make(const struct settings *s, struct buffer *text)
{
    char folder[PATH_MAX];
    FOR_EACH (it, s->all.list.items, s->all.list.count) {
        escaped_append(text, it->key, true);
        buffer_append(text, "=", 1);
        if (is_relative_path(it)) {
            if (getcwd(folder, sizeof(folder)) == nullptr)
                return say_unread("the current folder", strerror(errno));
            escaped_append(text, folder, false);
            buffer_append(text, "/", 1);
        }
        escaped_append(text, it->value, false);
        buffer_append(text, "\n", 1);
    }
    return STATUS_DONE;
}

/* Only its owner may read the file, because it may get a password. Returns 0 or -errno. */
static int file_create(char *path, struct slice text)
{
    for (char *slash = path; (slash = strchr(slash + 1, '/')) != nullptr; *slash = '/') {
        *slash = '\0';
        mkdir(path, 0700); /* open() reports a failure */
    }
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    ssize_t written = write(fd, text.data, text.size);
    int rc = written < 0 ? -errno : (size_t)written < text.size ? -ENOSPC : 0;
    if (close(fd) != 0 && rc == 0)
        rc = -errno;
    if (rc < 0)
        unlink(path);
    return rc;
}

static bool file_has(const char *path, struct slice text)
{
    struct buffer found = {0};
    bool same = text_file_read(path, &found) == nullptr && slice_equal(buffer_slice(&found), text);
    text_wipe(&found);
    return same;
}

int run_profile_create(struct cluster *c, const struct args *a)
{
    const char *name = a->words.items[0];
    char path[PATH_MAX];
    struct buffer text = {0};
    if (*name == '\0' || strchr(name, '/') != nullptr)
        return say(STATUS_USAGE, "\"%s\" cannot be the name of a profile's file", name);
    if (setting(&c->settings, "bootstrap.servers") == nullptr)
        return say(STATUS_USAGE, "a profile needs a broker. Add --bootstrap-server HOST:PORT");
    settings_profile_path(name, path, sizeof(path));
    int status = text_make(&c->settings, &text);
    int rc = status == STATUS_DONE ? file_create(path, buffer_slice(&text)) : 0;
    if (rc == -EEXIST && !file_has(path, buffer_slice(&text)))
        status = say(STATUS_REFUSED, "%s exists with other settings. Edit or delete it", path);
    else if (rc < 0 && rc != -EEXIST)
        status = say(STATUS_REFUSED, "cannot write %s: %s", path, strerror(-rc));
    else if (status == STATUS_DONE)
        say(status, "%s has the profile. Choose it with --profile %s, or MILLRACE_PROFILE=%s", path,
            name, name);
    text_wipe(&text);
    return status;
}
