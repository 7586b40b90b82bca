"""A node whose wall clock is wrong."""
import pathlib

from commands import BINARY

FAKETIME = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketime.so.1"))


class Clock:
    """The wall clock of one node."""

    def __init__(self, folder):
        self.file, self.pids, self.server = folder / "clock", folder / "pids", folder / "server"
        self.server.write_text(
            f"#!/bin/sh\necho $$ >>'{self.pids}'\nLD_PRELOAD={FAKETIME} "
            f"FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_TIMESTAMP_FILE='{self.file}' "
            f"FAKETIME_CACHE_DURATION=1 exec '{BINARY}' \"$@\"\n")
        self.server.chmod(0o755)
        self.pids.touch()

    def set(self, seconds):
        self.file.with_suffix(".new").write_text(f"{seconds:+d}\n")
        self.file.with_suffix(".new").rename(self.file)

    def restart(self, cluster, node, seconds):
        cluster.stop(node)
        self.set(seconds)
        cluster.start(node, env={"MILLRACE": str(self.server)})

    def close(self):
        for pid in self.pids.read_text().split():  # a killed process leaves these behind
            for name in f"faketime_shm_{pid}", f"sem.faketime_sem_{pid}":
                pathlib.Path("/dev/shm", name).unlink(missing_ok=True)
