/*
 * Sessions are not stored, so they would begin anew whenever a group is read. A broker that is
 * fenced every few seconds loses its slots and gets them back, and would never drop a member.
 *
 * So sessions go on where they were, if a slot was away for less time than it had been here. A live
 * member soon reaches the broker that has its group most of the time. It may never speak to one
 * that only stands in.
 */
#include "broker/core/coordinators/groups_internal.h"

#include <stdlib.h>

#include "proto/base/clock.h"

struct suspended {
    int64_t left_ms;  /* the session's time, counted from the suspension */
    int64_t until_ms; /* later the session begins anew */
};

struct visit {
    struct map *sessions;
    struct slice group;
    int64_t now_ms, until_ms;
    struct buffer key;
};

static struct slice key_of(struct visit *v, struct slice member_id)
{
    buffer_clear(&v->key);
    buffer_append(&v->key, &v->group.size, sizeof(v->group.size));
    buffer_append_slice(&v->key, v->group);
    buffer_append_slice(&v->key, member_id);
    return buffer_slice(&v->key);
}

static void suspend(void *arg, struct slice member_id, int64_t *time_ms)
{
    struct visit *v = arg;
    struct suspended *s = mem_alloc(sizeof(*s));
    *s = (struct suspended){*time_ms - v->now_ms, v->until_ms};
    free(map_put(v->sessions, key_of(v, member_id), s));
}

void group_sessions_suspend(struct group_slot *slot, struct slice id, struct hosted_group *g)
{
    int64_t stayed_ms = slot->counted_ms - slot->came_ms;
    struct visit v = {&slot->sessions, id, slot->counted_ms, slot->counted_ms + stayed_ms, {0}};
    group_each_session(g, suspend, &v);
    buffer_deinit(&v.key);
}

static void resume(void *arg, struct slice member_id, int64_t *time_ms)
{
    struct visit *v = arg;
    struct suspended *s = map_remove(v->sessions, key_of(v, member_id));
    if (s != nullptr && v->now_ms < s->until_ms)
        *time_ms = MIN(*time_ms, v->now_ms + s->left_ms);
    free(s);
}

void group_sessions_resume(struct group_slot *slot, struct slice id, struct hosted_group *g)
{
    struct visit v = {.sessions = &slot->sessions, .group = id, .now_ms = clock_monotonic_ms()};
    if (slot->sessions.count > 0)
        group_each_session(g, resume, &v);
    buffer_deinit(&v.key);
}

void group_sessions_forget(struct group_slot *slot)
{
    MAP_FOR_EACH (entry, &slot->sessions)
        free(entry->value);
    map_deinit(&slot->sessions);
    slot->sessions = (struct map){0};
}
