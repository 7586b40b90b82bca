/* See codec_contexts.h. */
#include "proto/codec_contexts.h"

#include <pthread.h>

#include "proto/base/check.h"

static pthread_key_t contexts_key;

static void contexts_free(void *arg)
{
    struct codec_contexts *c = arg;
    inflateEnd(&c->gzip);
    LZ4F_freeDecompressionContext(c->lz4);
    ZSTD_freeDCtx(c->zstd);
    *c = (struct codec_contexts){0};
}

[[gnu::constructor]] static void contexts_key_create(void)
{
    CHECK(pthread_key_create(&contexts_key, contexts_free) == 0);
}

struct codec_contexts *codec_contexts(void)
{
    static thread_local struct codec_contexts own;
    CHECK(pthread_setspecific(contexts_key, &own) == 0);
    return &own;
}
