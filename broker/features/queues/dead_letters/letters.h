/*
 * Writes the dead letters of share-partitions. It runs on the one NET thread of queue_states.h.
 *
 * A letter is never given up: it waits, and the reason is kept. A batch is sent again with the same
 * producer id and sequence number, so it is stored once. Only a new leader may repeat letters.
 */
#pragma once

#include "broker/features/queues/state/state_reason.h"
#include "broker/features/queues/state/state_routes.h"
#include "replication/queues/state_record.h"

/* What all share-partitions have in common: connections, producer ids, a timer. */
struct letters_office;
/* The letters of one share-partition. */
struct letters;

/* The office has connections of its own, so that a slow topic delays no state. */
struct letters_office *letters_office_new(const struct state_routes *like);
void letters_office_stop(struct letters_office *o) ON(NET);
void letters_office_free(struct letters_office *o);
/* Waiting letters are tried again. */
void letters_office_applied(struct letters_office *o, const struct image *img) ON(NET);

/* archived() tells of records whose letters are committed, or whose group wants none any more. Any
 * thread. */
struct letters *letters_new(struct letters_office *o, const struct state_key *key,
                            void (*archived)(void *arg, int64_t first, int64_t end, bool written),
                            void *arg);
/* After both, archived() is not called any more. */
void letters_halt(struct letters *l) ON(NET);
void letters_free(struct letters *l) ON(NET);

/* Writes letters for these records, and leaves `archiving` empty. */
void letters_take(struct letters *l, struct ranges *archiving) ON(NET);
/* Sets the fields about letters. Any thread. */
void letters_figures(struct letters *l, struct claim_figures *out);
