"""Damages the files of a node that is down. Each function returns what it has done."""
import os
import shutil

import model
from nodes import Node


def _settle(node: Node) -> None:
    for folder in node.folders:
        model.recount(folder)


def wipe(node: Node) -> str:
    """Replaces all its disks with empty ones, or one of them."""
    lost = node.rng.choice([node.folders, *([folder] for folder in node.folders)])
    for folder in lost:
        if (folder / "logs").exists():  # a node that only votes may not use it
            shutil.rmtree(folder / "logs")
    _settle(node)
    return f"node {node.id} has lost {', '.join(map(str, lost))}"


def rot(node: Node) -> str:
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
        os.pwrite(file.fileno(), bytes([data[position] ^ 1 << node.rng.randrange(8)]), position)
    _settle(node)
    return f"a bit has flipped in byte {position} of {path}"
