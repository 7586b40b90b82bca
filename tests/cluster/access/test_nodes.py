"""Traffic between nodes: which connections may send the internal requests."""
import contextlib
import os
import ssl
import struct
import subprocess

import pytest
from confluent_kafka import Consumer, TopicPartition

from commands import BINARY, command
from certificates import Authority
from load import Load, check_history, read_all
from millrace_cluster import SLOWER, ScriptFailed, until
from raw import api, wire
from raw.wire import Closed, Connection, Writer

INTERNAL = {
    wire.SUBMIT_COMMANDS: Writer(True).i32(1).raw(bytes(16)).i64(1).array([], None),
    wire.BROKER_HELLO: Writer(True).i32(9).raw(bytes(16)).string(None).array([], None)
    .string(None).i8(0).i64(-1).array([], None).i64(-1),
    wire.AWAIT_IMAGE: Writer(True).i64(0),
}
BODIES = {key: body.tags().done() for key, body in INTERNAL.items()}


def restart(cluster, node, **env):
    """Restarts the node with one more listener, OTHER."""
    cluster.stop(node)
    port = cluster.port + node - 1
    cluster.start(node, env={
        "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{port},OTHER://127.0.0.1:{port + 10},"
                           f"CONTROLLER://127.0.0.1:{port + 1000}",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "OTHER:PLAINTEXT", **env})


def test_what_only_nodes_send_is_unknown_on_other_listeners(make_cluster):
    cluster = make_cluster(1)
    restart(cluster, 1)
    for key, body in BODIES.items():
        with Connection(f"127.0.0.1:{cluster.port + 10}") as conn:
            assert api.api_versions(conn).error == 0
            with pytest.raises(Closed):
                conn.call(key, 0, body)
        assert f"no such api key or version: key {key} version 0" in cluster.log(1)
        for port in (cluster.port, cluster.port + 1000):
            with Connection(f"127.0.0.1:{port}") as conn:
                assert conn.call(key, 0, body).data


def commits(cluster, group):
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": group,
                         "log_level": 2})
    try:
        return consumer.commit(offsets=[TopicPartition("topic", 0, 7)], asynchronous=False)
    finally:
        consumer.close()


def test_groups_are_taken_over_while_the_inter_broker_listener_changes(cluster):
    cluster.create_topic("topic")
    for node in cluster.ids():
        restart(cluster, node)
    restart(cluster, 1, KAFKA_INTER_BROKER_LISTENER_NAME="OTHER")
    cluster.await_isr("topic", 3)
    cluster.stop(2)  # its groups move to nodes that use different listeners
    for number in range(20):
        until(lambda name=f"group-{number}": commits(cluster, name), 20 * SLOWER)


def test_only_the_owner_of_a_node_reads_its_metadata(make_cluster):
    cluster = make_cluster(1)
    cluster.create_topic("topic", replicas=1)
    saved = cluster.dir / "saved"
    assert command(cluster, "snapshot", saved).returncode == 0
    quorum = cluster.data(1) / "quorum"
    files = [saved, *quorum.glob("metadata.db*"), *(quorum / "raft").iterdir()]
    assert len(files) > 5
    assert [str(f) for f in files if f.stat().st_mode & 0o077] == []


class Proven:
    """Certificates for the nodes of a cluster, and TLS connections to their CONTROLLER ports."""

    def __init__(self, cluster, folder):
        self.cluster, self.authority = cluster, Authority(folder)

    def env(self, node, name=None, **more):
        certificate = self.authority.sign(name or f"node-{node}")
        port = self.cluster.port + node - 1
        return {"KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{port + 10},"
                                   f"CONTROLLER://127.0.0.1:{port + 1000}",
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "SSL:SSL,CONTROLLER:SSL",
                "KAFKA_SSL_KEYSTORE_LOCATION": str(certificate),
                "KAFKA_SSL_TRUSTSTORE_LOCATION": str(self.authority.file), **more}

    def restart(self, node, **more):
        self.cluster.stop(node)
        self.cluster.start(node, env=self.env(node, **more))

    def connect(self, node, name, authority=None):
        """Connects to the node's CONTROLLER port with a certificate for `name`."""
        context = ssl.create_default_context(cafile=self.authority.file)
        context.check_hostname = False
        context.load_cert_chain((authority or self.authority).sign(name))
        return Connection(f"127.0.0.1:{self.cluster.port + 1000 + node - 1}", tls=context)


def ask(conn, node):
    """Sends the quorum's identity query as `node`. Returns b"" if there is no reply."""
    body = struct.pack(">biqq?", 2, node, node + 1, 0, False) + bytes(4) + bytes(8)
    conn.send_bytes(b"MRQ1" + struct.pack(">H", len(body)) + body)
    with contextlib.suppress(ConnectionError):
        return conn.stream.read(2)
    return b""


def test_only_the_certificate_of_a_node_opens_the_controller_port(make_cluster, tmp_path):
    cluster = make_cluster(1)
    proven = Proven(cluster, tmp_path / "certificates")
    proven.restart(1)
    image, hello = wire.AWAIT_IMAGE, wire.BROKER_HELLO
    with proven.connect(1, "node-9") as node:
        assert node.call(image, 0, BODIES[image]).data
        assert node.call(hello, 0, BODIES[hello]).data  # the hello claims to be node 9
    with proven.connect(1, "node-9") as node:
        assert ask(node, 9)
    for name in ("node-8", "client", "node-09", "node-9x", "node--9", "node-"):
        with proven.connect(1, name) as other, pytest.raises(Closed):
            assert api.api_versions(other).error == 0
            other.call(hello, 0, BODIES[hello])
        with proven.connect(1, name) as other:
            assert not ask(other, 9)
    with proven.connect(1, "client") as client, pytest.raises(Closed):
        client.call(image, 0, BODIES[image])
    strangers = Authority(proven.authority.folder, "strangers")
    with pytest.raises((Closed, ssl.SSLError, ConnectionError)), \
            proven.connect(1, "node-9", strangers) as stranger:
        api.api_versions(stranger)
    for port in (cluster.port, cluster.port + 1000):
        with Connection(f"127.0.0.1:{port}") as plain, pytest.raises(Closed):
            plain.call(image, 0, BODIES[image])
    with Connection(f"127.0.0.1:{cluster.port + 1000}") as plain:
        assert not ask(plain, 9)


def test_one_complaint_about_a_peer_hides_no_other(make_cluster, tmp_path):
    """A refused peer comes again and again, so each complaint is logged only now and then."""
    cluster = make_cluster(1)
    proven = Proven(cluster, tmp_path / "certificates")
    port = f"127.0.0.1:{cluster.port + 1000}"

    def await_one(words):
        until(lambda: words in cluster.log(1), what=words)
        assert cluster.log(1).count(words) == 1

    proven.restart(1)
    for _ in range(3):
        with Connection(port) as plain:
            assert not ask(plain, 9)
    await_one("it does not use TLS")
    with proven.connect(1, "node-9") as node:
        node.send_bytes(b"MRQ1" + bytes(2))
        await_one("malformed hello")
    for name, words in (("node-8", "its certificate is another node's"),
                        ("client", "its certificate names no node")):
        with proven.connect(1, name) as other:
            assert not ask(other, 9)
        await_one(words)

    proven.restart(1, KAFKA_CONTROLLER_QUORUM_PLAINTEXT_ALLOWED="true")
    with Connection(port) as broken:
        broken.send_bytes(b"\x16\x03\x01\x00\x04" + bytes(4))  # begins as TLS does
        await_one("no TLS with a node of the quorum")
    with proven.connect(1, "client") as client:
        assert ask(client, 9)
    await_one("its certificate is not trusted")


def test_a_cluster_moves_to_certificates_under_load(cluster, tmp_path):
    proven = Proven(cluster, tmp_path / "certificates")
    cluster.create_topic("topic", 6)
    with Load(cluster.bootstrap(), "topic", 6) as load:
        for more in ({"KAFKA_CONTROLLER_QUORUM_PLAINTEXT_ALLOWED": "true"},
                     {"KAFKA_INTER_BROKER_LISTENER_NAME": "SSL"}):
            for node in cluster.ids():
                proven.restart(node, **more)
                cluster.await_isr("topic", 3)
        load.await_acks()
    assert not load.failures
    check_history(load.acks, read_all(cluster.bootstrap(), "topic", 6))


def test_a_secure_cluster_comes_up_grows_and_serves_who_has_a_certificate(make_cluster):
    cluster = make_cluster(0)
    said = cluster.run("--secure", "up", 3)
    cluster.up(3)
    assert cluster.run("add") == "4"
    folder = cluster.dir / "certificates"
    assert f"--command-config {folder}/admin.properties" in said
    assert [f.name for f in folder.iterdir() if f.stat().st_mode & 0o077] == ["admin.properties"]
    until(lambda: command(cluster, "status", through=4).returncode == 0, what="a good status")
    settings = {"security_protocol": "SSL", "ssl_ca_location": folder / "authority.pem",
                "ssl_certificate_location": folder / "admin.pem",
                "ssl_key_location": folder / "admin.pem"}
    settings = {key: str(value) for key, value in settings.items()}
    with Load(cluster.bootstrap(), "made-by-use", 1, **settings) as load:
        load.await_acks()
    assert not load.failures
    subprocess.run([BINARY, "cluster", "user", said.split()[-2], "alice"], input=b"secret",
                   check=True, timeout=60)
    subprocess.run([BINARY, "acl", "allow", "alice", "describe", "--topic", "made-by-use", "-b",
                    cluster.address(1), "--command-config", folder / "admin.properties"],
                   check=True, timeout=60)
    found = subprocess.run(
        [BINARY, "doctor", "-b", f"127.0.0.1:{cluster.port + 1503}", "--user", "alice", "--ca",
         folder / "authority.pem"], check=True, timeout=60, stdout=subprocess.PIPE,
        env={**os.environ, "MILLRACE_PASSWORD": "secret"}).stdout
    assert b"this user may not see" in found
    assert b"their settings could not be read: made-by-use" in found
    assert b"min.insync.replicas was not checked" in found
    with Connection(cluster.address(1)) as plain, pytest.raises(Closed):
        api.api_versions(plain)
    with pytest.raises(ScriptFailed, match="has no certificates"):
        make_cluster(1).run("--secure", "up")


def test_a_node_with_anothers_certificate_stays_out_until_it_gets_its_own(make_cluster):
    cluster = make_cluster(0)
    cluster.up(3, secure=True)
    own, other = (cluster.dir / "certificates" / f"node-{node}.pem" for node in (3, 2))
    right = own.read_text()
    cluster.stop(3)
    own.write_text(other.read_text())
    cluster.start_only(3)
    until(lambda: "its certificate is another node's" in cluster.log(1) + cluster.log(2))
    assert "this broker is unfenced" not in cluster.log(3).rpartition("stopped node_id=3")[2]
    own.write_text(right)
    cluster.run("up")  # waits until all nodes serve
    assert "new certificates are in force listener=CONTROLLER" in cluster.log(3)
    assert len(cluster.log(1).splitlines()) < 300
