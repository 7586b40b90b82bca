"""Share groups (KIP-932): members, sessions, acknowledgements, offsets and dead letters."""
import base64
import uuid

from cases_admin import GROUP, SET, newest, resource, versions
from cases_groups import topic_id
from cases_steps import append, delete_records
from cases_txns import Producer
from compare import by
from millrace_cluster import until
from raw.records import batches

STRANGE = uuid.UUID(int=7)
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
OPEN, CLOSE = 0, -1
RECORD_LIMIT = {"share_acquire_mode": 1}
RENEWING = {"is_renew_ack": True, "max_wait_ms": 0, "min_bytes": 0, "max_bytes": 0,
            "max_records": 0, "batch_size": 0}


class Queue:
    """A share group on a new topic, whose first partition node 1 leads. Members have one letter."""

    def __init__(self, side, version=2, partitions=1, **settings):
        self.side, self.version = side, version
        self.name, self.topic = side.name("g"), side.topic(partitions)
        self.topic_id = topic_id(side, self.topic)
        self.epochs, self.sessions = {}, {}
        settings = {"share.auto.offset.reset": "earliest", "share.assignment.interval.ms": 0,
                    **{key.replace("_", "."): value for key, value in settings.items()}}
        answer = side.change(1, "IncrementalAlterConfigs", 1, resources=[resource(
            GROUP, self.name, *((key, SET, str(value)) for key, value in settings.items()))])
        assert answer["responses"][0]["error_code"] == 0, answer

    def ask(self, name, version, **values):
        return self.side.at_coordinator(self.name, name, version, **values)

    @staticmethod
    def id(member):
        return base64.urlsafe_b64encode(member.encode() * 16).decode().rstrip("=")

    def beat(self, member, epoch=None, **fields):
        answer = self.ask("ShareGroupHeartbeat", 1, **{
            "group_id": self.name, "member_id": self.id(member),
            "member_epoch": self.epochs[member] if epoch is None else epoch, **fields})
        if answer["error_code"] == 0:
            self.epochs[member] = answer["member_epoch"]
        return answer

    def join(self, *members):
        """Returns when each has a partition."""
        for member in members:
            self.beat(member, 0, subscribed_topic_names=[self.topic])

        def assigned():
            for member in members:
                self.beat(member)
            return all(self.assigned())
        until(assigned)
        return self

    def describe(self, **more):
        group = self.ask("ShareGroupDescribe", 1, group_ids=[self.name], **more)["groups"][0]
        return {**group, "group_epoch": None, "assignment_epoch": None, "members": [
            {**m, "client_host": "", "member_epoch": None}
            for m in by("member_id", group["members"])]}

    def assigned(self):
        return sorted(sum(len(t["partitions"]) for t in m["assignment"]["topic_partitions"])
                      for m in self.describe()["members"])

    def put(self, *counts):
        """Appends one batch for each count."""
        for count in counts:
            append(self.side, self.topic, *[b"x"] * count)
        return self

    def send(self, name, member, acks, epoch=None, node=1, where=None, **fields):
        """An acknowledgement is (first, last, type, ...). The answer is made short."""
        epoch = self.sessions.get(member, OPEN) if epoch is None else epoch
        identifier, index = where or (self.topic_id, 0)
        answer = self.side.call(node, name, self.version, **{
            "group_id": self.name, "member_id": self.id(member), "share_session_epoch": epoch,
            "topics": [{"topic_id": identifier, "partitions": [{
                "partition_index": index, "acknowledgement_batches": [
                    {"first_offset": first, "last_offset": last, "acknowledge_types": types}
                    for first, last, *types in acks]}]}], **fields})
        if answer["error_code"] == 0 and node == 1:
            self.sessions[member] = epoch + 1
        parts = [p for t in answer["responses"] for p in t["partitions"]]
        return {"error": answer["error_code"],
                "errors": [p[key] for p in parts for key in ("error_code", "acknowledge_error_code")
                           if p.get(key)],
                "leaders": [p["current_leader"]["leader_id"] for p in parts
                            if p["error_code"] == 6],
                "acquired": merged(r for p in parts for r in p.get("acquired_records", ()))}

    def fetch(self, member, *acks, **fields):
        return self.send("ShareFetch", member, acks, **{
            "max_wait_ms": 100, "min_bytes": 1, "max_records": 500, "batch_size": 500, **fields})

    def take(self, member, **fields):
        """Fetches until records come, and returns their ranges."""
        return until(lambda: self.fetch(member, **fields)["acquired"])

    def ack(self, member, *acks, **fields):
        return self.send("ShareAcknowledge", member, acks, **fields)

    def offsets(self, version=1, topics=None):
        group = self.ask("DescribeShareGroupOffsets", version, groups=[
            {"group_id": self.name, "topics": topics}])["groups"][0]
        return {**group, "topics": [{**t, "partitions": by("partition_index", t["partitions"])}
                                    for t in by("topic_name", group["topics"])]}

    def reset(self, offset, topic=None, partition=0):
        return self.ask("AlterShareGroupOffsets", 0, group_id=self.name, topics=[{
            "topic_name": topic or self.topic,
            "partitions": [{"partition_index": partition, "start_offset": offset}]}])


def merged(ranges):
    """Returns [first, last, delivery count]. Where a broker splits a range has no meaning."""
    out = []
    for r in ranges:
        if out and out[-1][1:] == [r["first_offset"] - 1, r["delivery_count"]]:
            out[-1][1] = r["last_offset"]
        else:
            out.append([r["first_offset"], r["last_offset"], r["delivery_count"]])
    return out


@versions("ShareGroupHeartbeat")
def share_group_heartbeat(side, version):
    q = Queue(side, partitions=3)
    topics = {"subscribed_topic_names": [q.topic]}
    yield q.beat("a", 1)["error_code"]
    for wrong in ({}, {"subscribed_topic_names": []}, {**topics, "member_id": ""},
                  {**topics, "rack_id": ""}):
        yield q.beat("a", 0, **wrong)["error_code"]
    yield {**q.beat("a", 0, **topics), "member_epoch": None, "assignment": None}
    yield q.join("a").assigned()
    yield {**q.beat("a"), "member_epoch": None}
    for member, epoch in (("a", 77), ("z", 1), ("z", -1), ("a", -2)):
        yield q.beat(member, epoch)["error_code"]
    q.join(*"abc")
    yield q.assigned()
    yield q.beat("a", -1)


@versions("ShareGroupDescribe")
def share_group_describe(side, version):
    q = Queue(side)
    yield q.describe()
    q.beat("a", 0, subscribed_topic_names=[q.topic], rack_id="r")
    yield q.join("a").describe(include_authorized_operations=True)
    yield [one for one in q.ask("ListGroups", 5)["groups"] if one["group_id"] == q.name]
    yield q.ask("DeleteGroups", 2, groups_names=[q.name])
    yield q.ask("DescribeGroups", 6, groups=[q.name])["groups"][0]["error_code"]
    yield q.ask("JoinGroup", 3, group_id=q.name, session_timeout_ms=30000, protocol_type="consumer",
                protocols=[{"name": "range", "metadata": b""}])["error_code"]
    yield q.ask("OffsetCommit", 9, group_id=q.name, topics=[
        {"name": q.topic, "partitions": [{"partition_index": 0}]}])
    q.beat("a", -1)
    yield q.describe()
    yield q.ask("DeleteGroups", 2, groups_names=[q.name])
    yield q.describe()


@versions("ShareFetch")
def share_fetch(side, version):
    q = Queue(side, version).join("a", "b").put(3, 3, 3)
    yield q.take("a", max_records=4)
    yield q.take("b")
    yield q.fetch("a", (0, 2, ACCEPT), (3, 5, ACCEPT, RELEASE, REJECT))
    yield q.fetch("a", (6, 8, ACCEPT))
    yield q.fetch("a", epoch=77)
    yield q.fetch("c", epoch=1)
    yield q.fetch("c", (0, 0, ACCEPT))
    yield q.fetch("c", member_id="")
    yield q.fetch("c", group_id=None)
    yield q.fetch("c", node=2)
    yield q.fetch("d", where=(STRANGE, 0))
    yield q.fetch("b", epoch=OPEN)  # it keeps its records
    yield q.fetch("b", (6, 6, ACCEPT), epoch=CLOSE)
    yield q.take("a")
    yield q.fetch("b", epoch=2)


@versions("ShareAcknowledge")
def share_acknowledge(side, version):
    q = Queue(side, version).join("a", "b").put(10)
    yield q.ack("a", (0, 0, ACCEPT), epoch=1)
    yield q.take("a")
    yield q.fetch("b")
    yield q.ack("a", (0, 0, ACCEPT), epoch=OPEN)
    yield q.ack("a", (0, 0, ACCEPT), epoch=77)
    yield q.ack("b", (0, 0, ACCEPT))
    for acks in ([(3, 3, ACCEPT)], [(3, 3, ACCEPT)], [(2, 4, ACCEPT)], [(5, 4, ACCEPT)],
                 [(5, 5, ACCEPT), (4, 4, ACCEPT)], [(4, 6, ACCEPT, ACCEPT)], [(4, 4)], [(4, 4, 9)],
                 [(4, 4, RENEW)], [(9, 10, ACCEPT)], [(20, 20, ACCEPT)], [(0, 2, ACCEPT)],
                 [(0, 0, ACCEPT)], [(4, 4, GAP), (5, 6, RELEASE, REJECT)]):
        yield q.ack("a", *acks)
    yield q.ack("a", (0, 0, ACCEPT), where=(STRANGE, 0))
    yield q.take("b")
    yield q.ack("a", (7, 7, ACCEPT), epoch=CLOSE)
    yield q.take("b")


@newest("ShareFetch")
def share_records_one_by_one_and_renewed(side, version):
    q = Queue(side).join("a", "b").put(5)
    yield q.take("a", max_records=2, **RECORD_LIMIT)
    yield q.take("b", max_records=1, **RECORD_LIMIT)
    yield q.ack("a", (0, 0, RENEW), is_renew_ack=True)
    yield q.ack("a", (2, 2, RENEW), is_renew_ack=True)
    yield q.fetch("a", (0, 1, RENEW, ACCEPT), **RENEWING)
    yield q.fetch("a", (0, 0, RENEW), is_renew_ack=True)
    q = Queue(side, share_renew_acknowledge_enable="false").join("a").put(1)
    q.take("a")
    yield q.ack("a", (0, 0, RENEW), is_renew_ack=True)


@newest("ShareFetch")
def share_deliveries_get_smaller_up_to_the_limit(side, version):
    q = Queue(side).join("a").put(8)
    for _ in range(7):
        ranges = q.take("a")
        yield ranges
        q.ack("a", *((first, last, RELEASE) for first, last, _ in ranges))


@newest("ShareFetch")
def share_records_that_are_aborted_or_deleted(side, version):
    q = Queue(side, share_isolation_level="read_committed").join("a")
    producer = Producer(side)
    producer.add(q.topic, 0)
    producer.produce(q.topic)
    q.put(2)
    yield q.fetch("a")
    producer.end(committed=False)
    yield [[first, min(last, 2), count] for first, last, count in q.take("a") if first <= 2]
    q = Queue(side).join("a").put(2, 2, 2)
    yield q.take("a", max_records=1)
    delete_records(side, q.topic, 4)
    yield q.ack("a", (0, 1, ACCEPT))
    yield q.take("a")


@versions("DescribeShareGroupOffsets")
def describe_share_group_offsets(side, version):
    q = Queue(side)
    asked = [{"topic_name": q.topic, "partitions": [0]}, {"topic_name": "none", "partitions": [0]}]
    yield q.offsets(version)
    yield q.offsets(version, asked)
    yield q.join("a").offsets(version)
    q.put(5, 5).take("a")
    q.ack("a", (0, 2, ACCEPT))
    q.ack("a", (6, 7, REJECT))  # Kafka's start offset can be one write behind
    yield q.offsets(version)
    yield q.offsets(version, asked)


@versions("AlterShareGroupOffsets")
def alter_share_group_offsets(side, version):
    q = Queue(side).put(5, 5)
    yield q.reset(5)
    yield [q.describe()["group_state"], q.offsets()]
    yield q.reset(0, "none")
    yield q.reset(0, partition=7)
    yield q.join("a").take("a")
    yield q.reset(0)
    q.ack("a", (5, 9, ACCEPT), epoch=CLOSE)
    q.beat("a", -1)
    yield q.reset(0)
    yield q.offsets()  # Kafka's leader may deliver by the old state for a while


@versions("DeleteShareGroupOffsets")
def delete_share_group_offsets(side, version):
    q = Queue(side).put(2)

    def delete(*topics):
        answer = q.ask("DeleteShareGroupOffsets", version, group_id=q.name,
                       topics=[{"topic_name": name} for name in topics])
        return {**answer, "responses": by("topic_name", answer["responses"])}

    yield delete(q.topic)
    q.join("a").take("a")
    yield delete(q.topic)
    q.ack("a", (0, 1, ACCEPT), epoch=CLOSE)
    q.beat("a", -1)
    yield delete(q.topic, "none", side.topic())
    yield q.offsets()


@newest("ShareAcknowledge")
def share_dead_letters(side, version):
    letters = f"dlq.{side.name('t')}"
    side.change(1, "CreateTopics", 5, timeout_ms=10000, topics=[{
        "name": letters, "num_partitions": -1, "replication_factor": -1,
        "assignments": [{"partition_index": 0, "broker_ids": [2, 3, 1]}],
        "configs": [{"name": "errors.deadletterqueue.group.enable", "value": "true"}]}])

    def written(offset):
        answer = side.call(2, "Fetch", 12, max_wait_ms=100, min_bytes=1, topics=[{
            "topic": letters, "partitions": [
                {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 100000}]}])
        return [[key, value, sorted((name.decode(), text.decode()) for name, text in headers
                                    if name != b"__dlq.errors.topic.id")]  # Kafka lacks it
                for one in batches(answer["responses"][0]["partitions"][0]["records"])
                for _, key, value, headers in one.records()]

    for offset, (copy, answers) in enumerate((("false", [REJECT]), ("true", [RELEASE, RELEASE]))):
        q = Queue(side, share_delivery_count_limit=2, errors_deadletterqueue_topic_name=letters,
                  errors_deadletterqueue_copy_record_enable=copy).join("a").put(1)
        for answer in answers:
            q.take("a")
            yield q.ack("a", (0, 0, answer))
        yield until(lambda offset=offset: written(offset))
        yield q.fetch("a")


@versions("ShareGroupHeartbeat")
def share_groups_beside_other_kinds(side, _):
    def commit(q):
        return q.ask("OffsetCommit", 9, group_id=q.name, topics=[
            {"name": q.topic, "partitions": [{"committed_metadata": ""}]}])
    q, other = Queue(side), Queue(side)
    q.reset(0)
    yield commit(q)
    yield q.ask("OffsetFetch", 8, groups=[{"group_id": q.name, "topics": None}])
    yield q.ask("OffsetDelete", 0, group_id=q.name, topics=[])
    yield q.ask("DescribeGroups", 6, groups=[q.name])
    yield q.ask("ConsumerGroupDescribe", 1, group_ids=[q.name])
    yield q.ask("JoinGroup", 9, group_id=q.name, session_timeout_ms=10000,
                protocol_type="consumer", protocols=[{"name": "range"}])["error_code"]
    yield q.ask("Heartbeat", 4, group_id=q.name, member_id="m")
    yield q.ask("ConsumerGroupHeartbeat", 1, group_id=q.name, member_id="m",
                rebalance_timeout_ms=1000, subscribed_topic_names=[], topic_partitions=[])
    yield [g for g in q.ask("ListGroups", 5)["groups"] if g["group_id"] == q.name]
    yield q.ask("DeleteGroups", 2, groups_names=[q.name])
    commit(other)
    refused = other.beat("a", 0, subscribed_topic_names=[other.topic])
    yield refused["error_code"], refused["member_id"], refused["member_epoch"]
    yield other.reset(0)
