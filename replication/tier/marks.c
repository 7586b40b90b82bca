/* The marks of a cluster in its store, and the objects of deleted topics. */
#include "replication/tier/marks.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/logging.h"
#include "replication/tier/job_internal.h"

static const uint8_t MARK[] = "Millrace needs this file. Do not delete it.\n";

static int mark_put(const struct tier_hands *hands, struct store_call *call,
                    struct tier_outcome *outcome)
{
    struct store_part part = {.bytes = MARK, .size = sizeof(MARK) - 1};
    call->parts = &part;
    call->parts_count = 1;
    int err = job_call(hands, STORE_PUT, call, outcome);
    call->parts = nullptr;
    store_call_deinit(call);
    return err;
}

/* A bucket with versioning would keep each repetition. */
static int mark_put_once(const struct tier_hands *hands, struct store_call *call,
                         struct tier_outcome *outcome)
{
    struct store_call look = {.size = -1};
    memcpy(look.key, call->key, sizeof(look.key));
    hands->call(hands->arg, STORE_GET, &look, 1);
    store_call_deinit(&look);
    return look.err != 0 ? mark_put(hands, call, outcome) : 0;
}

static void store_key(const struct tier_options *options, struct slice id, char key[STORE_KEY_SIZE])
{
    snprintf(key, STORE_KEY_SIZE, "%sstores/" SLICE_FMT, options->prefix, SLICE_ARG(id));
}

int tier_mark_store(const struct tier_hands *hands, const struct tier_options *options,
                    struct slice id, struct tier_outcome *outcome)
{
    struct store_call call = {0};
    store_key(options, id, call.key);
    return mark_put_once(hands, &call, outcome);
}

int tier_probe(const struct tier_hands *hands, const struct tier_options *options, struct slice id,
               struct tier_outcome *outcome)
{
    struct store_call put = {0}, get = {.position = 9, .size = 10}, list = {0};
    snprintf(list.key, sizeof(list.key), "%sprobes/" SLICE_FMT "/", options->prefix, SLICE_ARG(id));
    snprintf(put.key, sizeof(put.key), "%.200sprobe", list.key);
    memcpy(get.key, put.key, sizeof(get.key));
    int err = mark_put_once(hands, &put, outcome);
    if (err == 0 && (err = job_call(hands, STORE_GET, &get, outcome)) == 0)
        err = job_call(hands, STORE_LIST, &list, outcome);
    bool same =
        slice_equal(buffer_slice(&get.bytes), slice_of(MARK + get.position, (size_t)get.size));
    if (err == 0 && (!same || list.keys.count != 1)) {
        snprintf(outcome->reason, sizeof(outcome->reason), "it does not %s what was just written",
                 same ? "list" : "return");
        err = -EIO;
    }
    if (err == 0)
        hands->call(hands->arg, STORE_DELETE, &list, 1);
    if (err == 0 && list.err != 0) /* a retention policy may allow it later */
        LOG_WARN("the store refuses to delete", "reason=\"%s\" next=\"it grows until it does\"",
                 list.reason);
    store_call_deinit(&get);
    store_call_deinit(&list);
    return err;
}

int tier_check_store(const struct tier_hands *hands, const struct tier_options *options,
                     struct slice id, struct tier_outcome *outcome)
{
    struct store_call call = {.size = -1};
    store_key(options, id, call.key);
    int err = job_call(hands, STORE_GET, &call, outcome);
    if (err == -ENOENT)
        snprintf(outcome->reason, sizeof(outcome->reason),
                 "remote.storage.url does not name the cluster's store: %.150s is missing there",
                 call.key);
    store_call_deinit(&call);
    return err;
}

int tier_mark_generation(const struct tier_hands *hands, const struct tier_options *options,
                         struct tier_outcome *outcome)
{
    struct store_call call = {0};
    snprintf(call.key, sizeof(call.key), "%sgenerations/%" PRId64, options->prefix,
             options->generation);
    return options->generation > 0 ? mark_put_once(hands, &call, outcome) : 0;
}

int tier_count(const struct tier_hands *hands, const struct tier_options *options,
               struct tier_count *count, struct tier_outcome *outcome)
{
    struct store_call list = {0}, next = {0};
    struct tier_options later = *options;
    later.generation++;
    int size =
        snprintf(list.key, sizeof(list.key), "%scounts/" SLICE_FMT "/%" PRId64 "-%d/",
                 options->prefix, SLICE_ARG(count->store_id), options->generation, count->node_id);
    int err = job_call(hands, STORE_LIST, &list, outcome);
    int64_t highest = count->number;
    FOR_EACH (key, list.keys.items, list.keys.count)
        highest = MAX(highest, (int64_t)strtoll(key->text + size, nullptr, 10));
    count->is_copied = highest > count->number;
    if (err == 0 && count->is_copied)
        err = tier_mark_generation(hands, &later, outcome);
    snprintf(next.key, sizeof(next.key), "%.200s%" PRId64, list.key, highest + 1);
    if (err == 0 && (err = count->commit(count->arg, highest + 1)) == 0)
        err = mark_put(hands, &next, outcome);
    if (err == 0 && list.keys.count > 0) { /* what stays goes next time */
        buffer_clear(&list.more);
        hands->call(hands->arg, STORE_DELETE, &list, 1);
    }
    store_call_deinit(&list);
    return err;
}

int tier_delete(const struct tier_hands *hands, const struct tier_options *options,
                struct store_call *call, struct tier_outcome *outcome)
{
    struct store_call list = {0};
    int64_t newest = 0;
    int err;
    snprintf(list.key, sizeof(list.key), "%sgenerations/", options->prefix);
    do {
        vec_clear(&list.keys);
        err = job_call(hands, STORE_LIST, &list, outcome);
        FOR_EACH (key, list.keys.items, list.keys.count)
            newest = MAX(newest, (int64_t)strtoll(key->text + strlen(list.key), nullptr, 10));
    } while (err == 0 && list.more.size > 0);
    store_call_deinit(&list);
    if (err != 0 || newest <= options->generation)
        return err != 0 || call->keys.count == 0 ? err
                                                 : job_call(hands, STORE_DELETE, call, outcome);
    snprintf(outcome->reason, sizeof(outcome->reason),
             "this cluster was restored elsewhere, or copied (generation %" PRId64
             "), so it deletes "
             "nothing",
             newest);
    return -EPERM;
}

static int sweep_topic(const struct tier_hands *hands, const struct tier_options *options,
                       const char *folder, struct tier_outcome *outcome)
{
    struct store_call list = {0};
    int err;
    snprintf(list.key, sizeof(list.key), "%s", folder);
    do {
        vec_clear(&list.keys);
        err = job_call(hands, STORE_LIST, &list, outcome);
        struct store_call garbage = {0};
        if (err == 0) {
            FOR_EACH (key, list.keys.items, list.keys.count)
                vec_push(&garbage.keys, *key);
        }
        if (garbage.keys.count > 0)
            err = tier_delete(hands, options, &garbage, outcome);
        store_call_deinit(&garbage);
    } while (err == 0 && list.more.size > 0);
    store_call_deinit(&list);
    return err;
}

int tier_sweep_topics(const struct tier_hands *hands, const struct tier_options *options,
                      struct tier_topics *topics, struct tier_outcome *outcome)
{
    struct store_call list = {.folders = true};
    size_t at = strlen(options->prefix);
    int err;
    snprintf(list.key, sizeof(list.key), "%s", options->prefix);
    do {
        vec_clear(&list.keys);
        err = job_call(hands, STORE_LIST, &list, outcome);
        for (size_t i = 0; err == 0 && i < list.keys.count; i++) {
            const char *folder = list.keys.items[i].text;
            struct uuid id;
            if (strlen(folder) != at + UUID_TEXT_SIZE || folder[at + UUID_TEXT_SIZE - 1] != '/' ||
                uuid_from_text(slice_of(folder + at, UUID_TEXT_SIZE - 1), &id) != 0 ||
                !topics->is_deleted(topics->arg, id))
                continue;
            topics->found++;
            err = sweep_topic(hands, options, folder, outcome);
        }
    } while (err == 0 && list.more.size > 0);
    store_call_deinit(&list);
    return err;
}
