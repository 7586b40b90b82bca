"""Nodes that know each other by name, while the name server or a link between them fails.

Each case runs in namespaces of its own, as `python test_names.py CASE` under tests/lib/own_network.
"""
import contextlib
import http.client
import os
import pathlib
import subprocess
import sys
import tempfile

import pytest

from commands import BINARY, run_program
from millrace_cluster import until
from name_server import NameServer
from network import HOME, Network, ip, mac
from raw import api
from raw.records import batch

TESTS = pathlib.Path(__file__).resolve().parents[2]
NODES = (1, 2, 3)
HTTP_PORT = 9644


def inside(case):
    path = os.pathsep.join([str(TESTS / "chaos"), *sys.path])
    done = subprocess.run([TESTS / "lib" / "own_network", sys.executable, __file__, case],
                          capture_output=True, text=True, check=False,
                          env={**os.environ, "PYTHONPATH": path})
    if done.returncode == 77:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stdout + done.stderr


def test_cluster_forms_and_fails_over_with_a_slow_name_server():
    inside("slow_name_server")


def test_controller_dies_and_returns_while_the_name_server_fails():
    inside("failing_name_server")


def test_node_at_a_new_address_is_found_by_a_peer_with_an_old_answer():
    inside("new_address")


def test_follower_finds_its_leader_after_two_nodes_have_swapped_their_addresses():
    inside("swapped_addresses")


def test_restart_check_and_readiness_see_a_cut_between_two_followers():
    inside("cut_between_followers")


# ---- inside


class Movable(Network):
    def __init__(self):
        self.moved = {}
        super().__init__(NODES)

    def address(self, end):
        return self.moved.get(end) or Network.address(end)

    def move(self, node, address=None):
        """Gives the node another address. Packets to the old one get no answer."""
        ip("-n", f"node{node}", "addr", "del", self.address(node) + "/24", "dev", "eth0")
        self.moved[node] = address or Network.address(100 + node)
        ip("-n", f"node{node}", "addr", "add", self.address(node) + "/24", "dev", "eth0")
        for other in set(self.ends) - {node}:
            self._neighbour(other, node, mac(node))
            self._neighbour(node, other, mac(other))


def name(node):
    return f"node{node}.test"


@contextlib.contextmanager
def named(folder, settings=None, **harm):
    """Yields three nodes that take writes, and their name server."""
    from nodes import CLIENT_PORT, QUORUM_PORT, Nodes

    class Named(Nodes):
        def _write_properties(self, node):
            path = super()._write_properties(node)
            voters = ",".join(f"{n}@{name(n)}:{QUORUM_PORT}" for n in NODES)
            with open(path, "a", encoding="ascii") as f:
                f.write(f"advertised.listeners=PLAINTEXT://{name(node)}:{CLIENT_PORT}\n"
                        f"metrics.listener=http://{self.network.address(node)}:{HTTP_PORT}\n"
                        f"controller.quorum.voters={voters}\n")
            return path

    network = Movable()
    names = {name(n): network.address(n) for n in NODES}
    with NameServer(folder, network.address(HOME), names) as dns:
        dns.harm(**harm)
        with Named(folder, network, BINARY, under=lambda node: dns.command(),
                   **(settings or {})).up() as cluster:
            cluster.create_topic("t", 3)
            await_writes(cluster)
            yield cluster, dns
            assert not cluster.faults()


def await_writes(cluster):
    def writes(partition):
        leader = cluster.leader("t", partition)
        if not cluster.is_live(leader):
            return False
        with cluster.connect(leader, timeout_s=5) as conn:
            return api.produce(conn, "t", batch([b"x"]), partition=partition).error == 0
    for partition in range(3):
        until(lambda p=partition: writes(p), what=f"a write to partition {partition}")


def await_line(cluster, node, *words):
    until(lambda: any(all(w in line for w in words) for line in cluster.log(node).splitlines()),
          what=f"a line with {words}")


def slow_name_server(folder):
    with named(folder, delay_s=2) as (cluster, _):
        cluster.kill(cluster.controller())
        await_writes(cluster)
        await_line(cluster, cluster.live()[0], "WARN", "name server takes more than a second")


def failing_name_server(folder):
    with named(folder) as (cluster, dns):
        dns.harm(fails=True)
        dead = cluster.controller()
        cluster.kill(dead)
        await_writes(cluster)
        for node in cluster.live():
            await_line(cluster, node, "WARN", name(dead), "failure in name resolution")
            await_line(cluster, node, "WARN", f"{name(dead)}:10092", "connection refused")
        cluster.start(dead)  # it knows no address but those of its peers' hellos
        cluster.await_isr("t", 3)


def new_address(folder):
    with named(folder) as (cluster, dns):
        controller = cluster.controller()
        moved, third = set(NODES) - {controller}
        cluster.stop(moved)
        dns.cached[cluster.network.address(third)] = dict(dns.names)
        cluster.network.move(moved)
        dns.names[name(moved)] = cluster.network.address(moved)
        cluster.start(moved)
        cluster.await_isr("t", 3)
        cluster.stop(controller)
        cluster.controller()
        await_writes(cluster)


def swapped_addresses(folder):
    """As in Compose, a name exists only while its node runs."""
    with named(folder, {"broker.session.timeout.ms": 4000}) as (cluster, dns):
        def elected():
            run_program("leader", "elect", "-b", cluster.address(3))
            return {cluster.leader("t", partition) for partition in range(3)} == set(NODES)

        until(elected, what="a leadership for each node")
        old = {node: cluster.network.address(node) for node in (1, 2)}
        cluster.kill_together(list(old))
        for node in old:
            del dns.names[name(node)]
            cluster.network.move(node)
        for node in old:
            cluster.network.move(node, old[3 - node])
        for node in old:
            dns.names[name(node)] = cluster.network.address(node)
            cluster.start(node)
        cluster.await_isr("t", 3)
        until(elected, what="the former leaders")
        await_writes(cluster)
        cluster.await_isr("t", 3)


def restart_check(cluster, node):
    return run_program("cluster", "restart-check", str(node), "-b", cluster.address(node))


def readiness(cluster, node):
    with contextlib.closing(
            http.client.HTTPConnection(cluster.network.address(node), HTTP_PORT, 30)) as conn:
        conn.request("GET", "/readyz")
        return conn.getresponse().read().decode()


@contextlib.contextmanager
def port_cut(cluster, sender, receiver, port):
    rule = "to", cluster.network.address(receiver), "ipproto", "tcp", "dport", port, "unreachable"
    ip("-n", f"node{sender}", "rule", "add", *rule)
    yield
    ip("-n", f"node{sender}", "rule", "del", *rule)


def cut_between_followers(folder):
    """The controller must stay the same, also if its process stands still for a moment."""
    patient = {"controller.quorum.election.timeout.ms": 1000, "broker.session.timeout.ms": 4000}
    with named(folder, patient) as (cluster, _):
        controller = cluster.controller()
        a, b = set(NODES) - {controller}
        until(lambda: all(readiness(cluster, n) == "ok\n" for n in NODES), what="readiness")
        until(lambda: restart_check(cluster, controller).returncode == 0, what="a safe restart")
        cut = f"{a} does not reach the CONTROLLER port of node {b}"
        with port_cut(cluster, a, b, 10092):
            refused = restart_check(cluster, controller)
            assert refused.returncode == 1 and cut in refused.stdout, refused
            cluster.stop(b)
            cluster.start(b)
            until(lambda: cut in readiness(cluster, b), what="the reason")
            until(lambda: readiness(cluster, a) == "ok\n", what="the readiness of its peer")
        until(lambda: readiness(cluster, b) == "ok\n", what="readiness")
        until(lambda: restart_check(cluster, controller).returncode == 0, what="a safe restart")
        with port_cut(cluster, b, a, 9092):
            refused = restart_check(cluster, controller)
            assert refused.returncode == 1, refused
            assert f"{b} does not reach the broker port of node {a}" in refused.stdout
            with port_cut(cluster, controller, a, 9092):
                until(lambda: "is demoted: " in readiness(cluster, a), 60, "the demotion")


def main(case):
    with tempfile.TemporaryDirectory(prefix="millrace-") as folder:
        try:
            globals()[case](pathlib.Path(folder))
        finally:
            for log in sorted(pathlib.Path(folder).glob("node-*/log")):
                print(f"\n---- {log.parent.name}\n{log.read_text(errors='replace')[-4000:]}")


if __name__ == "__main__":
    main(sys.argv[1])
