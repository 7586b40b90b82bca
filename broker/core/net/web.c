/* See web.h. No other file calls libcurl. */
#include "broker/core/net/web.h"

#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "broker/core/net/library.h"
#include "proto/base/clock.h"
#include "proto/base/thread.h"
#include "proto/base/vec.h"

constexpr int64_t PIECE_BYTES = 128L << 10;

#define SET(option, value) (w->library.curl_easy_setopt(curl, option, value) == CURLE_OK)

/* clang-format off */
#define CURL_FUNCTIONS(F)                                                                          \
    F(curl_easy_cleanup) F(curl_easy_init) F(curl_easy_perform) F(curl_easy_reset)                 \
    F(curl_easy_setopt) F(curl_easy_strerror) F(curl_global_init) F(curl_slist_append)             \
    F(curl_slist_free_all)
/* clang-format on */

/* libcurl's header has a macro of this name. */
#undef curl_easy_setopt

/* Their successors, CURLOPT_PROTOCOLS_STR and so on, are missing in libcurl before 7.85. */
#define OPTION_PROTOCOLS          ((CURLoption)181)
#define OPTION_REDIRECT_PROTOCOLS ((CURLoption)182)

struct curl {
    CURL_FUNCTIONS(LIBRARY_FIELD)
};

struct web {
    struct curl library;
    struct web_settings settings; /* it owns `proxy` and `trusted` */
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

static const char *curl_load(struct curl *library)
{
    const struct library_function functions[] = {CURL_FUNCTIONS(LIBRARY_ROW)};
    const char *why = library_load("libcurl.so.4", functions, ARRAY_COUNT(functions));
    if (why == nullptr && library->curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        why = "it failed";
    return why;
}

struct web *web_new(const struct web_settings *settings, const char **why)
{
    struct web *w = mem_zalloc(sizeof(*w));
    if ((*why = curl_load(&w->library)) != nullptr) {
        free(w);
        return nullptr;
    }
    w->settings = *settings;
    w->settings.proxy = mem_strdup(settings->proxy != nullptr ? settings->proxy : "");
    w->settings.trusted = settings->trusted != nullptr ? mem_strdup(settings->trusted) : nullptr;
    mutex_init(&w->lock);
    return w;
}

void web_free(struct web *w)
{
    if (w == nullptr)
        return;
    FOR_EACH (curl, w->idle.items, w->idle.count)
        w->library.curl_easy_cleanup(*curl);
    vec_deinit(&w->idle);
    mutex_deinit(&w->lock);
    free((char *)w->settings.proxy);
    free((char *)w->settings.trusted);
    free(w);
}

/* --- What libcurl calls --- */

static size_t body_give(char *to, size_t one, size_t count, void *arg)
{
    struct exchange *x = arg;
    const struct web_request *r = x->request;
    int64_t n = r->give != nullptr ? r->give(r->body, x->sent, to, one * count) : 0;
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
    if (x->request->take != nullptr && a->status / 100 == 2)
        return x->request->take(x->request->arg, a, piece) ? piece.size : 0;
    size_t most = x->request->answer_bytes_max;
    a->too_large = a->body.size + piece.size > (most > 0 ? most : WEB_ANSWER_BYTES_MAX);
    if (a->too_large) {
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
        a->status = (int)strtol(value, nullptr, 10);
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
    if (x->web->settings.stopped != nullptr && atomic_load(x->web->settings.stopped))
        x->answer.local_err = -ECANCELED;
    else if (x->request->silence_ms > 0 && now_ms - x->moved_ms > x->request->silence_ms)
        snprintf(x->answer.failure, sizeof(x->answer.failure), "no answer for %lld ms",
                 (long long)x->request->silence_ms);
    else
        return 0;
    return 1;
}

/* --- An exchange --- */

static bool trust_set(const struct web *w, CURL *curl, const char *path)
{
    const char *file = getenv("SSL_CERT_FILE"), *folder = getenv("SSL_CERT_DIR");
    if (path != nullptr)
        return SET(CURLOPT_CAINFO, path) && SET(CURLOPT_CAPATH, (char *)nullptr);
    return (file == nullptr || SET(CURLOPT_CAINFO, file)) &&
           (folder == nullptr || SET(CURLOPT_CAPATH, folder));
}

static bool connection_set(const struct web *w, CURL *curl, const struct web_request *r)
{
    long both = CURLPROTO_HTTP | CURLPROTO_HTTPS;
    long later = strncmp(r->url, "http://", 7) == 0 ? both : (long)CURLPROTO_HTTPS;
    return SET(CURLOPT_URL, r->url) && SET(OPTION_PROTOCOLS, both) &&
           SET(OPTION_REDIRECT_PROTOCOLS, later) &&
           SET(CURLOPT_FOLLOWLOCATION, (long)(r->redirects_max > 0)) &&
           SET(CURLOPT_MAXREDIRS, (long)r->redirects_max) &&
           SET(CURLOPT_PROXY, w->settings.proxy) && SET(CURLOPT_NOPROXY, "") &&
           SET(CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) && SET(CURLOPT_NOSIGNAL, 1L) &&
           trust_set(w, curl, r->trusted != nullptr ? r->trusted : w->settings.trusted) &&
           SET(CURLOPT_SSLCERT, w->settings.identity) &&
           SET(CURLOPT_FRESH_CONNECT, (long)r->fresh) && SET(CURLOPT_MAXCONNECTS, 1L) &&
           SET(CURLOPT_TIMEOUT_MS, (long)r->timeout_ms) && SET(CURLOPT_BUFFERSIZE, PIECE_BYTES) &&
           (!w->settings.keeps_connections ||
            SET(CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1));
}

static bool body_set(const struct web *w, CURL *curl, const struct web_request *r)
{
    bool sends = strcmp(r->method, "PUT") == 0 || strcmp(r->method, "POST") == 0;
    if (r->form.size > 0)
        return SET(CURLOPT_POSTFIELDSIZE, (long)r->form.size) &&
               SET(CURLOPT_POSTFIELDS, r->form.data);
    return SET(CURLOPT_UPLOAD, (long)sends) &&
           SET(CURLOPT_INFILESIZE_LARGE, (curl_off_t)r->body_bytes);
}

static bool options_set(const struct web *w, CURL *curl, struct exchange *x)
{
    const struct web_request *r = x->request;
    return connection_set(w, curl, r) && body_set(w, curl, r) &&
           SET(CURLOPT_CUSTOMREQUEST, r->method) && SET(CURLOPT_USERAGENT, "millrace") &&
           SET(CURLOPT_USERNAME, r->user) &&
           (r->user == nullptr || SET(CURLOPT_PASSWORD, r->password)) &&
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
    const struct web_settings *s = &w->settings;
    /* The detail about a proxy's address would show its password. */
    if (detail[0] == '\0' || (s->proxy[0] != '\0' && strstr(detail, s->proxy) != nullptr))
        detail = w->library.curl_easy_strerror(code);
    a->status = 0;
    a->lasting = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;
    if (a->local_err != 0)
        snprintf(a->failure, sizeof(a->failure), "a local file: %s", strerror(-a->local_err));
    else if (a->lasting && s->trust_advice != nullptr)
        snprintf(a->failure, sizeof(a->failure), "%.120s; %s", detail, s->trust_advice);
    else if (a->failure[0] == '\0')
        snprintf(a->failure, sizeof(a->failure), "%s", detail);
}

struct web_answer web_ask(struct web *w, const struct web_request *request)
{
    struct exchange x = {.web = w, .request = request, .moved_ms = clock_monotonic_ms()};
    char detail[CURL_ERROR_SIZE] = "";
    struct curl_slist *headers = nullptr;
    mutex_lock(&w->lock);
    CURL *curl = w->idle.count > 0 ? w->idle.items[--w->idle.count] : w->library.curl_easy_init();
    mutex_unlock(&w->lock);
    CHECK(curl != nullptr);
    FOR_EACH (header, request->headers, WEB_HEADERS_MAX)
        if (*header != nullptr)
            CHECK((headers = w->library.curl_slist_append(headers, *header)) != nullptr);
    bool ready = options_set(w, curl, &x) && SET(CURLOPT_HTTPHEADER, headers) &&
                 SET(CURLOPT_ERRORBUFFER, detail);
    CURLcode code = ready ? w->library.curl_easy_perform(curl) : CURLE_UNKNOWN_OPTION;
    if (code != CURLE_OK)
        note_failure(w, code, detail, &x.answer);
    w->library.curl_easy_reset(curl);
    w->library.curl_slist_free_all(headers);
    if (!w->settings.keeps_connections) {
        w->library.curl_easy_cleanup(curl);
        return x.answer;
    }
    mutex_lock(&w->lock);
    vec_push(&w->idle, curl);
    mutex_unlock(&w->lock);
    return x.answer;
}
