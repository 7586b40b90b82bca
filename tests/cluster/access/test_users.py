"""SCRAM credentials: a new user can log in on every node at once, and after restarts."""
import shutil
import subprocess
import uuid

import pytest
from commands import BINARY, command, run_program
from confluent_kafka import KafkaException
from confluent_kafka.admin import (AdminClient, ScramCredentialInfo, ScramMechanism,
                                   UserScramCredentialDeletion, UserScramCredentialUpsertion)
from messages import ask
from millrace_cluster import until
from ports import port_of
from same_metadata import assert_same_metadata

MECHANISMS = {"SCRAM-SHA-256": ScramMechanism.SCRAM_SHA_256,
              "SCRAM-SHA-512": ScramMechanism.SCRAM_SHA_512}


@pytest.fixture(name="settings", scope="module")
def _settings():
    """Clients log in at a listener of their own."""
    return {"sasl.enabled.mechanisms": ",".join(MECHANISMS)}


def client_listeners(cluster, node):
    return {"KAFKA_LISTENERS": f"PLAINTEXT://{cluster.address(node)},IN://{inner(cluster, node)},"
                               f"CONTROLLER://127.0.0.1:{cluster.port + 1000 + node - 1}",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "IN:SASL_PLAINTEXT"}


def inner(cluster, node):
    """Returns the address of the SASL listener."""
    return f"127.0.0.1:{port_of(cluster.port, 10 + node)}"


def restart(cluster, node):
    cluster.stop(node)
    cluster.start(node, env=client_listeners(cluster, node))


@pytest.fixture(name="open_nodes", scope="module")
def _open_nodes(shared_nodes):
    for node in shared_nodes.ids():
        restart(shared_nodes, node)
    return shared_nodes


def alter(cluster, *changes, node=1):
    admin = AdminClient({"bootstrap.servers": cluster.address(node)})
    for future in admin.alter_user_scram_credentials(list(changes)).values():
        future.result(20)


def password(user, text, mechanism="SCRAM-SHA-512"):
    info = ScramCredentialInfo(MECHANISMS[mechanism], 4096)
    return UserScramCredentialUpsertion(user, info, text.encode())


def may_log_in(cluster, node, user, text, mechanism="SCRAM-SHA-512"):
    client = AdminClient({"bootstrap.servers": inner(cluster, node), "log_level": 0,
                          "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism,
                          "sasl.username": user, "sasl.password": text})
    try:
        return bool(client.list_topics(timeout=3).brokers)
    except KafkaException:
        return False


def test_a_user_logs_in_on_every_node_as_soon_as_he_is_answered(open_nodes):
    for round_ in range(3):
        new = uuid.uuid4().hex
        alter(open_nodes, password("alice", new), node=1 + round_)
        for node in open_nodes.ids():
            assert may_log_in(open_nodes, node, "alice", new)
    assert not may_log_in(open_nodes, 1, "alice", "something else")


def test_a_user_stays_when_nodes_and_the_controller_change(open_nodes):
    alter(open_nodes, password("bob, =ß", "bob's", "SCRAM-SHA-256"))
    open_nodes.kill(open_nodes.controller())
    alter(open_nodes, password("carol", "carol's"), node=open_nodes.live()[0])
    for node in open_nodes.ids():
        if node in open_nodes.wanted_down:
            open_nodes.start(node, env=client_listeners(open_nodes, node))
        else:
            restart(open_nodes, node)
    for node in open_nodes.ids():
        assert may_log_in(open_nodes, node, "bob, =ß", "bob's", "SCRAM-SHA-256")
        assert may_log_in(open_nodes, node, "carol", "carol's")
    assert_same_metadata(open_nodes)


def test_a_deleted_user_is_not_let_in(open_nodes):
    alter(open_nodes, password("dave", "dave's"), password("erin", "erin's"))
    alter(open_nodes, UserScramCredentialDeletion("dave", ScramMechanism.SCRAM_SHA_512))
    for node in open_nodes.ids():
        assert not may_log_in(open_nodes, node, "dave", "dave's")
        assert may_log_in(open_nodes, node, "erin", "erin's")
    with pytest.raises(KafkaException, match="RESOURCE_NOT_FOUND|no such credential"):
        alter(open_nodes, UserScramCredentialDeletion("dave", ScramMechanism.SCRAM_SHA_512))


def test_users_are_described_without_their_keys(open_nodes):
    alter(open_nodes, password("frank", "frank's"))
    with open_nodes.connect(2) as conn:
        one = ask(conn, "DescribeUserScramCredentials", 0, users=[
            {"name": "frank"}, {"name": "nobody"}, {"name": "x"}, {"name": "x"}])
        everyone = ask(conn, "DescribeUserScramCredentials", 0, users=None)
    found = {r["user"]: (r["error_code"], r["credential_infos"]) for r in one["results"]}
    frank = [{"mechanism": 2, "iterations": 4096}]
    assert found == {"frank": (0, frank), "nobody": (91, []), "x": (92, [])}
    assert frank in [r["credential_infos"] for r in everyone["results"] if r["user"] == "frank"]
    assert "" not in [r["user"] for r in everyone["results"]]
    table = command(open_nodes, "sql", "SELECT * FROM users WHERE name='frank'").stdout
    assert table.splitlines()[1].split("\t") == ["frank", "2", "4096", "", "", ""]


def test_users_come_back_from_a_snapshot(make_cluster, tmp_path):
    cluster = make_cluster(1, **{"sasl.enabled.mechanisms": ",".join(MECHANISMS)})
    alter(cluster, password("alice", "alice's"))
    assert command(cluster, "snapshot", tmp_path / "saved").returncode == 0
    cluster.stop(1)
    shutil.rmtree(cluster.data(1) / "quorum")
    assert command(cluster, "restore", tmp_path / "saved").returncode == 0
    cluster.start(1, env=client_listeners(cluster, 1))
    until(lambda: may_log_in(cluster, 1, "alice", "alice's"), what="a login")


def set_password(cluster, node, user, text):
    """Sets the password with `millrace cluster user`, as an operator does on a node."""
    properties = cluster.dir / f"node-{node}" / "server.properties"
    return run_program("cluster", "user", properties, user, input=text)


def test_an_operator_sets_a_password_on_any_node(open_nodes):
    done = set_password(open_nodes, 2, "grace", "from the command line\n")
    assert done.returncode == 0, done.stderr
    for mechanism in MECHANISMS:
        assert may_log_in(open_nodes, 3, "grace", "from the command line", mechanism)
    for wrong in ("", "\n", "x" * 2000):
        assert "a password has" in set_password(open_nodes, 2, "grace", wrong).stderr
    assert "needs a name" in set_password(open_nodes, 2, "", "x").stderr


def test_a_cluster_begins_with_its_first_users_and_does_not_restore_them(make_cluster):
    first = "SCRAM-SHA-512=[name=admin,password=the-first]"
    cluster = make_cluster(3, **{"sasl.enabled.mechanisms": "SCRAM-SHA-512",
                                 "create.users": first})
    for node in cluster.ids():
        restart(cluster, node)
        assert may_log_in(cluster, node, "admin", "the-first")
    alter(cluster, password("admin", "the-second"))
    restart(cluster, 1)
    assert may_log_in(cluster, 1, "admin", "the-second")
    assert not may_log_in(cluster, 1, "admin", "the-first")
    for node in cluster.ids():
        assert "its first users are not set up again" in cluster.log(node)
        assert "the-first" not in cluster.log(node)


def test_kafka_storage_adds_users_before_the_first_start_only(make_cluster):
    cluster = make_cluster(1, **{"sasl.enabled.mechanisms": ",".join(MECHANISMS)})
    cluster.stop(1)

    def add(*words):
        return subprocess.run(
            ["kafka-storage.sh", "format", "--cluster-id", "x", "--standalone", "-c",
             cluster.dir / "node-1" / "server.properties", *words], executable=BINARY,
            capture_output=True, text=True, check=False)

    users = ["--add-scram", "SCRAM-SHA-512=[name=jörg b,password=one]",
             "-S", 'SCRAM-SHA-256=[name="ann",password="t,wo"]']
    assert (add(*users).returncode, add("--ignore-formatted", *users).returncode) == (1, 0)
    shutil.rmtree(cluster.data(1))
    assert "needs a name=" in add("--add-scram=SCRAM-SHA-512=[password=x]").stderr
    assert add(*users).returncode == 0
    assert (cluster.data(1) / "bootstrap.users").stat().st_mode & 0o077 == 0
    cluster.start(1, env=client_listeners(cluster, 1))
    until(lambda: may_log_in(cluster, 1, "jörg b", "one"), what="a login")
    until(lambda: may_log_in(cluster, 1, "ann", "t,wo", "SCRAM-SHA-256"), what="a login")
