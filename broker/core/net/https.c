/* See https.h. */
#include "broker/core/net/https.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "broker/core/net/tls_pack.h"
#include "proto/base/logging.h"

constexpr int REDIRECTS_MAX = 3;

static const char TRUST_ADVICE[] =
    "only the truststore in OAUTHBEARER's JAAS line counts: add the provider's "
    "CA to it, or remove ssl.truststore.* from that line to trust the system's CAs";

struct https {
    struct web *web;
    char *truststore, *truststore_password, *trusted; /* owned; NULL: not set */
};

static const char *authorities_read(const struct https *h, int *fd)
{
    return tls_pack_authorities(h->trusted, h->truststore, h->truststore_password, fd);
}

static char *copy_of(const char *text)
{
    return text != nullptr && *text != '\0' ? mem_strdup(text) : nullptr;
}

struct https *https_new(const struct https_settings *settings, char error[HTTPS_ERROR_MAX])
{
    struct https *h = mem_zalloc(sizeof(*h));
    h->truststore = copy_of(settings->truststore);
    h->truststore_password = copy_of(settings->truststore_password);
    h->trusted = copy_of(settings->trusted);
    /* Files that were written for Kafka may name Java's own store here. */
    int fd;
    const char *why = authorities_read(h, &fd);
    if (why != nullptr) {
        LOG_WARN("the identity provider's truststore cannot be used, so the system's counts",
                 "reason=\"%s\"", why);
        free(h->truststore);
        free(h->trusted);
        h->truststore = h->trusted = nullptr;
    }
    if (fd >= 0)
        close(fd);
    struct web_settings web = {.proxy = settings->proxy,
                               .trust_advice = why == nullptr && fd >= 0 ? TRUST_ADVICE : nullptr};
    if ((h->web = web_new(&web, &why)) != nullptr)
        return h;
    snprintf(error, HTTPS_ERROR_MAX, "libcurl cannot be loaded: %s", why);
    https_free(h);
    return nullptr;
}

void https_free(struct https *h)
{
    if (h == nullptr)
        return;
    web_free(h->web);
    free(h->truststore);
    free(h->truststore_password);
    free(h->trusted);
    free(h);
}

bool https_ask(const struct https *h, const struct https_request *request, struct buffer *body,
               char error[HTTPS_ERROR_MAX])
{
    int fd;
    const char *why = authorities_read(h, &fd), *form = request->form;
    char path[32];
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    struct web_request web = {.method = form != nullptr ? "POST" : "GET",
                              .url = request->url,
                              .user = request->user,
                              .password = request->password,
                              .trusted = fd >= 0 ? path : nullptr,
                              .form = form != nullptr ? slice_from_text(form) : SLICE_NULL,
                              .answer_bytes_max = HTTPS_BYTES_MAX,
                              .timeout_ms = HTTPS_TIMEOUT_S * 1000,
                              .redirects_max = form != nullptr ? 0 : REDIRECTS_MAX};
    struct web_answer a = why == nullptr ? web_ask(h->web, &web) : (struct web_answer){0};
    if (fd >= 0)
        close(fd);
    if (why != nullptr)
        snprintf(error, HTTPS_ERROR_MAX, "the truststore cannot be used: %s", why);
    else if (a.too_large)
        snprintf(error, HTTPS_ERROR_MAX, "the answer has more than %d bytes", HTTPS_BYTES_MAX);
    else if (a.status != 0 && a.status != 200)
        snprintf(error, HTTPS_ERROR_MAX, "the server answered with status %d", a.status);
    else
        snprintf(error, HTTPS_ERROR_MAX, "%s", a.failure);
    *body = a.body;
    return a.status == 200;
}
