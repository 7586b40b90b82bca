"""A broker that cannot reach the others holds no client for long, and trusts no old rights."""
import contextlib
import subprocess
import time

import pytest

from commands import BINARY
from console_api import Api
from guarded import AUTHORIZER, acl, create_acls, set_password
from messages import ask
from millrace_cluster import until
from model import MODEL
from raw import api, sasl
from raw.wire import Closed, Connection
from registries import Registry

SCRAM = "SCRAM-SHA-256"
TRUSTED_S, HELD_S = 10, 4
LEASE_S = 1.5


def cut_off(cluster, node, on=True):
    for other in set(cluster.ids()) - {node}:
        MODEL.links[node][other].is_cut = MODEL.links[other][node].is_cut = on


def login_address(cluster, node):
    return f"127.0.1.{node}:{cluster.port + 10}"


@pytest.fixture(params=[{}, {"authorizer_class_name": AUTHORIZER,
                             "super_users": "User:admin;User:ANONYMOUS"}], ids=["logins", "acls"])
def secured(request, make_cluster):
    """Its plain listener is for the test's own requests."""
    cluster = make_cluster(0, sasl_enabled_mechanisms=SCRAM, **request.param)
    usual = cluster.settings_of
    cluster.settings_of = lambda node: usual(node) | {
        "listeners": f"{usual(node)['listeners']},SASL_PLAINTEXT://{login_address(cluster, node)}",
        "schema.registry.listener": f"http://127.0.1.{node}:{cluster.port + 509 + node}"}
    cluster.up(3)
    with cluster.connect(1) as conn:
        for user in "admin", "bob":
            set_password(conn, user, "p")
        if request.param:
            create_acls(conn, acl("bob", "ALL", "TOPIC", "*") | {"host": "*"})
    cluster.has_acls = bool(request.param)
    return cluster


def log_in(cluster, node, user):
    conn = Connection(login_address(cluster, node))
    assert sasl.log_in(conn, SCRAM, user, "p") == 0
    return conn


def reads(cluster, node, user):
    with contextlib.suppress(Closed), log_in(cluster, node, user) as conn:
        return b"secret" in conn.call(1, 4, api.fetch_body([("t", 0, 0)], 4)).data
    return False


def test_users_and_acls_are_trusted_for_ten_seconds(secured):
    node, other = sorted(set(secured.ids()) - {secured.controller()})
    secured.create_on("t", [node, other], min_insync_replicas="1")
    secured.write("t", [b"secret"])
    registry = Registry(secured, node, "bob:p", host=f"127.0.1.{node}")
    consoles = {user: Api(secured, node, f"{user}:p") for user in ("admin", "bob")}
    cut_off(secured, node)
    time.sleep(TRUSTED_S - 1)
    assert reads(secured, node, "bob") and registry.get("/subjects") == []
    time.sleep(1 + LEASE_S)
    assert not reads(secured, node, "bob") and not reads(secured, node, "admin")
    assert registry.refusal("GET", "/subjects", says="lost the quorum")
    assert consoles["admin"].ask("GET", "topics/t/messages")[0] == 503
    if secured.has_acls:
        assert consoles["bob"].ask("GET", "topics")[0] == 503
        with log_in(secured, node, "bob") as conn, pytest.raises(Closed):
            api.metadata(conn, ["t"])

    # An administrator can still find the fault there.
    assert consoles["admin"].ask("GET", "topics")[0] == 200
    with log_in(secured, node, "admin") as conn:
        assert ask(conn, "DescribeCluster", 0)["error_code"] == 0
    cut_off(secured, node, False)
    until(lambda: secured.leader("t") and reads(secured, secured.leader("t"), "bob"))
    until(lambda: registry.call("GET", "/subjects")[0] == 200)
    with log_in(secured, node, "bob") as conn:
        assert api.metadata(conn, ["t"]).topics[0].error == 0


def test_a_broker_that_gets_no_metadata_trusts_no_old_users_either(secured):
    """The controller still answers its heartbeats."""
    node, other = sorted(set(secured.ids()) - {secured.controller()})
    registries = {password: Registry(secured, node, f"bob:{password}", host=f"127.0.1.{node}")
                  for password in ("p", "another")}

    def close(port):
        for peer in set(secured.ids()) - {node}:
            MODEL.links[peer][node].closed_port = port

    close(int(secured.quorum_address(node).split(":")[1]))
    with secured.connect(other) as conn:
        set_password(conn, "bob", "another")
    time.sleep(2 * TRUSTED_S)
    with log_in(secured, node, "bob") as conn, pytest.raises(Closed):
        ask(conn, "DescribeDelegationToken", 3, owners=None)
    assert registries["p"].refusal("GET", "/subjects", says="lost the quorum")
    close(0)
    until(lambda: registries["another"].call("GET", "/subjects")[0] == 200, 120)


def test_a_clock_that_is_set_ahead_ends_no_connection(secured):
    for node in secured.ids():
        with log_in(secured, node, "bob") as conn:
            secured.set_clock(node, 3600)
            assert conn.call(1, 4, api.fetch_body([("t", 0, 0)], 4)).data
            secured.set_clock(node, 0)


def test_an_open_cluster_goes_on_reading(cluster):
    cluster.create_on("t", [1, 2, 3])
    cluster.write("t", [b"secret"])
    cut_off(cluster, 1)
    time.sleep(3 * TRUSTED_S)
    with cluster.connect(1) as conn:
        assert b"secret" in conn.call(1, 4, api.fetch_body([("t", 0, 0)], 4)).data


def held_s(cluster, node):
    began_at = time.monotonic()
    with cluster.connect(node, timeout_s=60) as conn, pytest.raises(Closed):
        api.metadata(conn, [])
    return time.monotonic() - began_at


def test_a_node_that_starts_alone_holds_a_client_for_a_few_seconds(cluster):
    cluster.kill(3)
    cut_off(cluster, 3)
    cluster.start_only(3)
    until(lambda: cluster.connect(3).close() or True, what="its port")
    assert [held_s(cluster, 3) <= HELD_S + 0.1 for _ in range(3)] == [True] * 3
    began_at = time.monotonic()
    subprocess.run([BINARY, "topic", "list", "-b", f"{cluster.address(3)},{cluster.address(1)}"],
                   check=True)
    assert time.monotonic() - began_at < HELD_S + 1
    told = subprocess.run([BINARY, "doctor", "-b", cluster.address(3)], text=True, check=False)
    assert "while it waits for its quorum" in told.stdout


def test_a_command_outlasts_a_restart_that_is_slow(cluster):
    for node in cluster.ids():
        cluster.kill(node)
    cluster.start_only(1)
    until(lambda: cluster.connect(1).close() or True, what="its port")
    with subprocess.Popen([BINARY, "topic", "list", "-b", cluster.address(1)]) as command:
        time.sleep(HELD_S + 1)
        cluster.up_again()
        assert command.wait(60) == 0


def test_a_voter_of_a_new_cluster_holds_its_clients_until_it_has_formed(make_cluster):
    cluster = make_cluster(0)
    cluster.voters = [1, 2, 3]
    cluster.start_only(1)
    with until(lambda: cluster.connect(1, timeout_s=60), what="its port") as conn:
        time.sleep(3 * HELD_S)
        cluster.up(3)
        assert api.metadata(conn, []).brokers
