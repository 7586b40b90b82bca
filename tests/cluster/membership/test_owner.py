"""The nodes run as a user of their own, and root works on their folders."""
import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest

from commands import BINARY, await_voters, command, set_topic
from millrace_cluster import Cluster, ScriptFailed, until
from raw import api
from raw.records import batch

SERVICE, STRANGER = 10092, 10093

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as other users")


def as_user(cluster, user):
    """A program that runs millrace as this user."""
    script = cluster.dir / f"millrace-{user}"
    script.write_text(f"#!/bin/sh\nexec setpriv --reuid {user} --regid {user} --clear-groups "
                      f'{cluster.dir}/millrace "$@"\n')
    script.chmod(0o755)
    return script


def give(folder, user):
    # chown fails for a file that the node deletes meanwhile.
    subprocess.run(["chown", "-Rf", f"{user}:{user}", folder], check=False)
    assert folder.stat().st_uid == user


def owners(folder):
    return {(file.stat().st_uid, file.stat().st_gid) for file in folder.rglob("*")}


@pytest.fixture
def service(monkeypatch):
    """service(count) starts a cluster. Other users cannot reach pytest's own folders."""
    with tempfile.TemporaryDirectory() as folder, Cluster(
            folder, controller_quorum_snapshot_entries=16) as cluster:
        pathlib.Path(folder).chmod(0o755)
        shutil.copy(BINARY, cluster.dir / "millrace")
        monkeypatch.setenv("MILLRACE", str(as_user(cluster, SERVICE)))

        def start(count):
            for node in range(1, count + 1):
                cluster.data(node).mkdir(parents=True)
                give(cluster.data(node), SERVICE)
            cluster.up(count).create_topic("orders", 1, count)
            with cluster.connect(cluster.leader("orders")) as conn:
                assert api.produce(conn, "orders", batch([b"x"])).error == 0
            return cluster

        yield start
        for node in cluster.ids():
            print(cluster.log(node)[-4000:])
        assert not cluster.faults()


def test_a_segment_of_root_is_named_with_its_error(service):
    cluster = service(1)
    cluster.stop(1)
    segment, = cluster.data(1).glob("orders-0/*.log")
    os.chown(segment, 0, 0)
    segment.chmod(0o600)
    cluster.start_only(1)
    for words in "cluster status --full", "why topic orders", "doctor":
        until(lambda: f"Permission denied for {segment}" in subprocess.run(
            [BINARY, *words.split(), "-b", cluster.address(1)], capture_output=True, text=True,
            check=False).stdout, what=f"the cause from {words}")


def test_root_restores_as_the_owner_and_another_user_is_refused(service, tmp_path):
    cluster = service(1)
    file, data = cluster.dir / "node-1" / "server.properties", cluster.data(1)
    assert command(cluster, "snapshot", tmp_path / "snapshot").returncode == 0
    subprocess.run([BINARY, "backup", file, tmp_path / "backup"], check=True)
    cluster.stop(1)
    refused = subprocess.run([as_user(cluster, STRANGER), "cluster", "restore", file],
                             capture_output=True, text=True, check=False)
    for words in [], [tmp_path / "snapshot"]:
        assert command(cluster, "restore", *words).returncode == 0
        assert command(cluster, "sql", "SELECT 1").returncode == 0
        assert owners(data) == {(SERVICE, SERVICE)}
    assert refused.returncode == 1 and f"belongs to user {SERVICE}" in refused.stderr
    shutil.rmtree(data)
    data.mkdir()
    give(data, SERVICE)
    subprocess.run([BINARY, "restore", file, tmp_path / "backup"], check=True)
    assert owners(data) == {(SERVICE, SERVICE)}
    cluster.start(1)
    assert cluster.leader("orders") == 1


def test_missing_right_is_named_and_is_no_damage(service):
    cluster = service(1)
    cluster.stop(1)
    raft = cluster.data(1) / "quorum" / "raft"
    for path in next(raft.glob("0*")), raft / "metadata1", raft:
        give(path, 0)
        with pytest.raises(ScriptFailed):
            cluster.start(1)
        assert f'path={path} error="Permission denied" owner=0' in cluster.log(1)
        give(path, SERVICE)
    cluster.start(1)
    assert "is damaged" not in cluster.log(1) and cluster.leader("orders") == 1


@pytest.mark.parametrize("need", ["a vote", "a snapshot"])
def test_node_names_a_wrong_owner_of_its_metadata_and_goes_on_afterwards(service, need):
    cluster = service(3)
    await_voters(cluster, 3)
    leader = cluster.controller()
    victim = leader % 3 + 1
    folder = cluster.data(victim) / "quorum"
    give(folder, STRANGER)
    if need == "a snapshot":
        for number in range(20):
            set_topic(cluster.address(leader), "orders", "retention.ms", str(10**9 + number))
    else:
        cluster.kill(leader)
    until(lambda: any("troubles:" in line and str(folder) in line and "Permission denied" in line
                      for line in cluster.log(victim).splitlines()), what="the cause")
    give(folder, SERVICE)
    if need == "a snapshot":
        cluster.kill(leader)
    until(lambda: cluster.active(victim) == {1, 2, 3} - {leader}, what="a quorum with the victim")
    cluster.create_topic("later", 1, 2)
