"""A backup that a release wrote is verified, linked and restored by today's version."""
import json
import subprocess

import pytest
from confluent_kafka import Producer

from backups import BINARY, lose_everything, millrace, restore
from load import read_messages
from millrace_cluster import SLOWER, until
from releases import RELEASES, SECOND, THIRD, server, short, since
from tiers import Tier, tier_settings


@pytest.mark.parametrize("release", since(SECOND), ids=short)
def test_backup_of_a_release(make_cluster, tmp_path, release):
    cluster, old, new = make_cluster(0, log_segment_bytes=1 << 20), tmp_path / "a", tmp_path / "b"
    released = server(release)
    cluster.run("up", 1, env={"MILLRACE": released})
    cluster.create_topic("orders", 1, 1)
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "t"})
    producer.init_transactions(30 * SLOWER)
    for key in "abc":
        producer.begin_transaction()
        producer.produce("orders", bytes(600_000), key)
        producer.commit_transaction(30 * SLOWER)
    del producer
    until(lambda: len(read_messages(cluster.bootstrap(), "orders", 1, reset="earliest")) == 3,
          what="the last marker")
    subprocess.run([released, "backup", cluster.dir / "node-1/server.properties", old], check=True)
    subprocess.run([BINARY, "backup", "verify", old], check=True)
    millrace("backup", cluster, 1, new, "--link-dest", old)
    assert min(new.glob("orders-0/*.log")).stat().st_nlink == 2
    for backup in old, new:
        restore(cluster, {1: backup})
        cluster.await_isr("orders", 1)
        found = read_messages(cluster.bootstrap(), "orders", 1, reset="earliest")
        assert [message.key() for message in found] == [b"a", b"b", b"c"]


def test_both_versions_build_on_each_others_backups_of_a_cluster(make_cluster, tmp_path):
    cluster, url, released = make_cluster(0), tmp_path / "backup", server(RELEASES[0])
    cluster.run("up", 1, env={"MILLRACE": released})
    tier, values = Tier(cluster, None), []
    cluster.create_topic("orders", 1, 1)
    for count, program in enumerate([released, BINARY] * 2, 1):
        values += tier.fill("orders", 5 * count)
        made = subprocess.check_output([program, "backup", "create", url, "--keep", "1", "--json",
                                        "-b", cluster.bootstrap()])
        assert json.loads(made)["copied_bytes"] < 5500 * count
        for reader in released, BINARY:
            subprocess.run([reader, "backup", "verify", url], check=True)
    assert len(list(url.glob("**/*.point"))) == 1
    lose_everything(cluster)
    millrace("restore", cluster, 1, url)
    cluster.start(1)
    assert [m.value() for m in read_messages(cluster.bootstrap(), "orders", 1)] == values


def test_the_release_can_change_a_topic_that_was_undeleted_before_the_raise(make_cluster):
    cluster, released = make_cluster(0), {"MILLRACE": server(RELEASES[0])}

    def topic(*words):
        subprocess.run([BINARY, "topic", *words, "-b", cluster.bootstrap()], check=True)

    cluster.run("up", 1, env=released)
    cluster.create_topic("orders", 1, 1)
    cluster.stop(1)
    cluster.start(1)
    topic("delete", "orders", "--yes")
    topic("undelete", "orders")
    cluster.stop(1)
    cluster.run("start", 1, env=released)
    topic("set", "orders", "retention.ms=-1")


def test_the_release_refuses_an_incomplete_backup(make_cluster, tmp_path):
    cluster, url = make_cluster(1), tmp_path / "backup"
    cluster.create_topic("half", 1, 1, max_message_bytes="0",
                         delete_retention_ms=str(2**63 - 2))  # as `topic restore` leaves it
    made = subprocess.run([BINARY, "backup", "create", url, "-b", cluster.bootstrap()])
    read = subprocess.run([server(RELEASES[0]), "backup", "verify", url], capture_output=True)
    assert made.returncode == read.returncode == 1 and b"half-0" in read.stderr


@pytest.mark.parametrize("release", since(THIRD), ids=short)
def test_store_of_a_release_is_restored_once_its_cluster_is_gone(make_cluster, tmp_path, release):
    store, backup = tmp_path / "store", tmp_path / "backup"
    cluster = make_cluster(0, **tier_settings(store), remote_storage_restore_interval_ms=300,
                           remote_storage_restore_key="a secret of this test")
    cluster.run("up", 1, env={"MILLRACE": server(release)})
    tier, points = Tier(cluster, store), set()
    values = tier.fill(tier.create_topic("orders", replicas=1), 100)
    tier.await_only_in_store("orders", 100)
    subprocess.run([server(release), "backup", cluster.dir / "node-1/server.properties", backup],
                   check=True)

    def has_new_point():
        points.update(path for path in store.glob("*/points/*") if path.suffix != ".tail")
        return len(points) > 5
    until(has_new_point, what="a new restore point")
    for source in f"file://{store}", backup:
        lose_everything(cluster)
        millrace("restore", cluster, 1, source)
        cluster.start(1)
        assert [m.value() for m in read_messages(cluster.bootstrap(), "orders", 1)] == values
