"""A backup that the last release wrote is verified, linked and restored by today's version."""
import subprocess

from confluent_kafka import Producer

from backups import BINARY, millrace, restore
from load import read_messages
from millrace_cluster import SLOWER
from releases import RELEASES, server


def test_backup_of_the_last_release(make_cluster, tmp_path):
    cluster, old, new = make_cluster(0, log_segment_bytes=1 << 20), tmp_path / "a", tmp_path / "b"
    released = server(RELEASES[0])
    cluster.run("up", 1, env={"MILLRACE": released})
    cluster.create_topic("orders", 1, 1)
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "t"})
    producer.init_transactions(30 * SLOWER)
    for key in "abc":
        producer.begin_transaction()
        producer.produce("orders", bytes(600_000), key)
        producer.commit_transaction(30 * SLOWER)
    del producer
    assert len(read_messages(cluster.bootstrap(), "orders", 1, reset="earliest")) == 3
    subprocess.run([released, "backup", cluster.dir / "node-1/server.properties", old], check=True)
    subprocess.run([BINARY, "backup", "verify", old], check=True)
    millrace("backup", cluster, 1, new, "--link-dest", old)
    assert min(new.glob("orders-0/*.log")).stat().st_nlink == 2
    for backup in old, new:
        restore(cluster, {1: backup})
        cluster.await_isr("orders", 1)
        found = read_messages(cluster.bootstrap(), "orders", 1, reset="earliest")
        assert [message.key() for message in found] == [b"a", b"b", b"c"]
