/* Calls the store, and waits for it. */
#include "broker/features/backup/stored.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/features/backup/places.h"
#include "broker/features/tier/store/s3.h"
#include "broker/features/tier/store/seal.h"
#include "proto/base/order.h"
#include "proto/text/progress.h"

constexpr int LISTS_AT_ONCE = 32;

static void hands_call(void *arg, enum store_op op, struct store_call *calls, int count)
{
    const struct store *s = arg;
    void (*const begin[STORE_OPS])(void *, struct store_call *) = {s->put, s->get, s->list,
                                                                   s->delete};
    store_await(s, begin[op], calls, count);
}

/* It runs on a thread of the store, which must not touch the line of progress. */
static void wait_tell(const char *reason, int64_t left_ms)
{
    fprintf(stderr, "%smillrace: %s. Trying again for up to %lld s\n",
            isatty(STDERR_FILENO) ? "\n" : "", reason, (long long)left_ms / 1000);
}

int stored_open(struct stored *s, const struct config *c)
{
    if (!store_is_wanted(c)) {
        fprintf(stderr, "millrace: the node's file must have remote.log.storage.system.enable=true "
                        "and remote.storage.url\n");
        return -EINVAL;
    }
    return stored_open_url(s, c, config_text(c, CONFIG_STORE_URL));
}

int stored_open_url(struct stored *s, const struct config *c, const char *url)
{
    char here[FS_PATH_MAX / 2] = "";
    bool is_path = strstr(url, "://") == nullptr;
    if (is_path && url[0] != '/' && getcwd(here, sizeof(here)) == nullptr)
        return place_report(-errno, "use", url);
    int size = snprintf(s->url, sizeof(s->url), "%s%s%s%s", is_path ? "file://" : "", here,
                        here[0] != '\0' ? "/" : "", url);
    if (url[0] == '\0' || size >= (int)sizeof(s->url) ||
        (strncmp(s->url, "file:///", 8) != 0 && strncmp(s->url, "s3://", 5) != 0)) {
        fprintf(stderr, "millrace: name a folder, file:///FOLDER or s3://BUCKET/PREFIX\n");
        return -EINVAL;
    }
    s->config = *c;
    s->config.texts[CONFIG_STORE_URL] = s->url;
    s->hands = (struct tier_hands){.arg = &s->host.store, .call = hands_call};
    int err = store_open(&s->config, &s->host);
    if (err == 0 && strncmp(s->url, "s3://", 5) == 0)
        s3_store_be_patient(&s->host, wait_tell);
    return err;
}

void stored_close(struct stored *s)
{
    MAP_FOR_EACH (entry, &s->objects) {
        vec_deinit(&((struct stored_entries *)entry->value)->list);
        free(entry->value);
    }
    map_deinit(&s->objects);
    map_deinit(&s->listed);
    if (s->host.free != nullptr)
        s->host.free(s->host.store.arg);
}

int stored_report(const struct stored *s, int err)
{
    if (err == 0 || s->is_quiet)
        return err;
    progress_clear();
    fprintf(stderr, "millrace: cannot read the store: %s\n", s->outcome.reason);
    return err;
}

bool stored_is_down(int err)
{
    return err == -ETIMEDOUT || err == -ENODEV;
}

static int run(struct stored *s, enum store_op op, struct store_call *call)
{
    hands_call(&s->host.store, op, call, 1);
    memcpy(s->outcome.reason, call->reason, sizeof(call->reason));
    return call->err;
}

int stored_get(struct stored *s, struct store_call *call)
{
    buffer_clear(&call->bytes);
    return run(s, STORE_GET, call);
}

int stored_list(struct stored *s, const char *folder, struct stored_keys *out)
{
    struct store_call call = {.folders = true};
    int err;
    snprintf(call.key, sizeof(call.key), "%s", folder);
    do {
        vec_clear(&call.keys);
        err = run(s, STORE_LIST, &call);
        FOR_EACH (key, call.keys.items, call.keys.count)
            vec_push(&out->list, *key);
    } while (err == 0 && call.more.size > 0);
    store_call_deinit(&call);
    return stored_report(s, err);
}

ORDER_BY(by_end, struct tier_entry, end_offset)

static void objects_take(struct stored *s, const struct store_call *call, struct uuid topic_id)
{
    struct tier_entry e;
    FOR_EACH (key, call->keys.items, call->keys.count) {
        struct piece_key of = {topic_id,
                               (int32_t)strtol(key->text + strlen(call->key), nullptr, 10)};
        if (!tier_key_parse(&(struct tier_place){s->prefix, topic_id, of.partition}, key->text,
                            &e) ||
            key->size != (e.level == 0 ? e.bytes : 0) + e.index_size)
            continue;
        struct stored_entries *found = map_find(&s->objects, MAP_KEY(of));
        if (found == nullptr)
            map_put(&s->objects, MAP_KEY(of), found = mem_zalloc(sizeof(*found)));
        vec_push(&found->list, e);
    }
}

int stored_list_objects(struct stored *s, const struct point_log *logs, size_t count)
{
    struct store_call calls[LISTS_AT_ONCE];
    struct uuid ids[LISTS_AT_ONCE];
    char id[UUID_TEXT_SIZE];
    int err = 0, open = 0;
    for (size_t next = 0; open > 0 || (err == 0 && next < count);) {
        for (; open < LISTS_AT_ONCE && next < count; next++) {
            const struct point_log *log = &logs[next];
            if ((!log->tiered && log->start_offset >= log->end_offset) ||
                map_put(&s->listed, MAP_KEY(log->topic_id), s) != nullptr)
                continue;
            uuid_to_text(ids[open] = log->topic_id, id);
            calls[open] = (struct store_call){0};
            snprintf(calls[open++].key, STORE_KEY_SIZE, "%s%s/", s->prefix, id);
        }
        hands_call(&s->host.store, STORE_LIST, calls, open);
        for (int i = open; i-- > 0;) {
            if (err == 0 && (err = calls[i].err) != 0)
                memcpy(s->outcome.reason, calls[i].reason, STORE_REASON_SIZE);
            objects_take(s, &calls[i], ids[i]);
            vec_clear(&calls[i].keys);
            if (err == 0 && calls[i].more.size > 0)
                continue;
            store_call_deinit(&calls[i]);
            calls[i] = calls[--open];
            ids[i] = ids[open];
        }
    }
    FOR_EACH (log, logs, count) {
        struct stored_entries found = stored_objects(s, log);
        vec_sort(&found.list, by_end);
    }
    return stored_report(s, err);
}

struct stored_entries stored_objects(const struct stored *s, const struct point_log *log)
{
    struct piece_key key = {log->topic_id, log->partition};
    const struct stored_entries *found = map_find(&s->objects, MAP_KEY(key));
    return found != nullptr ? *found : (struct stored_entries){0};
}

const char *stored_secret(const struct stored *s)
{
    const char *secret = config_text(&s->config, CONFIG_TIER_RESTORE_KEY);
    return secret != nullptr ? secret : "";
}

int stored_get_point(struct stored *s, const struct restore_object *point, const char *path)
{
    char sealed[FS_PATH_MAX + 8];
    struct store_call call = {.size = point->bytes, .path = sealed};
    snprintf(sealed, sizeof(sealed), "%s.sealed", path);
    restore_object_key(s->prefix, point, call.key);
    int err = point->is_cut ? -EBADMSG : stored_report(s, stored_get(s, &call));
    if (err == 0) {
        err = (int)MIN(seal_file(seal_open, stored_secret(s), sealed, path), (int64_t)0);
        /* A backup may have been made without a key. */
        if (err == -EBADMSG && strstr(s->prefix, "/" BACKUPS_FOLDER) != nullptr)
            err = (int)MIN(seal_file(seal_open, "", sealed, path), (int64_t)0);
        place_report(err != -EBADMSG ? err : 0, "write", path);
    }
    if (err == -EBADMSG && !s->is_quiet)
        fprintf(stderr, "millrace: remote.storage.restore.key %s, or %s is damaged\n",
                *stored_secret(s) != '\0' ? "is not the key of the restore point"
                                          : "is missing (see --store-config)",
                call.key);
    unlink(sealed);
    store_call_deinit(&call);
    return err;
}

int stored_read_point(struct stored *s, const struct restore_object *point, const char *scratch,
                      struct point_file *out)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/earlier.sqlite", scratch);
    point_file_deinit(out);
    *out = (struct point_file){0};
    int err = stored_get_point(s, point, path);
    if (err == 0 && (err = point_file_read(path, false, out)) != 0)
        fprintf(stderr, "millrace: %s\n", out->reason);
    unlink(path);
    return err;
}

int stored_delete(struct stored *s, const struct restore_objects *objects)
{
    struct store_call call = {0};
    int err = 0;
    for (size_t i = 0; err == 0 && i < objects->list.count; i++) {
        struct store_key key = {0};
        restore_object_key(s->prefix, &objects->list.items[i], key.text);
        vec_push(&call.keys, key);
        if (call.keys.count < STORE_LIST_MAX && i + 1 < objects->list.count)
            continue;
        if ((err = run(s, STORE_DELETE, &call)) != 0)
            fprintf(stderr, "millrace: cannot delete in %s: %s\n", s->url, call.reason);
        vec_clear(&call.keys);
    }
    store_call_deinit(&call);
    return err;
}

int stored_generation(struct stored *s, int64_t *generation)
{
    char folder[STORE_KEY_SIZE];
    struct stored_keys marks = {0};
    size_t size = (size_t)snprintf(folder, sizeof(folder), "%sgenerations/", s->prefix);
    int err = stored_list(s, folder, &marks);
    FOR_EACH (mark, marks.list.items, marks.list.count)
        *generation = MAX(*generation, (int64_t)strtoll(mark->text + size, nullptr, 10));
    vec_deinit(&marks.list);
    return err;
}

/* A generation marks the store before its first point. People take it back by deleting the mark. */
int stored_list_points(struct stored *s, struct restore_objects *out)
{
    int64_t newest = 0;
    int err = stored_report(s, restore_points_list(&s->hands, s->prefix, out, &s->outcome));
    if (err == 0)
        err = stored_generation(s, &newest);
    struct restore_objects marked = *out;
    while (marked.list.count > 0 && marked.list.items[marked.list.count - 1].generation > newest)
        marked.list.count--;
    if (stored_newest_point(&marked) != nullptr) /* else any point is better than none */
        *out = marked;
    return err;
}

const struct restore_object *stored_newest_point(const struct restore_objects *all)
{
    for (size_t i = all->list.count; i-- > 0;)
        if (!all->list.items[i].is_tail)
            return &all->list.items[i];
    return nullptr;
}
