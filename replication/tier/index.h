/*
 * The list of a partition's objects: a tree whose top is the head in the metadata.
 *
 *   head:  [page of 32 pages] [page] [page] [object] [object]     oldest first
 *
 * When the head has 32 entries of one level, they are written into a page, and one entry of the
 * next level replaces them. So a head has fewer than 130 entries for a million objects, and no page
 * is ever written again. Records are deleted by raising the head's start, not by changing a page.
 * Compaction writes new pages above each object that it replaces. The formats of the head and of
 * a page are in ../partition/tier_head.h.
 */
#pragma once

#include "replication/partition/tier_head.h"
#include "replication/tier/store.h"

constexpr int TIER_PREFIX_SIZE = 66;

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

/* Writes a page. Returns its entry, without generation, version and epoch. */
struct tier_entry tier_page_encode(struct slice entries, struct buffer *page);
/* Whether these bytes are the page or the footer that the entry names. */
bool tier_entry_matches(const struct tier_entry *entry, struct slice bytes);
struct slice tier_page_entries(struct slice page);
/* Sets the key and the range that get the entry's page or footer. */
void tier_entry_ask(const struct tier_place *place, const struct tier_entry *entry,
                    struct store_call *call);
