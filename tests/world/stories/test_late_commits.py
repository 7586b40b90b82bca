"""A member's commit that the network delivers late, on a connection that the member has given up,
does not lower the group's offsets. The tests send it late themselves."""
import time

import pytest

from members import MOVED
from millrace_cluster import until
from raw import consumer_groups, groups, wire

NOT_AVAILABLE = 15
SESSION_MS = 300000


@pytest.fixture
def settings():
    return {"group_initial_rebalance_delay_ms": "0"}


@pytest.fixture(params=["classic", "consumer"])
def protocol(request):
    return request.param


class Member:
    """The only member of a new group."""

    def __init__(self, cluster, group, topic, protocol):
        self.cluster, self.group, self.topic = cluster, group, topic
        until(lambda: self.committed() == -1, what="a coordinator")
        if protocol == "consumer":
            member = consumer_groups.Member(self.connect, group, "only", [topic])
            assert member.join().error == 0
            self.id, self.generation = member.name, member.epoch
            return
        with self.connect() as conn:
            me = groups.join_fully(conn, group, session_ms=SESSION_MS)
            assert groups.sync_group(conn, group, me.generation, me.member).error == 0
        self.id, self.generation = me.member, me.generation

    def connect(self):
        return self.cluster.connect(self.cluster.coordinator(self.group))

    def commit(self, conn, offset):
        return groups.offset_commit(conn, self.group, self.topic, offset, self.generation, self.id,
                                    version=9)

    def commit_on_a_new_connection(self, offset):
        def attempt():
            with self.connect() as conn:
                return self.commit(conn, offset) == 0
        until(attempt, what="a commit")

    def committed(self):
        """Returns None while no coordinator answers."""
        with self.connect() as conn:
            found = groups.fetch_committed(conn, self.group, {self.topic: [0]}, 7)
        return None if found.error in MOVED else found.offsets[self.topic, 0].offset


def only_member(cluster, name, protocol):
    name = f"{name}-{protocol}"
    return Member(cluster, name, cluster.create_topic(name), protocol)


def test_commit_from_an_older_connection_does_not_lower_the_offset(cluster, protocol):
    member = only_member(cluster, "older", protocol)
    with member.connect() as old:
        assert member.commit(old, 10) == 0
        member.commit_on_a_new_connection(30)
        assert member.commit(old, 20) == NOT_AVAILABLE
        assert old.is_closed()
    assert member.committed() == 30
    member.commit_on_a_new_connection(20)  # what a client does that meant it
    assert member.committed() == 20


def test_late_commit_does_not_lower_an_offset_that_is_still_being_written(cluster, protocol):
    member = only_member(cluster, "under-way", protocol)
    with member.connect() as old, member.connect() as new:
        assert member.commit(old, 10) == 0
        for node in cluster.ids():
            cluster.disk(node).sync_ns = 100_000_000
        new.send(wire.OFFSET_COMMIT, 9, groups.offset_commit_body(
            member.group, member.topic, 30, member.generation, member.id, 9))
        time.sleep(0.01)
        assert member.commit(old, 20) == NOT_AVAILABLE
        until(lambda: member.committed() == 30, what="the newer offset")


def test_member_may_go_back_and_may_go_forward_on_several_connections(cluster, protocol):
    member = only_member(cluster, "allowed", protocol)
    with member.connect() as old:
        assert [member.commit(old, offset) for offset in (10, 5)] == [0, 0]
        with member.connect() as new:
            for conn, offset in ((new, 20), (old, 20), (old, 30), (new, 7)):
                assert member.commit(conn, offset) == 0
        assert member.committed() == 7


def test_commit_from_before_the_group_was_away_does_not_lower_the_offset(cluster, protocol):
    """A node that returns gets only some of its groups back, so the test has several."""
    topic = cluster.create_topic(f"away-{protocol}")
    node = next(n for n in cluster.ids() if n != cluster.controller())
    other = next(n for n in cluster.ids() if n != node)

    def coordinators(names):
        with cluster.connect(other) as conn:
            return {name: groups.find_coordinator(conn, name).node for name in names}

    def away(names):
        cluster.pause(node)
        until(lambda: node not in coordinators(names).values(), what="other coordinators")

    def back(names):
        cluster.resume(node)
        mine = until(lambda: [name for name, at in coordinators(names).items() if at == node],
                     what="groups that are back")
        with cluster.connect(node) as conn:
            until(lambda: groups.describe_group(conn, mine[0]).error not in MOVED, what="an answer")
        return mine

    names = [f"{topic}-{number}" for number in range(40)]
    away(names)  # after this the node has the slots that it also gets the next time
    members = {name: Member(cluster, name, topic, protocol) for name in back(names)}
    with cluster.connect(node) as old:
        for member in members.values():
            assert member.commit(old, 10) == 0
        away(members)
        for name, at in coordinators(members).items():
            with cluster.connect(at) as conn:
                until(lambda c=conn, m=members[name]: m.commit(c, 30) == 0, what="a commit")
        member = members[back(members)[0]]
        assert member.commit(old, 20) == NOT_AVAILABLE
    assert member.committed() == 30


@pytest.mark.parametrize("ends_as", ["consumer", "classic"])
def test_commit_from_before_a_change_of_protocol_does_not_lower_the_offset(cluster, ends_as):
    topic = cluster.create_topic("t")
    node = cluster.coordinator("g")
    subscription = b"\0\0" b"\0\0\0\1" b"\0\1t" b"\xff\xff\xff\xff"  # version, topics, no data
    other = consumer_groups.Member(lambda: cluster.connect(node), "g", "other", [topic])

    def commit(conn, offset, generation):
        return groups.offset_commit(conn, "g", topic, offset, generation, me.member, version=8)

    with cluster.connect(node) as old:
        until(lambda: groups.describe_group(old, "g").error not in MOVED)
    with cluster.connect(node) as old:
        me = groups.join_fully(old, "g", protocols=(("range", subscription),))
        assert groups.sync_group(old, "g", me.generation, me.member).error == 0
        with cluster.connect(node) as new:
            assert commit(new, 30, me.generation) == 0
        assert other.join().error == 0
        if ends_as == "classic":
            assert other.beat(epoch=-1).error == 0
        assert commit(old, 20, me.generation) == NOT_AVAILABLE
