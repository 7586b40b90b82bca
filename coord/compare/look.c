/* See look.h. */
#include "coord/compare/look.h"

#include <stdarg.h>
#include <stdio.h>

#include "coord/image/image_mirrors.h"
#include "proto/api.h"

void look_deinit(struct look *l)
{
    arena_deinit(&l->answers);
    arena_deinit(&l->texts);
    vec_deinit(&l->remarks);
}

void look_differs(struct look *l, enum weight weight, struct slice name, const char *fmt, ...)
{
    char text[700];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    struct remark r = {weight, arena_printf(&l->texts, "%s:" SLICE_FMT, l->kind, SLICE_ARG(name)),
                       arena_text(&l->texts, text)};
    if (l->remarks.count == 0 || weight == MAY_PASS ||
        !slice_equal(l->remarks.items[l->remarks.count - 1].sentence, r.sentence))
        vec_push(&l->remarks, r);
}

bool look_sees(struct look *l, enum compare_side side, int16_t err, const char *what)
{
    if (err == ERR_NONE)
        return true;
    l->failed = l->failed || error_is_retriable(err);
    look_differs(l, IS_LASTING, SLICE("unseen"), "Could not compare %s: %s %s%s.", what,
                 side == AT_SOURCE ? "the source" : "this cluster",
                 err == ERR_NETWORK_EXCEPTION ? "does not answer" : "answers ",
                 err == ERR_NETWORK_EXCEPTION ? "" : error_name(err));
    return false;
}

const void *look_try(struct look *l, struct compare_question q, int16_t *err)
{
    void *out = arena_need(&l->answers, api_find(q.api_key)->response.struct_size);
    *err = (int16_t)l->order->ask(l->order->arg, &q, &l->answers, out);
    return *err == ERR_NONE ? out : nullptr;
}

const void *look_ask(struct look *l, struct compare_question q, const char *what)
{
    int16_t err;
    if (l->failed) /* each question to a silent broker takes seconds */
        return nullptr;
    const void *out = look_try(l, q, &err);
    return look_sees(l, q.side, err, what) ? out : nullptr;
}

/* Millrace's Metadata also lists brokers that have just left. Not all sources have the other
 * request. */
const int32_t *look_brokers(struct look *l, enum compare_side side, int32_t *count)
{
    struct compare_question all = {side, COMPARE_ANY_BROKER, API_METADATA, 12,
                                   &(struct metadata_request){0}};
    struct compare_question living = {side, COMPARE_ANY_BROKER, API_DESCRIBE_CLUSTER, 0,
                                      &(struct describe_cluster_request){0}};
    const struct metadata_response *m = look_ask(l, all, l->kind);
    int16_t err;
    *count = 0;
    if (m == nullptr)
        return nullptr;
    const struct describe_cluster_response *live = look_try(l, living, &err);
    bool knows = live != nullptr && live->error_code == ERR_NONE;
    *count = knows ? live->brokers_count : m->brokers_count;
    int32_t *ids = LOOK_ARRAY(l, int32_t, *count);
    for (int32_t i = 0; i < *count; i++)
        ids[i] = knows ? live->brokers[i].broker_id : m->brokers[i].node_id;
    (void)look_sees(l, side, *count > 0 ? ERR_NONE : ERR_NETWORK_EXCEPTION, l->kind);
    return ids;
}

/* --- The scope --- */

struct slice scope_setting(const struct scope *s, const char *key)
{
    FOR_EACH (it, s->mirror->settings, s->mirror->settings_count)
        if (slice_equals_text(it->name, key))
            return it->value;
    return SLICE_NULL;
}

bool begins_with_one_of(struct slice name, const char *list)
{
    for (struct slice rest = slice_from_text(list), entry; slice_next(&rest, ',', &entry);)
        if (name.size >= entry.size && memcmp(name.data, entry.data, entry.size) == 0)
            return true;
    return false;
}

bool scope_has_topic(const struct scope *s, struct slice name)
{
    if (s->excepted != nullptr && regex_matches(s->excepted, name))
        return false;
    for (struct slice rest = scope_setting(s, "topics"), entry; slice_next(&rest, '|', &entry);)
        if (slice_equal(entry, name))
            return regex_matches(s->chosen, name);
    return !begins_with_one_of(name, MIRROR_PROVIDERS_TOPICS) &&
           (s->chosen == nullptr || regex_matches(s->chosen, name));
}

bool scope_has_group(const struct scope *s, struct slice id)
{
    return s->groups == nullptr || regex_matches(s->groups, id);
}

bool is_promoted(const struct describe_mirrors_topic *topic)
{
    return slice_equals_text(topic->state, "promoted");
}
