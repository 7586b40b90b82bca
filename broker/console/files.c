/* Files with their headers for caches. */
#include "broker/console/files.h"

const struct web_file *files_find(const char *path)
{
    FOR_EACH (file, WEB_FILES, WEB_FILE_COUNT)
        if (strcmp(file->path, path) == 0)
            return file;
    return nullptr;
}

void files_serve(const struct web_file *file, struct answer *a)
{
    if (answer_refuses_changes(a))
        return;
    answer_header(a, "Cache-Control", file->immutable ? "max-age=31536000, immutable" : "no-cache");
    answer_header(a, "Vary", "Accept-Encoding");
    answer_header(a, "ETag", file->etag);
    if (answer_asked_has(a, "If-None-Match", file->etag)) {
        answer_whole(a, HTTP_NOTMODIFIED, file->type, SLICE_NULL);
    } else if (answer_asked_has(a, "Accept-Encoding", "gzip")) {
        answer_header(a, "Content-Encoding", "gzip");
        answer_whole(a, HTTP_OK, file->type, slice_of(file->gzip, file->gzip_size));
    } else {
        answer_whole(a, HTTP_OK, file->type, slice_of(file->plain, file->plain_size));
    }
}
