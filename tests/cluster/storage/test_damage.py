"""A node that lost data of a partition does not become its leader, and no replica is emptied."""
import shutil

from commands import elect_uncleanly, set_topic
from load import deliver, read_all
from millrace_cluster import until

FIRST = "00000000000000000000.log"
RECORDS = 400


def fill(cluster, topics, count=RECORDS):
    """Writes `count` records to the only partition of each topic."""
    for topic in topics:
        deliver(cluster.bootstrap(), topic, [{"value": f"{number:01024}", "key": "key"}
                                             for number in range(count)], batch_size=16384)


def flushed(cluster, node, name="recovery-point-offset-checkpoint"):
    """{topic: offset} as the node's checkpoint has it."""
    path = cluster.data(node) / name
    lines = path.read_text().splitlines() if path.exists() else []
    return {topic: int(offset) for topic, _, offset in map(str.split, lines[2:])}


def zeros_in_it(folder):
    with open(folder / FIRST, "r+b") as f:
        f.seek(8192)
        f.write(bytes(65536))


def without_its_end(folder):
    """Truncates the log after its first batch."""
    with open(folder / FIRST, "r+b") as f:
        size = int.from_bytes(f.read(12)[8:], "big") + 12
        assert size < f.seek(0, 2)
        f.truncate(size)


def without_its_name(folder):
    (folder / "partition.metadata").write_bytes(b"")


HARM = {"zeros": zeros_in_it, "end": without_its_end, "name": without_its_name,
        "folder": shutil.rmtree}


def leave_one(cluster, topics):
    """Stops all nodes. Node 1 is the last one in the ISR and has flushed everything."""
    cluster.stop(2)
    cluster.stop(3)
    until(lambda: all(flushed(cluster, 1).get(t) == RECORDS for t in topics), what="the checkpoint")
    cluster.kill(1)


def test_c01_last_replica_in_sync_that_lost_records_does_not_empty_the_others(make_cluster):
    cluster = make_cluster(3, replica_high_watermark_checkpoint_interval_ms=200)
    for topic in HARM:
        cluster.create_topic(topic, min_insync_replicas="1")
    fill(cluster, HARM)
    leave_one(cluster, HARM)
    for topic, harm in HARM.items():
        harm(cluster.data(1) / f"{topic}-0")
    said = len(cluster.log(1))
    cluster.start_only(1)
    until(lambda: "logs loaded" in cluster.log(1)[said:], what="its first look at them")
    cluster.kill(1)  # an operator's first reaction is another restart
    cluster.up_again()

    for topic in HARM:
        until(lambda: cluster.seen_by(2, topic)[0].leader == -1, what=f"{topic} without a leader")
        assert (cluster.data(2) / f"{topic}-0" / FIRST).stat().st_size > RECORDS * 1024
        set_topic(cluster.bootstrap(), topic, "unclean.leader.election.enable", "true")
    for topic in HARM:
        cluster.await_leader(topic, other_than=1)
        cluster.await_isr(topic, 3)
        assert len(read_all(cluster.bootstrap(), topic, 1)) == RECORDS


def test_c01_last_replica_in_sync_that_lost_records_unnoticed_does_not_lead(make_cluster):
    """The checkpoints are gone as well, as after an operator restored half a backup."""
    cluster = make_cluster(3, replica_high_watermark_checkpoint_interval_ms=200)
    topic = cluster.create_topic("half", min_insync_replicas="1")
    fill(cluster, [topic])
    leave_one(cluster, [topic])
    shutil.rmtree(cluster.data(1) / f"{topic}-0")
    for checkpoint in cluster.data(1).glob("*checkpoint*"):
        checkpoint.unlink()
    cluster.up_again()
    cluster.await_isr(topic, 3)
    assert len(read_all(cluster.bootstrap(), topic, 1)) == RECORDS


def test_c01_records_that_a_leader_lacks_are_set_aside_by_the_others(make_cluster):
    cluster = make_cluster(5, replica_high_watermark_checkpoint_interval_ms=200)
    cluster.create_on("t", [4, 5], min_insync_replicas="1")
    cluster.stop(5)
    fill(cluster, ["t"])
    cluster.stop(4)
    cluster.start(5)
    until(lambda: elect_uncleanly(cluster, "t") is None, what="the election of the empty replica")
    cluster.start(4)
    cluster.await_isr("t", 2)
    aside, = cluster.data(4).glob("t-0.*-stray")
    assert (aside / FIRST).stat().st_size > RECORDS * 1024


def test_c01_replica_without_its_oldest_segment_is_filled_from_the_others(make_cluster):
    cluster = make_cluster(3)
    topic = cluster.create_topic("old", min_insync_replicas="2", segment_bytes="1048576")
    fill(cluster, [topic], 3000)
    victim = cluster.leader(topic)
    oldest = cluster.data(victim) / f"{topic}-0" / FIRST
    cluster.stop(victim)
    oldest.unlink()
    cluster.start(victim)
    until(oldest.exists, what="the segment that was lost")
    cluster.await_isr(topic, 3)
    assert len(read_all(cluster.bootstrap(), topic, 1)) == 3000
