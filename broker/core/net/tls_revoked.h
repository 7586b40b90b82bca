/* The stricter use of ssl.crl.location, for commands. */
#pragma once

struct tls;

/* As in librdkafka, a broker is then refused unless the file has a current list of its authority.
 * Call it before the first connection. */
void tls_revoked_require_list(struct tls *t);
