/* Calls MIT's GSSAPI library. */
#include "broker/core/access/sasl/kerberos.h"

#include <errno.h>
#include <gssapi/gssapi_ext.h>
#include <krb5/krb5.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "broker/core/net/library.h"

#define LIBRARY "libgssapi_krb5.so.2"
constexpr int NO_LAYER = 1; /* Kafka protects connections only by TLS */

/* clang-format off */
#define FUNCTIONS(F)                                                                               \
    F(gss_accept_sec_context) F(gss_acquire_cred_from) F(gss_delete_sec_context)                   \
    F(gss_display_name) F(gss_display_status) F(gss_import_name) F(gss_release_buffer)             \
    F(gss_release_cred) F(gss_release_name) F(gss_unwrap) F(gss_wrap)                              \
    F(krb5_free_context) F(krb5_free_default_realm) F(krb5_get_default_realm) F(krb5_init_context)
/* clang-format on */

/* The object ids of Kerberos, and of its names (RFC 1964). */
#define MECHANISM_ID "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"
#define NAME_ID      MECHANISM_ID "\x01"

struct gssapi {
    FUNCTIONS(LIBRARY_FIELD)
};

struct kerberos {
    struct gssapi library;
    gss_cred_id_t keys;
    int replays; /* the file of tickets that were shown lately; -1: none */
    char *realm; /* owned */
};

enum step { STEP_TICKET, STEP_PROVEN, STEP_OFFERED, STEP_OVER };

struct kerberos_login {
    const struct kerberos *kerberos;
    const struct gssapi *library;
    enum step step;
    gss_ctx_id_t context;
    struct buffer client;
    OM_uint32 left_s;
    char reason[KERBEROS_REASON_MAX];
};

static gss_buffer_desc buffer_of(struct slice bytes)
{
    return (gss_buffer_desc){bytes.size, (void *)(uintptr_t)bytes.data};
}

static void buffer_move(const struct gssapi *library, gss_buffer_desc *from, struct buffer *to)
{
    OM_uint32 ignored;
    if (from->length > 0)
        buffer_append(to, from->value, from->length);
    library->gss_release_buffer(&ignored, from);
}

/* The library's text may repeat a name from a stranger's ticket, so it is made safe for the log. */
static void status_text(const struct gssapi *library, OM_uint32 major, OM_uint32 minor,
                        char reason[KERBEROS_REASON_MAX])
{
    OM_uint32 ignored, more = 0;
    gss_buffer_desc text = {0};
    bool exact = minor != 0 && GSS_ROUTINE_ERROR(major) != GSS_S_DEFECTIVE_TOKEN;
    library->gss_display_status(&ignored, exact ? minor : major,
                                exact ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, GSS_C_NO_OID, &more,
                                &text);
    snprintf(reason, KERBEROS_REASON_MAX, SLICE_FMT, SLICE_ARG(slice_of(text.value, text.length)));
    library->gss_release_buffer(&ignored, &text);
    for (char *c = reason; *c != '\0'; c++)
        if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\')
            *c = '?';
}

/* --- The node's keys --- */

/* The library remembers tickets in /var/tmp, which a container may not write. A file in memory does
 * the same. */
static bool keys_acquire(struct kerberos *k, const char *keytab, const char *principal,
                         char reason[KERBEROS_REASON_MAX])
{
    gss_OID_desc mechanism = {sizeof(MECHANISM_ID) - 1, (char[]){MECHANISM_ID}};
    gss_OID_desc name_type = {sizeof(NAME_ID) - 1, (char[]){NAME_ID}};
    gss_OID_set_desc mechanisms = {1, &mechanism};
    gss_buffer_desc text = buffer_of(slice_from_text(principal));
    gss_name_t name = GSS_C_NO_NAME;
    OM_uint32 major = GSS_S_COMPLETE, minor = 0;
    char replays[64];
    snprintf(replays, sizeof(replays), "file2:/proc/self/fd/%d", k->replays);
    gss_key_value_element_desc places[] = {{"keytab", keytab}, {"rcache", replays}};
    gss_key_value_set_desc store = {ARRAY_COUNT(places), places};
    if (strcmp(principal, "*") != 0)
        major = k->library.gss_import_name(&minor, &text, &name_type, &name);
    if (major == GSS_S_COMPLETE)
        major = k->library.gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &mechanisms,
                                                 GSS_C_ACCEPT, &store, &k->keys, nullptr, nullptr);
    if (major != GSS_S_COMPLETE)
        status_text(&k->library, major, minor, reason);
    k->library.gss_release_name(&minor, &name);
    return major == GSS_S_COMPLETE;
}

static char *realm_find(const struct gssapi *library, const char *principal)
{
    krb5_context context = nullptr;
    char *found = nullptr;
    const char *at = strrchr(principal, '@');
    bool known = library->krb5_init_context(&context) == 0 &&
                 library->krb5_get_default_realm(context, &found) == 0;
    char *realm = mem_strdup(known ? found : at != nullptr ? at + 1 : "");
    if (known)
        library->krb5_free_default_realm(context, found);
    if (context != nullptr)
        library->krb5_free_context(context);
    return realm;
}

struct kerberos *kerberos_new(const char *keytab, const char *principal,
                              char reason[KERBEROS_REASON_MAX])
{
    struct kerberos *k = mem_zalloc(sizeof(*k));
    struct gssapi *library = &k->library;
    const struct library_function functions[] = {FUNCTIONS(LIBRARY_ROW)};
    k->replays = memfd_create("kerberos", MFD_CLOEXEC);
    const char *error =
        k->replays < 0 ? strerror(errno) : library_load(LIBRARY, functions, ARRAY_COUNT(functions));
    if (error != nullptr)
        snprintf(reason, KERBEROS_REASON_MAX,
                 "MIT's Kerberos library cannot be loaded: %.150s; apt install libgssapi-krb5-2, "
                 "or dnf install krb5-libs",
                 error);
    if (error != nullptr || !keys_acquire(k, keytab, principal, reason)) {
        kerberos_free(k);
        return nullptr;
    }
    k->realm = realm_find(library, principal);
    return k;
}

void kerberos_free(struct kerberos *k)
{
    OM_uint32 ignored;
    if (k == nullptr)
        return;
    if (k->keys != GSS_C_NO_CREDENTIAL)
        k->library.gss_release_cred(&ignored, &k->keys);
    if (k->replays >= 0)
        close(k->replays);
    free(k->realm);
    free(k);
}

const char *kerberos_realm(const struct kerberos *k)
{
    return k->realm;
}

/* --- One login --- */

static enum kerberos_progress fail(struct kerberos_login *l, const char *reason)
{
    snprintf(l->reason, sizeof(l->reason), "%s", reason);
    return KERBEROS_FAILED;
}

static enum kerberos_progress fail_by(struct kerberos_login *l, OM_uint32 major, OM_uint32 minor)
{
    status_text(l->library, major, minor, l->reason);
    return KERBEROS_FAILED;
}

static enum kerberos_progress offer(struct kerberos_login *l, struct buffer *answer)
{
    static const uint8_t OFFER[] = {NO_LAYER, 0, 0, 0};
    gss_buffer_desc in = buffer_of(slice_of(OFFER, sizeof(OFFER))), out = {0};
    OM_uint32 minor;
    OM_uint32 major =
        l->library->gss_wrap(&minor, l->context, 0, GSS_C_QOP_DEFAULT, &in, nullptr, &out);
    buffer_move(l->library, &out, answer);
    l->step = STEP_OFFERED;
    return major == GSS_S_COMPLETE ? KERBEROS_MORE : fail_by(l, major, minor);
}

static enum kerberos_progress ticket_take(struct kerberos_login *l, struct slice message,
                                          struct buffer *answer)
{
    gss_buffer_desc in = buffer_of(message), out = {0}, text = {0};
    gss_name_t name = GSS_C_NO_NAME;
    OM_uint32 minor, ignored, flags = 0;
    OM_uint32 major = l->library->gss_accept_sec_context(
        &minor, &l->context, l->kerberos->keys, &in, GSS_C_NO_CHANNEL_BINDINGS, &name, nullptr,
        &out, &flags, &l->left_s, nullptr);
    bool proves = out.length > 0;
    if (major == GSS_S_COMPLETE)
        major = l->library->gss_display_name(&minor, name, &text, nullptr);
    enum kerberos_progress progress =
        major == GSS_S_COMPLETE ? KERBEROS_MORE : fail_by(l, major, minor);
    buffer_move(l->library, &text, &l->client);
    buffer_move(l->library, &out, answer);
    l->library->gss_release_name(&ignored, &name);
    if (progress == KERBEROS_FAILED)
        return progress;
    if ((flags & GSS_C_ANON_FLAG) != 0)
        return fail(l, "the ticket is anonymous");
    l->step = STEP_PROVEN;
    return proves ? KERBEROS_MORE : offer(l, answer);
}

/* A name may follow the choice. As in Kafka, only the name in the ticket counts. */
static enum kerberos_progress choice_take(struct kerberos_login *l, struct slice message)
{
    gss_buffer_desc in = buffer_of(message), out = {0};
    OM_uint32 minor, ignored;
    OM_uint32 major = l->library->gss_unwrap(&minor, l->context, &in, &out, nullptr, nullptr);
    bool agrees = out.length >= 4 && *(const uint8_t *)out.value == NO_LAYER;
    l->library->gss_release_buffer(&ignored, &out);
    /* Some clients do not count their messages. The other bits only tell of that. */
    if (GSS_ERROR(major))
        return fail_by(l, major, minor);
    return agrees ? KERBEROS_DONE : fail(l, "the client wants Kerberos to protect the connection");
}

enum kerberos_progress kerberos_login_take(struct kerberos_login *l, struct slice message,
                                           struct buffer *answer)
{
    enum kerberos_progress progress = l->step == STEP_TICKET    ? ticket_take(l, message, answer)
                                      : l->step == STEP_PROVEN  ? offer(l, answer)
                                      : l->step == STEP_OFFERED ? choice_take(l, message)
                                                                : fail(l, "the login is over");
    if (progress != KERBEROS_MORE)
        l->step = STEP_OVER;
    return progress;
}

struct kerberos_login *kerberos_login_new(const struct kerberos *k)
{
    struct kerberos_login *l = mem_zalloc(sizeof(*l));
    l->kerberos = k;
    l->library = &k->library;
    return l;
}

void kerberos_login_free(struct kerberos_login *l)
{
    OM_uint32 ignored;
    if (l == nullptr)
        return;
    if (l->context != GSS_C_NO_CONTEXT)
        l->library->gss_delete_sec_context(&ignored, &l->context, GSS_C_NO_BUFFER);
    buffer_deinit(&l->client);
    free(l);
}

struct slice kerberos_login_client(const struct kerberos_login *l)
{
    return buffer_slice(&l->client);
}

int64_t kerberos_login_left_ms(const struct kerberos_login *l)
{
    return (int64_t)l->left_s * 1000;
}

const char *kerberos_login_reason(const struct kerberos_login *l)
{
    return l->reason;
}
