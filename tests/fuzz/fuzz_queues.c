/*
 * Fuzzes the stored state of queues. An input is a list of records, each with the sizes of its key
 * and value in one byte each. Whatever state they add up to, its snapshots must be understood, and
 * must give the same state.
 */
#include "replication/queues/state_partition.h"
#include "tests/fuzz/kinds.h"

constexpr int64_t ALWAYS_DUE = -((int64_t)1 << 40); /* as tail_bytes: each state needs a snapshot */

static struct slice take(struct slice *rest)
{
    if (rest->size == 0)
        return SLICE_NULL;
    struct slice part = slice_of(rest->data + 1, MIN((size_t)rest->data[0], rest->size - 1));
    *rest = slice_of(part.data + part.size, rest->size - 1 - part.size);
    return part;
}

/* Reads the records into an empty state, and adds its snapshots to `snapshots`. */
static int fold(struct batch_builder *records, struct batch_builder *snapshots)
{
    struct state_partition h;
    struct buffer batch = {0};
    struct batch_header header;
    if (records->body.size == 0)
        return 0;
    CHECK(batch_builder_finish(records, CODEC_NONE, CODEC_LEVEL_DEFAULT, &batch) == 0);
    CHECK(batch_header_decode(buffer_slice(&batch), &header) == 0);
    state_partition_init(&h, ALWAYS_DUE);
    int err = state_partition_see(&h, buffer_slice(&batch), &header, false);
    state_partition_snapshots(&h, 0, snapshots);
    state_partition_deinit(&h);
    buffer_deinit(&batch);
    return err;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct batch_builder steps[3];
    struct buffer once = {0}, twice = {0};
    FOR_EACH (step, steps, ARRAY_COUNT(steps))
        batch_builder_init(step);
    for (struct slice rest = slice_of(data, size); rest.size > 0;) {
        struct slice key = take(&rest);
        batch_builder_append(&steps[0], 0, key, take(&rest), SLICE(""), 0);
    }
    (void)fold(&steps[0], &steps[1]);
    buffer_append_slice(&once, buffer_slice(&steps[1].body));
    CHECK(fold(&steps[1], &steps[2]) == 0);
    buffer_append_slice(&twice, buffer_slice(&steps[2].body));
    check_same(&once, &twice);
    FOR_EACH (step, steps, ARRAY_COUNT(steps))
        batch_builder_deinit(step);
    return 0;
}

static void put(struct buffer *out, struct buffer *part)
{
    buffer_append(out, &(uint8_t){(uint8_t)part->size}, 1);
    buffer_append_slice(out, buffer_slice(part));
    buffer_clear(part);
}

static void generate_update(struct rng *rng, struct buffer *out)
{
    static const int8_t STATES[] = {SHARE_AVAILABLE, SHARE_ACQUIRED, SHARE_FINISHED,
                                    SHARE_ARCHIVING};
    struct share_range ranges[4] = {0};
    int64_t offset = (int64_t)rng_below(rng, 10);
    struct share_update update = {.start_offset = offset, .ranges = ranges};
    update.ranges_count = (int32_t)rng_below(rng, ARRAY_COUNT(ranges) + 1);
    FOR_EACH (range, ranges, update.ranges_count) {
        range->first_offset = offset + (int64_t)rng_below(rng, 3);
        range->end_offset = offset = range->first_offset + 1 + (int64_t)rng_below(rng, 5);
        range->deliveries = (int16_t)rng_below(rng, 3);
        range->state = STATES[rng_below(rng, ARRAY_COUNT(STATES))];
        range->due_ms = (int64_t)rng_below(rng, 2);
    }
    state_update_encode(out, &update);
}

void fuzz_generate(struct rng *rng, struct buffer *out)
{
    struct buffer part = {0};
    for (int64_t number = 0, count = 1 + (int64_t)rng_below(rng, 8); number < count; number++) {
        struct state_value value = {.kind = STATE_SNAPSHOT, .number = number};
        if (number > 0)
            value.kind = rng_below(rng, 8) == 0 ? STATE_CLAIM : STATE_UPDATE;
        state_key_encode(&part, &(struct state_key){.group = SLICE("g")});
        put(out, &part);
        state_value_encode(&part, &value);
        generate_update(rng, &part);
        put(out, &part);
    }
    buffer_deinit(&part);
}
