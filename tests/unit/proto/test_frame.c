/* Headers and frame lengths. */
#include <stdlib.h>

#include "proto/frame.h"
#include "proto/messages.h"
#include "tests/unit/unit.h"

TEST(header_versions_are_kafkas)
{
    assert_int_equal(request_header_version(API_PRODUCE, 8), 1);
    assert_int_equal(response_header_version(API_PRODUCE, 8), 0);
    assert_int_equal(request_header_version(API_PRODUCE, 9), 2);
    assert_int_equal(response_header_version(API_PRODUCE, 9), 1);
    assert_int_equal(request_header_version(API_OFFSET_DELETE, 0), 1);
    assert_int_equal(request_header_version(API_BROKER_HELLO, 0), 2);
    assert_int_equal(request_header_version(API_API_VERSIONS, 2), 1);
    assert_int_equal(request_header_version(999, 0), 1);
}

TEST(api_versions_answers_never_have_header_tags)
{
    for (int16_t v = 0; v <= 9; v++)
        assert_int_equal(response_header_version(API_API_VERSIONS, v), 0);
    assert_int_equal(request_header_version(API_API_VERSIONS, 9), 2); /* an unknown version */
}

TEST(reads_a_request_header_byte_by_byte)
{
    const uint8_t frame[] = {0, 18, 0, 3, 0, 0, 0, 42, 0, 2, 'm', 'e', 1, 0, 3, 'x', 'y', 'z', 7};
    struct wire_reader r;
    struct request_header h;
    wire_reader_init(&r, slice_of(frame, sizeof(frame)), nullptr);
    assert_int_equal(request_header_decode(&r, &h), 0);
    assert_int_equal(h.api_key, 18);
    assert_int_equal(h.api_version, 3);
    assert_int_equal(h.correlation_id, 42);
    assert_true(slice_equals_text(h.client_id, "me"));
    assert_int_equal(wire_remaining(&r), 1);
    for (size_t size = 0; size < sizeof(frame) - 1; size++) {
        wire_reader_init(&r, slice_of(frame, size), nullptr);
        assert_int_equal(request_header_decode(&r, &h), -EBADMSG);
    }
}

TEST(client_id_may_be_null)
{
    const uint8_t frame[] = {0, 3, 0, 0, 0, 0, 0, 1, 0xff, 0xff};
    struct wire_reader r;
    struct request_header h;
    wire_reader_init(&r, slice_of(frame, sizeof(frame)), nullptr);
    assert_int_equal(request_header_decode(&r, &h), 0);
    assert_true(slice_is_null(h.client_id));
}

TEST(request_frame_is_read_back)
{
    struct heartbeat_request out, in;
    heartbeat_request_init(&out);
    out.group_id = SLICE("g");
    out.generation_id = 3;
    struct buffer bytes = {0};
    struct wire_writer w;
    for (int16_t version = 0; version <= 4; version++) {
        struct request_header header = {.api_key = API_HEARTBEAT,
                                        .api_version = version,
                                        .correlation_id = 77,
                                        .client_id = SLICE("c")};
        buffer_clear(&bytes);
        buffer_append(&bytes, "before", 6);
        wire_writer_init(&w, &bytes);
        request_frame_encode(&w, &header, &out);
        wire_writer_deinit(&w);

        struct wire_reader r;
        wire_reader_init(&r, slice_of(bytes.data + 6, bytes.size - 6), nullptr);
        assert_int_equal(wire_get_i32(&r), (int32_t)bytes.size - 10);
        struct request_header got;
        assert_int_equal(request_header_decode(&r, &got), 0);
        assert_int_equal(got.correlation_id, 77);
        assert_int_equal(got.api_version, version);
        assert_int_equal(heartbeat_request_decode(&r, version, &in), 0);
        assert_int_equal(in.generation_id, 3);
        assert_int_equal(wire_remaining(&r), 0);
    }
    buffer_deinit(&bytes);
}

TEST(response_frame_counts_spliced_bytes)
{
    struct file_range range = {.fd = -1, .size = 5000};
    struct fetch_partition_result part;
    struct fetch_topic_result topic;
    struct fetch_response out;
    fetch_partition_result_init(&part);
    fetch_topic_result_init(&topic);
    fetch_response_init(&out);
    part.records.file = &range;
    topic.partitions = &part;
    out.responses = &topic;
    topic.partitions_count = out.responses_count = 1;

    struct buffer bytes = {0};
    struct wire_writer w;
    wire_writer_init(&w, &bytes);
    const struct request_header header = {.api_key = API_FETCH, .api_version = 12};
    assert_int_equal(response_frame_encode(&w, &header, &out), 0);
    struct wire_reader r;
    wire_reader_init(&r, buffer_slice(&bytes), nullptr);
    assert_int_equal(wire_get_i32(&r), (int32_t)bytes.size - 4 + 5000);
    int32_t correlation_id;
    assert_int_equal(response_header_decode(&r, API_FETCH, 12, &correlation_id), 0);
    wire_writer_deinit(&w);
    buffer_deinit(&bytes);
}

TEST(an_answer_beyond_the_bound_is_refused_whole)
{
    struct file_range range = {.fd = -1, .size = ANSWER_SIZE_MAX / 2};
    struct fetch_partition_result parts[2];
    struct fetch_topic_result topic = {.partitions = parts, .partitions_count = 1};
    struct fetch_response out;
    struct buffer bytes = {0};
    struct wire_writer w;
    const struct request_header header = {.api_key = API_FETCH, .api_version = 4};
    fetch_response_init(&out);
    out.responses = &topic;
    out.responses_count = 1;
    for (int i = 0; i < 2; i++) {
        fetch_partition_result_init(&parts[i]);
        parts[i].records.file = &range;
    }
    wire_writer_init(&w, &bytes);
    assert_int_equal(response_frame_encode(&w, &header, &out), 0);
    buffer_clear(&bytes);
    wire_writer_deinit(&w);

    wire_writer_init(&w, &bytes);
    topic.partitions_count = 2;
    assert_int_equal(response_frame_encode(&w, &header, &out), -EMSGSIZE);
    assert_int_equal(bytes.size, 0);
    assert_int_equal(w.splices.count, 2);
    wire_writer_deinit(&w);
    buffer_deinit(&bytes);
}
