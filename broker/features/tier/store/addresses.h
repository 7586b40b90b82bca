/* Where a bucket is, and where credentials are asked for. Pure. */
#pragma once

#include "proto/base/check.h"

constexpr int ADDRESS_SIZE = 1024;
constexpr int ADDRESS_REGION_MAX = 64;

struct bucket {
    char name[256];
    char prefix[512];   /* "", or with a final '/' */
    const char *scheme; /* "https" or "http" */
    char host[400];     /* with its port, unless that is the scheme's */
    char path[258];     /* of the bucket: "" or "/NAME" */
};

/* Reads s3://BUCKET/PREFIX. */
[[nodiscard]] bool address_of_bucket(const char *url, struct bucket *out);
bool address_is_region(const char *region);
/* Sets scheme, host and path. `endpoint` is https://HOST[:PORT] or http://…; NULL means AWS. */
[[nodiscard]] bool address_set_host(struct bucket *b, const char *endpoint, const char *region);
/* Makes BUCKET.HOST of an endpoint's HOST/BUCKET. Returns false if that is no host name. */
[[nodiscard]] bool address_move_bucket_to_host(struct bucket *b);

/* These take the values of AWS's variables; NULL: not set. */
void address_of_sts(const char *endpoint, const char *region, char out[ADDRESS_SIZE]);
void address_of_instance(const char *endpoint, const char *mode, char out[ADDRESS_SIZE]);
/* Returns false if the token would go to another machine without TLS. */
[[nodiscard]] bool address_of_container(const char *relative, const char *full,
                                        char out[ADDRESS_SIZE]);
