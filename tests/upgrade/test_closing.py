"""Upgrades a cluster of the earlier version, then turns on logins and ACLs, all under load. The
settings for each round of restarts come from the manual."""
import os
import re
import time

import pytest
from guarded import acl, create_acls
from load import Load, check_history, read_all
from machines import machines
from millrace_cluster import ROOT
from releases import RELEASES, server
from test_upgrade import levels, raise_level

MANUAL = (ROOT / "docs" / "security.md").read_text()
STEPS = MANUAL.split("## Securing a running cluster")[1].split("\n## ")[0]
ROUNDS = re.findall(r"(?m)(?:^ +[a-z.]+=.*\n)+", STEPS)
TOPIC, PARTITIONS = "orders", 3


def begin(cluster, settings=""):
    for node in 1, 2, 3:
        cluster.configure(node, f"min.insync.replicas=2\n{settings}")
        cluster.place(node, cluster.listener)
    cluster.start(1, 2, 3, binary=server(RELEASES[0]))
    cluster.create_topic(TOPIC, PARTITIONS)


def restart_all(cluster, load, settings, *listeners):
    for node in cluster.ids():
        cluster.stop(node)
        cluster.configure(node, settings)
        cluster.place(node, *listeners)
        cluster.start(node)
        cluster.await_isr(TOPIC, 3)
        load.await_acks(time.monotonic())


def upgrade(cluster, load):
    load.await_acks()
    restart_all(cluster, load, "", cluster.listener)
    assert raise_level(cluster, levels(cluster, 1)[0]) == 0
    cluster.set_password("admin", cluster.password)


def check(cluster, *loads):
    assert not [failure for load in loads for failure in load.failures]
    check_history([ack for load in loads for ack in load.acks], read_all(
        cluster.bootstrap(), TOPIC, PARTITIONS, **cluster.login("admin", cluster.password)))


def test_an_open_cluster_is_upgraded_and_closed_without_a_failed_record(tmp_path):
    first, second, third = ROUNDS
    with machines(tmp_path, "PLAINTEXT") as cluster:
        begin(cluster)
        with Load(cluster.bootstrap(), TOPIC, PARTITIONS, 100) as anonymous:
            upgrade(cluster, anonymous)
            restart_all(cluster, anonymous, first, "PLAINTEXT", "SASL_SSL")
            restart_all(cluster, anonymous, second, "PLAINTEXT", "SASL_SSL")
        cluster.listener = "SASL_SSL"
        cluster.set_password("alice", "hers")
        with cluster.connect(1) as admin:
            create_acls(admin, acl("alice", "WRITE", "TOPIC", TOPIC))
        alice = Load(cluster.bootstrap(), TOPIC, PARTITIONS, 100, keys="alice-",
                     **cluster.login("alice", "hers"))
        with alice:
            restart_all(cluster, alice, third, "SASL_SSL")
        check(cluster, anonymous, alice)


@pytest.mark.skipif("MILLRACE_ROUNDS" not in os.environ, reason="upgrade_long runs it")
def test_a_cluster_that_asks_for_certificates_is_upgraded_and_gets_logins_and_acls(tmp_path):
    """The earlier version supports client certificates, but no logins or ACLs."""
    with machines(tmp_path, "SSL") as cluster:
        begin(cluster, "\n".join([*re.findall(r"ssl\..*", ROUNDS[0]), "ssl.client.auth=required"]))
        own = str(cluster.secrets / "node-1" / "node.pem")
        with Load(cluster.bootstrap(), TOPIC, PARTITIONS, 100, security_protocol="SSL",
                  ssl_ca_location=str(cluster.secrets / "authority.pem"),
                  ssl_certificate_location=own, ssl_key_location=own) as load:
            upgrade(cluster, load)
            restart_all(cluster, load, ROUNDS[0], "SSL", "SASL_SSL")
        cluster.listener = "SASL_SSL"
        check(cluster, load)
