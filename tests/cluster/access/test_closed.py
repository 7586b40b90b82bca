"""A cluster configured from deploy/config, and the procedures of docs/security.md."""
import os
import shutil
import subprocess
import time

import pytest
from commands import run_program
from guarded import acl, create_acls
from load import Load, check_history, read_all
from machines import machines
from messages import ask
from millrace_cluster import ROOT, until
from raw import api, sasl
from raw.wire import Closed

TOPIC, PARTITIONS = "orders", 6


def install(cluster, node, example):
    cluster.configure(node, (ROOT / "deploy" / "config" / example).read_text())
    cluster.place(node, "SASL_SSL")


@pytest.fixture(name="closed", scope="module")
def _closed(tmp_path_factory):
    with machines(tmp_path_factory.mktemp("closed"), "SASL_SSL") as cluster:
        for node in 1, 2, 3:
            install(cluster, node, "server.properties")
        cluster.start(1, 2, 3)
        cluster.create_topic(TOPIC, PARTITIONS)
        cluster.set_password("alice", "hers")
        with cluster.connect(1) as admin:
            create_acls(admin, acl("alice", "WRITE", "TOPIC", TOPIC))
        yield cluster


@pytest.fixture(name="load")
def _load(closed, request):
    """alice writes during the test. Afterwards all of it has to be there."""
    load = Load(closed.bootstrap(), TOPIC, PARTITIONS, 100, keys=request.node.name,
                **closed.login("alice", "hers"))
    with load:
        load.await_acks()
        yield load
        load.await_acks(time.monotonic())
    assert not load.failures
    check_history(load.acks, read_all(closed.bootstrap(), TOPIC, PARTITIONS,
                                      **closed.login("admin", closed.password)))


def topics_of_alice(cluster, node, names):
    with cluster.before_login(node) as conn:
        assert sasl.log_in(conn, "SCRAM-SHA-256", "alice", "hers") == 0
        return {t.name for t in api.metadata(conn, names).topics if t.error != 29}


def test_the_examples_ask_for_a_login_and_for_acls(closed):
    listed = run_program("topic", "list", "-n", "-b", closed.address(2), "-F",
                         closed.secrets / "admin.properties")
    assert listed.stdout.split() == [TOPIC], listed.stderr
    assert topics_of_alice(closed, 3, [TOPIC, "other"]) == {TOPIC}
    with closed.before_login(1) as conn, pytest.raises(Closed):
        api.metadata(conn, [])


def test_nodes_try_their_links_for_a_restart_check(closed):
    until(lambda: run_program("cluster", "restart-check", closed.file(2)).stdout ==
          "node 2    may stop now\n", what="a safe restart")


def test_after_a_failover_a_removed_acl_stays_removed_and_the_others_stay(closed, load):
    with closed.connect(1) as admin:
        create_acls(admin, acl("alice", "DESCRIBE", "TOPIC", "gone"),
                    acl("alice", "DESCRIBE", "TOPIC", "kept"),
                    acl("alice", "DELETE", "TOPIC", "kept"))
    dead = closed.controller()
    closed.kill(dead)
    load.await_acks(time.monotonic())
    with closed.connect(closed.controller()) as admin:
        removed = ask(admin, "DeleteAcls", 3, filters=[{
            "resource_type_filter": 2, "resource_name_filter": None, "principal_filter": None,
            "host_filter": None, "operation": 8, "permission_type": 1}])
        assert len(removed["filter_results"][0]["matching_acls"]) == 2
    closed.start(dead)
    closed.await_isr(TOPIC, 3)
    for node in closed.ids():
        assert topics_of_alice(closed, node, ["gone", "kept"]) == {"kept"}


def test_a_new_broker_gets_a_certificate_users_acls_and_replicas(closed, load):
    closed.make_secrets(4)
    install(closed, 4, "broker.properties")
    closed.start(4)
    assert topics_of_alice(closed, 4, [TOPIC, "other"]) == {TOPIC}
    until(lambda: any(4 in p.isr for p in closed.seen_by(1, TOPIC).values()), 60, "a replica")


def shown(cluster):
    """The serial numbers of the nodes' certificates."""
    found = set()
    for node in cluster.ids():
        with cluster.before_login(node) as conn:
            found.add(conn.sock.getpeercert()["serialNumber"])
    return found


def test_certificates_are_renewed_without_a_restart(closed, load):
    before = shown(closed)
    closed.make_secrets(*closed.ids())
    until(lambda: time.sleep(0.2) or not shown(closed) & before, what="the new certificates")


def test_an_administrator_who_is_locked_out_gets_a_new_password_on_a_node(closed):
    with closed.connect(1) as admin:
        ask(admin, "AlterUserScramCredentials", 0, deletions=[{"name": "admin", "mechanism": 2}])
    with closed.before_login(2) as conn:
        assert sasl.log_in(conn, "SCRAM-SHA-512", "admin", closed.password) == sasl.FAILED
    closed.set_password("admin", closed.password)
    assert closed.active(2)


@pytest.mark.skipif("MILLRACE_ROUNDS" not in os.environ, reason="cluster_closed_long runs it")
def test_the_authority_is_replaced_in_three_rounds(closed):
    def restart_with(name, text_for):
        for node in closed.ids():
            (closed.secrets / f"node-{node}" / name).write_text(text_for(node))
            closed.stop(node)
            closed.start(node)
            closed.await_isr(TOPIC, 3)
    closed.make_secrets(*closed.ids(), folder="next")
    new, trusted = (closed.dir / "next/authority.pem").read_text(), closed.secrets / "authority.pem"
    trusted.write_text(trusted.read_text() + new)
    restart_with("authority.pem", lambda node: trusted.read_text())
    restart_with("node.pem", lambda node: (closed.dir / f"next/node-{node}/node.pem").read_text())
    trusted.write_text(new)
    restart_with("authority.pem", lambda node: new)
    shutil.copy(closed.dir / "next/authority.key", closed.secrets)


# ---- millrace secrets


def test_secrets_are_private_and_a_second_run_keeps_the_authority_and_the_password(tmp_path):
    def kept():
        return [(tmp_path / name).read_text() for name in ("authority.pem", "admin.properties")]
    assert run_program("secrets", tmp_path, "1@a.example:10092, 2@[::1]:10092").returncode == 0
    before = kept()
    assert run_program("secrets", tmp_path, "3@c.example,192.0.2.3").returncode == 0
    assert kept() == before
    assert not [path for path in tmp_path.iterdir() if path.stat().st_mode & 0o077]
    for node, *host in ((1, "-verify_hostname", "a.example"), (2, "-verify_ip", "::1"),
                        (3, "-verify_ip", "192.0.2.3")):
        subprocess.run(["openssl", "verify", "-x509_strict", "-CAfile", tmp_path / "authority.pem",
                        *host, tmp_path / f"node-{node}" / "node.pem"], check=True)
    (tmp_path / "authority.key").unlink()
    assert "but no authority.key" in run_program("secrets", tmp_path, "4@d").stderr
    assert kept() == before


@pytest.mark.parametrize("nodes", ["", "a", "1@", "x@a", "1@a b", "1@a 1@b", "1@URI:a",
                                   "4294967297@a"])
def test_secrets_for_nodes_that_make_no_sense_are_not_made(tmp_path, nodes):
    done = run_program("secrets", tmp_path / "new", *nodes.split())
    assert done.returncode == 1 and "@host" in done.stderr.lower()
    assert not (tmp_path / "new").exists()
