"""Tiered topics, when replicas are added or moved, and when disks or the store fail."""
import contextlib
import time

import pytest
from commands import run_at
from millrace_cluster import until
from model import ROOT
from raw import admin, api, groups, records
from raw.wire import Closed
from tiers import FIRST_PENDING, Tier, tier_settings
from waiting import Late

import txn

STORE = ROOT / "store"
SETTINGS = tier_settings(STORE) | {"auto_balance": "false", "log_retention_check_interval_ms": 1000,
                                   "remote_log_manager_task_interval_ms": 500}
EARLIEST = -2


def start(make_cluster, count, disks=1, **settings):
    cluster = make_cluster(0, **SETTINGS | settings)
    cluster.disks = disks
    plain = cluster.settings_of
    cluster.settings_of = lambda n: plain(n) | {"metadata.log.dir": cluster.data(n, disks - 1)}
    cluster.up(count)
    return cluster, Tier(cluster, STORE)


def millrace(cluster, *words):
    done = run_at(cluster.bootstrap(), *words)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def reassign(cluster, topic, replicas):
    with cluster.connect(1) as conn:
        assert not admin.reassign(conn, topic, {0: replicas})


def elect(cluster, topic, replicas):
    reassign(cluster, topic, replicas)
    until(lambda: run_at(cluster.bootstrap(), "leader", "elect", topic) and
          cluster.leader(topic) == replicas[0], what="the election")


def write_for(tier, topic, seconds):
    """Time has to pass here, while new records keep the active segment from expiring."""
    for _ in range(seconds // 10):
        tier.fill(topic, 5)
        time.sleep(10)


def switch_off_beside_a_tail(make_cluster, leader):
    """Node 3 has left out 100 records. They are past local.retention.ms, but their segment on the
    other two disks is not."""
    cluster, tier = start(make_cluster, 3)
    topic = cluster.create_on("orders", [1, 2], remote_storage_enable="true", retention_ms="-1",
                              local_retention_ms="60000")
    tier.fill(topic, 100)
    tier.await_uploaded(topic, 100)
    write_for(tier, topic, 10)
    reassign(cluster, topic, [1, 2, 3])
    cluster.await_isr(topic, 3)
    elect(cluster, topic, [leader, *{1, 2, 3} - {leader}])
    write_for(tier, topic, 90)
    assert tier.disk_starts(topic)[:2] == [0, 0] and tier.disk_starts(topic)[2] >= 100
    millrace(cluster, "config", "set", "topic", topic, "remote.storage.enable=false",
             "remote.log.delete.on.disable=true")
    write_for(tier, topic, 60)
    return cluster, tier, topic


@pytest.mark.parametrize("leader", [1, 3])
def test_switching_off_keeps_the_records_that_a_new_replica_has_left_out(make_cluster, leader):
    cluster, tier, topic = switch_off_beside_a_tail(make_cluster, leader)
    assert tier.offset(topic, EARLIEST).offset == 0
    elect(cluster, topic, [1, 2, 3])
    until(lambda: not tier.keys(topic), 60, "an empty store")
    assert tier.disk_starts(topic) == [0, 0, 0] and tier.offset(topic, EARLIEST).offset == 0


def test_switching_off_gives_up_what_the_leader_lacks_once_its_segment_is_due(make_cluster):
    cluster, tier, topic = switch_off_beside_a_tail(make_cluster, 3)
    assert tier.keys(topic)
    leader_start = tier.disk_starts(topic)[2]
    millrace(cluster, "config", "set", "topic", topic, "local.retention.ms=1")
    until(lambda: not tier.keys(topic), 40, "an empty store")
    assert tier.offset(topic, EARLIEST).offset == leader_start


@pytest.mark.parametrize("leader", [1, 2])
def test_an_idle_topic_with_only_a_size_limit_leaves_the_store(make_cluster, leader):
    """Node 2 was added later, so its segments end at other offsets than those of node 1."""
    cluster, tier = start(make_cluster, 3)
    topic = cluster.create_on("orders", [1], remote_storage_enable="true", retention_ms="-1",
                              local_retention_bytes="1500000", segment_bytes=str(1 << 20),
                              min_insync_replicas="1")
    tier.fill(topic, 500)
    tier.await_uploaded(topic, 500)
    write_for(tier, topic, 10)
    reassign(cluster, topic, [1, 2])
    cluster.await_isr(topic, 2)
    elect(cluster, topic, [leader, 3 - leader])
    tier.fill(topic, 3700)
    time.sleep(30)
    starts = tier.disk_starts(topic)[:2]
    assert 1000 < min(starts) < max(starts)
    millrace(cluster, "config", "set", "topic", topic, "remote.storage.enable=false",
             "remote.log.delete.on.disable=true")
    until(lambda: not tier.keys(topic), 120, "an empty store")
    assert tier.offset(topic, EARLIEST).offset == starts[leader - 1]


def test_a_new_replica_needs_no_store_during_the_first_copy_of_a_compacted_log(make_cluster):
    cluster, tier = start(make_cluster, 3, remote_log_manager_copy_max_bytes_per_second=10000)
    topic = cluster.create_on("orders", [1, 2], cleanup_policy="compact,delete")
    for key in range(300):
        cluster.write(topic, [bytes(1000)], keys=[b"%d" % key])
    with cluster.connect(cluster.leader(topic)) as conn:
        assert api.delete_records(conn, topic, 10)[1] == 0
    millrace(cluster, "config", "set", "topic", topic, "remote.storage.enable=true")
    until(lambda: tier.offset(topic, FIRST_PENDING).offset > 10, what="the first object")
    with tier.store_gone():
        reassign(cluster, topic, [1, 2, 3])
        cluster.await_isr(topic, 3)
        assert tier.offset(topic, FIRST_PENDING).offset < 300
        assert tier.disk_starts(topic)[2] == 10


def move_to_other_disk(cluster, topic):
    to = cluster.data(1, int((cluster.data(1, 0) / f"{topic}-0").exists()))
    with cluster.connect(1) as conn:
        api.alter_replica_log_dirs(conn, str(to), topic)
    until(lambda: "moved a replica" in cluster.log(1), what="the move")


def crash(cluster):
    cluster.kill(1)
    cluster.start(1)


@pytest.mark.parametrize("crashes", [False, True])
def test_a_move_between_disks_keeps_the_producers_whose_batches_are_in_the_store(make_cluster,
                                                                                 crashes):
    cluster, tier = start(make_cluster, 1, disks=2)
    topic = tier.create_topic("orders", replicas=1)
    once = records.batch([b"once"], producer=(4711, 0, 0))

    def send():
        with cluster.connect(1) as conn:
            answer = api.produce(conn, topic, once)
        return answer if answer.error == 0 else None

    assert until(send).base_offset == 0
    tier.await_only_in_store(topic, 1)
    move_to_other_disk(cluster, topic)
    if crashes:
        crash(cluster)
    assert until(send).base_offset == 0


@pytest.mark.parametrize("crashes", [False, True])
def test_a_move_between_disks_keeps_open_and_aborted_transactions(make_cluster, crashes):
    """The aborted transaction begins in the store. The open one keeps its marker on the disk."""
    cluster, tier = start(make_cluster, 1, disks=2)
    topic = tier.create_topic("orders", replicas=1, segment_bytes=str(1 << 20))
    with txn.Raw(cluster, "aborted") as aborted, txn.Raw(cluster, "open") as unfinished:
        aborted.add(topic)
        unfinished.add(topic)
        assert aborted.produce(topic, bytes(600_000)).error == 0
        assert unfinished.produce(topic, bytes(600_000)).error == 0
        assert aborted.produce(topic, b"aborted").error == 0
        assert aborted.end(commit=False) == 0
        cluster.write(topic, [b"plain"])
        tier.await_only_in_store(topic, 1)
        move_to_other_disk(cluster, topic)
        if crashes:
            crash(cluster)
            unfinished.move()
        until(lambda: txn.state_of(cluster, topic).end == 5, what="all records")
        assert txn.state_of(cluster, topic).stable == 1
        until(lambda: unfinished.end(commit=False) == 0, what="the abort")
    until(lambda: txn.is_settled(cluster, topic), what="the marker")
    assert txn.read_all(cluster, topic, 1)[0] == ["plain"]
    tier.await_only_in_store(topic, 6)
    assert txn.read_all(cluster, topic, 1)[0] == ["plain"]


@contextlib.contextmanager
def first_folder_failed(cluster, topic):
    """A write to `topic` makes the node notice it. The node restarts with the mended folder."""
    first = cluster.data(1, 0)
    dead = first.rename(first.with_name("dead"))
    first.touch()
    cluster.disk(1, 0).failing_syncs = 1 << 30
    with cluster.connect(1) as conn:
        assert api.produce(conn, topic, records.batch([b"x"])).error != 0
    yield
    cluster.kill(1)
    cluster.disk(1, 0).failing_syncs = 0
    first.unlink()
    dead.rename(first)
    cluster.start(1)


def test_the_store_is_read_after_the_log_folder_with_the_cache_has_failed(make_cluster):
    cluster, tier = start(make_cluster, 1, disks=2)
    topics = [tier.create_topic(name, replicas=1) for name in ("a", "b")]
    lost, kept = topics if (cluster.data(1, 0) / "a-0").exists() else topics[::-1]
    tier.fill(kept, 100)
    tier.await_only_in_store(kept, 100)
    cached = tier.fetch(kept, 0, max_bytes=1).records
    with first_folder_failed(cluster, lost):
        until(lambda: tier.fetch(kept, 95).records, what="records that were not in the cache")
        until(lambda: tier.fetch(kept, 0, max_bytes=1).records == cached, what="the cached records")
        assert "the store fails" not in run_at(cluster.bootstrap(), "doctor").stdout
    assert not (cluster.data(1, 1) / "tier-cache").exists()


def use_up_reserves(cluster, topic):
    """A group commits until the metadata log has taken nothing for a minute."""
    stored_at = time.monotonic()
    while time.monotonic() < stored_at + 60:
        with contextlib.suppress(Late, Closed), cluster.connect(cluster.coordinator("g")) as conn:
            if groups.offset_commit(conn, "g", topic, 0, text="x" * 30_000) == 0:
                stored_at = time.monotonic()
                continue
        time.sleep(5)


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("has_uploaded", [True, False])
def test_full_disks_without_reserves_empty_when_the_store_is_back(make_cluster, count,
                                                                  has_uploaded):
    """Deleting what was uploaded before needs no metadata. Otherwise the operator makes room."""
    cluster, tier = start(make_cluster, count, remote_storage_object_bytes=1 << 20,
                          remote_storage_chunk_bytes=1 << 19, offset_metadata_max_bytes=32_000)
    topic = tier.create_topic("orders", replicas=count, segment_bytes=str(1 << 20),
                              local_retention_ms="30000")

    def write(batches):
        for _ in range(batches):
            cluster.write(topic, [bytes(900_000)])

    uploaded = 20 if has_uploaded else 1
    write(uploaded)
    tier.await_uploaded(topic, uploaded)
    with tier.store_gone():
        write(70 - uploaded)
        for node in cluster.ids():
            cluster.fill(node)
        with cluster.connect(cluster.leader(topic)) as conn:
            assert api.produce(conn, topic, records.batch([bytes(900_000)])).error != 0
        use_up_reserves(cluster, topic)
    if not has_uploaded:
        for node in cluster.ids():
            cluster.disk(node).capacity_bytes += 16 << 20
    until(lambda: tier.disk_starts(topic) == [70] * count, 120, "empty disks")
    until(lambda: write(1) is None, 60, "a write", passing=AssertionError)
