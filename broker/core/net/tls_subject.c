/* Writes names as Java does. Compared with Java 17. */
#include "broker/core/net/tls_subject.h"

#include <openssl/crypto.h>
#include <openssl/objects.h>
#include <stdlib.h>

#include "proto/base/utf8.h"
#include "proto/base/vec.h"

/* Other types are written as numbers, with the value in hexadecimal. */
static const struct {
    int nid;
    const char *keyword;
} KEYWORDS[] = {
    {NID_commonName, "CN"},        {NID_countryName, "C"},
    {NID_localityName, "L"},       {NID_stateOrProvinceName, "ST"},
    {NID_organizationName, "O"},   {NID_organizationalUnitName, "OU"},
    {NID_streetAddress, "STREET"}, {NID_domainComponent, "DC"},
    {NID_userId, "UID"},
};

static const char *keyword_of(const ASN1_OBJECT *type)
{
    int nid = OBJ_obj2nid(type);
    FOR_EACH (k, KEYWORDS, ARRAY_COUNT(KEYWORDS))
        if (k->nid == nid)
            return k->keyword;
    return nullptr;
}

struct slice tls_string_bytes(const ASN1_STRING *value)
{
#if OPENSSL_VERSION_PREREQ(4, 1)
    return slice_of(ASN1_STRING_get0_data(value), ASN1_STRING_get_length(value));
#else
    return slice_of(ASN1_STRING_get0_data(value), (size_t)ASN1_STRING_length(value));
#endif
}

/* Java takes the bytes of all these types for UTF-8. What is not UTF-8 is written in hexadecimal
 * here, so that two names never become the same text. */
static bool is_text(const ASN1_STRING *value)
{
    switch (ASN1_STRING_type(value)) {
    case V_ASN1_UTF8STRING:
    case V_ASN1_PRINTABLESTRING:
    case V_ASN1_T61STRING:
    case V_ASN1_IA5STRING:
        return utf8_is_valid(tls_string_bytes(value));
    default:
        return false;
    }
}

static void append_hex(struct buffer *out, const ASN1_STRING *value)
{
    unsigned char *der = nullptr;
    ASN1_TYPE *whole = ASN1_TYPE_new();
    bool is_set = whole != nullptr && ASN1_TYPE_set1(whole, ASN1_STRING_type(value), value) == 1;
    int size = is_set ? i2d_ASN1_TYPE(whole, &der) : 0;
    /* A value that OpenSSL cannot write again still gets a text of its own. */
    struct slice bytes = size > 0 ? slice_of(der, (size_t)size) : tls_string_bytes(value);
    buffer_printf(out, size > 0 ? "#" : "##");
    for (size_t i = 0; i < bytes.size; i++)
        buffer_printf(out, "%02x", bytes.data[i]);
    OPENSSL_free(der);
    ASN1_TYPE_free(whole);
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\r';
}

static void append_text(struct buffer *out, const uint8_t *text, int size)
{
    int begin = 0, end = size;
    while (begin < end && is_blank(text[begin]))
        begin++;
    while (end > begin && is_blank(text[end - 1]))
        end--;
    for (int i = 0; i < size; i++) {
        if (text[i] == '\0') {
            buffer_printf(out, "\\00");
            continue;
        }
        if (i < begin || i >= end || strchr(",=+<>#;\"\\", text[i]) != nullptr)
            buffer_printf(out, "\\");
        buffer_append(out, &text[i], 1);
    }
}

static void append_entry(struct buffer *out, const X509_NAME_ENTRY *entry)
{
    const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *keyword = keyword_of(type);
    char number[256];
    if (keyword == nullptr)
        OBJ_obj2txt(number, sizeof(number), type, 1);
    buffer_printf(out, "%s=", keyword != nullptr ? keyword : number);
    if (keyword != nullptr && is_text(value))
        append_text(out, ASN1_STRING_get0_data(value), (int)tls_string_bytes(value).size);
    else
        append_hex(out, value);
}

void tls_subject_text(const X509_NAME *name, struct buffer *out)
{
    /* The last part comes first, but the entries of one part stay in order. */
    for (int end = X509_NAME_entry_count(name), begin; end > 0; end = begin) {
        int part = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1));
        for (begin = end; begin > 0; begin--)
            if (X509_NAME_ENTRY_set(X509_NAME_get_entry(name, begin - 1)) != part)
                break;
        for (int i = begin; i < end; i++) {
            if (i > begin)
                buffer_printf(out, "+");
            append_entry(out, X509_NAME_get_entry(name, i));
        }
        if (begin > 0)
            buffer_printf(out, ",");
    }
}
