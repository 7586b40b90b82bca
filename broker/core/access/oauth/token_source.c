/* Keeps the newest key set. */
#include "broker/core/access/oauth/token_source.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/thread.h"
#include "proto/text/text_file.h"

constexpr int FETCH_EVERY_MS =
    10000; /* tokens with unknown keys cause at most one fetch in this time */
constexpr int RETRY_MS_MIN = 100;
constexpr int RETRY_MS_MAX = 10000;

struct token_source {
    char *url;        /* owned */
    const char *path; /* NULL: the keys are fetched */
    const struct https *https;
    int64_t refresh_ms;
    pthread_t thread;
    struct rest rest;
    struct mutex lock;
    struct token_keys *keys; /* guarded by lock; NULL: none yet */
    struct timespec changed; /* guarded by lock; of the file that was read last */
    int64_t fetched_ms;      /* guarded by lock; when the last attempt ended */
    int64_t wanted_ms;       /* guarded by lock; when a token last caused an attempt */
};

/* Returns the keys, or NULL with the reason in *error. */
static struct token_keys *keys_read(struct slice bytes, const char **error)
{
    struct buffer text;
    struct arena arena;
    *error = text_decode(bytes, &text);
    struct token_keys *keys = *error == nullptr ? token_keys_read(buffer_slice(&text)) : nullptr;
    arena_init(&arena, 0);
    if (keys == nullptr && *error == nullptr)
        *error = text_json(&arena, buffer_slice(&text), &(const struct json *){nullptr});
    if (keys == nullptr && *error == nullptr)
        *error = "there is no key for signatures in it";
    arena_deinit(&arena);
    buffer_deinit(&text);
    return keys;
}

static bool keys_take(struct token_source *s, struct slice text, const char *error) HOLDS(s->lock)
{
    struct token_keys *keys = error == nullptr ? keys_read(text, &error) : nullptr;
    if (keys == nullptr) {
        LOG_ERROR("cannot get the keys that sign tokens", "from=%s error=\"%s\" then=\"%s\"",
                  s->url, error,
                  s->keys != nullptr ? "the previous keys stay in use"
                                     : "nobody can log in by token");
        return false;
    }
    if (s->keys == nullptr)
        LOG_INFO("keys that sign tokens are in force", "from=%s", s->url);
    token_keys_free(s->keys);
    s->keys = keys;
    return true;
}

/* --- Files --- */

static void file_read(struct token_source *s) HOLDS(s->lock)
{
    struct stat now = {0};
    struct buffer text;
    bool there = stat(s->path, &now) == 0;
    bool same =
        now.st_mtim.tv_sec == s->changed.tv_sec && now.st_mtim.tv_nsec == s->changed.tv_nsec;
    if (s->keys != nullptr && (!there || same))
        return;
    const char *error = text_file_bytes(s->path, &text);
    s->changed = now.st_mtim; /* a file that makes no sense is read once */
    (void)keys_take(s, buffer_slice(&text), error);
    buffer_deinit(&text);
}

/* --- Addresses --- */

static bool fetch(struct token_source *s)
{
    struct buffer text = {0};
    char why[HTTPS_ERROR_MAX];
    struct https_request request = {.url = s->url};
    const char *error = https_ask(s->https, &request, &text, why) ? nullptr : why;
    mutex_lock(&s->lock);
    bool good = keys_take(s, buffer_slice(&text), error);
    s->fetched_ms = clock_monotonic_ms();
    mutex_unlock(&s->lock);
    buffer_deinit(&text);
    return good;
}

static void fetch_loop(void *arg)
{
    struct token_source *s = arg;
    for (int64_t failures = 0, wait_ms = 0; !rest_for(&s->rest, wait_ms);) {
        failures = fetch(s) ? 0 : failures + 1;
        wait_ms = failures == 0 ? s->refresh_ms : backoff_ms(RETRY_MS_MIN, RETRY_MS_MAX, failures);
    }
}

/* Asks for newer keys, unless that was tried a moment ago. Returns true while they may come. */
static bool fetch_newer(struct token_source *s) HOLDS(s->lock)
{
    int64_t now_ms = clock_monotonic_ms();
    if (now_ms - s->fetched_ms < FETCH_EVERY_MS)
        return false;
    if (s->wanted_ms <= s->fetched_ms) {
        s->wanted_ms = now_ms;
        rest_cut(&s->rest);
    }
    return now_ms - s->wanted_ms < 2 * HTTPS_TIMEOUT_S * 1000;
}

/* --- */

/* Returns the path in file:///path, or NULL. */
static const char *path_of(const char *url)
{
    static const char SCHEME[] = "file:";
    if (strncmp(url, SCHEME, sizeof(SCHEME) - 1) != 0)
        return nullptr;
    const char *path = url + sizeof(SCHEME) - 1;
    return strncmp(path, "//", 2) == 0 ? path + 2 : path;
}

bool token_source_is_remote(const char *url)
{
    return strncmp(url, "https://", 8) == 0 || strncmp(url, "http://", 7) == 0;
}

struct token_source *token_source_new(const char *url, int64_t refresh_ms,
                                      const struct https *https)
{
    struct token_source *s = mem_zalloc(sizeof(*s));
    s->url = mem_strdup(url);
    s->path = path_of(s->url);
    s->refresh_ms = refresh_ms;
    s->https = https;
    s->fetched_ms = clock_monotonic_ms();
    mutex_init(&s->lock);
    rest_init(&s->rest);
    bool good = true;
    if (s->path != nullptr) {
        mutex_lock(&s->lock);
        file_read(s);
        good = s->keys != nullptr;
        mutex_unlock(&s->lock);
    } else if (token_source_is_remote(url)) {
        CHECK(thread_start(&s->thread, &BACKGROUND, "tokens", fetch_loop, s) == 0);
    } else {
        s->path = "";
        good = false;
    }
    if (good)
        return s;
    token_source_free(s);
    return nullptr;
}

void token_source_free(struct token_source *s)
{
    if (s == nullptr)
        return;
    if (s->path == nullptr) {
        rest_end(&s->rest);
        pthread_join(s->thread, nullptr);
    }
    token_keys_free(s->keys);
    rest_deinit(&s->rest);
    mutex_deinit(&s->lock);
    free(s->url);
    free(s);
}

enum token_checked token_source_check(struct token_source *s, const struct token_rules *rules,
                                      struct slice token, struct buffer *user,
                                      struct token_result *out)
{
    enum token_checked checked = TOKEN_NO_KEYS;
    mutex_lock(&s->lock);
    if (s->path != nullptr)
        file_read(s);
    if (s->keys != nullptr) {
        *out = token_check(rules, s->keys, token, clock_wall_ms() / 1000, user);
        bool again = out->key_unknown && s->path == nullptr && fetch_newer(s);
        checked = again ? TOKEN_ASK_AGAIN : TOKEN_CHECKED;
    }
    mutex_unlock(&s->lock);
    return checked;
}
