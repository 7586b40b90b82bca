/* Makes principals. */
#include "broker/core/access/principal.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"

struct principal *principal_new(struct slice name, int32_t node)
{
    CHECK(memchr(name.data, '\0', name.size) == nullptr);
    struct principal *p = mem_zalloc(sizeof(*p) + name.size + 1);
    snprintf(p->type, sizeof(p->type), "User");
    p->node = node;
    memcpy(p->name, name.data, name.size);
    return p;
}

struct payer principal_payer(struct budget *budget, struct slice user, struct slice address)
{
    bool known = user.size > 0 && !slice_equal(user, PRINCIPAL_ANONYMOUS);
    return (struct payer){budget, known ? user : address};
}
