"""Kinds of security mistakes seen in other brokers. Each has a test here, or in ELSEWHERE."""
import base64
import hashlib
import os
import pathlib
import re
import select
import socket
import ssl
import subprocess
import time

import pytest
from acl_requests import codes
from commands import BINARY, command
from guarded import PASSWORDS, PORTS, TOKEN_SECRET, guarded_node
from messages import ask
from millrace_cluster import ROOT, ScriptFailed
from raw import api, sasl, wire
from raw.wire import Closed
from tokens import Issuer, encode

ELSEWHERE = {
    "one way in misses a check": ("cluster/access/test_acls.py", "each_need_is_asked_for"),
    "a client plays a replica": ("cluster/access/test_acls.py", "nobody_else_poses_as_a_replica"),
    "memory by a stranger's word": ("cluster/limits/test_strangers.py",
        "announces_costs_no_memory"),
    "iterations without a bound": ("unit/cli/test_login.c", "a_wrong_broker_gets_no_proof"),
    "an ACL comes back, or is lost": ("cluster/access/test_closed.py",
        "a_removed_acl_stays_removed"),
    "overlapping prefixes": ("unit/broker/access/test_authorizer.c", "those_of_a_plain_search"),
    "manual and program disagree": ("tidy/CMakeLists.txt", "needs_table"),
    "a node talks to a stranger": ("unit/broker/net/test_relay.c", "who_is_no_node_gets_nothing"),
}
IN_FILE = "password-in-the-file"
BROKER = {"resource_type": 4, "resource_name": "1"}


@pytest.fixture(name="node", scope="module")
def _node(request):
    yield from guarded_node(
        request, log_level="DEBUG", ssl_key_password=IN_FILE, config_providers="file",
        config_providers_file_class="org.apache.kafka.common.config.provider.FileConfigProvider",
        create_users=f"SCRAM-SHA-512=[name=first,password={IN_FILE}]")


def error_of(node, *login, **more):
    with node.connect() as conn:
        return sasl.log_in(conn, *login, **more)


def test_the_other_kinds_have_their_tests():
    for kind, (file, name) in ELSEWHERE.items():
        assert name in (ROOT / "tests" / file).read_text(), kind


@pytest.mark.parametrize("mechanism", sasl.MECHANISMS)
def test_nobody_logs_in_as_another_by_authzid(node, mechanism):
    secret = node.secret("bob", mechanism)
    assert error_of(node, mechanism, "bob", secret, "admin") == sasl.FAILED
    assert error_of(node, mechanism, "bob", secret, "bob") == 0


def test_wrong_passwords_lock_nobody_out(node):
    assert {error_of(node, "PLAIN", "bob", f"guess {n}") for n in range(50)} == {sasl.FAILED}
    assert error_of(node, "PLAIN", "bob", PASSWORDS["bob"]) == 0


def test_secrets_are_compared_in_constant_time():
    comparison = re.compile(r"\b(\w*(?:memcmp|str\w*cmp|slice_equal\w*))\(([^;{&|]*)")
    secret = re.compile(r"password|stored_key|server_key|proof|signature|hmac|fingerprint|secret")
    found = {(file.name, function) for file in (ROOT / "broker/core/access").rglob("*.c")
             for function, compared in comparison.findall(re.sub('".*?"', "", file.read_text()))
             if secret.search(compared.split(")")[0])}
    assert {function for _, function in found} == {"CRYPTO_memcmp"}, found


def test_counts_far_above_a_requests_size_end_only_that_connection(node):
    many = b"\xff\xff\xff\xff\x07"
    for version, body in (1, b"\x7f\xff\xff\xff"), (9, many), (9, b"\1\0\0\0" + many):
        with node.as_user("bob") as conn, pytest.raises(Closed):
            conn.call(wire.METADATA, version, body)
    with node.connect() as conn, pytest.raises(Closed):
        conn.call(wire.API_VERSIONS, 3, b"\2a\2b" + many)
    with node.as_user("bob") as conn:
        assert api.metadata(conn, []).brokers


@pytest.mark.parametrize("nonce", ["x{}", "{}x", "own-nonce", ""])
def test_a_right_proof_for_another_nonce_is_refused(node, nonce):
    assert error_of(node, "SCRAM-SHA-256", "bob", PASSWORDS["bob"], nonce=nonce) == sasl.FAILED


def test_unsigned_foreign_and_expired_tokens_are_refused(node, tmp_path):
    good = node.issuer.token("bob")
    unsigned = f"{encode({'alg': 'none', 'kid': 'first'}).decode()}.{good.split('.')[1]}."
    claims = {"iss": "https://other.test"}, {"aud": "other"}, {"exp": None}, \
        {"exp": int(time.time()) - 600}, {"nbf": int(time.time()) + 500}, {"sub": "admin\0bob"}
    for token in (unsigned, Issuer(tmp_path).token("bob"),
                  *(node.issuer.token("bob", **wrong) for wrong in claims)):
        assert error_of(node, "OAUTHBEARER", "bob", token) == sasl.FAILED, token
    assert error_of(node, "OAUTHBEARER", "bob", good) == 0


def test_no_setting_that_a_client_changes_opens_a_file_or_an_address(node, tmp_path):
    file = tmp_path / "private"
    file.write_text("key=987654321\n")
    with socket.create_server(("127.0.0.1", 0)) as server, node.as_user("admin") as admin:
        url = f"https://127.0.0.1:{server.getsockname()[1]}/"
        wanted = {"sasl.oauthbearer.jwks.endpoint.url": url, "ssl.keystore.location": str(file),
                  "listener.name.sasl_ssl.sasl.oauthbearer.jwks.endpoint.url": url,
                  "sasl.jaas.config": "com.acme.Module required;", "super.users": "User:bob",
                  "delegation.token.secret.key": "mine", "delegation.token.master.key": "mine",
                  "log.retention.ms": f"${{file:{file}:key}}"}
        for name, value in wanted.items():
            answer = ask(admin, "IncrementalAlterConfigs", 1, resources=[
                {**BROKER, "configs": [{"name": name, "value": value}]}])
            assert codes(answer) != {0} and "987654321" not in str(answer), name
        assert not select.select([server], [], [], 0)[0]


def test_no_secret_is_in_a_log_an_answer_or_a_file_of_data(node):
    secrets = [IN_FILE, TOKEN_SECRET, *PASSWORDS.values()]
    for mechanism in sasl.MECHANISMS:
        secrets.append(node.secret("alice", mechanism))
        assert error_of(node, mechanism, "alice", secrets[-1]) == 0
        assert error_of(node, mechanism, "alice", secrets[-1] + "x") == sasl.FAILED
    with node.as_user("admin") as admin:
        hmac = ask(admin, "CreateDelegationToken", 3)["hmac"]
        assert ask(admin, "RenewDelegationToken", 2, hmac=hmac)["error_code"] == 0
        said = [ask(admin, "DescribeUserScramCredentials", 0, users=None),
                ask(admin, "DescribeConfigs", 4, include_synonyms=True,
                    resources=[{**BROKER, "configuration_keys": None}]),
                command(node.cluster, "sql", "SELECT * FROM users, delegation_tokens").stdout,
                subprocess.check_output([BINARY, "config",
                                         node.cluster.dir / "node-1" / "server.properties"])]
    assert re.search("CreateDelegationToken.*User:admin", node.cluster.log(1))  # the audit
    files = [path.read_bytes() for path in node.cluster.data(1).rglob("*")
             if path.is_file() and path.stat().st_size < 20 << 20]
    everything = b"".join([str(said).encode(), node.cluster.log(1).encode(), *files])
    salted = hashlib.pbkdf2_hmac("sha256", PASSWORDS["bob"].encode(), b"salt", 4096)
    assert not [secret for secret in (hmac, salted, *map(str.encode, secrets))
                for form in (secret, secret.hex().encode(), base64.b64encode(secret))
                if form in everything]


def test_a_node_listens_only_on_the_ports_in_its_file(node):
    """test_acls.py tests the client ports, and test_nodes.py tests the CONTROLLER port."""
    process = pathlib.Path(f"/proc/{node.cluster.pid(1)}")
    own = {os.path.basename(os.path.realpath(fd)) for fd in (process / "fd").iterdir()}
    rows = [line.split() for table in (process / "net").glob("[tu][cd]p*")
            for line in table.read_text().splitlines()[1:]]
    ports = {int(row[1].split(":")[1], 16) - node.cluster.port for row in rows
             if row[2].endswith(":0000") and f"socket:[{row[9]}]" in own}
    assert ports == {*PORTS.values(), 500}  # the last one is http.listener


def test_a_name_adds_no_field_to_a_line_of_text(node):
    forged = 'bob" reason="x" peer=10.9.9.9:1 user="\x9b'
    with wire.Connection(node.address("SASL_PLAINTEXT"), source="127.0.0.77") as conn:
        assert sasl.log_in(conn, "PLAIN", forged, "wrong") == sasl.FAILED
    with node.as_user("bob") as bob:
        ask(bob, "DescribeGroups", 5, groups=[forged])
    shown = r'"bob\" reason=\"x\" peer=10.9.9.9:1 user=\"?"'
    assert f" user={shown} reason=" in node.cluster.log(1)
    assert f" resource=GROUP name={shown}\n" in node.cluster.log(1)


def test_a_mechanism_that_is_misspelled_in_a_key_stops_the_start(make_cluster):
    key = "listener.name.plaintext.scram-sha512.connections.max.reauth.ms"
    cluster = make_cluster(0, **{key: 60000})
    cluster.wanted_down.add(1)
    with pytest.raises(ScriptFailed, match=f"{key}.*scram-sha-512"):
        cluster.up(1)


def test_a_security_setting_that_would_do_nothing_stops_the_start(make_cluster):
    cluster = make_cluster(0, ssl_clientauth="required")
    cluster.wanted_down.add(1)
    with pytest.raises(ScriptFailed, match="ssl.clientauth.*would protect nothing"):
        cluster.run("--secure", "up", 1)


def test_the_command_line_sends_nothing_to_a_host_with_anothers_certificate(node):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(node.authority.sign("other", "DNS:other.test"))
    with socket.create_server(("127.0.0.1", 0)) as server, subprocess.Popen(
            [BINARY, "topic", "list", "-b", f"127.0.0.1:{server.getsockname()[1]}", "--user", "bob",
             "--ca", node.authority.file], env={**os.environ, "MILLRACE_PASSWORD": "x"}) as client:
        server.settimeout(30)
        with pytest.raises((ssl.SSLError, ConnectionError)):
            context.wrap_socket(server.accept()[0], server_side=True)
        client.kill()
