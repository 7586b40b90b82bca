/* The tree of loggers, and the level that each source file gets from it. */
#include "proto/base/log_levels.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/map.h"

/* What the compiler puts before the paths of our files. */
#define PREFIX_SIZE (sizeof(__BASE_FILE__) - sizeof("proto/base/log_levels.c"))

struct logger {
    struct logger *parent; /* NULL: the root */
    int level;             /* -1: that of the parent */
};

static struct log_file *files; /* constant once main() runs */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map loggers; /* guarded by lock; name -> struct logger; made at the first use */

const char *log_level_name(enum log_level level)
{
    static const char *const NAMES[] = {"DEBUG", "INFO", "WARN", "ERROR", "OFF"};
    return NAMES[level];
}

int log_level_read(struct slice text)
{
    for (enum log_level level = LOG_LEVEL_DEBUG; level <= LOG_LEVEL_OFF; level++)
        if (slice_equals_text(text, log_level_name(level)))
            return (int)level;
    if (slice_equals_text(text, "TRACE"))
        return LOG_LEVEL_DEBUG;
    return slice_equals_text(text, "FATAL") ? LOG_LEVEL_ERROR : -1;
}

/* The result is never freed. */
static const char *released_path(const char *path)
{
    static const char *const MOVED[][2] = {
#define LOGS_AS(now, released) {now, released},
#define SILENT(...)
#include "proto/base/log_names.def"
#undef LOGS_AS
#undef SILENT
    };
    for (size_t i = ARRAY_COUNT(MOVED); i-- > 0;) {
        size_t same = strlen(MOVED[i][0]);
        char *released;
        if (strncmp(path, MOVED[i][0], same) == 0 &&
            asprintf(&released, "%s%s", MOVED[i][1], path + same) > 0)
            return released;
    }
    return path;
}

void log_file_add(struct log_file *file)
{
    if (strncmp(file->path, __BASE_FILE__, PREFIX_SIZE) == 0)
        file->path = released_path(file->path + PREFIX_SIZE);
    const char *slash = strrchr(file->path, '/');
    file->component = slash != nullptr ? slash + 1 : file->path;
    file->component_size = (int)strcspn(file->component, ".");
    file->next = files;
    files = file;
}

static struct logger *logger_get(struct slice name, struct logger *parent)
{
    struct logger *l = map_find(&loggers, name);
    if (l == nullptr) {
        l = mem_alloc(sizeof(*l));
        *l = (struct logger){.parent = parent, .level = parent != nullptr ? -1 : LOG_LEVEL_INFO};
        map_put(&loggers, name, l);
    }
    return l;
}

static struct logger *folder_of(const struct log_file *file)
{
    struct logger *folder = logger_get(LOG_ROOT, nullptr);
    char *path = mem_strdup(file->path);
    for (char *slash; (slash = strchr(path, '/')) != nullptr; *slash = '.')
        folder = logger_get(slice_of(path, (size_t)(slash - path)), folder);
    free(path);
    return folder;
}

static enum log_level level_in_force(const struct logger *l)
{
    while (l->level < 0)
        l = l->parent;
    return (enum log_level)l->level;
}

/* Files in two folders may have one name. Each of them follows its own folder. */
static void files_update(void)
{
    for (struct log_file *file = files; file != nullptr; file = file->next) {
        struct logger *folder = folder_of(file);
        const struct logger *own =
            logger_get(slice_of(file->component, (size_t)file->component_size), folder);
        file->level = level_in_force(own->level >= 0 ? own : folder);
    }
}

static void loggers_lock(void)
{
    static const char *const GONE[] = {
#define LOGS_AS(now, released)
#define SILENT(...) __VA_ARGS__,
#include "proto/base/log_names.def"
    };
    pthread_mutex_lock(&lock);
    if (loggers.count > 0)
        return;
    files_update();
    for (size_t i = 0; i < ARRAY_COUNT(GONE); i++)
        logger_get(slice_of(GONE[i], strlen(GONE[i])), logger_get(LOG_ROOT, nullptr));
}

bool log_levels_has(struct slice name)
{
    loggers_lock();
    bool has = map_find(&loggers, name) != nullptr;
    pthread_mutex_unlock(&lock);
    return has;
}

void log_levels_set(struct slice name, int level)
{
    loggers_lock();
    struct logger *l = map_find(&loggers, name);
    if (l != nullptr && (level >= 0 || l->parent != nullptr))
        l->level = level;
    files_update();
    pthread_mutex_unlock(&lock);
}

void log_set_level(enum log_level level)
{
    log_levels_set(LOG_ROOT, (int)level);
}

void log_levels_each(void (*each)(void *arg, struct slice name, enum log_level level), void *arg)
{
    loggers_lock();
    MAP_FOR_EACH (entry, &loggers)
        each(arg, entry->key, level_in_force(entry->value));
    pthread_mutex_unlock(&lock);
}
