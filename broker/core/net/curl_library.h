/* libcurl's functions. It is loaded only when a setting needs it. */
#pragma once

#include <curl/curl.h>
#include <stdbool.h>

#include "broker/core/net/library.h"

/* clang-format off */
#define CURL_FUNCTIONS(F)                                                                          \
    F(curl_easy_cleanup) F(curl_easy_getinfo) F(curl_easy_init) F(curl_easy_perform)               \
    F(curl_easy_reset) F(curl_easy_setopt) F(curl_easy_strerror) F(curl_global_init)               \
    F(curl_slist_append) F(curl_slist_free_all)
/* clang-format on */

/* libcurl's header has macros of these names. */
#undef curl_easy_getinfo
#undef curl_easy_setopt

/* Their successors, CURLOPT_PROTOCOLS_STR and so on, are missing in libcurl before 7.85. */
#define OPTION_PROTOCOLS          ((CURLoption)181)
#define OPTION_REDIRECT_PROTOCOLS ((CURLoption)182)

struct curl {
    CURL_FUNCTIONS(LIBRARY_FIELD)
};

/* Returns NULL, or why that is not possible. */
const char *curl_library_load(struct curl *library) MUST_CHECK;
/* Trusts the authorities in this PEM file. With NULL it trusts those of the system, or those in
 * SSL_CERT_FILE and SSL_CERT_DIR. */
bool curl_library_trust(const struct curl *library, CURL *curl, const char *path) MUST_CHECK;
