"""Clients log in by SASL."""
import functools
import http.server
import select
import ssl
import threading
import time
import uuid

import pytest
from certificates import Authority
from confluent_kafka import Producer
from guarded import set_password
from load import Load, check_history, read_all
from metrics import scrape, value
from millrace_cluster import METRICS_PASSWORD, until
from raw import api, wire
from raw.sasl import AUTHENTICATE, HANDSHAKE, authenticate, handshake, log_in
from raw.wire import Closed, Connection, Writer
from tokens import Issuer

SESSION_MS = 3000
KEYS = "sasl.oauthbearer.jwks.endpoint.url"
WRONG_STATE, UNKNOWN_MECHANISM, FAILED = 34, 33, 58
MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SECRETS = {"alice": "a secret, =ß", "bob": "bob-" + uuid.uuid4().hex}
USERS = f"{MODULE} required " + " ".join(f'user_{n}="{s}"' for n, s in SECRETS.items()) + ";"


@pytest.fixture(name="issuer", scope="module")
def _issuer(tmp_path_factory):
    return Issuer(tmp_path_factory.mktemp("issuer"))


@pytest.fixture(name="closed", scope="module")
def _closed(make_shared, issuer):
    """Three nodes whose only listener for clients and brokers asks for a password."""
    cluster = make_shared(0, **{
        "listener.security.protocol.map": "SSL:SASL_SSL,CONTROLLER:SSL",
        "allow.everyone.if.no.acl.found": "true",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        **issuer.settings(),
        "listener.name.ssl.plain.sasl.jaas.config": USERS})
    cluster.up(3, secure=True)
    return cluster


def authority(cluster):
    return str(cluster.dir / "certificates" / "authority.pem")


def login(cluster, user, password, mechanism="PLAIN"):
    """Returns the librdkafka settings for this login."""
    return {"security_protocol": "SASL_SSL", "sasl_mechanism": mechanism, "sasl_username": user,
            "sasl_password": password, "ssl_ca_location": authority(cluster)}


def test_records_go_through_three_nodes_that_ask_for_passwords(closed):
    mine = login(closed, "alice", SECRETS["alice"])
    with Load(closed.bootstrap(), "made-by-use", 1, **mine) as load:
        until(lambda: len(load.acks) > 200)
        closed.kill(2)
        closed.up_again()
        load.await_acks()
    assert not load.failures
    check_history(load.acks, read_all(closed.bootstrap(), "made-by-use", 1, **mine))


def test_tokens_run_out_and_nobody_notices(closed, issuer):
    """Clients log in again on the same connection, also after the issuer has a new key."""
    def fresh(_):
        return issuer.token("carol", seconds=4), time.time() + 4

    producer = Producer({
        "bootstrap.servers": closed.bootstrap(), "security.protocol": "SASL_SSL", "linger.ms": 1,
        "sasl.mechanism": "OAUTHBEARER", "ssl.ca.location": authority(closed), "oauth_cb": fresh,
        "enable.idempotence": True, "log_level": 0})
    with Load(closed.bootstrap(), "by-token", 1, producer=producer) as load:
        until(lambda: len(load.acks) > 2000, 60)  # four seconds
        issuer.renew("second")
        until(lambda: len(load.acks) > 5000, 60)
        load.await_acks()
    assert not load.failures
    logs = "".join(closed.log(node) for node in closed.ids())
    assert "its session has ended" not in logs


class Web(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.set()
        self.server.may_answer.wait()
        super().do_GET()

    def log_message(self, *_):
        pass


def test_keys_come_from_a_web_server_and_only_who_needs_them_waits(make_cluster, tmp_path):
    issuer, trusted = Issuer(tmp_path / "issuer"), Authority(tmp_path / "web")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(trusted.sign("web"))
    cluster = make_cluster(1)
    with http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(Web, directory=issuer.folder)) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.asked, server.may_answer = threading.Event(), threading.Event()
        server.may_answer.set()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        address = f"127.0.0.1:{cluster.port + 10}"
        url = f"https://127.0.0.1:{server.server_port}/keys.json"
        cluster.stop(1)
        cluster.start(1, env={
            "SSL_CERT_FILE": str(trusted.file),
            "KAFKA_LISTENERS": f"PLAINTEXT://{cluster.address(1)},IN://{address},"
                               f"CONTROLLER://127.0.0.1:{cluster.port + 1000}",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "IN:SASL_PLAINTEXT",
            "KAFKA_SASL_ENABLED_MECHANISMS": "OAUTHBEARER,PLAIN",
            **{"KAFKA_" + key.replace(".", "_").upper(): value
               for key, value in {**issuer.settings(), KEYS: url}.items()}})

        def comes_in(mechanism, secret):
            with Connection(address) as conn:
                return log_in(conn, mechanism, "dave", secret) == 0 and serves(conn)

        def causes_a_fetch():
            conn = Connection(address)
            assert handshake(conn, "OAUTHBEARER")[0] == 0
            message = f"n,,\1auth=Bearer {new}\1\1".encode()
            conn.send(AUTHENTICATE, 1, Writer().bytes(message).done())
            until(lambda: server.asked.is_set() or is_answered(conn))
            return conn if server.asked.is_set() else conn.close()
        with cluster.connect(1) as admin:
            set_password(admin, "dave", "his password")
        old = issuer.token("dave")
        until(lambda: comes_in("OAUTHBEARER", old), what="the first keys")
        issuer.renew("second")
        new = issuer.token("dave")
        server.may_answer.clear()
        server.asked.clear()
        with until(causes_a_fetch, what="a request for the new key") as waiting:
            assert comes_in("PLAIN", "his password") and comes_in("OAUTHBEARER", old)
            assert not is_answered(waiting)
            server.may_answer.set()
            assert waiting.receive(AUTHENTICATE, 1, waiting.next_id).i16() == 0
        server.shutdown()
        assert comes_in("OAUTHBEARER", new)  # the cached keys stay valid


def is_answered(conn):
    return bool(select.select([conn.sock], [], [], 0)[0])


# ---- what no client sends


@pytest.fixture(name="node", scope="module")
def _node(make_shared):
    """A cluster of one node that has listeners with SASL and without TLS."""
    cluster = make_shared(1)
    cluster.stop(1)
    address, short = (f"127.0.0.1:{cluster.port + more}" for more in (10, 11))
    cluster.start(1, env={
        "KAFKA_LISTENERS": f"PLAINTEXT://{cluster.address(1)},IN://{address},SHORT://{short},"
                           f"CONTROLLER://127.0.0.1:{cluster.port + 1000}",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "IN:SASL_PLAINTEXT,SHORT:SASL_PLAINTEXT",
        "KAFKA_CONNECTION_LOGIN_TIMEOUT_MS": "3000", "KAFKA_METRICS_PASSWORD": METRICS_PASSWORD,
        "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN,SCRAM-SHA-512",
        "KAFKA_LISTENER_NAME_IN_PLAIN_SASL_JAAS_CONFIG": USERS,
        "KAFKA_LISTENER_NAME_SHORT_PLAIN_SASL_JAAS_CONFIG": USERS,
        "KAFKA_LISTENER_NAME_SHORT_CONNECTIONS_MAX_REAUTH_MS": str(SESSION_MS)})
    return cluster


@pytest.fixture(name="port", scope="module")
def _port(node):
    return f"127.0.0.1:{node.port + 10}"


def token(user="bob", password=None):
    return f"\0{user}\0{password or SECRETS[user]}".encode()


def serves(conn):
    return api.metadata(conn, []).brokers


def test_each_step_of_a_login_has_its_place(port):
    with Connection(port) as conn:
        assert api.api_versions(conn, 0).keys[AUTHENTICATE] == (0, 2)
        assert handshake(conn) == (0, ["PLAIN", "SCRAM-SHA-512"])
        assert authenticate(conn, token()) == (0, None, b"")
        assert serves(conn)
        assert handshake(conn)[0] == WRONG_STATE
        assert authenticate(conn, token())[0] == WRONG_STATE
        assert serves(conn)
    with Connection(port) as conn:  # a login must come first
        with pytest.raises(Closed):
            serves(conn)
    with Connection(port) as conn:
        api.api_versions(conn)
        with pytest.raises(Closed):
            api.api_versions(conn)
    with Connection(port) as conn:
        assert handshake(conn)[0] == 0
        assert conn.call(wire.LIST_GROUPS, 0, b"").i16() == WRONG_STATE
        assert conn.is_closed()
    with Connection(port) as conn:  # an unknown API key gets no response either
        assert handshake(conn)[0] == 0
        with pytest.raises(Closed):
            conn.call(999, 0, b"")


def test_a_client_may_try_a_lower_version_and_another_mechanism(port):
    with Connection(port) as conn:
        assert conn.call(wire.API_VERSIONS, 99, b"").i16() == 35
        assert api.api_versions(conn, 4, name="-").error == 42
        assert api.api_versions(conn, 4).error == 0
        assert handshake(conn, "GSSAPI") == (UNKNOWN_MECHANISM, ["PLAIN", "SCRAM-SHA-512"])
        assert handshake(conn)[0] == 0
        assert authenticate(conn, token())[0] == 0
        assert serves(conn)


def test_asking_again_and_again_is_no_login(port):
    """The login deadline also applies to a client that always has a request in flight."""
    with Connection(port) as conn, pytest.raises(Closed):
        for _ in range(300):
            assert handshake(conn, "GSSAPI")[0] == UNKNOWN_MECHANISM


def test_a_wrong_login_ends_the_connection(port):
    for bad in (token("bob", "x"), token("nobody", "x"), b"", b"\0", b"alice" + token()):
        with Connection(port) as conn:
            assert handshake(conn)[0] == 0
            error, message, answer = authenticate(conn, bad)
            assert (error, answer) == (FAILED, b"")
            assert message.endswith("Invalid username or password")
            assert conn.is_closed()


def test_who_tries_again_and_again_does_not_fill_the_log(node, port):
    tries = 20
    for _ in range(tries):
        with Connection(port) as conn:
            assert handshake(conn, "KRYPTON")[0] == UNKNOWN_MECHANISM
            assert handshake(conn)[0] == 0
            assert authenticate(conn, token("forgetful", "x"))[0] == FAILED
    for which in 'user="forgetful"', 'mechanism="KRYPTON"':
        told = [line for line in node.log(1).splitlines() if which in line]
        assert 1 <= len(told) < tries
        assert told[0].endswith(" failures=1")


def test_tokens_without_headers_come_in_any_pieces(port):
    with Connection(port) as conn:
        assert handshake(conn, version=0)[0] == 0
        for byte in len(token()).to_bytes(4, "big") + token():
            conn.send_bytes(bytes([byte]))
        assert conn.receive_frame() == b""
        assert serves(conn)
    for bad in (b"", b"\1", token("bob", "x")):
        with Connection(port) as conn:
            assert handshake(conn, version=0)[0] == 0
            conn.send_frame(bad)
            assert conn.is_closed()


def test_who_does_not_log_in_gets_neither_memory_nor_time(port):
    with Connection(port) as conn:
        conn.send_bytes((65537).to_bytes(4, "big"))
        assert conn.is_closed()
    with Connection(port) as silent:
        assert silent.is_closed()
    with Connection(port) as slow:
        assert handshake(slow)[0] == 0
        assert slow.is_closed()


def test_a_tls_handshake_that_does_not_begin_is_not_waited_for(make_cluster):
    cluster = make_cluster(0, connection_login_timeout_ms=1000)
    cluster.run("--secure", "up", 1)
    with cluster.connect(1) as silent:
        assert silent.is_closed()
    assert "it did not finish its TLS handshake and login" in cluster.log(1)


# ---- sessions that end


@pytest.fixture(name="session")
def _session(port):
    """A connection that has logged in as bob."""
    host, number = port.split(":")
    with Connection(f"{host}:{int(number) + 1}") as conn:
        assert handshake(conn)[0] == 0
        answer = conn.call(AUTHENTICATE, 1, Writer().bytes(token()).done())
        assert (answer.i16(), answer.string(), answer.bytes()) == (0, None, b"")
        assert answer.i64() == SESSION_MS
        assert handshake(conn)[0] == WRONG_STATE  # too early to log in again
        yield conn


def test_a_client_logs_in_again_behind_its_requests(session):
    def begin_behind_others():
        sent = [session.send(wire.METADATA, 1, Writer().array([], None).done()) for _ in range(30)]
        last = session.send(HANDSHAKE, 1, Writer().string("PLAIN").done())
        for number in sent:
            session.receive(wire.METADATA, 1, number)
        return session.receive(HANDSHAKE, 1, last).i16() == 0
    until(begin_behind_others, what="the time to log in again")
    assert authenticate(session, token())[0] == 0
    assert serves(session)


def test_a_client_cannot_become_another_one(session):
    until(lambda: handshake(session)[0] == 0, what="the time to log in again")
    assert authenticate(session, token("alice"))[0] == FAILED
    assert session.is_closed()


def test_logins_are_counted_by_listener(node, port, session):
    def counted(listener):
        found = scrape(node, 1)
        return [value(found, f"kafka_server_socket_server_metrics_{which}authentication_total",
                      listener=listener)
                for which in ("successful_", "failed_", "successful_re", "failed_re")]

    first, short = counted("IN"), counted("SHORT")
    for password in None, "x":
        with Connection(port) as conn:
            assert handshake(conn)[0] == 0
            authenticate(conn, token("bob", password))
    for user in "bob", "alice":
        until(lambda: handshake(session)[0] == 0, what="the time to log in again")
        authenticate(session, token(user))
    assert [now - then for now, then in zip(counted("IN"), first)] == [1, 1, 0, 0]
    assert [now - then for now, then in zip(counted("SHORT"), short)] == [0, 0, 1, 1]
    assert counted("PLAINTEXT") == [None] * 4


def test_a_session_that_is_over_is_closed(session):
    def is_over():
        try:
            return not serves(session)
        except Closed:
            return True
    until(is_over, what="the end of the session")
