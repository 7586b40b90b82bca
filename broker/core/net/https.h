/* Asks the identity provider for a small document, with a truststore in one of Kafka's formats. */
#pragma once

#include "broker/core/net/web.h"

constexpr int HTTPS_BYTES_MAX = 1 << 20;
constexpr int HTTPS_TIMEOUT_S = 5;
constexpr int HTTPS_ERROR_MAX = 320;

struct https;

/* Any of these may be NULL. */
struct https_settings {
    const char *proxy; /* variables such as https_proxy do not count */
    /* The authorities, as a file or as PEM. The file is read for each request. Without them, those
     * of the system count, or those in SSL_CERT_FILE and SSL_CERT_DIR. */
    const char *truststore, *truststore_password, *trusted;
};

struct https_request {
    const char *url;             /* https://… or http://… */
    const char *form;            /* it is sent by POST; NULL: GET */
    const char *user, *password; /* NULL: no login */
};

/* Loads libcurl, and copies the settings. Returns NULL with an error. */
[[nodiscard]] struct https *https_new(const struct https_settings *settings,
                                      char error[HTTPS_ERROR_MAX]);
void https_free(struct https *h); /* NULL is allowed */

/* Blocks for up to HTTPS_TIMEOUT_S, on any thread that may wait. A GET follows redirects, but never
 * from https to http. Returns false with an error unless the status is 200. `body` is filled for
 * other statuses, too. */
[[nodiscard]] bool https_ask(const struct https *h, const struct https_request *request,
                             struct buffer *body, char error[HTTPS_ERROR_MAX]);
