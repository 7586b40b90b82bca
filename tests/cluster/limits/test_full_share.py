"""What goes on while the anonymous clients at one address have used up their share."""
import contextlib
import select
import time

import pytest

from calm import PAUSED_STAY
from console_api import Api
from messages import APIS, ask, encode
from metrics import scrape, value
from millrace_cluster import until
from raw import api
from raw.wire import Closed

LOAD_IN_PROGRESS = 14


@pytest.fixture
def held():
    with contextlib.ExitStack() as stack:
        yield stack


def create(cluster, name, partitions, brokers):
    with cluster.connect(1) as conn:
        answer = ask(conn, "CreateTopics", 7, timeout_ms=30000, topics=[{
            "name": name, "num_partitions": -1, "replication_factor": -1, "assignments": [
                {"partition_index": n, "broker_ids": brokers} for n in range(partitions)]}])
    assert answer["topics"][0]["error_code"] == 0
    cluster.await_isr(name, len(brokers))


def fill_share(cluster, held):
    """Fetches that wait on broker 1 take it, until not even a small one fits."""
    def figures():
        found = scrape(cluster, 1)
        return [value(found, f"millrace_client_memory_{name}")
                for name in ("bytes", "refusals_total")]
    create(cluster, "quiet", 1, [1])
    names = 512
    while names > 1:
        taken, refusals = figures()
        held.enter_context(cluster.connect(1)).send(APIS["Fetch"].key, 12, encode("Fetch", 12, {
            "replica_id": -1, "max_wait_ms": 600000, "min_bytes": 1, "max_bytes": 1 << 20,
            "topics": [{"topic": "quiet", "partitions": [{}]}],
            "forgotten_topics_data": [{"topic": "t" * 8200}] * names}))
        until(lambda: (now := figures())[0] > taken + names * 8200 or now[1] > refusals)
        if figures()[1] > refusals:
            names //= 2


def test_a_follower_without_a_certificate_is_served(make_cluster, held):
    def fetch(replica):
        with cluster.connect(1) as conn:
            return conn.call(APIS["Fetch"].key, 7, api.fetch_body(
                [("quiet", n, 0) for n in range(1, 2000)], 7, session=(0, 0), replica=replica))
    cluster = make_cluster(3, client_memory_max_bytes=16 << 20)
    fill_share(cluster, held)
    answer = fetch(2)
    _, error, session = answer.i32(), answer.i16(), answer.i32()
    assert error == 0 and session != 0
    for no_broker in -1, 77:
        with pytest.raises(Closed):
            fetch(no_broker)


def test_a_consumer_is_told_to_ask_for_its_offsets_again(make_cluster, held):
    def error():
        return ask(conn, "OffsetFetch", 7, group_id="g", topics=[
            {"name": "quiet", "partition_indexes": list(range(1500))}])["error_code"]
    cluster = make_cluster(1, client_memory_max_bytes=16 << 20)
    with cluster.connect(1) as conn:
        until(lambda: error() == 0)
        fill_share(cluster, held)
        assert error() == LOAD_IN_PROGRESS
        held.close()
        until(lambda: error() == 0)


def test_a_consumer_that_cannot_wait_does_not_poll_without_a_pause(make_cluster, held):
    cluster = make_cluster(1, client_memory_max_bytes=16 << 20)
    fill_share(cluster, held)
    body = encode("Fetch", 4, {"replica_id": -1, "max_wait_ms": 200, "min_bytes": 1,
                               "max_bytes": 1 << 20,
                               "topics": [{"topic": "quiet", "partitions": [{}] * 150}]})
    with cluster.connect(1) as conn:
        began = time.monotonic()
        for _ in range(4):
            conn.call(APIS["Fetch"].key, 4, body)
        assert time.monotonic() - began > 0.3  # a slow machine only makes it longer


def test_a_follower_does_not_wait_for_the_request_memory_of_clients(make_cluster):
    cluster = make_cluster(1, queued_max_request_bytes=1 << 20, num_network_threads=1)
    create(cluster, "quiet", 1, [1])
    with cluster.connect(1) as follower, cluster.connect(1) as client:
        api.fetch(follower, [("quiet", 0, 0)], replica=1)
        api.api_versions(client)
        client.send_bytes((2 << 20).to_bytes(4, "big"))
        for _ in range(20):
            api.fetch(follower, [("quiet", 0, 0)], replica=1)
        assert not select.select([client.sock], [], [], 0)[0], "it was closed to make room"


def test_calls_of_the_console_leave_room_for_others(make_cluster, held):
    cluster = make_cluster(3, **PAUSED_STAY)
    create(cluster, "far", 1, [2])
    console, calls = Api(cluster), []
    cluster.pause(2)
    held.callback(cluster.resume, 2)
    for _ in range(33):
        calls.append(held.enter_context(contextlib.closing(console.connect())))
        calls[-1].request("GET", "/api/v1/topics/far/messages")
    first = select.select([call.sock for call in calls], [], [], 60)[0][0]
    assert next(call for call in calls if call.sock is first).getresponse().status == 429
    other = held.enter_context(contextlib.closing(console.connect()))
    other.source_address = ("127.0.0.2", 0)
    other.request("GET", "/api/v1/session")
    assert other.getresponse().status == 200
