"""A node refuses a folder of another node or cluster, and an id that is in use. It gives a clear
message and changes nothing in the folder."""
import os
import re
import shutil
import subprocess
import time

import pytest

from load import Load
from millrace_cluster import ScriptFailed, until
from ports import port_block
from raw import api

BINARY = os.environ.get("MILLRACE", "millrace")


def start_fails(cluster, node, timeout_s=30):
    """Asserts that the node does not start, and returns the script's output."""
    cluster.wanted_down.add(node)
    with pytest.raises(ScriptFailed) as failed:
        cluster.run("--timeout", timeout_s, "start", node)
    return str(failed.value)


def swap(one, other, names=None):
    """Exchange what is in two folders, or these names in them."""
    for name in names or {p.name for folder in (one, other) for p in folder.iterdir()}:
        aside = one.parent / "aside"
        for source, target in ((one / name, aside), (other / name, one / name),
                               (aside, other / name)):
            if source.exists():
                shutil.move(source, target)


def contents(folder):
    return {p.relative_to(folder): p.read_bytes() for p in folder.rglob("*-0/*.log")}


def filled(cluster, topic):
    """Creates a topic with one record, stops the node, and returns its data folder."""
    cluster.create_topic(topic, replicas=1)
    cluster.write(topic, [b"kept"])
    cluster.stop(1)
    return cluster.data(1)


def test_records_of_another_cluster_are_not_taken_for_deleted_topics(make_cluster):
    one, other = make_cluster(1), make_cluster(1)
    here, there = filled(one, "here"), filled(other, "there")
    swap(here / "quorum", there / "quorum")
    before = contents(here)
    assert len(before) == 1
    assert "the records belong to another cluster than the metadata" in start_fails(one, 1)
    assert contents(here) == before
    swap(here / "quorum", there / "quorum")
    one.start(1)
    assert one.leader("here") == 1


def strays(folder, topic, count):
    """Waits for `count` stray folders of the topic, and returns their first segments."""
    found = until(lambda: (f := list(folder.glob(f"{topic}-0.*-stray"))) and len(f) == count and f,
                  what=f"{count} folders of {topic} that are set aside")
    assert not (folder / f"{topic}-0").exists()
    return [(f / "00000000000000000000.log").read_bytes() for f in found]


def test_records_that_a_new_cluster_finds_are_set_aside(make_cluster):
    cluster = make_cluster(1)
    data, other = filled(cluster, "orders"), cluster.dir / "other"
    shutil.copytree(data / "orders-0", other / "orders-0")
    for _ in range(2):
        cluster.start(1, env={"KAFKA_LOG_DIRS": str(other)})
        assert "orders" not in {t.name for t in cluster.metadata(1, None).topics}
        assert b"kept" in strays(other, "orders", 1)[0]
        cluster.stop(1)
    assert re.search(r"WARN.*set aside.*dir=\S*/orders-0 kept=\S*-stray", cluster.log(1))


def test_records_of_a_deleted_topic_that_are_put_back_are_set_aside(make_cluster):
    cluster = make_cluster(1, deleted_topic_retention_ms=1)
    data, backup = filled(cluster, "gone"), cluster.dir / "backup"
    shutil.copytree(data / "gone-0", backup)
    cluster.start(1)
    with cluster.connect(1) as conn:
        api.delete_topics(conn, ["gone"])
    until(lambda: not list(data.glob("gone-0*")), what="the deletion of its folder")
    for count in 1, 2, 3:
        cluster.stop(1)
        shutil.copytree(backup, data / "gone-0")
        cluster.start(1)
        assert all(b"kept" in content for content in strays(data, "gone", count))


def test_disk_of_another_cluster_beside_the_own_one_is_refused(make_cluster):
    one, other = make_cluster(1), make_cluster(1)
    here, there = filled(one, "here"), filled(other, "there")
    before = contents(there)
    both = {"KAFKA_LOG_DIRS": f"{here},{there}"}
    one.wanted_down.add(1)
    with pytest.raises(ScriptFailed, match="a log folder belongs to another cluster"):
        one.start(1, env=both)
    assert contents(there) == before
    one.start(1)
    assert one.leader("here") == 1


def test_only_voter_begins_no_new_cluster_over_the_records_of_the_old_one(make_cluster):
    cluster = make_cluster(1)
    data = filled(cluster, "old")
    shutil.move(data / "quorum", cluster.dir / "aside")
    for _ in range(2):
        assert "the metadata log is gone" in start_fails(cluster, 1)
        assert not list((data / "quorum" / "raft").iterdir())
    shutil.rmtree(data / "quorum")
    shutil.move(cluster.dir / "aside", data / "quorum")
    cluster.start(1)
    assert cluster.leader("old") == 1


def test_folders_of_two_nodes_that_vote_alone_are_told_apart_while_one_runs(make_cluster):
    one, other = make_cluster(1), make_cluster(1)
    here, there = filled(one, "here"), filled(other, "there")
    swap(here, there)
    other.start(1)  # no node runs at the old address to contradict it
    assert "were two folders exchanged?" in start_fails(one, 1)
    with other.connect(1) as conn:
        cluster_id = api.describe_cluster(conn).cluster_id
    assert cluster_id in one.log(1), "it does not say whose it is"
    other.stop(1)
    swap(here, there)
    for cluster in one, other:
        cluster.start(1)
    assert one.leader("here") == other.leader("there") == 1


def test_node_that_votes_alone_may_move(make_cluster):
    """First its old address is its own under another host name; then nothing listens there."""
    cluster = make_cluster(1)
    filled(cluster, "moves")
    port = cluster.port + 1000
    for host, listen in ("localhost", port), ("127.0.0.1", port_block()):
        cluster.start(1, env={"KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@{host}:{listen}",
                              "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{cluster.port},"
                                                 f"CONTROLLER://127.0.0.1:{listen}"})
        assert cluster.leader("moves") == 1
        cluster.stop(1)


@pytest.mark.parametrize("names,said", [
    (None, "a log folder belongs to another node"),
    (["quorum"], "the quorum folder belongs to another node"),
    (["meta.properties"], "a log folder belongs to another node")])
def test_folders_of_two_nodes_are_told_apart(shared, names, said):
    shared.stop(2)
    shared.stop(3)
    swap(shared.data(2), shared.data(3), names)
    assert said in start_fails(shared, 2)
    swap(shared.data(2), shared.data(3), names)
    shared.start(2)
    shared.start(3)


def stays_outside(cluster, node):
    said, word = len(cluster.log(node)), "the others belong to another cluster than this folder"
    start_fails(cluster, node, 3)
    until(lambda: word in cluster.log(node)[said:], what="its word for it")
    assert "votes in the quorum" not in cluster.log(node)[said:], "it took part in the other one"
    cluster.kill(node)


def voters(*nodes):
    """Returns the environment that sets controller.quorum.voters to these (cluster, node)."""
    return {"KAFKA_CONTROLLER_QUORUM_VOTERS": ",".join(
        f"{node}@127.0.0.1:{cluster.port + node - 1 + 1000}" for cluster, node in nodes)}


def test_folder_of_another_cluster_stays_outside_both(shared, make_cluster):
    """First the folder's own cluster is running and would accept it; then it is stopped."""
    other = make_cluster(3)
    other.stop(3)
    shared.stop(3)
    swap(shared.data(3), other.data(3))
    stays_outside(shared, 3)
    assert shared.active(1) == other.active(1) == {1, 2}
    for node in 1, 2:
        other.stop(node)
    stays_outside(shared, 3)
    assert shared.active(1) == {1, 2}
    swap(shared.data(3), other.data(3))
    shared.start(3)


def test_rightful_folder_is_taken_when_other_clusters_have_the_machines_of_former_voters(
        shared, make_cluster):
    other = make_cluster(1)
    other.create_topic("in-use", replicas=1)  # an empty one stops if node 3 calls it as a voter
    with shared.connect(1) as conn:
        cluster_id = api.describe_cluster(conn).cluster_id
    shared.stop(3)
    shared.start(3, env=voters((other, 1), (shared, 2), (shared, 3)))
    until(lambda: "a node of another cluster looks for its quorum here" in other.log(1),
          what="the other one's word for it")
    shared.stop(3)
    shared.start(3, env=voters((other, 2), (shared, 3)))  # nothing listens at that address
    shared.stop(3)
    only_others = voters((other, 1), (shared, 3))
    shared.start(3, env={**only_others, "KAFKA_CLUSTER_ID": cluster_id})
    shared.stop(3)
    shared.start(3)


def other_process(cluster, node, folder):
    """Writes properties for a second process with this node's id, but its own ports and folder."""
    text = (cluster.dir / f"node-{node}" / "server.properties").read_text()
    port = port_block()
    for key, value in {"listeners": f"PLAINTEXT://127.0.0.1:{port},"
                                    f"CONTROLLER://127.0.0.1:{port + 1000}",
                       "http.listener": f"http://127.0.0.1:{port + 500}",
                       "log.dirs": folder / "data"}.items():
        text = re.sub(f"^{key}=.*$", f"{key}={value}", text, flags=re.M)
    file = folder / "server.properties"
    file.write_text(text)
    return file


def test_second_process_under_an_id_is_kept_out(shared, tmp_path):
    topic = shared.create_topic("one-of-each", 3)
    path = tmp_path / "log"
    with open(path, "w", encoding="utf-8") as log, Load(shared.bootstrap(), topic, 3) as load:
        process = subprocess.Popen([BINARY, "server", other_process(shared, 2, tmp_path)],
                                   stdout=log, stderr=log)
        try:
            until(lambda: "is another node running under this id" in path.read_text(),
                  what="its word for it")
            load.await_acks(time.monotonic())
        finally:
            process.kill()
            process.wait()
            print(path.read_text())
    assert load.fatal is None and not load.failures
    assert shared.active(1) == {1, 2, 3}


def test_broker_of_a_copy_does_not_register_in_the_original(make_cluster):
    """Its snapshot has the cluster's id and the addresses of the original's voters."""
    original, copy = (make_cluster(4, controller_quorum_snapshot_entries=16) for _ in range(2))
    for number in range(16):
        original.create_topic(f"fills-the-log-{number}")
    for node in 4, 3, 2, 1:
        original.stop(node)
        copy.kill(node)
        shutil.rmtree(copy.data(node))
        shutil.copytree(original.data(node), copy.data(node))
    for node in 1, 2, 3:
        original.start_only(node)
    until(lambda: original.active(1) == {1, 2, 3}, what="the original")
    copy.start_only(4)
    until(lambda: "restored from a snapshot" in copy.log(4), what="its metadata")
    copy.run("--timeout", 30, "up")
    assert original.active(1) == {1, 2, 3}


@pytest.mark.parametrize("is_new", [False, True], ids=["copied", "added"])
def test_broker_of_a_copy_stays_out_of_the_original_while_its_voters_are_down(make_cluster, is_new):
    """The copy's log keeps the addresses of the original's voters, also after it has run."""
    original, copy = (make_cluster(3 if is_new else 4, broker_session_timeout_ms=4000)
                      for _ in range(2))
    original.create_on("t", [1, 2, 3], [2, 3, 1], [3, 1, 2])
    for node in original.ids():
        copy.kill(node)
        shutil.rmtree(copy.data(node))
    for node in original.ids():
        original.pause(node)
    for node in original.ids():  # as snapshots of running machines have them
        shutil.copytree(original.data(node), copy.data(node))
    for node in original.ids():
        original.resume(node)
    if not is_new:
        original.stop(4)
    original.await_isr("t", 3)
    for partition in range(3):
        until(lambda at=partition: original.write("t", [b"only the original's"], at) is None,
              what="a leader with a lease", passing=AssertionError)
    for node in 1, 2, 3:
        copy.start_only(node)
    until(lambda: all(copy.metadata(n, []).brokers.get(n) == copy.address(n)
                      for n in (1, 2, 3)), 30, "the copy")
    copy.run("add") if is_new else copy.start(4)
    assert copy.active(4) == {1, 2, 3, 4}
    for node in 4, 3, 2, 1:
        copy.kill(node)
    copy.mark()
    copy.start_only(4)
    until(lambda: "have not elected a leader" in copy.log(4) or "joined the" in copy.log(4), 30,
          "the end of its search")
    assert "joined the" not in copy.log(4) and original.active(1) == {1, 2, 3}
    copy.up_again()
    assert copy.active(4) == {1, 2, 3, 4}
    assert not [f for f in copy.dir.glob("node-*/data/t-*/*.log") if b"only the" in f.read_bytes()]
