/* Loads libcurl. */
#include "broker/core/net/curl_library.h"

#include <stdlib.h>

#define SET(option, value) (library->curl_easy_setopt(curl, option, value) == CURLE_OK)

const char *curl_library_load(struct curl *library)
{
    const struct library_function functions[] = {CURL_FUNCTIONS(LIBRARY_ROW)};
    const char *why = library_load("libcurl.so.4", functions, ARRAY_COUNT(functions));
    if (why == NULL && library->curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        why = "it failed";
    return why;
}

bool curl_library_trust(const struct curl *library, CURL *curl, const char *path)
{
    const char *file = getenv("SSL_CERT_FILE"), *folder = getenv("SSL_CERT_DIR");
    if (path != NULL)
        return SET(CURLOPT_CAINFO, path) && SET(CURLOPT_CAPATH, (char *)NULL);
    return (file == NULL || SET(CURLOPT_CAINFO, file)) &&
           (folder == NULL || SET(CURLOPT_CAPATH, folder));
}
