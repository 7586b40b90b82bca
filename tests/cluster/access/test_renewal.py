"""Certificates that end: by their date, by a revocation list, or by a renewal."""
import os
import ssl
import time

import pytest

from certificates import Authority, openssl
from commands import BINARY, run_program
from metrics import scrape, value
from millrace_cluster import METRICS_PASSWORD, SLOWER, ScriptFailed, until
from raw import api
from raw.wire import Closed, Connection

CLIENTS, CONTROLLER = 10, 1000


def replace(file, *parts):
    new = file.with_suffix(".next")
    new.write_bytes(b"".join(part.read_bytes() for part in parts))
    new.rename(file)


class Node:
    """One node that asks for certificates on both ports. A root and one below it sign clients."""

    def __init__(self, cluster, folder):
        self.cluster, self.root = cluster, Authority(folder)
        self.below = Authority(folder, "below", above=self.root)
        self.own, self.lists = folder / "own.pem", folder / "lists.pem"
        self.client = self.root.sign("client")
        replace(self.own, self.root.sign("node-1"))
        replace(self.lists, self.root.revoke())
        cluster.up(1).stop(1)
        port = cluster.port
        self.env = {
            "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{port + CLIENTS},"
                               f"CONTROLLER://127.0.0.1:{port + CONTROLLER}",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "SSL:SSL,CONTROLLER:SSL",
            "KAFKA_SSL_CLIENT_AUTH": "required", "KAFKA_SSL_KEYSTORE_LOCATION": str(self.own),
            "KAFKA_SSL_TRUSTSTORE_LOCATION": str(self.root.file),
            "KAFKA_SSL_CRL_LOCATION": str(self.lists), "KAFKA_METRICS_PASSWORD": METRICS_PASSWORD}
        cluster.start(1, env=self.env)

    def context(self, certificate):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.root.file)
        context.load_cert_chain(certificate)
        return context

    def visit(self, context, port=CLIENTS, session=None):
        """Returns the session and the node's certificate, or None if the node refuses."""
        class Resuming:
            @staticmethod
            def wrap_socket(sock, **how):
                return context.wrap_socket(sock, session=session, **how)
        try:
            with Connection(f"127.0.0.1:{self.cluster.port + port}", tls=Resuming) as conn:
                api.api_versions(conn)
                return conn.sock.session, conn.sock.getpeercert()["serialNumber"]
        except (Closed, ssl.SSLError, ConnectionError):
            return None

    def serves(self, certificate, port=CLIENTS):
        return self.visit(self.context(certificate), port) is not None

    def shown(self):
        return self.visit(self.context(self.client))[1]

    def refuses_renewal(self):
        found = scrape(self.cluster, 1)
        return {value(found, "millrace_certificate_renewal_refused", listener=name)
                for name in ("SSL", "CONTROLLER")}

    def doctor(self):
        return run_program("doctor", "-b", self.cluster.address(1)).stdout


@pytest.fixture(name="node")
def _node(make_cluster, tmp_path):
    return Node(make_cluster(0), tmp_path / "certificates")


def test_an_expired_certificate_resumes_no_session(node):
    short = node.root.sign_for("short", -60, 4 * SLOWER)
    ends = time.time() + 4 * SLOWER
    visits = []
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        for options in (0, ssl.OP_NO_TICKET):
            context = node.context(short)
            context.maximum_version, context.options = version, context.options | options
            visits.append((context, node.visit(context)[0]))
            assert node.visit(context, session=visits[-1][1])
    until(lambda: time.time() > ends + 1)
    assert [node.visit(context, session=session) for context, session in visits] == [None] * 4


def test_a_renewal_that_would_not_work_is_refused_and_told(node):
    before, other = node.shown(), Authority(node.root.folder / "other", "other")
    assert node.refuses_renewal() == {0} and "refused a renewal" not in node.doctor()
    for reason, make in (
            ("has expired", lambda: node.root.sign_for("node-1", -600, -60)),
            ("unable to get local issuer", lambda: other.sign("node-1")),
            ("does not name this node", lambda: node.root.sign("node-2")),
            ("is not for the host", lambda: node.root.sign("node-1", "DNS:elsewhere.test"))):
        replace(node.own, make())
        until(lambda why=reason: why in node.cluster.log(1) and 1 in node.refuses_renewal(),
              what=reason)
        assert node.shown() == before, reason
    assert "BAD   broker 1 refused a renewal" in node.doctor()
    replace(node.own, node.root.sign_for("node-1", 5 * SLOWER, 86400))  # it looks every 2 s
    until(lambda: "is not valid yet" in node.cluster.log(1))
    changed = os.stat(node.own).st_mtime_ns
    until(lambda: node.refuses_renewal() == {0}, what="a later try with the same file")
    assert node.shown() != before and os.stat(node.own).st_mtime_ns == changed


@pytest.mark.parametrize("named", ["as files", "by a provider"])
def test_a_certificate_and_a_key_in_two_files_are_renewed(node, named):
    folder = node.root.folder
    certificate, key, trusted = folder / "tls.crt", folder / "tls.key", folder / "trusted.crt"

    def split(kind, both, file):
        openssl(kind, "-in", both, "-out", folder / "part")
        replace(file, folder / "part")

    split("x509", node.own, certificate)
    split("pkey", node.own, key)
    replace(trusted, node.root.file)
    node.cluster.stop(1)
    node.cluster.start(1, env=node.env | {
        "as files": {
            "KAFKA_SSL_KEYSTORE_LOCATION": str(certificate), "KAFKA_SSL_KEY_LOCATION": str(key),
            "KAFKA_SSL_TRUSTSTORE_LOCATION": str(trusted)},
        "by a provider": {
            "KAFKA_CONFIG_PROVIDERS": "dir", "KAFKA_SSL_KEYSTORE_LOCATION": "",
            "KAFKA_CONFIG_PROVIDERS_DIR_CLASS": "DirectoryConfigProvider",
            "KAFKA_SSL_KEYSTORE_CERTIFICATE_CHAIN": f"${{dir:{folder}:tls.crt}}",
            "KAFKA_SSL_KEYSTORE_KEY": f"${{dir:{folder}:tls.key}}",
            "KAFKA_LISTENER_NAME_SSL_SSL_TRUSTSTORE_CERTIFICATES": f"${{dir:{folder}:trusted.crt}}"}
    }[named])
    before, renewed = node.shown(), node.root.sign("node-1")
    other = Authority(folder / "other", "other")
    stranger = other.sign("client")
    assert not node.serves(stranger)
    split("pkey", renewed, key)
    replace(trusted, node.root.file, other.file)
    until(lambda: node.refuses_renewal() == {1}, what="the refusal of a key alone")
    until(lambda: node.serves(stranger), what="the second authority")
    assert node.shown() == before
    split("x509", renewed, certificate)
    until(lambda: node.refuses_renewal() == {0} and node.shown() != before, what="the renewal")


@pytest.mark.parametrize("trusted", ["root", "other"])
def test_the_same_certificate_is_not_taken_without_its_chain(node, trusted):
    """Only clients use the listener. Its truststore need not know the node's own authority."""
    folder = node.root.folder
    own, shown = node.below.sign("server"), folder / "shown.pem"
    replace(shown, own, node.below.file)
    Authority(folder, "other")
    node.cluster.stop(1)
    node.cluster.start(1, env={
        **node.env, "KAFKA_LISTENER_NAME_SSL_SSL_KEYSTORE_LOCATION": str(shown),
        "KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUTH": "none", "KAFKA_SSL_CRL_LOCATION": "",
        "KAFKA_LISTENER_NAME_SSL_SSL_TRUSTSTORE_LOCATION":
            str(node.root.file if trusted == "root" else folder / "other.pem")})
    before = node.shown()
    replace(shown, own)
    until(lambda: "the chain lacks the authority" in node.cluster.log(1))
    assert node.shown() == before
    replace(shown, own, node.below.file, node.root.file)
    until(lambda: node.refuses_renewal() == {0})


def test_a_renewal_is_taken_once_its_file_can_be_read(node, tmp_path):
    bound = tmp_path / "bound"  # by the files' modes, even as root
    drop = "setpriv --bounding-set=-dac_override,-dac_read_search --inh-caps=-all"
    bound.write_text(f'#!/bin/sh\nexec {drop if os.geteuid() == 0 else ""} "{BINARY}" "$@"\n')
    bound.chmod(0o755)
    node.cluster.stop(1)
    node.cluster.start(1, env={**node.env, "MILLRACE": str(bound)})
    before, new = node.shown(), node.root.sign("node-1")
    new.chmod(0)
    new.rename(node.own)
    until(lambda: "Permission denied" in node.cluster.log(1))
    assert node.shown() == before
    node.own.chmod(0o600)
    until(lambda: node.shown() != before and node.refuses_renewal() == {0})


def test_what_a_list_revokes_is_refused_also_while_a_renewal_is(node):
    stolen, peer, deep = node.root.sign("stolen"), node.root.sign("node-2"), node.below.sign("deep")
    replace(deep, deep, node.below.file)
    context = node.context(stolen)
    session = node.visit(context)[0]
    assert node.serves(peer, CONTROLLER) and node.serves(deep)  # its authority has no list
    node.own.write_text("broken")
    replace(node.lists, node.below.revoke(), node.root.revoke(stolen, peer, node.below.file))
    until(lambda: not node.serves(stolen) and not node.serves(peer, CONTROLLER))
    assert not node.visit(context, session=session)
    assert not node.serves(deep) and node.serves(node.client)
    until(lambda: "certificate revoked" in node.cluster.log(1))


def test_a_list_may_be_in_der_and_must_be_from_its_authority(node):
    stolen = node.root.sign("stolen")
    node.cluster.stop(1)
    replace(node.lists, Authority(node.root.folder / "namesake").revoke())
    with pytest.raises(ScriptFailed, match="not signed by the authority"):
        node.cluster.start(1, env=node.env)
    openssl("crl", "-in", node.root.revoke(stolen), "-outform", "der", "-out", node.lists)
    node.cluster.start(1, env=node.env)
    assert node.serves(node.client) and not node.serves(stolen)
