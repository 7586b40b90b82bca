"""A deleted topic reaches the disk in pieces, on each recommended file system."""
import contextlib
import os
import time
from pathlib import Path

import pytest

from disks import Disk, run
from millrace_cluster import Production, until
from raw import api

MEGABYTES = 200


class Discarding(Disk):
    def __init__(self, kind, image, mount_point):
        self.kind = kind
        super().__init__(image, mount_point, 4096)  # a disk that is short of space frees at once

    def _format(self, options):
        run(f"mkfs.{self.kind}", "-q", self.image)

    def _attach(self):
        run("mount", "-o", "loop,discard", self.image, self.mount_point)

    def discarded_bytes(self):
        device = self.mount_point.stat().st_dev
        counts = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text()
        return int(counts.split()[13]) * 512


def open_bytes(pid):
    """Of the topic's segments that the process has open."""
    sizes = {}
    for link in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if "/bulk-0" in str(link.readlink()):
                sizes[link.stat().st_ino] = link.stat().st_size
    return sum(sizes.values())


@pytest.mark.parametrize("kind", ["ext4", "xfs"])
def test_freed_blocks_do_not_pile_up(tmp_path, kind):
    if kind not in Path("/proc/filesystems").read_text().split():
        pytest.skip(f"this kernel has no {kind}")
    cluster = Production(tmp_path / "cluster", deleted_topic_retention_ms=0,
                         log_segment_delete_delay_ms=0, metadata_log_dir=tmp_path / "metadata",
                         replica_high_watermark_checkpoint_interval_ms=3_600_000)
    with contextlib.ExitStack() as undo:
        disk = Discarding(kind, tmp_path / "disk.img", cluster.data(1))
        undo.callback(disk.unmount)
        undo.callback(cluster.end)
        cluster.up(1).create_topic("bulk", replicas=1)
        for _ in range(MEGABYTES):
            cluster.write("bulk", [bytes(10**6)])
        pid, before = cluster.pid(1), disk.discarded_bytes()
        whole, piles = open_bytes(pid), [0]
        assert whole > MEGABYTES * 10**6

        def is_gone():
            time.sleep(0.001)
            if left := open_bytes(pid):
                piles.append(whole - left - (disk.discarded_bytes() - before))
            return not left and not list(cluster.data(1).glob("bulk-0*"))
        with cluster.connect(1) as conn:
            assert api.delete_topics(conn, ["bulk"]) == {"bulk": 0}
        until(is_gone, 60, "the deletion", pause_s=0)
        until(lambda: disk.discarded_bytes() - before > 0.9 * whole, 5, "the discards")
        print(f"figure: on {kind}, at most {max(piles) >> 20} MiB were freed and not discarded")
        assert max(piles) < whole / 2
