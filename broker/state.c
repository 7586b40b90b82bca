/*
 * Each kind of stored state says what happens to it. This file has no code: it fails to compile if
 * an answer is missing. tests/tidy/state_table.py makes docs/state.md from the answers.
 *
 *   STATE("what, with `patterns` of its files", DELETED_TOPIC(".."), BACKUP(".."), RESTORE(".."),
 *         MIRROR(".."))
 *
 * A row of tables.def or subsystems.def ends with its answers. A subsystem that stores nothing
 * outside the metadata says NO_STATE. Write what the code does today, also if that is "**lost**".
 */
#include "coord/image/image.h"

/* The pasted names allow only the right question in each place. */
#define STATE(what, deleted, backup, restore, mirror)                                              \
    static_assert(Q1_##deleted && Q2_##backup && Q3_##restore && Q4_##mirror, "no "                \
                                                                              "answer: " what);
#define Q1_DELETED_TOPIC(text) (sizeof("" text) > 1)
#define Q2_BACKUP(text)        (sizeof("" text) > 1)
#define Q3_RESTORE(text)       (sizeof("" text) > 1)
#define Q4_MIRROR(text)        (sizeof("" text) > 1)

#define OF_TABLE_STATE       STATE
#define OF_TABLE_WITH(table) static_assert(TABLE_##table < TABLES_COUNT, "");
#define OF_SUBSYSTEM_STATE   STATE
#define OF_SUBSYSTEM_NO_STATE

#define TABLE(name, sql, put, load, digest, grows, deleted, restored, state) OF_TABLE_##state
#define LIST(name, sql, grows, deleted, restored, state)                     OF_TABLE_##state
#include "coord/image/tables.def"

#define SUBSYSTEM(name, hooks, type, state) OF_SUBSYSTEM_##state
#include "broker/subsystems.def"

/* What every node stores. */
/* clang-format off */
STATE("records, a log's start: `LOG/*.log` `LOG/partition.metadata` `LOG/log-start-*`",
      DELETED_TOPIC("deleted"), BACKUP("copied"),
      RESTORE("cut before later transactions. From the store: **lost** without a tier"),
      MIRROR("copied with their offsets"))
STATE("producer state: `LOG/*.snapshot`", DELETED_TOPIC("deleted"), BACKUP("not copied"),
      RESTORE("rebuilt from the batches on the disk; **lost** for a producer that has none"),
      MIRROR("built from the copied batches"))
STATE("indexes, leader epochs: `LOG/*index` `LOG/*.summary` `LOG/leader-epoch-*`",
      DELETED_TOPIC("deleted"), BACKUP("not copied"), RESTORE("rebuilt"), MIRROR("built anew"))
STATE("notes on a log: `LOG/purge-*` `LOG/compact*` `LOG/truncation-*` `LOG/mixed-epochs` "
      "`LOG/may-lack-records`", DELETED_TOPIC("deleted"), BACKUP("not copied"),
      RESTORE("**lost**"), MIRROR("not copied"))
STATE("files being replaced or deleted: `LOG/*.deleted` `LOG/*.cleaned` `LOG/*.tmp` `*-delete/*` "
      "`*-future/*`", DELETED_TOPIC("deleted"), BACKUP("not copied"), RESTORE("not needed"),
      MIRROR("not copied"))
STATE("the journal: `.millrace-journal` `LOG/*.journaled` `LOG/*.unjournaled`",
      DELETED_TOPIC("erased"),
      BACKUP("not copied, but both kinds of backup have its acknowledged records"),
      RESTORE("begins empty"), MIRROR("not copied"))
STATE("checkpoints of a log folder: `*-checkpoint` `.millrace-checkpoint-ids`",
      DELETED_TOPIC("its lines are removed"),
      BACKUP("not copied; a node's backup notes how far each log is compacted"),
      RESTORE("rebuilt; that note is restored"), MIRROR("not copied"))
STATE("records that were set aside: `*-stray/*`", DELETED_TOPIC("deleted"), BACKUP("not copied"),
      RESTORE("**lost**"), MIRROR("not copied"))
STATE("a folder's identity and marks: `meta.properties` `.kafka_cleanshutdown` `.lock` "
      "`.millrace-reserve` `.millrace-probe` `.millrace-sync`", DELETED_TOPIC("no change"),
      BACKUP("not copied"), RESTORE("written anew"), MIRROR("not copied"))
STATE("the metadata log, voters: `quorum/raft/*` `quorum/metadata.db*` `quorum/quorum.*` "
      "`quorum/log.*` `quorum/lock`",
      DELETED_TOPIC("old entries stay until snapshots replace them"),
      BACKUP("has only the tables"), RESTORE("a new log, with one voter at first"),
      MIRROR("not copied"))
STATE("events and the audit trail: `quorum/events.db*`", DELETED_TOPIC("kept"),
      BACKUP("not copied"), RESTORE("**lost**"), MIRROR("not copied"))
STATE("a node's settings, certificates and keys", DELETED_TOPIC("no change"), BACKUP("not copied"),
      RESTORE("**lost**: keep your own copy"), MIRROR("not copied"))
/* clang-format on */
