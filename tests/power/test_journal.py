"""A single node loses power while acknowledged records are only in its journal. No other replica
can make up for what it loses."""
import contextlib
import re
import struct
import subprocess
import time

from backups import BINARY, millrace
from disks import Disk
from load import Load, check_history, read_all
from metrics import scrape
from millrace_cluster import Production, until
from test_power import ROUNDS, power_cycle

PARTITIONS = 20
JOURNAL_BYTES = 1 << 20


@contextlib.contextmanager
def single(tmp_path, **settings):
    """Yields (cluster, {1: its disk}, topic)."""
    cluster = Production(tmp_path / "cluster", log_journal_after_flushes=0, **settings)
    with contextlib.ExitStack() as undo:
        disk = Disk(tmp_path / "disk.img", cluster.data(1), 192)
        undo.callback(disk.unmount)
        undo.callback(cluster.end)
        yield cluster.up(1), {1: disk}, cluster.create_topic("wide", PARTITIONS, replicas=1)
        assert not cluster.faults()


def counted(cluster, name):
    return sum(value for (found, _), value in scrape(cluster, 1).items()
               if found == f"millrace_journal_{name}_total")


def test_nothing_is_lost_while_the_journal_uses_its_room_again(tmp_path):
    with single(tmp_path, log_journal_bytes=JOURNAL_BYTES) as (cluster, disks, topic):
        with Load(cluster.bootstrap(), topic, PARTITIONS, rate=2000) as load:
            for _ in range(ROUNDS):
                until(lambda: counted(cluster, "written_bytes") > 2 * JOURNAL_BYTES, 60,
                      "room that is used again")
                assert counted(cluster, "segment_syncs") > 0
                power_cycle(cluster, disks)
                load.await_acks(time.monotonic(), 60)
            load.finish()
        assert load.fatal is None
        assert "journal of a log folder is damaged" not in cluster.log(1)
        check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))


def holds(cluster):
    return any(value for (name, _), value in scrape(cluster, 1).items()
               if name == "millrace_journal_holding")


def end_offset(folder):
    """Of a log with one segment."""
    data, at, end = next(folder.glob("*.log")).read_bytes(), 0, 0
    while at < len(data):
        base, size, last = struct.unpack_from(">qi11xi", data, at)
        at, end = at + 12 + size, base + last + 1
    return end


def test_a_backup_has_the_records_that_only_the_journal_has(tmp_path):
    with single(tmp_path) as (cluster, disks, topic):
        promised = {}

        def back_up(name):
            promised[name] = list(load.acks)
            millrace("backup", cluster, 1, tmp_path / name)

        def dump_warns():
            done = subprocess.run([BINARY, "dump", cluster.data(1) / "wide-0"], text=True,
                                  capture_output=True, check=False)
            assert "only in its journal" in done.stderr

        with Load(cluster.bootstrap(), topic, PARTITIONS, rate=2000) as load:
            until(lambda: holds(cluster), 60, "appends that wait in memory")
            back_up("running")
            until(lambda: holds(cluster), 60, "appends that wait in memory")
            cluster.kill(1)
            back_up("killed")
            for partition in range(PARTITIONS):  # most end within a batch, which is no damage
                subprocess.run([BINARY, "dump", cluster.data(1) / f"wide-{partition}"], check=True,
                               stdout=subprocess.DEVNULL)
            cluster.up_again()
            entries = counted(cluster, "entries")  # the backup's syncs may have stored the others
            until(lambda: counted(cluster, "entries") > entries + 5 * PARTITIONS, 60, "entries")
            power_cycle(cluster, disks, again=dump_warns)
            load.await_acks(time.monotonic(), 60)
            load.finish()
        assert re.search(r"journal replayed .*entries=[1-9]", cluster.log(1))
        check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))
        for name, acks in promised.items():
            ends = {partition: end_offset(tmp_path / name / f"wide-{partition}")
                    for partition in range(PARTITIONS)}
            assert acks and all(ack.offset < ends[ack.partition] for ack in acks), name
