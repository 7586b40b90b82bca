/*
 * The list of a partition's objects: a tree whose top is the head in the metadata.
 *
 *   head:  [page of 32 pages] [page] [page] [object] [object]     oldest first
 *
 * When the head has 32 entries of one level, they are written into a page, and one entry of the
 * next level replaces them. So a head has fewer than 130 entries for a million objects, and no page
 * is ever written again. Records are deleted by raising the head's start, not by changing a page.
 * Compaction writes new pages above each object that it replaces.
 *
 *   head   maybe a struct tier_compaction, then
 *          format int8, dropped bytes int64, dropped objects int64, epochs count int8,
 *          { epoch int32, start offset int64 }*, entry*
 *   page   format int8, entry*
 *   entry  the fields of struct tier_entry, big-endian; `compacted` is a bit of `level`
 */
#pragma once

#include "replication/partition/tier_compaction.h"
#include "replication/tier/store.h"

#define TIER_FORMAT      1
#define TIER_FANOUT      32
#define TIER_LEVELS      16
#define TIER_ENTRY_SIZE  69
#define TIER_EPOCHS_MAX  64 /* older ones are forgotten */
#define TIER_PREFIX_SIZE 66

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

/* Where a partition's objects are: PREFIX TOPIC-ID / PARTITION / */
struct tier_place {
    const char *prefix; /* the cluster's folder, with a final '/' */
    struct uuid topic_id;
    int32_t partition;
};

void tier_prefix(struct slice cluster_id, char prefix[TIER_PREFIX_SIZE]);
void tier_folder_key(const struct tier_place *place, char key[STORE_KEY_SIZE]);
void tier_entry_key(const struct tier_place *place, const struct tier_entry *entry,
                    char key[STORE_KEY_SIZE]);
/* Returns false for a key that tier_entry_key() has not made. A page gets level 1. */
bool tier_key_parse(const struct tier_place *place, const char *key, struct tier_entry *out);
/* Whether both have the same key. */
bool tier_entry_is(const struct tier_entry *a, const struct tier_entry *b);
/* By generation, then version, then bytes. */
bool tier_entry_is_older(const struct tier_entry *a, const struct tier_entry *b);

/* --- Encoded entries, sorted by offset. Lost records may have left holes between them. --- */

int tier_entries_count(struct slice entries);
struct tier_entry tier_entry_at(struct slice entries, int i);
/* The first entry that ends above `offset`; the count if there is none. */
int tier_entries_find(struct slice entries, int64_t offset);
struct slice tier_entries_part(struct slice entries, int from, int count);
void tier_entry_append(struct buffer *entries, const struct tier_entry *entry);

/* Writes a page. Returns its entry, without generation, version and epoch. */
struct tier_entry tier_page_encode(struct slice entries, struct buffer *page);
/* Whether these bytes are the page or the footer that the entry names. */
bool tier_entry_matches(const struct tier_entry *entry, struct slice bytes);
struct slice tier_page_entries(struct slice page);
/* Sets the key and the range that get the entry's page or footer. */
void tier_entry_ask(const struct tier_place *place, const struct tier_entry *entry,
                    struct store_call *call);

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
