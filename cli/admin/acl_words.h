/* ACLs as people write them, and as they are shown. */
#pragma once

#include "cli/commands.h"
#include "coord/image/acl.h"

struct acls {
    VEC(struct acl) list;
};

/* Makes one ACL for each operation and resource in the arguments. What is not given is null, or the
 * ANY of filters. Returns an exit status. The caller frees the list, after errors, too. */
[[nodiscard]] int acls_read(struct cluster *c, const struct args *a, struct acls *out);
void acls_print(const struct cluster *c, const struct acls *acls);
/* Takes DescribeConfigs, describe-configs and DESCRIBE_CONFIGS alike. */
bool acl_word_is(struct slice word, const char *name);

/* --- acl.c: the requests. They return an exit status. --- */

/* Adds what fits any of the filters. Then `found` is sorted, and has each ACL once. */
[[nodiscard]] int acls_find(struct cluster *c, const struct acl *filters, size_t count,
                            struct acls *found);
/* Only those that were created stay in the list. */
[[nodiscard]] int acls_create(struct cluster *c, struct acls *given);
[[nodiscard]] int acls_delete(struct cluster *c, const struct acls *filters);
