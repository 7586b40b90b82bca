/* Calls libcurl. */
#include "broker/core/net/https.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "broker/core/net/curl_library.h"
#include "broker/core/net/tls_pack.h"
#include "proto/base/logging.h"

#define REDIRECTS_MAX 3L

struct https {
    struct curl library;
    char *proxy, *truststore, *truststore_password, *trusted; /* owned; NULL: not set */
};

/* Writes the truststore's certificates as PEM into a file in memory, because libcurl before 7.77
 * reads only files. Returns NULL, or what is wrong. The caller closes *fd unless it is -1. */
static const char *authorities_read(const struct https *h, int *fd)
{
    struct tls_pack pack = {0};
    const char *error = NULL;
    *fd = -1;
    if (h->trusted != NULL)
        error = tls_pack_from_text(&pack, h->trusted, NULL, NULL);
    else if (h->truststore != NULL)
        error = tls_pack_from_file(&pack, h->truststore, h->truststore_password, NULL);
    else
        return NULL;
    if (error == NULL && pack.count == 0)
        error = "it has no certificate";
    if (error == NULL && (*fd = memfd_create("authorities", MFD_CLOEXEC)) < 0)
        error = strerror(errno);
    BIO *out = BIO_new_fd(*fd, BIO_NOCLOSE);
    for (int i = 0; error == NULL && i < pack.count; i++)
        if (PEM_write_bio_X509(out, pack.certificates[i]) != 1)
            error = "it cannot be copied";
    BIO_free(out);
    tls_pack_deinit(&pack);
    ERR_clear_error();
    return error;
}

static char *copy_of(const char *text)
{
    return text != NULL && *text != '\0' ? mem_strdup(text) : NULL;
}

struct https *https_new(const struct https_settings *settings, char error[HTTPS_ERROR_MAX])
{
    struct https *h = mem_zalloc(sizeof(*h));
    const char *why = curl_library_load(&h->library);
    if (why != NULL) {
        snprintf(error, HTTPS_ERROR_MAX, "libcurl cannot be loaded: %s", why);
        free(h);
        return NULL;
    }
    h->proxy = copy_of(settings->proxy);
    h->truststore = copy_of(settings->truststore);
    h->truststore_password = copy_of(settings->truststore_password);
    h->trusted = copy_of(settings->trusted);
    /* Files that were written for Kafka may name Java's own store here. */
    int fd;
    if ((why = authorities_read(h, &fd)) != NULL) {
        LOG_WARN("the identity provider's truststore cannot be used, so the system's counts",
                 "reason=\"%s\"", why);
        free(h->truststore);
        free(h->trusted);
        h->truststore = h->trusted = NULL;
    }
    if (fd >= 0)
        close(fd);
    return h;
}

void https_free(struct https *h)
{
    if (h == NULL)
        return;
    free(h->proxy);
    free(h->truststore);
    free(h->truststore_password);
    free(h->trusted);
    free(h);
}

static size_t body_take(char *data, size_t one, size_t count, void *arg)
{
    struct buffer *body = arg;
    if (one * count > HTTPS_BYTES_MAX - body->size)
        return 0;
    buffer_append(body, data, one * count);
    return one * count;
}

#define SET(option, value) (h->library.curl_easy_setopt(curl, option, value) == CURLE_OK)

static bool trust_set(const struct https *h, CURL *curl, int fd)
{
    char path[32];
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    return curl_library_trust(&h->library, curl, fd >= 0 ? path : NULL);
}

static bool request_set(const struct https *h, CURL *curl, const struct https_request *r)
{
    long both = CURLPROTO_HTTP | CURLPROTO_HTTPS;
    long later = strncmp(r->url, "http://", 7) == 0 ? both : (long)CURLPROTO_HTTPS;
    return SET(CURLOPT_URL, r->url) && SET(OPTION_PROTOCOLS, both) && SET(CURLOPT_NOSIGNAL, 1L) &&
           SET(CURLOPT_TIMEOUT, (long)HTTPS_TIMEOUT_S) && SET(CURLOPT_USERAGENT, "millrace") &&
           SET(CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) &&
           SET(CURLOPT_PROXY, h->proxy != NULL ? h->proxy : "") && SET(CURLOPT_NOPROXY, "") &&
           (r->form != NULL
                ? SET(CURLOPT_POSTFIELDS, r->form)
                : SET(CURLOPT_FOLLOWLOCATION, 1L) && SET(CURLOPT_MAXREDIRS, REDIRECTS_MAX) &&
                      SET(OPTION_REDIRECT_PROTOCOLS, later)) &&
           (r->user == NULL ||
            (SET(CURLOPT_USERNAME, r->user) && SET(CURLOPT_PASSWORD, r->password)));
}

static void perform(const struct https *h, CURL *curl, struct buffer *body,
                    char error[HTTPS_ERROR_MAX])
{
    char detail[CURL_ERROR_SIZE] = "";
    long status = 0;
    CHECK(SET(CURLOPT_ERRORBUFFER, detail) && SET(CURLOPT_WRITEFUNCTION, body_take) &&
          SET(CURLOPT_WRITEDATA, body));
    CURLcode code = h->library.curl_easy_perform(curl);
    h->library.curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    CHECK(SET(CURLOPT_ERRORBUFFER, (char *)NULL));
    /* The detail about a proxy's address would show its password. */
    bool plain = detail[0] == '\0' || (h->proxy != NULL && strstr(detail, h->proxy) != NULL);
    if (code == CURLE_WRITE_ERROR)
        snprintf(error, HTTPS_ERROR_MAX, "the answer has more than %d bytes", HTTPS_BYTES_MAX);
    else if (code == CURLE_PEER_FAILED_VERIFICATION &&
             (h->truststore != NULL || h->trusted != NULL))
        snprintf(
            error, HTTPS_ERROR_MAX,
            "%.120s; only the truststore in OAUTHBEARER's JAAS line counts: add the provider's "
            "CA to it, or remove ssl.truststore.* from that line to trust the system's CAs",
            detail);
    else if (code != CURLE_OK)
        snprintf(error, HTTPS_ERROR_MAX, "%s",
                 plain ? h->library.curl_easy_strerror(code) : detail);
    else if (status != 200)
        snprintf(error, HTTPS_ERROR_MAX, "the server answered with status %ld", status);
}

bool https_ask(const struct https *h, const struct https_request *request, struct buffer *body,
               char error[HTTPS_ERROR_MAX])
{
    int fd;
    const char *why = authorities_read(h, &fd);
    CURL *curl = h->library.curl_easy_init();
    error[0] = '\0';
    if (why != NULL)
        snprintf(error, HTTPS_ERROR_MAX, "the truststore cannot be used: %s", why);
    else if (curl == NULL || !trust_set(h, curl, fd) || !request_set(h, curl, request))
        snprintf(error, HTTPS_ERROR_MAX, "libcurl refuses an option");
    else
        perform(h, curl, body, error);
    h->library.curl_easy_cleanup(curl);
    if (fd >= 0)
        close(fd);
    return error[0] == '\0';
}
