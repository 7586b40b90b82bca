/* Events from images, their queue, and the limits of their table. */
#include "tests/unit/coord/metadata/metadata_kit.h"

#include <fcntl.h>
#include <sqlite3.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/observe/events/events.h"
#include "broker/observe/events/from_images.h"
#include "coord/database/mapped_files.h"
#include "coord/image/demotion.h"
#include "coord/image/image_mirrors.h"
#include "proto/base/logging.h"

constexpr int ROWS_MAX = 1000;
constexpr int BYTES_MAX = 1 << 20;

static struct kit k;
static struct arena arena;
static struct events_rows rows;
static struct events_table *table;
static char dir[256], path[300];

static int set_up(void **state)
{
    (void)state;
    snprintf(dir, sizeof(dir), "%s/events-XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof(path), "%s/" EVENTS_FILE, dir);
    table = events_table_new(dir, ROWS_MAX, BYTES_MAX);
    arena_init(&arena, 0);
    kit_init(&k);
    kit_brokers(&k, 3);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    events_table_free(table);
    kit_deinit(&k);
    vec_deinit(&rows.list);
    arena_deinit(&arena);
    unlink(path);
    return rmdir(dir);
}

static void reopen(void)
{
    events_table_free(table);
    table = events_table_new(dir, ROWS_MAX, BYTES_MAX);
}

/* Fills `rows`, newest first. */
static size_t find(const char *kinds, const char *subject, int32_t partition)
{
    struct node_facts_request q = {.kinds = slice_from_text(kinds),
                                   .subject = slice_from_text(subject),
                                   .partition = partition,
                                   .limit = INT32_MAX,
                                   .from_id = INT64_MAX};
    vec_clear(&rows.list);
    (void)events_table_find(table, &q, nullptr, 0, &arena, &rows);
    return rows.list.count;
}

/* Adds `count` events. Returns how many were lost. */
static int64_t add(const char *kind, int count, int size)
{
    struct events_row row = {.kind = slice_from_text(kind),
                             .details = arena_printf(&arena, "%*s", size, "")};
    for (int i = 0; i < count; i++)
        events_table_add(table, &row, EVENTS_ORIGINAL);
    return events_table_commit(table);
}

/* Records what changed since this image, and releases it. */
static void record_since(struct image *before)
{
    vec_clear(&rows.list);
    events_of_images(before, kit_image(&k), &arena, &rows);
    FOR_EACH (row, rows.list.items, rows.list.count)
        events_table_add(table, row, EVENTS_ORIGINAL);
    assert_int_equal(events_table_commit(table), 0);
    image_unref(before);
}

static void newest_says(const char *kind, const char *wanted)
{
    assert_true(find(kind, "", -1) > 0);
    char *text = slice_to_text(events_row_sentence(&arena, rows.list.items));
    assert_string_equal(text, wanted);
    free(text);
}

#define KIT_TEST(name) TEST_WITH(name, set_up, tear_down)

KIT_TEST(a_failover_of_10000_partitions_is_a_few_rows_that_know_each_of_them)
{
    char name[16];
    for (int i = 0; i < 500; i++) {
        snprintf(name, sizeof(name), "t%d", i);
        assert_int_equal(kit_topic(&k, name, 20, 3), ERR_NONE);
    }
    struct image *before = metadata_image(k.m);
    KIT_FENCE(&k, 1);
    record_since(image_ref(before));
    assert_in_range(find("", "", -1), 3, 4);
    newest_says("isr",
                "10000 partitions of several topics: broker 1 left the ISR, because broker 1 "
                "went down.");
    assert_int_equal(find("isr", "t4", -1), 1);
    assert_true(slice_equals_text(rows.list.items->partitions, "t4:0-19"));
    for (int32_t i = 0; i < 20; i++)
        assert_int_equal(find("leader", "t4", i),
                         image_find_topic(before, SLICE("t4"))->partitions[i].leader == 1);
    assert_int_equal(find("", "t", -1), 0);
    image_unref(before);
}

KIT_TEST(a_demotion_is_named_with_its_cause)
{
    assert_int_equal(kit_topic_on(&k, "t", "2", IDS(1, 2, 3), 3), ERR_NONE);
    struct image *before = metadata_image(k.m);
    struct demote_broker c = {kit_broker(1),
                              {DEMOTION_STUCK, 1, SLICE("/a is full"), SLICE_NULL, 1}};
    assert_int_equal(KIT_RUN(&k, demote_broker, &c), ERR_NONE);
    record_since(before);
    newest_says("health", "Broker 1: it is demoted, because /a is full.");
    newest_says("isr",
                "Topic t, partition 0: broker 1 left the ISR, because broker 1 was demoted.");
}

KIT_TEST(a_slow_follower_and_an_unclean_election_are_named)
{
    struct command_partition p = {SLICE("t"), 0};
    struct elect_leaders unclean = {.unclean = true, .partitions = &p, .partitions_count = 1};
    assert_int_equal(kit_topic_on(&k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    struct image *before = metadata_image(k.m);
    assert_int_equal(kit_isr(&k, "t", IDS(1), 1), ERR_NONE);
    record_since(before);
    newest_says("isr", "Topic t, partition 0: broker 2 left the ISR, because broker 2 did not keep "
                       "up with the leader.");
    KIT_FENCE(&k, 1);
    before = metadata_image(k.m);
    KIT_RUN(&k, elect_leaders, &unclean);
    record_since(before);
    newest_says("leader", "Topic t, partition 0: the leadership went to broker 2 (unclean: records "
                          "may be lost).");
}

KIT_TEST(a_kind_that_floods_the_table_pushes_out_only_itself)
{
    struct stat file;
    add("config", 10, 10);
    for (int i = 0; i < 30; i++)
        add("group", 100, 10);
    assert_in_range(find("", "", -1), ROWS_MAX / 2, ROWS_MAX);
    assert_int_equal(rows.list.items->id, 3010);
    for (int i = 0; i < 100; i++)
        add("leader", 1, 50000);
    reopen();
    assert_int_equal(stat(path, &file), 0);
    assert_in_range(file.st_size, BYTES_MAX / 2, BYTES_MAX + 60000);
    assert_int_equal(file.st_mode & 0777, 0600);
    assert_int_equal(find("config", "", -1), 10);
}

KIT_TEST(a_damaged_file_is_begun_anew)
{
    for (off_t size = 10; size < 20000; size += 3000) {
        add("group", 500, 50);
        reopen();
        assert_int_equal(truncate(path, size), 0);
        assert_int_equal(add("config", 1, 1), 0);
        assert_int_equal(find("", "", -1), 1);
    }
}

KIT_TEST(rows_that_cannot_be_written_are_counted_and_later_ones_are_kept)
{
    assert_int_equal(rmdir(dir), 0);
    assert_int_equal(add("config", 3, 1), 3);
    assert_int_equal(mkdir(dir, 0700), 0);
    assert_int_equal(add("config", 2, 1), 0);
    assert_int_equal(find("", "", -1), 2);
}

static void folder_returns(void *arg, const char *event, const char *fmt, va_list facts)
{
    (void)arg, (void)event, (void)fmt, (void)facts;
    (void)mkdir(dir, 0700);
}

KIT_TEST(events_outlast_a_moment_in_which_they_cannot_be_written)
{
    struct events *e = events_new(1);
    struct log_listener at_the_warning = {folder_returns, nullptr};
    log_set_listener(&at_the_warning);
    assert_int_equal(rmdir(dir), 0);
    events_add(e, &(struct events_row){.kind = SLICE("disk")});
    assert_int_equal(events_start(e, events_table_new(dir, ROWS_MAX, BYTES_MAX)), 0);
    events_stop(e);
    events_free(e);
    assert_int_equal(find("disk", "", -1), 1);
    assert_int_equal(find("skipped", "", -1), 0);
}

KIT_TEST(a_full_queue_skips_frequent_events_first_and_says_so)
{
    struct events *e = events_new(1);
    for (int i = 0; i < 20000; i++)
        events_add(e, &(struct events_row){.kind = SLICE("denied")});
    events_add(e, &(struct events_row){.kind = SLICE("config"), .resource = SLICE("a\n\xff")});
    assert_int_equal(events_start(e, events_table_new(dir, ROWS_MAX, BYTES_MAX)), 0);
    events_stop(e);
    events_free(e);
    assert_int_equal(find("skipped", "1", -1), 1);
    newest_says("config", "A??.");
}

static void mirror_one_topic(void)
{
    struct image_config id = {SLICE(MIRROR_CLUSTER_ID), SLICE("source")};
    struct create_mirror mirror = {SLICE("old"), &id, 1};
    struct mirror_topic topic = {
        .mirror = SLICE("old"),
        .create = {
            .name = SLICE("t"), .topic_id = {{1}}, .partitions = 1, .replication_factor = 1}};
    assert_int_equal(KIT_RUN(&k, create_mirror, &mirror), ERR_NONE);
    assert_int_equal(KIT_RUN(&k, mirror_topic, &topic), ERR_NONE);
}

static void mirror_change(int8_t state, int64_t attempt, const char *reason)
{
    struct change_mirrored c = {.mirror = SLICE("old"),
                                .from = MIRROR_BIT(MIRROR_FOLLOWING) | MIRROR_BIT(MIRROR_CLOSING),
                                .state = state,
                                .reason = slice_from_text(reason),
                                .attempt = attempt,
                                .topics = &(struct command_mirrored){.topic_id = {{1}}},
                                .topics_count = 1};
    assert_int_equal(KIT_RUN(&k, change_mirrored, &c), ERR_NONE);
}

KIT_TEST(an_undone_promotion_is_named_also_if_the_topic_is_new)
{
    struct image *before = metadata_image(k.m);
    mirror_one_topic();
    mirror_change(MIRROR_CLOSING, 7, "");
    mirror_change(MIRROR_FOLLOWING, 7, "A transaction is open.");
    record_since(before);
    newest_says("mirror", "Mirror old: topic t went back to following, without a promotion, "
                          "because a transaction is open.");
}

static void publish(struct events *e)
{
    struct image *img = metadata_image(k.m);
    events_published(e, img, 1);
    image_unref(img);
}

KIT_TEST(each_state_of_a_mirrored_topic_is_recorded_however_short)
{
    static const struct {
        int8_t state;
        int64_t attempt;
        const char *reason, *details;
    } STEPS[] = {
        {MIRROR_CLOSING, 7, "", "topic t began a promotion"},
        {MIRROR_FOLLOWING, 7, "why", "topic t went back to following, without a promotion"},
        {MIRROR_CLOSING, 8, "", "topic t began a promotion"},
        {MIRROR_PROMOTED, 8, "", "topic t got promoted"}};
    struct events *e = events_new(1);
    publish(e);
    mirror_one_topic();
    publish(e);
    FOR_EACH (step, STEPS, ARRAY_COUNT(STEPS)) {
        mirror_change(step->state, step->attempt, step->reason);
        publish(e);
    }
    assert_int_equal(events_start(e, events_table_new(dir, ROWS_MAX, BYTES_MAX)), 0);
    events_stop(e);
    events_free(e);
    assert_int_equal(find("mirror", "old", -1), 1 + ARRAY_COUNT(STEPS));
    for (size_t i = 0; i < ARRAY_COUNT(STEPS); i++) {
        const struct events_row *row = &rows.list.items[ARRAY_COUNT(STEPS) - 1 - i];
        assert_true(slice_equals_text(row->details, STEPS[i].details));
        assert_true(slice_equals_text(row->reason, STEPS[i].reason));
    }
}

KIT_TEST(what_sqlite_maps_for_writing_has_all_its_blocks)
{
    enum { BYTES = 32 << 10 };
    struct stat file;
    mapped_files_allocate();
    sqlite3_vfs *vfs = sqlite3_vfs_find("unix");
    typeof(&mmap) map = (typeof(&mmap))vfs->xGetSystemCall(vfs, "mmap");
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(fd, BYTES), 0);
    assert_int_equal(munmap(map(nullptr, BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0), BYTES),
                     0);
    assert_int_equal(fstat(fd, &file), 0);
    assert_true(file.st_blocks * 512 >= BYTES);
    close(fd);
}

int main(void)
{
    log_set_level(LOG_LEVEL_OFF);
    return unit_run(nullptr, nullptr);
}
