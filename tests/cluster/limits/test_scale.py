"""Idle partitions and members cause no work. These tests count; tests/bench/scale measures."""
import contextlib
import os
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

import crowds
import metrics
from millrace_cluster import until
from raw import api, consumer_groups, groups, wire
from same_metadata import assert_same_metadata, tables_of

IDLE = 150
VERSION = 12
READS = "kafka_server_brokertopicmetrics_totalfetchrequests_total"


@pytest.fixture(scope="module")
def settings():
    """If a follower's wake-up is lost, its fetch waits longer than any test."""
    return {"replica_fetch_wait_max_ms": 200_000, "replica_lag_time_max_ms": 300_000,
            "group_initial_rebalance_delay_ms": 0}


@pytest.fixture(scope="module")
def idle(shared_nodes):
    shared_nodes.create_topic("busy", 3)
    return shared_nodes.create_topic("idle", IDLE)


def reads(cluster, topic):
    """How often a Fetch has looked at one of the topic's partitions."""
    return sum(metrics.value(metrics.scrape(cluster, node), READS, topic=topic)
               for node in cluster.ids())


def produce_to_all_leaders(cluster):
    for partition in [0, 1, 2] * 3:
        cluster.write("busy", [b"news"], partition)


def reads_at_rest(cluster, topic):
    def unchanged():
        before = reads(cluster, topic)
        produce_to_all_leaders(cluster)
        return reads(cluster, topic) == before and before
    return until(unchanged, what="records that make followers read no other topic")


def test_records_and_topics_come_and_go_without_a_look_at_idle_partitions(shared, idle):
    before = reads_at_rest(shared, idle)
    shared.write(shared.create_topic("passing", 3), [b"news"], 0)
    with shared.connect(1) as conn:
        assert api.delete_topics(conn, ["passing"]) == {"passing": 0}
    produce_to_all_leaders(shared)
    assert reads(shared, idle) == before


def test_a_record_and_its_deletion_wake_the_followers_of_that_partition_only(shared, idle):
    before = reads_at_rest(shared, idle)
    shared.write(idle, [b"news"], 0)
    assert reads_at_rest(shared, idle) - before < IDLE / 3
    with shared.connect(shared.leader(idle)) as conn:
        assert api.delete_records(conn, idle, 1) == (1, 0)


def test_a_consumers_session_reads_only_the_partitions_with_news(shared, idle):
    mine = [i for i, p in shared.seen_by(1, idle).items() if p.leader == 1 and i > 0]
    with shared.connect(1) as conn:
        session = api.fetch(conn, [(idle, i, 0) for i in mine], VERSION, session=(0, 0)).session
        assert api.fetch(conn, [], VERSION, session=(session, 1)).partitions == []
        before = reads_at_rest(shared, idle)
        assert api.fetch(conn, [], VERSION, session=(session, 2)).partitions == []
        assert reads(shared, idle) == before
        sent = conn.send(wire.FETCH, VERSION,
                         api.fetch_body([], VERSION, session=(session, 3), max_wait_ms=200_000))
        shared.write(idle, [b"news"], mine[-1])
        [news] = api.read_fetch(conn.receive(wire.FETCH, VERSION, sent), VERSION).partitions
    assert b"news" in news.records


def test_a_large_classic_group_rebalances_with_all_its_members(shared):
    with contextlib.ExitStack() as stack:
        group = crowds.ClassicGroup(stack, shared, "classic", 100)
        group.rebalance()
        found = groups.describe_group(group.conns[0], "classic")
    assert (found.state, len(found.members)) == ("Stable", 100)


def test_a_join_writes_no_more_in_a_large_group_than_in_a_small_one(shared, idle):
    node = shared.coordinator("large")
    with shared.connect(node) as conn:
        def written_by_join(number):
            before = crowds.written_bytes([shared.pid(node)])
            crowds.consumers_join(conn, "large", idle, range(number, number + 1))
            return crowds.written_bytes([shared.pid(node)]) - before
        written = [written_by_join(number) for number in range(300)]
    assert min(written[280:]) < 1.5 * min(written[20:40])


def test_the_next_coordinator_has_a_large_group_as_it_was(shared, idle):
    def described():
        with shared.connect(shared.coordinator("moving")) as conn:
            found = consumer_groups.describe(conn, "moving")
        return found.error == 0 and found

    first = shared.coordinator("moving")
    with shared.connect(first) as conn:
        members = crowds.consumers_join(conn, "moving", idle, range(40))
        assert {member.beat(-1).error for member in members[:10]} == {0}
        until(lambda: all([m.beat().error == 0 and m.partitions() for m in members[10:]]),
              what="partitions for all")
    before = described()
    assert_same_metadata(shared)
    shared.kill(first)
    assert until(described) == before
    second = shared.coordinator("moving")
    with shared.connect(second) as conn:
        for member in members[10:]:
            assert consumer_groups.heartbeat(conn, "moving", member.name, -1).error == 0
    _, parts = tables_of(shared, second)[1]["group_parts"]
    assert "moving" not in {group for group, *_ in parts}


def test_a_followers_session_outlives_the_wait_for_a_new_replica(make_cluster):
    cluster = make_cluster(1)
    old = cluster.create_topic("old", 1, 1)
    with cluster.connect(1) as admin, cluster.connect(1) as conn, ThreadPoolExecutor() as pool:
        session = api.fetch(conn, [(old, 0, 0)], VERSION, replica=2, session=(0, 0)).session
        pool.submit(api.create_topics, admin, [api.topic_spec("new", 1000)])
        until((cluster.data(1) / "new-0").exists, what="the first replica")
        sent = [conn.send(wire.FETCH, VERSION, api.fetch_body(
            [("new", 999, 0)], VERSION, replica=2, session=(session, epoch))) for epoch in (1, 2)]
        answers = [api.read_fetch(conn.receive(wire.FETCH, VERSION, n), VERSION) for n in sent]
    assert [answer.error for answer in answers] == [0, 0]


def test_a_stop_does_not_wait_for_the_replicas_of_a_large_new_topic(make_cluster):
    cluster = make_cluster(1)
    with cluster.connect(1) as conn, ThreadPoolExecutor() as pool:
        pool.submit(api.create_topics, conn, [api.topic_spec("wide", 10_000)])
        until((cluster.data(1) / "wide-0").exists, what="the first replica")
        cluster.wanted_down.add(1)
        os.kill(cluster.pid(1), signal.SIGTERM)
        until(lambda: cluster.pid(1) is None, what="the node's end")
    assert not (cluster.data(1) / "wide-9999").exists()
    assert (cluster.data(1) / ".kafka_cleanshutdown").exists()
