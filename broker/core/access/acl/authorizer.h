/*
 * Decides by ACLs who may do what, as Apache Kafka's StandardAuthorizer does.
 *
 * A DENY wins over an ALLOW. An ALLOW of READ, WRITE, DELETE or ALTER implies DESCRIBE, and one of
 * ALTER_CONFIGS implies DESCRIBE_CONFIGS. A DENY implies nothing. If a resource has no ACL at all,
 * allow.everyone.if.no.acl.found decides. ACLs for a client's groups count like its own.
 */
#pragma once

#include "coord/image/acl.h"

/* A set of operations: bit 1 << enum acl_operation. */
#define ACCESS(operation) (1U << (operation))
constexpr unsigned ACCESS_NOTHING = 0U;
constexpr unsigned ACCESS_EVERYTHING = 0xfff8U; /* ACL_READ to ACL_TWO_PHASE_COMMIT */

/* Sorted by acl_compare(). A decision looks up what it needs, so it takes no longer with more
 * ACLs. */
struct access_rules {
    const struct acl *acls;
    int count;
    bool open; /* everybody may use what has no ACL: allow.everyone.if.no.acl.found */
};

struct access_address {
    int family; /* AF_INET, AF_INET6, or 0: not known, and only the host "*" fits */
    uint8_t bytes[16];
};

struct access_client {
    struct slice principal; /* "User:alice" */
    struct access_address address;
    struct slice groups; /* more principals, each with a NUL after it: "Group:ops\0Group:dev\0" */
};

/* Takes the first principal off a list of groups. Returns false if it is empty. */
bool access_group_next(struct slice *groups, struct slice *group);
/* Reads a principal, and the groups that follow it after a NUL if there are any. */
struct access_client access_client_read(struct slice names);

/* Reads an address such as 10.0.0.1. An IPv4 address in IPv6's form becomes an IPv4 address. */
struct access_address access_address_parse(struct slice text);
/* Returns true if an ACL's host covers the address. */
bool access_host_covers(struct slice host, const struct access_address *address);
/* Returns true if an ACL may have this host: "*", any text without a slash, or a network. */
bool access_host_valid(struct slice host);

/* Returns the operations that the client may do on this resource. */
uint32_t access_decide(const struct access_rules *rules, const struct access_client *client,
                       enum acl_resource resource, struct slice name);
/* Returns true if there can be a resource of this type on which the client may do the operation.
 * This looks at all ACLs. */
bool access_decide_any(const struct access_rules *rules, const struct access_client *client,
                       enum acl_resource resource, enum acl_operation operation);

/* Returns true if the list in `super.users` names the principal. */
bool access_is_super(struct slice super_users, struct slice principal);
