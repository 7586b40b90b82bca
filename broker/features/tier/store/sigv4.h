/* AWS's Signature Version 4, for S3. Pure. libcurl's own signs some queries wrongly. */
#pragma once

#include "proto/base/buffer.h"

constexpr int SIGV4_TIME_SIZE = 17;
constexpr int SIGV4_HEX_SIZE = 65;

struct aws_keys {
    char id[256], secret[256];
    char token[8192];   /* "": none */
    int64_t expires_ms; /* by the issuer's clock; 0: never */
};

struct sigv4_request {
    const char *method;
    const char *path, *query; /* both encoded; the query sorted by name, each with a '=' */
    /* "name:value" with lower-case names, sorted. NULLs are left out. */
    const char *const *headers;
    int headers_count;
    const char *payload; /* the value of x-amz-content-sha256 */
    const char *time;    /* the value of x-amz-date */
    const char *region;
};

void sigv4_time(int64_t wall_ms, char out[SIGV4_TIME_SIZE]);
void sigv4_hash(struct slice bytes, char out[SIGV4_HEX_SIZE]);
/* Appends a value of a query or a form, with percent signs. */
void sigv4_encode(struct buffer *out, struct slice text);
/* Appends the header "authorization: …" and a NUL. */
void sigv4_sign(const struct sigv4_request *r, const struct aws_keys *keys, struct buffer *out);
