"""Responses have a size limit, whatever is requested: a client cannot crash a node that way."""
import concurrent.futures
import struct
import subprocess

import pytest

import metrics
from calm import PAUSED_STAY
from commands import BINARY
from messages import ask
from millrace_cluster import until
from raw import api, wire
from raw.records import batch

FETCH_BYTES_MAX = 57671680  # fetch.max.bytes
RECORDS = 100_000_000
LEADER_NOT_AVAILABLE, OFFSET_NOT_AVAILABLE = 5, 78
NAMED = 22  # repeats of the partition in one Fetch: enough to exceed the 2 GiB limit of a frame


def test_fetch_of_two_gigabytes_gets_what_fetch_max_bytes_allows(make_cluster):
    cluster = make_cluster(1)
    for topic in ("large", "small"):
        cluster.create_topic(topic, 1, 1)
    with cluster.connect(1, timeout_s=60) as conn:
        large, small = batch([bytes(1_000_000)]), batch([bytes(1000)])
        for _ in range(RECORDS // 1_000_000):
            assert api.produce(conn, "large", large).error == 0
        for _ in range(100):
            assert api.produce(conn, "small", small).error == 0
        body = api.fetch_body([("large", 0, 0)] * NAMED + [("small", 0, 0)] * 4, 4,
                              max_bytes=(1 << 31) - 1, partition_max_bytes=(1 << 31) - 1)
        conn.send(wire.FETCH, 4, body)
        size, = struct.unpack(">i", conn.stream.read(4))
        assert FETCH_BYTES_MAX // 2 < size < FETCH_BYTES_MAX + 10_000


def log_size(cluster, node, topic):
    with cluster.connect(node) as conn:
        answer = ask(conn, "DescribeLogDirs", 1, topics=[{"topic": topic, "partitions": [0]}])
    return sum(p["partition_size"] for result in answer["results"] for t in result["topics"]
               for p in t["partitions"])


def questions(cluster, node):
    return metrics.value(metrics.scrape(cluster, node),
                         "kafka_network_request_duration_seconds_count", request="ListOffsets")


def test_leader_that_does_not_know_its_end_yet_tells_old_clients_to_ask_again(make_cluster):
    """One of three replicas is paused, and the leader dies before the last record has reached all
    of them."""
    cluster = make_cluster(4, **PAUSED_STAY)
    cluster.create_on("t", [1, 2, 4])
    with cluster.connect(1) as conn:
        cluster.pause(4)
        assert api.produce(conn, "t", batch([b"x"]), acks=1).error == 0
    until(lambda: log_size(cluster, 2, "t") > 0, what="the record on node 2")
    cluster.kill(1)
    cluster.await_leader("t", node=2, other_than=1)
    with cluster.connect(2) as conn:
        def latest(version):
            answer = ask(conn, "ListOffsets", version, replica_id=-1, topics=[
                {"name": "t", "partitions": [{"partition_index": 0, "timestamp": -1}]}])
            return answer["topics"][0]["partitions"][0]["error_code"]

        assert latest(4) == LEADER_NOT_AVAILABLE
        assert latest(5) == OFFSET_NOT_AVAILABLE
        before = questions(cluster, 2)
        with subprocess.Popen([BINARY, "consume", "t", "--exit", "-b", cluster.address(2)],
                              stdout=subprocess.PIPE) as reader:  # it must not end too early
            until(lambda: reader.poll() is not None or questions(cluster, 2) >= before + 3)
            cluster.resume(4)
            assert reader.communicate(timeout=60)[0] == b"x\n"
        until(lambda: latest(4) == 0, what="an answer")


def test_topics_are_described_a_few_partitions_at_a_time(make_cluster):
    cluster = make_cluster(1, max_request_partition_size_limit=2)
    cluster.create_topic("three", 3, 1)
    with cluster.connect(1) as conn:
        answer = ask(conn, "DescribeTopicPartitions", 0, topics=[{"name": "three"}],
                     response_partition_limit=2000, cursor=None)
    assert len(answer["topics"][0]["partitions"]) == 2
    assert answer["next_cursor"]["partition_index"] == 2


@pytest.mark.production
def test_node_that_was_away_does_not_tell_of_topics_as_they_were(make_cluster):
    cluster = make_cluster(3)
    spec = api.topic_spec("t", 1, 2)

    def change(node, ask, *what):
        with cluster.connect(node, timeout_s=60) as conn:
            return ask(conn, *what)["t"]

    def asked_while_away(before, *then):
        cluster.pause(3)
        change(1, *before)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            answer = pool.submit(change, 3, *then)
            cluster.resume(3)
            return answer.result()

    assert asked_while_away((api.create_topics, [spec]), api.delete_topics, ["t"]) == 0
    change(1, api.create_topics, [spec])
    assert asked_while_away((api.delete_topics, ["t"]), api.create_topics, [spec]).error == 0
