/* Certificates with the extensions that strict clients want. */
#include "cli/node/certificate.h"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "proto/base/rng.h"

void certificate_append(struct buffer *pem, X509 *certificate, EVP_PKEY *key)
{
    char *text;
    BIO *out = BIO_new(BIO_s_mem());
    CHECK(out != nullptr && PEM_write_bio_X509(out, certificate) == 1);
    CHECK(key == nullptr ||
          PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr) == 1);
    long size = BIO_get_mem_data(out, &text);
    buffer_append(pem, text, (size_t)size);
    BIO_free(out);
}

bool certificate_add_host(struct buffer *hosts, const char *host)
{
    static const char LETTERS[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_*";
    uint8_t bytes[16];
    size_t size = strlen(host);
    bool address = inet_pton(AF_INET, host, bytes) == 1 || inet_pton(AF_INET6, host, bytes) == 1;
    if (!address && (size == 0 || size > 253 || strspn(host, LETTERS) != size))
        return false;
    buffer_printf(hosts, "%s%s:%s", hosts->size > 0 ? "," : "", address ? "IP" : "DNS", host);
    return true;
}

/* It is valid from yesterday, for machines whose clocks are behind. */
static X509 *unsigned_new(const char *name, EVP_PKEY *key, int days)
{
    uint64_t serial;
    X509 *x = X509_new();
    rng_system_bytes(&serial, sizeof(serial));
    CHECK(x != nullptr && key != nullptr && X509_set_version(x, X509_VERSION_3) == 1);
    CHECK(ASN1_INTEGER_set_uint64(X509_get_serialNumber(x), serial | 1) == 1);
    CHECK(X509_time_adj_ex(X509_getm_notBefore(x), -1, 0, nullptr) != nullptr);
    CHECK(X509_time_adj_ex(X509_getm_notAfter(x), days, 0, nullptr) != nullptr);
    X509_NAME *subject = X509_NAME_new();
    CHECK(X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const unsigned char *)name, -1,
                                     -1, 0) == 1);
    CHECK(X509_set_subject_name(x, subject) == 1 && X509_set_pubkey(x, key) == 1);
    X509_NAME_free(subject);
    return x;
}

static bool extend(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer, x, nullptr, nullptr, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(nullptr, &context, nid, value);
    bool added = extension != nullptr && X509_add_ext(x, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return added;
}

static bool sign(X509 *x, X509 *issuer, EVP_PKEY *key)
{
    return extend(x, issuer, NID_subject_key_identifier, "hash") &&
           X509_set_issuer_name(x, X509_get_subject_name(issuer)) == 1 &&
           X509_sign(x, key, EVP_sha256()) > 0;
}

void certificate_make_authority(struct buffer *pem)
{
    char id[UUID_TEXT_SIZE], name[64];
    uuid_to_text(rng_system_uuid(), id); /* a client may trust the authorities of two clusters */
    snprintf(name, sizeof(name), "Millrace authority %s", id);
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = unsigned_new(name, key, CERTIFICATE_AUTHORITY_DAYS);
    CHECK(extend(x, x, NID_basic_constraints, "critical,CA:TRUE") &&
          extend(x, x, NID_key_usage, "critical,keyCertSign,cRLSign") && sign(x, x, key));
    certificate_append(pem, x, key);
    X509_free(x);
    EVP_PKEY_free(key);
}

bool certificate_make_node(const struct tls_pack *authority, int32_t id, struct slice hosts,
                           struct buffer *pem)
{
    char name[32], *names = slice_to_text(hosts);
    snprintf(name, sizeof(name), "node-%d", id);
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = unsigned_new(name, key, CERTIFICATE_NODE_DAYS), *issuer = authority->certificates[0];
    bool made = X509_check_private_key(issuer, authority->key) == 1 &&
                extend(x, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
                extend(x, issuer, NID_key_usage, "critical,digitalSignature") &&
                extend(x, issuer, NID_ext_key_usage, "serverAuth,clientAuth") &&
                extend(x, issuer, NID_authority_key_identifier, "keyid,issuer") &&
                extend(x, issuer, NID_subject_alt_name, names) && sign(x, issuer, authority->key);
    if (made)
        certificate_append(pem, x, key);
    X509_free(x);
    EVP_PKEY_free(key);
    free(names);
    return made;
}
