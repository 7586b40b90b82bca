"""Runs in a world. A program changes files and loses power, many times. Prints what was left."""
import json
import random
import sys

import model
import power

PROGRAM = """
import os, sys
def write(name, data, flags=os.O_CREAT):
    fd = os.open(f"{sys.argv[1]}/{name}", os.O_WRONLY | flags)
    os.write(fd, data)
    return fd
for name in "synced", "overwritten", "appended", "cut", "replaced", "removed", "failed":
    os.fsync(write(name, b"o" * 1024))
os.fsync(os.open(sys.argv[1], os.O_RDONLY))
write("overwritten", b"n" * 1024, 0)
write("appended", b"n" * 1024, os.O_APPEND)
os.ftruncate(write("cut", b"", 0), 512)
os.fsync(write("new", b"n" * 1024))
os.rename(f"{sys.argv[1]}/new", f"{sys.argv[1]}/replaced")
os.unlink(f"{sys.argv[1]}/removed")
import time; time.sleep(2)
fd = write("failed", b"n" * 1024, 0)
try:
    os.fsync(fd)
except OSError:
    os.fsync(fd)
"""


def sectors(path):
    """Names each sector by its first byte."""
    return path.read_bytes()[::512].replace(b"\0", b"0").decode() if path.exists() else "missing"


model.begin()
disk, left = model.MODEL.hosts[1].disks[0], []
disk.notes_changes = True
for number in range(80):
    folder = model.disk_folder(1, 0) / str(number)
    folder.mkdir(parents=True)
    program = model.Process(1, [sys.executable, "-IS", "-c", PROGRAM, folder], model.ROOT / "log")
    program.wait(1)
    disk.failing_syncs = 1
    assert program.wait() == 0, (model.ROOT / "log").read_text()
    power.cut(folder, model.changes_of(disk), model.KEPT, random.Random(number))
    model.recount(model.disk_folder(1, 0))
    left.append({name: sectors(folder / name) for name in (
        "synced", "overwritten", "appended", "cut", "replaced", "new", "removed", "failed")})
    for file in folder.iterdir():
        file.unlink()
    assert disk.used_bytes == 0, "a file that got its name back keeps its space when it is removed"
print(json.dumps(left))
