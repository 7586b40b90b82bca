"""All nodes lose power under load. Every acknowledged record must survive."""
import functools
import os
import random
import struct
import time

from disks import freeze
from load import Load, check_history, read_all
from raw import records

PARTITIONS = 4
ROUNDS = int(os.environ.get("MILLRACE_POWER_ROUNDS", "1"))
LOSSY_ROUNDS = 10


def torn_write(last):
    """Returns what a torn, unsynced write of the batch after `last` might leave on disk."""
    following = last.base_offset + last.last_offset_delta + 1
    data = struct.pack(">q", following) + last.data[8:]
    at = random.randrange(12, len(data))
    torn = [data[:at], data[:at] + bytes(len(data) - at), bytes(len(data)),
            data[:at] + os.urandom(len(data) - at), os.urandom(at)]
    return random.choice([t for t in torn if t != data])  # a batch ends with a zero


def whole(data):
    """Returns `data` up to the end of its last whole batch. A power cut may leave zeros."""
    at = 0
    while True:
        size = int.from_bytes(data[at + 8:at + 12], "big")
        if size == 0 or at + 12 + size > len(data):
            return data[:at]
        at += 12 + size


def tear(cluster, topic):
    """Appends garbage to every log: after the synced data, a power cut may leave anything."""
    for node in cluster.ids():
        for partition in range(PARTITIONS):
            newest = max(cluster.data(node).glob(f"{topic}-{partition}/*.log"))
            found = records.batches(whole(newest.read_bytes()))
            with open(newest, "ab") as f:
                f.write(torn_write(found[-1]) if found else os.urandom(100))


def power_cycle(cluster, disks, in_the_dark=lambda: None, again=lambda: None):
    """Cuts the power of all nodes at once, which loses unsynced data, then restarts them."""
    cluster.wanted_down.update(disks)
    for node, disk in disks.items():
        freeze(cluster.pid(node))
        disk.cut_power()
    in_the_dark()
    for node in disks:
        cluster.kill(node)
    for disk in disks.values():
        disk.unmount()
        disk.mount()
    again()
    cluster.up_again()


def test_a_power_cut_of_all_nodes_loses_nothing_acknowledged(powered):
    cluster, disks = powered
    topic = cluster.create_topic("powered", PARTITIONS, min_insync_replicas="2")
    with Load(cluster.bootstrap(), topic, PARTITIONS) as load:
        for number in range(ROUNDS):
            load.await_acks(time.monotonic(), 60)
            time.sleep(random.uniform(0.2, 1.5))
            before = len(load.acks)
            power_cycle(cluster, disks, again=lambda: tear(cluster, topic))
            load.await_acks(time.monotonic(), 60)
            print(f"round {number}: {before} acknowledged before the cut", flush=True)
        load.finish()
    assert load.fatal is None
    check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))


def give_up(load):
    """A record that is sent again behind lost ones would end the producer with a fatal error."""
    load.stopping.set()
    load.join()
    load.producer.purge()


def test_the_same_cut_shows_what_write_caching_can_lose(powered):
    """Proves that the test above can fail."""
    cluster, disks = powered
    for number in range(LOSSY_ROUNDS):
        topic = cluster.create_topic(f"cached-{number}", PARTITIONS, write_caching="true")
        with Load(cluster.bootstrap(), topic, PARTITIONS, rate=3000,
                  delivery_timeout_ms=15000) as load:
            load.await_acks(time.monotonic(), 60)
            time.sleep(random.uniform(0.2, 0.6))
            power_cycle(cluster, disks, functools.partial(give_up, load))
        for partition in range(PARTITIONS):
            cluster.await_leader(topic, partition)
        seen = {(r.key, r.number) for r in read_all(cluster.bootstrap(), topic, PARTITIONS)}
        lost = sum((a.key, a.number) not in seen for a in load.acks)
        print(f"round {number}: {lost} of {len(load.acks)} lost", flush=True)
        if lost:
            return
    raise AssertionError("nothing was lost with write.caching: does the cut lose anything?")
