/* What one client may do. */
#include "broker/core/access/acl/permits.h"

#include <stdlib.h>

#include "proto/base/buffer.h"
#include "proto/base/map.h"

constexpr int REMEMBERED_MAX = 1000; /* decisions */
constexpr int LOGGED_MAX = 100;      /* refusals, so that a client cannot fill the log */
constexpr int NAME_SIZE_MAX = 249; /* of a topic; decisions about longer names are not remembered */

struct permits {
    struct buffer names; /* `client` points into them */
    struct access_client client;
    bool all;
    int logged;      /* refusals since the ACLs changed */
    int64_t version; /* of the ACLs that the decisions follow */
    /* By the resource's type and name. A value has a bit for each operation that is allowed, and
     * these two: */
    struct map decisions;
};

constexpr unsigned KEPT = 1U; /* always set, so that no value is NULL; operations begin at bit 3 */
constexpr int LOGGED_SHIFT = 16; /* the operations whose refusal was logged */

struct permits *permits_new(const struct access_settings *settings, const struct principal *who,
                            struct slice address, bool trusted)
{
    struct permits *p = mem_zalloc(sizeof(*p));
    buffer_printf(&p->names, "%s:%s", who->type, who->name);
    p->client.principal = buffer_slice(&p->names);
    p->client.address = access_address_parse(address);
    p->all =
        trusted || access_is_super(slice_from_text(settings->super_users), p->client.principal);
    return p;
}

void permits_add_groups(struct permits *p, const struct access_settings *settings,
                        struct slice groups)
{
    if (groups.size == 0)
        return;
    struct access_address address = p->client.address;
    buffer_append(&p->names, "", 1);
    buffer_append_slice(&p->names, groups);
    p->client = access_client_read(buffer_slice(&p->names));
    p->client.address = address;
    for (struct slice group; access_group_next(&groups, &group);)
        p->all = p->all || access_is_super(slice_from_text(settings->super_users), group);
}

void permits_free(struct permits *p)
{
    if (p == nullptr)
        return;
    map_deinit(&p->decisions);
    buffer_deinit(&p->names);
    free(p);
}

bool permits_are_all(const struct permits *p)
{
    return p->all;
}

const struct access_client *permits_client(const struct permits *p)
{
    return &p->client;
}

struct slice permits_names(const struct permits *p)
{
    return buffer_slice(&p->names);
}

struct key {
    uint8_t bytes[NAME_SIZE_MAX + 1];
};

/* Returns a null slice for a name that is too long. */
static struct slice key_of(struct key *key, enum acl_resource resource, struct slice name)
{
    if (name.size > NAME_SIZE_MAX)
        return SLICE_NULL;
    key->bytes[0] = (uint8_t)resource;
    if (name.size > 0)
        memcpy(key->bytes + 1, name.data, name.size);
    return slice_of(key->bytes, name.size + 1);
}

static uintptr_t decision_find(const struct permits *p, struct slice key)
{
    return slice_is_null(key) ? 0 : (uintptr_t)map_find(&p->decisions, key);
}

uint32_t permits_find(struct permits *p, const struct access_rules *rules, int64_t version,
                      enum acl_resource resource, struct slice name)
{
    if (p->all)
        return ACCESS_EVERYTHING;
    if (p->version != version)
        p->logged = 0;
    if (p->version != version || p->decisions.count >= REMEMBERED_MAX)
        map_deinit(&p->decisions);
    p->version = version;
    struct key buffer;
    struct slice key = key_of(&buffer, resource, name);
    uintptr_t kept = decision_find(p, key);
    if (kept != 0)
        return (uint32_t)kept & ACCESS_EVERYTHING;
    uint32_t operations = access_decide(rules, &p->client, resource, name);
    if (!slice_is_null(key))
        map_put(&p->decisions, key, (void *)(uintptr_t)(operations | KEPT));
    return operations;
}

bool permits_note_refusal(struct permits *p, enum acl_resource resource, struct slice name,
                          enum acl_operation operation)
{
    struct key buffer;
    struct slice key = key_of(&buffer, resource, name);
    uintptr_t kept = decision_find(p, key);
    uintptr_t logged = (uintptr_t)ACCESS(operation) << LOGGED_SHIFT;
    if ((kept & logged) != 0 || p->logged >= LOGGED_MAX)
        return false;
    p->logged++;
    if (kept != 0)
        map_put(&p->decisions, key, (void *)(kept | logged));
    return true;
}
