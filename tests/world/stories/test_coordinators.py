"""Groups whose coordinator moves, or loses the quorum, at a bad moment."""
import contextlib
import sqlite3
import time

import pytest
from commands import run_at
from confluent_kafka import Consumer

from messages import ask
from millrace_cluster import until
from model import MODEL
from raw import consumer_groups, groups, streams_groups, wire

LOAD_IN_PROGRESS, NOT_COORDINATOR, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS = 14, 16, 25, 27
NAMES = [f"g{number}" for number in range(40)]


@pytest.fixture
def settings():
    return {"group_initial_rebalance_delay_ms": "0", "offsets_retention_check_interval_ms": 60000}


def only_member(cluster, group, **timeouts):
    with cluster.connect(cluster.coordinator(group)) as conn:
        me = until(lambda: (m := groups.join_fully(conn, group, **timeouts)).error == 0 and m)
        assert groups.sync_group(conn, group, me.generation, me.member).error == 0
    return me


def heartbeat(cluster, node, group, me):
    with contextlib.suppress(OSError, wire.Closed), cluster.connect(node) as conn:
        return groups.heartbeat(conn, group, me.generation, me.member)
    return None


def groups_that_stay(cluster):
    """Returns a node, and groups that it has again after the quorum was away."""
    first = cluster.controller()
    cluster.stop(first)
    cluster.start(first)
    time.sleep(5)
    node = next(n for n in cluster.ids() if n not in (first, cluster.controller()))
    return node, [group for group in NAMES if cluster.coordinator(group) == node]


def test_a_group_that_has_just_become_classic_rebalances_at_its_next_coordinator(cluster):
    topic = cluster.create_topic("t", 6)
    old, new = (Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "g",
                          "group.protocol": protocol}) for protocol in ("classic", "consumer"))

    def owned(*consumers):
        for consumer in consumers:
            consumer.poll(0.05)
        return [len(consumer.assignment()) for consumer in consumers]

    with contextlib.closing(old):
        old.subscribe([topic])
        until(lambda: owned(old) == [6])
        with contextlib.closing(new):
            new.subscribe([topic])
            until(lambda: owned(old, new) == [3, 3])
            node = cluster.coordinator("g")
        until(lambda: "moves to the classic protocol" in cluster.log(node), pause_s=0.005)
        cluster.stop(node)
        until(lambda: owned(old) == [6], what="an owner for each partition")


@pytest.mark.parametrize("strategy", ["range", "cooperative-sticky"])
def test_a_member_keeps_its_generation_when_its_group_becomes_classic(cluster, strategy):
    """Otherwise it loses its partitions without a commit, and records are read twice."""
    topic = cluster.create_topic("t", 2)
    common = {"bootstrap.servers": cluster.bootstrap(), "group.id": "g"}
    old = Consumer(common | {"partition.assignment.strategy": strategy,
                             "auto.offset.reset": "earliest", "auto.commit.interval.ms": 600000})
    new = Consumer(common | {"group.protocol": "consumer"})
    read, lost = [], []

    def owned(*consumers):
        for consumer in consumers:
            if (record := consumer.poll(0.05)) is not None:
                read.append(record.offset())
        return [len(consumer.assignment()) for consumer in consumers]

    with contextlib.closing(old):
        old.subscribe([topic], on_lost=lambda _, partitions: lost.extend(partitions))
        until(lambda: owned(old) == [2])
        with contextlib.closing(new):
            new.subscribe([topic])
            until(lambda: owned(old, new) == [1, 1])
            cluster.write(topic, [b"once"] * 3, old.assignment()[0].partition)
            until(lambda: owned(old) and len(read) == 3)
        until(lambda: owned(old) == [2], what="an owner for each partition")
        for _ in range(100):
            owned(old)
        assert (read, lost) == ([0, 1, 2], [])


def test_a_queue_awaits_its_topic_also_at_its_next_coordinator(cluster):
    member = {"group_id": "workers", "member_id": "m", "member_epoch": 0}

    def beat(**more):
        with (contextlib.suppress(OSError, wire.Closed),
              cluster.connect(cluster.coordinator("workers")) as conn):
            answer = ask(conn, "ShareGroupHeartbeat", 1, **member, **more)
            return answer["error_code"] == 0 and answer
        return None

    member["member_epoch"] = until(lambda: beat(subscribed_topic_names=["jobs"]))["member_epoch"]
    cluster.stop(cluster.coordinator("workers"))
    cluster.create_on("jobs", cluster.live()[:1], min_insync_replicas="1")
    cluster.write("jobs", [b"a job"] * 3)
    until(lambda: (answer := beat()) and answer["assignment"], what="an assignment")
    with cluster.connect(cluster.coordinator("workers")) as conn:
        found = ask(conn, "DescribeShareGroupOffsets", 0,
                    groups=[{"group_id": "workers", "topics": None}])
    assert found["groups"][0]["topics"][0]["partitions"][0]["start_offset"] == 0


def test_a_rebalance_does_not_time_out_while_the_quorum_is_away(cluster):
    timeouts = {"session_ms": 10000, "rebalance_ms": 10000}
    node, names = groups_that_stay(cluster)
    members = {group: only_member(cluster, group, **timeouts) for group in names}
    others = set(cluster.ids()) - {node}
    with contextlib.ExitStack() as newcomers:
        for group in names:
            conn = newcomers.enter_context(cluster.connect(node))
            name = groups.join_group(conn, group, "", **timeouts).member
            conn.send(wire.JOIN_GROUP, 4, groups.join_body(group, name, 4, **timeouts))
        time.sleep(0.1)
        for other in others:
            cluster.pause(other)
        time.sleep(15)
        for other in others:
            cluster.resume(other)
        time.sleep(5)
        stayed = [group for group in names if cluster.coordinator(group) == node]
        answers = {heartbeat(cluster, node, group, members[group]) for group in stayed}
    assert answers == {REBALANCE_IN_PROGRESS}


def test_no_session_ends_while_the_next_coordinator_waits_for_the_former_one(make_cluster):
    cluster = make_cluster(3, broker_session_timeout_ms=18000, group_initial_rebalance_delay_ms=0)
    cluster.create_topic("t", 3)
    members = {group: only_member(cluster, group, session_ms=6000) for group in NAMES}
    before = {group: cluster.coordinator(group) for group in NAMES}
    controller = cluster.controller()
    one, other = set(cluster.ids()) - {controller}
    MODEL.links[one][other].is_cut = MODEL.links[other][one].is_cut = True
    for _ in range(25):
        with cluster.connect(controller) as conn:
            nodes = {group: groups.find_coordinator(conn, group).node for group in NAMES}
        for group, me in members.items():
            assert heartbeat(cluster, nodes[group], group, me) != UNKNOWN_MEMBER_ID
            with contextlib.suppress(OSError, wire.Closed), cluster.connect(nodes[group]) as conn:
                synced = groups.sync_group(conn, group, me.generation, me.member)
                assert synced.error != LOAD_IN_PROGRESS, "Java's poll() throws on this error"
        time.sleep(2)
    assert any({before[group], nodes[group]} == {one, other} for group in NAMES)


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_member_whose_leaving_was_not_stored_goes_with_its_session(cluster, protocol):
    topic = cluster.create_topic("t", 1)
    node, names = groups_that_stay(cluster)
    leavings = []
    for group in names:
        if protocol == "consumer":
            member = consumer_groups.Member(lambda: cluster.connect(node), group, "m", [topic])
            until(lambda m=member: m.join().error == 0)
            leavings.append(lambda conn, g=group: conn.send(
                wire.CONSUMER_GROUP_HEARTBEAT, 1, consumer_groups.heartbeat_body(g, "m", -1)))
        else:
            name = only_member(cluster, group, session_ms=45000).member
            leavings.append(lambda conn, g=group, n=name: groups.leave_group(conn, g, n))
    others = set(cluster.ids()) - {node}
    with contextlib.ExitStack() as opened:
        conns = [opened.enter_context(cluster.connect(node)) for _ in names]
        for other in others:
            cluster.kill(other)
        for conn, leave in zip(conns, leavings, strict=True):
            leave(conn)
        until(lambda: "could not write a group's state" in cluster.log(node))
    time.sleep(1)
    for other in others:
        cluster.start_only(other)
    time.sleep(200)  # a group without members leaves the memory; a search; a session
    stayed = next(group for group in names if cluster.coordinator(group) == node)
    done = run_at(cluster.bootstrap(), "group", "reset", stayed, "--topic", topic,
                  "--to", "earliest", "--yes")
    assert done.returncode == 0, done.stderr


def test_offsets_that_cannot_be_read_end_no_consumer(make_cluster):
    """Java's consumer before 3.9 throws on COORDINATOR_NOT_AVAILABLE."""
    cluster = make_cluster(1)
    cluster.commit("g", cluster.create_topic("t", replicas=1), 0)
    time.sleep(5)  # the database has it
    with contextlib.closing(sqlite3.connect(cluster.data(1) / "quorum" / "metadata.db")) as db:
        db.execute("ALTER TABLE group_offsets RENAME TO away")
        with cluster.connect(1) as conn:
            errors = [groups.fetch_committed(conn, "g", topics).error
                      for topics in (None, {"t": [0]})]
    assert errors == [NOT_COORDINATOR] * 2


def streams_members(cluster):
    def call(**fields):
        with cluster.connect(cluster.coordinator("app")) as conn:
            return ask(conn, "StreamsGroupHeartbeat", 0, group_id="app", **fields)
    return streams_groups.Members(call, [streams_groups.subtopology(0, ["a", "b", "c", "d"])])


def test_a_topology_is_the_same_in_any_order_of_its_joins(cluster):
    members = streams_members(cluster)

    def join(member, *joins):
        members.subtopologies[0]["copartition_groups"] = [{"source_topics": j} for j in joins]
        return members.join(member)["error_code"]

    until(lambda: join("first", [1, 0], [2, 3]) == 0)
    cluster.stop(cluster.coordinator("app"))
    until(lambda: (error := join("second", [3, 2], [0, 1])) == 0 or error == 42)
    assert join("second", [3, 2], [0, 1]) == 0
    assert join("third", [0, 2], [1, 3]) == 42  # INVALID_REQUEST


def streams_described(cluster):
    with cluster.connect(cluster.coordinator("app")) as conn:
        return ask(conn, "StreamsGroupDescribe", 0, group_ids=["app"])["groups"][0]


def test_an_application_that_was_stopped_may_come_back_with_another_topology(cluster):
    members = streams_members(cluster)
    cluster.commit("app", cluster.create_topic("a", 2), 7)
    until(lambda: members.join("old")["error_code"] == 0)
    members.subtopologies = [streams_groups.subtopology(0, ["a"])]
    assert members.join("new")["error_code"] == 42  # INVALID_REQUEST
    assert members.beat("old", -1)["error_code"] == 0
    assert members.join("new")["error_code"] == 0
    until(lambda: members.beat("new") and "new" in members.tasks and members.counts("new")[0] == 2)
    cluster.stop(cluster.coordinator("app"))
    group = until(lambda: (found := streams_described(cluster))["error_code"] == 0 and found)
    assert group["topology"]["subtopologies"][0]["source_topics"] == ["a"]
    with cluster.connect(cluster.coordinator("app")) as conn:
        assert groups.offset_fetch(conn, "app", {"a": [0]})["a", 0].offset == 7


def test_a_streams_member_is_described_as_it_is(cluster):
    """It has a task until it has given it up, and no rack after a restart without one."""
    members = streams_members(cluster)
    members.subtopologies = [streams_groups.subtopology(0, [cluster.create_topic("a", 2)])]
    until(lambda: members.join("first", instance_id="i", rack_id="r")["error_code"] == 0)
    members.beat("first", -2, instance_id="i")
    members.join("again", instance_id="i")
    until(lambda: members.beat("again") and "again" in members.tasks and members.counts("again")[0])
    members.join("second")
    until(lambda: members.beat("again") and members.counts("again")[0] == 1)
    (member,) = (m for m in streams_described(cluster)["members"] if m["member_id"] == "again")
    assert streams_groups.count(member["assignment"]["active_tasks"]) == 2
    assert member["rack_id"] is None


def test_a_static_consumer_that_comes_back_in_another_rack_is_assigned_anew(cluster):
    topic = cluster.create_topic("t")

    def restart(name, rack):
        member = consumer_groups.Member(lambda: cluster.connect(cluster.coordinator("g")), "g",
                                        name, [topic], instance="i", rack=rack)
        until(lambda: member.join().error == 0)
        with member.connect() as conn:
            group = consumer_groups.describe(conn, "g")
        assert member.beat(epoch=-2).error == 0
        return group.epoch, group.members[name].rack

    assert [restart(*it) for it in zip("abcd", ("x", "x", "y", None), strict=True)] == [
        (2, "x"), (2, "x"), (3, "y"), (4, None)]
