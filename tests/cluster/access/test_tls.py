"""TLS: turned on in a running cluster, for clients and between the nodes."""
import contextlib
import re
import socket
import ssl

import pytest
from certificates import Authority, to_pkcs12
from load import Load, check_history, read_all, read_messages
from metrics import scrape, value
from millrace_cluster import METRICS_PASSWORD, until
from raw import api
from raw.wire import Closed, Connection

TOPIC, PARTITIONS = "secret", 6
LARGE = 700_000  # bytes per record: a response with several is sent in many pieces


class Secured:
    """A cluster whose nodes also speak TLS once they were restarted."""

    def __init__(self, cluster, folder):
        self.cluster, self.env = cluster, {}
        self.authority = Authority(folder)
        self.server = self.authority.sign("server")
        self.client = self.authority.sign("client")
        self.settings = {
            "security_protocol": "SSL", "ssl_ca_location": str(self.authority.file),
            "ssl_certificate_location": str(self.client), "ssl_key_location": str(self.client)}

    def tls_port(self, node):
        return self.cluster.port + 10 + node - 1

    def restart_all(self, **env):
        self.env |= env
        for node in self.cluster.ids():
            port = self.cluster.port + node - 1
            self.cluster.stop(node)
            self.cluster.start(node, env={
                "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:"
                                   f"{self.tls_port(node)},CONTROLLER://127.0.0.1:{port + 1000}",
                "KAFKA_METRICS_PASSWORD": METRICS_PASSWORD,
                "KAFKA_SSL_KEYSTORE_LOCATION": str(self.server),
                "KAFKA_SSL_TRUSTSTORE_LOCATION": str(self.authority.file), **self.env})

    def bootstrap(self):
        return ",".join(f"127.0.0.1:{self.tls_port(n)}" for n in self.cluster.ids())

    @contextlib.contextmanager
    def connect(self, certificate=None):
        """Connects to node 1, which may reject this certificate."""
        context = ssl.create_default_context(cafile=self.authority.file)
        if certificate:
            context.load_cert_chain(certificate)
        with socket.create_connection(("127.0.0.1", self.tls_port(1)), timeout=20) as sock, \
                context.wrap_socket(sock, server_hostname="127.0.0.1") as secure:
            yield secure

    def greet(self, certificate=None):
        with self.connect(certificate) as secure:
            return greet(secure)


def greet(secure):
    """Sends a request, and returns the serial number of the node's certificate."""
    secure.sendall(bytes.fromhex("0000000a 0012 0000 00000007 ffff"))  # ApiVersions, version 0
    size = int.from_bytes(secure.recv(4), "big")
    answer = b""
    while len(answer) < size:
        answer += secure.recv(size - len(answer))
    assert answer[:4] == bytes.fromhex("00000007")
    return secure.getpeercert()["serialNumber"]


@pytest.fixture(name="one")
def _one(make_cluster, tmp_path):
    """A single node that requires client certificates."""
    secured = Secured(make_cluster(1), tmp_path / "certificates")
    secured.restart_all(KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUTH="required")
    return secured


def test_a_metric_tells_when_the_certificate_expires(one):
    with one.connect(one.client) as secure:
        expires = ssl.cert_time_to_seconds(secure.getpeercert()["notAfter"])
    assert value(scrape(one.cluster, 1), "millrace_certificate_expiry_timestamp_seconds",
                 listener="SSL") == expires


def test_b23_tls_is_turned_on_under_load_and_nothing_is_lost(cluster, tmp_path):
    secured = Secured(cluster, tmp_path / "certificates")
    cluster.create_topic(TOPIC, PARTITIONS)
    with Load(cluster.bootstrap(), TOPIC, PARTITIONS) as load:
        secured.restart_all()
        secured.restart_all(KAFKA_INTER_BROKER_LISTENER_NAME="SSL",
                            KAFKA_SSL_CLIENT_AUTH="required")
        cluster.await_isr(TOPIC, 3)
    with Load(secured.bootstrap(), TOPIC, PARTITIONS, keys="late-", **secured.settings) as late:
        late.await_acks()
    assert not load.failures + late.failures
    check_history(load.acks + late.acks,
                  read_all(secured.bootstrap(), TOPIC, PARTITIONS, **secured.settings))


def test_who_shows_no_certificate_that_is_trusted_is_refused(one):
    assert one.greet(one.client)
    stranger = Authority(one.authority.folder, "others").sign("stranger")
    for certificate in (None, stranger):
        with pytest.raises((ssl.SSLError, ConnectionError)):
            one.greet(certificate)
    with pytest.raises(Closed), Connection(f"127.0.0.1:{one.tls_port(1)}") as plain:
        api.metadata(plain, [])
    said = until(lambda: re.findall(r"listener=SSL reason=\"TLS: (.*)\"", one.cluster.log(1))[2:],
                 what="a line for each")
    assert said
    assert one.greet(one.client)


def test_c75_a_renewed_certificate_is_shown_without_a_restart(one):
    with one.connect(one.client) as old:
        before = greet(old)
        one.server.write_text("-----BEGIN NOTHING-----")
        until(lambda: one.greet(one.client) and "cannot use TLS" in one.cluster.log(1), 60,
              "a line about the file that makes no sense")
        assert one.greet(one.client) == before
        one.authority.sign("server")
        until(lambda: one.greet(one.client) != before, 60, "the new certificate")
        assert greet(old) == before


def test_large_records_come_whole_from_a_pkcs12_node(one):
    one.restart_all(KAFKA_SSL_KEYSTORE_LOCATION=str(to_pkcs12(one.server, "changeit")),
                    KAFKA_SSL_KEYSTORE_PASSWORD="changeit")
    one.cluster.create_topic("large", replicas=1)

    class Large(Load):
        text = staticmethod(lambda number: f"{number:07}" * (LARGE // 7))

    with Large(one.bootstrap(), "large", 1, rate=50, **one.settings) as load:
        until(lambda: len(load.acks) > 40, 60)
    found = read_messages(one.bootstrap(), "large", 1, **one.settings)
    assert len(found) >= len(load.acks) > 40
    assert all(m.value() == Large.text(int(m.value()[:7])).encode() for m in found)
