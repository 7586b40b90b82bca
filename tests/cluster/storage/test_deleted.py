"""What the cluster deleted is deleted on every node, also on one that was down. Nothing else is."""
import shutil

from commands import run_program
from metrics import scrape, value
from millrace_cluster import until
from raw import admin, api


def folders(cluster, node):
    return {path.name for path in cluster.data(node).glob("*-*") if path.is_dir()}


def delete(cluster, topics):
    with cluster.connect(1) as conn:
        assert set(api.delete_topics(conn, topics).values()) == {0}


def test_a_node_that_was_down_deletes_exactly_what_the_cluster_removed(make_cluster):
    cluster = make_cluster(3, log_segment_delete_delay_ms=1)
    gone = [f"gone-{number}" for number in range(200)]
    specs = [api.topic_spec(name, -1, -1, assignments=[(0, [3, 1])])
             for name in [*gone, "moved", "stays"]]
    with cluster.connect(1) as conn:
        assert {answer.error for answer in api.create_topics(conn, specs).values()} == {0}
    for topic in gone[0], "moved", "stays":
        cluster.await_isr(topic, 2)
        cluster.write(topic, [bytes(2000)])
    cluster.kill(3)
    until(lambda: cluster.active(1) == {1, 2}, what="node 3 to be gone")
    delete(cluster, gone)
    with cluster.connect(1) as conn:
        admin.reassign(conn, "moved", {0: [1, 2]})
    until(lambda: cluster.seen_by(1, "moved")[0].replicas == [1, 2], what="the end of the move")
    unknown = cluster.data(3) / "unknown-0"
    shutil.copytree(cluster.data(3) / "stays-0", unknown)
    (unknown / "partition.metadata").write_text("version: 0\ntopic_id: 6x-Xc0SbQnG3lTzVqWq5mA")

    cluster.start(3)
    until(lambda: len(folders(cluster, 3)) == 2, what="the deletion")
    stays, stray = sorted(folders(cluster, 3))
    assert stays == "stays-0" and stray.startswith("unknown-0.") and stray.endswith("-stray")
    size = sum(path.stat().st_size for path in (cluster.data(3) / stray).glob("*.log"))
    found = scrape(cluster, 3)
    assert value(found, "millrace_stray_folders") == 1
    assert value(found, "millrace_stray_bytes") == size
    told = run_program("doctor", "-b", cluster.address(1)).stdout
    assert "broker 3 keeps 2.1 kB of records in folders that end with -stray" in told


def test_what_was_set_aside_of_a_topic_goes_with_the_topic(make_cluster):
    cluster = make_cluster(3, deleted_topic_retention_ms=1)
    for topic in "now", "later", "stays":
        cluster.create_topic(topic)
        cluster.write(topic, [bytes(2000)])
    cluster.stop(3)
    for topic in "now", "later", "stays":
        (cluster.data(3) / f"{topic}-0" / "partition.metadata").write_bytes(b"")
    cluster.start(3)
    for topic in "now", "later", "stays":
        cluster.await_isr(topic, 3)
    assert len(folders(cluster, 3)) == 6

    delete(cluster, ["now"])
    until(lambda: len(folders(cluster, 3)) == 4, what="the deletion while the node runs")
    cluster.stop(3)
    delete(cluster, ["later"])
    cluster.start(3)
    until(lambda: len(folders(cluster, 3)) == 2, what="the deletion at its start")
    assert {name.split("-")[0] for name in folders(cluster, 3)} == {"stays"}
