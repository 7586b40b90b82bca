/*
 * The tables of metadata.db. Ids are the 16 bytes of a UUID; lists of brokers are text ("1,2,3").
 * The tables are sorted by primary key and have no row ids. So equal content is always read in the
 * same order.
 */
#include "coord/database/database.h"

const char database_schema[] =
    "CREATE TABLE cluster(key TEXT PRIMARY KEY, value) WITHOUT ROWID;"
    "CREATE TABLE brokers(node_id INTEGER PRIMARY KEY, incarnation BLOB NOT NULL,"
    " epoch INTEGER NOT NULL, fenced INTEGER NOT NULL, shutting_down INTEGER NOT NULL, rack TEXT,"
    " level INTEGER NOT NULL DEFAULT 1, starting INTEGER NOT NULL DEFAULT 0,"
    " demotion INTEGER NOT NULL DEFAULT 0, demotions INTEGER NOT NULL DEFAULT 0,"
    " demotion_cause TEXT, demoted_partitions BLOB);"
    "CREATE TABLE endpoints(node_id INTEGER, position INTEGER, listener TEXT, host TEXT, port "
    "INTEGER,"
    " security_protocol INTEGER, PRIMARY KEY(node_id, position)) WITHOUT ROWID;"
    "CREATE TABLE topics(topic_id BLOB PRIMARY KEY, name TEXT NOT NULL) WITHOUT ROWID;"
    "CREATE TABLE partitions(topic_id BLOB, partition INTEGER, leader INTEGER NOT NULL,"
    " leader_epoch INTEGER NOT NULL, partition_epoch INTEGER NOT NULL, replicas TEXT NOT NULL,"
    " isr TEXT NOT NULL, elr TEXT NOT NULL, adding TEXT NOT NULL, removing TEXT NOT NULL,"
    " last_known_leader INTEGER NOT NULL DEFAULT -1, offline TEXT NOT NULL DEFAULT '',"
    " awaits_leader INTEGER NOT NULL DEFAULT 0, unsure TEXT NOT NULL DEFAULT '',"
    " reports TEXT NOT NULL DEFAULT '', successor INTEGER NOT NULL DEFAULT -1,"
    " PRIMARY KEY(topic_id, partition)) WITHOUT ROWID;"
    /* The fields are those of image_mirrors.h. */
    "CREATE TABLE mirrored_topics(topic_id BLOB PRIMARY KEY, mirror TEXT NOT NULL,"
    " source_id BLOB NOT NULL, state INTEGER NOT NULL, reason TEXT NOT NULL,"
    " changed_ms INTEGER NOT NULL, attempt INTEGER NOT NULL, limit_ms INTEGER NOT NULL)"
    " WITHOUT ROWID;"
    "CREATE TABLE mirrored_partitions(topic_id BLOB, partition INTEGER,"
    " end_offset INTEGER NOT NULL, end_epoch INTEGER NOT NULL, own_epoch INTEGER NOT NULL,"
    " cuts INTEGER NOT NULL, lost_offset INTEGER NOT NULL, lost_end_offset INTEGER NOT NULL,"
    " held_offset INTEGER NOT NULL, commits BLOB, PRIMARY KEY(topic_id, partition)) WITHOUT ROWID;"
    "CREATE TABLE mirror_points(mirror TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;"
    /* Tiered partitions: the store has the records from start_offset to below end_offset. */
    "CREATE TABLE tiers(topic_id BLOB, partition INTEGER, version INTEGER NOT NULL,"
    " life INTEGER NOT NULL, start_offset INTEGER NOT NULL, end_offset INTEGER NOT NULL,"
    " last_epoch INTEGER NOT NULL, bytes INTEGER NOT NULL, objects INTEGER NOT NULL,"
    " entries BLOB NOT NULL, PRIMARY KEY(topic_id, partition)) WITHOUT ROWID;"
    /* The newest replicas that left a node, in order. -1 and -1: the whole topic was deleted. */
    "CREATE TABLE removals(number INTEGER PRIMARY KEY, topic_id BLOB NOT NULL,"
    " partition INTEGER NOT NULL, node_id INTEGER NOT NULL);"
    /* An empty topic_id, x'', is for the cluster-wide defaults of brokers. */
    "CREATE TABLE configs(topic_id BLOB, name TEXT, value TEXT, PRIMARY KEY(topic_id, name))"
    " WITHOUT ROWID;"
    /* Settings of other resources; kind is an image_resource_kind. */
    "CREATE TABLE resource_configs(kind INTEGER, resource TEXT, name TEXT, value TEXT,"
    " PRIMARY KEY(kind, resource, name)) WITHOUT ROWID;"
    /* The keys are secret: `millrace cluster sql` does not show them. */
    "CREATE TABLE users(name TEXT, mechanism INTEGER, iterations INTEGER NOT NULL,"
    " salt BLOB NOT NULL, stored_key BLOB NOT NULL, server_key BLOB NOT NULL,"
    " PRIMARY KEY(name, mechanism)) WITHOUT ROWID;"
    /* The fingerprint is secret, too. */
    "CREATE TABLE delegation_tokens(token_id TEXT PRIMARY KEY, owner TEXT NOT NULL,"
    " requester TEXT NOT NULL, renewers BLOB NOT NULL, fingerprint BLOB NOT NULL,"
    " issue_ms INTEGER NOT NULL, expiry_ms INTEGER NOT NULL, max_ms INTEGER NOT NULL)"
    " WITHOUT ROWID;"
    /* The numbers are Kafka's (acl.h). */
    "CREATE TABLE acls(resource INTEGER, pattern INTEGER, name TEXT, principal TEXT, host TEXT,"
    " operation INTEGER, permission INTEGER,"
    " PRIMARY KEY(resource, pattern, name, principal, host, operation, permission))"
    " WITHOUT ROWID;"
    "CREATE TABLE \"groups\"(group_id TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;"
    /* The rest of a large group's value, in the order of the keys. */
    "CREATE TABLE group_parts(group_id TEXT, key BLOB, value BLOB NOT NULL,"
    " PRIMARY KEY(group_id, key)) WITHOUT ROWID;"
    "CREATE TABLE group_offsets(group_id TEXT, topic TEXT, partition INTEGER,"
    " committed_offset INTEGER NOT NULL, leader_epoch INTEGER NOT NULL, metadata TEXT,"
    " commit_time_ms INTEGER NOT NULL, expire_time_ms INTEGER NOT NULL,"
    " PRIMARY KEY(group_id, topic, partition)) WITHOUT ROWID;"
    /* start_offset is where the state epoch began, not how far the group is. */
    "CREATE TABLE share_partitions(group_id TEXT, topic_id BLOB, partition INTEGER,"
    " home INTEGER NOT NULL, state_epoch INTEGER NOT NULL, start_offset INTEGER NOT NULL,"
    " PRIMARY KEY(group_id, topic_id, partition)) WITHOUT ROWID;"
    /* state: 0 Empty, 1 Ongoing, 2 PrepareCommit, 3 PrepareAbort, 4, 5 Complete... */
    "CREATE TABLE transactions(transactional_id TEXT PRIMARY KEY, state INTEGER NOT NULL,"
    " producer_id INTEGER NOT NULL, producer_epoch INTEGER NOT NULL, start_ms INTEGER NOT NULL,"
    " updated_ms INTEGER NOT NULL, value BLOB NOT NULL) WITHOUT ROWID;"
    "CREATE INDEX transactions_state ON transactions(state);"
    /* Offsets that move to group_offsets when their producer's transaction commits. Those with a
     * commit_time_ms of -1 do not: the group has committed a newer one. */
    "CREATE TABLE txn_offsets(producer_id INTEGER, group_id TEXT, topic TEXT, partition INTEGER,"
    " committed_offset INTEGER NOT NULL, leader_epoch INTEGER NOT NULL, metadata TEXT,"
    " commit_time_ms INTEGER NOT NULL, expire_time_ms INTEGER NOT NULL,"
    " PRIMARY KEY(producer_id, group_id, topic, partition)) WITHOUT ROWID;"
    "CREATE INDEX txn_offsets_group ON txn_offsets(group_id, topic, partition);"
    "CREATE TABLE slots(slot INTEGER PRIMARY KEY, node_id INTEGER NOT NULL, epoch INTEGER NOT "
    "NULL);"
    "CREATE TABLE streams(node_id INTEGER, incarnation BLOB, sequence INTEGER NOT NULL,"
    " results BLOB NOT NULL, PRIMARY KEY(node_id, incarnation)) WITHOUT ROWID;";
