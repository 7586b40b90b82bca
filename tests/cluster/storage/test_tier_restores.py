"""Tiered topics after disasters and mistakes: restores, unclean elections, a wrong store."""
import shutil
import time

from confluent_kafka import Producer

import pytest

import backups
from commands import command, elect_uncleanly
from load import read_messages
from millrace_cluster import ScriptFailed, until
from moves import millrace
from raw import api
from tiers import EARLIEST_LOCAL, Tier, tier_settings

OFFSET_OUT_OF_RANGE, INVALID_CONFIG, OFFSET_NOT_AVAILABLE = 1, 40, 78
EARLIEST = -2


@pytest.fixture
def make_tier(make_cluster, tmp_path):
    store = tmp_path / "store"

    def make(count, **more):
        return Tier(make_cluster(count, **{**tier_settings(store), **more}), store)
    return make


def values_read(tier, topic):
    return [m.value() for m in read_messages(tier.nodes.bootstrap(), topic, 1)]


def test_a_backup_and_the_store_have_all_and_the_former_cluster_destroys_nothing(make_tier,
                                                                                 tmp_path):
    old = make_tier(1)
    topic = old.create_topic("kept", replicas=1)
    values = old.fill(topic, 100)
    old.await_only_in_store(topic, 100)
    assert "only in the store" in backups.millrace("backup", old.nodes, 1, tmp_path / "backup")
    old.fill(topic, 55)
    old.await_only_in_store(topic, 155)

    new = make_tier(1, remote_storage_url=f"file://{tmp_path / 'unused'}")
    backups.lose_everything(new.nodes)
    properties = new.nodes.dir / "node-1" / "server.properties"
    lines = properties.read_text().replace("unused", "store").splitlines()
    properties.write_text("".join(f"{line}\n" for line in lines if "cluster.id" not in line))
    new.nodes.settings["remote.storage.url"] = f"file://{new.store}"
    backups.millrace("restore", new.nodes, 1, tmp_path / "backup", "--accept=running-cluster")
    new.nodes.start(1)
    values += new.fill(topic, 30)
    new.await_only_in_store(topic, 130)

    with old.nodes.connect(1) as conn:
        assert api.delete_records(conn, topic, 155) == (155, 0)
    until(lambda: "restored elsewhere" in old.nodes.log(1), what="its refusal to delete")
    assert values_read(new, topic) == values


@pytest.mark.parametrize("before", [0, 50])
def test_metadata_from_an_earlier_time_finds_the_later_objects(make_tier, tmp_path, before):
    tier = make_tier(1)
    topic = tier.create_topic("found", replicas=1)
    values = tier.fill(topic, before)
    tier.await_only_in_store(topic, before)
    assert command(tier.nodes, "snapshot", tmp_path / "metadata").returncode == 0
    values += tier.fill(topic, 600)
    tier.await_only_in_store(topic, before + 600)
    tier.nodes.stop(1)
    assert command(tier.nodes, "restore", tmp_path / "metadata").returncode == 0
    with tier.store_gone():
        tier.nodes.start(1)
        assert tier.offset(topic, EARLIEST).offset == 0
        assert tier.fetch(topic, 100, patient=False).error != OFFSET_OUT_OF_RANGE
        with tier.nodes.connect(1) as conn:
            assert api.list_offsets(conn, topic, 1).error == OFFSET_NOT_AVAILABLE
    until(lambda: tier.offset(topic, -5).offset == before + 599, what="all objects in the head")
    assert values_read(tier, topic) == values


def test_records_that_leave_the_disk_during_a_backup_are_cut_like_the_others(make_tier, tmp_path):
    tier = make_tier(3)
    nodes, folders = tier.nodes, {node: tmp_path / f"backup-{node}" for node in (1, 2, 3)}
    topic = tier.create_topic("whole", partitions=3, replicas=1)
    producer = Producer({"bootstrap.servers": nodes.bootstrap(), "transactional.id": "t"})
    producer.init_transactions(60)

    def send(value):
        for partition in range(3):
            producer.produce(topic, value, partition=partition)
        assert producer.flush(30) == 0

    def await_empty_disks(end):
        until(lambda: all(tier.offset(topic, EARLIEST_LOCAL, p).offset == end for p in range(3)),
              what="empty disks")

    producer.begin_transaction()
    send(b"before")
    producer.commit_transaction(30)
    await_empty_disks(2)
    backups.millrace("backup", nodes, 1, folders[1])
    producer.begin_transaction()
    send(b"after")
    producer.commit_transaction(30)
    await_empty_disks(4)
    producer = None
    for node in 2, 3:
        backups.millrace("backup", nodes, node, folders[node])
    backups.restore(nodes, folders)
    assert [m.value() for m in read_messages(nodes.bootstrap(), topic, 3)] == [b"before"] * 3


def test_a_copy_of_a_nodes_folders_and_the_node_delete_nothing(make_tier, tmp_path):
    tier = make_tier(1)
    nodes, topic = tier.nodes, tier.create_topic("copied", replicas=1)
    values = tier.fill(topic, 20)
    tier.await_only_in_store(topic, 20)

    def start_with(folder):
        shutil.rmtree(nodes.data(1))
        shutil.move(folder, nodes.data(1))
        nodes.start(1)

    nodes.stop(1)
    shutil.copytree(nodes.data(1), tmp_path / "copy")
    nodes.start(1)
    values += tier.fill(topic, 30)
    tier.await_only_in_store(topic, 50)
    assert "a copy of this cluster" not in nodes.log(1)
    nodes.stop(1)
    shutil.copytree(nodes.data(1), tmp_path / "real")
    start_with(tmp_path / "copy")
    with nodes.connect(1) as conn:
        assert api.delete_topics(conn, [topic]) == {topic: 0}
    until(lambda: "or copied" in nodes.log(1) or not list(tier.store.glob("**/*.log")))
    assert "a copy of this cluster uses the same store" in nodes.log(1)
    nodes.stop(1)
    for folder in *tier.store.glob("*/generations"), *tier.store.glob("*/counts"):
        shutil.rmtree(folder)
    start_with(tmp_path / "real")
    assert values_read(tier, topic) == values
    with nodes.connect(1) as conn:
        assert api.delete_records(conn, topic, 50) == (50, 0)
    until(lambda: not tier.keys(topic), what="its objects gone")


def test_a_leader_that_lacks_what_the_store_has_goes_on_after_it(make_tier):
    tier = make_tier(3)
    nodes = tier.nodes
    topic = tier.create_topic("unclean", replicas=2, min_insync_replicas="1")
    leader, behind = nodes.partition(topic).replicas
    values = tier.fill(topic, 20)
    nodes.kill(behind)
    nodes.await_isr(topic, 1)
    until(lambda: tier.fetch(topic, 20, patient=False).error == 0, what="the leader's lease")
    values += tier.fill(topic, 80)
    tier.await_only_in_store(topic, 100)
    nodes.kill(leader)
    nodes.start(behind)
    until(lambda: nodes.seen_by(behind, topic)[0].leader == -1, what="no leader")
    until(lambda: elect_uncleanly(nodes, topic) is None, what="an election")
    nodes.await_leader(topic, node=behind)
    values += tier.fill(topic, 10)
    nodes.start(leader)
    nodes.await_isr(topic, 2)
    assert values_read(tier, topic) == values


def test_a_broker_with_another_store_keeps_its_records_and_says_why(make_tier, tmp_path):
    tier = make_tier(1)
    topic = tier.create_topic("misled", replicas=1)
    tier.nodes.stop(1)
    moved = shutil.move(tier.store, tmp_path / "elsewhere")
    (tier.store / "incoming").mkdir(parents=True)
    tier.nodes.start(1)
    values = tier.fill(topic, 50)
    until(lambda: "does not name the cluster's store" in tier.nodes.log(1), what="the cause")
    assert not tier.keys(topic) and tier.offset(topic, EARLIEST_LOCAL).offset == 0
    shutil.copytree(moved, tier.store, dirs_exist_ok=True)
    tier.await_only_in_store(topic, 50)
    assert values_read(tier, topic) == values


def test_a_store_that_cannot_work_refuses_the_start_or_the_setting(make_tier, tmp_path):
    wrong = make_tier(0, remote_storage_url="file://relative").nodes
    wrong.wanted_down.add(1)
    with pytest.raises(ScriptFailed, match="remote.storage.url"):
        wrong.up(1)
    (tmp_path / "store").write_text("not a folder")
    nodes = make_tier(1).nodes
    spec = api.topic_spec("refused", configs={"remote.storage.enable": "true"})
    until(lambda: "Not a directory" in nodes.log(1), what="the cause")
    with nodes.connect(1) as conn:
        answer = api.create_topics(conn, [spec])["refused"]
    assert answer.error == INVALID_CONFIG and "Not a directory" in answer.message


def test_a_wrong_url_is_refused_without_its_password(make_tier):
    wrong = make_tier(0, remote_storage_url="s3a://id:password@bucket").nodes
    wrong.wanted_down.add(1)
    with pytest.raises(ScriptFailed, match="remote.storage.url"):
        wrong.up(1)
    assert "password" not in wrong.log(1)


def test_the_objects_of_a_deleted_topic_stay_for_the_whole_delay(make_tier):
    tier = make_tier(1, remote_storage_delete_delay_ms=2000)
    folders = {}
    for topic in "first", "second":
        tier.fill(tier.create_topic(topic, replicas=1), 20)
        folders[topic] = until(lambda: tier.keys(topic), what="an object")[0].parents[1]
    with tier.nodes.connect(1) as conn:
        for topic, folder in folders.items():
            deleted = time.monotonic()
            assert api.delete_topics(conn, [topic]) == {topic: 0}
            until(lambda: not folder.exists(), what="its objects gone")
            assert time.monotonic() - deleted >= 2


def test_a_cache_that_was_removed_is_filled_again_and_a_broker_without_a_store_is_named(make_tier):
    tier = make_tier(1)
    topic = tier.create_topic("cached", replicas=1)
    values = tier.fill(topic, 50)
    tier.await_only_in_store(topic, 50)
    assert values_read(tier, topic) == values
    shutil.rmtree(tier.nodes.data(1) / "tier-cache")
    until(lambda: tier.fetch(topic, 0).records, what="the records")

    tier.nodes.stop(1)
    properties = tier.nodes.dir / "node-1" / "server.properties"
    properties.write_text(properties.read_text().replace("system.enable=true",
                                                         "system.enable=false"))
    tier.nodes.settings["remote.log.storage.system.enable"] = "false"
    tier.nodes.start(1)
    assert "on every broker" in millrace(tier.nodes.bootstrap(), "doctor", status=1)
