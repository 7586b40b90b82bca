"""Finds the kinds of files in a data folder by walking it, and damages them.

A kind is a path in which numbers are N and a partition's folder is PARTITION. Files of a series,
such as segments, are three kinds: `PARTITION/N.log@first`, `@middle` and `@last`. Folders are kinds
too; `.` is the data folder itself. A kind below PARTITION has one file in each partition.
"""
import collections
import os
import re
import shutil
import subprocess

HARMS = ("removed", "emptied", "cut", "flipped", "older")


def copy(source, target):
    """Copies a file or a folder. The zeros of preallocated files take no time and no space."""
    subprocess.run(["cp", "-aT", "--sparse=always", source, target], check=True)


def remove(path):
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()


def empty(folder):
    for inner in folder.iterdir():
        remove(inner)


def put_back(older, target):
    """A folder itself stays, because it may be a mount point."""
    if target.is_dir():
        empty(target)
    copy(older, target)


def flip(path, at, mask=1):
    with open(path, "r+b") as file:
        byte, = os.pread(file.fileno(), 1, at)
        os.pwrite(file.fileno(), bytes([byte ^ mask]), at)


def _numbers(path):
    return [int(digits) for digits in re.findall(r"\d+", path.name)]


def _walk(data, folder, kind, found):
    series = collections.defaultdict(list)
    for path in sorted(folder.iterdir()):
        is_partition = folder == data and path.is_dir() and re.fullmatch(r".+-\d+", path.name)
        series["PARTITION" if is_partition else re.sub(r"\d+", "N", path.name)].append(path)
    for name, paths in series.items():
        paths.sort(key=_numbers)
        if paths[0].is_dir():
            for path in paths:
                found[f"{kind}{name}"].append(path.relative_to(data))
                _walk(data, path, f"{kind}{name}/", found)
        elif not _numbers(paths[0]):
            found[f"{kind}{name}"].append(paths[0].relative_to(data))
        else:
            places = {0: "first", len(paths) - 1: "last"}
            places.setdefault(len(paths) // 2, "middle")
            for at, place in places.items():
                found[f"{kind}{name}@{place}"].append(paths[at].relative_to(data))


def kinds(data):
    """Returns {kind: [paths below `data`]}."""
    found = collections.defaultdict(list, {".": [data.relative_to(data)]})
    _walk(data, data, "", found)
    return dict(found)


def _content(path):
    """What a file has before its preallocated end, or what a folder has."""
    if path.is_dir():
        return {inner.name: _content(inner) for inner in path.iterdir()}
    return path.read_bytes().rstrip(b"\0")


def _older_ones(data, path, copies):
    now = _content(data / path)
    return [c / path for c in copies if (c / path).exists() and _content(c / path) != now]


def changes(harm, data, path, copies):
    """Whether the harm would change anything. `copies` are older copies of `data`."""
    target = data / path
    if harm == "older":
        return bool(_older_ones(data, path, copies))
    if target.is_dir():
        return harm == "removed" or (harm == "emptied" and any(target.iterdir()))
    return harm == "removed" or target.stat().st_size > 0


def do(harm, data, path, copies, random):
    """Damages one file or folder. Returns what was done, in words."""
    target = data / path
    if harm == "older":
        older = random.choice(_older_ones(data, path, copies))
        put_back(older, target)
        return f"{path} replaced by {older}"
    if harm == "removed":
        remove(target)
    elif target.is_dir():
        empty(target)
    elif harm == "emptied":
        target.write_bytes(b"")
    else:
        return f"{path} {_change_bytes(harm, target, random)}"
    return f"{path} {harm}"


def _change_bytes(harm, target, random):
    size = len(_content(target)) or target.stat().st_size
    at = int(random.random() * size)
    if harm == "cut":
        os.truncate(target, at)
        return f"cut at byte {at} of {size}"
    bit = random.randrange(8)
    flip(target, at, 1 << bit)
    return f"flipped in bit {bit} of byte {at} of {size}"
