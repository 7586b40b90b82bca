"""Fields out of range: each request is valid except for one field."""
import copy
import itertools
import uuid

from cases_admin import versions
from cases_groups import Member, topic_id
from cases_txns import Producer
from messages import APIS, default, has
from raw.records import batch
from side import GROUP, TRANSACTION, codes

INTEGERS = {"int8": 99, "int16": 2**15 - 1, "int32": 2**31 - 1, "int64": 2**63 - 1}
STRINGS = ("", "a b", "x" * 300)
# These fields would only cause waiting, differ between brokers, or have a case of their own.
SKIPPED = {"acks", "timeout_ms", "max_wait_ms", "min_bytes", "rebalance_timeout_ms", "replica_id",
           "replica_epoch", "session_epoch", "high_watermark", "transaction_timeout_ms"}
SKIPPED |= {"stream_wish", "window_bytes"}  # Kafka does not have them
OF_COORDINATORS = {"group_id", "transactional_id"}  # a changed id has another coordinator


def wrong_values(field, value, version):
    """Yields (label, value) for invalid or unusual values of the field."""
    if field.is_array:
        yield "none", []
        if value and field.name != "protocols":  # Apache Kafka never answers a duplicate
            yield "twice", value + value[:1]
        if field.name == "topic_partitions":
            return  # null would mean all partitions
        if field.nullable and field.nullable[0] <= version <= field.nullable[1]:
            yield "null", None
    elif field.type in INTEGERS:
        yield from (("negative", -1), ("lowest", -1 - INTEGERS[field.type]), ("zero", 0),
                    ("highest", INTEGERS[field.type]))
    elif field.type == "string":
        yield from ((repr(text[:5]), text) for text in STRINGS if field.name not in OF_COORDINATORS)
        if field.nullable and field.nullable[0] <= version <= field.nullable[1]:
            yield "null", None
    elif field.type == "uuid":
        yield from (("zero", uuid.UUID(int=0)), ("strange", uuid.UUID(int=7)))
    elif field.type == "float64":
        yield from (("negative", -1.0), ("nan", float("nan")), ("infinite", float("inf")))


def wrongs(struct, values, version, path=""):
    """Yields (field path, label, the request with only that field changed)."""
    for field in struct.fields:
        if not has(field, version) or field.name in SKIPPED:
            continue
        value = values.get(field.name, default(field))
        where = f"{path}{field.name}"
        for what, wrong in wrong_values(field, value, version):
            yield where, what, {**values, field.name: wrong}
        if field.struct is None or not value:
            continue
        first = value[0] if field.is_array else value
        for inner, what, changed in wrongs(field.struct, first, version, f"{where}."):
            yield inner, what, {**values, field.name: [changed, *value[1:]] if field.is_array
                                else changed}


def one_wrong_field(name, key_type=None, **more):
    """Makes a case from make(side, version), which returns a valid request as (key, values)."""
    def mark(make):
        def case(side, version):
            root = APIS[name].messages["request"].root
            key, values = make(side, version)
            node = 1 if key_type is None else side.coordinator(key, key_type)
            if key_type is not None:
                side.at_coordinator(key, name, version, key_type, **values)
            for where, what, changed in wrongs(root, values, version):
                if more.get("fresh"):
                    changed = renewed(changed, make(side, version)[1], where)
                answer = side.call(node, name, version, **changed)
                if not isinstance(answer, str):
                    answer = sorted(set(codes(answer)))
                yield {f"{where}={what}": answer}
        case.__name__, case.__module__ = make.__name__, __name__
        return versions(name)(case)
    return mark


def one_wrong_field_each(name):
    """Like one_wrong_field, but with a new group for each request, because requests change it."""
    def mark(make):
        def case(side, version):
            root = APIS[name].messages["request"].root
            for i in itertools.count():
                key, values = make(side, version)
                found = next(itertools.islice(wrongs(root, values, version), i, None), None)
                if found is None:
                    return
                where, what, changed = found
                answer = side.at_coordinator(key, name, version, **changed)
                yield {f"{where}={what}": answer if isinstance(answer, str)
                       else sorted(set(codes(answer)))}
        case.__name__, case.__module__ = make.__name__, __name__
        return versions(name)(case)
    return mark


def renewed(changed, values, where):
    """Gives the changed request unused topic names, unless the name is the changed field."""
    out = copy.deepcopy(changed)
    for topic, new in zip(out.get("topics") or (), values["topics"]):
        if where != "topics.name":
            topic["name"] = new["name"]
    return out


@one_wrong_field("CreateTopics", fresh=True)
def wrong_create_topics(side, version):
    return None, {"timeout_ms": 10000, "validate_only": False, "topics": [{
        "name": side.name("new"), "num_partitions": 1, "replication_factor": 1,
        "configs": [{"name": "retention.ms", "value": "5000"}]}]}


@one_wrong_field("CreatePartitions")
def wrong_create_partitions(side, version):
    return None, {"timeout_ms": 10000, "validate_only": True, "topics": [{
        "name": side.topic(), "count": 2, "assignments": [{"broker_ids": [1, 2, 3]}]}]}


@one_wrong_field("DeleteRecords")
def wrong_delete_records(side, version):
    return None, {"timeout_ms": 10000, "topics": [{
        "name": side.topic(), "partitions": [{"partition_index": 0, "offset": 0}]}]}


@one_wrong_field("ListOffsets")
def wrong_list_offsets(side, version):
    return None, {"replica_id": -1, "topics": [{"name": side.topic(), "partitions": [
        {"partition_index": 0, "timestamp": -1}]}]}


@one_wrong_field("OffsetForLeaderEpoch")
def wrong_offset_for_leader_epoch(side, version):
    return None, {"replica_id": -1, "topics": [{"topic": side.topic(), "partitions": [
        {"partition": 0, "current_leader_epoch": -1, "leader_epoch": 0}]}]}


@one_wrong_field("Produce")
def wrong_produce(side, version):
    topic = side.topic()
    where = {"topic_id": topic_id(side, topic)} if version >= 13 else {"name": topic}
    return None, {"acks": -1, "timeout_ms": 10000, "topic_data": [{**where, "partition_data": [
        {"index": 0, "records": batch([b"x"], timestamps=[1000])}]}]}


@one_wrong_field("Fetch")
def wrong_fetch(side, version):
    topic = side.topic()
    where = {"topic_id": topic_id(side, topic)} if version >= 13 else {"topic": topic}
    return None, {"max_wait_ms": 0, "min_bytes": 0, "max_bytes": 1000, "topics": [{
        **where, "partitions": [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1000}]}]}


@one_wrong_field("AlterPartitionReassignments")
def wrong_reassignments(side, version):
    return None, {"timeout_ms": 10000, "topics": [{"name": side.topic(), "partitions": [
        {"partition_index": 0, "replicas": [1, 2, 3]}]}]}


@one_wrong_field("OffsetCommit", GROUP)
def wrong_offset_commit(side, version):
    group, topic = side.name("g"), side.topic()
    where = {"topic_id": topic_id(side, topic)} if version >= 10 else {"name": topic}
    return group, {"group_id": group, "generation_id_or_member_epoch": -1, "topics": [{
        **where, "partitions": [{"partition_index": 0, "committed_offset": 1}]}]}


@one_wrong_field("OffsetFetch", GROUP)
def wrong_offset_fetch(side, version):
    group = side.name("g")
    if version >= 10:
        return group, {"groups": [{"group_id": group, "topics": [
            {"topic_id": topic_id(side, side.topic()), "partition_indexes": [0]}]}]}
    topics = [{"name": side.topic(), "partition_indexes": [0]}]
    if version >= 8:
        return group, {"groups": [{"group_id": group, "topics": topics}]}
    return group, {"group_id": group, "topics": topics}


@one_wrong_field("SyncGroup", GROUP)
def wrong_sync_group(side, version):
    member = Member(side, side.name("g")).settle()
    return member.group, {"group_id": member.group, "generation_id": member.generation,
                          "member_id": member.id, "assignments": [
                              {"member_id": member.id, "assignment": b"x"}]}


@one_wrong_field("Heartbeat", GROUP)
def wrong_heartbeat(side, version):
    member = Member(side, side.name("g")).settle()
    return member.group, {"group_id": member.group, "generation_id": member.generation,
                          "member_id": member.id}


@one_wrong_field_each("JoinGroup")
def wrong_join_group(side, version):
    member = Member(side, side.name("g"))
    if version >= 4:
        member.join(version)  # gets the member id
    return member.group, {"group_id": member.group, "member_id": member.id,
                          "session_timeout_ms": 30000, "protocol_type": "consumer",
                          "protocols": [{"name": "range", "metadata": b"\0\0"}],
                          **({"rebalance_timeout_ms": 30000} if version >= 1 else {})}


@one_wrong_field_each("LeaveGroup")
def wrong_leave_group(side, version):
    member = Member(side, side.name("g")).settle()
    return member.group, {"group_id": member.group, **(
        {"members": [{"member_id": member.id}]} if version >= 3 else {"member_id": member.id})}


def consumer_group(side, version):
    group = side.name("g")
    return {"group_id": group, "member_id": "one", "member_epoch": 0, "instance_id": None,
            "rack_id": None, "rebalance_timeout_ms": 30000, "server_assignor": None,
            "subscribed_topic_names": ["no-such-topic"], "topic_partitions": [],
            **({"subscribed_topic_regex": None} if version >= 1 else {})}


@one_wrong_field_each("ConsumerGroupHeartbeat")
def wrong_first_heartbeat(side, version):
    values = consumer_group(side, version)
    return values["group_id"], values


@one_wrong_field_each("ConsumerGroupHeartbeat")
def wrong_next_heartbeat(side, version):
    values = consumer_group(side, version)
    answer = side.at_coordinator(values["group_id"], "ConsumerGroupHeartbeat", version, **values)
    return values["group_id"], {**values, "member_epoch": answer["member_epoch"]}


@one_wrong_field("TxnOffsetCommit", GROUP)
def wrong_txn_offset_commit(side, version):
    producer, group, topic = Producer(side), side.name("g"), side.topic()
    while producer.id == 0:  # 0 is one of the wrong values
        producer = Producer(side)
    producer.call("AddOffsetsToTxn", 3, group_id=group, **producer.me())
    return group, {**producer.me(), "group_id": group, "topics": [{"name": topic, "partitions": [
        {"partition_index": 0, "committed_offset": 1, "committed_metadata": "m"}]}]}


@one_wrong_field("AddOffsetsToTxn", TRANSACTION)
def wrong_add_offsets_to_txn(side, version):
    producer = Producer(side)
    return producer.name, {**producer.me(), "group_id": "g"}


@one_wrong_field("EndTxn", TRANSACTION)
def wrong_end_txn(side, version):
    producer = Producer(side)
    return producer.name, producer.me(committed=True)


@one_wrong_field("DescribeProducers")
def wrong_describe_producers(side, version):
    return None, {"topics": [{"name": side.topic(), "partition_indexes": [0]}]}


@one_wrong_field("AlterReplicaLogDirs")
def wrong_alter_replica_log_dirs(side, version):
    return None, {"dirs": [{"path": "/no/such/folder", "topics": [
        {"name": side.topic(), "partitions": [0]}]}]}


@one_wrong_field("ElectLeaders")
def wrong_elect_leaders(side, version):
    return None, {"timeout_ms": 1000, "topic_partitions": [
        {"topic": side.topic(), "partitions": [0]}]}


@one_wrong_field("IncrementalAlterConfigs")
def wrong_incremental_alter_configs(side, version):
    return None, {"validate_only": True, "resources": [{
        "resource_type": 2, "resource_name": side.topic(), "configs": [
            {"name": "retention.ms", "config_operation": 0, "value": "5"}]}]}


@one_wrong_field("AlterClientQuotas")
def wrong_alter_client_quotas(side, version):
    return None, {"validate_only": True, "entries": [{
        "entity": [{"entity_type": "user", "entity_name": "u"}],
        "ops": [{"key": "producer_byte_rate", "value": 5.0}]}]}


@one_wrong_field("DescribeTopicPartitions")
def wrong_describe_topic_partitions(side, version):
    return None, {"topics": [{"name": side.topic()}], "response_partition_limit": 5}


@one_wrong_field("DescribeConfigs")
def wrong_describe_configs(side, version):
    return None, {"resources": [{"resource_type": 2, "resource_name": side.topic(),
                                 "configuration_keys": ["retention.ms"]}]}
