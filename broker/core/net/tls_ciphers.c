/* Limits a TLS context to the cipher suites of ssl.cipher.suites. */
#include "broker/core/net/tls_ciphers.h"

#include <stdlib.h>

#include "proto/base/buffer.h"
#include "proto/text/names.h"

/* OpenSSL has names of its own for the suites of TLS 1.2, and a second list for those of 1.3. */
bool tls_ciphers_set(SSL_CTX *context, const char *suites)
{
    struct slice rest = slice_from_text(suites), suite;
    struct buffer older = {0}, newer = {0};
    bool known = true;
    while (known && names_next(&rest, &suite)) {
        char *name = slice_to_text(suite);
        const char *own = OPENSSL_cipher_name(name);
        bool is_newer = strncmp(name, "TLS_", 4) == 0 && strstr(name, "_WITH_") == nullptr;
        struct buffer *list = is_newer ? &newer : &older;
        known = strcmp(own, "(NONE)") != 0;
        buffer_printf(list, "%s%s", list->size > 0 ? ":" : "", own);
        free(name);
    }
    char *old_list = slice_to_text(buffer_slice(&older));
    char *new_list = slice_to_text(buffer_slice(&newer));
    /* A version without a suite must not be chosen, since its handshake would fail. */
    if (*old_list == '\0')
        SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    else
        known = known && SSL_CTX_set_cipher_list(context, old_list) == 1;
    if (*new_list == '\0')
        SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
    else
        known = known && SSL_CTX_set_ciphersuites(context, new_list) == 1;
    known =
        known && SSL_CTX_get_min_proto_version(context) <= SSL_CTX_get_max_proto_version(context);
    free(old_list);
    free(new_list);
    buffer_deinit(&older);
    buffer_deinit(&newer);
    return known;
}

void tls_ciphers_prefer_fast(SSL_CTX *context)
{
    STACK_OF(SSL_CIPHER) *allowed = SSL_CTX_get_ciphers(context);
    struct buffer others = {0};
    bool has_fast = false;
    for (int i = 0; i < sk_SSL_CIPHER_num(allowed); i++) {
        const SSL_CIPHER *suite = sk_SSL_CIPHER_value(allowed, i);
        if (SSL_CIPHER_get_id(suite) == TLS1_3_CK_AES_128_GCM_SHA256)
            has_fast = true;
        else if (SSL_CIPHER_get_kx_nid(suite) == NID_kx_any) /* a suite of TLS 1.3 */
            buffer_printf(&others, ":%s", SSL_CIPHER_get_name(suite));
    }
    struct buffer list = {0};
    buffer_printf(&list, "%s", TLS1_3_RFC_AES_128_GCM_SHA256);
    buffer_append_slice(&list, buffer_slice(&others));
    char *text = slice_to_text(buffer_slice(&list));
    if (has_fast && SSL_CTX_set_ciphersuites(context, text) == 1)
        SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    free(text);
    buffer_deinit(&list);
    buffer_deinit(&others);
}
