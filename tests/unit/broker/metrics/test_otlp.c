/* Client metrics: which of them are shown, and how damaged input is handled. */
#include <errno.h>

#include "broker/observe/metrics/otlp.h"
#include "proto/base/rng.h"
#include "tests/unit/unit.h"

#define LABELS SLICE("a=\"b\"")
constexpr int LIMIT = 1000;
constexpr int ROUNDS = 200000;

/* org.apache.kafka.x.y: a gauge with two points, the first with node_id=7. z: a sum of 0.5. */
static const uint8_t MESSAGE[] = {
    0x0a, 0x55, 0x12, 0x53, 0x12, 0x3d, 0x0a, 0x14, 0x6f, 0x72, 0x67, 0x2e, 0x61, 0x70, 0x61,
    0x63, 0x68, 0x65, 0x2e, 0x6b, 0x61, 0x66, 0x6b, 0x61, 0x2e, 0x78, 0x2e, 0x79, 0x2a, 0x25,
    0x0a, 0x18, 0x31, 0x05, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x3a, 0x0d, 0x0a, 0x07,
    0x6e, 0x6f, 0x64, 0x65, 0x5f, 0x69, 0x64, 0x12, 0x02, 0x18, 0x07, 0x0a, 0x09, 0x31, 0x06,
    0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x12, 0x12, 0x0a, 0x01, 0x7a, 0x3a, 0x0d, 0x0a,
    0x09, 0x21, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0xe0, 0x3f, 0x10, 0x02};

TEST(numbers_are_told_with_their_labels)
{
    struct buffer text = {0};
    int count;
    assert_int_equal(otlp_to_text(slice_of(MESSAGE, sizeof(MESSAGE)), LABELS, LIMIT, &text, &count),
                     0);
    assert_int_equal(count, 3);
    buffer_append(&text, "", 1);
    assert_string_equal((const char *)text.data, "kafka_client_x_y{a=\"b\",node_id=\"7\"} 5\n"
                                                 "kafka_client_x_y{a=\"b\"} 6\n"
                                                 "kafka_client_z{a=\"b\"} 0.5\n");
    buffer_deinit(&text);
}

TEST(no_more_is_told_than_fits)
{
    struct buffer text = {0};
    int count;
    assert_int_equal(otlp_to_text(slice_of(MESSAGE, sizeof(MESSAGE)), LABELS, 50, &text, &count),
                     0);
    assert_int_equal(count, 3);
    assert_true(text.size > 0 && text.size <= 50);
    buffer_deinit(&text);
}

TEST(damaged_bytes_are_refused_or_read_within_their_bounds)
{
    struct rng rng;
    int refused = 0;
    rng_init(&rng, 714);
    for (int i = 0; i < ROUNDS; i++) {
        uint8_t copy[sizeof(MESSAGE)];
        struct buffer text = {0};
        int count;
        memcpy(copy, MESSAGE, sizeof(copy));
        for (uint64_t hits = 1 + rng_below(&rng, 3); hits > 0; hits--)
            copy[rng_below(&rng, sizeof(copy))] = (uint8_t)rng_next(&rng);
        size_t size = rng_below(&rng, 4) > 0 ? sizeof(copy) : rng_below(&rng, sizeof(copy));
        int rc = otlp_to_text(slice_of(copy, size), LABELS, LIMIT, &text, &count);
        assert_true(rc == 0 || rc == -EBADMSG);
        assert_true(text.size <= LIMIT);
        refused += rc != 0;
        buffer_deinit(&text);
    }
    assert_true(refused > ROUNDS / 10 && refused < ROUNDS);
}
