"""A disk that can be made to wait. Its image is a FUSE file that a child of the test serves.

Nothing in the test's own process may touch the disk while it waits.
"""
import contextlib
import ctypes
import errno
import multiprocessing
import os
import stat
import struct
import threading
import time

from disks import Disk, run

GETATTR, OPEN, READ, WRITE, RELEASE, FSYNC, FLUSH, INIT = 3, 14, 15, 16, 18, 20, 25, 26
UNANSWERED = (2, 36, 42)  # FORGET, INTERRUPT, BATCH_FORGET
DIRECT_IO, BIG_WRITES, DETACH = 1, 32, 2
WRITE_BYTES = 128 << 10
FORKED = multiprocessing.get_context("fork")
LIBC = ctypes.CDLL(None, use_errno=True)


class SlowDisk(Disk):
    # With a journal, a write to the page cache could wait for a commit.
    FORMAT = ("-O", "^has_journal", "-E", "lazy_itable_init=0")

    def __init__(self, folder, mount_point, size_mb, block_bytes=None):
        self.size = size_mb << 20
        self.goes, self.is_awaited = FORKED.Event(), FORKED.Event()
        self.goes.set()
        self.flush_s = FORKED.RawValue("d", 0)
        super().__init__(folder / f"{mount_point.name}.img", mount_point, size_mb, block_bytes)

    def _attach(self):
        self.served = self.image.with_suffix(".served")
        self.served.touch()
        with open("/dev/fuse", "r+b", buffering=0) as device:
            options = f"fd={device.fileno()},rootmode={stat.S_IFREG:o},user_id=0,group_id=0"
            if LIBC.mount(b"slow", bytes(self.served), b"fuse", 0, options.encode()) != 0:
                raise OSError(ctypes.get_errno(), "cannot mount FUSE")
            FORKED.Process(target=self._server, args=(device.fileno(),), daemon=True).start()
        run("mount", "-t", "ext4", "-o", "loop,noatime", self.served, self.mount_point)

    @contextlib.contextmanager
    def slow(self, flush_s):
        """Meanwhile the device needs so long to flush its cache, and does nothing else in that
        time. So a sync takes at least as long, whichever system call asks for it."""
        self.flush_s.value = flush_s
        try:
            yield
        finally:
            self.flush_s.value = 0

    @contextlib.contextmanager
    def waiting(self):
        """Meanwhile no read, write or sync ends. `is_awaited` is set by the first one."""
        run("sync", "--file-system", self.mount_point)
        self.is_awaited.clear()
        self.goes.clear()
        try:
            yield
        finally:
            self.goes.set()

    def unmount(self):
        super().unmount()
        LIBC.umount2(bytes(self.served), DETACH)

    def _answer(self, code, body):
        """Returns None for what is not supported."""
        if code == INIT:
            return struct.pack("4I2HI40x", 7, 31, 0, BIG_WRITES, 0, 0, WRITE_BYTES)
        if code == GETATTR:
            return struct.pack("16x3Q36x2I20x", 1, self.size, self.size // 512,
                               stat.S_IFREG | 0o600, 1)
        if code == OPEN:
            return struct.pack("QI4x", 0, DIRECT_IO)
        if code in (READ, WRITE, FSYNC) and not self.goes.is_set():
            self.is_awaited.set()
            self.goes.wait()
        if code == FSYNC and self.flush_s.value:
            time.sleep(self.flush_s.value)
        if code in (READ, WRITE):
            position, size = struct.unpack_from("8xQI", body)
            return os.pread(self.file, size, position) if code == READ else \
                struct.pack("I4x", os.pwrite(self.file, body[40:], position))
        return b"" if code in (RELEASE, FSYNC, FLUSH) else None

    def _server(self, device):
        """Ends with the mount, or with the test. The second thread answers while the disk waits:
        each loop mount on this machine asks for the attributes of all images."""
        parent = os.getppid()
        os.setsid()  # gives it a share of the CPU of its own, and Ctrl-C leaves it to the test
        os.closerange(3, device)
        os.closerange(device + 1, os.sysconf("SC_OPEN_MAX"))
        self.device, self.file = device, os.open(self.image, os.O_RDWR)
        threads = [threading.Thread(target=self._serve, daemon=True) for _ in range(2)]
        for thread in threads:
            thread.start()
        while threads[0].is_alive() and os.getppid() == parent:
            threads[0].join(1)

    def _serve(self):
        with contextlib.suppress(OSError):  # it was unmounted
            while request := os.read(self.device, 2 * WRITE_BYTES):
                code, number = struct.unpack_from("4xIQ", request)
                if code in UNANSWERED:
                    continue
                answer = self._answer(code, request[40:])
                error, answer = (-errno.ENOSYS, b"") if answer is None else (0, answer)
                os.write(self.device, struct.pack("IiQ", 16 + len(answer), error, number) + answer)
