/* The subject of a certificate as text. */
#pragma once

#include <openssl/x509.h>

#include "proto/base/buffer.h"

/* Appends the subject as Java's X500Principal.getName() writes it, because ACLs and mapping rules
 * were written for that: "CN=web,OU=Shop,O=Acme". The text has no NUL. */
void tls_subject_text(const X509_NAME *name, struct buffer *out);
/* The bytes of a value in a certificate. */
struct slice tls_string_bytes(const ASN1_STRING *value);
