/* Keys, pages and heads of a tiered partition. */
#include "replication/tier/footer.h"
#include "tests/unit/unit.h"

static const struct tier_place PLACE = {"cluster/", {{1}}, 7};

static struct tier_entry object_at(int64_t offset)
{
    return (struct tier_entry){offset, offset + 10, 1000, 1, 5000 + offset, 2, 3,
                               4,      0xabc,       33,   0, false};
}

/* Objects in the store outlive versions of this software. */
TEST(a_key_never_changes_and_gives_its_entry_back)
{
    char key[STORE_KEY_SIZE];
    struct tier_entry entry = object_at(120), parsed;
    tier_entry_key(&PLACE, &entry, key);
    assert_string_equal(
        key,
        "cluster/AQAAAAAAAAAAAAAAAAAAAA/7/00000000000000000120-130-2-4-3-3e8-1400-21-00000abc.log");
    assert_true(tier_key_parse(&PLACE, key, &parsed));
    assert_true(tier_entry_is(&entry, &parsed));
    for (size_t size = strlen(key); size-- > 0;) {
        key[size] = '\0';
        assert_false(tier_key_parse(&PLACE, key, &parsed));
    }
}

TEST(the_longest_key_fits)
{
    char id[200], prefix[TIER_PREFIX_SIZE], key[STORE_KEY_SIZE];
    struct tier_entry parsed,
        entry = {INT64_MAX - 1, INT64_MAX, INT64_MAX,  1,         INT64_MAX, INT64_MAX,
                 INT64_MAX,     INT32_MAX, UINT32_MAX, INT32_MAX, 0,         true};
    memset(id, '/', sizeof(id));
    tier_prefix(slice_of(id, sizeof(id)), prefix);
    assert_ptr_equal(strchr(prefix, '/'), prefix + strlen(prefix) - 1);
    struct tier_place place = {prefix, {{1}}, INT32_MAX};
    tier_entry_key(&place, &entry, key);
    assert_true(tier_key_parse(&place, key, &parsed));
    assert_true(tier_entry_is(&entry, &parsed));
    assert_non_null(strstr(key, ".compacted.log"));
}

TEST(the_head_of_many_objects_stays_small_and_counts_them_all)
{
    struct buffer entries = {0}, page = {0};
    struct tier_index index = {.epochs = SLICE("")};
    int64_t count = TIER_FANOUT * TIER_FANOUT * TIER_FANOUT - 1, bytes, objects;
    for (int64_t i = 0; i < count; i++) {
        struct tier_entry entry = object_at(10 * i);
        for (int first = 0; first >= 0;) {
            tier_entry_append(&entries, &entry);
            index.entries = buffer_slice(&entries);
            if ((first = tier_index_full_run(&index, TIER_FANOUT)) < 0)
                break;
            buffer_clear(&page);
            entry = tier_page_encode(tier_entries_part(index.entries, first, TIER_FANOUT), &page);
            assert_true(tier_entry_matches(&entry, buffer_slice(&page)));
            entries.size = (size_t)first * TIER_ENTRY_SIZE;
        }
    }
    assert_int_equal(tier_entries_count(index.entries), 3 * (TIER_FANOUT - 1));
    tier_index_size(&index, &bytes, &objects);
    assert_int_equal(objects, count);
    assert_int_equal(bytes, 1000 * count);
    buffer_deinit(&entries);
    buffer_deinit(&page);
}

TEST(a_raised_start_drops_entries_and_epochs_without_a_new_index)
{
    struct buffer entries = {0}, epochs = {0}, head = {0};
    int64_t bytes, objects, end_offset = 30;
    int32_t epoch;
    for (int i = 0; i < 3; i++) {
        struct tier_entry entry = object_at(10 * i);
        tier_entry_append(&entries, &entry);
        tier_epochs_add(&epochs, 2 * i + 1, 10 * i);
    }
    tier_index_encode(
        &(struct tier_index){buffer_slice(&entries), buffer_slice(&epochs), 0, 0, {0}}, &head);
    struct tier_index index = tier_index_decode(buffer_slice(&head), 15);
    tier_index_size(&index, &bytes, &objects);
    assert_int_equal(objects, 2);
    assert_int_equal(tier_epoch_at(&index, 15), 3);
    tier_epoch_end(&index, 4, &epoch, &end_offset);
    assert_int_equal(epoch, 3);
    assert_int_equal(end_offset, 20);
    tier_epoch_end(&index, 1, &epoch, &end_offset);
    assert_int_equal(epoch, 1);
    assert_int_equal(end_offset, 10);
    buffer_deinit(&entries);
    buffer_deinit(&epochs);
    buffer_deinit(&head);
}

TEST(no_flipped_bit_of_a_footer_is_believed)
{
    struct footer_builder b = {.chunk_bytes = 100, .base_offset = 5};
    struct buffer footer = {0};
    uint8_t batch[70] = {0};
    for (int i = 0; i < 5; i++)
        footer_builder_add(&b, slice_of(batch, sizeof(batch)),
                           &(struct batch_header){.base_offset = 5 + i, .max_timestamp = -1});
    struct tier_entry entry = footer_builder_finish(&b, 777, &footer);
    assert_int_equal(entry.newest_ms, 777);
    assert_int_equal(footer_chunks_count(buffer_slice(&footer)), 3);
    assert_true(footer_is_valid(&entry, buffer_slice(&footer)));
    for (size_t bit = 0; bit < 8 * footer.size; bit++) {
        footer.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_false(tier_entry_matches(&entry, buffer_slice(&footer)));
        (void)footer_is_valid(&entry, buffer_slice(&footer)); /* it reads nothing beyond */
        footer.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    footer_builder_deinit(&b);
    buffer_deinit(&footer);
}
