/* What the codecs keep for a thread's next batch. Making it anew would cost as much as a small
 * batch. */
#pragma once

#include <lz4frame.h>
#include <zlib.h>
#include <zstd.h>

/* Each is zeroed until its first use. */
struct codec_contexts {
    z_stream gzip;
    LZ4F_dctx *lz4;
    ZSTD_DCtx *zstd;
};

/* Those of this thread. They are freed when it ends. */
struct codec_contexts *codec_contexts(void);
