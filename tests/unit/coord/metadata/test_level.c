/* Two versions in one cluster: which commands and brokers each level allows. */
#include "metadata_kit.h"

#include <errno.h>
#include <limits.h>

#include "coord/image/image_resources.h"

static enum error_code raise_to(struct kit *k, const char *level)
{
    struct command_config_op op = {SLICE(LEVEL_FEATURE), CONFIG_SET, slice_from_text(level)};
    struct alter_resource c = {
        .kind = RESOURCE_FEATURE, .name = FEATURES_RESOURCE, .ops = &op, .ops_count = 1};
    return KIT_RUN(k, alter_resource, &c);
}

static enum error_code join(struct kit *k, int32_t node_id, int64_t level)
{
    struct image_endpoint e = {SLICE("PLAINTEXT"), SLICE("localhost"), 9000, 0};
    struct register_broker r = {.node_id = node_id,
                                .incarnation = kit_uuid('l', node_id),
                                .clean_epoch = -1,
                                .endpoints = &e,
                                .endpoints_count = 1,
                                .level = level};
    return KIT_RUN(k, register_broker, &r);
}

TEST(a_cluster_goes_up_when_every_broker_knows_the_level)
{
    struct kit k;
    kit_init(&k);
    assert_int_equal(level_of(kit_image(&k)), LEVEL_FIRST);
    assert_int_equal(join(&k, 1, 2), ERR_NONE);
    assert_int_equal(join(&k, 2, 4), ERR_NONE);
    assert_int_equal(raise_to(&k, "3"), ERR_INVALID_UPDATE_VERSION);
    struct broker_change gone = {1, -1};
    assert_int_equal(KIT_RUN(&k, unregister_broker, &gone), ERR_NONE);
    assert_int_equal(raise_to(&k, "3"), ERR_NONE);
    assert_int_equal(level_of(kit_image(&k)), 3);
    assert_int_equal(raise_to(&k, "2"), ERR_INVALID_UPDATE_VERSION);
    assert_int_equal(raise_to(&k, "5"), ERR_INVALID_UPDATE_VERSION);
    kit_deinit(&k);
}

TEST(a_broker_with_too_old_software_stays_out)
{
    struct kit k;
    kit_init(&k);
    struct form_cluster form = {.cluster_id = SLICE("c"), .level = 3};
    assert_int_equal(KIT_RUN(&k, form_cluster, &form), ERR_NONE);
    assert_int_equal(level_of(kit_image(&k)), 3);
    assert_int_equal(join(&k, 1, 2), ERR_UNSUPPORTED_VERSION);
    assert_int_equal(join(&k, 1, 3), ERR_NONE);
    assert_int_equal(image_find_broker(kit_image(&k), 1)->level, 3);
    kit_deinit(&k);
}

/* An unknown field would change what the command does on nodes that know the field. */
TEST(a_command_with_an_unknown_field_is_refused)
{
    struct buffer bytes = {0};
    struct command out;
    struct arena arena;
    arena_init(&arena, 0);
    command_encode_fence_broker(&bytes, &(struct broker_change){1, 2});
    assert_int_equal(command_decode(buffer_slice(&bytes), &arena, &out), 0);
    bytes.data[bytes.size - 1] = 1; /* one field more: tag 9 of one byte */
    buffer_append(&bytes, "\x09\x01\x07", 3);
    assert_int_equal(command_decode(buffer_slice(&bytes), &arena, &out), -EBADMSG);
    arena_deinit(&arena);
    buffer_deinit(&bytes);
}

TEST(a_command_tells_its_level)
{
    struct buffer bytes = {0};
    command_encode_fence_broker(&bytes, &(struct broker_change){1, 2});
    assert_int_equal(command_level(buffer_slice(&bytes)), LEVEL_FIRST);
    assert_int_equal(command_level(SLICE("\x7d")), INT_MAX);
    assert_int_equal(command_level(SLICE("")), INT_MAX);
    buffer_deinit(&bytes);
}
