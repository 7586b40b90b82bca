/*
 * Lists of revoked certificates (ssl.crl.location).
 *
 * A certificate is refused if a list of its authority names it, or names an authority above it.
 * OpenSSL's own check also refuses all certificates of an authority whose list is missing or
 * outdated. One download that fails would then stop the whole cluster.
 */
#include "broker/core/net/tls_revoked.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "broker/core/net/tls_internal.h"
#include "proto/text/text_file.h"

static bool is_revoked(X509_STORE_CTX *check, X509 *certificate)
{
    STACK_OF(X509_CRL) *lists = X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(certificate));
    bool revoked = false;
    for (int i = 0; i < sk_X509_CRL_num(lists) && !revoked; i++)
        revoked = X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), nullptr, certificate) == 1;
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
    return revoked;
}

static int chain_check(X509_STORE_CTX *check)
{
    STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        if (!is_revoked(check, sk_X509_value(chain, i)))
            continue;
        X509_STORE_CTX_set_error_depth(check, i);
        X509_STORE_CTX_set_current_cert(check, sk_X509_value(chain, i));
        X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
        return X509_STORE_CTX_get_verify_cb(check)(0, check);
    }
    return 1;
}

bool tls_revoked_any(X509_STORE *trusted, STACK_OF(X509) * chain)
{
    bool revoked = false;
    if (X509_STORE_get_check_revocation(trusted) != chain_check)
        return false;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    CHECK(check != nullptr && X509_STORE_CTX_init(check, trusted, nullptr, nullptr) == 1);
    for (int i = 0; i < sk_X509_num(chain) && !revoked; i++)
        revoked = is_revoked(check, sk_X509_value(chain, i));
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return revoked;
}

/* The list of an authority outside the truststore cannot be checked. It counts like the rest of the
 * configuration. */
static bool is_forged(X509_STORE *trusted, X509_CRL *list)
{
    STACK_OF(X509) *all = X509_STORE_get1_all_certs(trusted);
    bool named = false, is_signed = false;
    for (int i = 0; i < sk_X509_num(all) && !is_signed; i++) {
        X509 *authority = sk_X509_value(all, i);
        if (X509_NAME_cmp(X509_get_subject_name(authority), X509_CRL_get_issuer(list)) != 0)
            continue;
        named = true;
        is_signed = X509_CRL_verify(list, X509_get0_pubkey(authority)) == 1;
    }
    sk_X509_pop_free(all, X509_free);
    ERR_clear_error();
    return named && !is_signed;
}

/* Frees the list. */
static const char *list_add(X509_STORE *trusted, X509_CRL *list)
{
    const char *error = nullptr;
    /* OpenSSL would sort it at the first search, on a network thread. */
    sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(list));
    if (is_forged(trusted, list))
        error = "a list is not signed by the authority that it names";
    else if (X509_STORE_add_crl(trusted, list) != 1)
        error = "a list is not valid";
    X509_CRL_free(list);
    return error;
}

static const char *lists_read(X509_STORE *trusted, BIO *in)
{
    const char *error = nullptr;
    X509_CRL *list;
    int count = 0;
    for (; error == nullptr &&
           (list = PEM_read_bio_X509_CRL(in, nullptr, nullptr, nullptr)) != nullptr;
         count++)
        error = list_add(trusted, list);
    if (error != nullptr)
        return error;
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return "a list cannot be read";
    ERR_clear_error();
    if (count > 0)
        return nullptr;
    uint8_t more;
    list = BIO_reset(in) >= 0 ? d2i_X509_CRL_bio(in, nullptr) : nullptr;
    error = list != nullptr ? list_add(trusted, list) : "it has no list";
    return error == nullptr && BIO_read(in, &more, 1) > 0 ? "it has more than one list in DER"
                                                          : error;
}

const char *tls_revoked_read(X509_STORE *trusted, const char *path)
{
    struct buffer bytes, pem;
    const char *error = text_file_bytes(path, &bytes);
    if (error != nullptr)
        return error;
    bool is_text = tls_pem_decode(buffer_slice(&bytes), &pem) == nullptr; /* DER has zeros */
    struct slice lists = buffer_slice(is_text ? &pem : &bytes);
    BIO *in = BIO_new_mem_buf(lists.data, (int)lists.size);
    error = lists_read(trusted, in);
    BIO_free(in);
    buffer_deinit(&pem);
    buffer_deinit(&bytes);
    X509_STORE_set_check_revocation(trusted, chain_check);
    return error;
}

void tls_revoked_require_list(struct tls *t)
{
    X509_STORE *trusted = SSL_CTX_get_cert_store(t->context);
    X509_STORE_set_check_revocation(trusted, nullptr);
    X509_STORE_set_flags(trusted, X509_V_FLAG_CRL_CHECK);
}
