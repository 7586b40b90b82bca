"""How a broker looks for the controller (broker/core/cluster/controller_search.h)."""
import sys
import time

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
