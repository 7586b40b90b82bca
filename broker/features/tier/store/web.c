/* Calls libcurl for the store and for its credentials. */
#include "broker/features/tier/store/web.h"

#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "broker/core/net/curl_library.h"
#include "proto/base/clock.h"
#include "proto/base/thread.h"
#include "replication/log/files/fs.h"

#define PIECE_BYTES (128L << 10)

#define SET(option, value) (w->library.curl_easy_setopt(curl, option, value) == CURLE_OK)

struct web {
    struct curl library;
    char *trusted;
    const atomic_bool *stopped;
    struct mutex lock;
    VEC(CURL *) idle; /* guarded by lock; each has its connections */
};

struct exchange {
    struct web *web;
    const struct web_request *request;
    struct web_answer answer;
    int64_t sent;
    int64_t moved, moved_ms; /* bytes in both directions, and when they last grew */
};

struct web *web_new(const char *trusted, const atomic_bool *stopped, const char **why)
{
    struct web *w = mem_zalloc(sizeof(*w));
    if ((*why = curl_library_load(&w->library)) != NULL) {
        free(w);
        return NULL;
    }
    w->trusted = trusted != NULL ? mem_strdup(trusted) : NULL;
    w->stopped = stopped;
    mutex_init(&w->lock);
    return w;
}

void web_free(struct web *w)
{
    if (w == NULL)
        return;
    FOR_EACH (curl, w->idle.items, w->idle.count)
        w->library.curl_easy_cleanup(*curl);
    vec_deinit(&w->idle);
    mutex_deinit(&w->lock);
    free(w->trusted);
    free(w);
}

int64_t web_parts_size(const struct store_part *parts, int count)
{
    int64_t size = 0;
    FOR_EACH (part, parts, count)
        size += part->size;
    return size;
}

int64_t web_parts_read(const struct store_part *parts, int count, int64_t position, void *to,
                       size_t size)
{
    FOR_EACH (part, parts, count) {
        if (position >= part->size) {
            position -= part->size;
            continue;
        }
        size = MIN(size, (size_t)(part->size - position));
        if (part->bytes != NULL) {
            memcpy(to, part->bytes + position, size);
            return (int64_t)size;
        }
        struct fs_file file = {.fd = part->fd};
        int64_t got = fs_real.read(NULL, file, to, size, part->position + position);
        return got == 0 ? -ENODATA : got;
    }
    return 0;
}

/* --- What libcurl calls --- */

static size_t body_give(char *to, size_t one, size_t count, void *arg)
{
    struct exchange *x = arg;
    int64_t n =
        web_parts_read(x->request->parts, x->request->parts_count, x->sent, to, one * count);
    if (n < 0) {
        x->answer.local_err = (int)n;
        return CURL_READFUNC_ABORT;
    }
    x->sent += n;
    return (size_t)n;
}

/* libcurl sends a request again if the server has closed an idle connection. */
static int body_rewind(void *arg, curl_off_t position, int origin)
{
    ((struct exchange *)arg)->sent = position;
    return origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_CANTSEEK;
}

static size_t body_take(char *data, size_t one, size_t count, void *arg)
{
    struct exchange *x = arg;
    struct web_answer *a = &x->answer;
    struct slice piece = slice_of(data, one * count);
    if (x->request->take != NULL && a->status / 100 == 2)
        return x->request->take(x->request->arg, a, piece) ? piece.size : 0;
    if (a->body.size + piece.size > WEB_ANSWER_BYTES_MAX) {
        snprintf(a->failure, sizeof(a->failure), "the answer is too large");
        return 0;
    }
    buffer_append_slice(&a->body, piece);
    return piece.size;
}

static size_t header_take(char *data, size_t one, size_t count, void *arg)
{
    struct web_answer *a = &((struct exchange *)arg)->answer;
    char line[128];
    snprintf(line, sizeof(line), SLICE_FMT, SLICE_ARG(slice_of(data, one * count)));
    line[strcspn(line, "\r\n")] = '\0';
    const char *value = line + strcspn(line, ": ");
    value += strspn(value, ": \t");
    if (strncmp(line, "HTTP/", 5) == 0)
        a->status = (int)strtol(value, NULL, 10);
    else if (strncasecmp(line, "date:", 5) == 0)
        snprintf(a->date, sizeof(a->date), "%.39s", value);
    else if (strncasecmp(line, "content-range:", 14) == 0)
        snprintf(a->range, sizeof(a->range), "%.79s", value);
    else if (strncasecmp(line, "x-amz-bucket-region:", 20) == 0)
        snprintf(a->region, sizeof(a->region), "%.39s", value);
    else if (strncasecmp(line, "etag:", 5) == 0)
        a->has_etag = true;
    return one * count;
}

/* libcurl calls it at least once a second. */
static int watch(void *arg, curl_off_t down_all, curl_off_t down, curl_off_t up_all, curl_off_t up)
{
    (void)down_all, (void)up_all;
    struct exchange *x = arg;
    int64_t now_ms = clock_monotonic_ms();
    if (down + up != x->moved)
        x->moved_ms = now_ms;
    x->moved = down + up;
    if (atomic_load(x->web->stopped))
        x->answer.local_err = -ECANCELED;
    else if (now_ms - x->moved_ms > x->request->silence_ms)
        snprintf(x->answer.failure, sizeof(x->answer.failure), "no answer for %lld ms",
                 (long long)x->request->silence_ms);
    else
        return 0;
    return 1;
}

/* --- An exchange --- */

static bool options_set(const struct web *w, CURL *curl, struct exchange *x)
{
    const struct web_request *r = x->request;
    bool sends = strcmp(r->method, "PUT") == 0 || strcmp(r->method, "POST") == 0;
    return SET(CURLOPT_URL, r->url) && SET(CURLOPT_CUSTOMREQUEST, r->method) &&
           SET(OPTION_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS)) &&
           SET(CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) && SET(CURLOPT_NOSIGNAL, 1L) &&
           SET(CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) && SET(CURLOPT_PROXY, "") &&
           curl_library_trust(&w->library, curl, w->trusted) &&
           SET(CURLOPT_USERAGENT, "millrace") && SET(CURLOPT_FRESH_CONNECT, (long)r->fresh) &&
           SET(CURLOPT_MAXCONNECTS, 1L) && SET(CURLOPT_TIMEOUT_MS, (long)r->timeout_ms) &&
           SET(CURLOPT_BUFFERSIZE, PIECE_BYTES) && SET(CURLOPT_UPLOAD, (long)sends) &&
           SET(CURLOPT_INFILESIZE_LARGE, (curl_off_t)web_parts_size(r->parts, r->parts_count)) &&
           SET(CURLOPT_READFUNCTION, body_give) && SET(CURLOPT_READDATA, x) &&
           SET(CURLOPT_SEEKFUNCTION, body_rewind) && SET(CURLOPT_SEEKDATA, x) &&
           SET(CURLOPT_WRITEFUNCTION, body_take) && SET(CURLOPT_WRITEDATA, x) &&
           SET(CURLOPT_HEADERFUNCTION, header_take) && SET(CURLOPT_HEADERDATA, x) &&
           SET(CURLOPT_XFERINFOFUNCTION, watch) && SET(CURLOPT_XFERINFODATA, x) &&
           SET(CURLOPT_NOPROGRESS, 0L);
}

static void note_failure(const struct web *w, CURLcode code, const char *detail,
                         struct web_answer *a)
{
    a->status = 0;
    a->lasting = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;
    if (a->local_err != 0)
        snprintf(a->failure, sizeof(a->failure), "a local file: %s", strerror(-a->local_err));
    else if (a->failure[0] == '\0')
        snprintf(a->failure, sizeof(a->failure), "%.110s%s",
                 detail[0] != '\0' ? detail : w->library.curl_easy_strerror(code),
                 a->lasting ? "; see remote.storage.ca.location" : "");
}

struct web_answer web_ask(struct web *w, const struct web_request *request)
{
    struct exchange x = {.web = w, .request = request, .moved_ms = clock_monotonic_ms()};
    char detail[CURL_ERROR_SIZE] = "";
    struct curl_slist *headers = NULL;
    mutex_lock(&w->lock);
    CURL *curl = w->idle.count > 0 ? w->idle.items[--w->idle.count] : w->library.curl_easy_init();
    mutex_unlock(&w->lock);
    CHECK(curl != NULL);
    FOR_EACH (header, request->headers, WEB_HEADERS_MAX)
        if (*header != NULL)
            CHECK((headers = w->library.curl_slist_append(headers, *header)) != NULL);
    bool ready = options_set(w, curl, &x) && SET(CURLOPT_HTTPHEADER, headers) &&
                 SET(CURLOPT_ERRORBUFFER, detail);
    CURLcode code = ready ? w->library.curl_easy_perform(curl) : CURLE_UNKNOWN_OPTION;
    if (code != CURLE_OK)
        note_failure(w, code, detail, &x.answer);
    w->library.curl_easy_reset(curl);
    w->library.curl_slist_free_all(headers);
    mutex_lock(&w->lock);
    vec_push(&w->idle, curl);
    mutex_unlock(&w->lock);
    return x.answer;
}
