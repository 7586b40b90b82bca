"""A disk refuses one write. Linux keeps the page, and takes it for written."""
import contextlib
import os
import re
import subprocess

from disks import Disk, run
from millrace_cluster import Production, until
from raw import api, records

BLOCK = 4096
BATCHES = 6


def first_block(path):
    told = subprocess.run(["filefrag", "-v", f"-b{BLOCK}", path], check=True, text=True,
                          stdout=subprocess.PIPE).stdout
    return int(re.search(r"^ *0: +0\.\. *\d+: +(\d+)\.\.", told, re.MULTILINE)[1])


@contextlib.contextmanager
def refusing(disk, block):
    """The image lies in a full file system, and has no room for this one block."""
    filler = disk.image.with_name("filler")
    run("fallocate", "-l", disk.image.stat().st_size, disk.image)
    run("fallocate", "--punch-hole", "-o", block * BLOCK, "-l", BLOCK, disk.image)
    free = os.statvfs(disk.image)
    run("fallocate", "-l", free.f_bavail * free.f_frsize, filler)
    yield
    filler.unlink()


def send(cluster, number):
    batch = records.batch([b"%d" % number * 5 * BLOCK], producer=(7, 0, number))
    with cluster.connect(1) as conn:
        return api.produce(conn, "t", batch).error


def test_a_batch_whose_sync_failed_is_not_found_in_the_page_cache(tmp_path):
    below = tmp_path / "below"
    below.mkdir()
    with contextlib.ExitStack() as undo:
        run("mount", "-t", "tmpfs", "-o", "size=80m,huge=never", "tmpfs", below)
        undo.callback(run, "umount", "--lazy", below)
        cluster = Production(tmp_path / "cluster", log_dirs="data,second", log_preallocate="true",
                          log_segment_bytes=1 << 20, log_dir_reserve_bytes=4096)
        disk = Disk(below / "disk.img", cluster.dir / "node-1" / "second", 32, BLOCK)
        undo.callback(disk.unmount)
        undo.callback(cluster.end)
        cluster.up(1)
        cluster.create_topic("other", 1, replicas=1)
        cluster.create_topic("t", 1, replicas=1)
        assert send(cluster, 0) == 0
        with refusing(disk, first_block(next(disk.mount_point.glob("t-0/*.log"))) + 7):
            assert send(cluster, 1) != 0
        cluster.kill(1)
        cluster.start(1)
        # It may refuse: ext4 cannot read the blocks of a failed write until it is mounted again.
        acknowledged = 2 if send(cluster, 1) == 0 else 1
        cluster.stop(1)
        disk.unmount()
        disk.mount()
        cluster.start(1)
        for number in range(acknowledged, BATCHES):
            until(lambda n=number: send(cluster, n) == 0, what="an acknowledgement")
        cluster.stop(1)
        found = records.batches(next(disk.mount_point.glob("t-0/*.log")).read_bytes())
        assert [b.sequence for b in found if b.crc_is_right] == list(range(BATCHES))
