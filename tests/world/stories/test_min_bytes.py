"""When the Fetch of a consumer waits for fetch.min.bytes."""
import time

import pytest

from raw import api, wire
from raw.records import batch, batches

MIB = 1 << 20
WAIT_S = 5


def filled(make_cluster, count, partitions=1, **settings):
    """Each partition gets `count` batches. Three of them fit into a MiB."""
    cluster = make_cluster(1, **settings)
    cluster.create_topic("bulk", partitions, replicas=1)
    with cluster.connect(1) as conn:
        for partition in [*range(partitions)] * count:
            answer = api.produce(conn, "bulk", batch([bytes(300_000)]), partition=partition)
            assert answer.error == 0
    return cluster


def fetched(cluster, offsets, **fields):
    """Returns the number of batches of each partition, and whether the request has waited."""
    began = time.monotonic()
    with cluster.connect(1) as conn:
        got = api.fetch(conn, [("bulk", *each) for each in enumerate(offsets)],
                        max_wait_ms=WAIT_S * 1000, **fields)
    return [len(batches(p.records)) for p in got.partitions], time.monotonic() - began > WAIT_S / 2


@pytest.mark.parametrize("limit", ["partition_max_bytes", "max_bytes"])
def test_a_limit_is_reached_though_whole_batches_do_not_fill_it(make_cluster, limit):
    cluster = filled(make_cluster, 5)
    assert fetched(cluster, [0], min_bytes=800_000, **{limit: 800_000}) == ([2], False)
    assert fetched(cluster, [3], min_bytes=800_000, **{limit: 800_000}) == ([2], True)


def test_each_partition_counts_up_to_its_limit(make_cluster):
    cluster = filled(make_cluster, 5, partitions=2)
    assert fetched(cluster, [0, 0], min_bytes=2 * MIB) == ([3, 3], False)
    assert fetched(cluster, [0, 0], min_bytes=2 * MIB + 1) == ([3, 3], True)


def test_a_consumer_waits_only_in_the_last_segment(make_cluster):
    cluster = filled(make_cluster, 5, log_segment_bytes=MIB)
    assert fetched(cluster, [2], min_bytes=500_000) == ([1], False)
    assert fetched(cluster, [0], min_bytes=10 * MIB) == ([3], False)
    assert fetched(cluster, [4], min_bytes=500_000) == ([1], True)


@pytest.mark.parametrize("parked", [False, True])
def test_the_fetch_that_closes_a_session_does_not_wait(make_cluster, parked):
    """It names no partition. The Java consumer's close() waits for its answer."""
    cluster = filled(make_cluster, 0)
    with cluster.connect(1) as conn:
        session = api.fetch(conn, [("bulk", 0, 0)], 12, session=(0, 0)).session
        began = time.monotonic()
        sent = [conn.send(wire.FETCH, 12, api.fetch_body([], 12, max_wait_ms=WAIT_S * 1000,
                                                         session=(session, epoch)))
                for epoch in ([1, -1] if parked else [-1])]
        closed = [api.read_fetch(conn.receive(wire.FETCH, 12, each), 12) for each in sent][-1]
    assert (closed.error, closed.session, closed.partitions) == (0, 0, [])
    assert time.monotonic() - began < WAIT_S / 2


def test_a_session_whose_partitions_are_all_idle_waits(make_cluster):
    cluster = filled(make_cluster, 0)
    with cluster.connect(1) as conn:
        session = api.fetch(conn, [("bulk", 0, 0)], 12, session=(0, 0)).session
        for epoch in 1, 2, 3:
            began = time.monotonic()
            got = api.fetch(conn, [], 12, max_wait_ms=WAIT_S * 1000, session=(session, epoch))
            assert (got.error, got.session, got.partitions) == (0, session, [])
            assert time.monotonic() - began > WAIT_S / 2
