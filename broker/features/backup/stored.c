/* Calls the store, and waits for it. */
#include "broker/features/backup/stored.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/features/backup/places.h"
#include "broker/features/tier/store/seal.h"
#include "proto/text/progress.h"

static void hands_call(void *arg, enum store_op op, struct store_call *calls, int count)
{
    const struct store *s = arg;
    void (*const begin[STORE_OPS])(void *, struct store_call *) = {s->put, s->get, s->list,
                                                                   s->delete};
    store_await(s, begin[op], calls, count);
}

int stored_open(struct stored *s, const struct config *c)
{
    if (!store_is_wanted(c)) {
        fprintf(stderr, "millrace: the node's file must have remote.log.storage.system.enable=true "
                        "and remote.storage.url\n");
        return -EINVAL;
    }
    s->hands = (struct tier_hands){.arg = &s->host.store, .call = hands_call};
    return store_open(c, &s->host);
}

void stored_close(struct stored *s)
{
    if (s->host.free != NULL)
        s->host.free(s->host.store.arg);
}

int stored_report(const struct stored *s, int err)
{
    if (err == 0)
        return 0;
    progress_clear();
    fprintf(stderr, "millrace: cannot read the store: %s\n", s->outcome.reason);
    return err;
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

int stored_list_entries(struct stored *s, const struct tier_place *place, int64_t above,
                        struct stored_entries *out)
{
    struct store_call call = {0};
    struct tier_entry e;
    int err;
    tier_folder_key(place, call.key);
    do {
        vec_clear(&call.keys);
        err = run(s, STORE_LIST, &call);
        FOR_EACH (key, call.keys.items, call.keys.count)
            if (tier_key_parse(place, key->text, &e) && e.end_offset > above &&
                key->size == (e.level == 0 ? e.bytes : 0) + e.index_size)
                vec_push(&out->list, e);
    } while (err == 0 && call.more.size > 0);
    store_call_deinit(&call);
    return stored_report(s, err);
}

static int unseal(const char *secret, const char *from, const char *to)
{
    struct fs_file sealed, plain;
    int err = fs_real.open(NULL, from, FS_READ, &sealed);
    if (err != 0)
        return err;
    if ((err = fs_real.open(NULL, to, FS_CREATE_NEW, &plain)) == 0) {
        int64_t size = seal_open(secret, sealed, plain);
        err = size < 0 ? (int)size : 0;
        fs_real.close(NULL, plain);
    }
    fs_real.close(NULL, sealed);
    return err;
}

int stored_get_point(struct stored *s, const struct config *c, const struct restore_object *point,
                     const char *path)
{
    char sealed[FS_PATH_MAX + 8];
    const char *secret = config_text(c, CONFIG_TIER_RESTORE_KEY);
    struct store_call call = {.size = point->bytes, .path = sealed};
    snprintf(sealed, sizeof(sealed), "%s.sealed", path);
    restore_object_key(s->prefix, point, call.key);
    int err = stored_report(s, stored_get(s, &call));
    if (err == 0 && (err = unseal(secret != NULL ? secret : "", sealed, path)) != -EBADMSG)
        place_report(err, "write", path);
    if (err == -EBADMSG)
        fprintf(
            stderr,
            "millrace: remote.storage.restore.key is not the key of the restore point, or %s is "
            "damaged\n",
            call.key);
    unlink(sealed);
    store_call_deinit(&call);
    return err;
}

/* A generation marks the store before its first point. People take it back by deleting the mark. */
int stored_list_points(struct stored *s, struct restore_objects *out)
{
    char folder[STORE_KEY_SIZE];
    struct stored_keys marks = {0};
    int64_t newest = 0;
    size_t size = (size_t)snprintf(folder, sizeof(folder), "%sgenerations/", s->prefix);
    int err = stored_report(s, restore_points_list(&s->hands, s->prefix, out, &s->outcome));
    if (err == 0)
        err = stored_list(s, folder, &marks);
    FOR_EACH (mark, marks.list.items, marks.list.count)
        newest = MAX(newest, (int64_t)strtoll(mark->text + size, NULL, 10));
    vec_deinit(&marks.list);
    struct restore_objects marked = *out;
    while (marked.list.count > 0 && marked.list.items[marked.list.count - 1].generation > newest)
        marked.list.count--;
    if (stored_newest_point(&marked) != NULL) /* else any point is better than none */
        *out = marked;
    return err;
}

const struct restore_object *stored_newest_point(const struct restore_objects *all)
{
    for (size_t i = all->list.count; i-- > 0;)
        if (!all->list.items[i].is_tail)
            return &all->list.items[i];
    return NULL;
}
