/* ACLs as people write them, and as they are shown. */
#pragma once

#include "cli/commands.h"
#include "coord/image/acl.h"

struct acls {
    VEC(struct acl) list;
};

/* Makes one ACL for each operation and resource in the arguments. What is not given is null, or the
 * ANY of filters. Returns an exit status. The caller frees the list, after errors, too. */
int acls_read(struct cluster *c, const struct args *a, struct acls *out) MUST_CHECK;
void acls_print(const struct cluster *c, const struct acls *acls);
