/*
 * What one client may do. Decisions (authorizer.h) are remembered until the ACLs change, up to a
 * bound.
 */
#pragma once

#include "broker/core/access/acl/authorizer.h"
#include "broker/core/access/principal.h"

struct permits;

/* The settings of the authorizer. */
struct access_settings {
    const char *super_users; /* NULL: none */
    bool open;               /* allow.everyone.if.no.acl.found */
};

/* `trusted` is for nodes: they may do everything, like a super user. */
struct permits *permits_new(const struct access_settings *settings, const struct principal *who,
                            struct slice address, bool trusted);
/* Call it once, before the first decision. `groups` is as in struct access_client, and is
 * copied. */
void permits_add_groups(struct permits *p, const struct access_settings *settings,
                        struct slice groups);
void permits_free(struct permits *p); /* NULL is allowed */

/* Returns true for nodes and super users. */
bool permits_are_all(const struct permits *p);
const struct access_client *permits_client(const struct permits *p);
/* Returns the principal and its groups, for access_client_read(). */
struct slice permits_names(const struct permits *p);

/* Returns the operations that the client may do on this resource. `version` changes whenever the
 * ACLs change. */
uint32_t permits_find(struct permits *p, const struct access_rules *rules, int64_t version,
                      enum acl_resource resource, struct slice name);
/* Returns true if this refusal should be logged. Each refusal is logged once, and their number is
 * limited. */
bool permits_note_refusal(struct permits *p, enum acl_resource resource, struct slice name,
                          enum acl_operation operation);
