/* Checks each user's items, in Kafka's order of errors. */
#include "broker/core/access/users/user_changes.h"

#include "broker/core/access/users/scram_keys.h"
#include "proto/base/map.h"

constexpr int SALT_BYTES_MAX = 1024; /* anybody who names the user is sent the salt */

constexpr int MECHANISMS = 2; /* SCRAM_SHA_256 and SCRAM_SHA_512 */

struct reader {
    struct arena *arena;
    struct map by_name; /* user -> struct user_change */
    struct user_change *changes;
    int32_t count;
};

static struct user_change *change_of(struct reader *r, struct slice name)
{
    struct user_change *c = map_find(&r->by_name, name);
    if (c != nullptr)
        return c;
    c = &r->changes[r->count++];
    *c = (struct user_change){.name = name,
                              .users = arena_need(r->arena, MECHANISMS * sizeof(*c->users))};
    map_put(&r->by_name, name, c);
    return c;
}

static void refuse(struct user_change *c, enum error_code err, const char *reason)
{
    c->err = err;
    c->reason = reason;
}

/* Adds an item to the user's change. After the user's first error, further items are ignored. */
static void add(struct user_change *c, const struct image_user *user)
{
    if (c->err != ERR_NONE)
        return;
    FOR_EACH (other, c->users, c->users_count) {
        if (other->mechanism == user->mechanism) {
            refuse(c, ERR_DUPLICATE_RESOURCE, "The request changes this credential twice");
            return;
        }
    }
    if (user->name.size == 0)
        refuse(c, ERR_UNACCEPTABLE_CREDENTIAL, "A user needs a name");
    else if (user->mechanism != SCRAM_SHA_256 && user->mechanism != SCRAM_SHA_512)
        refuse(c, ERR_UNSUPPORTED_SASL_MECHANISM,
               "The mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512");
    else
        c->users[c->users_count++] = *user;
}

static void add_upsertion(struct reader *r, const struct alter_user_scram_credentials_upsertion *u)
{
    struct user_change *c = change_of(r, u->name);
    struct image_user user = {.name = u->name, .mechanism = u->mechanism};
    add(c, &user);
    if (c->err != ERR_NONE)
        return;
    if (u->iterations < SCRAM_ITERATIONS || u->iterations > SCRAM_ITERATIONS_MAX) {
        refuse(c, ERR_UNACCEPTABLE_CREDENTIAL, "There must be 4096 to 16384 iterations");
        return;
    }
    if (u->salt.size == 0 || u->salt.size > SALT_BYTES_MAX ||
        u->salted_password.size != scram_hash_size(u->mechanism)) {
        refuse(c, ERR_UNACCEPTABLE_CREDENTIAL,
               "The salt is empty or too long, or the salted password has the wrong length");
        return;
    }
    struct scram_keys keys = scram_keys_of(u->mechanism, u->salted_password.data);
    c->users[c->users_count - 1].credential = (struct scram_credential){
        .salt = u->salt,
        .stored_key = arena_copy(r->arena, slice_of(keys.stored_key, keys.size)),
        .server_key = arena_copy(r->arena, slice_of(keys.server_key, keys.size)),
        .iterations = u->iterations};
}

struct user_change *user_changes_read(const struct alter_user_scram_credentials_request *in,
                                      struct arena *arena, int32_t *count)
{
    size_t items = (size_t)in->deletions_count + (size_t)in->upsertions_count;
    struct reader r = {.arena = arena,
                       .changes = arena_need(arena, (items + 1) * sizeof(*r.changes))};
    FOR_EACH (d, in->deletions, in->deletions_count) {
        struct image_user gone = {
            .name = d->name,
            .mechanism = d->mechanism,
            .credential = {.salt = SLICE(""), .stored_key = SLICE(""), .server_key = SLICE("")}};
        add(change_of(&r, d->name), &gone);
    }
    FOR_EACH (u, in->upsertions, in->upsertions_count)
        add_upsertion(&r, u);
    map_deinit(&r.by_name);
    *count = r.count;
    return r.changes;
}
