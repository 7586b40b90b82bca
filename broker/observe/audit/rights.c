/* Changes of ACLs, users and tokens. No secret of these requests is logged. */
#include "broker/core/access/users/delegation.h"
#include "broker/observe/audit/entry.h"
#include "coord/image/acl.h"
#include "proto/base/map.h"

/* The subject is the user. So the events of a topic do not tell who may use it. */
static void acl_entry(struct audit *a, int16_t err, struct acl acl, const char *details)
{
    struct slice type = SLICE("User:"), name = acl.principal;
    if (name.size > type.size && memcmp(name.data, type.data, type.size) == 0)
        name = slice_of(name.data + type.size, name.size - type.size);
    audit_add(&a->change, "%s=%s %s%s=" SLICE_FMT " host=" SLICE_FMT,
              acl.permission == ACL_DENY ? "DENY" : "ALLOW", acl_operation_name(acl.operation),
              acl_resource_name(acl.resource), acl.pattern == ACL_PREFIXED ? "_PREFIX" : "",
              SLICE_ARG(acl.name), SLICE_ARG(acl.host));
    audit_entry(a, err, "user", name, details);
}

AUDIT(create_acls)
{
    for (int i = 0; i < out->results_count; i++) {
        const struct create_acls_creation *c = &in->creations[i];
        struct acl acl = {c->resource_type, c->resource_pattern_type,
                          c->operation,     c->permission_type,
                          c->resource_name, c->principal,
                          c->host};
        acl_entry(a, out->results[i].error_code, acl, "an ACL was added");
    }
}

AUDIT(delete_acls)
{
    FOR_EACH (o, out->filter_results, out->filter_results_count) {
        if (o->error_code != ERR_NONE) {
            audit_entry(a, o->error_code, "cluster", SLICE(""), "ACLs were removed");
            continue;
        }
        FOR_EACH (m, o->matching_acls, o->matching_acls_count) {
            struct acl acl = {m->resource_type, m->pattern_type, m->operation, m->permission_type,
                              m->resource_name, m->principal,    m->host};
            acl_entry(a, m->error_code, acl, "an ACL was removed");
        }
    }
}

/* The answer has one result for each user. */
AUDIT(alter_user_scram_credentials)
{
    struct map set = {0}, deleted = {0};
    FOR_EACH (u, in->upsertions, in->upsertions_count)
        map_put(&set, u->name, u);
    FOR_EACH (d, in->deletions, in->deletions_count)
        map_put(&deleted, d->name, d);
    FOR_EACH (o, out->results, out->results_count) {
        if (map_find(&deleted, o->user) != nullptr)
            audit_add(&a->change, "password=[deleted]");
        if (map_find(&set, o->user) != nullptr)
            audit_add(&a->change, "password=[hidden]");
        audit_entry(a, o->error_code, "user", o->user, "credentials were changed");
    }
    map_deinit(&set);
    map_deinit(&deleted);
}

AUDIT(create_delegation_token)
{
    if (out->error_code == ERR_NONE)
        audit_add(&a->change, "token=" SLICE_FMT, SLICE_ARG(out->token_id));
    audit_entry(a, out->error_code, "user", out->principal_name, "a delegation token was issued");
}

static void expiry_entry(struct audit *a, int16_t err, struct slice hmac, int64_t expiry_ms)
{
    const struct image_token *token =
        a->req->image != nullptr ? delegation_find(a->req->image, hmac, 0) : nullptr;
    if (token != nullptr)
        audit_add(&a->change, "token=" SLICE_FMT " expiry_ms=%lld", SLICE_ARG(token->id),
                  (long long)expiry_ms);
    audit_entry(a, err, "user", token != nullptr ? token->owner : SLICE(""),
                "a delegation token's expiry date was set");
}

AUDIT(renew_delegation_token)
{
    expiry_entry(a, out->error_code, in->hmac, out->expiry_timestamp_ms);
}

AUDIT(expire_delegation_token)
{
    expiry_entry(a, out->error_code, in->hmac, out->expiry_timestamp_ms);
}

AUDIT(copy_metadata)
{
    if (in->position != 0)
        return;
    audit_add(&a->change, "encrypted=%s", out->sealed ? "true" : "false");
    audit_entry(a, out->error_code, "cluster", SLICE(""), "its metadata was copied for a backup");
}

AUDIT(disconnect_user)
{
    if (out->error_code == ERR_NONE)
        audit_add(&a->change, "connections=%d tokens=%d", out->connections, out->tokens);
    FOR_EACH (id, out->unreached, out->unreached_count)
        audit_add(&a->change, "unreached=%d", *id);
    audit_entry(a, out->error_code, "user", in->user,
                "connections were closed, and delegation tokens ended");
}
