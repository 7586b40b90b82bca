/* The console's files inside the binary. web/pack.py writes the table at build time. */
#pragma once

#include <stddef.h>

struct web_file {
    const char *path; /* as in a request: "/" or "/static/HASH/app.js" */
    const char *type; /* for Content-Type */
    const char *etag; /* for ETag, with its quotes */
    bool immutable;   /* The path changes with the content: a browser may keep it for ever. */
    const unsigned char *plain;
    size_t plain_size;
    const unsigned char *gzip;
    size_t gzip_size;
};

extern const struct web_file WEB_FILES[];
extern const size_t WEB_FILE_COUNT;
