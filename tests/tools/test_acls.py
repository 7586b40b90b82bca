"""kafka-acls adds, lists and removes ACLs, and leaves other ACLs alone."""
import subprocess

import pytest
from conftest import ROOT, Cluster
from tools import Tools

SETTINGS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS"}


@pytest.fixture(name="acls", scope="module")
def _acls(is_kafka, tmp_path_factory):
    """acls(argument, …) runs kafka-acls against a separate cluster that has an authorizer."""
    script = ROOT / ("tests/lib/kafka/cluster" if is_kafka else "deploy/cluster")
    cluster = Cluster(script, tmp_path_factory.mktemp("acls") / "state", **SETTINGS)
    try:
        cluster.run("up", 3)
        with Tools(cluster.run("bootstrap"), 0.5 if is_kafka else 0) as tools:
            yield lambda *words: tools.run("kafka-acls", *words)
    finally:
        subprocess.run([*cluster.command, "down", "--wipe"], check=False, timeout=60)


def listed(acls, *words):
    """The ACLs as the tool shows them: (principal, operation, permission) by resource."""
    done = acls("--list", *words)
    assert done.status == 0, done
    found, resource = {}, None
    for line in done.lines:
        if "ResourcePattern(" in line:
            resource = line.partition("name=")[2].partition(",")[0]
        elif "principal=" in line:
            fields = dict(f.split("=", 1) for f in line.strip(" ()\t").split(", "))
            found.setdefault(resource, set()).add(
                (fields["principal"], fields["operation"], fields["permissionType"]))
    return found


def test_acls_come_and_go_one_by_one(acls):
    alice, bob = ("--allow-principal", "User:alice"), ("--allow-principal", "User:bob, =ß")
    assert acls("--add", *alice, "--producer", "--topic", "orders").status == 0
    assert acls("--add", *alice, "--producer", "--topic", "orders").status == 0, "it is there"
    assert acls("--add", *bob, "--consumer", "--topic", "ord", "--group", "g",
                "--resource-pattern-type", "prefixed").status == 0
    assert acls("--add", "--deny-principal", "User:*", "--operation", "Alter",
                "--cluster").status == 0
    written = {("User:alice", operation, "ALLOW") for operation in ("WRITE", "DESCRIBE", "CREATE")}
    read = {("User:bob, =ß", operation, "ALLOW") for operation in ("READ", "DESCRIBE")}
    everything = listed(acls)
    assert everything["orders"] == written
    assert {a[1:] for a in everything["ord"]} == {a[1:] for a in read}
    assert everything["kafka-cluster"] == {("User:*", "ALTER", "DENY")}
    matching = listed(acls, "--topic", "orders", "--resource-pattern-type", "match")
    assert set(matching) == {"orders", "ord"}
    assert set(listed(acls, "--topic", "orders")) == {"orders"}

    assert acls("--remove", "--force", *alice, "--operation", "Write", "--topic",
                "orders").status == 0
    assert listed(acls, "--topic", "orders")["orders"] == written - {
        ("User:alice", "WRITE", "ALLOW")}
    assert acls("--remove", "--force", "--topic", "orders").status == 0
    assert set(listed(acls)) == {"ord", "g", "kafka-cluster"}


def test_acls_that_make_no_sense_are_refused(acls):
    for words in (("--allow-host", "10.0.0.0/99"), ("--allow-host", "")):
        done = acls("--add", "--allow-principal", "User:a", *words, "--operation", "Read",
                    "--topic", "t")
        assert done.status == 1 and "t" not in listed(acls), done
