"""Compacted topics in the store: each key keeps its newest value, and deleted keys stay deleted."""
import random
import shutil
import time

from confluent_kafka import KafkaException, Producer

import pytest

import backups
import test_restore_points as points
from commands import command, set_topic, verify
from load import read_messages
from millrace_cluster import until
from raw import admin
from tiers import EARLIEST_LOCAL, FIRST_PENDING, Tier, tier_settings

LATEST = -1
COMPACTS = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": "0",
            "local_retention_ms": "-2"}
CLEANER = {"log_cleaner_backoff_ms": 50}


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return tmp_path_factory.mktemp("tier") / "store"


@pytest.fixture(scope="module")
def settings(store):
    return tier_settings(store) | CLEANER


@pytest.fixture
def tier(shared, store):
    return Tier(shared, store)


class Table:
    """Writes to a topic, and knows what each key must have."""

    def __init__(self, nodes, topic, **options):
        self.nodes, self.topic, self.values = nodes, topic, {}
        self.chance = random.Random(topic)
        self.producer = Producer({"bootstrap.servers": nodes.bootstrap(), "log_level": 0,
                                  "enable.idempotence": True, "batch.num.messages": 5,
                                  "reconnect.backoff.max.ms": 200, **options})

    def write(self, keys, deletes=False):
        for key in (b"%d" % key for key in keys):
            self.values[key] = None if deletes else self.chance.randbytes(1000)
            self.producer.produce(self.topic, self.values[key], key)
        assert self.producer.flush(30) == 0

    def live(self):
        return {key: value for key, value in self.values.items() if value is not None}

    def records(self, **options):
        return [(m.key(), m.value()) for m in read_messages(
            self.nodes.bootstrap(), self.topic, 1, fetch_wait_max_ms=20, **options)]

    def read(self, **options):
        """The newest record of each key is right, unless a tombstone is purged meanwhile."""
        found = self.records(**options)
        assert {k: v for k, v in dict(found).items() if v is not None} == self.live()
        return found

    def await_records(self, count):
        until(lambda: len(self.read()) == count, what=f"{count} records")

    def await_purge(self):
        """Tombstones go in a later round, which needs a new record."""
        def is_purged():
            self.write([0])
            return {key for key, _ in self.records()} == set(self.live())
        until(is_purged, what="no deleted key")


def is_exact(tier, topic):
    bases, ends = zip(*tier.ranges(topic) or [(-1, -1)])
    return bases == (0, *ends[:-1]) and ends[-1] == tier.offset(topic, LATEST).offset


def test_old_values_and_tombstones_leave_the_store_and_the_disks(tier):
    topic = tier.create_topic("table", **COMPACTS, min_compaction_lag_ms="3600000",
                              delete_retention_ms="0")
    table = Table(tier.nodes, topic, **{"compression.type": "lz4"})
    table.write(range(100))
    secret = table.values[b"99"][100:200]
    table.write(i % 70 for i in range(600))
    table.write(range(80, 100), deletes=True)
    until(lambda: tier.offset(topic, FIRST_PENDING).offset == 720, what="all uploaded")
    assert tier.keys(topic, ".page") and len(table.read()) == 720

    def files_with_secret():
        files = [*tier.keys(topic), *tier.nodes.dir.glob(f"**/{topic}-0/*.log*")]
        try:
            return [file for file in files if secret in file.read_bytes()]
        except FileNotFoundError:
            return files
    assert len(files_with_secret()) >= 4  # an object, and each replica
    set_topic(tier.nodes.bootstrap(), topic, "min.compaction.lag.ms", "0")
    table.await_records(100)
    tier.await_only_in_store(topic, 720)
    table.await_purge()
    table.await_records(80)
    until(lambda: is_exact(tier, topic), what="each offset once in the store")
    assert len(tier.keys(topic)) < 20  # small objects were joined
    until(lambda: not files_with_secret(), what="a deleted value in no file")
    assert tier.fetch(topic, 130).records  # inside a gap
    assert verify(tier.nodes, topic).returncode == 0


def test_the_ratio_holds_compaction_back_until_its_lag_is_due(tier):
    topic = tier.create_topic("due", **COMPACTS | {"min_cleanable_dirty_ratio": "1"})
    table = Table(tier.nodes, topic)
    table.write(i % 10 for i in range(100))
    until(lambda: tier.offset(topic, FIRST_PENDING).offset == 100, what="all uploaded")
    assert len(table.read()) == 100
    set_topic(tier.nodes.bootstrap(), topic, "max.compaction.lag.ms", "100")
    table.await_records(10)


def test_an_aborted_transaction_replaces_nothing(tier):
    topic = tier.create_topic("undone", **COMPACTS)
    table = Table(tier.nodes, topic, **{"transactional.id": topic})
    table.producer.init_transactions(30)
    for keys, commits in ((range(40), True), (range(60), False), (range(20, 30), True)):
        before = dict(table.values)
        table.producer.begin_transaction()
        table.write(keys)
        (table.producer.commit_transaction if commits else table.producer.abort_transaction)(30)
        table.values = table.values if commits else before
    table.await_records(40)
    assert len(table.read(isolation_level="read_uncommitted")) == 40


def test_retention_deletes_what_compaction_has_kept(tier):
    topic = tier.create_topic("both", **COMPACTS | {"cleanup_policy": "compact,delete"})
    table = Table(tier.nodes, topic)
    table.write(i % 30 for i in range(90))
    table.await_records(30)
    set_topic(tier.nodes.bootstrap(), topic, "retention.ms", "1")
    until(lambda: not tier.keys(topic, ""), what="an empty store")
    set_topic(tier.nodes.bootstrap(), topic, "retention.ms", "-1")
    table.write([1, 2, 1])
    table.values = {key: table.values[key] for key in (b"1", b"2")}
    until(lambda: len(table.read(reset="earliest")) == 2, what="two records")


def test_the_tier_and_the_policy_are_switched_on_and_off(tier):
    nodes = tier.nodes
    topic = nodes.create_topic("switched", **COMPACTS, segment_ms="100", delete_retention_ms="0")
    table = Table(nodes, topic)
    table.write(i % 50 for i in range(200))
    table.write(range(40, 50), deletes=True)
    table.await_purge()
    set_topic(nodes.bootstrap(), topic, "remote.storage.enable", "true")
    table.write(range(30, 40), deletes=True)
    table.await_purge()
    table.await_records(30)
    set_topic(nodes.bootstrap(), topic, "remote.log.delete.on.disable", "true")
    with pytest.raises(KafkaException, match="would lose the keys"):
        set_topic(nodes.bootstrap(), topic, "remote.storage.enable", "false")
    set_topic(nodes.bootstrap(), topic, "cleanup.policy", "delete")
    table.write(range(30))
    until(lambda: is_exact(tier, topic), what="all uploaded")
    assert len(table.read()) == 60
    set_topic(nodes.bootstrap(), topic, "cleanup.policy", "compact")
    table.await_records(30)


def test_leaders_die_and_lose_their_disks_while_they_compact(tier):
    nodes = tier.nodes
    topic = tier.create_topic("shaken", **COMPACTS)
    table = Table(nodes, topic)
    for turn in range(2):
        leader, before = nodes.leader(topic), set(tier.keys(topic, ".compacted.log"))
        table.write(table.chance.randrange(150) for _ in range(400))
        table.write(range(turn, 150, 7), deletes=True)
        until(lambda old=before: set(tier.keys(topic, ".compacted.log")) - old, what="a new object")
        nodes.kill(leader)
        shutil.rmtree(nodes.data(leader) / f"{topic}-0")
        table.write(range(5))
        table.read()
        nodes.start(leader)
        nodes.await_isr(topic, 3)
    table.await_records(len(table.values))
    until(lambda: is_exact(tier, topic), what="each offset once in the store")


def save_again(head, versions_later, gone_version):
    """Copies a saved head, as a leader would have written it that has deleted more, or less."""
    fields = head.name.split("-")
    fields[4:6] = f"{int(fields[4], 16) + versions_later:x}", f"{gone_version:x}"
    return shutil.copy(head, head.with_name("-".join(fields)))


@pytest.mark.parametrize("kind", ["backup", "snapshot"])
def test_metadata_whose_objects_were_replaced_goes_on_with_the_newer_ones(make_cluster, tmp_path,
                                                                          kind):
    count = 2 if kind == "backup" else 1
    tier = Tier(make_cluster(count, **tier_settings(tmp_path / "store") | CLEANER),
                tmp_path / "store")
    nodes, topic = tier.nodes, tier.create_topic("outdated", replicas=count, **COMPACTS)
    folders = {node: tmp_path / f"backup-{node}" for node in nodes.ids()}
    table = Table(nodes, topic)
    table.write(i % 40 for i in range(100))
    table.await_records(40)
    until(lambda: is_exact(tier, topic), what="each offset once in the store")
    if kind == "snapshot":
        assert command(nodes, "snapshot", tmp_path / "metadata").returncode == 0
    for node, folder in folders.items() if kind == "backup" else ():
        backups.millrace("backup", nodes, node, folder)
    named = set(tier.keys(topic))
    table.write(range(58, -1, -2))  # the last ones replace something, too
    table.await_records(50)
    until(lambda: is_exact(tier, topic), what="each offset once in the store")
    assert named - set(tier.keys(topic))
    if kind == "backup":
        backups.restore(nodes, folders)
    else:
        nodes.stop(1)
        for head in list(tier.store.glob("**/*.head")):
            save_again(head, 1, 1)  # a later leader had not deleted as much yet
        assert command(nodes, "restore", tmp_path / "metadata").returncode == 0
        nodes.start(1)
    values, table = table.values, Table(nodes, topic)
    table.values = values
    table.write(range(50, 70))
    table.await_records(65)


def test_a_saved_head_stays_while_it_alone_tells_what_is_gone(tier):
    topic = tier.create_topic("told", **COMPACTS)
    table = Table(tier.nodes, topic)
    table.write([1, 2, 1])
    table.await_records(2)
    until(lambda: is_exact(tier, topic) and len(tier.keys(topic, ".head")) == 1, what="one head")
    head, = tier.keys(topic, ".head")
    tells_more, tells_less = save_again(head, -1, 1_000_000), save_again(head, -1, 1)
    until(lambda: not tells_less.exists(), what="a sweep")
    table.write([2])
    table.await_records(2)
    until(lambda: is_exact(tier, topic), what="another sweep")
    assert tells_more.exists()


def test_a_backup_is_restored_again_after_its_first_restore_has_compacted(make_cluster, tmp_path):
    tier = Tier(make_cluster(1, **tier_settings(tmp_path / "store") | CLEANER), tmp_path / "store")
    nodes, topic = tier.nodes, tier.create_topic("again", replicas=1, **COMPACTS)
    table = Table(nodes, topic)
    table.write(i % 40 for i in range(100))
    table.await_records(40)
    backups.millrace("backup", nodes, 1, tmp_path / "backup")
    epochs = []
    for turn in range(3):  # the second finds a head of its own epoch, the third one of a later
        backups.restore(nodes, {1: tmp_path / "backup"})
        next_generation_s = int(time.time()) + 1
        if turn == 1:
            nodes.stop(1)
            nodes.start(1)
        values, table = table.values, Table(nodes, topic)
        table.values = values
        table.write(range(turn, 40, 3))
        table.await_records(40)
        epochs.append(nodes.partition(topic).epoch)
        if turn < 2:
            until(lambda: is_exact(tier, topic), what="each offset once in the store")
            until(lambda due=next_generation_s: time.time() >= due, what="the next second")
    assert epochs[2] > epochs[1]


def test_what_is_compacted_during_a_backup_is_cut_like_the_rest(make_cluster, tmp_path):
    settings = tier_settings(tmp_path / "store") | {"remote_storage_delete_delay_ms": 3600000}
    tier = Tier(make_cluster(2, **settings | CLEANER), tmp_path / "store")
    nodes, topic = tier.nodes, tier.create_topic("meanwhile", replicas=1, **COMPACTS)
    with nodes.connect(1) as conn:
        assert not admin.reassign(conn, topic, {0: [2]})
    until(lambda: nodes.seen_by(1, topic)[0].isr == [2], what="the replica on node 2")
    folders = {node: tmp_path / f"backup-{node}" for node in (1, 2)}
    table = Table(nodes, topic)
    table.write([1, 2, 1])
    table.await_records(2)
    set_topic(nodes.bootstrap(), topic, "remote.log.copy.disable", "true")
    table.write([3])
    backups.millrace("backup", nodes, 1, folders[1])
    later = Table(nodes, topic, **{"transactional.id": topic})
    later.producer.init_transactions(30)
    later.producer.begin_transaction()
    later.write([1, 3])
    later.producer.commit_transaction(30)
    later.producer.begin_transaction()
    later.write([4])  # it keeps the segment on the disk
    set_topic(nodes.bootstrap(), topic, "remote.log.copy.disable", "false")
    until(lambda: tier.offset(topic, EARLIEST_LOCAL).offset == 7, what="a compaction")
    start = nodes.data(2) / f"{topic}-0" / "log-start-offset-checkpoint"
    until(lambda: start.exists() and "7" in start.read_text().split(), what="a stored start")
    backups.millrace("backup", nodes, 2, folders[2])
    later.producer.abort_transaction(30)
    backups.restore(nodes, folders)
    table.read()


def comes_back_from_the_store(make_cluster, store):
    """tests/store runs this with S3."""
    nodes = make_cluster(1, **tier_settings("") | store.settings | points.POINTS | CLEANER | {
        "remote_storage_upload_interval_ms": 200, "remote_storage_restore_interval_ms": 300})
    topic = Tier(nodes, None).create_topic("restored", replicas=1, **COMPACTS)
    table = Table(nodes, topic)
    table.write(i % 40 for i in range(200))
    table.await_records(40)
    table.write(range(30, 40), deletes=True)
    points.await_point(nodes)
    backups.lose_everything(nodes)
    earlier = {key for key in store.keys() if key.endswith(".log") and len(store.read(key)) > 1000}
    points.restore(nodes, store)
    nodes.start(1)
    values, table = table.values, Table(nodes, topic)
    table.values = values
    table.read()
    table.write(range(40))
    table.await_records(40)
    until(lambda: not earlier & store.keys(), what="the former cluster's objects gone")
    table.read()


def test_a_compacted_topic_comes_back_from_the_store(make_cluster, tmp_path):
    comes_back_from_the_store(make_cluster, points.Folder(tmp_path / "store"))
