"""What a node or a command has confirmed is still there after a power cut.

Each story syncs in places that the seeds reach seldom. tests/syncs shows that it notices each.
"""
import json
import subprocess
import time

import pytest
from commands import BINARY, command, run_at, run_program
from millrace_cluster import until
from raw import groups
from tiers import Tier, tier_settings

import complaints
import model
import power
import txn
from simulated import OPERATOR_HOST

VAULT = model.disk_folder(OPERATOR_HOST, 0) / "backups" / "vault"
STORE = model.disk_folder(OPERATOR_HOST, 1) / "store"
VALUES = [f"record {number}" for number in range(6)]
EACH_WAY = pytest.mark.parametrize("way", [power.lose_all, power.lose_bytes])


@pytest.fixture
def cluster(make_cluster, settings):
    """One node with two disks, and the topic `t` in three segments."""
    cluster = make_cluster(0, **settings)
    cluster.disks = 2
    for host in 1, OPERATOR_HOST:
        for number, disk in enumerate(model.MODEL.hosts[host].disks):
            model.disk_folder(host, number).mkdir(parents=True, exist_ok=True)
            disk.notes_changes = True
    cluster.up(1)
    cluster.create_on("t", [1], segment_ms="1000")
    for at in range(0, len(VALUES), 2):
        cluster.write("t", [value.encode() for value in VALUES[at:at + 2]])
        time.sleep(1.5)
    yield cluster
    lines = (line.split(" ", 2)[1:] for line in cluster.whole_log(1).splitlines())
    assert not [text for level, text in lines if complaints.is_of_lasting_damage(level, text)]


def run(cluster, *words):
    done = run_at(cluster.address(1), *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def offline(*words):
    done = run_program(*words)
    assert done.returncode == 0, done.stdout + done.stderr


def values(cluster, topic="t"):
    return run(cluster, "consume", topic, "--exit", "--format", "%s\n").splitlines()


def file_of(cluster):
    return cluster.dir / "node-1" / "server.properties"


def cut(host, *ways):
    """Its programs have ended. Each disk has a way of its own, or all have the first."""
    for number, disk in enumerate(model.MODEL.hosts[host].disks):
        folder = model.disk_folder(host, number)
        ways[number % len(ways)](folder, model.changes_of(disk), model.KEPT)
        model.recount(folder)


def outage(cluster, *ways):
    cluster.kill(1)
    cut(1, *ways)
    cluster.start(1)


def wipe(cluster):
    cluster.kill(1)
    for disk in range(cluster.disks):
        cluster.data(1, disk).rename(cluster.dir / f"lost-{disk}")
        model.recount(model.disk_folder(1, disk))


@EACH_WAY
@pytest.mark.parametrize("settings", [{"controller_quorum_snapshot_entries": 16}])
def test_the_metadata_stays_also_beside_new_snapshots(cluster, way):
    for offset in range(1, 50):
        cluster.commit("g", "t", offset)
        if offset % 7 == 0:
            outage(cluster, way)
            with cluster.connect(cluster.coordinator("g")) as conn:
                found = until(lambda: groups.offset_fetch(conn, "g", {"t": [0]}).get(("t", 0)))
            assert found.offset == offset
    assert values(cluster) == VALUES


@EACH_WAY
def test_a_node_that_has_just_formed_its_cluster_keeps_it(make_cluster, way):
    cluster = make_cluster(0)
    cluster.disk(1).notes_changes = True
    cluster.up(1)
    cluster.create_on("t", [1])
    cluster.write("t", [b"first"])
    outage(cluster, way)
    assert values(cluster) == ["first"]


def test_a_node_keeps_the_folder_that_a_killed_start_has_made(make_cluster):
    cluster = make_cluster(0)
    cluster.disk(1).notes_changes = True
    model.disk_folder(1, 0).mkdir(parents=True, exist_ok=True)
    model.recount(model.disk_folder(1, 0))
    cluster.disk(1).hangs = model.HANGS_IN_SYNCS
    cluster.voters = [1]
    cluster.start_only(1)
    until(cluster.data(1).exists)
    cluster.kill(1)
    cluster.disk(1).hangs = model.HANGS_NEVER
    cluster.start(1)
    cluster.create_on("t", [1])
    cluster.write("t", [b"first"])
    outage(cluster, power.lose_all)
    assert values(cluster) == ["first"]


def test_a_crash_after_a_clean_start_does_not_look_like_a_clean_stop(cluster):
    cluster.stop(1)
    cluster.start(1)
    cluster.mark()
    cluster.write("t", [b"later"])
    outage(cluster, power.lose_all)
    assert values(cluster) == [*VALUES, "later"] and "clean=1" not in cluster.log(1)


@EACH_WAY
@pytest.mark.parametrize("settings", [{"deleted_topic_retention_ms": 3_600_000}])
def test_a_deleted_topic_comes_back_and_stays(cluster, way):
    run(cluster, "topic", "delete", "t", "--yes")
    time.sleep(1)
    outage(cluster, way)
    run(cluster, "topic", "undelete", "t")
    cluster.write("t", [b"later"])
    outage(cluster, way)
    assert values(cluster) == [*VALUES, "later"]


@pytest.mark.parametrize("settings", [{"deleted_topic_retention_ms": 0}])
def test_a_removed_replica_does_not_return_without_its_files(cluster):
    cluster.stop(1)
    cluster.start(1)
    run(cluster, "topic", "delete", "t", "--yes")
    while [*cluster.dir.glob("1/*/data/t-0*/*.log")]:
        time.sleep(0.0005)
    cluster.kill(1)
    cut(1, power.lose_folders)
    assert not [*cluster.dir.glob("1/*/data/t-0")]


@pytest.mark.parametrize("settings", [{"deleted_topic_retention_ms": 3_600_000}])
def test_an_empty_deleted_topic_comes_back(cluster):
    cluster.create_on("empty", [1])
    run(cluster, "topic", "delete", "empty", "--yes")
    time.sleep(0.1)
    outage(cluster, power.lose_all)
    run(cluster, "topic", "undelete", "empty")
    assert values(cluster, "empty") == []


@pytest.mark.parametrize("ways", [(power.lose_all, power.lose_bytes),
                                  (power.lose_bytes, power.lose_all)])
@pytest.mark.parametrize("later", [[], ["later"]])
def test_a_replica_that_has_moved_to_another_disk_is_there_once(cluster, ways, later):
    plan, to = cluster.dir / "plan.json", cluster.data(1, int((cluster.data(1) / "t-0").exists()))
    plan.write_text(json.dumps({"partitions": [
        {"topic": "t", "partition": 0, "replicas": [1], "log_dirs": [str(to)]}]}))
    run(cluster, "move", "start", "--plan", plan, "--yes")
    while len([*cluster.dir.glob("1/*/data/t-0*")]) > 1 or not (to / "t-0").exists():
        time.sleep(0.0005)  # until() would look so late that a checkpoint has synced the folders
    for value in later:
        cluster.write("t", [value.encode()])
    outage(cluster, *ways)
    assert values(cluster) == VALUES + later and "two log folders" not in cluster.log(1)


@EACH_WAY
def test_a_backup_of_the_cluster_and_its_restore_stay(cluster, way):
    run(cluster, "backup", "create", VAULT)
    cut(OPERATOR_HOST, way)
    wipe(cluster)
    offline("restore", file_of(cluster), VAULT)
    cut(1, way)
    cluster.start(1)
    assert values(cluster) == VALUES


@pytest.mark.parametrize("syncs", range(1, 13))
def test_a_backup_stays_that_was_killed_at_first(cluster, syncs):
    with subprocess.Popen([BINARY, "backup", "create", VAULT, "-b", cluster.address(1)]):
        for _ in range(syncs):
            model.await_sync(OPERATOR_HOST, 10)
    run(cluster, "backup", "create", VAULT)
    cut(OPERATOR_HOST, power.lose_all)
    offline("backup", "verify", VAULT)


@EACH_WAY
def test_a_backup_of_a_node_and_its_restore_stay(cluster, way):
    offline("backup", file_of(cluster), VAULT)
    cut(OPERATOR_HOST, way)
    wipe(cluster)
    offline("restore", file_of(cluster), VAULT)
    cut(1, way)
    cluster.start(1)
    assert values(cluster) == VALUES


@EACH_WAY
def test_what_a_restore_has_cut_off_stays_away(cluster, way):
    """The transaction is newer than the backup's metadata, because the backup's disk hangs."""
    cluster.write("t", [b"before"])
    (VAULT / "lost+found").mkdir(parents=True)  # an empty folder is synced before the metadata
    cluster.disk(OPERATOR_HOST).hangs = model.HANGS_IN_SYNCS
    backup = subprocess.Popen([cluster.binary, "backup", file_of(cluster), VAULT])
    model.await_sync(OPERATOR_HOST, 5)
    with txn.Raw(cluster, "open") as producer:
        assert producer.add("t") == 0 and producer.produce("t", b"open").error == 0
        time.sleep(1.5)
        cluster.write("t", [b"in the next segment"])
    cluster.disk(OPERATOR_HOST).hangs = model.HANGS_NEVER
    assert backup.wait() == 0
    wipe(cluster)
    offline("restore", file_of(cluster), VAULT)
    cut(1, way)
    cluster.start(1)
    cluster.write("t", [b"later"])
    assert values(cluster) == [*VALUES, "before", "later"]


def test_what_a_damaged_backup_has_restored_stays(cluster):
    offline("backup", file_of(cluster), VAULT)
    last = max(VAULT.glob("t-0/*.log"))
    last.write_bytes(last.read_bytes()[:-1] + b"?")
    wipe(cluster)
    offline("restore", file_of(cluster), VAULT, "--first", VAULT, "--accept", "damaged")
    cut(1, power.lose_bytes)
    cluster.start(1)
    assert values(cluster) == VALUES[:-2]


@EACH_WAY
def test_a_snapshot_of_the_metadata_stays(cluster, way):
    file = model.disk_folder(OPERATOR_HOST, 0) / "metadata.sqlite"
    assert command(cluster, "snapshot", file).returncode == 0
    before = file.read_bytes()
    cut(OPERATOR_HOST, way)
    assert file.read_bytes() == before


@EACH_WAY
@pytest.mark.parametrize("settings", [tier_settings(STORE)])
def test_records_that_only_a_folder_store_has_stay(cluster, way):
    tier = Tier(cluster, STORE)
    cluster.create_on("old", [1], remote_storage_enable="true", local_retention_ms="1")
    cluster.write("old", [value.encode() for value in VALUES])
    tier.await_only_in_store("old", len(VALUES))
    cluster.kill(1)
    cut(OPERATOR_HOST, way)
    cluster.start(1)
    assert values(cluster, "old") == VALUES
