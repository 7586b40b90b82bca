/* Compares ACLs, quotas and SCRAM users. Each side's are a set of named facts. */
#include "coord/compare/look.h"
#include "coord/image/acl.h"
#include "proto/base/order.h"
#include "proto/text/names.h"

struct fact {
    struct slice subject; /* it begins a sentence */
    struct slice value;
};

/* Returns false if there is nothing to compare with. */
typedef bool facts_read(struct look *l, enum compare_side side, struct map *facts);

static void fact_add(struct look *l, struct map *facts, struct slice name, struct fact fact)
{
    map_put(facts, name, memcpy(arena_need(&l->answers, sizeof(fact)), &fact, sizeof(fact)));
}

static void facts_look(struct look *l, facts_read *read, enum weight missing, enum weight extra)
{
    struct map source = {0}, here = {0};
    if (read(l, AT_SOURCE, &source) && read(l, AT_COPY, &here)) {
        l->compared = (int64_t)source.count;
        MAP_FOR_EACH (entry, &source) {
            const struct fact *theirs = entry->value, *ours = map_remove(&here, entry->key);
            if (ours == nullptr)
                look_differs(l, missing, entry->key, SLICE_FMT " is missing here.",
                             SLICE_ARG(theirs->subject));
            else if (!slice_equal(theirs->value, ours->value))
                look_differs(l, missing, entry->key,
                             SLICE_FMT " is " SLICE_FMT " at the source, and " SLICE_FMT " here.",
                             SLICE_ARG(theirs->subject), SLICE_ARG(theirs->value),
                             SLICE_ARG(ours->value));
        }
        MAP_FOR_EACH (entry, &here)
            look_differs(l, extra, entry->key, SLICE_FMT " exists only here.",
                         SLICE_ARG(((const struct fact *)entry->value)->subject));
    }
    map_deinit(&source);
    map_deinit(&here);
}

/* --- ACLs --- */

static bool is_for_others(const struct scope *s, const struct describe_acls_resource *r)
{
    if (r->pattern_type != ACL_LITERAL || slice_equal(r->resource_name, ACL_ALL_NAMES))
        return false;
    if (r->resource_type == ACL_GROUP)
        return !scope_has_group(s, r->resource_name);
    return r->resource_type == ACL_TOPIC && !scope_has_topic(s, r->resource_name) &&
           map_find(&s->topics, r->resource_name) == nullptr;
}

static void acl_add(struct look *l, struct map *facts, const struct describe_acls_resource *r,
                    const struct describe_acls_acl *a)
{
    const char *verb = a->permission_type == ACL_ALLOW ? "allows" : "denies";
    const char *operation = acl_operation_name((uint8_t)a->operation);
    const char *resource = acl_resource_name((uint8_t)r->resource_type);
    bool prefixed = r->pattern_type == ACL_PREFIXED;
    struct slice host = slice_equals_text(a->host, "*") ? SLICE("") : a->host;
    struct slice name =
        LOOK_TEXT(l, SLICE_FMT ":%s%s:" SLICE_FMT ":%s:%s%s" SLICE_FMT, SLICE_ARG(a->principal),
                  resource, prefixed ? "_PREFIX" : "", SLICE_ARG(r->resource_name), operation, verb,
                  host.size > 0 ? ":" : "", SLICE_ARG(host));
    struct slice subject = LOOK_TEXT(l, "The ACL that %s " SLICE_FMT " %s on %s " SLICE_FMT "%s",
                                     verb, SLICE_ARG(a->principal), operation, resource,
                                     SLICE_ARG(r->resource_name), prefixed ? "*" : "");
    fact_add(l, facts, name, (struct fact){.subject = subject});
}

static bool acls_read(struct look *l, enum compare_side side, struct map *facts)
{
    struct describe_acls_request in = {.resource_type_filter = ACL_ANY_RESOURCE,
                                       .pattern_type_filter = ACL_ANY_PATTERN,
                                       .operation = ACL_ANY_OPERATION,
                                       .permission_type = ACL_ANY_PERMISSION};
    const struct describe_acls_response *out = look_ask(
        l, (struct compare_question){side, COMPARE_ANY_BROKER, API_DESCRIBE_ACLS, 3, &in}, "ACLs");
    if (out != nullptr && out->error_code == ERR_SECURITY_DISABLED) {
        look_note(l, "%s checks no ACLs.", side == AT_SOURCE ? "The source" : "This cluster");
        return side == AT_COPY;
    }
    if (out == nullptr || !look_sees(l, side, out->error_code, "ACLs"))
        return false;
    FOR_EACH (r, out->resources, out->resources_count)
        if (!is_for_others(l->scope, r))
            FOR_EACH (acl, r->acls, r->acls_count)
                acl_add(l, facts, r, acl);
    return true;
}

void acls_look(struct look *l)
{
    facts_look(l, acls_read, MAY_PASS, l->order->rights_are_fresh ? IS_NOTE : MAY_PASS);
}

/* --- Quotas --- */

ORDER_BY(by_type, struct describe_client_quotas_entity, entity_type)

/* Such as user=ann:client-id. A part without a name is the default. */
static struct slice entity_name(struct look *l, const struct describe_client_quotas_entry *entry)
{
    struct slice name = SLICE("");
    if (entry->entity_count > 1)
        qsort(entry->entity, (size_t)entry->entity_count, sizeof(*entry->entity), by_type);
    FOR_EACH (it, entry->entity, entry->entity_count)
        name = LOOK_TEXT(l, SLICE_FMT "%s" SLICE_FMT "%s" SLICE_FMT, SLICE_ARG(it->entity_type),
                         slice_is_null(it->entity_name) ? "" : "=", SLICE_ARG(it->entity_name),
                         name.size > 0 ? ":" : "", SLICE_ARG(name));
    return name;
}

static bool quotas_read(struct look *l, enum compare_side side, struct map *facts)
{
    struct describe_client_quotas_request in = {0};
    const struct describe_client_quotas_response *out = look_ask(
        l, (struct compare_question){side, COMPARE_ANY_BROKER, API_DESCRIBE_CLIENT_QUOTAS, 1, &in},
        "quotas");
    if (out == nullptr || !look_sees(l, side, out->error_code, "quotas"))
        return false;
    FOR_EACH (entry, out->entries, out->entries_count) {
        struct slice entity = entity_name(l, entry);
        FOR_EACH (it, entry->values, entry->values_count)
            fact_add(l, facts,
                     LOOK_TEXT(l, SLICE_FMT ":" SLICE_FMT, SLICE_ARG(entity), SLICE_ARG(it->key)),
                     (struct fact){LOOK_TEXT(l, "The quota " SLICE_FMT " of " SLICE_FMT,
                                             SLICE_ARG(it->key), SLICE_ARG(entity)),
                                   LOOK_TEXT(l, "%.15g", it->value)});
    }
    return true;
}

void quotas_look(struct look *l)
{
    facts_look(l, quotas_read, MAY_PASS, l->order->rights_are_fresh ? IS_NOTE : MAY_PASS);
}

/* --- Users. No request tells whether two passwords are the same. --- */

static bool users_read(struct look *l, enum compare_side side, struct map *facts)
{
    struct describe_user_scram_credentials_request all = {.users_count = 0};
    struct compare_question q = {side, COMPARE_ANY_BROKER, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0,
                                 &all};
    if (l->order->is_open) {
        look_note(l, "Not compared, because this cluster has no logins or ACLs: users.");
        return false;
    }
    const struct describe_user_scram_credentials_response *out = look_ask(l, q, "SCRAM users");
    if (out != nullptr && out->error_code == ERR_CLUSTER_AUTHORIZATION_FAILED &&
        names_have(scope_setting(l->scope, "without"), SLICE("acls"))) {
        look_note(l, "Not compared, because they need the same right as ACLs: users.");
        return false;
    }
    if (out == nullptr || !look_sees(l, side, out->error_code, "SCRAM users"))
        return false;
    FOR_EACH (u, out->results, out->results_count) {
        if (slice_equal(u->user, l->order->user) || u->error_code == ERR_RESOURCE_NOT_FOUND ||
            !look_sees(l, side, u->error_code, "SCRAM users"))
            continue;
        FOR_EACH (it, u->credential_infos, u->credential_infos_count) {
            const char *mechanism = it->mechanism == 1 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
            fact_add(l, facts, LOOK_TEXT(l, SLICE_FMT ":%s", SLICE_ARG(u->user), mechanism),
                     (struct fact){.subject = LOOK_TEXT(l, "The %s password of user " SLICE_FMT,
                                                        mechanism, SLICE_ARG(u->user))});
        }
    }
    return true;
}

/* Each cluster has administrators of its own. */
void users_look(struct look *l)
{
    facts_look(l, users_read, IS_LASTING, IS_NOTE);
}
