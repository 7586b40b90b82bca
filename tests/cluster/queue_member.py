"""Share groups made of single requests. A Queue is one group on one topic, and a Member is one
session at one broker. No member has to join: a leader does not check that."""
import dataclasses
import itertools

from messages import APIS, ask, decode, encode
from millrace_cluster import until
from raw import api
from raw.records import batch, batches

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
NOT_LEADER, INVALID_REQUEST, INVALID_RECORD_STATE = 6, 42, 121
COORDINATOR_MOVES = (14, 15, 16)
OF_GROUP = 32
NAMES = itertools.count()


class Queue:
    """Creates the topic `name`, unless `topic` names one, and the group `name`. `settings` are the
    group's, with _ for each dot. With start=None, share.auto.offset.reset decides the start."""

    def __init__(self, cluster, name, partitions=1, replicas=3, start=0, topic=None, **settings):
        self.cluster, self.group, self.partitions = cluster, name, partitions
        self.topic = topic or cluster.create_topic(name, partitions, replicas)
        self.topic_id = self.call("Metadata", 12, topics=[{"name": self.topic}])["topics"][0][
            "topic_id"]
        if settings:
            self.configure(**settings)
        if start is None:
            self.join_and_leave()
        else:
            self.reset(start)

    def call(self, name, version, node=None, **values):
        with self.cluster.connect(node or self.cluster.live()[0]) as conn:
            return ask(conn, name, version, **values)

    def at_coordinator(self, name, version, **values):
        def attempt():
            answer = self.call(name, version, self.cluster.coordinator(self.group), **values)
            whole = answer["groups"][0] if "groups" in answer else answer
            return whole["error_code"] not in COORDINATOR_MOVES and whole
        answer = until(attempt, what=f"an answer to {name}")
        assert answer["error_code"] == 0, answer
        return answer

    def configure(self, **settings):
        configs = [{"name": key.replace("_", "."), "value": str(value)}
                   for key, value in settings.items()]
        answer = self.call("IncrementalAlterConfigs", 1, resources=[
            {"resource_type": OF_GROUP, "resource_name": self.group, "configs": configs}])
        assert answer["responses"][0]["error_code"] == 0, answer

    def reset(self, start):
        self.at_coordinator("AlterShareGroupOffsets", 0, group_id=self.group, topics=[
            {"topic_name": self.topic, "partitions": [
                {"partition_index": p, "start_offset": start} for p in range(self.partitions)]}])

    def join_and_leave(self):
        member = {"group_id": self.group, "member_id": "joiner", "member_epoch": 0}

        def assigned():
            answer = self.at_coordinator("ShareGroupHeartbeat", 1, **member,
                                         subscribed_topic_names=[self.topic])
            member["member_epoch"] = answer["member_epoch"]
            return answer["assignment"] and answer["assignment"]["topic_partitions"]
        until(assigned, what="an assignment")
        self.at_coordinator("ShareGroupHeartbeat", 1, **{**member, "member_epoch": -1})

    def start_and_lag(self, partition=0):
        found = self.at_coordinator("DescribeShareGroupOffsets", 1, groups=[
            {"group_id": self.group, "topics": [
                {"topic_name": self.topic, "partitions": [partition]}]}])
        found = found["topics"][0]["partitions"][0]
        return found["start_offset"], found["lag"]

    def leader(self, partition=0):
        return self.cluster.leader(self.topic, partition)

    def produce(self, values, partition=0, **fields):
        """Appends one batch. `values` may be a number of records; `fields` are those of batch()."""
        values = [b"x"] * values if isinstance(values, int) else values
        self.append(batch(values, **fields), partition)

    def append(self, records, partition=0, **fields):
        with self.cluster.connect(self.leader(partition)) as conn:
            answer = api.produce(conn, self.topic, records, partition=partition, **fields)
        assert answer.error == 0, answer

    def member(self, node=None, **fields):
        return Member(self, node or self.leader(), **fields)


@dataclasses.dataclass
class Got:
    """The answer to a ShareFetch or a ShareAcknowledge. The properties are about partition 0."""
    answer: dict

    def part(self, partition=0):
        return next((p for t in self.answer["responses"] for p in t["partitions"]
                     if p["partition_index"] == partition), {})

    @property
    def error(self):
        return self.answer["error_code"] or self.part().get("error_code", 0)

    @property
    def ack_error(self):
        return self.part().get("acknowledge_error_code", 0)

    @property
    def ranges(self):
        """(first offset, last offset, delivery count) of what was acquired."""
        return [tuple(r.values()) for r in self.part().get("acquired_records", [])]

    @property
    def offsets(self):
        return [o for first, last, _ in self.ranges for o in range(first, last + 1)]

    @property
    def batches(self):
        return batches(self.part().get("records"))

    @property
    def records(self):
        """(offset, key, value, headers) of what was acquired."""
        offsets = set(self.offsets)
        return [r for b in self.batches for r in b.records() if r[0] in offsets]


class Member:
    """An acknowledgement is (first offset, last offset, type ...), and is for partition 0."""

    def __init__(self, queue, node, name=None, version=2, partitions=(0,), **connection):
        self.queue, self.node, self.version, self.partitions = queue, node, version, partitions
        self.name = name or f"member-{next(NAMES)}"
        self.conn = queue.cluster.connect(node, **connection)
        self.epoch = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.conn.close()

    def send(self, name, acks=(), partitions=(0,), epoch=None, **fields):
        """Sends a request, and returns the function that waits for its answer."""
        if epoch is None:
            epoch, self.epoch = self.epoch, self.epoch + 1
        batches_ = [{"first_offset": first, "last_offset": last, "acknowledge_types": types}
                    for first, last, *types in acks]
        values = {"group_id": self.queue.group, "member_id": self.name,
                  "share_session_epoch": epoch, "topics": [
                      {"topic_id": self.queue.topic_id, "partitions": [
                          {"partition_index": p, "acknowledgement_batches": [] if p else batches_}
                          for p in partitions]}], **fields}
        key = APIS[name].key
        number = self.conn.send(key, self.version, encode(name, self.version, values))

        def answer():
            frame = self.conn.receive(key, self.version, number)
            return Got(decode(name, self.version, frame.data[frame.position:]))
        return answer

    def ask(self, count=500, wait_ms=0, acks=(), exact=False, **fields):
        """Sends a ShareFetch, and returns the function that waits for its answer."""
        return self.send("ShareFetch", acks, **{
            "partitions": self.partitions, "max_records": count, "batch_size": count,
            "max_wait_ms": wait_ms, "min_bytes": 1, "share_acquire_mode": int(exact), **fields})

    def fetch(self, *args, **fields):
        return self.ask(*args, **fields)()

    def take(self, count=500, **fields):
        """Fetches until there are records."""
        def attempt():
            got = self.fetch(count, 500, **fields)
            return got.ranges and got
        return until(attempt, what="records")

    def ack(self, *acks, **fields):
        """Returns the error."""
        renews = any(RENEW in types for _, _, *types in acks)
        return self.send("ShareAcknowledge", acks, **{"is_renew_ack": renews, **fields})().error

    def answer(self, got, kind=ACCEPT):
        assert self.ack(*((first, last, kind) for first, last, _ in got.ranges)) == 0

    def close(self, *acks):
        """Closes the session, and returns the error."""
        return self.ack(*acks, epoch=-1)
