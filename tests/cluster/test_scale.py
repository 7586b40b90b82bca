"""Work does not grow with what merely exists. These tests count; tests/bench/scale measures."""
import pytest

import metrics
from millrace_cluster import until
from raw import api, wire
from raw.records import batch

IDLE = 150
VERSION = 12
READS = "kafka_server_brokertopicmetrics_totalfetchrequests_total"


@pytest.fixture(scope="module")
def settings():
    """A follower whose wake-up is lost waits longer than any test."""
    return {"replica_fetch_wait_max_ms": 200_000, "replica_lag_time_max_ms": 300_000}


@pytest.fixture(scope="module")
def idle(shared_nodes):
    shared_nodes.create_topic("busy", 3)
    return shared_nodes.create_topic("idle", IDLE)


def reads(cluster, topic):
    """How often a Fetch has looked at one of the topic's partitions."""
    return sum(metrics.value(metrics.scrape(cluster, node), READS, topic=topic)
               for node in cluster.ids())


def produce(cluster, topic, partition):
    with cluster.connect(cluster.leader(topic, partition)) as conn:
        assert api.produce(conn, topic, batch([b"news"]), partition=partition).error == 0


def produce_to_all_leaders(cluster):
    for partition in [0, 1, 2] * 3:
        produce(cluster, "busy", partition)


def reads_at_rest(cluster, topic):
    def unchanged():
        before = reads(cluster, topic)
        produce_to_all_leaders(cluster)
        return reads(cluster, topic) == before and before
    return until(unchanged, what="records that make followers read no other topic")


def test_records_and_topics_come_and_go_without_a_look_at_idle_partitions(shared, idle):
    before = reads_at_rest(shared, idle)
    produce(shared, shared.create_topic("passing", 3), 0)
    with shared.connect(1) as conn:
        assert api.delete_topics(conn, ["passing"]) == {"passing": 0}
    produce_to_all_leaders(shared)
    assert reads(shared, idle) == before


def test_a_record_and_its_deletion_wake_the_followers_of_that_partition_only(shared, idle):
    before = reads_at_rest(shared, idle)
    produce(shared, idle, 0)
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
        produce(shared, idle, mine[-1])
        [news] = api.read_fetch(conn.receive(wire.FETCH, VERSION, sent), VERSION).partitions
    assert b"news" in news.records
