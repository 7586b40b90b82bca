"""A trouble comes again and again. It delays work only by its own length."""
import contextlib
import time

import pytest

from messages import ask
from millrace_cluster import until
from raw import consumer_groups, groups, streams_groups, wire

SESSION_S, PERIOD_S = 10, 7
KINDS = ["classic", "consumer", "share", "streams"]


@pytest.fixture
def settings():
    sessions = {f"group_{kind}_{name}session_timeout_ms": SESSION_S * 1000
                for kind in KINDS[1:] for name in ("", "min_")}
    return sessions | {"group_initial_rebalance_delay_ms": 0}


class Member:
    """The only member of its group."""

    def __init__(self, cluster, kind, group):
        self.cluster, self.kind, self.group = cluster, kind, group
        self.name, self.epoch = "m", 0
        until(lambda: self.beat() == 0, what="the member's joining")

    def beat(self, node=None):
        with self.cluster.connect(node or self.cluster.coordinator(self.group)) as conn:
            return getattr(self, self.kind)(conn)

    def classic(self, conn):
        if self.epoch > 0:
            return groups.heartbeat(conn, self.group, self.epoch, self.name)
        me = groups.join_fully(conn, self.group, session_ms=SESSION_S * 1000)
        if me.error == 0:
            self.name, self.epoch = me.member, me.generation
        return me.error or groups.sync_group(conn, self.group, self.epoch, self.name).error

    def consumer(self, conn):
        first = {"rebalance_ms": 30000, "topics": ["t"], "owned": []} if self.epoch == 0 else {}
        answer = consumer_groups.heartbeat(conn, self.group, self.name, self.epoch, **first)
        self.epoch = max(self.epoch, answer.epoch)
        return answer.error

    def share(self, conn):
        return self.heartbeat(conn, "ShareGroupHeartbeat", 1, subscribed_topic_names=["t"])

    def streams(self, conn):
        topology = {"subtopologies": [streams_groups.subtopology(0, ["t"])]}
        return self.heartbeat(conn, "StreamsGroupHeartbeat", 0, rebalance_timeout_ms=30000,
                              process_id="p", topology=topology, **streams_groups.NO_TASKS)

    def heartbeat(self, conn, api, version, **first):
        answer = ask(conn, api, version, group_id=self.group, member_id=self.name,
                     member_epoch=self.epoch, **(first if self.epoch == 0 else {}))
        self.epoch = max(self.epoch, answer["member_epoch"])
        return answer["error_code"]


def members_at(cluster, node, prefix):
    names = (name for n in range(999) if cluster.coordinator(name := f"{prefix}{n}") == node)
    return [Member(cluster, kind, next(names)) for kind in KINDS]


def empty_groups(cluster):
    found = set()
    for node in cluster.ids():
        with cluster.connect(node) as conn:
            found |= {group["group_id"] for group in ask(conn, "ListGroups", 4)["groups"]
                      if group["group_state"] == "Empty"}
    return found


@contextlib.contextmanager
def frozen(cluster, nodes):
    for node in nodes:
        cluster.pause(node)
    yield
    for node in nodes:
        cluster.resume(node)


@pytest.mark.parametrize("who, frozen_s, rounds", [("others", 1.3, 3), ("coordinator", 1.2, 3),
                                                   ("coordinator", 2.5, 8)])
def test_a_dead_member_goes_and_a_live_one_stays(cluster, who, frozen_s, rounds):
    """The longest freeze gets the coordinator fenced, so its groups go away and come back. Some
    come back only every other time."""
    cluster.create_topic("t")
    node = min(set(cluster.ids()) - {cluster.controller()})
    dead, live = members_at(cluster, node, "dead"), members_at(cluster, node, "live")
    for _ in range(rounds):
        nodes = {node} if who == "coordinator" else set(cluster.ids()) - {node}
        with cluster.connect(node) as conn, frozen(cluster, nodes):
            time.sleep(frozen_s - 0.1)
            conn.send(wire.OFFSET_COMMIT, 2, groups.offset_commit_body(live[0].group, "t", 0))
            time.sleep(0.1)
        for _ in range(2):
            time.sleep((PERIOD_S - frozen_s) / 2)
            for member in live:
                with contextlib.suppress(OSError, wire.Closed):
                    member.beat()
    assert empty_groups(cluster) == {member.group for member in dead}


def test_no_session_ends_while_the_coordinator_is_frozen_within_its_lease(make_cluster, settings):
    cluster = make_cluster(1, broker_session_timeout_ms=60000, **settings)
    cluster.create_topic("t", replicas=1)
    members = members_at(cluster, 1, "g")
    with frozen(cluster, [1]):
        time.sleep(SESSION_S + 2)
    time.sleep(SESSION_S - 5)
    assert [member.beat() for member in members] == [0] * len(KINDS)


def test_replicas_are_rebuilt_although_the_controller_changes_often(make_cluster):
    cluster = make_cluster(4, auto_balance_rebuild_after_seconds=10)
    cluster.create_on("t", [1, 2, 4])
    cluster.kill(4)
    for _ in range(10):
        with frozen(cluster, [cluster.controller()]):
            time.sleep(1)
        time.sleep(4)
    assert sorted(cluster.partition("t").replicas) == [1, 2, 3]


def test_a_preferred_leader_returns_although_the_controller_changes_often(make_cluster):
    cluster = make_cluster(4, leader_imbalance_check_interval_seconds=10)
    cluster.create_on("t", [4, 1, 2, 3])
    for turn in range(10):
        with frozen(cluster, [cluster.controller()]):
            time.sleep(1)
        if turn == 0:
            cluster.kill(4)
            cluster.await_leader("t", other_than=4)
            cluster.start(4)
        time.sleep(4)
    assert cluster.leader("t") == 4
