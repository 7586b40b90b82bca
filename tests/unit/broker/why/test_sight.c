/* What a client with few rights learns from events and reasons. */
#include "tests/unit/coord/metadata/metadata_kit.h"

#include "broker/observe/why/why.h"

/* Allows DESCRIBE and the operation in `arg` on every name except "top-secret". */
static bool allows(const void *arg, enum acl_resource resource, struct slice name,
                   enum acl_operation operation)
{
    (void)resource;
    return !slice_equals_text(name, "top-secret") &&
           (operation == ACL_DESCRIBE || operation == *(const enum acl_operation *)arg);
}

static void assert_reduced(const char *partitions, const char *wanted)
{
    enum acl_operation more = ACL_DESCRIBE;
    struct events_row row = {.resource = SLICE("topic"), .partitions = slice_from_text(partitions)};
    struct arena arena;
    arena_init(&arena, 0);
    assert_int_equal(visibility_reduce((struct visibility){allows, &more}, &arena, &row),
                     wanted != nullptr);
    assert_true(wanted == nullptr || slice_equals_text(row.partitions, wanted));
    arena_deinit(&arena);
}

TEST(a_row_about_several_topics_names_only_the_visible_ones)
{
    assert_reduced("a:0-2,5 top-secret:1 z:0", "a:0-2,5 z:0");
    assert_reduced("a:0 top-secre...", "a:0...");
    assert_reduced("top-secret:1", nullptr);
}

static bool throttle_is_told(enum acl_operation more)
{
    struct image_config config = {SLICE("leader.replication.throttled.replicas"), SLICE("*")};
    struct image_partition partition = {.leader = 1};
    struct image_topic topic = {
        .name = SLICE("t"), .partitions = &partition, .configs = &config, .configs_count = 1};
    struct arena arena;
    struct image img = {0};
    struct why w = {.img = &img, .arena = &arena, .visibility = {allows, &more}};
    arena_init(&arena, 0);
    why_move(&w, &topic, 0);
    struct slice said = w.reasons.items[0].sentence;
    bool told = memmem(said.data, said.size, "throttle", strlen("throttle")) != nullptr;
    why_deinit(&w);
    arena_deinit(&arena);
    return told;
}

TEST(a_throttle_needs_the_right_to_see_settings)
{
    assert_false(throttle_is_told(ACL_READ));
    assert_true(throttle_is_told(ACL_DESCRIBE_CONFIGS));
}

TEST(transactional_ids_and_producer_ids_need_their_own_rights)
{
    enum acl_operation more = ACL_DESCRIBE;
    struct visibility visibility = {allows, &more};
    struct events_row timeout = {.resource = SLICE("transaction"), .subject = SLICE("top-secret")};
    struct events_row marker = {.kind = SLICE("transaction"),
                                .resource = SLICE("topic"),
                                .subject = SLICE("t"),
                                .new_value = SLICE("producer=5")};
    assert_false(visibility_reduce(visibility, nullptr, &timeout));
    assert_true(visibility_reduce(visibility, nullptr, &marker));
    assert_int_equal(marker.new_value.size, 0);
}
