"""The metadata log on a file system that has only ordinary files, as NFS and FUSE do."""
import pathlib
import subprocess

import pytest

from commands import BINARY, command, doctor
from millrace_cluster import until
from raw import groups
from same_metadata import assert_same_metadata


@pytest.fixture
def failing(tmp_path, monkeypatch):
    """Gives all nodes such a file system. Returns the file that names what fails on it."""
    if b"libraft.so" in pathlib.Path(BINARY).read_bytes():
        pytest.skip("this build has the shared libraft")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", tmp_path / "odd.so",
                    pathlib.Path(__file__).with_name("odd_file_system.c")], check=True)
    monkeypatch.setenv("LD_PRELOAD", str(tmp_path / "odd.so"))
    monkeypatch.setenv("FAILING", str(tmp_path / "failing"))
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
    return tmp_path / "failing"


def files(cluster, node, pattern):
    return sorted((cluster.data(node) / "quorum/raft").glob(pattern))


def commit_until(cluster, topic, reached, what):
    def look():
        assert groups.offset_commit(conn, "group", topic, next(offsets)) == 0
        return reached()

    offsets = iter(range(10**6))
    with cluster.connect(cluster.coordinator("group")) as conn:
        until(look, 60, what)


def test_snapshots_are_stored_and_restored_and_a_new_node_gets_one(make_cluster, failing):
    cluster = make_cluster(1, controller_quorum_snapshot_entries=16)
    topic = cluster.create_topic("kept", replicas=1)
    commit_until(cluster, topic, lambda: cluster.log(1).count("metadata snapshot index=") >= 4,
                 "four snapshots")
    assert files(cluster, 1, "snapshot-*.meta")
    cluster.kill(1)
    command(cluster, "restore").check_returncode()
    cluster.start(1)
    assert cluster.partition(topic)
    cluster.run("add")
    assert "metadata restored from a snapshot" in cluster.log(2)
    assert_same_metadata(cluster)
    assert "WARN" not in "".join(line for line in cluster.log(1).splitlines() if "raft" in line)


def test_what_libraft_tries_again_is_a_trouble_until_it_works(make_cluster, failing):
    cluster = make_cluster(1, controller_quorum_snapshot_entries=16)
    topic = cluster.create_topic("kept", replicas=1)
    for part, said in (("/raft/tmp-snapshot", "cannot be written: Disk quota exceeded"),
                       ("/raft/open-", "a new file of the metadata log cannot be created")):
        ended = cluster.log(1).count("a trouble ended")
        failing.write_text(part)
        if "open" in part:  # a snapshot closes the open file, and libraft prepares another one
            commit_until(cluster, topic, lambda: len(files(cluster, 1, "open-*")) < 3, "a cut")
            until(lambda: said in cluster.log(1), what=said)
        else:
            commit_until(cluster, topic, lambda: said in cluster.log(1), said)
        stored = cluster.log(1).count("metadata snapshot index=")
        until(lambda: said in (done := doctor(cluster)).stdout and done.returncode == 1, what=said)
        assert cluster.log(1).count("metadata snapshot index=") == stored
        failing.unlink()
        until(lambda: cluster.log(1).count("a trouble ended") > ended, what="the trouble's end")
        assert files(cluster, 1, "snapshot-*.meta")
