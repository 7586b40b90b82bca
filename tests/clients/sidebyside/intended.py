"""Intended differences from Apache Kafka, with reasons. Each pattern matches a difference line."""
import re

INTENDED = [
    # Millrace's defaults of these settings are in milliseconds. Kafka's are in hours, and are
    # synonyms of a topic's setting only if a dynamic value is also set.
    r"synonyms.*log\.(retention|roll)\.(ms|hours)",
    r"synonyms\[2\]\.value: '604800000', in Kafka '168'",
    # The default, 0, means one network thread for each processor.
    r"^settings_of_a_running_broker .*value: '0', in Kafka '3'",
    # An operation that does not exist is an invalid request; Kafka's answer is an internal error.
    r"incremental_alter_configs step 22: .*error_code: 42, in Kafka -1",
    # Internal errors of Apache Kafka: a negative size, and a codec that cannot be read.
    r"^fetch step 8: .*in Kafka -1",
    r"^fetch step 8: .*records: .*in Kafka ''",
    r"^produce step 19: .*error_code: 87, in Kafka -1",
    # These are not valid gzip. Java's reader overlooks that, but zlib, which librdkafka and many
    # other clients use, refuses the first, and readers differ on the second.
    r"^codec_headers .*codec 1, (reserved flag|bytes behind): 'refused', in Kafka 'taken'",
    # Millrace always sends the log start offset with an invalid batch's error; Kafka only
    # sometimes.
    r"^produce step .*log_start_offset: 0, in Kafka -1",
    # If a group has only pending member ids, Apache Kafka reports either "Empty" or "Dead".
    r"^describe_groups step 1: ",
    # Each member of a share group gets all partitions (share.assignment.wide).
    r"^share_group_heartbeat step 12: .*3.*, in Kafka .*1",
    # The two clusters have different coordinators for the empty group id.
    r"^(delete_groups step 4|describe_groups step [67]|offset_fetch step [78]): .*(16|'')",
    # Millrace's duration filter does not match an id that has no open transaction.
    r"^list_transactions step (7|8): .*'Empty'",
    # A group does not exist yet if its only offsets belong to an open transaction.
    r"^txn_offset_commit step [5-7]: .*error_code: 22, in Kafka 25",
    r"^wrong_txn_offset_commit .*generation.*: 22, in Kafka 25",
    # The next three groups are for cases_wrong.py. First, more internal errors of Apache Kafka.
    r"^wrong_join_group .*group_instance_id=.*: 25, in Kafka -1",
    r"^wrong_.*(isolation_level|config_operation|session_id|topics\.name)=.*, in Kafka -1",
    # Millrace refuses an entity with two users. Kafka checks the topic name before the log folder.
    r"^wrong_alter_client_quotas .*entity=twice.*: 42, in Kafka 0",
    r"^wrong_alter_replica_log_dirs .*name='xxxxx'.*: 57, in Kafka 17",
    # Millrace treats a leader epoch below -1 as none. It accepts an unknown last fetched epoch at
    # the start of the log, because no record can have been missed there.
    r"^wrong_.*current_leader_epoch=lowest.*: 0, in Kafka 74",
    r"^wrong_fetch .*last_fetched_epoch=highest: \[0\], in Kafka \[0, 1\]",
    # Keys, passwords and certificates are only read from a node's own file. A value that is set by
    # IncrementalAlterConfigs is copied to all nodes, and any client may read it.
    r"^settings_of_one_broker step (2|4|6|8|14|22): .*: 42, in Kafka 0",
    # Regular expressions have RE2's syntax, as for groups. Java's syntax refuses an unclosed brace.
    r"^client_metrics_and_groups step 6: .*: 0, in Kafka 40",
    # An IP quota must name an address. Kafka also accepts a host name, which it resolves once.
    r"^quotas_of_addresses step 0: .*: 42, in Kafka 0",
    # A new member of a share group is asked to come back soon, when its partitions are ready.
    r"^share_group_heartbeat step 5: answer\.heartbeat_interval_ms: 100,",
    # A member of a streams group that has missed an answer gets its tasks again.
    r"^streams_group_heartbeat step 8: answer\.\w+_tasks: \d, in Kafka None",
    # A static member may join again under its own member id. Kafka's error is fatal for clients.
    r"^static_members step 3: ",
    # The order of the topics in a join does not count, and an empty group takes a new topology.
    r"^streams_topology_that_changes step [12]: answer: 0, in Kafka 42",
    # No follower sends ListOffsets, so nobody is told of records that are not committed.
    r"^list_offsets_as_a_replica step 1: answer: 0, in Kafka 1",
    # A missing feature cannot be enabled (kraft.version). A feature that is always on cannot be
    # disabled (eligible.leader.replicas.version).
    r"what_is_served step 1: answer\[0\].min_version: 1, in Kafka 0",
    r"what_is_served step 1: answer: .*'eligible.leader.replicas.version'",
    r"what_is_served step 1: answer\[2\].max_version: 0, in Kafka 1",
]


def intended(line):
    return any(re.search(pattern, line) for pattern in INTENDED)
