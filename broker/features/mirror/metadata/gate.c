/* See gate.h. */
#include "broker/features/mirror/metadata/gate.h"

#include "proto/base/vec.h"

constexpr int KEPT_MS = 30000;
constexpr int ID_BYTES_MAX = 4 << 20; /* of all entries; further groups ask again */
constexpr int ENTRY_OVERHEAD = 100;

struct entry {
    bool open;
    int64_t first_ms, last_ms;
};

void gate_deinit(struct gate *g)
{
    MAP_FOR_EACH (entry, &g->groups)
        free(entry->value);
    map_deinit(&g->groups);
}

enum gate_answer gate_knock(struct gate *g, struct slice id, int64_t now_ms)
{
    struct entry *entry = map_find(&g->groups, id);
    if (entry != nullptr) {
        entry->last_ms = entry->open ? entry->last_ms : now_ms;
        return entry->open ? GATE_OPEN : GATE_WAIT;
    }
    if (g->bytes > ID_BYTES_MAX)
        return GATE_WAIT;
    entry = mem_alloc(sizeof(*entry));
    *entry = (struct entry){.first_ms = now_ms, .last_ms = now_ms};
    map_put(&g->groups, id, entry);
    g->bytes += id.size + ENTRY_OVERHEAD;
    return GATE_FIRST_WAIT;
}

void gate_open(struct gate *g, struct slice id, int64_t now_ms)
{
    struct entry *entry = map_find(&g->groups, id);
    if (entry != nullptr)
        *entry = (struct entry){.open = true, .first_ms = entry->first_ms, .last_ms = now_ms};
}

void gate_forget(struct gate *g, struct slice id)
{
    g->bytes -= id.size + ENTRY_OVERHEAD;
    free(map_remove(&g->groups, id));
}

struct gate_group *gate_list(struct gate *g, int64_t now_ms, struct arena *arena, size_t *count)
{
    struct gate_group *all = arena_need(arena, sizeof(*all) * (g->groups.count + 1));
    size_t found = 0;
    MAP_FOR_EACH (it, &g->groups) {
        const struct entry *entry = it->value;
        all[found++] = (struct gate_group){arena_copy(arena, it->key), entry->open,
                                           now_ms - entry->first_ms, nullptr};
    }
    *count = 0;
    FOR_EACH (group, all, found) {
        const struct entry *entry = map_find(&g->groups, group->id);
        if (now_ms - entry->last_ms < KEPT_MS)
            all[(*count)++] = *group;
        else
            gate_forget(g, group->id);
    }
    return all;
}
