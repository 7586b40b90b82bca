/* Decisions by ACLs. */
#include "broker/core/access/acl/authorizer.h"

#include <arpa/inet.h>

#include "proto/base/search.h"
#include "proto/base/vec.h"

/* ---- hosts --------------------------------------------------------------------------------- */

static const uint8_t MAPPED[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

struct access_address access_address_parse(struct slice text)
{
    struct access_address address = {0};
    char copy[INET6_ADDRSTRLEN];
    if (text.size >= sizeof(copy) || text.size == 0)
        return address;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    if (inet_pton(AF_INET, copy, address.bytes) == 1)
        address.family = AF_INET;
    else if (inet_pton(AF_INET6, copy, address.bytes) == 1)
        address.family = AF_INET6;
    if (address.family == AF_INET6 && memcmp(address.bytes, MAPPED, sizeof(MAPPED)) == 0) {
        address.family = AF_INET;
        memmove(address.bytes, address.bytes + sizeof(MAPPED), 4);
        memset(address.bytes + 4, 0, sizeof(address.bytes) - 4);
    }
    return address;
}

/* Reads ADDRESS/BITS. Without a slash the network is that address. Returns the number of bits, or
 * -1 if the text is neither. */
static int network_parse(struct slice text, struct access_address *network)
{
    const uint8_t *slash = memchr(text.data, '/', text.size);
    size_t size = slash != nullptr ? (size_t)(slash - text.data) : text.size;
    *network = access_address_parse(slice_of(text.data, size));
    int bits_max = network->family == AF_INET ? 32 : 128;
    if (network->family == 0 || slash == nullptr)
        return network->family == 0 ? -1 : bits_max;
    int bits = 0;
    size_t digits = text.size - size - 1;
    for (size_t i = size + 1; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return -1;
        bits = bits * 10 + text.data[i] - '0';
        if (bits > bits_max)
            return -1;
    }
    return digits > 0 && digits <= 3 ? bits : -1;
}

bool access_host_covers(struct slice host, const struct access_address *address)
{
    if (slice_equals_text(host, "*"))
        return true;
    struct access_address network;
    int bits = network_parse(host, &network);
    if (bits < 0 || network.family != address->family)
        return false;
    int whole = bits / 8;
    uint8_t mask = (uint8_t)(0xff00 >> (bits % 8));
    return memcmp(network.bytes, address->bytes, (size_t)whole) == 0 &&
           (bits % 8 == 0 || ((network.bytes[whole] ^ address->bytes[whole]) & mask) == 0);
}

bool access_host_valid(struct slice host)
{
    struct access_address network;
    return host.size > 0 &&
           (memchr(host.data, '/', host.size) == nullptr || network_parse(host, &network) >= 0);
}

/* ---- finding ACLs -------------------------------------------------------------------------- */

/* Compares an ACL with a search key, `place`. A key without a principal is equal to all ACLs with
 * its name. */
static int compare(const struct acl *acl, const struct acl *place)
{
    if (acl->resource != place->resource)
        return acl->resource - place->resource;
    if (acl->pattern != place->pattern)
        return acl->pattern - place->pattern;
    int order = slice_compare(acl->name, place->name);
    return order != 0 || slice_is_null(place->principal)
               ? order
               : slice_compare(acl->principal, place->principal);
}

/* Returns the index of the first ACL that is >= `place`, or with `behind` > `place`. */
static int find(const struct access_rules *rules, const struct acl *place, bool behind)
{
    return SEARCH(i, rules->count, compare(&rules->acls[i], place) < (behind ? 1 : 0));
}

struct verdict {
    bool found; /* the resource has ACLs, for any principal */
    uint32_t allowed;
    uint32_t denied;
};

static uint32_t operations_of(const struct acl *acl)
{
    static const uint32_t DESCRIBES =
        ACCESS(ACL_READ) | ACCESS(ACL_WRITE) | ACCESS(ACL_DELETE) | ACCESS(ACL_ALTER);
    uint32_t operations =
        acl->operation == ACL_ALL ? ACCESS_EVERYTHING : ACCESS(acl->operation) & ACCESS_EVERYTHING;
    if (acl->permission == ACL_ALLOW && (operations & DESCRIBES) != 0)
        operations |= ACCESS(ACL_DESCRIBE);
    if (acl->permission == ACL_ALLOW && (operations & ACCESS(ACL_ALTER_CONFIGS)) != 0)
        operations |= ACCESS(ACL_DESCRIBE_CONFIGS);
    return operations;
}

bool access_group_next(struct slice *groups, struct slice *group)
{
    const uint8_t *end = groups->size > 0 ? memchr(groups->data, '\0', groups->size) : nullptr;
    if (end == nullptr)
        return false;
    *group = slice_of(groups->data, (size_t)(end - groups->data));
    *groups = slice_of(end + 1, groups->size - group->size - 1);
    return true;
}

struct access_client access_client_read(struct slice names)
{
    struct access_client client = {.principal = names};
    if (access_group_next(&names, &client.principal))
        client.groups = names;
    return client;
}

static bool is_for(const struct acl *acl, const struct access_client *client)
{
    struct slice rest = client->groups, group;
    while (access_group_next(&rest, &group))
        if (slice_equal(acl->principal, group))
            return true;
    return slice_equal(acl->principal, client->principal) ||
           slice_equals_text(acl->principal, "User:*");
}

static void add_principal(const struct access_rules *rules, const struct access_client *client,
                          struct acl place, struct slice principal, struct verdict *v)
{
    place.principal = principal;
    CHECK(!slice_is_null(place.principal));
    for (int i = find(rules, &place, false); i < rules->count; i++) {
        const struct acl *acl = &rules->acls[i];
        if (compare(acl, &place) != 0)
            break;
        if (access_host_covers(acl->host, &client->address))
            *(acl->permission == ACL_ALLOW ? &v->allowed : &v->denied) |= operations_of(acl);
    }
}

/* Adds the ACLs with exactly this pattern and name. */
static void add_pattern(const struct access_rules *rules, const struct access_client *client,
                        struct acl place, struct verdict *v)
{
    int first = find(rules, &place, false);
    if (first == rules->count || compare(&rules->acls[first], &place) != 0)
        return;
    v->found = true;
    add_principal(rules, client, place, SLICE("User:*"), v);
    add_principal(rules, client, place, client->principal, v);
    for (struct slice rest = client->groups, group; access_group_next(&rest, &group);)
        add_principal(rules, client, place, group, v);
}

static size_t common_size(struct slice a, struct slice b)
{
    size_t i = 0;
    while (i < a.size && i < b.size && a.data[i] == b.data[i])
        i++;
    return i;
}

/* Adds the ACLs for prefixes of the name, the longest first. The candidate is the last ACL that is
 * not sorted after the name. If it is not a prefix, the search goes on with the beginning that both
 * names share, because no prefix can be longer. */
static void add_prefixes(const struct access_rules *rules, const struct access_client *client,
                         enum acl_resource resource, struct slice name, struct verdict *v)
{
    struct acl place = {.resource = (uint8_t)resource, .pattern = ACL_PREFIXED, .name = name};
    while (place.name.size > 0) {
        int end = find(rules, &place, true);
        const struct acl *last = end > 0 ? &rules->acls[end - 1] : nullptr;
        if (last == nullptr || last->resource != resource || last->pattern != ACL_PREFIXED)
            return;
        size_t common = common_size(last->name, place.name);
        place.name.size = common;
        if (common == 0 || common < last->name.size)
            continue;
        add_pattern(rules, client, place, v);
        place.name.size--;
    }
}

static void add_all_names(const struct access_rules *rules, const struct access_client *client,
                          enum acl_resource resource, struct verdict *v)
{
    struct acl place = {
        .resource = (uint8_t)resource, .pattern = ACL_LITERAL, .name = ACL_ALL_NAMES};
    add_pattern(rules, client, place, v);
}

/* ---- decisions ----------------------------------------------------------------------------- */

uint32_t access_decide(const struct access_rules *rules, const struct access_client *client,
                       enum acl_resource resource, struct slice name)
{
    struct verdict v = {0};
    struct acl place = {.resource = (uint8_t)resource, .pattern = ACL_LITERAL, .name = name};
    add_pattern(rules, client, place, &v);
    add_prefixes(rules, client, resource, name, &v);
    add_all_names(rules, client, resource, &v);
    if (!v.found)
        return rules->open ? ACCESS_EVERYTHING : ACCESS_NOTHING;
    return v.allowed & ~v.denied;
}

/* Returns true if this ACL still allows the operation on some name. Other ACLs cancel it completely
 * if they deny all names, a prefix of the ACL's name, or, for a literal name, that name. */
static bool leaves_one(const struct access_rules *rules, const struct access_client *client,
                       const struct acl *acl, uint32_t operation)
{
    struct verdict v = {0};
    bool all = acl->pattern == ACL_LITERAL && slice_equal(acl->name, ACL_ALL_NAMES);
    if (acl->pattern == ACL_LITERAL && !all)
        return (access_decide(rules, client, acl->resource, acl->name) & operation) != 0;
    if (!all)
        add_prefixes(rules, client, acl->resource, acl->name, &v);
    add_all_names(rules, client, acl->resource, &v);
    return (v.denied & operation) == 0;
}

bool access_decide_any(const struct access_rules *rules, const struct access_client *client,
                       enum acl_resource resource, enum acl_operation operation)
{
    struct verdict all = {0};
    add_all_names(rules, client, resource, &all);
    if ((all.denied & ACCESS(operation)) != 0)
        return false;
    if (rules->open && !all.found)
        return true;
    struct acl place = {.resource = (uint8_t)resource};
    for (int i = find(rules, &place, false); i < rules->count; i++) {
        const struct acl *acl = &rules->acls[i];
        if (acl->resource != resource)
            break;
        if (acl->permission == ACL_ALLOW && (operations_of(acl) & ACCESS(operation)) != 0 &&
            is_for(acl, client) && access_host_covers(acl->host, &client->address) &&
            leaves_one(rules, client, acl, ACCESS(operation)))
            return true;
    }
    return false;
}

bool access_is_super(struct slice super_users, struct slice principal)
{
    struct slice entry;
    while (slice_next(&super_users, ';', &entry))
        if (entry.size > 0 && slice_equal(entry, principal))
            return true;
    return false;
}
