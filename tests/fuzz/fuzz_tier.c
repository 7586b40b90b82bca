/*
 * Fuzzes what comes from an object store: heads, pages, footers, keys, the lists of restore points,
 * and the XML of S3. Checksums are made to fit, so that the input reaches the code behind them.
 */
#include "broker/features/tier/store/xml.h"
#include "proto/base/crc32c.h"
#include "replication/tier/footer.h"
#include "replication/tier/restore_points.h"
#include "tests/fuzz/kinds.h"

constexpr int END_OFFSET = 12; /* of every object with a footer; each offset has one byte */

static const struct tier_place PLACE = {.prefix = "c/"};

static struct tier_entry entry_for(struct slice bytes, int8_t level)
{
    return (struct tier_entry){.end_offset = END_OFFSET,
                               .bytes = END_OFFSET,
                               .crc = crc32c(0, bytes.data, bytes.size),
                               .index_size = (int32_t)bytes.size,
                               .level = level};
}

/* --- Heads and pages --- */

/* Readers keep one page for each level, and go down until they reach level 0. */
static void check_entries(struct slice entries, int level_end)
{
    for (int i = 0; i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        struct store_call call = {0};
        CHECK(e.level >= 0 && e.level < level_end);
        CHECK(tier_entries_find(entries, e.base_offset) <= tier_entries_count(entries));
        tier_entry_ask(&PLACE, &e, &call);
    }
}

static void generate_entries(struct rng *rng, struct buffer *out)
{
    struct tier_entry e = {.bytes = 100, .objects = 1, .index_size = 33};
    for (uint64_t left = 1 + rng_below(rng, 4); left > 0; left--) {
        e.base_offset = e.end_offset;
        e.end_offset += 1 + (int64_t)rng_below(rng, 9);
        e.compacted = rng_below(rng, 2) == 0;
        tier_entry_append(out, &e);
    }
}

static void read_head(struct slice bytes)
{
    struct buffer once = {0};
    int64_t end_offset = 99;
    int32_t epoch;
    if (!tier_index_is_valid(bytes))
        return;
    struct tier_index index = tier_index_decode(bytes, 5);
    CHECK(is_inside(index.entries, bytes) && is_inside(index.epochs, bytes));
    check_entries(index.entries, TIER_LEVELS);
    CHECK(tier_index_full_run(&index, 2) < tier_entries_count(index.entries));
    tier_epoch_end(&index, tier_epoch_at(&index, 7), &epoch, &end_offset);
    tier_index_encode(&index, &once);
    CHECK(tier_index_is_valid(buffer_slice(&once)));
    buffer_deinit(&once);
}

static void generate_head(struct rng *rng, struct buffer *out)
{
    struct buffer entries = {0}, epochs = {0};
    generate_entries(rng, &entries);
    for (int32_t epoch = 0; epoch < 3; epoch++)
        tier_epochs_add(&epochs, epoch, epoch * 4);
    struct tier_index index = {.entries = buffer_slice(&entries),
                               .epochs = buffer_slice(&epochs),
                               .compaction.cleaned_offset = (int64_t)rng_below(rng, 2)};
    tier_index_encode(&index, out);
    CHECK(tier_index_is_valid(buffer_slice(out)));
    buffer_deinit(&entries);
    buffer_deinit(&epochs);
}

static void read_page(struct slice bytes)
{
    struct tier_entry page = entry_for(bytes, 2);
    if (tier_entry_matches(&page, bytes))
        check_entries(tier_page_entries(bytes), page.level);
}

static void generate_page(struct rng *rng, struct buffer *out)
{
    struct buffer entries = {0};
    generate_entries(rng, &entries);
    struct tier_entry page = tier_page_encode(buffer_slice(&entries), out);
    CHECK(tier_entry_matches(&page, buffer_slice(out)));
    buffer_deinit(&entries);
}

/* --- Footers --- */

static void read_footer(struct slice bytes)
{
    struct tier_entry object = entry_for(bytes, 0);
    struct tier_chunk last = {0};
    if (!tier_entry_matches(&object, bytes) || !footer_is_valid(&object, bytes))
        return;
    for (int i = 0; i < footer_chunks_count(bytes); i++) {
        struct tier_chunk chunk = footer_chunk_at(&object, bytes, i);
        CHECK(chunk.position == last.end_position && chunk.end_position > chunk.position);
        CHECK(chunk.base_offset == last.end_offset && chunk.end_offset > chunk.base_offset);
        last = chunk;
    }
    CHECK(last.end_offset == object.end_offset && last.end_position == object.bytes);
    for (int i = 0; i < footer_aborted_count(bytes); i++)
        (void)footer_aborted_at(bytes, i);
}

static void generate_footer(struct rng *rng, struct buffer *out)
{
    struct footer_builder b = {.chunk_bytes = 2 + (int64_t)rng_below(rng, END_OFFSET)};
    for (int64_t offset = 0; offset < END_OFFSET; offset++)
        footer_builder_add(&b, SLICE("x"), &(struct batch_header){.base_offset = offset});
    for (uint64_t left = rng_below(rng, 3); left > 0; left--)
        vec_push(&b.aborted, ((struct aborted_txn){.first_offset = 1, .last_offset = 5}));
    struct tier_entry object = footer_builder_finish(&b, 1, out);
    CHECK(footer_is_valid(&object, buffer_slice(out)));
    footer_builder_deinit(&b);
}

/* --- Keys and restore points --- */

/* A store that lists the input as a key, and returns it as an object. */
static void answer(void *arg, enum store_op op, struct store_call *calls, int count)
{
    const struct slice *bytes = arg;
    FOR_EACH (call, calls, count) {
        struct store_key key = {0};
        memcpy(key.text, bytes->data, MIN(bytes->size, sizeof(key.text) - 1));
        if (op == STORE_LIST)
            vec_push(&call->keys, key);
        else
            buffer_append_slice(&call->bytes, *bytes);
    }
}

static void read_key(struct slice bytes)
{
    struct tier_hands hands = {.arg = &bytes, .call = answer};
    struct restore_objects points = {0};
    struct tier_entry e;
    char *key = mem_zalloc(bytes.size + 1);
    memcpy(key, bytes.data, bytes.size);
    if (tier_key_parse(&PLACE, key, &e))
        CHECK(e.base_offset >= 0 && e.end_offset > e.base_offset);
    CHECK(restore_points_list(&hands, PLACE.prefix, &points, &(struct tier_outcome){0}) == 0);
    FOR_EACH (o, points.list.items, points.list.count)
        CHECK(o->bytes >= 0 && o->list_size >= 0);
    vec_deinit(&points.list);
    free(key);
}

static void generate_key(struct rng *rng, struct buffer *out)
{
    char key[STORE_KEY_SIZE];
    struct tier_entry e = entry_for(SLICE("x"), (int8_t)rng_below(rng, 2));
    if (rng_below(rng, 2) == 0)
        tier_entry_key(&PLACE, &e, key);
    else
        restore_object_key(PLACE.prefix, &(struct restore_object){.index = 7, .is_tail = e.level},
                           key);
    buffer_append_slice(out, slice_from_text(key));
}

static void keep_piece(void *arg, const struct restore_object *tail, const struct piece *piece)
{
    (void)tail;
    restore_piece_append(arg, piece);
}

static void read_pieces(struct slice bytes)
{
    struct tier_hands hands = {.arg = &bytes, .call = answer};
    struct restore_object tail = {.list_crc = crc32c(0, bytes.data, bytes.size), .is_tail = true};
    struct restore_objects all = {.list = {.items = &tail, .count = 1}};
    struct buffer again = {0};
    struct piece_reader reader = {.each = keep_piece, .arg = &again};
    CHECK(restore_points_read_pieces(&hands, PLACE.prefix, &all, &reader,
                                     &(struct tier_outcome){0}) == 0);
    CHECK(again.size == 0 || memcmp(again.data, bytes.data, again.size) == 0);
    buffer_deinit(&again);
}

static void generate_pieces(struct rng *rng, struct buffer *out)
{
    for (uint64_t left = rng_below(rng, 4); left > 0; left--)
        restore_piece_append(out, &(struct piece){.end_offset = (int64_t)left, .size = 100});
}

/* --- XML --- */

static void read_xml(struct slice bytes)
{
    struct slice rest = bytes, item;
    while (!slice_is_null(item = xml_next(&rest, "Contents"))) {
        char text[16];
        CHECK(is_inside(item, bytes) && is_inside(rest, bytes) && rest.data >= item.data);
        bool found = xml_text(item, "Key", text, sizeof(text));
        CHECK(strnlen(text, sizeof(text)) < (found ? sizeof(text) : 1));
        for (const char *c = text; *c != '\0'; c++)
            CHECK(*c >= ' ' && *c <= '~');
    }
}

static void generate_xml(struct rng *rng, struct buffer *out)
{
    static const char *const KEYS[] = {"<Key>a&amp;&#x41;&#66;</Key>", "<Key/>",
                                       "<Key id='1'>fifteen letters</Key>"};
    for (uint64_t left = 1 + rng_below(rng, 3); left > 0; left--)
        buffer_printf(out, "<Contents>%s</Contents>", KEYS[rng_below(rng, ARRAY_COUNT(KEYS))]);
}

static const struct fuzz_kind KINDS[] = {
    {read_head, generate_head}, {read_page, generate_page},     {read_footer, generate_footer},
    {read_key, generate_key},   {read_pieces, generate_pieces}, {read_xml, generate_xml},
};
FUZZ_KINDS(KINDS)
