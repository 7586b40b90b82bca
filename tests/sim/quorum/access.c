/*
 * Creates and removes users, ACLs and delegation tokens. Once a change is acknowledged, every node
 * that has applied the log that far must show it, also after crashes, leader changes and snapshots.
 */
#include <stdio.h>

#include "tests/sim/quorum/world.h"
#include "tests/unit/coord/metadata/access_kit.h"

enum { USER, ACL, TOKEN, KINDS };

static bool is_in(const struct image *img, const struct grant *g)
{
    struct scram_credential credential;
    struct acl acl = kit_acl("t", g->name);
    struct slice name = slice_from_text(g->name);
    return g->kind == USER  ? image_scram_credential(img, name, SCRAM_SHA_256, &credential)
           : g->kind == ACL ? image_has_acl(img, &acl)
                            : image_find_token(img, name) != nullptr;
}

static void encode(struct buffer *out, const struct grant *g)
{
    struct image_user user =
        g->there ? kit_user(g->name, SCRAM_SHA_256, "key") : kit_no_user(g->name, SCRAM_SHA_256);
    struct acl acl = kit_acl("t", g->name);
    struct create_token token = kit_token(g->name, "user", 0);
    if (g->kind == USER)
        command_encode_alter_users(out, &(struct alter_users){&user, 1, SLICE("secret")});
    else if (g->kind == ACL && g->there)
        command_encode_create_acls(out, &(struct change_acls){&acl, 1});
    else if (g->kind == ACL)
        command_encode_delete_acls(out, &(struct change_acls){&acl, 1});
    else if (g->there)
        command_encode_create_token(out, &token);
    else
        command_encode_expire_token(out, &(struct expire_token){token.token.id, 0, -1});
}

static void check(const struct member *m)
{
    struct image *img = quorum_image(m->q);
    FOR_EACH (g, world->grants, img != nullptr ? GRANTS : 0)
        if (g->since_index > 0 && img->index >= g->since_index && is_in(img, g) != g->there)
            fail("node %d: %s %s", m->id, g->name, g->there ? "is lost" : "is still there");
    image_unref(img);
}

static void done(void *arg, enum error_code err, struct slice value)
{
    (void)value;
    struct grant *g = arg;
    struct member *m = g->asked;
    g->asked = nullptr;
    if (m->dying)
        return;
    m->waiting--;
    if (err == ERR_NONE) {
        struct image *img = quorum_image(m->q);
        g->since_index = img->index;
        image_unref(img);
        check(m);
    } else if (err == ERR_RESOURCE_NOT_FOUND || err == ERR_DELEGATION_TOKEN_NOT_FOUND) {
        fail("node %d: %s was lost before it was removed", m->id, g->name);
    }
}

void access_step(struct member *m)
{
    struct grant *g = &world->grants[rng_below(&world->load, GRANTS)];
    struct buffer command = {0};
    check(m);
    if (g->asked != nullptr)
        return;
    if (g->since_index == 0) { /* its state is unknown, so a new one takes its place */
        *g = (struct grant){.kind = (int)rng_below(&world->load, KINDS)};
        snprintf(g->name, sizeof(g->name), "grant-%d", ++world->grants_made);
    }
    g->there = !g->there;
    g->since_index = 0;
    g->asked = m;
    m->waiting++;
    encode(&command, g);
    quorum_submit_in_term(m->q, 0, buffer_slice(&command), COMMAND_TIMEOUT_MS, done, g);
    buffer_deinit(&command);
}

/* No regression seed has one of these digits, so those seeds still replay the same events. */
bool access_is_planned(uint64_t seed)
{
    uint64_t thousands = seed / 1000 % 10;
    return thousands >= 3 && thousands <= 7;
}
