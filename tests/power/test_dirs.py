"""One of a node's two log folders fails: its replicas go offline, the others stay, and leaders
move. If the folder holds the metadata, the node stops."""
import subprocess
import time

import pytest

from disks import Disk
from load import Load, check_history, read_all
from millrace_cluster import Production, until
from raw import api

PARTITIONS = 8
VICTIM = 2
STORAGE_ERROR = 56


@pytest.fixture
def two_folders(tmp_path, request):
    """Yields (cluster with two log folders per node, the disk under one folder of VICTIM).
    `request.param` is (name of that folder, more settings); the default is the second folder."""
    folder, settings = getattr(request, "param", ("second", {}))
    cluster = Production(tmp_path / "cluster", log_dirs="data,second", **settings)
    disk = Disk(tmp_path / "disk.img", cluster.dir / f"node-{VICTIM}" / folder, 96)
    try:
        yield cluster.up(3), disk
        faults = cluster.faults()
        assert not faults, "\n".join(faults)
    finally:
        cluster.end()
        disk.unmount()


def replicas_in(cluster, topic, folder):
    home = cluster.dir / f"node-{VICTIM}" / folder
    return {int(p.name.rpartition("-")[2]) for p in home.glob(f"{topic}-*") if p.is_dir()}


def isr_members(cluster, topic):
    """Returns {partition: whether VICTIM is in the ISR}."""
    return {i: VICTIM in p.isr for i, p in cluster.seen_by(1, topic).items()}


def dies(disk, how):
    if how == "EIO":
        disk.cut_power()
    else:
        subprocess.run(["mount", "-o", "remount,abort", disk.mount_point], check=True)


@pytest.mark.parametrize("how", ["EIO", "read-only"])
def test_a_dead_folder_takes_down_only_its_replicas(two_folders, how):
    cluster, disk = two_folders
    topic = cluster.create_topic("spread", PARTITIONS, min_insync_replicas="2")
    idle = cluster.create_topic("idle", PARTITIONS)
    dead, alive = replicas_in(cluster, topic, "second"), replicas_in(cluster, topic, "data")
    assert len(dead) == len(alive) == PARTITIONS / 2
    with Load(cluster.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks(time.monotonic(), 60)
        dies(disk, how)
        for name in (topic, idle):
            gone = replicas_in(cluster, name, "data")
            wanted = {p: p in gone for p in range(PARTITIONS)}
            until(lambda: isr_members(cluster, name) == wanted, 30, f"{name} without the dead")
        load.await_acks(time.monotonic(), 60)
        load.finish()
    leaders = {p: cluster.leader(topic, p) for p in range(PARTITIONS)}
    assert all(leaders[p] != VICTIM for p in dead)
    assert any(leaders[p] == VICTIM for p in alive), "it leads nothing any more"
    check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))
    check_description(cluster, topic, alive)
    fresh = cluster.create_topic("fresh", 4)
    assert replicas_in(cluster, fresh, "data") == set(range(4))
    comes_back(cluster, disk, [topic, idle])


def check_description(cluster, topic, alive):
    with cluster.connect(VICTIM) as conn:
        found = {folder.rpartition("/")[2]: answer
                 for folder, answer in api.describe_log_dirs(conn).items()}
    assert found["second"].error == STORAGE_ERROR and not found["second"].replicas
    assert found["data"].error == 0
    assert {p for name, p in found["data"].replicas if name == topic} == alive


def comes_back(cluster, disk, topics):
    if cluster.pid(VICTIM):
        cluster.kill(VICTIM)
    disk.unmount()
    disk.repair()
    disk.mount()
    cluster.start(VICTIM)
    for topic in topics:
        cluster.await_isr(topic, 3, 60)


@pytest.mark.parametrize("how", ["EIO", "read-only"])
@pytest.mark.parametrize("two_folders", [("data", {})], indirect=True)
def test_a_node_whose_metadata_dies_stops_and_the_others_go_on(two_folders, how):
    cluster, disk = two_folders
    topic = cluster.create_topic("spread", PARTITIONS, min_insync_replicas="2")
    with Load(cluster.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks(time.monotonic(), 60)
        cluster.wanted_down.add(VICTIM)
        begin = time.monotonic()
        dies(disk, how)
        until(lambda: cluster.pid(VICTIM) is None, what="its end")
        load.await_acks(time.monotonic(), 60)
        print(f"all partitions go on {time.monotonic() - begin:.2f} s later")
        lines = cluster.log(VICTIM).splitlines()  # other threads may log until the process ends
        assert any(" ERROR " in line and ", stopping " in line for line in lines), lines[-5:]
        assert VICTIM not in {p.leader for p in cluster.seen_by(1, topic).values()}
        load.finish()
    check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))
    comes_back(cluster, disk, [topic])


@pytest.mark.parametrize("two_folders", [("data", {"metadata_log_dir": "metadata"})],
                         indirect=True)
def test_with_its_metadata_elsewhere_a_node_lives_on_without_its_first_folder(two_folders):
    cluster, disk = two_folders
    topic = cluster.create_topic("spread", PARTITIONS, min_insync_replicas="2")
    alive = replicas_in(cluster, topic, "second")
    wanted = {p: p in alive for p in range(PARTITIONS)}
    dies(disk, "EIO")
    until(lambda: isr_members(cluster, topic) == wanted, 30, "the partitions without the dead")
    cluster.kill(VICTIM)
    cluster.start(VICTIM)  # it starts without the dead folder and recreates its replicas
    cluster.await_isr(topic, 3, 60)
    assert replicas_in(cluster, topic, "second") == set(range(PARTITIONS))
    comes_back(cluster, disk, [topic])
    assert not replicas_in(cluster, topic, "data"), "what was made anew has more"
