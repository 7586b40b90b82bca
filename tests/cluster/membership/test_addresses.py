"""Names with several addresses, listeners without a host, and the default ports.

Each case is a function in this file and runs with its own network and /etc/hosts, as
`python test_addresses.py CASE` under tests/lib/own_network.
"""
import contextlib
import os
import pathlib
import re
import socket
import ssl
import subprocess
import sys
import tempfile
import traceback
import urllib.request

import pytest

from commands import BINARY, await_voters
from millrace_cluster import SCRIPT, Cluster, until
from raw import api
from raw.records import batch
from raw.wire import Connection

TESTS = pathlib.Path(__file__).resolve().parents[2]
SILENT = "fd77::99"  # IPv6 addresses are tried first
UNIT = TESTS.parent / "deploy/millrace.service"
AS_SERVICE = [TESTS / "lib/as_service", UNIT]


def inside(case):
    """Run the case; what it prints is shown when it fails."""
    path = os.pathsep.join([str(TESTS / "chaos"), *sys.path])
    done = subprocess.run([TESTS / "lib" / "own_network", sys.executable, __file__, case],
                          capture_output=True, text=True, check=False,
                          env={**os.environ, "PYTHONPATH": path})
    if done.returncode == 77:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stdout + done.stderr


def test_quorum_finds_the_address_of_a_name_that_answers():
    inside("name_with_a_refusing_address")


def test_every_listener_takes_each_address_of_its_name_that_is_here():
    inside("listeners_of_a_name")


def test_node_serves_under_the_limits_of_its_systemd_unit():
    probe = subprocess.run([*AS_SERVICE, "true"], stdout=subprocess.PIPE, text=True, check=False)
    if probe.returncode == 77:
        pytest.skip(probe.stdout.strip())
    if re.search(rb"lib[at]san\.so", pathlib.Path(BINARY).read_bytes()):
        pytest.skip("sanitizers need system calls that the unit forbids")
    inside("service_whose_address_comes_late")


def test_quorum_goes_past_an_address_that_is_silent():
    inside("name_with_a_silent_address")


def test_broker_behind_a_silent_address_is_followed():
    inside("broker_behind_a_silent_address")


def test_node_that_listens_everywhere_leads_the_quorum():
    inside("leader_without_a_host")


def test_connections_of_a_peer_that_vanished_are_closed():
    inside("peers_that_vanish")


def test_only_the_controller_port_has_a_congestion_control_of_its_own():
    inside("congestion_controls")


def test_dev_has_a_console_unless_it_has_listeners_or_the_port_is_taken():
    inside("dev_and_its_console")


def test_cluster_script_names_the_console_on_standard_error():
    inside("script_and_its_console")


def test_dev_and_the_cluster_script_take_port_8081_only_for_a_registry():
    inside("registry_switches")


# ---- inside


def hosts(text):
    """Replaces /etc/hosts with this text, in this mount namespace."""
    with tempfile.NamedTemporaryFile("w", delete=False) as f:
        f.write(text)
    os.chmod(f.name, 0o644)
    subprocess.run(["mount", "--bind", f.name, "/etc/hosts"], check=True)


def silent_address():
    """Makes packets to SILENT vanish. Adds an IPv4 address, so that lookups also return IPv4."""
    for words in (("link", "add", "lost", "type", "veth", "peer", "name", "end"),
                  ("link", "set", "lost", "up"), ("link", "set", "end", "up"),
                  ("addr", "add", "fd77::1/64", "dev", "lost", "nodad"),
                  ("addr", "add", "10.77.0.1/24", "dev", "lost"),
                  ("neigh", "replace", SILENT, "lladdr", "02:00:00:00:00:99", "dev", "lost")):
        subprocess.run(["ip", *words], check=True)


def named_cluster(folder, name):
    """Three nodes whose quorum knows them by this name."""
    cluster = Cluster(folder)
    cluster.settings["controller.quorum.voters"] = ",".join(
        f"{n}@{name}:{cluster.port + 1000 + n - 1}" for n in (1, 2, 3))
    return cluster.up(3)


def name_with_a_refusing_address(folder):
    hosts("127.0.0.1 localhost\n::1 localhost\n")
    with named_cluster(folder, "localhost") as cluster:
        await_voters(cluster, {1, 2, 3})


def name_with_a_silent_address(folder):
    silent_address()
    hosts(f"127.0.0.1 localhost both\n{SILENT} both\n")
    with named_cluster(folder, "both") as cluster:
        await_voters(cluster, {1, 2, 3})


def broker_behind_a_silent_address(folder):
    silent_address()
    hosts(f"127.0.0.1 localhost both\n{SILENT} both\n")
    with Cluster(folder).up(3) as cluster:
        for node in (1, 2, 3):
            cluster.stop(node)
            cluster.start(node, env={
                "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://both:{cluster.port + node - 1}"})
        cluster.create_topic("followed", 3)
        for partition in range(3):
            leader = cluster.leader("followed", partition)
            with cluster.connect(leader) as conn:
                assert api.produce(conn, "followed", batch([b"x"]), partition=partition).error == 0
        assert any("does not answer" in cluster.log(node) for node in (1, 2, 3))


def spaces(folder, count, **settings):
    """Starts voters that listen on all addresses, each in its own namespace. Node 1 is the only
    voter at first."""
    from network import Network
    from nodes import CLIENT_PORT, QUORUM_PORT, Nodes

    class Open(Nodes):
        def _write_properties(self, node):
            path = super()._write_properties(node)
            lines = {
                "process.roles": "broker,controller" if node == 1 else "broker",
                "listeners": f"PLAINTEXT://:{CLIENT_PORT},CONTROLLER://:{QUORUM_PORT}",
                "advertised.listeners": f"PLAINTEXT://{self.network.address(node)}:{CLIENT_PORT}",
                "controller.quorum.voters": f"1@{self.network.address(1)}:{QUORUM_PORT}"}
            with open(path, "a", encoding="ascii") as f:
                f.writelines(f"{key}={value}\n" for key, value in lines.items())
            return path
    cluster = Open(folder, Network(range(1, count + 1)), BINARY, **settings).up()
    properties = cluster.dir / "node-1" / "server.properties"
    subprocess.run(cluster.network.command(1, BINARY, "cluster", "voters", properties, count),
                   check=True)
    for node in cluster.ids():
        until(lambda n=node: "this node votes" in cluster.log(n), what=f"the vote of node {node}")
    return cluster


def leader_without_a_host(folder):
    with spaces(folder, 3) as cluster:
        cluster.kill(1)
        until(lambda: any("this node leads the quorum" in cluster.log(n) for n in (2, 3)),
              what="another leader")


def connections(cluster, node, *which):
    """Returns the established connections that this node sees, each as its two addresses."""
    shown = subprocess.run(
        cluster.network.command(node, "ss", "-Htn", "state", "established", *which),
        capture_output=True, text=True, check=True).stdout
    return {tuple(line.split()[-2:]) for line in shown.splitlines()}


def congestion_controls(folder):
    """With BBR, Linux doubles its pause after each lost packet, so three would end a session."""
    usual = pathlib.Path("/proc/sys/net/ipv4/tcp_congestion_control").read_text().strip()
    with spaces(folder, 3) as cluster:
        def used(port):
            shown = subprocess.run(
                cluster.network.command(2, "ss", "-HtinO", "state", "established",
                                        f"( sport = :{port} or dport = :{port} )"),
                capture_output=True, text=True, check=True).stdout
            return {re.search(r"(\w+) wscale:", line)[1] for line in shown.splitlines()}

        until(lambda: used(10092) == {"reno"}, what="Reno for all hellos and Raft messages")
        until(lambda: used(9092) == {usual}, what="the machine's choice between brokers")


def peers_that_vanish(folder):
    """A peer gives up its connections while its link is cut, so node 1 is not told. First the peer
    never opens another one, and then both peers do. Broker connections share the port and end when
    idle."""
    with spaces(folder, 3, connections_max_idle_ms=3000) as cluster:
        first = cluster.network.address(1)

        def to_first():
            port = f"{first}:10092"
            return connections(cluster, 2, "dst", port) | connections(cluster, 3, "dst", port)

        def given_up():
            accepted = connections(cluster, 1, "sport", "=", ":10092")
            peers = {re.sub(r"\[::ffff:(.*)\]", r"\1", peer) for _, peer in accepted}
            return {peer for peer in peers - {own for own, _ in to_first()}
                    if not peer.startswith(first + ":")}

        def links(change, *peers):
            for peer in peers:
                change(peer, 1)
                change(1, peer)

        links(cluster.network.cut, 3)
        cluster.kill(3)
        until(lambda: not connections(cluster, 3, "state", "fin-wait-1", "dst", f"{first}:10092"),
              what="the end of node 3's connections")
        links(cluster.network.mend, 3)
        until(lambda: not given_up(), 60, "the end of the dead node's connections")
        cluster.start(3)
        until(lambda: cluster.active(2) == {1, 2, 3}, what="node 3 back")
        for _ in range(2):
            before = to_first()
            links(cluster.network.cut, 2, 3)
            before |= to_first()  # some may have been opened just before the cut
            until(lambda known=before: known - to_first(), what="the end of a connection")
            until(lambda: cluster.active(2) == {2, 3}, what="a leader among the others")
            links(cluster.network.mend, 2, 3)
            until(lambda: cluster.active(2) == {1, 2, 3}, what="node 1 back")
        until(lambda: not given_up(), 60, "the end of the old ones")


def page(url):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as answer:
        return answer.read().decode()


@contextlib.contextmanager
def dev(folder, *words, **environment):
    """Yields the log of a node that serves."""
    with open(folder / "log", "w", encoding="utf-8") as log, subprocess.Popen(
            [BINARY, "dev", "--announce", "up", *words], cwd=folder, stdout=subprocess.PIPE,
            stderr=log, env={**os.environ, **environment}) as node:
        try:
            assert node.stdout.readline() == b"up\n", (folder / "log").read_text()
            yield (folder / "log").read_text()
        finally:
            node.terminate()
    assert node.returncode == 0


def listeners_of_a_name(folder):
    def reached(port):
        return {ip for ip in ("127.0.0.1", "::1", "10.77.0.1") if connects(ip, port)}

    def connects(ip, port):
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection((ip, port)):
            return True

    def serving(name, port=9092):
        return dev(folder, KAFKA_LISTENERS=f"PLAINTEXT://{name}:{port},CONTROLLER://{name}:9093",
                   KAFKA_CONTROLLER_QUORUM_VOTERS=f"1@{name}:9093",
                   KAFKA_HTTP_LISTENER=f"http://{name}:9644",
                   KAFKA_METRICS_LISTENER=f"http://{name}:9645",
                   KAFKA_SCHEMA_REGISTRY_LISTENER=f"http://{name}:8081")

    silent_address()
    hosts(f"{SILENT} many\n" + "".join(f"{ip} localhost many\n" for ip in (
        "127.0.0.1", "::1", "127.0.0.1", "10.77.0.1")))
    for name, wanted in (("localhost", {"127.0.0.1", "::1"}),
                         ("many", {"127.0.0.1", "::1", "10.77.0.1"})):
        with serving(name) as log:
            for port in 9092, 9093, 9644, 9645, 8081:
                assert reached(port) == wanted, (name, port)
                assert all(f"address={ip} port={port}" in log for ip in wanted)
            assert "one address" not in log
            for ip, host in ("127.0.0.1", "127.0.0.1"), ("::1", "[::1]"):
                with Connection(f"{ip}:9092", source=ip) as conn:
                    assert api.metadata(conn, [], 9).brokers
                assert "<title>" in page(f"http://{host}:9644/")
    with serving("localhost", 0) as log:
        assert reached(int(re.search(r"started .* port=(\d+)", log)[1])) == {"127.0.0.1", "::1"}
    with socket.create_server(("127.0.0.1", 9092)), serving("localhost") as log:
        assert "one address of a name host=localhost address=127.0.0.1 port=9092" in log


def service_whose_address_comes_late(folder):
    """The node is its own only bootstrap server, so it has to list the machine's addresses."""
    file, log = folder / "server.properties", folder / "node-1/log"
    file.write_text(f"node.id=1\nlog.dirs={folder}/data\nhttp.listener=http://127.0.0.1:9644\n"
                    "listeners=PLAINTEXT://10.77.0.1:9092,CONTROLLER://10.77.0.1:10092\n"
                    "controller.quorum.bootstrap.servers=10.77.0.1:10092\n")
    start = [*AS_SERVICE, BINARY, "server", file]
    early = subprocess.run(start, capture_output=True, text=True, check=False)
    assert early.returncode == 1 and "cannot listen" in early.stderr, early.stderr
    # That takes a moment, so by default systemd would give up after five seconds.
    assert re.search(r"^\[Unit]\n[^[]*^StartLimitIntervalSec=0$", UNIT.read_text(), re.M)
    silent_address()
    log.parent.mkdir()
    with open(log, "w", encoding="utf-8") as out, subprocess.Popen(start, stderr=out) as node:
        try:
            until(lambda: " started " in log.read_text(), what="the start")
            with Connection("10.77.0.1:9092") as conn:
                assert api.create_topics(conn, [api.topic_spec("t", 1, 1)])["t"].error == 0
                until(lambda: api.produce(conn, "t", batch([b"x"])).error == 0, what="its leader")
                assert api.fetch(conn, [("t", 0, 0)], 11).partitions[0].error == 0
            assert "<title>" in page("http://127.0.0.1:9644/")
        finally:
            node.terminate()
    assert node.returncode == 0
    assert not re.search("ERROR|not permitted|not supported", log.read_text())


def dev_and_its_console(folder):
    for port, words in (9644, ()), (9645, ("--set", "http.listener=http://127.0.0.1:9645")):
        with dev(folder, *words) as log:
            url = f"http://127.0.0.1:{port}/"
            assert url in log and "<title>" in page(url)
    with socket.create_server(("127.0.0.1", 9644)), dev(folder) as log:
        assert "without the console" in log and "ERROR" not in log
    with dev(folder, KAFKA_LISTENERS="PLAINTEXT://:9093,CONTROLLER://127.0.0.1:10092") as log:
        assert "console" not in log
        socket.create_server(("127.0.0.1", 9644)).close()


def script_and_its_console(folder):
    with Cluster(folder):
        done = subprocess.run([SCRIPT, "--dir", folder, "up", "1"], capture_output=True, text=True,
                              check=True)
        assert done.stdout == "1 node(s) ready: 127.0.0.1:9092\n"
        assert "<title>" in page(done.stderr.removeprefix("the console: ").strip())


def registry_switches(folder):
    def script(*words):
        return subprocess.run([SCRIPT, "--dir", folder, *words], capture_output=True, text=True,
                              check=False)

    def await_registry(url, context=None):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=context))
        assert b"AVRO" in until(lambda: opener.open(f"{url}/schemas/types").read(), what=url)

    with dev(folder):
        socket.create_server(("127.0.0.1", 8081)).close()
    with dev(folder, "--registry"):
        await_registry("http://127.0.0.1:8081")
    with Cluster(folder):
        script("up", "1", "--secure").check_returncode()
        socket.create_server(("127.0.0.1", 8081)).close()
        assert "`down` first" in script("up", "--registry").stderr
        script("down").check_returncode()
        assert "registry: https://127.0.0.1:8081\n" in script("up", "--registry").stdout
        script("add").check_returncode()
        admin = ssl.create_default_context(cafile=folder / "certificates/authority.pem")
        admin.load_cert_chain(folder / "certificates/admin.pem")
        await_registry("https://127.0.0.1:8082", admin)


def main(case):
    with tempfile.TemporaryDirectory(prefix="millrace-") as folder:
        try:
            globals()[case](pathlib.Path(folder))
        except BaseException:
            traceback.print_exc()
            for log in sorted(pathlib.Path(folder).glob("node-*/log")):
                print(f"\n---- {log.parent.name}\n{log.read_text(errors='replace')[-4000:]}")
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
