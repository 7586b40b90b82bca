"""How a broker looks for the controller (broker/core/cluster/controller_search.h)."""
import sys
import time

import pytest

from commands import run_at
from millrace_cluster import until
from model import MODEL, ROOT, Process
from raw import api

# It passes the connections of the search and of hellos on. Later ones would reach the old node.
RELAY = """
import socket, sys, threading
def copy(source, target):
    while data := source.recv(65536):
        if b"millrace-forward" not in data:
            target.sendall(data)
own, other = ((host, int(port)) for host, port in (a.split(":") for a in sys.argv[1:]))
listener = socket.create_server(own)
while ends := (listener.accept()[0], socket.create_connection(other)):
    for pair in ends, ends[::-1]:
        threading.Thread(target=copy, args=pair).start()
"""


def quorum_port(cluster, node):
    return int(cluster.quorum_address(node).split(":")[1])


def test_a_controller_that_answers_under_the_name_of_a_dead_voter_is_not_kept(make_cluster):
    """A name leads to its last address while its container is down. Another node may get that."""
    cluster = make_cluster(4)
    former = cluster.controller()
    others = {1, 2, 3} - {former}
    for node in others:
        MODEL.links[4][node].closed_port = quorum_port(cluster, node)
    cluster.kill(former)
    until(lambda: former not in cluster.active(min(others)), what="the next controller")
    leader = cluster.controller()
    relay = Process(former, [sys.executable, "-c", RELAY, cluster.quorum_address(former),
                             cluster.quorum_address(leader)], ROOT / "relay")
    time.sleep(3)
    for node in others:
        MODEL.links[4][node].closed_port = 0
    until(lambda: 4 in cluster.active(leader), what="its session")
    with cluster.connect(4) as conn:
        assert api.create_topics(conn, [api.topic_spec("forwarded")])["forwarded"].error == 0
    relay.kill()


def test_a_deaf_voter_keeps_its_session_when_it_no_longer_knows_the_leader_of_its_term(cluster):
    leader = cluster.controller()
    node = min({1, 2, 3} - {leader})
    for other in {1, 2, 3} - {node}:
        MODEL.links[other][node].closed_port = quorum_port(cluster, node)
    time.sleep(10)
    assert f"node_id={node} reason=session_timeout" not in cluster.log(leader)


def test_a_broker_that_has_found_a_controller_can_become_the_next_one(make_cluster):
    """Only the voter that was deaf has the newest entry afterwards."""
    cluster = make_cluster(3, auto_balance="false")
    leader = cluster.controller()
    node, third = {1, 2, 3} - {leader}
    MODEL.links[leader][node].closed_port = quorum_port(cluster, node)
    time.sleep(3)
    MODEL.links[leader][node].closed_port = 0
    time.sleep(30)
    cluster.stop(third)
    cluster.create_on("newest", [node])
    cluster.kill(leader)
    cluster.mark()
    cluster.start(third)
    assert "this node is the active controller" in cluster.log(node)
    time.sleep(3)
    assert cluster.active(third) == {node, third}


@pytest.mark.parametrize("is_drained, bytes_max", [(False, 2000), (True, 1000)])
def test_a_broker_that_gets_answers_asks_no_other_voter(make_cluster, is_drained, bytes_max):
    """Its greetings and pings take about half of these bytes."""
    cluster = make_cluster(4)
    if is_drained:
        assert run_at(cluster.address(1), "cluster", "drain", "4").returncode == 0
    time.sleep(3)
    link = MODEL.links[4][min({1, 2, 3} - {cluster.controller()})]
    before = link.bytes
    time.sleep(10)
    assert link.bytes - before < bytes_max


def test_questions_to_a_paused_voter_do_not_pile_up(make_cluster):
    cluster = make_cluster(4, broker_session_timeout_ms=9000)
    leader = cluster.controller()
    for node in 1, 2, 3:
        cluster.pause(node)
    time.sleep(3)
    link = MODEL.links[4][min({1, 2, 3} - {leader})]
    before = link.bytes
    time.sleep(5)
    assert link.bytes - before < 1000
