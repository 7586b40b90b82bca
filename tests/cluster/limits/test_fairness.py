"""One client, however busy, does not hold up the others on its network thread."""
import contextlib
import os
import select
import signal
import struct
import threading

import pytest

from calm import PAUSED_STAY
from millrace_cluster import SLOWER, until
from raw import api, wire
from raw.records import batch

ASKED = 40  # requests sent at once; below a connection's limit of requests in flight
TURN_MAX = 10  # most that may be served first, on the fastest machine: a turn is one millisecond
FLOODS = 6  # this many connections keep the thread busy all the time


@pytest.fixture(scope="module")
def settings():
    """All connections share one thread."""
    return {"num.network.threads": 1, **PAUSED_STAY}


def test_costly_requests_of_one_client_go_by_turns_with_those_of_another(make_cluster, settings):
    cluster = make_cluster(1, **settings)
    topic = cluster.create_topic("busy", 1, 1)
    costly = batch([bytes(10_000)] * 100, codec=1)  # one megabyte, compressed to two kilobytes
    with cluster.connect(1) as busy, cluster.connect(1) as other:
        api.produce(busy, topic, costly)
        api.produce(other, topic, costly)
        os.kill(cluster.pid(1), signal.SIGSTOP)
        until(lambda: cluster.state(1) == "paused", what="the pause")
        body = api.produce_body(topic, costly)
        for _ in range(ASKED):
            busy.send(wire.PRODUCE, 7, body)
        asked = other.send(wire.PRODUCE, 7, body)
        os.kill(cluster.pid(1), signal.SIGCONT)
        answer = api.read_produce(other.receive(wire.PRODUCE, 7, asked), 7)
        assert answer.error == 0
        went_first = answer.base_offset // 100 - 2
        assert went_first <= TURN_MAX, f"{went_first} of {ASKED} requests were served before"


@contextlib.contextmanager
def flooded(cluster):
    """Connections that send the cheapest possible request without a pause."""
    over = threading.Event()

    def flood():
        frame = wire.request_frame(wire.METADATA, 1, 1, "flood", struct.pack(">i", 0))
        requests = (struct.pack(">i", len(frame)) + frame) * 2000
        with cluster.connect(1) as conn:
            conn.sock.setblocking(False)
            sent = 0
            while not over.is_set():
                readable, writable, _ = select.select([conn.sock], [conn.sock], [], 0.1)
                if readable:
                    conn.sock.recv(1 << 20)
                if writable:
                    sent = (sent + conn.sock.send(requests[sent:])) % len(requests)

    threads = [threading.Thread(target=flood) for _ in range(FLOODS)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()


def test_new_clients_are_answered_however_much_those_that_are_there_ask(make_cluster, settings):
    cluster = make_cluster(1, **settings)
    with flooded(cluster):
        for _ in range(20):
            with cluster.connect(1, timeout_s=5 * SLOWER) as conn:
                assert api.api_versions(conn).error == 0


def commit_groups(conn, count):
    """Creates `count` groups that only commit, like consumers with manual assignment."""
    def body(group):
        w = api.writer(wire.OFFSET_COMMIT, 2).string(group).i32(-1).string("").i64(-1)
        return w.array([0], lambda _: w.string("busy").array(
            [0], lambda _: w.i32(0).i64(1).string(""))).done()

    for first in range(0, count, 50):
        asked = [conn.send(wire.OFFSET_COMMIT, 2, body(f"group-{first + i}")) for i in range(50)]
        for one in asked:
            conn.receive(wire.OFFSET_COMMIT, 2, one)


def test_list_of_all_groups_does_not_keep_others_waiting(make_cluster, settings):
    cluster = make_cluster(1, **settings)
    cluster.create_topic("busy", 1, 1)

    def other_is_answered_first():
        """Both requests are waiting when the node resumes. ListGroups was sent first."""
        os.kill(cluster.pid(1), signal.SIGSTOP)
        asked = listing.send(wire.LIST_GROUPS, 0, b"")
        versions = other.send(wire.API_VERSIONS, 0, b"")
        os.kill(cluster.pid(1), signal.SIGCONT)
        other.receive(wire.API_VERSIONS, 0, versions)
        first = not select.select([listing.sock], [], [], 0)[0]
        assert listing.receive(wire.LIST_GROUPS, 0, asked).i16() == 0
        return first

    with cluster.connect(1, timeout_s=60) as listing, cluster.connect(1, timeout_s=60) as other:
        commit_groups(listing, 5000)
        # This process may check too late sometimes, but not every time.
        assert any(other_is_answered_first() for _ in range(20))
