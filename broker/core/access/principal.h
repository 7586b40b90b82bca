/* Who is at the other end of a connection. ACLs and quotas compare the type and the name. */
#pragma once

#include <stdint.h>

#include "proto/base/budget.h"

#define PRINCIPAL_ANONYMOUS SLICE("ANONYMOUS") /* a client that did not say who it is */

/* Constant once it is made. */
struct principal {
    char type[8]; /* "User", the only type that Kafka uses */
    int32_t node; /* the node that the certificate names; -1: a client */
    char name[];  /* "alice", "ANONYMOUS", "CN=web,O=Acme" */
};

/* `name` has no NUL. The caller frees the principal with free(). */
struct principal *principal_new(struct slice name, int32_t node);

/* Returns who pays for what a client causes: its user, or its address if it has not logged in. */
struct payer principal_payer(struct budget *budget, struct slice user, struct slice address);
