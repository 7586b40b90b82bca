"""Cases that take several steps."""
from cases_admin import newest
from cases_groups import commit, topic_id
from cases_records import records
from cases_txns import CONCURRENT, Producer
from millrace_cluster import until
from raw.records import batches
from side import codes


def append(side, topic, *values, node=1):
    return side.call(node, "Produce", 9, acks=-1, timeout_ms=10000, topic_data=[{
        "name": topic, "partition_data": [{"index": 0, "records": records(*values)}]}])


def delete_records(side, topic, offset, node=1):
    return side.call(node, "DeleteRecords", 2, timeout_ms=10000, topics=[
        {"name": topic, "partitions": [{"partition_index": 0, "offset": offset}]}])


def lead_by(side, topic, *replicas):
    """Makes the first of these brokers the leader, which begins a leader epoch."""
    side.change(1, "AlterPartitionReassignments", 0, timeout_ms=10000, topics=[
        {"name": topic, "partitions": [{"partition_index": 0, "replicas": list(replicas)}]}])
    until(lambda: 0 in codes(side.change(1, "ElectLeaders", 2, timeout_ms=5000, election_type=0,
                                         topic_partitions=[{"topic": topic, "partitions": [0]}]))
          and leader(side, topic) == replicas[0])


def leader(side, topic):
    return side.call(1, "Metadata", 8, topics=[{"name": topic}])["topics"][0]["partitions"][0][
        "leader_id"]


@newest("OffsetForLeaderEpoch")
def an_epoch_whose_records_are_all_gone(side, version):
    """A consumer that has read all the records asks where its last epoch ended."""
    topic = side.topic()
    append(side, topic, b"a", b"b", b"c")
    yield delete_records(side, topic, -1)
    lead_by(side, topic, 2, 1, 3)
    until(lambda: codes(append(side, topic, b"d", node=2)) == [0])
    for epoch in (0, -1, 99):
        answer = side.call(2, "OffsetForLeaderEpoch", version, topics=[
            {"topic": topic, "partitions": [{"partition": 0, "leader_epoch": epoch,
                                             "current_leader_epoch": -1}]}])
        yield answer, answer["topics"][0]["partitions"][0]["leader_epoch"]


@newest("InitProducerId")
def a_producer_begins_anew_in_its_own_open_transaction(side, version):
    """franz-go does this when it has not received the result of a transaction."""
    topic, group = side.topic(), side.name("g")

    def begin(producer, what):
        if what == "offsets":
            return producer.call("AddOffsetsToTxn", 3, group_id=group, **producer.me())
        return producer.add(topic, 0)

    def again(producer):
        before = producer.me()
        del before["transactional_id"]
        answers = []
        until(lambda: answers.append(producer.init(5, **before)) or
              answers[-1]["error_code"] != CONCURRENT)
        return answers[-1]

    for what in ("partitions", "offsets"):
        producer = Producer(side)
        for _ in range(3):
            yield codes(begin(producer, what))
            yield again(producer)
            if producer.id is None:
                return


def committed(side, group, topic, **more):
    """What OffsetFetch says of partition 0, or its error."""
    answer = side.at_coordinator(group, "OffsetFetch", 8, **more, groups=[
        {"group_id": group, "topics": [{"name": topic, "partition_indexes": [0]}]}])
    return answer["groups"][0]["topics"][0]["partitions"][0]


def commit_within(producer, group, topic, offset):
    producer.call("AddOffsetsToTxn", 3, group_id=group, **producer.me())
    offsets = [{"partition_index": 0, "committed_offset": offset}]
    return producer.side.at_coordinator(
        group, "TxnOffsetCommit", 3, group_id=group, **producer.me(),
        topics=[{"name": topic, "partitions": offsets}])


@newest("TxnOffsetCommit")
def the_newest_commit_counts(side, version):
    topic, group = side.topic(), side.name("g")
    first, second = Producer(side), Producer(side)

    def end(producer, committed_=True):
        yield codes(producer.end(committed_))
        until(lambda: codes(producer.call("AddOffsetsToTxn", 3, group_id=side.name("other"),
                                          **producer.me())) == [0])
        producer.end(False)
        side.topic()  # by its answer, the group's coordinator has applied the end, too
        yield committed(side, group, topic)

    yield codes(commit_within(first, group, topic, 30))
    yield codes(commit(side, group, topic, 9, committed_offset=31))
    yield committed(side, group, topic)
    yield from end(first)
    yield codes(commit_within(first, group, topic, 40))
    yield codes(commit_within(second, group, topic, 41))
    yield from end(second)
    yield from end(first)
    yield codes(commit_within(first, group, topic, 50))
    yield codes(commit_within(second, group, topic, 51))
    yield from end(second, False)
    yield from end(first)


@newest("OffsetDelete")
def deleted_offsets_stay_deleted(side, version):
    topic = side.topic()

    def delete_offset(group):
        return side.at_coordinator(group, "OffsetDelete", version, group_id=group, topics=[
            {"name": topic, "partitions": [{"partition_index": 0}]}])

    def delete_group(group):
        return side.at_coordinator(group, "DeleteGroups", 2, groups_names=[group])

    for delete in (delete_offset, delete_group):
        group, producer = side.name("g"), Producer(side)
        commit(side, group, topic, 9)
        yield codes(commit_within(producer, group, topic, 30))
        yield codes(delete(group))
        yield codes(producer.end())
        until(lambda: codes(producer.call("AddOffsetsToTxn", 3, group_id=side.name("other"),
                                          **producer.me())) == [0])
        yield committed(side, group, topic)


@newest("OffsetCommit")
def offsets_below_zero(side, version):
    """kafkajs commits -2 or -1 when its offset is out of range, and then starts from there."""
    topic, group, producer = side.topic(), side.name("g"), Producer(side)
    for offset in (5, -2, -1, -7, 6):
        yield codes(commit(side, group, topic, version, committed_offset=offset))
        yield committed(side, group, topic)["committed_offset"]
    yield codes(commit_within(producer, group, topic, -2))
    producer.end()
    until(lambda: committed(side, group, topic, require_stable=True)["error_code"] == 0)
    yield committed(side, group, topic)


@newest("OffsetCommit")
def metadata_is_measured_in_characters(side, version):
    topic, group = side.topic(), side.name("g")
    for text in ("\u00e4" * 2049, "\u00e4" * 4096, "\u00e4" * 4097, "\U0001f600" * 2048,
                 "\U0001f600" * 2049, "\u20ac" * 4096):
        yield codes(commit(side, group, topic, version, committed_metadata=text))


def fetch(side, topic, offset, version=12, **more):
    wanted = {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 20}
    return side.call(1, "Fetch", version, **{
        "max_wait_ms": 0, "min_bytes": 0, "max_bytes": 1 << 20,
        "topics": [{"topic": topic, "partitions": [wanted]}], **more})


@newest("Fetch")
def a_deleted_topic_within_a_session(side, version):
    topics = [side.topic(), side.topic()]
    ids = [topic_id(side, t) for t in topics]
    wanted = {"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1000}
    first = side.call(1, "Fetch", version, max_wait_ms=0, max_bytes=1000, session_epoch=0, topics=[
        {"topic_id": one, "partitions": [wanted]} for one in ids])
    yield len(first["responses"])
    side.change(1, "DeleteTopics", 5, topic_names=topics[:1], timeout_ms=10000)
    answer = side.call(1, "Fetch", version, max_wait_ms=0, max_bytes=1000, topics=[],
                       session_id=first["session_id"], session_epoch=1)
    yield codes(answer), [ids.index(r["topic_id"]) for r in answer["responses"]]


@newest("DeleteRecords")
def records_deleted_where_nothing_cleans_up(side, version):
    for policy in ("", "compact", "delete", "compact,delete"):
        topic = side.topic(configs={"cleanup.policy": policy})
        side.call(1, "Produce", 9, acks=-1, timeout_ms=10000, topic_data=[{
            "name": topic, "partition_data": [{"index": 0, "records": records(
                b"a", keys=[b"k"])}]}])
        yield codes(delete_records(side, topic, 1))


@newest("Produce")
def no_time_for_replicas_is_enough_where_there_are_none(side, version):
    for replicas in ([1], [1, 2, 3]):
        topic = side.topic(replicas=[replicas])
        append(side, topic, b"x")
        for timeout_ms in (0, -1):
            answer = side.call(1, "Produce", 9, acks=-1, timeout_ms=timeout_ms, topic_data=[{
                "name": topic, "partition_data": [{"index": 0, "records": records()}]}])
            yield codes(answer) if replicas == [1] else "either"


@newest("CreateTopics")
def a_checked_topic_is_described(side, version):
    def check(**more):
        topic = {"name": side.name("c"), "num_partitions": -1, "replication_factor": -1, **more}
        answer = side.change(1, "CreateTopics", version, timeout_ms=10000, validate_only=True,
                             topics=[topic])
        topic = answer["topics"][0]
        return {k: topic[k] for k in ("error_code", "num_partitions", "replication_factor")}, \
            topic["topic_id"].int == 0

    yield check(num_partitions=3)
    yield check(assignments=[{"partition_index": p, "broker_ids": [1, 2]} for p in range(3)])


@newest("Fetch")
def more_is_waited_for_than_may_be_sent(side, version):
    """When max_bytes allows no more data, the broker answers at once, even below min_bytes."""
    topic = side.topic()
    append(side, topic, b"x" * 100)
    append(side, topic, b"y")
    answer = fetch(side, topic, 0, max_wait_ms=2**31 - 1, min_bytes=5000, max_bytes=150)
    yield "silence" if answer == "silence" else len(
        batches(answer["responses"][0]["partitions"][0]["records"]))


@newest("Produce")
def a_new_epoch_begins_with_sequence_zero(side, version):
    topic = side.topic()

    def send(epoch, sequence):
        return codes(side.call(1, "Produce", 9, acks=-1, timeout_ms=10000, topic_data=[{
            "name": topic, "partition_data": [{"index": 0, "records": records(
                producer=(987654321, epoch, sequence))}]}]))

    yield send(0, 0)
    yield send(1, 5)
    yield send(1, 0)


@newest("Fetch")
def only_the_aborted_transactions_of_what_is_read(side, version):
    """Apache Kafka finds the end of the fetched range in its index, so every batch is indexed."""
    topic, producer = side.topic(configs={"index.interval.bytes": "0"}), Producer(side)
    for sequence in range(5):
        producer.add(topic, 0)
        yield codes(producer.produce(topic, sequence))
        producer.end(False)
    producer.add(topic, 0)  # waits for the last marker
    for offset in (0, 4, 10):
        for size in (1, 1 << 20):
            answer = fetch(side, topic, offset, max_bytes=size, isolation_level=1)
            part = answer["responses"][0]["partitions"][0]
            yield size, [one["first_offset"] for one in part["aborted_transactions"] or ()], \
                len(batches(part["records"]))
    producer.end(False)


@newest("ListTransactions")
def transactional_ids_by_expression(side, version):
    producer = Producer(side)
    for pattern in (r".*-txn\d+", r"(?i).*-TXN1", r"(?:.*)-txn1", r".*txn\p{Nd}", "a**",
                    r".*txn[[:digit:]]", r"txn1", r".*txn1$", r"^.*txn1", r"(?P<a>.*)txn1",
                    r".*\Qtxn\E1", r".*txn(?=1)1"):
        answers = [side.call(node, "ListTransactions", version, transactional_id_pattern=pattern)
                   for node in (1, 2, 3)]
        yield [a["error_code"] for a in answers], [
            state["transactional_id"] for a in answers for state in a["transaction_states"]
            if state["transactional_id"] == producer.name]


@newest("OffsetFetch")
def a_newer_offset_is_not_stable_before_the_transaction_ends(side, version):
    """After a plain commit, the offset stays unstable until an older transactional commit ends."""
    topic, group, producer = side.topic(), side.name("g"), Producer(side)
    yield codes(commit_within(producer, group, topic, 30))
    yield codes(commit(side, group, topic, 9, committed_offset=31))
    yield committed(side, group, topic)
    yield committed(side, group, topic, require_stable=True)
    yield codes(producer.end())
    until(lambda: committed(side, group, topic, require_stable=True)["error_code"] == 0)
    yield committed(side, group, topic, require_stable=True)
