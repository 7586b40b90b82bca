/*
 * Copies ACLs and quotas. The mirror follows what changes at the source. It deletes only what it
 * has made, and it does not undo what an administrator has changed here.
 */
#include "broker/core/access/acl/acl_filter.h"
#include "broker/core/quotas/quota_entity.h"
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"

constexpr int ACLS_AT_ONCE = 1000;

/* --- ACLs --- */

static struct slice acl_key(struct mirror_task *task, const struct acl *a)
{
    return arena_printf(&task->arena, "%d %d %d %d %zu %zu " SLICE_FMT SLICE_FMT SLICE_FMT,
                        a->resource, a->pattern, a->operation, a->permission, a->name.size,
                        a->principal.size, SLICE_ARG(a->name), SLICE_ARG(a->principal),
                        SLICE_ARG(a->host));
}

static void acl_tell(struct mirror_task *task, const struct acl *a, const char *state)
{
    task_problem(task, "The ACL that %s " SLICE_FMT " %s on %s " SLICE_FMT " %s.",
                 a->permission == ACL_ALLOW ? "allows" : "denies", SLICE_ARG(a->principal),
                 acl_operation_name(a->operation), acl_resource_name(a->resource),
                 SLICE_ARG(a->name), state);
}

struct acls {
    VEC(struct acl) list;
};

static void acls_note(struct mirror_task *task, const struct acls *acls, struct slice value)
{
    FOR_EACH (acl, acls->list.items, acls->list.count)
        ledger_put(task, LEDGER_ACL, acl_key(task, acl), value);
}

static bool acls_submit(struct mirror_task *task, const struct acls *acls, bool create)
{
    for (size_t from = 0; from < acls->list.count; from += ACLS_AT_ONCE) {
        struct change_acls c = {acls->list.items + from,
                                (int32_t)MIN(acls->list.count - from, ACLS_AT_ONCE)};
        struct buffer command = {0};
        (create ? command_encode_create_acls : command_encode_delete_acls)(&command, &c);
        task_submit(task, &command, "change the ACLs of mirror", task->name);
    }
    return task_wait(task);
}

/* The ledger is written before and after, so that a controller that dies in between neither loses
 * an ACL nor forgets whose it is. Denials come first, so that nothing is open for a moment. */
static bool acls_change(struct mirror_task *task, const struct acls new[2], const struct acls *gone)
{
    for (int i = 0; i < 2; i++) {
        acls_note(task, &new[i], SLICE("begun"));
        if (!task_wait(task) || !acls_submit(task, &new[i], true))
            return false;
        acls_note(task, &new[i], SLICE("made"));
    }
    acls_note(task, gone, SLICE("begun"));
    if (!task_wait(task) || !acls_submit(task, gone, false))
        return false;
    acls_note(task, gone, SLICE_NULL);
    return task_wait(task);
}

/* Returns false if the ACL cannot be copied. */
static bool acl_see(struct mirror_task *task, const struct acl *acl, struct map *there,
                    struct acls new[2])
{
    struct slice key = acl_key(task, acl), noted = ledger_get(task, LEDGER_ACL, key);
    bool here = image_has_acl(task->img, acl);
    map_put(there, key, there);
    if (acl_wrong(acl) != nullptr)
        return task_problem(
            task,
            "An ACL of " SLICE_FMT
            " is not valid here: %s. Remove it at the source, or add --without acls.",
            SLICE_ARG(acl->principal), acl_wrong(acl));
    if (slice_equals_text(noted, "begun") || (slice_is_null(noted) && !here))
        vec_push(&new[acl->permission == ACL_ALLOW].list, *acl);
    else if (!here)
        task_note(task,
                  "An ACL of " SLICE_FMT " on " SLICE_FMT
                  " was removed here, and is not copied again.",
                  SLICE_ARG(acl->principal), SLICE_ARG(acl->name));
    return true;
}

static bool acls_follow(struct mirror_task *task, const struct describe_acls_response *out)
{
    struct acls new[2] = {0}, gone = {0};
    struct map there = {0};
    bool valid = true;
    int count;
    const struct acl *here = image_acls(task->img, &count);
    FOR_EACH (r, out->resources, out->resources_count)
        FOR_EACH (it, r->acls, r->acls_count)
            valid &= acl_see(task,
                             &(struct acl){(uint8_t)r->resource_type, (uint8_t)r->pattern_type,
                                           (uint8_t)it->operation, (uint8_t)it->permission_type,
                                           r->resource_name, it->principal, it->host},
                             &there, new);
    FOR_EACH (acl, here, count) {
        struct slice key = acl_key(task, acl);
        if (map_find(&there, key) == nullptr && !slice_is_null(ledger_get(task, LEDGER_ACL, key)))
            vec_push(&gone.list, *acl);
    }
    bool done = task->dry || acls_change(task, new, &gone);
    for (int i = 0; i < 3; i++) {
        struct acls *acls = i < 2 ? &new[i] : &gone;
        if (task->dry && task->exists) {
            FOR_EACH (acl, acls->list.items, acls->list.count)
                acl_tell(task, acl, i < 2 ? "is missing here" : "is gone at the source");
        }
        vec_deinit(&acls->list);
    }
    map_deinit(&there);
    return done && valid;
}

static bool acls_ask_and_follow(struct mirror_task *task, int32_t *count)
{
    struct describe_acls_request in = {.resource_type_filter = ACL_ANY_RESOURCE,
                                       .pattern_type_filter = ACL_ANY_PATTERN,
                                       .operation = ACL_ANY_OPERATION,
                                       .permission_type = ACL_ANY_PERMISSION};
    *count = 0;
    if (!task_copies(task, "acls"))
        return true;
    const struct describe_acls_response *out = task_ask(task, SOURCE_ANY, API_DESCRIBE_ACLS, &in);
    if (out == nullptr || out->error_code == ERR_SECURITY_DISABLED)
        return out != nullptr;
    if (out->error_code != ERR_NONE)
        return task_denied(task, out->error_code, "its ACLs",
                           "DESCRIBE on the cluster. Or add --without acls");
    FOR_EACH (r, out->resources, out->resources_count)
        *count += r->acls_count;
    if (*count > 0 && config_text(task->parts->config, CONFIG_AUTHORIZER) == nullptr)
        return task_problem(task,
                            "The source has ACLs, and this cluster checks none, so everybody "
                            "could read the copy. Set authorizer.class.name, or add --without "
                            "acls.");
    return acls_follow(task, out);
}

bool acls_copy(struct mirror_task *task, int32_t *count)
{
    bool copied = acls_ask_and_follow(task, count);
    if (!task->dry)
        task->acls = copied ? ACLS_COPIED : ACLS_FAILED;
    return copied;
}

/* --- Quotas --- */

static struct slice quota_key(struct mirror_task *task, struct slice entity, struct slice name)
{
    return arena_printf(&task->arena, SLICE_FMT " of " SLICE_FMT, SLICE_ARG(name),
                        SLICE_ARG(entity));
}

/* A null value removes the quota. */
static void quota_change(struct mirror_task *task, struct slice entity, struct slice name,
                         struct slice value)
{
    struct command_config_op op = {name, slice_is_null(value) ? CONFIG_DELETE : CONFIG_SET, value};
    struct slice key = quota_key(task, entity, name);
    struct buffer command = {0};
    if (task->dry && task->exists)
        task_problem(task, "The quota " SLICE_FMT " differs.", SLICE_ARG(key));
    if (task->dry)
        return;
    command_encode_alter_resource(
        &command, &(struct alter_resource){RESOURCE_QUOTA, entity, .ops = &op, .ops_count = 1});
    task_submit(task, &command, "change the quota", key);
    ledger_put(task, LEDGER_QUOTA, key, value);
}

static void entry_follow(struct mirror_task *task, const struct describe_client_quotas_entry *entry,
                         struct map *there)
{
    struct quota_entity entity = {0};
    struct reason reason;
    enum error_code err = ERR_NONE;
    for (int32_t i = 0; i < entry->entity_count && err == ERR_NONE; i++)
        err = quota_entity_add(&entity, entry->entity[i].entity_type, entry->entity[i].entity_name,
                               &reason);
    if (err == ERR_NONE)
        err = quota_entity_check(&entity, &reason);
    FOR_EACH (it, entry->values, entry->values_count) {
        if (err != ERR_NONE ||
            quota_value_check(&entity, it->key, it->value, &reason) != ERR_NONE) {
            task_note(task, "A quota is not valid here: %s", reason.text);
            continue;
        }
        struct slice name = quota_entity_encode(&entity, &task->arena);
        struct slice key = quota_key(task, name, it->key),
                     noted = ledger_get(task, LEDGER_QUOTA, key);
        struct slice here = image_resource_config(task->img, RESOURCE_QUOTA, name, it->key);
        struct slice value = arena_printf(&task->arena, "%.17g", it->value);
        map_put(there, key, there);
        if (!slice_equal(noted, value) && (slice_is_null(here) || !slice_is_null(noted)))
            quota_change(task, name, it->key, value);
    }
}

bool quotas_copy(struct mirror_task *task, int32_t *count)
{
    const struct image_resources *all = task->img->resources;
    struct map there = {0};
    *count = 0;
    if (!task_copies(task, "quotas"))
        return true;
    const struct describe_client_quotas_response *out = task_ask(
        task, SOURCE_ANY, API_DESCRIBE_CLIENT_QUOTAS, &(struct describe_client_quotas_request){0});
    if (out == nullptr)
        return false;
    if (out->error_code != ERR_NONE)
        return task_denied(task, out->error_code, "its quotas",
                           "DESCRIBE_CONFIGS on the cluster. Or add --without quotas");
    FOR_EACH (entry, out->entries, out->entries_count)
        entry_follow(task, entry, &there);
    if (all != nullptr) {
        FOR_EACH (r, all->items, all->count) {
            if (r->kind != RESOURCE_QUOTA)
                continue;
            FOR_EACH (it, r->configs, r->configs_count) {
                struct slice key = quota_key(task, r->name, it->name);
                if (map_find(&there, key) == nullptr &&
                    slice_equal(ledger_get(task, LEDGER_QUOTA, key), it->value))
                    quota_change(task, r->name, it->name, SLICE_NULL);
            }
        }
    }
    *count = (int32_t)there.count;
    map_deinit(&there);
    return task_wait(task);
}

void access_hand_over(struct mirror_task *task, bool with_acls, bool with_quotas)
{
    int count;
    const struct acl *acls = image_acls(task->img, &count);
    if (with_acls) {
        FOR_EACH (acl, acls, count)
            ledger_put(task, LEDGER_ACL, acl_key(task, acl), SLICE("made"));
    }
    const struct image_resource *quotas = image_resources_of(task->img, RESOURCE_QUOTA, &count);
    if (!with_quotas)
        return;
    FOR_EACH (r, quotas, count)
        FOR_EACH (it, r->configs, r->configs_count)
            ledger_put(task, LEDGER_QUOTA, quota_key(task, r->name, it->name), it->value);
}
