/* How commands travel: a node's batch of them, a log entry with batches, and their results. */
#include "coord/metadata/command.h"

#include <errno.h>

#include "proto/wire.h"

constexpr int TAG_AHEAD = 0;

void command_batch_encode(struct buffer *out, const struct command_batch *batch)
{
    struct wire_writer w;
    wire_writer_init(&w, out);
    wire_put_i32(&w, batch->node_id);
    wire_put_uuid(&w, batch->incarnation);
    wire_put_i64(&w, batch->sequence);
    wire_put_count(&w, true, true, batch->commands_count);
    FOR_EACH (command, batch->commands, batch->commands_count)
        wire_put_bytes(&w, true, false, *command);
    wire_put_uvarint(&w, batch->ahead > 0);
    if (batch->ahead > 0) {
        size_t begin = wire_tag_begin(&w, TAG_AHEAD);
        wire_put_uvarint(&w, batch->ahead);
        wire_tag_end(&w, begin);
    }
    wire_writer_deinit(&w);
}

int command_batch_decode(struct slice bytes, struct arena *arena, struct command_batch *out)
{
    *out = (struct command_batch){0};
    struct wire_reader r;
    wire_reader_init(&r, bytes, arena);
    out->node_id = wire_get_i32(&r);
    out->incarnation = wire_get_uuid(&r);
    out->sequence = wire_get_i64(&r);
    struct wire_item item = {1, sizeof(*out->commands)};
    out->commands = wire_get_array(&r, true, true, item, &out->commands_count);
    FOR_EACH (command, out->commands, out->commands_count)
        *command = wire_get_bytes(&r, true, false);
    for (uint32_t left = wire_get_tag_count(&r); left > 0 && r.err == 0; left--) {
        struct wire_tag tag = wire_tag_open(&r);
        if (tag.id == TAG_AHEAD)
            out->ahead = wire_get_uvarint(&r);
        else
            wire_tag_skip(&r);
        wire_tag_close(&r, tag);
    }
    return r.err == 0 && wire_remaining(&r) != 0 ? -EBADMSG : r.err;
}

/* More memory than any well-formed batch of this size needs. Decoding makes up to 16 bytes out of
 * 1, in two layers. */
static size_t decoded_limit(size_t size)
{
    return size * 40 + 4096;
}

enum error_code command_batch_check(struct slice bytes)
{
    struct arena arena;
    arena_init(&arena, decoded_limit(bytes.size));
    struct command_batch batch;
    int err = command_batch_decode(bytes, &arena, &batch);
    for (int32_t i = 0; err == 0 && i < batch.commands_count; i++) {
        struct command command;
        err = command_decode(batch.commands[i], &arena, &command);
    }
    arena_deinit(&arena);
    return err == 0 ? ERR_NONE : ERR_INVALID_REQUEST;
}

void command_entry_encode(struct buffer *out, const struct slice *batches, int32_t count)
{
    struct wire_writer w;
    wire_writer_init(&w, out);
    wire_put_uvarint(&w, (uint32_t)count);
    FOR_EACH (batch, batches, count)
        wire_put_bytes(&w, true, false, *batch);
    wire_writer_deinit(&w);
}

int command_entry_decode(struct slice entry, struct arena *arena, struct slice **batches,
                         int32_t *count)
{
    *batches = nullptr;
    *count = 0;
    struct wire_reader r;
    wire_reader_init(&r, entry, arena);
    uint32_t declared = wire_get_uvarint(&r);
    if (declared > wire_remaining(&r))
        return -EBADMSG;
    *batches = arena_alloc_array(arena, declared, sizeof(**batches));
    if (*batches == nullptr)
        return -ENOMEM;
    *count = (int32_t)declared;
    FOR_EACH (batch, *batches, *count)
        *batch = wire_get_bytes(&r, true, false);
    return r.err;
}

void command_results_encode(struct buffer *out, const struct command_result *results, int32_t count)
{
    struct wire_writer w;
    wire_writer_init(&w, out);
    wire_put_uvarint(&w, (uint32_t)count);
    FOR_EACH (result, results, count) {
        wire_put_i16(&w, (int16_t)result->error_code);
        wire_put_bytes(&w, true, true, result->value);
    }
    wire_writer_deinit(&w);
}

int command_results_decode(struct slice bytes, struct command_results *out)
{
    struct wire_reader r;
    wire_reader_init(&r, bytes, nullptr);
    uint32_t count = wire_get_uvarint(&r);
    if (count > wire_remaining(&r) / 3)
        return -EBADMSG;
    for (uint32_t i = 0; i < count; i++) {
        struct command_result result = {.error_code = (enum error_code)wire_get_i16(&r)};
        result.value = wire_get_bytes(&r, true, true);
        vec_push(&out->list, result);
    }
    return r.err;
}

struct slice command_results_skip(struct slice bytes, int64_t batches)
{
    struct wire_reader r;
    wire_reader_init(&r, bytes, nullptr);
    for (; batches > 0 && r.err == 0; batches--) {
        for (uint32_t left = wire_get_uvarint(&r); left > 0 && r.err == 0; left--) {
            (void)wire_get_i16(&r);
            (void)wire_get_bytes(&r, true, true);
        }
    }
    size_t rest = r.err == 0 ? wire_remaining(&r) : 0;
    return rest > 0 ? slice_of(bytes.data + bytes.size - rest, rest) : SLICE_NULL;
}

int64_t command_value_int64(struct slice value)
{
    return value.size == 8 ? (int64_t)wire_load(value.data, 8) : -1;
}

struct command_txn_value command_value_txn(struct slice value)
{
    if (value.size != 10)
        return (struct command_txn_value){-1, -1};
    return (struct command_txn_value){(int64_t)wire_load(value.data, 8),
                                      (int16_t)wire_load(value.data + 8, 2)};
}

enum error_code command_value_error(struct slice value, int32_t i)
{
    if (i < 0 || (size_t)i >= value.size / 2)
        return ERR_UNKNOWN_SERVER_ERROR;
    return (enum error_code)(int16_t)wire_load(value.data + 2 * (size_t)i, 2);
}
