/* See singly.h. */
#include "proto/client/singly.h"

#include "proto/api.h"
#include "proto/base/vec.h"

#define NEW(arena, pointer, count) arena_need(arena, sizeof(*(pointer)) * ((size_t)MAX(count, 1)))

int16_t singly_version(int16_t api_key)
{
    return api_key == API_OFFSET_FETCH ? 7 : api_key == API_FIND_COORDINATOR ? 3 : -1;
}

static const void *fetch_of(const struct offset_fetch_request *in, int32_t at, struct arena *arena)
{
    const struct offset_fetch_group *g = &in->groups[at];
    struct offset_fetch_request *one = NEW(arena, one, 1);
    *one = (struct offset_fetch_request){.group_id = g->group_id,
                                         .topics = NEW(arena, one->topics, g->topics_count),
                                         .topics_count = g->topics_count,
                                         .require_stable = in->require_stable};
    for (int32_t i = 0; i < g->topics_count; i++)
        one->topics[i] =
            (struct offset_fetch_topic){g->topics[i].name, g->topics[i].partition_indexes,
                                        g->topics[i].partition_indexes_count};
    return one;
}

static const void *find_of(const struct find_coordinator_request *in, int32_t at,
                           struct arena *arena)
{
    struct find_coordinator_request *one = NEW(arena, one, 1);
    *one = (struct find_coordinator_request){in->coordinator_keys[at], .key_type = in->key_type};
    return one;
}

const void **singly_split(int16_t api_key, const void *in, struct arena *arena, int32_t *count)
{
    bool fetches = api_key == API_OFFSET_FETCH;
    *count = fetches ? ((const struct offset_fetch_request *)in)->groups_count
                     : ((const struct find_coordinator_request *)in)->coordinator_keys_count;
    const void **all = NEW(arena, all, *count);
    for (int32_t i = 0; i < *count; i++)
        all[i] = fetches ? fetch_of(in, i, arena) : find_of(in, i, arena);
    return all;
}

static void fetches_join(const struct offset_fetch_request *in, const void *const *answers,
                         struct arena *arena, struct offset_fetch_response *out)
{
    *out = (struct offset_fetch_response){.groups = NEW(arena, out->groups, in->groups_count),
                                          .groups_count = in->groups_count};
    for (int32_t i = 0; i < in->groups_count; i++) {
        const struct offset_fetch_response *one = answers[i];
        struct offset_fetch_group_result *g = &out->groups[i];
        g->group_id = arena_copy(arena, in->groups[i].group_id);
        g->error_code = one->error_code;
        g->topics = NEW(arena, g->topics, one->topics_count);
        FOR_EACH (t, one->topics, one->topics_count) {
            struct offset_fetch_group_topic_result *to = &g->topics[g->topics_count++];
            to->name = t->name;
            to->partitions = NEW(arena, to->partitions, t->partitions_count);
            FOR_EACH (p, t->partitions, t->partitions_count)
                to->partitions[to->partitions_count++] = (struct offset_fetch_group_partition){
                    p->partition_index, p->committed_offset, p->committed_leader_epoch, p->metadata,
                    p->error_code};
        }
    }
}

static void finds_join(const struct find_coordinator_request *in, const void *const *answers,
                       struct arena *arena, struct find_coordinator_response *out)
{
    int32_t count = in->coordinator_keys_count;
    *out = (struct find_coordinator_response){.coordinators = NEW(arena, out->coordinators, count),
                                              .coordinators_count = count};
    for (int32_t i = 0; i < count; i++) {
        const struct find_coordinator_response *one = answers[i];
        struct slice key = arena_copy(arena, in->coordinator_keys[i]);
        out->coordinators[i] = (struct find_coordinator_coordinator){
            key, one->node_id, one->host, one->port, one->error_code, one->error_message};
    }
}

void singly_join(int16_t api_key, const void *in, const void *const *answers, struct arena *arena,
                 void *out)
{
    if (api_key == API_OFFSET_FETCH)
        fetches_join(in, answers, arena, out);
    else
        finds_join(in, answers, arena, out);
}
