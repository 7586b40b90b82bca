/*
 * Decides whether a certificate is a node's. An authority may sign for many others, and node-1 is a
 * common name for a host. So the whole subject counts, and the certificate must be valid both for
 * servers and for clients, as a node uses it.
 */
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/net/tls_internal.h"
#include "broker/net/tls_subject.h"

#define ID_MARK "{id}"

/* Returns the id in the subject's CN=node-ID, or -1. */
static int32_t id_of(const X509_NAME *subject)
{
    static const char PREFIX[] = "node-";
    char text[32], again[32];
    int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0)
        return -1; /* with two CNs, the two sides could use different ones */
    int size = X509_NAME_get_text_by_NID(subject, NID_commonName, text, sizeof(text));
    if (size < (int)sizeof(PREFIX) || strncmp(text, PREFIX, sizeof(PREFIX) - 1) != 0)
        return -1;
    long id = strtol(text + sizeof(PREFIX) - 1, NULL, 10);
    snprintf(again, sizeof(again), "%s%ld", PREFIX, id);
    bool whole = (size_t)size == strlen(text) && strcmp(text, again) == 0;
    return whole && id >= 0 && id < INT32_MAX ? (int32_t)id : -1;
}

static struct slice value_of(const X509_NAME_ENTRY *entry)
{
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    return slice_of(ASN1_STRING_get0_data(value), (size_t)ASN1_STRING_length(value));
}

static bool differ_only_in_cn(const X509_NAME *a, const X509_NAME *b)
{
    int count = X509_NAME_entry_count(a);
    bool same = count == X509_NAME_entry_count(b);
    for (int i = 0; same && i < count; i++) {
        const X509_NAME_ENTRY *x = X509_NAME_get_entry(a, i), *y = X509_NAME_get_entry(b, i);
        const ASN1_OBJECT *kind = X509_NAME_ENTRY_get_object(x);
        same = OBJ_cmp(kind, X509_NAME_ENTRY_get_object(y)) == 0 &&
               (OBJ_obj2nid(kind) == NID_commonName || slice_equal(value_of(x), value_of(y)));
    }
    return same;
}

static bool is_listed(const char *subjects, const X509_NAME *subject, int32_t id)
{
    struct slice rest = slice_from_text(subjects), entry;
    struct buffer text = {0}, wanted = {0};
    bool listed = false;
    tls_subject_text(subject, &text);
    while (!listed && slice_next(&rest, ';', &entry)) {
        const uint8_t *mark = memmem(entry.data, entry.size, ID_MARK, strlen(ID_MARK));
        size_t before = mark != NULL ? (size_t)(mark - entry.data) : entry.size;
        buffer_clear(&wanted);
        buffer_append(&wanted, entry.data, before);
        if (mark != NULL) {
            buffer_printf(&wanted, "%d", id);
            buffer_append(&wanted, mark + strlen(ID_MARK), entry.size - before - strlen(ID_MARK));
        }
        listed = slice_equal(buffer_slice(&wanted), buffer_slice(&text));
    }
    buffer_deinit(&text);
    buffer_deinit(&wanted);
    return listed;
}

static bool is_for_nodes(const SSL_CTX *ours, const X509_NAME *subject, int32_t id)
{
    const char *subjects = SSL_CTX_get_ex_data(ours, 0);
    const X509 *own = SSL_CTX_get0_certificate(ours);
    if (subjects != NULL)
        return is_listed(subjects, subject, id);
    return X509_NAME_entry_count(subject) == 1 ||
           (own != NULL && id_of(X509_get_subject_name(own)) >= 0 &&
            differ_only_in_cn(subject, X509_get_subject_name(own)));
}

void tls_node_subjects_set(SSL_CTX *ours, const char *subjects)
{
    CHECK(SSL_CTX_set_ex_data(ours, 0, (void *)(uintptr_t)subjects) == 1);
}

int32_t tls_node_of(const SSL_CTX *ours, X509 *certificate)
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    int32_t id = id_of(subject);
    bool good = id >= 0 && is_for_nodes(ours, subject, id) &&
                X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1 &&
                X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) == 1;
    return good ? id : -1;
}
