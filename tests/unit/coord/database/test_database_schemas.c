/* The registry's commands where they race, its ids, and that the database gives its rows back. */
#include "coord/image/image_list.h"
#include "coord/image/image_schemas.h"
#include "coord/image/schema_mirror.h"
#include "stored_kit.h"

static struct subject_seen seen(struct node *n, const char *subject)
{
    const struct image *img = kit_image(&n->k);
    struct slice name = slice_from_text(subject);
    return (struct subject_seen){name, schemas_subject(img, name).revision,
                                 schemas_settings(img, name), SLICE("")};
}

static struct put_schema plan(struct node *n, const char *subject, int32_t version,
                              const char *text)
{
    struct uuid key = kit_uuid('s', text[0]);
    return (struct put_schema){seen(n, subject), version,
                               .schema = {.id = -1,
                                          .keys = {key, key, key},
                                          .metadata = SLICE(""),
                                          .text = slice_from_text(text)}};
}

/* Returns the id, or the negative error. */
static int64_t put(struct node *n, struct put_schema c)
{
    enum error_code err = stored(n, KIT_RUN(&n->k, put_schema, &c));
    return err == ERR_NONE ? command_value_int64(kit_value(&n->k)) : -err;
}

static int set_up(void **state)
{
    struct node *n = *state = node_new();
    return put(n, plan(n, "s", 1, "a")) != 1;
}

#define KIT_TEST(name) TEST_WITH(name, set_up, tear_down)

KIT_TEST(a_decision_on_an_older_state_is_refused)
{
    struct node *n = *state;
    struct put_schema c = plan(n, "s", 2, "b");
    assert_int_equal(RUN(n, set_subject, seen(n, ""), {.compatibility = COMPATIBILITY_FULL}),
                     ERR_NONE);
    assert_int_equal(put(n, c), -SCHEMAS_CHANGED);
    c = plan(n, "s", 2, "b");
    assert_int_equal(RUN(n, delete_schemas, c.subject, 0, true), ERR_NONE);
    assert_int_equal(put(n, plan(n, "s", 1, "c")), 2);
    assert_int_equal(put(n, c), -SCHEMAS_CHANGED);
    assert_int_equal(RUN(n, delete_schemas, c.subject, 0, false), SCHEMAS_CHANGED);
    c = plan(n, "t", 1, "d");
    c.schema.id = 2;
    assert_int_equal(put(n, c), -SCHEMAS_CHANGED);
}

KIT_TEST(a_decision_on_an_inherited_policy_is_refused_once_that_has_changed)
{
    struct node *n = *state;
    struct subject_settings lenient = {.policy = POLICY_LENIENT, .validate = VALIDATE_NO};
    assert_int_equal(RUN(n, set_subject, seen(n, ""), lenient), ERR_NONE);
    struct put_schema c = plan(n, "s", 2, "b"), late = plan(n, "t", 1, "c");
    c.time_ms = 7;
    assert_int_equal(put(n, c), 2);
    assert_int_equal(RUN(n, delete_schemas, seen(n, "s"), 2, false), ERR_NONE);
    assert_int_equal(schemas_version(kit_image(&n->k), SLICE("s"), 2)->time_ms, 7);
    assert_int_equal(RUN(n, drop_schema, seen(n, "s"), 1, false), ERR_NONE);
    assert_int_equal(RUN(n, set_subject, seen(n, ""), {.validate = VALIDATE_NO}), ERR_NONE);
    assert_int_equal(put(n, late), -SCHEMAS_CHANGED);
}

KIT_TEST(a_reference_and_a_delete_exclude_each_other)
{
    struct node *n = *state;
    struct put_schema c = plan(n, "t", 1, "b");
    c.references = &(struct command_reference){SLICE("A"), SLICE("s"), SLICE("s"), 1, 1};
    c.references_count = 1;
    assert_int_equal(put(n, c), 2);
    assert_int_equal(RUN(n, delete_schemas, seen(n, "s"), 1, false), SCHEMAS_CHANGED);
    assert_int_equal(RUN(n, delete_schemas, seen(n, "t"), 1, true), ERR_NONE);
    for (int permanent = 0; permanent < 2; permanent++) {
        assert_int_equal(RUN(n, delete_schemas, seen(n, "s"), 1, permanent), ERR_NONE);
        assert_int_equal(put(n, c), -SCHEMAS_CHANGED);
    }
    for (enum table_id table = TABLE_schemas; table <= TABLE_schema_subjects; table++)
        assert_int_equal(image_rows_count(kit_image(&n->k), table), table == TABLE_schema_subjects);
    assert_int_equal(put(n, plan(n, "s", 1, "c")), 3);
    assert_int_equal(put(n, c), -SCHEMAS_CHANGED);
}

KIT_TEST(skipped_ids_are_left_out_in_every_context_and_ids_do_not_wrap)
{
    struct node *n = *state;
    struct put_schema c = plan(n, ":.c:s", 1, "a");
    c.schema.id = 50;
    assert_int_equal(put(n, c), 50);
    assert_int_equal(RUN(n, skip_schema_ids, 1000), ERR_NONE);
    assert_int_equal(put(n, plan(n, "s", 2, "b")), 1051);
    assert_int_equal(put(n, plan(n, ":.new:s", 1, "b")), 1051);
    assert_int_equal(RUN(n, skip_schema_ids, INT32_MAX), ERR_NONE);
    assert_int_equal(put(n, plan(n, "s", 3, "c")), -ERR_POLICY_VIOLATION);
    assert_int_equal(put(n, plan(n, "t", 1, "a")), 1);
}

static void mirror_add(struct node *n, struct slice name)
{
    struct image_config id = {SLICE(MIRROR_CLUSTER_ID), SLICE("other")};
    assert_int_equal(RUN(n, create_mirror, name, &id, 1), ERR_NONE);
}

KIT_TEST(a_change_that_arrives_after_a_change_of_sides_is_refused)
{
    struct node *n = *state;
    struct put_schema own = plan(n, "s", 2, "b"), copied = own;
    struct slice m = copied.subject.holder = SLICE("m");
    mirror_add(n, m);
    mirror_add(n, SLICE("second"));
    assert_int_equal(RUN(n, follow_schemas, m, SCHEMAS_NONE, SCHEMAS_SEALED, 0), ERR_NONE);
    assert_int_equal(RUN(n, follow_schemas, SLICE("second"), SCHEMAS_NONE, SCHEMAS_JOINING, 0),
                     SCHEMAS_CHANGED);
    assert_int_equal(put(n, own), -SCHEMAS_CHANGED);
    assert_int_equal(put(n, copied), -SCHEMAS_CHANGED);
    assert_int_equal(RUN(n, follow_schemas, m, SCHEMAS_SEALED, SCHEMAS_JOINING, 7000000), ERR_NONE);
    assert_int_equal(RUN(n, follow_schemas, m, SCHEMAS_JOINING, SCHEMAS_RELEASED, 0), ERR_NONE);
    assert_int_equal(RUN(n, follow_schemas, m, SCHEMAS_JOINING, SCHEMAS_FOLLOWING, 0),
                     SCHEMAS_CHANGED);
    assert_int_equal(put(n, copied), -SCHEMAS_CHANGED);
    assert_in_range(put(n, own), 7500001, 7940001);
}

KIT_TEST(references_follow_a_version_that_is_set_aside)
{
    struct node *n = *state;
    struct put_schema c = plan(n, ":.c:t", 1, "b");
    c.references = &(struct command_reference){SLICE("A"), SLICE(":.:s"), SLICE("s"), 1, 1};
    c.references_count = 1;
    assert_int_equal(put(n, c), 1);
    assert_int_equal(RUN(n, drop_schema, seen(n, "s"), 1, false), ERR_NONE);
    const struct image *img = kit_image(&n->k);
    const struct schema_reference *r =
        schemas_references(img, schemas_find(img, SLICE(".c"), 1), nullptr);
    assert_true(slice_equals_text(r->given_subject, ":.:__stray.s"));
    assert_int_equal(RUN(n, delete_schemas, seen(n, "__stray.s"), 1, true), SCHEMAS_CHANGED);
}

static int64_t floor_after_restore(bool has_schema, int32_t skipped_before)
{
    struct node *n = node_new();
    if (has_schema)
        assert_int_equal(put(n, plan(n, "s", 1, "a")), 1);
    if (skipped_before > 0)
        assert_int_equal(RUN(n, skip_schema_ids, skipped_before), ERR_NONE);
    database_take_over(n->database, 1, false);
    metadata_free(n->k.m);
    n->k.m = database_load(n->database);
    int64_t floor = schemas_id_floor(kit_image(&n->k));
    assert_int_equal(tear_down(&(void *){n}), 0);
    assert_true(floor >= 1000000);
    return floor;
}

TEST(two_restores_of_one_backup_go_on_with_different_ids)
{
    int64_t first = floor_after_restore(false, 0);
    sleep(1); /* SQLite reads the clock itself */
    assert_true(llabs(floor_after_restore(false, 0) - first) >= 1000);
}

TEST(restores_do_not_use_up_the_ids_of_a_cluster_without_schemas)
{
    assert_true(floor_after_restore(false, 50000000) >= 51000000);
    assert_true(floor_after_restore(true, 500000000) >= 501000000);
    assert_true(floor_after_restore(false, 500000000) < 20000000);
}
