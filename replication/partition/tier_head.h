/*
 * The format of a tiered partition's head, which lists its objects (../tier/index.h).
 *
 *   head   maybe a struct tier_compaction, then
 *          format int8, dropped bytes int64, dropped objects int64, epochs count int8,
 *          { epoch int32, start offset int64 }*, entry*
 *   page   format int8, entry*
 *   entry  the fields of struct tier_entry, big-endian; `compacted` is a bit of `level`
 *
 * The struct tier_compaction is left out if all of it is zero. Otherwise it is
 *
 *   TIER_COMPACTION_FORMAT int8, the fields of the struct, big-endian
 */
#pragma once

#include "proto/base/buffer.h"

constexpr int TIER_COMPACTION_FORMAT = 2;
constexpr int TIER_FORMAT = 1;
constexpr int TIER_FANOUT = 32;
constexpr int TIER_LEVELS = 16;
constexpr int TIER_ENTRY_SIZE = 69;
constexpr int TIER_EPOCHS_MAX = 64; /* older ones are forgotten */

/* An object or a page. Its key has all these fields, but for a page's `objects` and `level`. */
struct tier_entry {
    int64_t base_offset, end_offset;
    int64_t bytes; /* of batches */
    int64_t objects;
    int64_t newest_ms;  /* the largest timestamp; the time of the upload if there is none */
    int64_t generation; /* this and the next two: under which it was written */
    int64_t version;
    int32_t epoch;
    uint32_t crc;       /* of the object's footer, or of the page */
    int32_t index_size; /* the size of the same */
    int8_t level;       /* 0: an object */
    /* An object that replaces others. It is right only together with the rest of its head. */
    bool compacted;
};

/* --- Encoded entries, sorted by offset. Lost records may have left holes between them. --- */

int tier_entries_count(struct slice entries);
struct tier_entry tier_entry_at(struct slice entries, int i);
/* The first entry that ends above `offset`; the count if there is none. */
int tier_entries_find(struct slice entries, int64_t offset);
struct slice tier_entries_part(struct slice entries, int from, int count);
void tier_entry_append(struct buffer *entries, const struct tier_entry *entry);

/* Whether each of them has a lower level. */
bool tier_entries_are_below(struct slice entries, int level);

/* --- What the head says about compaction (../tier/README.md) --- */

struct tier_compaction {
    /* No record below it has an older one with its key. Only the store serves these offsets. */
    int64_t cleaned_offset;
    int64_t cleaned_ms;       /* the records above are about this old, or younger */
    int64_t replaced_version; /* the head's version after objects were last replaced */
    /* The log's end when the first object was committed, and the leader epoch of that commit. */
    int64_t first_end_offset;
    int32_t first_epoch;
    int64_t generation; /* under which it was committed */
};

/* Takes it off the front of *index. */
struct tier_compaction tier_compaction_decode(struct slice *index);
void tier_compaction_encode(const struct tier_compaction *c, struct buffer *out);

/* --- The head --- */

struct tier_index {
    struct slice entries; /* those that end above the start */
    struct slice epochs;
    int64_t dropped_bytes, dropped_objects; /* what the first entry has below the start */
    struct tier_compaction compaction;
};

/* A head from the store must pass this before it is decoded. */
bool tier_index_is_valid(struct slice bytes);
/* The slices point into `bytes`. */
struct tier_index tier_index_decode(struct slice bytes, int64_t start_offset);
void tier_index_encode(const struct tier_index *index, struct buffer *out);
void tier_index_size(const struct tier_index *index, int64_t *bytes, int64_t *objects);
/* The first of `fanout` entries that belong into a page; -1: there are none. */
int tier_index_full_run(const struct tier_index *index, int fanout);

/* Adds an epoch that is newer than the last one. Others are ignored. */
void tier_epochs_add(struct buffer *epochs, int32_t epoch, int64_t start_offset);
int32_t tier_epoch_at(const struct tier_index *index, int64_t offset); /* -1: not known */
/* Like epochs_end(). *end_offset comes in as the end of the last epoch. An epoch before all known
 * ones ends where the first one begins. */
void tier_epoch_end(const struct tier_index *index, int32_t asked, int32_t *epoch,
                    int64_t *end_offset);
