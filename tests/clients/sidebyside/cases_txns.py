"""Transactions, from InitProducerId to the markers, and the APIs that describe them."""
import time

from cases_admin import newest, versions
from cases_groups import Member, topic_id
from compare import by
from raw.records import TRANSACTIONAL, batch
from side import TRANSACTION, codes

STRANGE_ID = 987654321
CONCURRENT = 51


class Producer:
    """A transactional producer; `id` and `epoch` are what its coordinator gave it."""

    def __init__(self, side):
        self.side, self.name = side, side.name("txn")
        self.init()

    def call(self, api, version, **values):
        while True:
            answer = self.side.at_coordinator(self.name, api, version, TRANSACTION, **values)
            if CONCURRENT not in codes(answer):  # the previous transaction may still be ending
                break
            time.sleep(0.05)
        if answer.get("producer_id", -1) >= 0:  # the id differs between the sides
            answer["producer_id"] = answer["producer_id"] == self.id
        return answer

    def init(self, version=4, **more):
        self.id = None
        answer = self.side.at_coordinator(self.name, "InitProducerId", version, TRANSACTION, **{
            "transactional_id": self.name, "transaction_timeout_ms": 60000, **more})
        if answer["error_code"] == 0:
            self.id, self.epoch = answer["producer_id"], answer["producer_epoch"]
        return {**answer, "producer_id": answer["producer_id"] >= 0}

    def me(self, version=0, **more):
        return {"transactional_id": self.name, "producer_id": self.id,
                "producer_epoch": self.epoch, **more}

    def add(self, topic, *partitions, version=3, **more):
        me = {f"v3_and_below_{k}": v for k, v in self.me(**more).items()}
        answer = self.call("AddPartitionsToTxn", version, v3_and_below_topics=[
            {"name": topic, "partitions": list(partitions)}], **me)
        answer["results_by_topic_v3_and_below"] = [
            {**t, "results_by_partition": by("partition_index", t["results_by_partition"])}
            for t in answer["results_by_topic_v3_and_below"]]
        return answer

    def end(self, committed=True, version=3, **more):
        return self.call("EndTxn", version, committed=committed, **self.me(**more))

    def produce(self, topic, sequence=0, **more):
        return self.side.call(1, "Produce", 11, transactional_id=self.name, acks=-1,
                              timeout_ms=10000, topic_data=[{"name": topic, "partition_data": [{
                                  "index": 0, "records": batch(
                                      [b"x"], attributes=TRANSACTIONAL, timestamps=[1000],
                                      producer=(self.id, self.epoch, sequence))}]}], **more)


@versions("InitProducerId")
def init_transactional_producer(side, version):
    producer = Producer(side)
    yield producer.init(version)
    yield producer.init(version, transaction_timeout_ms=-1)
    yield producer.init(version, transaction_timeout_ms=0)
    yield producer.init(version, transaction_timeout_ms=2**31 - 1)
    yield producer.epoch
    if version >= 3:
        producer = Producer(side)
        now = {"producer_id": producer.id, "producer_epoch": producer.epoch}
        yield producer.init(version, **now)
        yield producer.init(version, producer_id=STRANGE_ID, producer_epoch=0)
        yield producer.init(version, **{**now, "producer_epoch": 99})
        yield producer.init(version, **{**now, "producer_epoch": -1})


@versions("AddPartitionsToTxn")
def add_partitions_to_txn(side, version):
    topic = side.topic(partitions=2)
    if version >= 4:  # asked by brokers, for several transactions at once
        producer = Producer(side)
        for verify in (True, False):
            yield producer.call("AddPartitionsToTxn", version, transactions=[{
                **producer.me(), "verify_only": verify,
                "topics": [{"name": topic, "partitions": [0]}]}])
        return
    producer = Producer(side)
    yield producer.add(topic, 0, 1, version=version)
    yield producer.add(topic, 0, version=version)
    yield producer.add(topic, 0, 9, version=version)
    yield producer.add("no-such-topic", 0, version=version)
    yield producer.add(topic, 0, version=version, producer_id=STRANGE_ID)
    yield producer.add(topic, 0, version=version, producer_epoch=9)
    yield producer.add(topic, 0, version=version, producer_epoch=-1)
    yield producer.add(topic, version=version)
    yield side.call(1, "AddPartitionsToTxn", version, v3_and_below_transactional_id="",
                    v3_and_below_topics=[{"name": topic, "partitions": [0]}])


@versions("AddOffsetsToTxn")
def add_offsets_to_txn(side, version):
    producer, group = Producer(side), side.name("g")

    def add(group_id=group, **more):
        return producer.call("AddOffsetsToTxn", version, group_id=group_id, **producer.me(**more))

    yield add()
    yield add()
    yield add(producer_id=STRANGE_ID)
    yield add(producer_epoch=9)
    yield add(group_id="")
    yield side.call(1, "AddOffsetsToTxn", version, transactional_id="", group_id=group)


@versions("EndTxn")
def end_txn(side, version):
    """From version 5 on each transaction has an epoch of its own (KIP-890)."""
    topic, producer = side.topic(), Producer(side)
    yield producer.end(version=version)
    yield producer.end(False, version=version)
    producer = Producer(side)
    producer.add(topic, 0)
    yield producer.end(version=version, producer_epoch=9)
    yield producer.end(version=version, producer_id=STRANGE_ID)
    yield producer.end(version=version)
    yield side.call(1, "EndTxn", version, transactional_id="", committed=True)
    nobody = side.name("none")
    yield side.at_coordinator(nobody, "EndTxn", version, TRANSACTION, transactional_id=nobody,
                              committed=True)


@versions("TxnOffsetCommit")
def txn_offset_commit(side, version):
    topic, group, producer = side.topic(), side.name("g"), Producer(side)

    def commit(name=topic, partition=0, metadata="", **more):
        where = {"topic_id": topic_id(side, name)} if version >= 6 else {"name": name}
        return side.at_coordinator(group, "TxnOffsetCommit", version, **{
            "group_id": group, **producer.me(), "topics": [{**where, "partitions": [{
                "partition_index": partition, "committed_offset": 5,
                "committed_metadata": metadata}]}], **more})

    producer.call("AddOffsetsToTxn", 3, group_id=group, **producer.me())
    yield commit()
    yield commit(partition=9)
    yield commit("no-such-topic")
    yield commit(metadata="x" * 4097)
    yield commit(topics=[])
    if version >= 3:
        yield commit(generation_id_or_member_epoch=3)
        yield commit(generation_id_or_member_epoch=3, member_id="stranger")
        yield commit(group_instance_id="unknown", member_id="stranger",
                     generation_id_or_member_epoch=3)
    yield side.call(1, "TxnOffsetCommit", version, **producer.me(), group_id="", topics=[])
    yield producer.end()
    member = Member(side, side.name("g")).settle()
    group = member.group
    producer.call("AddOffsetsToTxn", 3, group_id=group, **producer.me())
    yield commit()
    if version >= 3:
        yield commit(member_id=member.id, generation_id_or_member_epoch=member.generation)
        yield commit(member_id=member.id, generation_id_or_member_epoch=7)
    yield producer.end(False)


@versions("WriteTxnMarkers")
def write_txn_markers(side, version):
    topic = side.topic()

    def write(producer_id, epoch=0, name=topic, partition=0, coordinator=0):
        answer = side.call(1, "WriteTxnMarkers", version, markers=[{
            "producer_id": producer_id, "producer_epoch": epoch, "coordinator_epoch": coordinator,
            "transaction_result": False, "topics": [
                {"name": name, "partition_indexes": [partition]}]}])
        for marker in answer["markers"]:
            marker["producer_id"] = marker["producer_id"] == producer_id
        return answer

    producer = Producer(side)
    producer.init()
    producer.add(topic, 0)
    yield codes(producer.produce(topic))
    yield write(producer.id, producer.epoch - 1)
    yield write(producer.id, producer.epoch)
    yield write(producer.id, producer.epoch)
    yield write(producer.id, producer.epoch, partition=7)
    yield write(producer.id, producer.epoch, "no-such-topic")
    yield write(STRANGE_ID)
    yield write(STRANGE_ID, coordinator=-1)
    yield side.call(1, "WriteTxnMarkers", version, markers=[])


@versions("DescribeTransactions")
def describe_transactions(side, version):
    def describe(name):
        answer = side.at_coordinator(name, "DescribeTransactions", version, TRANSACTION,
                                     transactional_ids=[name])
        for state in answer["transaction_states"]:
            for mine in ("producer_id", "transaction_start_time_ms"):
                state[mine] = state[mine] >= 0
            for t in state["topics"]:
                t["partitions"].sort()
        return answer

    topic, producer = side.topic(partitions=2), Producer(side)
    yield describe(side.name("none"))
    yield describe(producer.name)
    producer.add(topic, 0, 1)
    yield describe(producer.name)
    producer.end()
    yield side.call(1, "DescribeTransactions", version, transactional_ids=[""])
    yield side.call(1, "DescribeTransactions", version, transactional_ids=[])


@versions("ListTransactions")
def list_transactions(side, version):
    producer, other, topic = Producer(side), Producer(side), side.topic()
    producer.add(topic, 0)

    def listed(**more):
        answers = [side.call(node, "ListTransactions", version, **more) for node in (1, 2, 3)]
        return {"errors": [a["error_code"] for a in answers],
                "unknown": [a["unknown_state_filters"] for a in answers],
                "states": by("transactional_id", [
                    {**state, "producer_id": state["producer_id"] >= 0} for a in answers
                    for state in a["transaction_states"]
                    if state["transactional_id"].startswith(side.prefix)])}

    yield listed()
    for states in (["Ongoing"], ["Empty", "Nonsense"], ["ongoing"], [""]):
        yield listed(state_filters=states)
    yield listed(producer_id_filters=[other.id])
    yield listed(producer_id_filters=[-1])
    if version >= 1:
        for duration_ms in (0, 3600000, -1, -7):
            yield listed(duration_filter=duration_ms)
    if version >= 2:
        for pattern in (".*txn1", "txn", "", None, "(", ".*txn2|nothing"):
            yield listed(transactional_id_pattern=pattern)
    producer.end()


@versions("DescribeProducers")
def describe_transactional_producers(side, version):
    topic, producer = side.topic(), Producer(side)
    producer.add(topic, 0)
    producer.produce(topic)
    answer = side.call(1, "DescribeProducers", version, topics=[
        {"name": topic, "partition_indexes": [0]}])
    for active in answer["topics"][0]["partitions"][0]["active_producers"]:
        active["producer_id"] = active["producer_id"] == producer.id
        active["last_timestamp"] = active["last_timestamp"] > 0
    yield answer
    producer.end()


@newest("ListOffsets")
def list_offsets_as_a_replica(side, version):
    topic, producer = side.topic(replicas=((1,),)), Producer(side)
    producer.add(topic, 0)
    producer.produce(topic)
    for replica in (-1, 0):
        answer = side.call(1, "ListOffsets", version, replica_id=replica, isolation_level=1,
                           topics=[{"name": topic, "partitions": [{"timestamp": -1}]}])
        yield answer["topics"][0]["partitions"][0]["offset"]
    producer.end()
