"""No disk gives up records on the word of the metadata, and no switch takes the last copy."""
import pathlib
import re
import shutil
import subprocess

import pytest

import backups
from commands import set_topic
from load import read_messages
from millrace_cluster import until
from moves import millrace
from raw import admin, api, records
from tiers import Tier, tier_settings

NEWEST = -3
DAY_MS = 86400000


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return tmp_path_factory.mktemp("tier") / "store"


@pytest.fixture(scope="module")
def settings(store):
    """The daily look for lost objects does not come."""
    return tier_settings(store) | {"remote_storage_sweep_interval_ms": DAY_MS}


@pytest.fixture
def tier(shared, store):
    return Tier(shared, store)


def values_read(tier, topic):
    return [m.value() for m in read_messages(tier.nodes.bootstrap(), topic, 1)]


def change(tier, topic, name, value):
    set_topic(tier.nodes.bootstrap(), topic, name, value)


def await_why(tier, topic, words):
    until(lambda: words in millrace(tier.nodes.bootstrap(), "why", "topic", topic, status=None),
          what=words)


def in_both_places(tier, name, count=100, **configs):
    values = tier.fill(tier.create_topic(name, local_retention_ms="-2", **configs), count)
    tier.await_uploaded(name, count)
    return name, values


def lead(tier, topic, node):
    """Gives the topic three replicas, of which this one leads."""
    nodes = tier.nodes
    with nodes.connect(node) as conn:
        assert not admin.reassign(conn, topic, {0: sorted(nodes.ids(), key=lambda n: n != node)})
    nodes.await_isr(topic, 3)

    def leads():
        millrace(nodes.bootstrap(), "leader", "elect", topic, status=None)
        return nodes.leader(topic) == node
    until(leads, what="the election")


def with_one_whole_disk(tier, name):
    """Also returns the leader, and a follower that has left out what the store has."""
    topic, values = in_both_places(tier, name, replicas=1, remote_log_delete_on_disable="true")
    whole = tier.nodes.leader(topic)
    lead(tier, topic, whole)
    assert sorted(tier.disk_starts(topic)) == [0, 100, 100]
    return topic, values + tier.fill(topic, 10), whole, whole % 3 + 1


@pytest.mark.parametrize("leader_lacks", [False, True])
def test_the_objects_of_a_tier_that_is_off_go_when_each_replica_is_whole(tier, leader_lacks):
    topic, values, whole, short = with_one_whole_disk(tier, f"off-{leader_lacks}")
    if leader_lacks:
        lead(tier, topic, short)
    change(tier, topic, "min.insync.replicas", "2" if leader_lacks else "1")
    change(tier, topic, "remote.storage.enable", "false")
    if leader_lacks:
        assert values_read(tier, topic) == values
        await_why(tier, topic, f"broker {short}, which leads, begins at offset 100")
        assert topic in millrace(tier.nodes.bootstrap(), "tier", "status", status=None)
        lead(tier, topic, whole)
    until(lambda: not tier.keys(topic), 60, "an empty store")
    lead(tier, topic, short)
    assert values_read(tier, topic) == values
    assert tier.disk_starts(topic) == [0, 0, 0]
    assert not list(tier.nodes.data(short).glob("*-stray"))
    rests = re.findall(rf"isr shrink proposed.* topic={topic} .* to=(\S+)", tier.nodes.log(whole))
    assert rests and str(whole) not in rests, "the newest records were on one disk"


def test_what_the_store_has_lost_is_uploaded_again_before_the_disks_delete_it(tier):
    topic, values = in_both_places(tier, "lost", 700)
    page = until(lambda: tier.keys(topic, ".page"), what="a page")[0]
    *_, flipped, short, removed = tier.keys(topic)
    flipped.write_bytes(flipped.read_bytes().replace(b"\0", b"\1", 1))
    short.write_bytes(short.read_bytes()[:-1])
    removed.unlink()
    page.unlink()
    change(tier, topic, "local.retention.ms", "1")
    until(lambda: tier.disk_starts(topic) == [700] * 3, 90, "empty disks")
    assert tier.fetch(topic, 0).records
    assert values_read(tier, topic) == values
    assert "the store has lost the offsets" in millrace(tier.nodes.bootstrap(), "events")


def test_a_follower_uploads_what_neither_the_store_nor_the_leader_has(tier):
    topic, values, _, short = with_one_whole_disk(tier, "helped")
    lead(tier, topic, short)
    tier.keys(topic)[0].unlink()
    change(tier, topic, "local.retention.ms", "1")
    tier.await_empty_disks(topic, 110)
    assert tier.fetch(topic, 0).records
    assert values_read(tier, topic) == values


def test_records_stay_on_the_disks_while_the_store_cannot_be_read(tier):
    topic, _ = in_both_places(tier, "unread")
    with tier.store_gone():
        change(tier, topic, "local.retention.ms", "1")
        await_why(tier, topic, "from offset 0 on, because it has not read them back")
        assert tier.disk_starts(topic) == [0, 0, 0]
        tier.fill(tier.create_topic("unsent"), 5)
        await_why(tier, "unsent", "because they are not uploaded yet")
    until(lambda: tier.disk_starts(topic) == [100] * 3, 60, "empty disks")


def test_a_stale_mount_is_a_failing_store(make_cluster, tmp_path, monkeypatch):
    subprocess.run(["cc", "-shared", "-fPIC", "-o", tmp_path / "stale.so",
                    pathlib.Path(__file__).with_name("stale_mount.c")], check=True)
    monkeypatch.setenv("LD_PRELOAD", str(tmp_path / "stale.so"))
    monkeypatch.setenv("STALE_MOUNT", str(tmp_path / "stale"))
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
    tier = Tier(make_cluster(1, **tier_settings(tmp_path / "store")), tmp_path / "store")
    topic, _ = in_both_places(tier, "stale", 700, replicas=1)
    until(lambda: tier.keys(topic, ".page"), what="a page")
    (tmp_path / "stale").touch()
    change(tier, topic, "local.retention.ms", "1")
    until(lambda: tier.disk_starts(topic) != [0] or "the store fails" in tier.nodes.log(1))
    assert tier.disk_starts(topic) == [0]
    await_why(tier, topic, "from offset 0 on, because it has not read them back")


def test_a_record_from_the_future_keeps_no_segment_on_the_disk(tier):
    topic = tier.create_topic("early")
    tier.fill(topic, 5, records.now_ms() + 50 * 60000)
    tier.fill(topic, 5)
    tier.await_only_in_store(topic, 10)


@pytest.mark.parametrize("tiered", [False, True])
def test_the_largest_timestamp_is_that_of_a_record_that_is_not_deleted(tier, tiered):
    topic = (tier if tiered else tier.nodes).create_topic(f"newest-{tiered}")
    base, times = records.now_ms() - 1000, [9, 2, 8, 3, 7, 7, 1, 5, 4]
    with tier.nodes.connect(tier.nodes.leader(topic)) as conn:
        for at in 0, 3, 6:
            batch = records.batch([b"x"] * 3, timestamps=[base + t for t in times[at:at + 3]])
            assert api.produce(conn, topic, batch).error == 0
        if tiered:
            tier.await_only_in_store(topic, 9)
        for start in range(1, 10):
            assert api.delete_records(conn, topic, start) == (start, 0)
            wanted = max(range(start, 9), key=times.__getitem__, default=-1)
            assert tier.offset(topic, NEWEST).offset == wanted


def test_a_restored_cluster_keeps_what_only_its_backup_has(make_cluster, tmp_path):
    tier = Tier(make_cluster(3, **tier_settings(tmp_path / "store")), tmp_path / "store")
    topic, values = in_both_places(tier, "saved")
    folder = tier.keys(topic)[0].parents[1]
    backups.millrace("backup", tier.nodes, 1, tmp_path / "backup")
    backups.lose_everything(tier.nodes)
    shutil.rmtree(folder)
    backups.restore(tier.nodes, {1: tmp_path / "backup"})
    tier.nodes.await_isr(topic, 3)
    tier.nodes.kill(1)
    tier.nodes.await_leader(topic, other_than=1)
    assert tier.fetch(topic, 0).records
    assert values_read(tier, topic) == values
