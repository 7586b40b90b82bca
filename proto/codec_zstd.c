/* zstd: one or more frames. The window is limited to what Kafka's Java client accepts. */
#include <errno.h>
#include <zstd.h>

#include "proto/codec.h"
#include "proto/codec_contexts.h"

constexpr int WINDOW_LOG_MAX =
    27; /* levels 20 to 22 use it; memory is taken only as it is filled */
/* A context with the window of Java's default level is the thread's own, and nobody pays for it. */
constexpr size_t KEPT_BYTES_MAX = 3 << 20;

static int decompress_frames(ZSTD_DCtx *ctx, struct slice from, struct codec_output *out)
{
    ZSTD_inBuffer in = {from.data, from.size, 0};
    /* If the frame's size is known and there is room for all of it, zstd needs no window. */
    unsigned long long content = ZSTD_getFrameContentSize(in.src, in.size);
    bool is_known = content <= out->limit_bytes && content / 64 <= in.size &&
                    !ZSTD_isError(ZSTD_findFrameCompressedSize(in.src, in.size));
    size_t wanted = is_known ? content + 1 : 0;
    for (size_t room;; wanted = 0) {
        int err = codec_room(out, wanted, &room);
        if (err != 0 || room < wanted)
            return err != 0 ? err : -E2BIG;
        ZSTD_outBuffer to = {out->bytes->data + out->bytes->size, room, 0};
        size_t taken = in.pos;
        size_t ret = ZSTD_decompressStream(ctx, &to, &in);
        if (ZSTD_isError(ret))
            return -EBADMSG;
        out->bytes->size += to.pos;
        if (ZSTD_sizeof_DCtx(ctx) > KEPT_BYTES_MAX)
            out->window_bytes = MAX(out->window_bytes, ZSTD_sizeof_DCtx(ctx));
        if (ret == 0 && in.pos == in.size)
            return 0;
        if (ret != 0 && to.pos == 0 && in.pos == taken)
            return -EBADMSG; /* the input ends within a frame */
    }
}

int zstd_decompress(struct slice in, struct codec_output *out)
{
    if (in.size == 0)
        return -EBADMSG;
    struct codec_contexts *kept = codec_contexts();
    if (kept->zstd == nullptr && (kept->zstd = ZSTD_createDCtx()) == nullptr)
        return -ENOMEM;
    CHECK(!ZSTD_isError(ZSTD_DCtx_setParameter(kept->zstd, ZSTD_d_windowLogMax, WINDOW_LOG_MAX)));
    int err = decompress_frames(kept->zstd, in, out);
    if (err != 0 || ZSTD_sizeof_DCtx(kept->zstd) > KEPT_BYTES_MAX) {
        ZSTD_freeDCtx(kept->zstd);
        kept->zstd = nullptr;
    }
    return err;
}

int zstd_compress(int level, struct slice in, struct buffer *out)
{
    if (level == CODEC_LEVEL_DEFAULT)
        level = ZSTD_CLEVEL_DEFAULT;
    level = MAX(ZSTD_minCLevel(), MIN(level, ZSTD_maxCLevel()));
    size_t bound = ZSTD_compressBound(in.size);
    uint8_t *to = buffer_reserve(out, bound);
    size_t written = ZSTD_compress(to, bound, in.data, in.size, level);
    if (ZSTD_isError(written))
        return -ENOMEM;
    out->size += written;
    return 0;
}
