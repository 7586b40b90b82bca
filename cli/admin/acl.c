/* millrace acl */
#include <ctype.h>

#include "broker/core/access/acl/authorizer.h"
#include "cli/admin/acl_words.h"
#include "proto/base/json.h"

#define NO_RESOURCE "on what? Add --topic, --group, --transactional-id or --cluster"

static int by_acl(const void *a, const void *b)
{
    return acl_compare(a, b);
}

static int find_one(struct cluster *c, const struct acl *f, struct acls *found)
{
    struct describe_acls_request in = {f->resource, f->name,      f->pattern,   f->principal,
                                       f->host,     f->operation, f->permission};
    struct describe_acls_response out;
    int status = cluster_ask(c, nullptr, API_DESCRIBE_ACLS, INT16_MAX, &in, &out);
    if (status != STATUS_DONE)
        return status;
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, out.error_message, "ACLs");
    FOR_EACH (r, out.resources, out.resources_count) {
        FOR_EACH (it, r->acls, r->acls_count) {
            struct acl acl = {r->resource_type, r->pattern_type, it->operation, it->permission_type,
                              r->resource_name, it->principal,   it->host};
            vec_push(&found->list, acl);
        }
    }
    return STATUS_DONE;
}

static void sort_unique(struct acls *found)
{
    size_t kept = 0;
    vec_sort(&found->list, by_acl);
    FOR_EACH (acl, found->list.items, found->list.count)
        if (kept == 0 || acl_compare(acl, &found->list.items[kept - 1]) != 0)
            found->list.items[kept++] = *acl;
    found->list.count = kept;
}

int acls_find(struct cluster *c, const struct acl *filters, size_t count, struct acls *found)
{
    int status = STATUS_DONE;
    for (size_t i = 0; i < count && status == STATUS_DONE; i++)
        status = find_one(c, &filters[i], found);
    sort_unique(found);
    return status;
}

static int list(struct cluster *c, struct acls *given, struct acls *found)
{
    FOR_EACH (acl, given->list.items, given->list.count)
        if (acl->pattern == ACL_LITERAL)
            acl->pattern = ACL_MATCH; /* also prefixes of the name, and "*" */
    int status = acls_find(c, given->list.items, given->list.count, found);
    acls_print(c, found);
    if (status == STATUS_DONE && found->list.count == 0 && !c->json)
        puts("There is no such ACL. millrace acl allow creates one.");
    return status;
}

static bool can_be_topic(struct slice name)
{
    FOR_EACH (letter, name.data, name.size)
        if (!isalnum(*letter) && *letter != '.' && *letter != '_' && *letter != '-')
            return false;
    return true;
}

/* Brokers store an ACL that can never match. A DENY then protects nothing. */
static void never_matching_warn(const struct acl *acl)
{
    struct slice rest = acl->host, address;
    if (acl->resource == ACL_TOPIC && !slice_equal(acl->name, ACL_ALL_NAMES) &&
        !can_be_topic(acl->name))
        say(STATUS_DONE, "the ACL for %s has no effect: no topic can be named " SLICE_FMT,
            acl_operation_name(acl->operation), SLICE_ARG(acl->name));
    if (!slice_equals_text(rest, "*") && slice_next(&rest, '/', &address) &&
        access_address_parse(address).family == 0)
        say(STATUS_DONE, "the ACL for %s has no effect: " SLICE_FMT " is not an IP address",
            acl_operation_name(acl->operation), SLICE_ARG(acl->host));
}

int acls_create(struct cluster *c, struct acls *given)
{
    struct create_acls_request in = {
        .creations = create_acls_creation_array(&c->arena, (int32_t)given->list.count)};
    struct create_acls_response out;
    FOR_EACH (acl, given->list.items, given->list.count)
        in.creations[in.creations_count++] = (struct create_acls_creation){
            acl->resource, acl->name,      acl->pattern,   acl->principal,
            acl->host,     acl->operation, acl->permission};
    int status = cluster_ask(c, nullptr, API_CREATE_ACLS, INT16_MAX, &in, &out);
    given->list.count = 0;
    if (status != STATUS_DONE)
        return status;
    for (int i = 0; i < MIN(out.results_count, in.creations_count); i++) {
        if (out.results[i].error_code == ERR_NONE)
            given->list.items[given->list.count++] = given->list.items[i];
        else if (status == STATUS_DONE)
            status = say_refused(out.results[i].error_code, out.results[i].error_message, "ACL");
    }
    FOR_EACH (acl, given->list.items, given->list.count)
        never_matching_warn(acl);
    return status;
}

static int create(struct cluster *c, struct acls *given, enum acl_permission permission)
{
    FOR_EACH (acl, given->list.items, given->list.count) {
        if (acl->resource == ACL_ANY_RESOURCE)
            return say(STATUS_USAGE, NO_RESOURCE);
        if (acl->name.size == 0)
            return say(STATUS_REFUSED, "the name of a resource is empty");
        if (acl->name.size > 1 && acl->name.data[acl->name.size - 1] == '*')
            return say(
                STATUS_USAGE,
                "a star counts only if it stands alone. For names that begin alike, leave it "
                "out and add --prefix");
        acl->permission = (uint8_t)permission;
        acl->host = slice_is_null(acl->host) ? SLICE("*") : acl->host;
        acl->pattern = slice_equal(acl->name, ACL_ALL_NAMES) ? ACL_LITERAL : acl->pattern;
    }
    int status = acls_create(c, given);
    acls_print(c, given);
    return status;
}

static void unmatched_warn(const struct acl *filter)
{
    say(STATUS_DONE, "no ACL matches " SLICE_FMT " %s on %s " SLICE_FMT,
        SLICE_ARG(filter->principal), acl_operation_name(filter->operation),
        acl_resource_name(filter->resource), SLICE_ARG(filter->name));
}

int acls_delete(struct cluster *c, const struct acls *filters)
{
    struct delete_acls_request in = {
        .filters = delete_acls_filter_array(&c->arena, (int32_t)filters->list.count)};
    struct delete_acls_response out;
    FOR_EACH (acl, filters->list.items, filters->list.count)
        in.filters[in.filters_count++] = (struct delete_acls_filter){
            acl->resource, acl->name,      acl->pattern,   acl->principal,
            acl->host,     acl->operation, acl->permission};
    int status = cluster_ask(c, nullptr, API_DELETE_ACLS, INT16_MAX, &in, &out);
    for (int i = 0; status == STATUS_DONE && i < out.filter_results_count; i++) {
        const struct delete_acls_filter_result *r = &out.filter_results[i];
        if (r->error_code != ERR_NONE)
            return say_refused(r->error_code, r->error_message, "ACL");
        if (r->matching_acls_count == 0 && i < in.filters_count)
            unmatched_warn(&filters->list.items[i]);
        FOR_EACH (it, r->matching_acls, r->matching_acls_count)
            if (it->error_code != ERR_NONE)
                return say_refused(it->error_code, it->error_message, "ACL");
    }
    return status;
}

static int remove_asked(struct cluster *c, const struct args *a, const struct acls *given,
                        struct acls *found)
{
    int status;
    FOR_EACH (filter, given->list.items, given->list.count) {
        size_t before = found->list.count;
        if ((status = find_one(c, filter, found)) != STATUS_DONE)
            return status;
        if (found->list.count == before)
            unmatched_warn(filter);
    }
    sort_unique(found);
    if (found->list.count == 0)
        return say(STATUS_REFUSED, "there is no such ACL. millrace acl lists them");
    acls_print(c, found);
    if (arg(a, "yes") == nullptr && !say_confirmed("Remove these?"))
        return say(STATUS_USAGE, "nothing was removed. Without a terminal, add --yes");
    status = acls_delete(c, found); /* exactly those that were shown */
    if (status == STATUS_DONE && !c->json)
        puts("removed");
    return status;
}

/* --- test --- */

static bool decide(const struct acl *acls, size_t count, const struct acl *asked)
{
    struct access_rules rules = {acls, (int)count, .open = false};
    struct access_client client = {.principal = asked->principal};
    uint32_t wanted = asked->operation == ACL_ALL ? ACCESS_EVERYTHING : ACCESS(asked->operation);
    if (asked->host.size > 0)
        client.address = access_address_parse(asked->host);
    return (access_decide(&rules, &client, asked->resource, asked->name) & wanted) == wanted;
}

/* Leaves the ACLs that decide in `found`, and returns the verdict's words. */
static const char *reasons_keep(struct acls *found, const struct acl *asked, bool allowed)
{
    size_t count = found->list.count;
    found->list.count = 0;
    FOR_EACH (acl, found->list.items, count) {
        struct acl as_allow = *acl;
        as_allow.permission = ACL_ALLOW;
        bool denies = acl->permission == ACL_DENY &&
                      (acl->operation == ACL_ALL || acl->operation == asked->operation);
        if ((allowed ? acl->permission == ACL_ALLOW : denies) && decide(&as_allow, 1, asked))
            found->list.items[found->list.count++] = *acl;
    }
    if (allowed)
        return "allowed";
    if (count == 0)
        return "it has no ACL, so only super.users and allow.everyone.if.no.acl.found can allow it";
    return found->list.count > 0 ? "denied, unless the user is in super.users"
                                 : "no ACL allows it, so only super.users can";
}

static int test_one(struct cluster *c, const struct acl *asked, struct acls *found, bool *allowed)
{
    struct acl filter = {asked->resource, ACL_MATCH, ACL_ANY_OPERATION, ACL_ANY_PERMISSION,
                         .name = asked->name};
    const char *operation = acl_operation_name(asked->operation);
    const char *resource = acl_resource_name(asked->resource);
    struct buffer b = {0};
    vec_clear(&found->list);
    int status = acls_find(c, &filter, 1, found);
    if (status != STATUS_DONE)
        return status;
    *allowed = decide(found->list.items, found->list.count, asked);
    const char *verdict = reasons_keep(found, asked, *allowed);
    if (!c->json) {
        printf("%s on %s " SLICE_FMT ": %s\n", operation, resource, SLICE_ARG(asked->name),
               verdict);
        acls_print(c, found);
        return STATUS_DONE;
    }
    json_open(&b, '{');
    json_key_text(&b, "operation", slice_from_text(operation));
    json_key_text(&b, "resource_type", slice_from_text(resource));
    json_key_text(&b, "name", asked->name);
    json_key_bool(&b, "allowed", *allowed);
    json_end(&b);
    return STATUS_DONE;
}

static int test(struct cluster *c, const struct acls *given, struct acls *found)
{
    bool all = true, allowed = false;
    FOR_EACH (asked, given->list.items, given->list.count) {
        int status = asked->resource == ACL_ANY_RESOURCE ? say(STATUS_USAGE, NO_RESOURCE)
                                                         : test_one(c, asked, found, &allowed);
        if (status != STATUS_DONE)
            return status;
        all = all && allowed;
    }
    return all ? STATUS_DONE : STATUS_REFUSED;
}

static int verb_run(struct cluster *c, const struct args *a, struct acls *given, struct acls *found)
{
    const char *verb = a->command->verb;
    if (strcmp(verb, "list") == 0)
        return list(c, given, found);
    if (strcmp(verb, "remove") == 0)
        return remove_asked(c, a, given, found);
    if (strcmp(verb, "test") == 0)
        return test(c, given, found);
    return create(c, given, strcmp(verb, "allow") == 0 ? ACL_ALLOW : ACL_DENY);
}

int run_acl(struct cluster *c, const struct args *a)
{
    struct acls given = {0}, found = {0};
    int status = acls_read(c, a, &given);
    if (status == STATUS_DONE)
        status = verb_run(c, a, &given, &found);
    vec_deinit(&given.list);
    vec_deinit(&found.list);
    return status;
}
