/* What a start does with the folders that it finds, and whose they are. */
#include "loading_fixture.h"
#include "proto/base/clock.h"

static enum folder_fate keep_new(void *arg, struct uuid topic_id, int32_t index)
{
    (void)index;
    return uuid_equal(*(const struct uuid *)arg, topic_id) ? FOLDER_SERVED : FOLDER_UNKNOWN;
}

/* The process crashed before it wrote the checkpoints again, so they describe the previous
 * topic. */
REPLICAS_TEST(a_topic_that_was_made_anew_keeps_its_folder)
{
    static const char *const files[] = {"recovery-point-offset-checkpoint",
                                        ".millrace-checkpoint-ids"};
    struct uuid anew = {{8}};
    struct partition_config config = {.log = log_config_default(), .min_insync_replicas = 1};
    struct partition_state mine = led_by(ME, 1, 1, 1);
    whole_log(3);
    char *texts[] = {text_of(files[0]), text_of(files[1])};
    struct replicas *rs = replicas_start();
    replicas_remove(rs, topic_t, 0);
    assert_int_equal(replicas_apply(rs, SLICE("t"), anew, 0, &mine, &config), ERR_NONE);
    struct replica *r = replicas_find(rs, anew, 0);
    produce(rs, r);
    replica_unref(r);
    replicas_close(rs);
    assert_int_equal(unlink(in_folder(".kafka_cleanshutdown")), 0);
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        write_file(files[i], texts[i]);
        free(texts[i]);
    }
    rs = replicas_start();
    strays_sort_out(rs, keep_new, &anew);
    assert_null(replicas_find(rs, topic_t, 0));
    r = replicas_find(rs, anew, 0);
    assert_int_equal(end_of(r), 1);
    replica_unref(r);
    assert_true(exists(FIRST_SEGMENT));
    replicas_close(rs);
}

static int refuse_marker(const char *path)
{
    return strstr(path, ".kafka_cleanshutdown") != nullptr ? -EIO : 0;
}

static int remove_but_marker(void *arg, const char *path)
{
    int err = refuse_marker(path);
    return err != 0 ? err : fs_real.remove(arg, path);
}

static int open_but_marker(void *arg, const char *path, enum fs_open_mode mode,
                           struct fs_file *file)
{
    int err = refuse_marker(path);
    return err != 0 ? err : gate_open(arg, path, mode, file);
}

/* Otherwise the start after the next crash would find the old marker and assume a clean stop. */
REPLICAS_TEST(a_log_folder_whose_clean_marker_stays_is_not_used)
{
    const char *dirs[] = {test_folder};
    struct replicas_options options = {
        .node_id = ME, .log_dirs = dirs, .log_dirs_count = 1, .flush_threads = 1};
    struct replicas *rs;
    whole_log(1);
    gate.fs.remove = remove_but_marker;
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_KAFKA_STORAGE_ERROR);
    gate.fs.remove = fs_real.remove;
    gate.fs.open = open_but_marker;
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_KAFKA_STORAGE_ERROR);
    gate.fs.open = gate_open;
    replicas_close(replicas_start());
}

REPLICAS_TEST(what_was_being_deleted_goes_and_strangers_stay)
{
    assert_int_equal(fs_real.make_dir(nullptr, in_folder("t-0.AAAA-delete")), 0);
    write_file("t-0.AAAA-delete/00000000000000000000.log", "x");
    assert_int_equal(fs_real.make_dir(nullptr, in_folder("lost+found")), 0);
    assert_int_equal(fs_real.make_dir(nullptr, in_folder("no-partition-7")), 0);
    write_file("no-partition-7/file", "x");
    struct replicas *rs = replicas_start();
    replicas_close(rs);
    assert_false(exists("t-0.AAAA-delete"));
    assert_true(exists("lost+found") && exists("no-partition-7/file"));
}

REPLICAS_TEST(half_made_folders_without_batches_go)
{
    static const char *const names[] = {"a-0", "b-0", "c-0", "d-0"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        assert_int_equal(fs_real.make_dir(nullptr, in_folder(names[i])), 0);
    write_file("b-0/partition.metadata", "");
    write_file("b-0/00000000000000000000.log", "");
    write_file("c-0/partition.metadata", "version: 0\ntopic_id: ");
    write_file("d-0/00000000000000000000.log", "some bytes");
    struct replicas *rs = replicas_start();
    assert_false(exists("a-0"));
    assert_false(exists("b-0"));
    assert_false(exists("c-0"));
    assert_true(exists("d-0"));
    replicas_close(rs);
    assert_int_equal(unlink(in_folder("d-0/00000000000000000000.log")), 0);
}

/* A topic was deleted and created again while this node was down. */
REPLICAS_TEST(a_new_topic_takes_the_folder_of_its_predecessor)
{
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 2);
    produce(rs, r);
    replica_unref(r);
    replicas_close(rs);
    rs = replicas_start();
    strays_sort_out(rs, keep_none, nullptr);
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 2, .replica_lag_time_max_ms = 600000};
    struct partition_state state_of_new = led_by(ME, 1, 1, 2);
    struct uuid other = {{8}};
    assert_int_equal(replicas_apply(rs, SLICE("t"), other, 0, &state_of_new, &config), ERR_NONE);
    r = replicas_find(rs, other, 0);
    assert_int_equal(end_of(r), 0);
    replica_unref(r);
    replicas_close(rs);
}

/* The node serves nothing until the stray replicas are set aside. */
REPLICAS_TEST(a_node_that_was_away_for_many_deletions_is_back_soon)
{
    struct replicas *rs = replicas_start();
    for (int32_t i = 0; i < 3; i++) {
        struct partition_config config = {.log = log_config_default(), .min_insync_replicas = 1};
        struct partition_state mine = led_by(ME, 1, 1, 1);
        assert_int_equal(replicas_apply(rs, SLICE("t"), topic_t, i, &mine, &config), ERR_NONE);
    }
    replicas_close(rs);
    rs = replicas_start();
    int64_t began_ms = clock_monotonic_ms();
    strays_sort_out(rs, keep_none, nullptr);
    assert_true(clock_monotonic_ms() - began_ms < 5000); /* no timeout of 5 s per replica */
    assert_null(replicas_find(rs, topic_t, 2));
    replicas_close(rs);
}

REPLICAS_TEST(a_flipped_bit_does_not_give_a_folder_another_owner)
{
    struct folder_owner owner;
    char *text;
    write_file("meta.properties", "version=1\ncluster.id=some-cluster\nnode.id=1\n");
    struct replicas *rs = replicas_start();
    replicas_note_cluster(rs, SLICE("some-cluster")); /* adds the checksum to an older file */
    replicas_close(rs);
    assert_int_equal(fs_read_text(&fs_real, in_folder("meta.properties"), &text, 4096), 0);
    strstr(text, "node.id=1")[8] ^= 2;
    write_file("meta.properties", text);
    free(text);
    assert_int_equal(replicas_folder_owner(&fs_real, test_folder, &owner), -EBADMSG);
    rs = replicas_start();
    assert_true(replicas_disk_is_new(rs));
    replicas_close(rs);
    assert_int_equal(replicas_folder_owner(&fs_real, test_folder, &owner), 0);
    assert_int_equal(owner.node_id, ME);
}

REPLICAS_TEST(a_folder_of_another_node_is_left_alone)
{
    struct replicas *rs = replicas_start();
    replicas_note_cluster(rs, SLICE("some-cluster"));
    replicas_close(rs);
    char *text, *id;
    assert_int_equal(fs_read_text(&fs_real, in_folder("meta.properties"), &text, 4096), 0);
    assert_non_null(strstr(text, "cluster.id=some-cluster\nnode.id=1\ndirectory.id="));
    id = mem_strdup(strstr(text, "directory.id="));
    free(text);
    rs = replicas_start();
    assert_true(replicas_are_of(rs, SLICE("some-cluster")));
    assert_false(replicas_are_of(rs, SLICE("another")));
    replicas_close(rs);
    assert_int_equal(fs_read_text(&fs_real, in_folder("meta.properties"), &text, 4096), 0);
    assert_non_null(strstr(text, id)); /* the directory id never changes */
    free(text);
    free(id);

    write_file("meta.properties", "version=1\nnode.id=2\n");
    const char *dirs[] = {test_folder};
    struct replicas_options options = {
        .node_id = ME, .log_dirs = dirs, .log_dirs_count = 1, .flush_threads = 1};
    assert_int_equal(replicas_open(&options, &gate.fs, &rs), ERR_KAFKA_STORAGE_ERROR);
    assert_true(exists(".kafka_cleanshutdown"));
}
