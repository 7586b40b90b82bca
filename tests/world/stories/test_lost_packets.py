"""Packets that are lost in a row do not make TCP's pauses between nodes longer."""
import threading
import time

import pytest

from model import MODEL
from raw import groups

PAUSE_S = 0.21  # if it doubled, packets would leave after 0.2, 0.6 and 1.4 s


def wait_after_s(source, target, lost_s, work):
    """The link loses all packets at first. Returns how much longer the work takes."""
    link = MODEL.links[source][target]
    link.is_cut = True
    threading.Timer(lost_s, setattr, [link, "is_cut", False]).start()
    began_at = time.monotonic()
    work()
    return time.monotonic() - began_at - lost_s


@pytest.mark.parametrize("lost", ["records", "confirmations"])
def test_a_write_goes_on_one_pause_after_the_last_loss(cluster, lost):
    leader, follower = sorted(set(cluster.ids()) - {cluster.controller()})
    cluster.create_on("pair", [leader, follower], min_insync_replicas="2")
    cluster.write("pair", [b"first"])
    link = (leader, follower) if lost == "records" else (follower, leader)
    assert 0 < wait_after_s(*link, 0.7, lambda: cluster.write("pair", [b"second"])) < PAUSE_S


def test_a_commit_goes_on_one_pause_after_the_last_loss(cluster):
    cluster.create_on("read", cluster.ids())
    controller = cluster.controller()
    node = min(set(cluster.ids()) - {controller})
    with cluster.connect(node) as conn:
        group = next(name for name in map(str, range(1000))
                     if groups.find_coordinator(conn, name).node == node)

        def commit():
            assert groups.offset_commit(conn, group, "read", 1) == 0

        commit()
        assert 0 < wait_after_s(node, controller, 0.25, commit) < PAUSE_S
