/*
 * The server's side of a login by Kerberos (RFC 4752), through MIT's GSSAPI library.
 *
 *   client: its ticket      -> server: its proof, if the client asks for one
 *   client: nothing         -> server: "no protection by Kerberos", signed
 *   client: agrees, signed  -> done
 *
 * A server never asks the KDC. It reads the keytab at each login, so a new key needs no restart.
 */
#pragma once

#include "proto/base/buffer.h"

constexpr int KERBEROS_REASON_MAX = 320;

struct kerberos;
struct kerberos_login;

/* Loads the library, and checks that the keytab has a key for `principal`. The principal "*" is any
 * in the keytab. Returns NULL with a reason. */
[[nodiscard]] struct kerberos *kerberos_new(const char *keytab, const char *principal,
                                            char reason[KERBEROS_REASON_MAX]);
void kerberos_free(struct kerberos *k); /* after its logins; NULL is allowed */
/* The default realm of krb5.conf, or else that of the principal. */
const char *kerberos_realm(const struct kerberos *k);

enum kerberos_progress { KERBEROS_MORE, KERBEROS_DONE, KERBEROS_FAILED };

struct kerberos_login *kerberos_login_new(const struct kerberos *k);
void kerberos_login_free(struct kerberos_login *l); /* only frees memory; NULL is allowed */
/* Takes the client's next message, and appends the answer. It reads files, so it must not run on a
 * NET thread. */
[[nodiscard]] enum kerberos_progress kerberos_login_take(struct kerberos_login *l,
                                                         struct slice message,
                                                         struct buffer *answer);
/* Such as alice@ACME.EXAMPLE; empty until a ticket was accepted. KERBEROS_DONE proves it. */
struct slice kerberos_login_client(const struct kerberos_login *l);
/* After KERBEROS_DONE: how long the ticket still counts, with the skew that krb5.conf allows. */
int64_t kerberos_login_left_ms(const struct kerberos_login *l);
const char *kerberos_login_reason(const struct kerberos_login *l); /* after KERBEROS_FAILED */
