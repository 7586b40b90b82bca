"""Damages the files of a node that is down."""
import contextlib
import math
import os
import shutil
import time

import model
from nodes import Node, in_thread
from story import Harm

LOOK_S = 0.5


def _settle(node: Node) -> None:
    for folder in node.folders:
        model.recount(folder)


def wipe(node: Node) -> None:
    """Replaces all its disks with empty ones, or one of them."""
    lost = node.rng.choice([node.folders, *([folder] for folder in node.folders)])
    for folder in lost:
        if (folder / "logs").exists():  # a node that only votes may not use it
            shutil.rmtree(folder / "logs")
    _settle(node)
    node.story.tell(f"node {node.id} has lost {', '.join(map(str, lost))}")


def rot(node: Node, harm: Harm) -> None:
    """Each kind of file is as likely as the next, however many there are of it."""
    kinds: dict[str, list[str]] = {}
    for path in sorted(os.path.join(parent, name) for folder in node.folders
                       for parent, _, names in os.walk(folder) for name in names):
        if os.path.getsize(path) > 0:
            name = os.path.basename(path)
            kinds.setdefault(name.translate(str.maketrans("", "", "0123456789")), []).append(path)
    path = node.rng.choice(node.rng.choice(list(kinds.values())))
    with open(path, "r+b") as file:
        data = file.read()
        position = node.rng.randrange(len(data.rstrip(b"\0")) or len(data))
        flipped = bytes([data[position] ^ 1 << node.rng.randrange(8)])
        os.pwrite(file.fileno(), flipped, position)
    _settle(node)
    node.story.tell(f"a bit has flipped in byte {position} of {path}")
    harm.lingers_until, inode = math.inf, os.stat(path).st_ino

    def follow() -> None:
        while _byte_at(path, inode, position) == flipped:
            time.sleep(LOOK_S)
        harm.lingers_until = time.monotonic()

    in_thread(node.story, follow)


def _byte_at(path: str, inode: int, position: int) -> bytes:
    with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
        if os.fstat(file.fileno()).st_ino == inode:
            return os.pread(file.fileno(), 1, position)
    return b""
