/*
 * Decides whether a certificate is a node's. An authority may sign for many others, and node-1 is a
 * common name for a host. So the whole subject counts, and the certificate must be valid both for
 * servers and for clients, as a node uses it.
 *
 * controller.node.subjects and controller.node.hosts list other names. An entry is ID@NAME, or a
 * name with {id} in it. A certificate that fits several nodes is no node's.
 */
#include <openssl/x509v3.h>
#include <strings.h>

#include "broker/core/net/tls_internal.h"
#include "broker/core/net/tls_subject.h"
#include "proto/base/logging.h"

#define ID_MARK "{id}"
constexpr int SEVERAL = -2;

/* Returns the id that is written so, without a sign or zeros before it, or -1. */
static int32_t number_of(struct slice text)
{
    int64_t id = 0;
    if (text.size == 0 || text.size > 10 || (text.size > 1 && text.data[0] == '0'))
        return -1;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return -1;
        id = 10 * id + text.data[i] - '0';
    }
    return id < INT32_MAX ? (int32_t)id : -1;
}

static struct slice value_of(const X509_NAME_ENTRY *entry)
{
    return tls_string_bytes(X509_NAME_ENTRY_get_data(entry));
}

/* Returns the id in the subject's CN=node-ID, or -1. */
static int32_t id_of(const X509_NAME *subject)
{
    struct slice prefix = SLICE("node-");
    int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0)
        return -1; /* with two CNs, the two sides could use different ones */
    struct slice name = value_of(X509_NAME_get_entry(subject, at));
    if (name.size <= prefix.size || memcmp(name.data, prefix.data, prefix.size) != 0)
        return -1;
    return number_of(slice_of(name.data + prefix.size, name.size - prefix.size));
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

/* --- Names from the settings --- */

struct pattern {
    int32_t id;                 /* -1: it stands between the two texts */
    struct slice before, after; /* of the name */
};

static bool pattern_read(struct slice entry, struct pattern *p)
{
    const uint8_t *end = entry.data + entry.size, *at = memchr(entry.data, '@', entry.size);
    const uint8_t *mark = memmem(entry.data, entry.size, ID_MARK, strlen(ID_MARK));
    p->id = at != nullptr ? number_of(slice_of(entry.data, (size_t)(at - entry.data))) : -1;
    if (p->id >= 0) {
        p->before = slice_of(at + 1, (size_t)(end - at - 1));
        p->after = SLICE("");
        return mark == nullptr && p->before.size > 0;
    }
    if (mark == nullptr)
        return false;
    p->before = slice_of(entry.data, (size_t)(mark - entry.data));
    p->after = slice_of(mark + strlen(ID_MARK), (size_t)(end - mark) - strlen(ID_MARK));
    return memchr(p->after.data, '{', p->after.size) == nullptr;
}

static bool has_at(struct slice name, size_t at, struct slice part, bool any_case)
{
    return (any_case ? strncasecmp((const char *)name.data + at, (const char *)part.data, part.size)
                     : memcmp(name.data + at, part.data, part.size)) == 0;
}

static int32_t pattern_match(const struct pattern *p, struct slice name, bool any_case)
{
    if (name.size < p->before.size + p->after.size || !has_at(name, 0, p->before, any_case) ||
        !has_at(name, name.size - p->after.size, p->after, any_case))
        return -1;
    struct slice between =
        slice_of(name.data + p->before.size, name.size - p->before.size - p->after.size);
    return p->id < 0 ? number_of(between) : between.size == 0 ? p->id : -1;
}

static char separator_of(enum config_key key)
{
    return key == CONFIG_NODE_HOSTS ? ',' : ';';
}

/* `found` is what other names of the certificate gave: an id, -1 or SEVERAL. */
static int32_t list_match(const struct config *c, enum config_key key, struct slice name,
                          int32_t found)
{
    struct slice rest = slice_from_text(config_text(c, key)), entry;
    struct pattern p;
    while (name.size > 0 && slice_next(&rest, separator_of(key), &entry)) {
        int32_t id =
            pattern_read(entry, &p) ? pattern_match(&p, name, key == CONFIG_NODE_HOSTS) : -1;
        if (id >= 0)
            found = found == -1 || found == id ? id : SEVERAL;
    }
    return found;
}

static int32_t listed_id(const struct config *c, X509 *certificate)
{
    struct buffer subject = {0};
    tls_subject_text(X509_get_subject_name(certificate), &subject);
    int32_t id = list_match(c, CONFIG_NODE_SUBJECTS, buffer_slice(&subject), -1);
    buffer_deinit(&subject);
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_DNS)
            id = list_match(c, CONFIG_NODE_HOSTS, tls_string_bytes(name->d.dNSName), id);
    }
    GENERAL_NAMES_free(names);
    return id;
}

int tls_node_names_check(struct tls *t)
{
    static const enum config_key KEYS[] = {CONFIG_NODE_SUBJECTS, CONFIG_NODE_HOSTS};
    struct pattern p;
    FOR_EACH (key, KEYS, ARRAY_COUNT(KEYS)) {
        struct slice rest = slice_from_text(config_text(t->config, *key)), entry;
        while (slice_next(&rest, separator_of(*key), &entry))
            if (entry.size > 0 &&
                (!pattern_read(entry, &p) ||
                 (*key == CONFIG_NODE_HOSTS && memchr(entry.data, ':', entry.size) != nullptr)))
                return tls_refuse(
                    t, *key, "an entry is not valid",
                    *key == CONFIG_NODE_HOSTS
                        ? "1@fred.example,2@mary.example or kafka-{id}.example"
                        : "1@CN=fred,O=Acme;2@CN=mary,O=Acme or CN=kafka-{id},O=Acme");
    }
    return 0;
}

/* --- The decision --- */

static int32_t usual_id(const SSL_CTX *ours, const X509_NAME *subject)
{
    const X509 *own = SSL_CTX_get0_certificate(ours);
    bool fits = X509_NAME_entry_count(subject) == 1 ||
                (own != nullptr && id_of(X509_get_subject_name(own)) >= 0 &&
                 differ_only_in_cn(subject, X509_get_subject_name(own)));
    return fits ? id_of(subject) : -1;
}

void tls_node_config_set(SSL_CTX *ours, const struct config *c)
{
    CHECK(SSL_CTX_set_ex_data(ours, 0, (void *)(uintptr_t)c) == 1);
}

int32_t tls_node_of(const SSL_CTX *ours, X509 *certificate)
{
    const struct config *c = SSL_CTX_get_ex_data(ours, 0);
    bool listed = config_text(c, CONFIG_NODE_SUBJECTS) != nullptr ||
                  config_text(c, CONFIG_NODE_HOSTS) != nullptr;
    int32_t id =
        listed ? listed_id(c, certificate) : usual_id(ours, X509_get_subject_name(certificate));
    bool good = id >= 0 && X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1 &&
                X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) == 1;
    return good ? id : -1;
}

void tls_node_own_check(const SSL_CTX *ours)
{
    const struct config *c = SSL_CTX_get_ex_data(ours, 0);
    X509 *own = SSL_CTX_get0_certificate(ours);
    int32_t id = tls_node_of(ours, own);
    struct buffer subject = {0};
    if (id == config_number(c, CONFIG_NODE_ID))
        return;
    tls_subject_text(X509_get_subject_name(own), &subject);
    LOG_WARN("other nodes will not accept this node", "subject=\"" SLICE_FMT "\" reason=\"%s\"",
             SLICE_ARG(buffer_slice(&subject)),
             id < 0 ? TLS_NO_NODE : "its certificate names another node");
    buffer_deinit(&subject);
}
