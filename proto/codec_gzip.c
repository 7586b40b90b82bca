/* gzip with zlib: one or more members, one after the other. libdeflate would be twice as fast. But
 * it accepts streams that zlib refuses, and one such batch stops every client that uses zlib. */
#include <errno.h>
#include <limits.h>
#include <zlib.h>

#include "proto/codec.h"
#include "proto/codec_contexts.h"

constexpr int GZIP_WINDOW = 15 + 16; /* 32 KiB, with gzip's header instead of zlib's */

static int inflate_members(z_stream *z, struct codec_output *to)
{
    struct buffer *out = to->bytes;
    for (size_t room;;) {
        int err = codec_room(to, 0, &room);
        if (err != 0)
            return err;
        room = MIN(room, (size_t)UINT_MAX);
        z->next_out = out->data + out->size;
        z->avail_out = (uInt)room;

        int ret = inflate(z, Z_NO_FLUSH);
        out->size += room - z->avail_out;
        if (ret == Z_MEM_ERROR)
            return -ENOMEM;
        if (ret != Z_OK && ret != Z_STREAM_END)
            return -EBADMSG; /* Z_BUF_ERROR: the input ends within a member */
        if (ret != Z_STREAM_END)
            continue;
        if (z->avail_in == 0)
            return 0;
        if (inflateReset(z) != Z_OK)
            return -EBADMSG;
    }
}

int gzip_decompress(struct slice in, struct codec_output *out)
{
    if (in.size > UINT_MAX)
        return -EBADMSG;
    z_stream *z = &codec_contexts()->gzip;
    if ((z->state != nullptr ? inflateReset(z) : inflateInit2(z, GZIP_WINDOW)) != Z_OK)
        return -ENOMEM;
    z->next_in = (Bytef *)in.data;
    z->avail_in = (uInt)in.size;
    return inflate_members(z, out);
}

int gzip_compress(int level, struct slice in, struct buffer *out)
{
    z_stream z = {.next_in = (Bytef *)in.data, .avail_in = (uInt)in.size};
    if (level < Z_BEST_SPEED || level > Z_BEST_COMPRESSION)
        level = Z_DEFAULT_COMPRESSION;
    if (deflateInit2(&z, level, Z_DEFLATED, GZIP_WINDOW, 8, Z_DEFAULT_STRATEGY) != Z_OK)
        return -ENOMEM;

    size_t bound = deflateBound(&z, in.size);
    z.next_out = buffer_reserve(out, bound);
    z.avail_out = (uInt)bound;
    int ret = deflate(&z, Z_FINISH);
    out->size += bound - z.avail_out;
    deflateEnd(&z);
    CHECK(ret == Z_STREAM_END);
    return 0;
}
