/* See pages.h. */
#include "broker/features/schema_client/pages.h"

#include <stdatomic.h>

#include "proto/base/thread.h"
#include "proto/base/vec.h"

constexpr int HELPERS_MAX = 7;
constexpr int PATHS_PER_HELPER = 16;

struct fetching {
    struct sr_client client;
    const struct slice *paths;
    size_t count;
    _Atomic size_t next;
    _Atomic(struct mirror_facts_page *) failure;
    struct mirror_facts_page *pages;
    struct mutex lock; /* for the arena */
    struct arena *arena;
};

static void fetch(void *arg)
{
    struct fetching *f = arg;
    for (size_t i; (i = f->next++) < f->count;) {
        if (f->failure != nullptr) {
            f->pages[i] = *f->failure;
            continue;
        }
        struct buffer body = {0};
        char *path = slice_to_text(f->paths[i]);
        int status =
            f->client.ask(f->client.arg, &(struct sr_request){"GET", path, SLICE_NULL}, &body);
        mutex_lock(&f->lock);
        f->pages[i] =
            (struct mirror_facts_page){(int16_t)status, arena_copy(f->arena, buffer_slice(&body))};
        mutex_unlock(&f->lock);
        if (sr_is_passing(status) || status == SR_NO_LOGIN)
            f->failure = &f->pages[i];
        buffer_deinit(&body);
        free(path);
    }
}

struct mirror_facts_page *sr_pages_get(struct sr_client client, const struct slice *paths,
                                       size_t count, struct arena *arena)
{
    struct fetching f = {client, paths, count, .arena = arena,
                         .pages = arena_need(arena, sizeof(*f.pages) * (count + 1))};
    pthread_t helpers[HELPERS_MAX];
    size_t started = 0;
    mutex_init(&f.lock);
    while (started < MIN(count / PATHS_PER_HELPER, ARRAY_COUNT(helpers)) &&
           thread_start(&helpers[started], &BACKGROUND, "schema-reads", fetch, &f) == 0)
        started++;
    fetch(&f);
    while (started > 0)
        pthread_join(helpers[--started], nullptr);
    mutex_deinit(&f.lock);
    return f.pages;
}

struct mirror_facts_page *sr_pages_fail(struct slice why, size_t *count, struct arena *arena)
{
    struct mirror_facts_page *page = arena_need(arena, sizeof(*page));
    page->body = arena_copy(arena, why);
    *count = 1;
    return page;
}
