/* Every file of a partition's folder, byte by byte as Apache Kafka writes it. For batches see
 * tests/unit/proto/test_records.c; for the text files see test_epochs.c and test_checkpoints.c. */
#include "log_fixture.h"

#include "replication/log/files/partition_metadata.h"

#define BYTES(text) slice_of((const uint8_t *)(text), sizeof(text) - 1)

static const char *path_of(const char *name)
{
    static char path[600];
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    return path;
}

static void put(const char *name, struct slice bytes)
{
    struct fs_file file;
    assert_int_equal(fs_real.open(nullptr, path_of(name), FS_CREATE, &file), 0);
    assert_int_equal(fs_write_at(&fs_real, file, bytes.data, bytes.size, 0), 0);
    fs_real.close(nullptr, file);
}

static void check(const char *name, struct slice bytes)
{
    uint8_t found[256];
    struct fs_file file;
    assert_int_equal(fs_real.open(nullptr, path_of(name), FS_READ, &file), 0);
    assert_int_equal(fs_real.read(nullptr, file, found, sizeof(found), 0), bytes.size);
    assert_memory_equal(found, bytes.data, bytes.size);
    fs_real.close(nullptr, file);
}

static void an_index_of(int key_size, struct slice bytes, const struct index_entry entries[2])
{
    struct index ix;
    struct index_entry found;
    put("known", bytes);
    index_init(&ix, &fs_real, path_of("known"), key_size);
    assert_int_equal(index_load(&ix, true), 0);
    assert_int_equal(ix.count, 2);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(index_floor(&ix, entries[i].key, &found), 1);
        assert_int_equal(found.key, entries[i].key);
        assert_int_equal(found.value, entries[i].value);
    }
    index_deinit(&ix);
    index_init(&ix, &fs_real, path_of("ours"), key_size);
    for (int i = 0; i < 2; i++)
        assert_int_equal(index_append(&ix, entries[i]), 0);
    assert_int_equal(index_store(&ix), 0);
    index_deinit(&ix);
    check("ours", bytes);
    assert_int_equal(unlink(path_of("ours")), 0);
}

LOG_TEST(offset_and_time_index)
{
    /* Relative offset, position. */
    an_index_of(INDEX_OFFSET_KEY_SIZE,
                BYTES("\x00\x00\x00\x09\x00\x00\x10\x04\x00\x00\x01\x13\x00\x01\x20\x08"),
                (struct index_entry[]){{9, 0x1004}, {0x113, 0x12008}});
    /* Timestamp, relative offset. */
    an_index_of(INDEX_TIME_KEY_SIZE,
                BYTES("\x00\x00\x01\x8b\xcf\xe5\x68\x00\x00\x00\x00\x04"
                      "\x00\x00\x01\x8b\xcf\xe5\x68\x05\x00\x00\x01\x02"),
                (struct index_entry[]){{1700000000000, 4}, {1700000000005, 0x102}});
}

LOG_TEST(transaction_index)
{
    /* Version, producer id, first offset, marker's offset, last stable offset. */
    struct slice bytes = BYTES("\x00\x00"
                               "\x00\x00\x00\x00\x00\x00\x03\xe8"
                               "\x00\x00\x00\x00\x00\x00\x00\x05"
                               "\x00\x00\x00\x00\x00\x00\x00\x63"
                               "\x00\x00\x00\x00\x00\x00\x00\x64");
    struct txn_index ix;
    put("known", bytes);
    txn_index_init(&ix, &fs_real, path_of("known"));
    assert_int_equal(txn_index_load(&ix, 0, 200), 0);
    assert_int_equal(ix.entries.count, 1);
    struct aborted_txn txn = ix.entries.items[0];
    assert_int_equal(txn.producer_id, 1000);
    assert_int_equal(txn.first_offset, 5);
    assert_int_equal(txn.last_offset, 99);
    assert_int_equal(txn.last_stable_offset, 100);
    txn_index_deinit(&ix);
    txn_index_init(&ix, &fs_real, path_of("ours"));
    assert_int_equal(txn_index_append(&ix, txn), 0);
    txn_index_deinit(&ix);
    check("ours", bytes);
}

LOG_TEST(producer_snapshot)
{
    /* Version, CRC, count; producer id, epoch, last sequence, last offset, offset delta, timestamp,
     * coordinator epoch, first offset of the open transaction. */
    struct slice bytes = BYTES("\x00\x01\x43\x48\x3d\x85\x00\x00\x00\x01"
                               "\x00\x00\x00\x00\x00\x00\x03\xe8"
                               "\x00\x02"
                               "\x00\x00\x00\x0e"
                               "\x00\x00\x00\x00\x00\x00\x00\x63"
                               "\x00\x00\x00\x04"
                               "\x00\x00\x01\x8b\xcf\xe5\x68\x00"
                               "\x00\x00\x00\x05"
                               "\x00\x00\x00\x00\x00\x00\x00\x5a");
    struct producers ps = {0};
    int64_t id = 1000;
    put("known", bytes);
    assert_int_equal(producers_load(&ps, &fs_real, path_of("known")), 0);
    const struct producer *p = map_find(&ps.by_id, MAP_KEY(id));
    assert_non_null(p);
    assert_int_equal(p->epoch, 2);
    assert_int_equal(p->batches_count, 1);
    assert_int_equal(p->batches[0].first_sequence, 10);
    assert_int_equal(p->batches[0].last_sequence, 14);
    assert_int_equal(p->batches[0].base_offset, 95);
    assert_int_equal(p->last_used_ms, 1700000000000);
    assert_int_equal(p->coordinator_epoch, 5);
    assert_int_equal(p->txn_first_offset, 90);
    assert_int_equal(producers_store(&ps, &fs_real, path_of("ours")), 0);
    producers_deinit(&ps);
    check("ours", bytes);
}

LOG_TEST(partition_metadata)
{
    struct slice bytes = BYTES("version: 0\ntopic_id: AQIDBAUGBwgJCgsMDQ4PEA");
    int64_t made_ms;
    struct uuid id, wanted = {{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}};
    put("partition.metadata", bytes);
    assert_int_equal(partition_metadata_read(&fs_real, test_folder, &id, &made_ms), 0);
    assert_true(uuid_equal(id, wanted));
    assert_int_equal(made_ms, 0);
    assert_int_equal(partition_metadata_put(&fs_real, test_folder, wanted, 0), 0);
    check("partition.metadata", bytes);

    /* The third line is safe: Apache Kafka reads only two lines, and an earlier Millrace version
     * reads only the id after "topic_id: ". */
    struct slice ours =
        BYTES("version: 0\ntopic_id: AQIDBAUGBwgJCgsMDQ4PEA\nmade: 1766404183297\n");
    assert_int_equal(partition_metadata_put(&fs_real, test_folder, wanted, 1766404183297), 0);
    check("partition.metadata", ours);
    assert_int_equal(partition_metadata_read(&fs_real, test_folder, &id, &made_ms), 0);
    assert_true(uuid_equal(id, wanted) && made_ms == 1766404183297);
}
