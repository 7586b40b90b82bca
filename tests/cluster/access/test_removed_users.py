"""A user who is removed is out: no connection, and no token."""
import base64
import json
import os
import ssl
import subprocess

import pytest

from commands import BINARY
from console_api import Api
from guarded import PASSWORDS, guarded_node, set_password
from messages import APIS, ask
from millrace_cluster import until
from raw import api, sasl
from raw.records import batch
from raw.wire import Closed, Connection

INVALID = 42
SCRAM = "SCRAM-SHA-256"


@pytest.fixture(scope="module")
def node(request):
    yield from guarded_node(request, sasl_oauthbearer_shared_names="all",
                            sasl_oauthbearer_clock_skew_seconds=0)


@pytest.fixture
def admin(node):
    with node.as_user("admin") as conn:
        yield conn


def logged_in(conn, user, password="p", **more):
    assert sasl.log_in(conn, SCRAM, user, password, **more) == 0
    return conn


def token_login(token):
    return {"user": token["token_id"], "password": base64.b64encode(token["hmac"]).decode(),
            "extensions": ",tokenauth=true"}


def create_token(conn, **fields):
    return ask(conn, "CreateDelegationToken", 3, max_lifetime_ms=-1, **fields)


def delete_password(admin, user):
    answer = ask(admin, "AlterUserScramCredentials", 0,
                 deletions=[{"name": user, "mechanism": number} for number in (1, 2)])
    assert answer["results"][0]["error_code"] == 0


def test_one_command_closes_the_connections_on_all_brokers_and_ends_the_tokens(make_cluster):
    cluster = make_cluster(0, delegation_token_secret_key="the-key-of-all-tokens")

    def address(number):
        return f"127.0.0.1:{cluster.port + 10 + number}"

    def own(number):
        return {"KAFKA_LISTENERS": f"PLAINTEXT://{cluster.address(number)},SASL_PLAINTEXT://"
                f"{address(number)},CONTROLLER://127.0.0.1:{cluster.port + 999 + number}",
                "KAFKA_SASL_ENABLED_MECHANISMS": SCRAM}

    def user(*words):
        return subprocess.run([BINARY, "user", *words, "--json", "-b", cluster.address(1)],
                              capture_output=True, text=True, timeout=120, check=False,
                              env={**os.environ, "MILLRACE_CONFIG": os.devnull})
    cluster.up(3)
    for number in 2, 3:
        cluster.stop(number)
        cluster.start(number, env=own(number))
    with cluster.connect(1) as conn:
        for name in "leaver", "other":
            set_password(conn, name, "p")
    gone = [logged_in(Connection(address(number)), "leaver") for number in (2, 3)]
    other = logged_in(Connection(address(2)), "other")
    token, kept = create_token(gone[0]), create_token(other)
    gone.append(logged_in(Connection(address(3)), **token_login(token)))
    done = user("delete", "leaver", "--yes")
    assert (done.returncode, done.stdout) == (0, "")
    assert all(conn.is_closed() for conn in gone) and api.api_versions(other).error == 0
    with Connection(address(2)) as conn:
        login = token_login(token)
        assert sasl.log_in(conn, SCRAM, login.pop("user"), login.pop("password"), **login) != 0
    logged_in(Connection(address(3)), **token_login(kept)).close()

    cluster.pause(3)
    done = user("disconnect", "other")
    assert done.returncode == 1 and "broker 3 did not answer" in done.stderr and other.is_closed()
    assert json.loads(done.stdout) == {"connections": 1, "tokens": 1}
    cluster.kill(3)
    assert until(lambda: user("disconnect", "other").returncode == 0)


def test_the_console_disconnects_a_user_that_it_deletes(node, admin):
    set_password(admin, "by-console", "p")
    with logged_in(node.connect(), "by-console") as conn:
        Api(node.cluster, login=f"admin:{PASSWORDS['admin']}").do("DELETE", "users/by-console")
        assert conn.is_closed()


def test_cookies_and_tails_of_the_console_end(node, admin):
    def with_cookie(user):
        with Api(node.cluster).open("POST", "/api/v1/session",
                                    {"user": user, "password": PASSWORDS[user]}) as answer:
            return Api(node.cluster, Cookie=answer.headers["Set-Cookie"].partition(";")[0])
    ask(admin, "CreateTopics", 7, timeout_ms=10000, topics=[
        {"name": "tailed", "num_partitions": 1, "replication_factor": 1}])
    users = {user: with_cookie(user) for user in ("admin", "bob")}
    by_password = Api(node.cluster, login=f"admin:{PASSWORDS['admin']}")
    with by_password.open("GET", "/api/v1/topics/tailed/messages/tail") as tail:
        assert ask(admin, "DisconnectUser", 0, user="admin")["error_code"] == 0
        assert [console.get("session")["user"] for console in users.values()] == [None, "bob"]
        assert any(b"SASL_AUTHENTICATION_FAILED" in tail.readline() for _ in range(5))


def test_a_login_that_is_under_way_does_not_get_through(node, admin, monkeypatch):
    set_password(admin, "slow", "p")
    authenticate = sasl.authenticate

    def delayed(conn, token):
        if token.startswith(b"c="):
            delete_password(admin, "slow")
            assert ask(admin, "DisconnectUser", 0, user="slow")["error_code"] == 0
        return authenticate(conn, token)
    monkeypatch.setattr(sasl, "authenticate", delayed)
    with node.connect() as conn, pytest.raises(Closed):
        sasl.log_in(conn, SCRAM, "slow", "p")


def test_users_with_certificates_are_disconnected_but_not_anonymous(node, admin):
    with node.as_user("bob", "SSL") as conn:
        api.api_versions(conn)
        assert ask(admin, "DisconnectUser", 0, user="bob")["connections"] == 1
        assert conn.is_closed()
    assert ask(admin, "DisconnectUser", 0, user="ANONYMOUS")["error_code"] == INVALID


def test_a_waiting_fetch_gets_no_records_after_its_login_has_ended(node, admin):
    ask(admin, "CreateTopics", 7, timeout_ms=10000, topics=[
        {"name": "late", "num_partitions": 1, "replication_factor": 1}])
    token = node.issuer.token("admin", 4)

    def counts():
        with node.connect() as conn:
            return sasl.log_in(conn, "OAUTHBEARER", "admin", token) == 0
    with node.connect() as conn:
        assert sasl.log_in(conn, "OAUTHBEARER", "admin", token) == 0
        asked = conn.send(APIS["Fetch"].key, 4, api.fetch_body([("late", 0, 0)], 4, 600000))
        until(lambda: not counts(), what="the end of the token")
        assert api.produce(admin, "late", batch([b"too late"])).error == 0
        assert b"too late" not in conn.receive(APIS["Fetch"].key, 4, asked).data


def test_a_client_cannot_hide_behind_the_client_id_of_a_broker(make_cluster):
    cluster = make_cluster(0, create_users="SCRAM-SHA-512=[name=admin,password=of-the-admin]",
                           sasl_enabled_mechanisms="SCRAM-SHA-512",
                           super_users="User:admin;User:CN=client")
    cluster.run("--secure", "up", 1)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.load_verify_locations(cluster.dir / "certificates" / "authority.pem")
    tls.load_cert_chain(cluster.dir / "certificates" / "client.pem")
    with Connection(cluster.address(1), client_id="millrace-x", tls=tls) as conn:
        api.metadata(conn, [])
        listed = Api(cluster, login="admin:of-the-admin").all("clients")
    assert [client["client_id"] for client in listed] == ["millrace-x"]
