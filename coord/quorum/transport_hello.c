/* Encodes and decodes hellos and answers, within their maximum size. */
#include <stdio.h>
#include <stdlib.h>

#include "coord/quorum/transport_internal.h"
#include "proto/wire.h"

static void frame_begin(struct wire_writer *w, struct buffer *out, const char *magic)
{
    wire_writer_init(w, out);
    buffer_append(out, magic, strlen(magic));
    wire_put_u16(w, 0);
}

static void frame_end(struct wire_writer *w, size_t start)
{
    wire_store(w->out->data + start, w->out->size - start - 2, 2);
    wire_writer_deinit(w);
}

static void get_text(struct wire_reader *r, char out[TRANSPORT_TEXT_SIZE])
{
    struct slice text = wire_get_string(r, false, false);
    if (text.size >= TRANSPORT_TEXT_SIZE || (text.size > 0 && memchr(text.data, 0, text.size)))
        wire_fail(r, -EBADMSG);
    else if (text.size > 0)
        memcpy(out, text.data, text.size);
}

/* Earlier versions do not send this field, and ignore bytes after the fields that they know. */
static uint64_t get_restored(struct wire_reader *r)
{
    return r->err == 0 && wire_remaining(r) >= 8 ? (uint64_t)wire_get_i64(r) : 0;
}

void hello_encode(struct buffer *out, const struct transport_hello *hello)
{
    struct wire_writer w;
    frame_begin(&w, out, TRANSPORT_MAGIC);
    wire_put_i8(&w, hello->kind);
    wire_put_i32(&w, hello->node_id);
    wire_put_i64(&w, (int64_t)hello->from);
    wire_put_i64(&w, (int64_t)hello->to);
    wire_put_bool(&w, hello->voter);
    wire_put_string(&w, false, false, slice_from_text(hello->cluster_id));
    wire_put_string(&w, false, false, slice_from_text(hello->address));
    wire_put_i64(&w, (int64_t)hello->restored);
    frame_end(&w, strlen(TRANSPORT_MAGIC));
}

int hello_decode(struct slice body, struct transport_hello *out)
{
    struct wire_reader r;
    *out = (struct transport_hello){0};
    wire_reader_init(&r, body, nullptr);
    out->kind = wire_get_i8(&r);
    out->node_id = wire_get_i32(&r);
    out->from = (raft_id)wire_get_i64(&r);
    out->to = (raft_id)wire_get_i64(&r);
    out->voter = wire_get_bool(&r);
    get_text(&r, out->cluster_id);
    get_text(&r, out->address);
    out->restored = get_restored(&r);
    return r.err;
}

void answer_encode(struct buffer *out, const struct transport_answer *answer)
{
    struct wire_writer w;
    frame_begin(&w, out, "");
    wire_put_i8(&w, answer->status);
    wire_put_i32(&w, answer->node_id);
    wire_put_i32(&w, answer->leader_id);
    wire_put_string(&w, false, false, slice_from_text(answer->cluster_id));
    wire_put_string(&w, false, false, slice_from_text(answer->leader_address));
    wire_put_i64(&w, (int64_t)answer->restored);
    wire_put_i32(&w, answer->majority_us);
    frame_end(&w, 0);
}

int answer_decode(struct slice body, struct transport_answer *out)
{
    struct wire_reader r;
    *out = (struct transport_answer){0};
    wire_reader_init(&r, body, nullptr);
    out->status = wire_get_i8(&r);
    out->node_id = wire_get_i32(&r);
    out->leader_id = wire_get_i32(&r);
    get_text(&r, out->cluster_id);
    get_text(&r, out->leader_address);
    out->restored = get_restored(&r);
    if (r.err == 0 && wire_remaining(&r) >= 4) /* earlier versions do not send it either */
        out->majority_us = wire_get_i32(&r);
    return r.err;
}
