"""The setup of a round, drawn from its seed and limited to what this machine supports: the number
of nodes, failing disks, bad connections, jumping clocks, operator actions, the consumer group
protocol, and Apache Kafka's Java clients."""
import contextlib
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile

import disks
import harms
import javaproducer
from disks import Disk
from slow_disk import SlowDisk

DISK_MB = 400
FAKETIME = pathlib.Path("/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1")
THROTTLE = pathlib.Path("/sys/fs/cgroup/blkio/blkio.throttle.write_bps_device")
PORTS = "{ 9092, 10092 }"
NAMES = ("five", "disks", "wires", "clocks", "operators", "modern", "java", "syncs", "filters",
         "dns")


def disks_work():
    with tempfile.TemporaryDirectory(prefix="disks-") as folder:
        return disks.works(pathlib.Path(folder)) is None


def nft(node, *words):
    subprocess.run(["ip", "netns", "exec", f"node{node}", "nft", " ".join(words)], check=True,
                   stderr=subprocess.DEVNULL)


class JournaledSlowDisk(SlowDisk):
    FORMAT = ()  # a power cut needs the journal


class Surroundings:
    def __init__(self, seed, wanted=()):
        """`wanted` is a subset of NAMES. If it is empty, the seed decides."""
        rng = random.Random(f"surroundings {seed}")
        drawn = {name for name in NAMES if rng.random() < 0.45}
        self.names = set(wanted) if wanted else drawn
        if not FAKETIME.exists():
            self.names.discard("clocks")
        if shutil.which("nft") is None:
            self.names -= {"wires", "filters"}
        if not javaproducer.is_there():
            self.names.discard("java")
        if "disks" in self.names and not disks_work():
            self.names.discard("disks")
        if "disks" not in self.names or not os.path.exists("/dev/fuse"):
            self.names.discard("syncs")
        self.folder, self.disks, self.wires = None, {}, {}
        self.name_server, self.parts = None, contextlib.ExitStack()

    def __str__(self):
        return ", ".join(sorted(self.names - {"five"})) or "nothing more"

    def count(self):
        return 5 if "five" in self.names else 3

    def make(self, folder, nodes):
        self.folder = pathlib.Path(folder)
        if "dns" in self.names:
            with_guest = range(1, self.count() + 2)
            self.name_server = self.parts.enter_context(harms.names_served(self.folder, with_guest))
        for node in nodes:
            if "syncs" in self.names:
                home = self.folder / f"node-{node}"
                self.disks[node] = JournaledSlowDisk(home, home / "data", DISK_MB)
            elif "disks" in self.names:
                self.disks[node] = Disk(self.folder / f"disk-{node}.img",
                                        self.folder / f"node-{node}" / "data", DISK_MB)
            if "wires" in self.names:
                self._wire(node)
            if "clocks" in self.names:
                self.set_clock(node, 0)

    def end(self):
        for wire in self.wires.values():
            wire.stdin.close()
            wire.wait()
        for disk in self.disks.values():
            disk.unmount()
        self.parts.close()
        self._remove_faketime_files()

    def command(self, node):
        """Returns the prefix for the server's command line."""
        user = harms.UNPRIVILEGED if "disks" in self.names else []
        if "clocks" not in self.names:
            return user
        return [*user, "sh", "-c", 'echo $$ >>"$0"; exec "$@"', str(self.folder / "pids"),
                "env", f"LD_PRELOAD={FAKETIME}", "FAKETIME_DONT_FAKE_MONOTONIC=1",
                f"FAKETIME_TIMESTAMP_FILE={self._clock(node)}", "FAKETIME_CACHE_DURATION=1"]

    # ---- clocks

    def _clock(self, node):
        return self.folder / f"clock-{node}"

    def _remove_faketime_files(self):
        """libfaketime makes two files for each process, and a killed process leaves them behind."""
        if self.folder is None or not (self.folder / "pids").exists():
            return
        for pid in (self.folder / "pids").read_text().split():
            for name in (f"faketime_shm_{pid}", f"sem.faketime_sem_{pid}"):
                pathlib.Path("/dev/shm", name).unlink(missing_ok=True)

    def set_clock(self, node, seconds):
        new = self._clock(node).with_suffix(".new")
        new.write_text(f"{seconds:+d}\n")
        new.rename(self._clock(node))

    # ---- wires

    def _wire(self, node):
        """Routes this node's connections to other nodes through wire.py."""
        program = pathlib.Path(__file__).with_name("wire.py")
        self.wires[node] = subprocess.Popen(
            ["ip", "netns", "exec", f"node{node}", sys.executable, program],
            stdin=subprocess.PIPE, text=True, env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"})
        nft(node, "add table ip wire;",
            "add chain ip wire out { type nat hook output priority -100; }")
        nft(node, f"add rule ip wire out ip daddr != 10.77.0.{node} tcp dport {PORTS}",
            "meta mark != 7 redirect to :19000")

    def tell_wire(self, node, words):
        self.wires[node].stdin.write(words + "\n")
        self.wires[node].stdin.flush()

    # ---- disks

    def throttle(self, node, bytes_a_second):
        """Limits writes to this node's disk. 0 removes the limit."""
        device = os.stat(self.disks[node].mount_point).st_dev
        THROTTLE.write_text(f"{os.major(device)}:{os.minor(device)} {bytes_a_second}\n")
