/* Kafka has no ACLs for subjects. T-key and T-value follow the topic T, in every context. Another
 * subject follows a topic of its own name. A context and the registry follow the cluster. */
#include "broker/features/registry/routes.h"
#include "coord/image/image_access.h"
#include "coord/image/schema_mirror.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"

constexpr int REFUSAL_EVERY_MS = 600000;

enum acl_resource registry_resource_of(struct slice subject, struct slice *name)
{
    const struct slice ends[] = {SLICE("-key"), SLICE("-value")};
    struct slice plain = subject_plain(subject);
    if (subject_is_stray(subject))
        plain = slice_of(plain.data + strlen(STRAY_PREFIX), plain.size - strlen(STRAY_PREFIX));
    *name = plain.size > 0 ? plain : ACL_CLUSTER_NAME;
    FOR_EACH (end, ends, ARRAY_COUNT(ends))
        if (plain.size > end->size &&
            memcmp(plain.data + plain.size - end->size, end->data, end->size) == 0)
            name->size -= end->size;
    return plain.size > 0 ? ACL_TOPIC : ACL_CLUSTER;
}

static bool allows(const struct registry *r, const struct image *img, const struct permits *who,
                   struct slice subject, enum acl_operation operation)
{
    struct slice name;
    enum acl_resource resource = registry_resource_of(subject, &name);
    bool reads = operation == ACL_READ || operation == ACL_DESCRIBE_CONFIGS;
    if (who == nullptr || permits_are_all(who) || (reads && resource == ACL_CLUSTER))
        return true;
    struct access_rules rules = {.open = r->access_settings.open};
    rules.acls = image_acls(img, &rules.count);
    uint32_t any = ACCESS(operation) | (reads ? ACCESS(ACL_READ) | ACCESS(ACL_WRITE) : 0);
    return (access_decide(&rules, permits_client(who), resource, name) & any) != 0;
}

bool registry_may_read(const struct registry *r, const struct image *img, const struct permits *who,
                       const struct image_schema *s)
{
    for (const struct schema_version *v = nullptr;
         (v = schemas_uses(img, s, SLICE_NULL, v)) != nullptr;)
        if (allows(r, img, who, v->subject, ACL_READ))
            return true;
    return false;
}

bool decision_may(const struct decision *d, struct slice subject, enum acl_operation operation)
{
    return allows(d->r, d->img, d->permits, subject, operation);
}

/* Clients repeat their requests, so the same refusal is logged about once in REFUSAL_EVERY_MS. */
static void refusal_log(struct decision *d, struct slice subject, enum acl_operation operation)
{
    struct slice name, address = d->request->address;
    enum acl_resource resource = registry_resource_of(subject, &name);
    uint32_t hash = hash_bytes(d->message) ^ hash_bytes(address);
    uint32_t mark = hash + (uint32_t)(clock_monotonic_ms() / REFUSAL_EVERY_MS);
    if (atomic_exchange(&d->r->refusals[hash % ARRAY_COUNT(d->r->refusals)], mark) != mark)
        LOG_INFO("access denied",
                 "principal=" SLICE_FMT " address=" SLICE_FMT " api=SchemaRegistry operation=%s "
                 "resource=%s name=" SLICE_FMT,
                 SLICE_ARG(permits_client(d->permits)->principal), SLICE_ARG(address),
                 acl_operation_name(operation), acl_resource_name(resource), SLICE_ARG(name));
}

bool decision_needs(struct decision *d, struct slice subject, enum acl_operation operation)
{
    if (d->code != 0 || decision_may(d, subject, operation))
        return d->code == 0;
    struct slice name;
    enum acl_resource resource = registry_resource_of(subject, &name);
    decision_fail(d, REGISTRY_DENIED,
                  "User:" SLICE_FMT " needs an ACL that allows %s on %s " SLICE_FMT ".",
                  SLICE_ARG(d->request->user), acl_operation_name(operation),
                  acl_resource_name(resource), SLICE_ARG(name));
    refusal_log(d, subject, operation);
    return false;
}

/* Only the log names a topic, because the caller may not know of it. */
bool decision_needs_schema(struct decision *d, const struct image_schema *s)
{
    if (registry_may_read(d->r, d->img, d->permits, s))
        return true;
    decision_fail(d, REGISTRY_DENIED,
                  "User:" SLICE_FMT
                  " needs an ACL that allows READ on the topic of a subject that has schema %d.",
                  SLICE_ARG(d->request->user), s->id);
    d->needs_newest = true; /* such a subject may have got it a moment ago */
    refusal_log(d, schemas_uses(d->img, s, SLICE_NULL, nullptr)->subject, ACL_READ);
    return false;
}
