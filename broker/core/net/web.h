/* The HTTP client. It blocks. libcurl is loaded only when a setting needs a client. */
#pragma once

#include <stdatomic.h>

#include "proto/base/buffer.h"

constexpr int WEB_ANSWER_BYTES_MAX = 16 << 20; /* of a body in memory */
constexpr int WEB_HEADERS_MAX = 10;
#define WEB_INSTALL "install libcurl: apt install libcurl4, or dnf install libcurl"

struct web;

/* Each field may be zero. */
struct web_settings {
    const char *proxy; /* copied; variables such as https_proxy do not count */
    /* Copied; a PEM file of authorities. Without it, those of the system count, or those in
     * SSL_CERT_FILE and SSL_CERT_DIR. */
    const char *trusted;
    const char *identity;       /* borrowed; a PEM file with a client certificate and its key */
    const char *trust_advice;   /* a constant; it follows the failure of a certificate */
    const atomic_bool *stopped; /* exchanges end within a second once it is set */
    bool keeps_connections; /* they use HTTP/1.1; otherwise no request knows of an earlier one */
};

struct web_answer {
    int status; /* 0: there is no whole answer, and `failure` says why */
    char failure[320];
    int local_err; /* -errno from give(), or -ECANCELED */
    bool lasting;  /* asking again will not help */
    bool too_large;
    bool has_etag;
    char date[40], range[80], region[40]; /* headers; "": not sent */
    struct buffer body;                   /* the caller frees it */
};

struct web_request {
    const char *method, *url;
    const char *headers[WEB_HEADERS_MAX]; /* "name: value"; the rest is NULL */
    const char *user, *password;          /* NULL: no login */
    const char *trusted;                  /* NULL: as in the settings */
    struct slice form; /* a body in memory; URL-encoded, unless a header says otherwise */
    /* Or a body of any size. Copies up to `size` bytes of it. Returns their number, or -errno. */
    int64_t (*give)(const void *body, int64_t position, void *to, size_t size);
    const void *body;
    int64_t body_bytes;
    /* Takes the body of a 2xx answer in place of answer.body. false ends the exchange. */
    bool (*take)(void *arg, struct web_answer *answer, struct slice piece);
    void *arg;
    size_t answer_bytes_max;        /* 0: WEB_ANSWER_BYTES_MAX */
    int64_t silence_ms, timeout_ms; /* 0: no limit */
    int redirects_max;              /* none is followed from https to http */
    bool fresh;                     /* use a new connection */
};

/* Returns NULL and why if libcurl cannot be loaded. */
[[nodiscard]] struct web *web_new(const struct web_settings *settings, const char **why);
void web_free(struct web *w);
/* Any thread that may wait. */
struct web_answer web_ask(struct web *w, const struct web_request *request);
