/* Keys and pages: see index.h. */
#include "replication/tier/index.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/crc32c.h"

constexpr int KEY_FIELDS = 9;
#define COMPACTED_END ".compacted.log"

/* --- Keys --- */

void tier_prefix(struct slice cluster_id, char prefix[TIER_PREFIX_SIZE])
{
    size_t size = MIN(cluster_id.size, (size_t)TIER_PREFIX_SIZE - 2);
    for (size_t i = 0; i < size; i++)
        prefix[i] = isalnum(cluster_id.data[i]) || cluster_id.data[i] == '-'
                        ? (char)cluster_id.data[i]
                        : '_';
    memcpy(prefix + size, "/", 2);
}

void tier_folder_key(const struct tier_place *place, char key[STORE_KEY_SIZE])
{
    char id[UUID_TEXT_SIZE];
    uuid_to_text(place->topic_id, id);
    snprintf(key, STORE_KEY_SIZE, "%s%s/%d/", place->prefix, id, place->partition);
}

void tier_entry_key(const struct tier_place *place, const struct tier_entry *e,
                    char key[STORE_KEY_SIZE])
{
    tier_folder_key(place, key);
    size_t at = strlen(key);
    snprintf(key + at, STORE_KEY_SIZE - at,
             "%020" PRId64 "-%" PRId64 "-%" PRIx64 "-%" PRIx32 "-%" PRIx64 "-%" PRIx64 "-%" PRIx64
             "-%" PRIx32 "-%08" PRIx32 "%s",
             e->base_offset, e->end_offset, (uint64_t)e->generation, (uint32_t)e->epoch,
             (uint64_t)e->version, (uint64_t)e->bytes, (uint64_t)e->newest_ms,
             (uint32_t)e->index_size, e->crc,
             e->level > 0   ? ".page"
             : e->compacted ? COMPACTED_END
                            : ".log");
}

bool tier_key_parse(const struct tier_place *place, const char *key, struct tier_entry *out)
{
    char again[STORE_KEY_SIZE];
    uint64_t n[KEY_FIELDS];
    const char *at = strrchr(key, '/');
    for (int i = 0; i < KEY_FIELDS; i++) {
        char *end;
        if (at == nullptr || *at == '\0' || !isxdigit((uint8_t)at[1]))
            return false;
        n[i] = strtoull(at + 1, &end, i < 2 ? 10 : 16);
        at = end;
    }
    *out = (struct tier_entry){.base_offset = (int64_t)n[0],
                               .end_offset = (int64_t)n[1],
                               .generation = (int64_t)n[2],
                               .epoch = (int32_t)n[3],
                               .version = (int64_t)n[4],
                               .bytes = (int64_t)n[5],
                               .newest_ms = (int64_t)n[6],
                               .index_size = (int32_t)n[7],
                               .crc = (uint32_t)n[8],
                               .objects = 1,
                               .level = strcmp(at, ".page") == 0,
                               .compacted = strcmp(at, COMPACTED_END) == 0};
    tier_entry_key(place, out, again);
    return strcmp(key, again) == 0 && out->base_offset < out->end_offset;
}

bool tier_entry_is(const struct tier_entry *a, const struct tier_entry *b)
{
    return a->base_offset == b->base_offset && a->end_offset == b->end_offset &&
           a->generation == b->generation && a->epoch == b->epoch && a->version == b->version &&
           a->bytes == b->bytes && a->newest_ms == b->newest_ms && a->index_size == b->index_size &&
           a->crc == b->crc && (a->level > 0) == (b->level > 0) && a->compacted == b->compacted;
}

bool tier_entry_is_older(const struct tier_entry *a, const struct tier_entry *b)
{
    if (a->generation != b->generation)
        return a->generation < b->generation;
    return a->version != b->version ? a->version < b->version : a->bytes < b->bytes;
}

/* --- Pages --- */

struct tier_entry tier_page_encode(struct slice entries, struct buffer *page)
{
    struct tier_entry first = tier_entry_at(entries, 0);
    struct tier_entry all = {.base_offset = first.base_offset};
    for (int i = 0; i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        all.end_offset = e.end_offset;
        all.level = (int8_t)MAX((int)all.level, e.level + 1);
        all.bytes += e.bytes;
        all.objects += e.objects;
        all.newest_ms = MAX(all.newest_ms, e.newest_ms);
    }
    buffer_append(page, &(uint8_t){TIER_FORMAT}, 1);
    buffer_append_slice(page, entries);
    all.index_size = (int32_t)page->size;
    all.crc = crc32c(0, page->data, page->size);
    return all;
}

bool tier_entry_matches(const struct tier_entry *entry, struct slice bytes)
{
    return bytes.size > 0 && bytes.size == (size_t)entry->index_size &&
           bytes.data[0] == TIER_FORMAT && crc32c(0, bytes.data, bytes.size) == entry->crc &&
           (entry->level == 0 || tier_entries_are_below(tier_page_entries(bytes), entry->level));
}

struct slice tier_page_entries(struct slice page)
{
    return slice_of(page.data + 1, page.size - 1);
}

void tier_entry_ask(const struct tier_place *place, const struct tier_entry *entry,
                    struct store_call *call)
{
    tier_entry_key(place, entry, call->key);
    call->position = entry->level > 0 ? 0 : entry->bytes;
    call->size = entry->index_size;
}
