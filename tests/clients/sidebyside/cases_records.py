"""Produce and Fetch, with valid and invalid requests."""
import uuid

from cases_admin import versions
from cases_groups import topic_id
from millrace_cluster import until
from raw.records import CONTROL, TRANSACTIONAL, batch

STRANGE = uuid.UUID(int=7)


def records(*values, **more):
    values = values or (b"x",)
    return batch(list(values), timestamps=[1000] * len(values), **more)


@versions("Produce")
def produce(side, version):
    if version < 3:  # advertised for old clients, but the broker closes the connection
        yield side.call(1, "Produce", version, acks=-1)
        return
    topic = side.topic(partitions=2)
    compacted = side.topic(configs={"cleanup.policy": "compact"})
    ids = {name: topic_id(side, name) for name in (topic, compacted)} if version >= 13 else {}

    def send(data, name=topic, partition=0, acks=-1, node=1, **more):
        where = {"topic_id": ids.get(name, STRANGE)} if version >= 13 else {"name": name}
        return side.call(node, "Produce", version, acks=acks, timeout_ms=10000, topic_data=[
            {**where, "partition_data": [{"index": partition, "records": data}]}], **more)

    yield send(records(b"a", b"b"))
    yield send(records(), acks=1)
    for acks in (2, -2):
        yield send(records(), acks=acks)
    yield send(records(), partition=7)
    yield send(records(), partition=-1)
    yield send(records(), "no-such-topic")
    yield send(records(), node=2)
    yield send(b"")
    yield send(records()[:-1])
    yield send(records() + records())
    yield send(records(bad_crc=True))
    yield send(records(magic=1))
    yield send(records(base_offset=5))
    yield send(records(count=3))
    yield send(records(last_offset_delta=4))
    yield send(records(attributes=CONTROL))
    yield send(records(attributes=TRANSACTIONAL))
    yield send(records(codec=1))
    yield send(records(codec=4))
    yield send(records(), compacted)
    yield send(records(keys=[b"k"]), compacted)
    yield send(records(b"x" * 1100000))
    yield send(records(producer=(987654321, 0, 0)))
    yield send(records(producer=(987654321, 0, 0)))
    yield send(records(producer=(987654321, 0, 5)))
    yield send(records(producer=(987654321, 1, 5)))
    yield send(records(producer=(987654321, 1, 0)))
    yield send(records(producer=(987654321, 0, 1)))
    yield side.call(1, "Produce", version, acks=-1, timeout_ms=10000, topic_data=[])


@versions("Fetch")
def fetch(side, version):
    topic = side.topic(partitions=2)
    identity = topic_id(side, topic)
    for value in (b"a", b"b"):
        side.call(1, "Produce", 9, acks=-1, timeout_ms=10000, topic_data=[{
            "name": topic, "partition_data": [{"index": 0, "records": records(value)}]}])

    def get(offset, name=topic, partition=0, node=1, epoch=-1, part_bytes=1 << 20, **more):
        wanted = {"partition": partition, "fetch_offset": offset,
                  "partition_max_bytes": part_bytes}
        if version >= 9:
            wanted["current_leader_epoch"] = epoch
        if version >= 13:
            where = {"topic_id": identity if name == topic else STRANGE}
        else:
            where = {"topic": name}
        answer = side.call(node, "Fetch", version, **{
            "max_wait_ms": 0, "min_bytes": 0, "max_bytes": 1 << 20,
            "topics": [{**where, "partitions": [wanted]}], **more})
        if answer != "closed" and answer.get("session_id"):
            answer["session_id"] = 1
        return answer

    def follower_is_level():
        """A follower learns the high watermark one fetch after the producer does."""
        part = get(0, node=2)["responses"][0]["partitions"][0]
        return version < 11 or part["last_stable_offset"] == 2

    yield get(0)
    yield get(1)
    yield get(2)
    yield get(3)
    yield get(-1)
    yield get(0, part_bytes=1)
    yield get(0, part_bytes=0)
    yield get(0, max_bytes=0)
    yield get(0, max_bytes=-1)
    yield get(0, isolation_level=1)
    yield get(0, partition=7)
    yield get(0, "no-such-topic")
    until(follower_is_level)
    yield get(0, node=2)
    if version >= 9:
        yield get(0, epoch=0)
        yield get(0, epoch=77)
    if version >= 7:
        yield get(0, session_id=0, session_epoch=0)
        yield get(0, session_id=12345, session_epoch=3)
        yield get(0, session_id=12345, session_epoch=-1)
        yield get(0, session_id=12345, session_epoch=0)
