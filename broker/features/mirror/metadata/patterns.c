/* Finds the parts of a mirror's patterns that match nothing. */
#include "broker/features/mirror/metadata/copy.h"

/* It is no problem, because the source may get such a name later. */
static void unmatched_tell(struct mirror_task *task, const char *key, struct map *names)
{
    struct slice all = mirror_setting(task->mirror, key);
    struct regex *re;
    for (struct slice rest = all, one;
         regex_next_alternative(&rest, &one) && regex_new(REGEX_RE2, one, &re, nullptr) == 0;) {
        /* setting_stored() ends a list with its own text, which nobody has asked for. */
        bool any = one.data > all.data && one.size > 3 && memcmp(one.data, "(?:", 3) == 0;
        MAP_FOR_EACH (name, names)
            any = any || regex_matches(re, name->key);
        if (!any)
            task_note(task, "None of the source's %s matches \"" SLICE_FMT "\".",
                      strcmp(key, MIRROR_GROUPS) == 0 ? "groups" : "topics", SLICE_ARG(one));
        regex_free(re);
    }
}

void check_patterns(struct mirror_task *task, const struct metadata_response *m)
{
    struct map topics = {0}, groups = {0};
    struct list_groups_request in = {0};
    bool listed = task->groups != nullptr && task_copies(task, "groups");
    if (task->groups != nullptr && !listed)
        task_note(task, "--groups has no effect with --without groups.");
    FOR_EACH (topic, m->topics, m->topics_count)
        map_put(&topics, topic->name, topic);
    for (int32_t i = 0; listed && i < m->brokers_count; i++) {
        const struct list_groups_response *out =
            task_try(task, m->brokers[i].node_id, API_LIST_GROUPS, &in, "its groups");
        listed = out != nullptr && out->error_code == ERR_NONE;
        for (int32_t k = 0; listed && k < out->groups_count; k++)
            map_put(&groups, out->groups[k].group_id, task);
    }
    unmatched_tell(task, MIRROR_TOPICS, &topics);
    unmatched_tell(task, MIRROR_EXCEPT, &topics);
    if (listed)
        unmatched_tell(task, MIRROR_GROUPS, &groups);
    map_deinit(&topics);
    map_deinit(&groups);
}
