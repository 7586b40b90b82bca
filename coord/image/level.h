/*
 * Metadata levels let two versions of this software run in one cluster during an upgrade.
 *
 * Every node applies the metadata log by itself. So all nodes, the older ones included, must
 * understand the log and decide alike. Whatever was added after LEVEL_FIRST has a level. It is used
 * only once the cluster was raised to that level, and the cluster can be raised only when every
 * registered broker knows the level. Until then one can go back to the old software. tests/upgrade
 * runs today's build beside an earlier one and compares their state.
 *
 * Rules for changes:
 * 1. A new command gets its level in COMMANDS (command.h). Numbers and fields of commands, the
 *    order of the fields, and the formats of stored groups and transactions never change.
 * 2. A new field of a command is a tagged field (later_fields in command.c) and is absent when
 *    zero. Set it only when level_of(img) is high enough, because older software refuses fields
 *    that it does not know.
 * 3. A change to what an apply_*() function does to the state needs `if (level_of(img) >= N)`. This
 *    includes elections, placement, slots and the texts of refusals, which are stored with the
 *    results, but not what the controller proposes.
 * 4. Settings need no level. The broker that gets the request checks their names and values; nodes
 *    that apply the command take them as they are. But where an apply_*() function depends on a
 *    setting's default, rule 3 holds.
 * 5. A new column has a default, and holds only that default below its level (database_adopt.c).
 * 6. Calls between brokers (Kafka's, and our own from 20000 on) keep the format of the version that
 *    they are sent with. A new field is a tagged field. A new version or a new call is sent only
 *    from its level on.
 * 7. N is LEVEL_NOW if that is higher than the level of the version named in tests/upgrade/before,
 *    else LEVEL_NOW + 1. So LEVEL_NOW grows by one between two released versions.
 *
 * The cluster's level is one of Kafka's features (KIP-584), "millrace.version". Operators raise it
 * with `millrace cluster upgrade`. A new cluster begins with the level that its first controller
 * knows.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/check.h"
#include "proto/reason.h"

constexpr int LEVEL_FIRST = 1; /* of clusters and brokers that do not name a level */
constexpr int LEVEL_NOW = 7;   /* the highest level that this software knows */
#define LEVEL_FEATURE "millrace.version"

/* Each constant below is the level from which on its sentence is true. */

/* COMPLETE_TXN names its transaction and its coordinator. The epoch of markers tells attempts to
 * write them apart. A former producer cannot end its successor's open transaction. */
constexpr int LEVEL_TXN_ATTEMPTS = 2;

/* A broker that registers names its previous registration. */
constexpr int LEVEL_FORMER_EPOCH = 2;

/* A move also waits for the replicas that it keeps, but see LEVEL_REPLACING_MOVES. */
constexpr int LEVEL_WHOLE_MOVES = 2;

/* A partition without a leader remembers its last leader. */
constexpr int LEVEL_LAST_KNOWN_LEADER = 2;

/* A broker whose log folders are all cordoned gets no new replicas. */
constexpr int LEVEL_CORDONS = 2;

/* Deleting a topic also deletes offsets that open transactions hold for it. Offset commits that
 * arrive after the deletion are dropped. */
constexpr int LEVEL_OFFSETS_OF_TOPICS = 2;

/* A replica whose disk failed is marked offline until it works again. The last replica in sync is
 * remembered beside the last known leader. */
constexpr int LEVEL_OFFLINE_REPLICAS = 3;

/* Commands that begin, extend or end a transaction name their coordinator, too. */
constexpr int LEVEL_TXN_SLOTS = 3;

/* Every step that uses up a producer's epochs also allocates its next producer id; a time-out does
 * so, too. */
constexpr int LEVEL_EPOCHS_END = 3;

/* A producer that asks for its next epoch while its own transaction is open gets it after the
 * abort. Before, it was fenced. */
constexpr int LEVEL_OWN_ABORTS = 3;

/* A group's newest commit of an offset counts, also when an older one belongs to a transaction that
 * commits later. Deleting offsets also deletes those that open transactions hold. Offsets below 0
 * are kept as they are committed. */
constexpr int LEVEL_NEWEST_OFFSETS = 3;

/* The metadata may be larger than 1 GiB. Older software stops at that size. */
constexpr int LEVEL_LARGE_METADATA = 3;

/* A large group writes only the members that have changed (PUT_GROUP_PARTS). */
constexpr int LEVEL_GROUP_PARTS = 3;

/* A replica that crashed keeps its place in ISR or ELR, and a partition without a leader gets one
 * by the reports of its logs. Brokers that died together are fenced together. */
constexpr int LEVEL_LOGS_COMPARED = 4;

/* The metadata remembers which topics were deleted, and which replicas moved away. */
constexpr int LEVEL_REMOVALS = 4;

/* If two open transactions have an offset of one partition, the one that is later in the log is the
 * newer one. Before, the coordinators' clocks decided. */
constexpr int LEVEL_OFFSETS_IN_ORDER = 4;

/* Each transaction of a producer's epoch starts later than the one before, whatever the clocks say.
 * Markers of version 1 name that start. */
constexpr int LEVEL_TXN_STARTS = 4;

/* The leaders of __consumer_offsets fill it from the metadata. */
constexpr int LEVEL_OFFSETS_TOPIC = 4;

/* A broker closes a user's connections when another one asks it to (CloseConnections). */
constexpr int LEVEL_DISCONNECTS = 4;

/* There are share groups and streams groups. */
constexpr int LEVEL_SHARE_GROUPS = 4;

/* There are mirrors. */
constexpr int LEVEL_MIRRORS = 4;

/* Topics may keep their records in an object store (TIER_COMMIT). */
constexpr int LEVEL_TIERS = 4;

/* A broker that cannot commit gives up its roles (DEMOTE_BROKER). */
constexpr int LEVEL_DEMOTIONS = 5;

/* A preferred election, and a move that removes the leader, begin with a handover. */
constexpr int LEVEL_HANDOVERS = 5;

/* If CHANGE_MIRRORED is not valid, its refusal names the values. */
constexpr int LEVEL_MIRROR_REFUSALS = 5;

/* Copied offsets name their leader epochs (COPY_OFFSETS). A topic follows again after `mirror
 * back` (RETURN_MIRRORED). A failover point may leave topics out. */
constexpr int LEVEL_PAIRS = 5;

/* A mirror may hold the schema registry (schema_mirror.h). */
constexpr int LEVEL_SCHEMA_MIRRORS = 5;

/* A transaction may add a mirror's copy. Only its records are refused. */
constexpr int LEVEL_COPIES_IN_TXNS = 5;

/* The rows of queues follow their start offsets (NOTE_SHARE_STARTS). A partition that is added gets
 * the queues of its topic at once. */
constexpr int LEVEL_QUEUE_STARTS = 5;

/* The stored state of a queue may have locks. */
constexpr int LEVEL_STORED_LOCKS = 5;

/* A node has several batches of commands on their way (command_batch.ahead). */
constexpr int LEVEL_BATCHES_OVERLAP = 5;

/* Leaders check the schemas of records, if their topic asks for it. */
constexpr int LEVEL_VALIDATION = 5;

/* A follower asks for a stream of answers (replication/partition/fetcher.h). */
constexpr int LEVEL_STREAMS = 5;

/* A deleted topic is kept for a while, and can come back. A topic can forbid its deletion. */
constexpr int LEVEL_UNDELETE = 5;

/* A tier that is switched off keeps its head until the leader gives it up. A topic with objects may
 * follow a mirror, and a leader may replace a lost object. */
constexpr int LEVEL_TIER_HOLDS = 5;

/* A demoted leader hands over if it can. If it cannot, an eligible replica may replace it. A move
 * lets the slow replicas that it waits for into the ISR. */
constexpr int LEVEL_MILD_DEMOTIONS = 6;

/* Deleting a share group leaves the queues of deleted topics, which come back with their topic. */
constexpr int LEVEL_KEPT_QUEUES = 6;

/* A schema's version has its time. A subject has a compatibility policy, and may take schemas that
 * are not valid. */
constexpr int LEVEL_SCHEMA_DETAILS = 6;

/* A mirror's leader may let the lost range begin earlier, move the mirror end of a failback, and
 * note that the source was empty. */
constexpr int LEVEL_MIRROR_CORRECTIONS = 6;

/* New partitions do not count both the old and the new replicas of a first one that moves. */
constexpr int LEVEL_RESTING_FACTOR = 6;

/* A move does not raise the number of replicas that a write needs (min_isr.h). */
constexpr int LEVEL_RESTING_MINIMUM = 6;

/* A replica that a move is adding stays so, or goes, if the move is asked for again or changed. */
constexpr int LEVEL_REPEATED_MOVES = 6;

/* A cancel does not cancel the move back that an earlier cancel has begun. */
constexpr int LEVEL_REPEATED_CANCELS = 6;

/* A move that replaces each replica that it removes need not wait for those that it keeps. */
constexpr int LEVEL_REPLACING_MOVES = 6;

/* A command that places new partitions marks the brokers whose racks it had to do without. */
constexpr int LEVEL_MISSED_RACKS = 6;

/* A producer that has its next id is told to wait for the markers of the last one. */
constexpr int LEVEL_NEXT_ID_WAITS = 6;

/* APPEND and SUBTRACT read the entries of a list without the spaces around them. */
constexpr int LEVEL_TRIMMED_LISTS = 6;

/* Without a min.insync.replicas, a partition with three replicas needs two in sync. */
constexpr int LEVEL_DERIVED_MINIMUM = 7;

/* An undelete sets retention.from.ms. Older software refuses to change a topic that has it. */
constexpr int LEVEL_RETENTION_FROM = 7;

int level_of(const struct image *img);

/* Checks whether the cluster may change to this level (a number as text; null means LEVEL_FIRST).
 * ERR_INVALID_UPDATE_VERSION with a sentence in reason. */
enum error_code level_check_change(const struct image *img, struct slice wanted,
                                   struct reason *reason);

/* Logs the reason and ends the process when this metadata needs newer software. If the process went
 * on, it would decide differently from the other nodes. */
void level_require_known(const struct image *img);
