/* Reads certificates and keys from PEM and PKCS12. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "broker/core/net/tls_internal.h"
#include "proto/text/text_file.h"

static const char JKS_START[] = "\xfe\xed\xfe\xed", JCEKS_START[] = "\xce\xce\xce\xce";
static const char KEY_END[] = "PRIVATE KEY-----";
static const char UNREADABLE[] = "it cannot be read, or the password is wrong";

static int password_give(char *out, int size, int writing, void *password)
{
    (void)writing;
    int given = password != nullptr ? (int)strlen(password) : 0;
    if (given > size)
        return -1;
    memcpy(out, password != nullptr ? password : "", (size_t)given);
    return given;
}

static bool add(struct tls_pack *p, X509 *certificate)
{
    if (p->count == TLS_PACK_MAX) {
        X509_free(certificate);
        return false;
    }
    /* OpenSSL parses the extensions at their first use. This call does it now, so that network
     * threads only read the certificate. A handshake reports invalid extensions. */
    ERR_set_mark();
    (void)X509_check_purpose(certificate, -1, 0);
    ERR_pop_to_mark();
    p->certificates[p->count++] = certificate;
    return true;
}

static bool certificates_read(struct tls_pack *p, struct slice pem)
{
    BIO *in = BIO_new_mem_buf(pem.data, (int)pem.size);
    X509 *certificate;
    bool room = true;
    while (room && (certificate = PEM_read_bio_X509(in, nullptr, nullptr, nullptr)) != nullptr)
        room = add(p, certificate);
    bool ended = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    if (ended)
        ERR_clear_error();
    BIO_free(in);
    return room && ended;
}

static void key_read(struct tls_pack *p, struct slice pem, const char *password)
{
    BIO *in = BIO_new_mem_buf(pem.data, (int)pem.size);
    p->key = PEM_read_bio_PrivateKey(in, nullptr, password_give, (void *)(uintptr_t)password);
    BIO_free(in);
}

/* PKCS12 keeps the key's certificate apart from the others. It is added first. */
static bool store_parse(struct tls_pack *p, PKCS12 *store, const char *password)
{
    X509 *own = nullptr;
    STACK_OF(X509) *others = nullptr;
    if (store != nullptr && PKCS12_mac_present(store) == 0)
        password = nullptr; /* it has no protection, and Java then ignores a password */
    bool good = store != nullptr && PKCS12_parse(store, password, &p->key, &own, &others) == 1;
    if (own != nullptr)
        good = add(p, own) && good;
    while (others != nullptr && sk_X509_num(others) > 0)
        good = add(p, sk_X509_shift(others)) && good;
    sk_X509_free(others);
    return good;
}

/* Moves the key to OpenSSL's usual library context. The other context ends with its providers. */
static bool key_move(struct tls_pack *p)
{
    unsigned char *bytes = nullptr;
    int size = p->key != nullptr ? i2d_PrivateKey(p->key, &bytes) : 0;
    const unsigned char *at = bytes;
    EVP_PKEY *key = size > 0 ? d2i_AutoPrivateKey(nullptr, &at, size) : nullptr;
    bool good = p->key == nullptr || key != nullptr;
    OPENSSL_clear_free(bytes, (size_t)MAX(size, 0));
    EVP_PKEY_free(p->key);
    p->key = key;
    return good;
}

static bool certificates_move(struct tls_pack *p)
{
    bool good = true;
    for (int i = 0; i < p->count; i++) {
        unsigned char *bytes = nullptr;
        int size = i2d_X509(p->certificates[i], &bytes);
        const unsigned char *at = bytes;
        X509_free(p->certificates[i]);
        p->certificates[i] = size > 0 ? d2i_X509(nullptr, &at, size) : nullptr;
        OPENSSL_free(bytes);
        good = good && p->certificates[i] != nullptr;
    }
    return good;
}

/* Older versions of OpenSSL and keytool encrypt with ciphers that OpenSSL 3 has in a provider of
 * their own. They are allowed for this file only, not for connections. */
static const char *old_store_read(struct tls_pack *p, struct slice bytes, const char *password)
{
    static const char CONVERT[] = "it uses legacy encryption: convert it with openssl pkcs12 "
                                  "-legacy -nodes -in OLD -out NEW.pem";
    OSSL_LIB_CTX *library = OSSL_LIB_CTX_new();
    OSSL_PROVIDER *old = OSSL_PROVIDER_load(library, "legacy");
    OSSL_PROVIDER *usual = old != nullptr ? OSSL_PROVIDER_load(library, "default") : nullptr;
    const char *error = usual == nullptr ? CONVERT : nullptr;
    if (error == nullptr) {
        BIO *in = BIO_new_mem_buf(bytes.data, (int)bytes.size);
        PKCS12 *store = PKCS12_init_ex(NID_pkcs7_data, library, nullptr);
        bool good = d2i_PKCS12_bio(in, &store) != nullptr && store_parse(p, store, password);
        good = key_move(p) && certificates_move(p) && good;
        error = good ? nullptr : UNREADABLE;
        PKCS12_free(store);
        BIO_free(in);
    }
    if (usual != nullptr)
        OSSL_PROVIDER_unload(usual);
    if (old != nullptr)
        OSSL_PROVIDER_unload(old);
    OSSL_LIB_CTX_free(library);
    return error;
}

static const char *store_read(struct tls_pack *p, struct slice bytes, const char *password)
{
    BIO *in = BIO_new_mem_buf(bytes.data, (int)bytes.size);
    PKCS12 *store = d2i_PKCS12_bio(in, nullptr);
    bool good = store_parse(p, store, password);
    bool known = store != nullptr;
    PKCS12_free(store);
    BIO_free(in);
    if (!known)
        return "it is neither PEM nor PKCS12; a certificate in DER becomes PEM with openssl x509 "
               "-inform der -in OLD -out NEW.pem";
    if (good || ERR_GET_REASON(ERR_peek_last_error()) != ERR_R_UNSUPPORTED)
        return good ? nullptr : UNREADABLE;
    ERR_clear_error();
    tls_pack_deinit(p);
    return old_store_read(p, bytes, password);
}

/* Makes lines of PEM as OpenSSL wants them. People paste it with blanks in front, and concatenate
 * files that lack a final newline. */
static void pem_lines(struct slice text, struct buffer *out)
{
    static const char BEGIN[] = "-----BEGIN ";
    bool new_line = true;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        bool marks = text.size - i >= sizeof(BEGIN) - 1 &&
                     memcmp(text.data + i, BEGIN, sizeof(BEGIN) - 1) == 0;
        if (marks && !new_line)
            buffer_append(out, "\n", 1);
        if (c == '\r' && i + 1 < text.size && text.data[i + 1] == '\n')
            continue;
        if (new_line && (c == ' ' || c == '\t'))
            continue;
        c = c == '\r' ? '\n' : c;
        buffer_append(out, &c, 1);
        new_line = c == '\n';
    }
}

/* The key's own certificate may stand behind those of its authorities. */
static void own_first(struct tls_pack *p)
{
    for (int i = 0; p->key != nullptr && i < p->count; i++) {
        X509 *own = p->certificates[i];
        if (X509_check_private_key(own, p->key) != 1)
            continue;
        p->certificates[i] = p->certificates[0];
        p->certificates[0] = own;
        break;
    }
    ERR_clear_error();
}

static const char *pem_read(struct tls_pack *p, struct slice bytes, const char *key_password)
{
    if (!certificates_read(p, bytes))
        return "it is not in PEM format";
    if (memmem(bytes.data, bytes.size, KEY_END, sizeof(KEY_END) - 1) == nullptr)
        return nullptr;
    key_read(p, bytes, key_password);
    if (p->key == nullptr)
        return "its key cannot be read, or the password is wrong";
    own_first(p);
    return nullptr;
}

static const char *pack_read(struct tls_pack *p, struct slice bytes, const char *store_password,
                             const char *key_password)
{
    if (bytes.size > 4 &&
        (memcmp(bytes.data, JKS_START, 4) == 0 || memcmp(bytes.data, JCEKS_START, 4) == 0))
        return "it is a JKS store: convert it with keytool -importkeystore -deststoretype pkcs12";
    if (bytes.size > 0 && bytes.data[0] == 0x30) /* DER, so it is PKCS12 */
        return store_read(p, bytes, store_password);
    struct buffer lines;
    const char *error = tls_pem_decode(bytes, &lines);
    if (error == nullptr)
        error = pem_read(p, buffer_slice(&lines), key_password);
    text_wipe(&lines);
    return error;
}

const char *tls_pack_from_file(struct tls_pack *p, const char *path, const char *store_password,
                               const char *key_password)
{
    struct buffer bytes;
    const char *error = text_file_bytes(path, &bytes);
    if (error == nullptr)
        error = pack_read(p, buffer_slice(&bytes), store_password, key_password);
    text_wipe(&bytes);
    return error;
}

/* A PEM text may stand on one line: with "\\n" or with blanks where its lines end. Other blanks are
 * only in marks such as -----BEGIN PRIVATE KEY-----. */
static char *lines_of(const char *text)
{
    char *out = mem_strdup(text), *to = out;
    bool in_mark = false,
         has_lines = strpbrk(text, "\r\n") != nullptr || strstr(text, "\\n") != nullptr;
    for (const char *from = text; *from != '\0'; from++) {
        bool end = from[0] == '\\' && from[1] == 'n';
        if (strncmp(from, "-----", 5) == 0) {
            in_mark = !in_mark;
            memcpy(to, from, 4);
            to += 4;
            from += 4;
        }
        *to++ = end || (*from == ' ' && !in_mark && !has_lines) ? '\n' : *from;
        from += end;
    }
    *to = '\0';
    return out;
}

const char *tls_pem_decode(struct slice bytes, struct buffer *out)
{
    struct buffer text;
    const char *error = text_decode(bytes, &text);
    *out = (struct buffer){0};
    if (error != nullptr)
        return error;
    char *lines = lines_of((const char *)text.data);
    buffer_reserve(out, 2 * text.size + 1); /* no copy of the key is left behind */
    pem_lines(slice_from_text(lines), out);
    OPENSSL_cleanse(lines, strlen(lines));
    free(lines);
    text_wipe(&text);
    return nullptr;
}

const char *tls_pack_from_text(struct tls_pack *p, const char *certificates, const char *key,
                               const char *key_password)
{
    char *lines = lines_of(certificates), *secret = lines_of(key != nullptr ? key : "");
    const char *error =
        certificates_read(p, slice_from_text(lines)) ? nullptr : "it is not in PEM format";
    if (error == nullptr && key != nullptr)
        key_read(p, slice_from_text(secret), key_password);
    OPENSSL_cleanse(secret, strlen(secret));
    free(secret);
    free(lines);
    return error;
}

void tls_pack_deinit(struct tls_pack *p)
{
    EVP_PKEY_free(p->key);
    for (int i = 0; i < p->count; i++)
        X509_free(p->certificates[i]);
    *p = (struct tls_pack){0};
}

const char *tls_pack_to_memory(const struct tls_pack *p, int *fd)
{
    *fd = -1;
    if (p->count == 0)
        return "it has no certificate";
    if ((*fd = memfd_create("certificates", MFD_CLOEXEC)) < 0)
        return strerror(errno);
    BIO *out = BIO_new_fd(*fd, BIO_NOCLOSE);
    bool done = p->key == nullptr ||
                PEM_write_bio_PrivateKey(out, p->key, nullptr, nullptr, 0, nullptr, nullptr) == 1;
    for (int i = 0; done && i < p->count; i++)
        done = PEM_write_bio_X509(out, p->certificates[i]) == 1;
    BIO_free(out);
    return done ? nullptr : "it cannot be copied";
}

const char *tls_pack_authorities(const char *text, const char *path, const char *password, int *fd)
{
    struct tls_pack pack = {0};
    *fd = -1;
    if (text == nullptr && path == nullptr)
        return nullptr;
    const char *error = text != nullptr ? tls_pack_from_text(&pack, text, nullptr, nullptr)
                                        : tls_pack_from_file(&pack, path, password, nullptr);
    EVP_PKEY_free(pack.key);
    pack.key = nullptr;
    if (error == nullptr)
        error = tls_pack_to_memory(&pack, fd);
    tls_pack_deinit(&pack);
    ERR_clear_error();
    return error;
}
