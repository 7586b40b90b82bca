"""What a power cut leaves of a disk. It takes back changes from the list of machine/changes.h.

- Names and cuts of files go through the file system's journal. So they mostly last in their order,
  up to some point, and a sync of a folder covers all up to the last change of that folder.
- Some file systems keep that order only within each folder, and a sync covers no other folder. One
  cut in three does that. A folder whose name is lost takes its files with it.
- A sync of a file covers its bytes and its size, but not its name.
- Of the bytes that no sync covers, any sectors may be missing, and the file may end anywhere.
- What a failed sync should have written stays in the page cache only. No later sync writes it,
  unless the page is changed again.
"""
import os
import random
import shutil
import struct
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

WRITE, RESIZE, SYNC, FAILED_SYNC, CREATE, REMOVE, RENAME = range(7)
HEAD = struct.Struct("6q")
SECTOR, PAGE = 512, 4096


class Change(NamedTuple):
    at: int  # its place in the list
    kind: int
    inode: int
    position: int
    size: int
    old_file_size: int
    payload: bytes

    @property
    def is_cut(self) -> bool:
        return self.kind == RESIZE and self.position < self.old_file_size

    def paths(self) -> list[str]:
        """That of a changed name, and the new one after a rename."""
        return [os.fsdecode(path) for path in self.payload.split(b"\0")]

    def pages(self) -> range:
        return range(self.position // PAGE, (self.position + self.size + PAGE - 1) // PAGE)


class Unsynced(NamedTuple):
    names: list[Change]
    files: dict[int, list[Change]]  # by inode
    unwritten: dict[int, list[tuple[Change, int]]]  # by inode: a write, and one of its pages
    safe_until: int  # the journal is on the disk up to this place in the list


def parse(data: bytes) -> Iterator[Change]:
    at = 0
    while at < len(data):
        kind, inode, position, size, old_file_size, followed_by = HEAD.unpack_from(data, at)
        end = at + HEAD.size + followed_by
        yield Change(at, kind, inode, position, size, old_file_size, data[at + HEAD.size:end])
        at = end


def unsynced(changes: Iterator[Change]) -> Unsynced:
    names: list[Change] = []
    files: dict[int, list[Change]] = {}
    unwritten: dict[int, list[tuple[Change, int]]] = {}
    safe_until = 0
    for change in changes:
        inode, covered = change.inode, change.position
        if change.kind in (WRITE, RESIZE):
            files.setdefault(inode, []).append(change)
            if inode in unwritten:
                unwritten[inode] = [(write, page) for write, page in unwritten[inode]
                                    if page not in change.pages()
                                    and not (change.is_cut and page >= change.position // PAGE)]
        elif change.kind in (SYNC, FAILED_SYNC):
            if change.kind == FAILED_SYNC:
                unwritten.setdefault(inode, []).extend(
                    (write, page) for write in files.get(inode, []) if write.at < covered
                    for page in write.pages())
            for each in [inode] if inode else list(files):
                if rest := [later for later in files.pop(each, []) if later.at >= covered]:
                    files[each] = rest
            for name in names:
                is_its = inode in (0, name.inode) or name.kind == RENAME and inode == name.position
                if is_its and name.at < covered:
                    safe_until = max(safe_until, name.at + 1)
            names = [name for name in names if name.at >= safe_until]
        else:
            names.append(change)
    return Unsynced(names, files, unwritten, safe_until)


def _lost_by_folder(changes: list[Change], is_drawn: Callable[[Change], bool]) -> list[Change]:
    """Returns the changes of names that are drawn and can be lost, the newest first."""
    lost: list[Change] = []
    safe_until: dict[int, int] = {}  # by folder; 0 stands for all
    gone: tuple[str, ...] = ()  # folders that have lost this name for good
    for change in reversed(changes):
        if change.kind == SYNC:
            safe_until[change.inode] = max(change.position, safe_until.get(change.inode, 0))
        if change.kind < CREATE:
            continue
        path, to = change.paths()
        folders = {change.inode, change.position if change.kind == RENAME else change.inode}
        if (all(change.at >= safe_until.get(folder, 0) for folder in (0, *folders))
                and not path.startswith(gone) and not to.startswith(gone) and is_drawn(change)):
            lost.append(change)
            continue
        safe_until |= {folder: max(change.at, safe_until.get(folder, 0)) for folder in folders}
        if change.kind != CREATE:
            gone += (f"{path}/",)
    return lost


def _take_back_name(change: Change, kept: Path) -> None:
    path, to = change.paths()
    if change.kind == CREATE:
        shutil.rmtree(path) if os.path.isdir(path) else os.unlink(path)
    elif change.kind == REMOVE and not change.size:
        os.mkdir(path)
    elif change.kind == REMOVE:
        os.link(kept / str(change.size), path)
    else:
        os.rename(to, path)
        if change.size:
            os.link(kept / str(change.size), to)


def _restore(fd: int, change: Change, start: int, end: int) -> None:
    """Puts back what the file had from `start` to `end` before this write."""
    start, end = max(start, change.position), min(end, change.position + change.size)
    if start < end:
        old = change.payload[start - change.position:end - change.position]
        os.pwrite(fd, old.ljust(end - start, b"\0"), start)


def _take_back(fd: int, change: Change) -> None:
    if change.kind == WRITE:
        _restore(fd, change, 0, change.old_file_size)
    os.ftruncate(fd, change.old_file_size)
    if change.kind == RESIZE:
        os.pwrite(fd, change.payload, change.position)


def _lost_sectors(changes: list[Change], rng: random.Random) -> Callable[[int], bool]:
    """Says of a sector's position whether its new bytes are missing."""
    writes = [change for change in changes if change.kind == WRITE]
    way = rng.choice(["all", "none", "tail", "pages", "sectors"] if writes else ["none"])
    if way == "tail":
        torn = rng.choice(writes)
        first = torn.position + rng.randrange(torn.size + 1)
        return lambda position: position + SECTOR > first
    salt, unit = rng.getrandbits(32), PAGE if way == "pages" else SECTOR
    thirds = {"all": 3, "none": 0}.get(way, 1)
    return lambda position: hash((salt, position // unit)) % 3 < thirds


def _tear(fd: int, changes: list[Change], journal_end: int, rng: random.Random) -> None:
    count = next((i for i, change in enumerate(changes)
                  if change.is_cut and change.at >= journal_end), len(changes))
    for change in reversed(changes[count:]):
        _take_back(fd, change)
    is_lost = _lost_sectors(changes[:count], rng)
    size = end = os.fstat(fd).st_size
    sizes = [size]
    for change in reversed(changes[:count]):
        end = min(end, change.position) if change.is_cut else end
        sizes.append(min(end, change.old_file_size))
        if change.kind != WRITE:
            continue
        for position in range(change.position // SECTOR * SECTOR,
                              min(end, change.position + change.size), SECTOR):
            if is_lost(position):
                _restore(fd, change, position, min(end, position + SECTOR))
    least = min(sizes)
    os.ftruncate(fd, rng.choice([size, least, rng.choice(sizes), rng.randint(least, size)]))


def _apply(folder: Path, left: Unsynced, lost_names: Iterable[Change], kept: Path,
           tear: Callable[[int, list[Change]], None]) -> None:
    for name in lost_names:
        _take_back_name(name, kept)
    for path in sorted(os.path.join(parent, name)
                       for parent, _, names in os.walk(folder) for name in names):
        inode = os.stat(path).st_ino
        if inode not in left.files and inode not in left.unwritten:
            continue
        fd = os.open(path, os.O_RDWR)
        tear(fd, left.files.pop(inode, []))
        size = os.fstat(fd).st_size
        for write, page in reversed(left.unwritten.pop(inode, [])):
            _restore(fd, write, page * PAGE, min(size, (page + 1) * PAGE))
        os.close(fd)


def cut(folder: Path, changes: bytes, kept: Path, rng: random.Random,
        by_folder: bool = True) -> None:
    parsed = list(parse(changes))
    left = unsynced(iter(parsed))
    places = sorted([name.at for name in left.names] + [
        change.at for file in left.files.values() for change in file
        if change.is_cut and change.at >= left.safe_until]) + [len(changes)]
    journal_end = rng.choice([places[0], rng.choice(places), places[-1]])
    lost = [name for name in reversed(left.names) if name.at >= journal_end]
    if by_folder and rng.randrange(3) == 0:
        share = rng.choice([0.7, 0.95, 1])
        lost = _lost_by_folder(parsed, lambda _: rng.random() < share)
    _apply(folder, left, lost, kept, lambda fd, writes: _tear(fd, writes, journal_end, rng))


def _take_back_all(fd: int, changes: list[Change]) -> None:
    for change in reversed(changes):
        _take_back(fd, change)


def lose_all(folder: Path, changes: bytes, kept: Path) -> None:
    """The cut that leaves the least."""
    _apply(folder, unsynced(parse(changes)), _lost_by_folder(list(parse(changes)), lambda _: True),
           kept, _take_back_all)


def lose_folders(folder: Path, changes: bytes, kept: Path) -> None:
    """The cut that takes back only what was done to the names of the partitions' folders."""
    lost = _lost_by_folder(list(parse(changes)),
                           lambda change: Path(change.paths()[0]).parent.name == "data")
    _apply(folder, unsynced(parse(changes)), lost, kept, lambda fd, writes: None)


def lose_bytes(folder: Path, changes: bytes, kept: Path) -> None:
    """The cut that leaves all names, and the least of the files."""
    _apply(folder, unsynced(parse(changes)), [], kept, _take_back_all)
