/*
 * LZ4 frames. Kafka's Java client refuses frames whose blocks depend on each other. So such frames
 * are neither written nor accepted here: one such batch would stop every Java consumer.
 */
#include <endian.h>
#include <errno.h>
#include <lz4frame.h>

#include "proto/codec.h"
#include "proto/codec_contexts.h"

constexpr unsigned FLG_POSITION = 4u;
constexpr unsigned FLG_INDEPENDENT = 0x20u;
constexpr unsigned FLG_BLOCK_CHECKSUM = 0x10u;
constexpr unsigned FLG_CONTENT_SIZE = 0x08u;
constexpr unsigned FLG_DICTIONARY = 0x01u;
constexpr unsigned HEADER_SIZE = 7u; /* without the content size */
constexpr unsigned BLOCK_SIZE_MASK =
    0x7fffffffu; /* the highest bit says that a block is not compressed */
constexpr int LEVEL_MAX = 12;
constexpr size_t KEPT_BYTES_MAX = 1 << 20; /* of the output */

static int decompress_frame(LZ4F_dctx *ctx, struct slice in, struct codec_output *to)
{
    struct buffer *out = to->bytes;
    size_t room, hint = 1;
    while (hint != 0) {
        int err = codec_room(to, 0, &room);
        if (err != 0)
            return err;
        size_t written = room, taken = in.size;
        hint = LZ4F_decompress(ctx, out->data + out->size, &written, in.data, &taken, nullptr);
        if (LZ4F_isError(hint))
            return -EBADMSG;
        if (hint != 0 && written == 0 && taken == 0)
            return -EBADMSG; /* the input ends within the frame */
        out->size += written;
        in = slice_of(in.data + taken, in.size - taken);
    }
    return in.size == 0 ? 0 : -EBADMSG;
}

int lz4_decompress(struct slice in, struct codec_output *out)
{
    if (in.size <= FLG_POSITION || !(in.data[FLG_POSITION] & FLG_INDEPENDENT))
        return -EBADMSG;

    struct codec_contexts *kept = codec_contexts();
    if (kept->lz4 == nullptr &&
        LZ4F_isError(LZ4F_createDecompressionContext(&kept->lz4, LZ4F_VERSION)))
        return -ENOMEM;
    int err = decompress_frame(kept->lz4, in, out);
    /* A reset does not forget all of a broken frame, and large blocks leave large buffers. */
    if (err != 0 || out->bytes->size - out->start > KEPT_BYTES_MAX) {
        LZ4F_freeDecompressionContext(kept->lz4);
        kept->lz4 = nullptr;
    }
    return err;
}

/* Java knows no dictionary id. It fails at an empty compressed block, which has one byte. It takes
 * an empty uncompressed one for the frame's end, which does no harm behind the last data. */
bool lz4_java_reads(struct slice in)
{
    if (in.size < HEADER_SIZE || (in.data[FLG_POSITION] & FLG_DICTIONARY))
        return false;
    size_t at = HEADER_SIZE + (in.data[FLG_POSITION] & FLG_CONTENT_SIZE ? 8 : 0);
    size_t checksum_size = in.data[FLG_POSITION] & FLG_BLOCK_CHECKSUM ? 4 : 0;
    for (bool ended = false; at + 4 <= in.size;) {
        uint32_t word;
        memcpy(&word, in.data + at, sizeof(word));
        size_t size = le32toh(word) & BLOCK_SIZE_MASK;
        if (word == 0)
            break;
        if (le32toh(word) == 1 || (ended && size > 0))
            return false;
        ended = size == 0;
        at += 4 + size + checksum_size;
    }
    return true;
}

int lz4_compress(int level, struct slice in, struct buffer *out)
{
    LZ4F_preferences_t prefs = {
        .frameInfo = {.blockSizeID = LZ4F_max64KB, .blockMode = LZ4F_blockIndependent},
        .compressionLevel = level == CODEC_LEVEL_DEFAULT ? 0 : MIN(level, LEVEL_MAX),
    };
    size_t bound = LZ4F_compressFrameBound(in.size, &prefs);
    uint8_t *to = buffer_reserve(out, bound);
    size_t written = LZ4F_compressFrame(to, bound, in.data, in.size, &prefs);
    if (LZ4F_isError(written))
        return -ENOMEM;
    out->size += written;
    return 0;
}
