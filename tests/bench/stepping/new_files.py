"""One record for each of 300 partitions, just when their folders change. It is also a story."""
from __future__ import annotations

import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from raw import api, records, wire
from traffic import NODES, refused
from waiting import until

if TYPE_CHECKING:  # main.py lists the cases outside a world
    from simulated import Simulated

TOPIC, PARTITIONS = "wide", 300
SEGMENT_S = 5
REST_S = 2


def leaders(cluster: Simulated) -> list[int]:
    seen = cluster.seen_by(2, TOPIC)
    return [seen[p].leader if p in seen else -1 for p in range(PARTITIONS)]


def await_whole(cluster: Simulated, replicas: int) -> None:
    def is_whole() -> bool:
        seen = cluster.seen_by(2, TOPIC).values()
        return sum(len(p.isr) == replicas and p.leader > 0 for p in seen) == PARTITIONS
    until(is_whole, what="all replicas")
    time.sleep(REST_S)


def create(cluster: Simulated, first_leaders: tuple[int, ...] = NODES, **settings: str) -> None:
    firsts = [first_leaders[p % len(first_leaders)] for p in range(PARTITIONS)]
    places = [[(first - 1 + k) % len(NODES) + 1 for k in range(len(NODES))] for first in firsts]
    with cluster.connect(1) as conn:
        spec = api.topic_spec(TOPIC, -1, -1, list(enumerate(places)), settings)
        assert not api.create_topics(conn, [spec])[TOPIC].error
    await_whole(cluster, len(NODES))


def one_round(cluster: Simulated) -> float:
    """Returns the seconds until all records are acknowledged."""
    led, data = leaders(cluster), records.batch([bytes(1024)])
    connections = {node: cluster.connect(node) for node in sorted(set(led))}
    began = time.monotonic()
    for node, conn in connections.items():
        w = wire.Writer().string(None).i16(-1).i32(60_000).i32(1).string(TOPIC).i32(led.count(node))
        for partition in (p for p, leader in enumerate(led) if leader == node):
            w.i32(partition).i32(len(data)).parts.append(data)
        conn.send(wire.PRODUCE, 7, w.done())
    for conn in connections.values():
        with conn:
            assert not refused(wire.Reader(conn.receive_frame()[4:]))
    return time.monotonic() - began


def first_records(cluster: Simulated) -> float:
    create(cluster)
    return one_round(cluster)


def new_segments(cluster: Simulated) -> float:
    create(cluster, NODES, **{"segment.ms": str(SEGMENT_S * 1000)})
    one_round(cluster)
    time.sleep(SEGMENT_S + 1)
    took = one_round(cluster)
    assert len(list(cluster.data(1).glob(f"{TOPIC}-*/*.log"))) == 2 * PARTITIONS
    return took


def new_leader(cluster: Simulated) -> float:
    create(cluster, (1,))
    one_round(cluster)
    cluster.stop(1)
    await_whole(cluster, len(NODES) - 1)
    return one_round(cluster)


def after(end: str) -> Callable[[Simulated], float]:
    def measure(cluster: Simulated) -> float:
        first_records(cluster)
        for node in NODES:
            getattr(cluster, end)(node)
            cluster.start(node)
            await_whole(cluster, len(NODES))
        return one_round(cluster)
    return measure


CHANGES = {"first-records": first_records, "new-segments": new_segments, "new-leader": new_leader,
           "after-stop": after("stop"), "after-kill": after("kill")}
AIM_MS = 50
