"""The coordinator of share groups: members, names, offsets and settings."""
import subprocess

import pytest

from commands import BINARY
from millrace_cluster import until
from queue_member import OF_GROUP, Queue

NO_MEMBER, NO_GROUP, FENCED, INVALID_CONFIG = 25, 69, 110, 40
OF_BROKER, INVALID_TOPIC = 4, 17


@pytest.fixture(scope="module")
def settings():
    return {"group_share_min_session_timeout_ms": 500, "group_share_min_heartbeat_interval_ms": 50,
            "group_share_assignment_interval_ms": 0, "group_initial_rebalance_delay_ms": 0}


def answer_of(queue, name, version, **values):
    """The coordinator's answer, also with an error."""
    def attempt():
        answer = queue.call(name, version, queue.cluster.coordinator(queue.group), **values)
        whole = (answer.get("groups") or answer.get("results") or [answer])[0]
        return whole["error_code"] not in (14, 15, 16) and whole
    return until(attempt, what=f"an answer to {name}")


class Beating:
    def __init__(self, queue, name):
        self.queue, self.name, self.epoch, self.has = queue, name, 0, []

    def beat(self, epoch=None):
        epoch = self.epoch if epoch is None else epoch
        answer = answer_of(self.queue, "ShareGroupHeartbeat", 1, group_id=self.queue.group,
                           member_id=self.name, member_epoch=epoch,
                           subscribed_topic_names=None if epoch else [self.queue.topic])
        if answer["error_code"] == 0:
            self.epoch = answer["member_epoch"]
        if answer["assignment"]:
            self.has = [p for t in answer["assignment"]["topic_partitions"]
                        for p in t["partitions"]]
        return answer["error_code"]

    def awaits(self, count):
        until(lambda: self.beat() == 0 and len(self.has) == count, what=f"{count} partitions")


def described(queue):
    return answer_of(queue, "ShareGroupDescribe", 1, group_ids=[queue.group])


def all_offsets(queue):
    found = answer_of(queue, "DescribeShareGroupOffsets", 1,
                      groups=[{"group_id": queue.group, "topics": None}])
    return [(p["start_offset"], p["lag"]) for t in found["topics"] for p in t["partitions"]]


def change(queue, kind, name, key, value):
    return queue.call("IncrementalAlterConfigs", 1, resources=[
        {"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": value}]}
    ])["responses"][0]["error_code"]


def test_c58_members_share_the_partitions_and_a_silent_one_is_removed(shared):
    queue = Queue(shared, "silent", 4, share_session_timeout_ms=2000,
                  share_heartbeat_interval_ms=100, share_assignment_wide="false")
    one, other = Beating(queue, "one"), Beating(queue, "other")
    one.awaits(4)
    other.awaits(2)
    one.awaits(2)
    assert sorted(one.has + other.has) == [0, 1, 2, 3]
    assert one.beat(one.epoch + 1) == FENCED
    one.awaits(4)
    assert other.beat() == NO_MEMBER
    assert [m["member_id"] for m in described(queue)["members"]] == ["one"]
    assert one.beat(-1) == 0 and described(queue)["group_state"] == "Empty"


def test_a_worker_gets_all_jobs_beside_members_that_take_none(shared):
    queue = Queue(shared, "beside", 3)
    for name in ("busy", "dead"):
        assert Beating(queue, name).beat() == 0
    for partition in range(3):
        queue.produce(2, partition)
    jobs = subprocess.check_output([BINARY, "queue", "consume", queue.group, queue.topic, "-c", "6",
                                    "--timeout", "15000", "-b", shared.bootstrap()])
    assert len(jobs.split()) == 6


def test_members_keep_epoch_and_partitions_when_their_coordinator_dies(shared):
    queue = Queue(shared, "moved", 3)
    member = Beating(queue, "one")
    member.awaits(3)
    before, node = described(queue), shared.coordinator(queue.group)
    shared.kill(node)
    until(lambda: shared.coordinator(queue.group) != node)
    assert member.beat() == 0 and described(queue) == before
    shared.start(node)
    shared.await_isr(queue.topic, 3)


def test_an_added_partition_begins_at_its_first_record(shared):
    queue = Queue(shared, "grown", start=None)
    assert queue.call("CreatePartitions", 3, timeout_ms=10000, topics=[
        {"name": queue.topic, "count": 2, "assignments": None}])["results"][0]["error_code"] == 0
    queue.produce(3, partition=1)
    until(lambda: all_offsets(queue) == [(-1, -1), (0, 3)], what="a lag without members")
    Beating(queue, "one").awaits(2)


def test_a_topic_that_is_created_anew_under_a_member_begins_at_its_first_record(shared):
    queue = Queue(shared, "purged", start=None)
    member = Beating(queue, "one")
    member.awaits(1)
    queue.call("DeleteTopics", 6, timeout_ms=10000, topics=[{"name": queue.topic}])
    shared.create_topic(queue.topic)
    queue.produce(3)
    until(lambda: member.beat() == 0 and all_offsets(queue) == [(0, 3)])


def test_a_transaction_commits_no_offsets_for_a_share_group(shared):
    queue = Queue(shared, "kinds")
    answer = queue.call("TxnOffsetCommit", 3, shared.coordinator(queue.group), group_id=queue.group,
                        transactional_id="t", topics=[{"name": queue.topic, "partitions": [{}]}])
    assert answer["topics"][0]["partitions"][0]["error_code"] == NO_GROUP


def test_no_group_reads_the_topic_that_its_acknowledgements_go_to(shared):
    queue = Queue(shared, "circle")
    queue.produce(1)
    with queue.member() as member:
        member.take()
    queue.topic = "__millrace_queues"
    assert Beating(queue, "one").beat() == INVALID_TOPIC
    answer = answer_of(queue, "AlterShareGroupOffsets", 0, group_id=queue.group, topics=[
        {"topic_name": queue.topic, "partitions": [{"partition_index": 0, "start_offset": 0}]}])
    assert answer["responses"][0]["partitions"][0]["error_code"] == INVALID_TOPIC


def test_offset_fetch_shows_the_lag_if_the_group_wants_that(shared):
    queue = Queue(shared, "scaled", 3)
    queue.produce(10)
    queue.produce(4, partition=2)
    with queue.member() as member:
        member.take()
        assert member.ack((3, 9, 1)) == 0

        def fetched(version, topics):
            asked = {"group_id": queue.group, "topics": topics}
            found = answer_of(queue, "OffsetFetch", version, **asked, groups=[asked])
            return [p["committed_offset"] for t in found["topics"] for p in t["partitions"]]
        named = [{"name": queue.topic, "partition_indexes": [0, 1, 2]}]
        assert fetched(7, named) == [-1] * 3
        queue.configure(share_offset_fetch_enable="true")
        for version in 7, 9:
            assert fetched(version, named) == fetched(version, None) == [7, 0, 0]


def test_bad_settings_are_refused_and_change_nothing(shared):
    queue = Queue(shared, "settings")
    for key, value in [
            ("share.record.lock.duration.ms", "14999"), ("share.delivery.count.limit", "11"),
            ("share.partition.max.record.locks", "4001"), ("share.session.timeout.ms", "499"),
            ("share.auto.offset.reset", "by_duration:PT"), ("share.retry.backoff.ms", "-1"),
            ("share.delivery.delay.ms", "1h"), ("share.ordering", "keys"), ("share.paused", "1"),
            ("share.session.timeout.ms", "5000"), ("streams.assignor.name", "other"),
            ("streams.num.warmup.replicas", "21"), ("streams.task.offset.interval.ms", "14999"),
            ("streams.acceptable.recovery.lag", "-1"), ("share.assignor.offload.enable", "1"),
            ("errors.deadletterqueue.topic.name", "__mine"),
            ("errors.deadletterqueue.topic.name", "a b")]:
        assert change(queue, OF_GROUP, queue.group, key, value) == INVALID_CONFIG, key
    shown = queue.call("DescribeConfigs", 4, resources=[
        {"resource_type": OF_GROUP, "resource_name": queue.group, "configuration_keys": None}])
    assert not [c for c in shown["results"][0]["configs"] if c["config_source"] == 8]
    create = "errors.deadletterqueue.auto.create.topics.enable"
    assert [change(queue, OF_BROKER, "", create, value) for value in ("yes", "true")] == [42, 0]
    assert change(queue, OF_BROKER, "", "group.share.assignment.interval.ms", "15001") == 42
