"""A half-broken leader is replaced without a handover, and learns that late."""
import contextlib
import threading
import time

import pytest

from millrace_cluster import until
from model import HANGS_IN_SYNCS, MODEL, MS
from raw import api
from raw.records import batch
from raw.wire import Closed


def hang(cluster, leader):
    cluster.disk(leader).hangs = HANGS_IN_SYNCS


def overdue(cluster, leader):
    """It is slow, and does not learn that it shall hand over. A long session leaves it unfenced."""
    cluster.disk(leader).sync_ns = 200 * MS
    port = int(cluster.quorum_address(leader).split(":")[1])
    MODEL.links[cluster.controller()][leader].closed_port = port


def watch_ends(cluster, node, ends, is_over):
    """Notes when each end was asked for. A demoted broker closes its connections."""
    while not is_over.is_set():
        with contextlib.suppress(OSError, Closed), cluster.connect(node) as conn:
            while not is_over.wait(0.005):
                asked_at, told = time.monotonic(), api.list_offsets(conn, "t", -1)
                if told.error == 0:
                    ends.append((asked_at, told.offset))


@pytest.mark.parametrize("harm, session_ms", [(hang, 1500), (overdue, 9000)])
def test_it_tells_no_end_that_its_successor_has_passed(make_cluster, harm, session_ms):
    cluster = make_cluster(3, broker_session_timeout_ms=session_ms, auto_balance="false")
    controller = cluster.controller()
    leader, successor = sorted(set(cluster.ids()) - {controller})
    cluster.create_on("t", [leader, successor, controller])
    cluster.write("t", [b"before"])
    MODEL.links[controller][leader].delay_ns = 200 * MS
    ends, is_over = [], threading.Event()
    threading.Thread(target=watch_ends, args=(cluster, leader, ends, is_over), daemon=True).start()
    until(lambda: ends, what="an end")
    harm(cluster, leader)
    with cluster.connect(leader) as conn:
        assert api.produce(conn, "t", batch([b"needs a sync"]), acks=1).error == 0
    with cluster.connect(successor) as conn:
        written = until(lambda: (p := api.produce(conn, "t", batch([b"after"]))).error == 0 and p,
                        pause_s=0.005, what="the successor")
    written_at = time.monotonic()
    time.sleep(1)
    is_over.set()
    later_ends = [end for asked_at, end in ends if asked_at > written_at]
    assert not [end for end in later_ends if end <= written.base_offset]


def test_a_recall_that_cannot_end_stops_no_consumer(make_cluster):
    """The quorum stores nothing from the moment at which the lease is recalled."""
    cluster = make_cluster(3, auto_balance="false")
    controller = cluster.controller()
    leader, other = sorted(set(cluster.ids()) - {controller})
    cluster.create_on("t", [leader, other, controller])
    cluster.write("t", [b"before"])
    hang(cluster, leader)
    with cluster.connect(leader) as conn:
        assert api.produce(conn, "t", batch([b"needs a sync"]), acks=1).error == 0
        until(lambda: api.list_offsets(conn, "t", -1).error, pause_s=0.0001, what="the recall")
    for node in controller, other:
        hang(cluster, node)
    time.sleep(5)
    with cluster.connect(leader) as conn:
        assert api.fetch(conn, [("t", 0, 0)]).partitions[0].records
