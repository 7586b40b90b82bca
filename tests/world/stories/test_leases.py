"""A coordinator whose lease has ended keeps requests waiting for the next one."""
import time

import pytest

from millrace_cluster import until
from raw import groups, wire

SETTINGS = {"group_initial_rebalance_delay_ms": 0}
NOT_COORDINATOR, UNKNOWN_MEMBER_ID = 16, 25


def test_who_asks_a_coordinator_without_lease_is_answered_when_it_has_one_again(make_cluster):
    """The election has one session timeout. After that, the node sends its clients away."""
    cluster = make_cluster(3, **SETTINGS, broker_session_timeout_ms=3000)
    topic = cluster.create_topic("no-lease", min_insync_replicas="2")
    cluster.commit("no-lease", topic, 7)
    coordinator = cluster.coordinator("no-lease")
    others = [n for n in cluster.ids() if n != coordinator]
    question = wire.OFFSET_FETCH, 7, groups.offset_fetch_body("no-lease", {topic: [0]}, 7)
    with cluster.connect(coordinator) as conn:
        for node in others:
            cluster.pause(node)
        until(lambda: groups.heartbeat(conn, "no-lease", 1, "m") == NOT_COORDINATOR,
              what="the end of its lease")
        sent = conn.send(*question)
        for node in others:
            cluster.resume(node)
        answer = groups.read_committed(conn.receive(wire.OFFSET_FETCH, 7, sent), 7)
        assert (answer.error, answer.offsets[topic, 0].offset) == (0, 7)


def test_who_leaves_or_deletes_a_group_need_not_ask_twice(make_cluster):
    """librdkafka does not retry LeaveGroup and DeleteGroups. A member that could not leave stays
    until its session times out, and no client can commit for the group meanwhile."""
    cluster = make_cluster(3, **SETTINGS, broker_session_timeout_ms=6000)
    topic = cluster.create_topic("unwanted", min_insync_replicas="2")
    cluster.commit("unwanted", topic, 7)
    coordinator = cluster.coordinator("unwanted")
    others = [n for n in cluster.ids() if n != coordinator]
    with cluster.connect(coordinator) as conn, cluster.connect(coordinator) as second:
        member = groups.join_fully(second, "unwanted", session_ms=60000,
                                    rebalance_ms=60000).member
        for node in others:
            cluster.pause(node)
        until(lambda: groups.offset_commit(conn, "unwanted", topic, 8) == NOT_COORDINATOR,
              what="the end of its lease")
        left = second.send(wire.LEAVE_GROUP, 0, groups.leave_body("unwanted", member, 0))
        for node in others:
            cluster.resume(node)
        assert second.receive(wire.LEAVE_GROUP, 0, left).i16() == 0
        assert groups.delete_group(conn, "unwanted") == 0


@pytest.mark.parametrize("sessions, answer", [(0.75, 0), (1.25, UNKNOWN_MEMBER_ID)])
def test_a_session_begins_anew_when_the_lease_is_back(make_cluster, sessions, answer):
    """The coordinator has refused a heartbeat, and has its lease again before the session ends."""
    session_s = 30
    cluster = make_cluster(3, **SETTINGS, broker_session_timeout_ms=6000)
    coordinator = until(lambda: cluster.coordinator("patient"), what="a coordinator")
    others = [n for n in cluster.ids() if n != coordinator]
    with cluster.connect(coordinator) as conn:
        until(lambda: groups.heartbeat(conn, "patient", 1, "m") == UNKNOWN_MEMBER_ID,
              what="the end of the takeover")
        me = groups.join_fully(conn, "patient", session_ms=1000 * session_s, rebalance_ms=300000)
        assert groups.sync_group(conn, "patient", me.generation, me.member).error == 0
        for node in others:
            cluster.pause(node)
        time.sleep(session_s / 2)
        assert groups.heartbeat(conn, "patient", me.generation, me.member) == NOT_COORDINATOR
        for node in others:
            cluster.resume(node)
        time.sleep(sessions * session_s)
        assert groups.heartbeat(conn, "patient", me.generation, me.member) == answer
