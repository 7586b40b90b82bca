/* See verdict.h. */
#include "broker/features/undelete/verdict.h"

#include "coord/image/best_log.h"
#include "proto/base/map.h"
#include "proto/base/vec.h"

constexpr int NAMED_MAX = 10;

/* --- Replicas --- */

static struct slice partition_problem(const struct image *img, const struct image_topic *topic,
                                      int32_t index, struct arena *arena)
{
    const struct image_partition *p = &topic->partitions[index];
    bool whole = false;
    int32_t silent = -1;
    FOR_EACH (r, p->reports, p->reports_count)
        whole = whole || (r->condition == LOG_WHOLE && partition_has_member(p, r->node_id));
    if (whole && best_log(img, topic, index, false) != nullptr)
        return SLICE("");
    FOR_EACH (id, p->replicas, p->replicas_count)
        if (partition_find_report(p, *id) == nullptr && image_find_broker(img, *id) != nullptr &&
            (whole || partition_has_member(p, *id)))
            silent = *id;
    if (silent >= 0)
        return arena_printf(arena, "partition %d needs broker %d, which does not answer", index,
                            silent);
    return arena_printf(arena, "no running broker has all records of partition %d any more", index);
}

struct slice verdict_on_replicas(const struct image *img, const struct image_topic *topic,
                                 struct arena *arena)
{
    struct slice problem = SLICE("");
    for (int32_t i = 0; i < topic->partitions_count && problem.size == 0; i++)
        problem = partition_problem(img, topic, i, arena);
    return problem;
}

/* --- Readers --- */

static bool is_for_reads(const struct acl *acl, enum acl_permission permission)
{
    return acl->permission == permission &&
           (acl->operation == ACL_READ || acl->operation == ACL_ALL);
}

static bool is_one_user(struct slice principal)
{
    return !slice_equals_text(principal, "User:*") &&
           slice_equals_text(slice_of(principal.data, MIN(principal.size, strlen("User:"))),
                             "User:");
}

/* Whether one of the rules says this of all clients that `who` means. */
static bool covers(const struct access_rules *rules, enum acl_permission permission,
                   const struct acl *who)
{
    FOR_EACH (acl, rules->acls, rules->count)
        if (is_for_reads(acl, permission) &&
            (slice_equal(acl->principal, who->principal) ||
             slice_equals_text(acl->principal, "User:*")) &&
            (slice_equal(acl->host, who->host) || slice_equals_text(acl->host, "*")))
            return true;
    return false;
}

/* Returns the ACL of a principal that gains by `allow`, or NULL. */
static const struct acl *find_gain(const struct access_rules *before,
                                   const struct access_rules *now, const struct acl *allow)
{
    if (!is_for_reads(allow, ACL_ALLOW) || covers(now, ACL_DENY, allow))
        return nullptr;
    if (!covers(before, ACL_ALLOW, allow))
        return allow;
    FOR_EACH (deny, before->acls, before->count) {
        bool other = is_one_user(deny->principal) && is_one_user(allow->principal) &&
                     !slice_equal(deny->principal, allow->principal);
        if (is_for_reads(deny, ACL_DENY) && !other && !covers(now, ACL_DENY, deny))
            return deny;
    }
    return nullptr;
}

struct slice verdict_on_readers(const struct access_rules *before, const struct access_rules *now,
                                struct arena *arena)
{
    const struct acl everyone = {.operation = ACL_READ,
                                 .permission = ACL_ALLOW,
                                 .principal = SLICE("User:*"),
                                 .host = SLICE("*")};
    if (before->open && before->count == 0)
        return SLICE("");
    if (now->open && now->count == 0) {
        const struct acl *gain = find_gain(before, now, &everyone);
        return gain != nullptr ? arena_copy(arena, gain->principal) : SLICE("");
    }
    struct map seen = {0};
    struct slice names = SLICE("");
    FOR_EACH (acl, now->acls, now->count) {
        const struct acl *gain = find_gain(before, now, acl);
        if (gain == nullptr || map_find(&seen, gain->principal) != nullptr)
            continue;
        if (seen.count < NAMED_MAX)
            names = arena_printf(arena, SLICE_FMT "%s" SLICE_FMT, SLICE_ARG(names),
                                 seen.count > 0 ? ", " : "", SLICE_ARG(gain->principal));
        map_put(&seen, gain->principal, &seen);
    }
    if (seen.count > NAMED_MAX)
        names = arena_printf(arena, SLICE_FMT " and %zu more", SLICE_ARG(names),
                             seen.count - NAMED_MAX);
    map_deinit(&seen);
    return names;
}
