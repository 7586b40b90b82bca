"""Members that restart, or change their protocol or their settings, one after the other."""
import contextlib
import time

import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition

from messages import ask
from millrace_cluster import until
from model import MODEL
from raw import consumer_groups, groups

CLIENTS = 0  # the host of this program
STATIC = {"group.instance.id": "i"}
COOPERATIVE = {"partition.assignment.strategy": "cooperative-sticky"}


class Members(contextlib.AbstractContextManager):
    """Consumers of the topic t in the group g, and what happened to them."""

    def __init__(self, cluster):
        self.cluster, self.running = cluster, []
        self.read, self.lost = [], []

    def __exit__(self, *_):
        for consumer in self.running:
            consumer.close()

    def make(self, protocol, settings=None):
        self.running.append(Consumer({
            "bootstrap.servers": self.cluster.bootstrap(), "group.id": "g",
            "group.protocol": protocol, "auto.offset.reset": "earliest",
            "auto.commit.interval.ms": 600000, **(settings or {})}))
        return self.running[-1]

    def start(self, protocol, settings=None):
        consumer = self.make(protocol, settings)
        consumer.subscribe(["t"], on_lost=lambda _, partitions: self.lost.extend(partitions))
        return consumer

    def stop(self, consumer):
        self.running.remove(consumer)
        consumer.close()

    def owned(self):
        """Lets each consumer poll, and returns how many partitions it has."""
        for consumer in self.running:
            if (record := consumer.poll(0.05)) is not None:
                assert record.error() is None
                self.read.append(record.offset())
        return [len(consumer.assignment()) for consumer in self.running]

    def reach(self, *counts):
        until(lambda: self.owned() == list(counts), what=f"members with {counts} partitions")


@pytest.fixture
def members(cluster):
    cluster.create_topic("t", 6)
    with Members(cluster) as made:
        yield made


def coordinator(cluster):
    return cluster.connect(cluster.coordinator("g"))


def described(cluster):
    with coordinator(cluster) as conn:
        return consumer_groups.describe(conn, "g")


@pytest.mark.parametrize("strategy", ["range", "cooperative-sticky"])
@pytest.mark.parametrize("ahead", ["nobody", "a classic member"])
def test_a_member_that_is_behind_can_commit_when_its_group_becomes_classic(cluster, members,
                                                                           strategy, ahead):
    settings = {"partition.assignment.strategy": strategy}
    members.start("classic", settings | {"heartbeat.interval.ms": 10000})
    members.reach(6)
    cluster.write("t", [b"once"] * 3)
    until(lambda: members.owned() and len(members.read) == 3)
    last = consumer_groups.Member(lambda: coordinator(cluster), "g", "last", ["t"])
    assert last.join().error == 0
    if ahead != "nobody":
        members.start("classic", settings)
        until(lambda: members.owned() and (g := described(cluster)).assignment_epoch > last.epoch
              and any(m.epoch == g.epoch for m in g.members.values()))
        time.sleep(0.1)  # it has its answers
    assert last.beat(epoch=-1).error == 0
    members.reach(*([6] if ahead == "nobody" else [3, 3]))
    for _ in range(600):
        members.owned()
    assert (members.read, members.lost) == ([0, 1, 2], [])
    with coordinator(cluster) as conn:
        assert groups.describe_group(conn, "g").state == "Stable"  # it is a classic group


def test_the_last_static_member_returns_to_the_classic_protocol_without_an_error(cluster, members):
    members.start("classic")
    members.reach(6)
    static = members.start("consumer", STATIC)
    members.reach(3, 3)
    members.stop(static)
    members.start("classic", STATIC)
    until(lambda: members.owned() == [3, 3] and described(cluster).error != 0)
    assert members.lost == []


@pytest.mark.parametrize("named", [{"member_id": "", "group_instance_id": "i"},
                                   {"member_id": "dead", "group_instance_id": None}])
def test_an_administrator_removes_a_member_of_the_consumer_protocol(cluster, members, named):
    dead = consumer_groups.Member(lambda: coordinator(cluster), "g", "dead", ["t"], instance="i")
    until(lambda: dead.join().error == 0)
    with coordinator(cluster) as conn:
        answer = ask(conn, "LeaveGroup", 4, group_id="g", members=[named])
    assert answer["members"][0]["error_code"] == 0
    members.start("consumer", STATIC)
    members.reach(6)


@pytest.mark.parametrize("settings", [{"group_consumer_max_size": 2}])
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_static_member_restarts_in_a_full_group(members, protocol):
    members.start("consumer")
    members.reach(6)
    static = members.start(protocol, STATIC)
    members.reach(3, 3)
    members.stop(static)
    members.start(protocol, STATIC)
    members.reach(3, 3)


def test_a_classic_member_keeps_its_partitions_if_it_commits_while_it_joins(cluster, members):
    old = members.start("classic", COOPERATIVE)
    members.reach(6)
    members.start("consumer")
    members.reach(3, 3)
    members.start("consumer")
    keeps = min(old.assignment(), key=lambda p: p.partition)
    refused = []

    def commit_and_look():
        for _ in range(20):
            try:
                old.commit(offsets=[TopicPartition("t", keeps.partition, 0)], asynchronous=False)
            except KafkaException as error:
                refused.append(error.args[0].name())
            old.poll(0)
        for consumer in members.running:
            consumer.poll(0)
        return [len(consumer.assignment()) for consumer in members.running] == [2, 2, 2]

    until(commit_and_look, pause_s=0)
    assert (refused, members.lost) == ([], [])


def test_static_members_change_their_assignor_by_a_restart(cluster, members):
    def start(name, assignor):
        return members.start("consumer", {"group.instance.id": name,
                                          "group.remote.assignor": assignor})

    b = start("b", "uniform")
    members.reach(6)
    a = start("a", "uniform")
    members.reach(3, 3)
    for consumer, name in ((a, "a"), (b, "b")):
        members.stop(consumer)
        start(name, "range")
        members.reach(3, 3)
    until(lambda: members.owned() and
          {p.partition for p in members.running[0].assignment()} == {0, 1, 2}, what="ranges")


@pytest.mark.parametrize("settings", [{"offsets_retention_minutes": 5,
                                       "offsets_retention_check_interval_ms": 10000}])
def test_a_classic_member_that_is_refused_does_not_make_offsets_expire(cluster, members):
    consumer = members.start("consumer")
    members.reach(6)
    consumer.commit(offsets=[TopicPartition("t", 0, 0)], asynchronous=False)
    for _ in range(40):
        time.sleep(10)
        members.owned()
    members.stop(consumer)
    with coordinator(cluster) as conn:
        assert groups.join_group(conn, "g", session_ms=1).error == 26  # INVALID_SESSION_TIMEOUT
        time.sleep(30)
        assert groups.offset_fetch(conn, "g", {"t": [0]})["t", 0].offset == 0


def test_a_static_member_does_not_inherit_a_pattern_or_an_assignor(cluster, members):
    """Java's consumer leaves out the fields that it does not use."""
    cluster.create_topic("former", 1)

    def join(name, **fields):
        member = consumer_groups.Member(lambda: coordinator(cluster), "g", name, instance="i",
                                        **fields)
        until(lambda: member.join().error == 0)
        return member

    assert join("old", topics=[], regex="form.*", assignor="range").beat(epoch=-2).error == 0
    new = join("new", topics=["t"])
    until(lambda: new.beat() and described(cluster).state == "Stable")
    assert (len(new.partitions()), described(cluster).assignor) == (6, "uniform")


def test_a_static_member_joins_again_if_its_coordinator_dies_before_the_answer(cluster, members):
    consumer = members.make("consumer", STATIC | {"socket.timeout.ms": 10000})
    consumer.committed([TopicPartition("t", 0)])  # it is connected now
    node = cluster.coordinator("g")
    MODEL.links[node][CLIENTS].is_cut = True
    consumer.subscribe(["t"])
    time.sleep(2)
    cluster.cut_power(node)
    assert len(until(lambda: described(cluster).members)) == 1
    members.reach(6)


def test_a_cooperative_group_of_librdkafka_moves_to_the_consumer_protocol(members):
    members.start("classic", COOPERATIVE)
    members.reach(6)
    members.start("classic", COOPERATIVE)
    members.reach(3, 3)  # from its second assignment on, a member's assignment has data
    members.start("consumer")
    members.reach(2, 2, 2)
    assert members.lost == []


@pytest.mark.parametrize("settings", [{"group_consumer_assignment_interval_ms": 15000}])
def test_a_classic_member_reads_while_the_next_assignment_has_to_wait(cluster, members):
    """If its SyncGroup were refused until then, it would join again and again without a pause."""
    members.start("classic", {"partition.assignment.strategy": "range"})
    members.reach(6)
    for name in ("first", "second"):
        other = consumer_groups.Member(lambda: coordinator(cluster), "g", name, ["nothing"])
        assert other.join().error == 0
    began = time.monotonic()
    until(lambda: members.owned() and time.monotonic() > began + 4)  # it was told to join again
    cluster.write("t", [b"soon"])
    until(lambda: members.owned() and members.read)
    assert time.monotonic() < began + 10
    until(lambda: members.owned() and (g := described(cluster)).assignment_epoch == g.epoch)
