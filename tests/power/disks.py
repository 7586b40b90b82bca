"""Small ext4 disks for the nodes of a cluster. They can fill up and lose power.

FS_IOC_SHUTDOWN without a log flush simulates the power cut: unsynced data is lost, and every later
write gets EIO. Needs root and loop devices.
"""
import contextlib
import errno
import fcntl
import os
import pathlib
import signal
import struct
import subprocess
import sys
import tempfile

SHUTDOWN = 0x8004587D  # FS_IOC_SHUTDOWN
NO_LOG_FLUSH = struct.pack("I", 2)
LEFT_BYTES = 512 << 10


def run(*words):
    subprocess.run([str(w) for w in words], check=True, stdout=subprocess.DEVNULL,
                   stderr=subprocess.PIPE)


def states_of(pid):
    """Returns the states of the process's threads, as letters from /proc."""
    found = set()
    for task in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it ended meanwhile
            found.add(task.read_text().rpartition(")")[2].split()[0])
    return found


def freeze(pid):
    """Stops the process; system calls in progress may still finish. A real power cut stops the
    process together with the disk. A process that kept running could acknowledge lost data: an
    fdatasync() that races with the cut may return 0."""
    os.kill(pid, signal.SIGSTOP)
    while not states_of(pid) <= set("TDZX"):
        continue


class Disk:
    FORMAT = ()  # more options of mkfs.ext4

    def __init__(self, image, mount_point, size_mb, block_bytes=None):
        self.image, self.mount_point = pathlib.Path(image), pathlib.Path(mount_point)
        self.mount_point.mkdir(parents=True)
        with open(self.image, "wb") as f:
            f.truncate(size_mb << 20)
        self._format(["-b", block_bytes] if block_bytes else [])
        self.mounted, self.mounts = False, 0
        self.mount()

    def _format(self, options):
        run("mkfs.ext4", "-q", "-m", "0", *self.FORMAT, *options, self.image)

    def mount(self):
        """Later mounts use a copy of the image. A mount namespace that another process created
        meanwhile keeps the shut-down file system alive, and the same image would get it back."""
        self.mounts += 1
        if self.mounts > 1:
            copy = self.image.with_name(f"{self.mounts}-{self.image.name}")
            run("cp", "--sparse=always", self.image, copy)
            self.image.unlink()
            self.image = copy
        self._attach()
        self.mounted = True

    def _attach(self):
        run("mount", "-o", "loop", self.image, self.mount_point)

    def unmount(self):
        if self.mounted:
            run("umount", self.mount_point)
        self.mounted = False

    def repair(self):
        """Runs e2fsck, as an operator would after the file system aborted. Without it, the next
        mount may be read-only again."""
        done = subprocess.run(["e2fsck", "-fy", str(self.image)], stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, check=False)
        assert done.returncode in (0, 1), done.stderr

    def cut_power(self):
        """Makes the disk fail. To simulate a power cut, freeze() its node first."""
        folder = os.open(self.mount_point, os.O_RDONLY)
        try:
            fcntl.ioctl(folder, SHUTDOWN, NO_LOG_FLUSH)
        finally:
            os.close(folder)

    def fill(self, left_bytes=LEFT_BYTES):
        """Takes almost all free space in one allocation. Writing until the disk is full would also
        take the space that the node frees for its own use."""
        with open(self.mount_point / "filler", "wb") as f:
            disk = os.statvfs(self.mount_point)
            try:
                os.posix_fallocate(f.fileno(), 0, disk.f_bavail * disk.f_frsize - left_bytes)
            except OSError as e:
                if e.errno != errno.ENOSPC:  # the node took some meanwhile; we have the rest
                    raise

    def make_room(self):
        (self.mount_point / "filler").unlink()


def works(folder):
    """Returns None if loop mounts work on this machine, else the reason."""
    if os.geteuid() != 0:
        return "not root"
    try:
        disk = Disk(folder / "probe.img", folder / "probe", 16)
        disk.cut_power()
        disk.unmount()
    except (OSError, subprocess.CalledProcessError) as e:
        return f"no loop mounts: {e}"
    return None


def main():
    with tempfile.TemporaryDirectory(prefix="disks-") as folder:
        reason = works(pathlib.Path(folder))
    print(reason or "loop mounts work")
    return 1 if reason else 0


if __name__ == "__main__":
    sys.exit(main())
