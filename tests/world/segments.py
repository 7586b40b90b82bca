"""Finds batches in a node's files. It knows Kafka's format, and nothing of the journal's."""
import os
import struct
import zlib
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

FRAME = struct.Struct(">qiib")  # a batch's first offset, the size of its rest, epoch and version
LENGTH_END = 12
PRODUCER = slice(43, 61)  # its producer id, epoch, sequence and count, which no broker changes
PAGE_BYTES = 4096

Span = tuple[int, int]


class Spot(NamedTuple):
    file: str
    position: int
    offset: int
    producer: bytes = b""
    size: int = 0


def _batches(file: str, position: int) -> Iterator[tuple[Spot, int]]:
    """Yields each batch from this position on, with a checksum of all its bytes. That of a later
    leader epoch is higher."""
    with open(file, "rb", buffering=0) as opened:
        while len(frame := os.pread(opened.fileno(), FRAME.size, position)) == FRAME.size:
            offset, size, epoch, magic = FRAME.unpack(frame)
            if not 0 < size < 1 << 24 or magic != 2:
                return
            data = os.pread(opened.fileno(), LENGTH_END + size, position)
            if len(data) < LENGTH_END + size:  # a part of a batch is no copy
                return
            spot = Spot(file, position, offset, data[PRODUCER], len(data))
            yield spot, epoch << 32 | zlib.crc32(data)
            position += LENGTH_END + size


def whole(file: str) -> list[Span]:
    return [(0, os.path.getsize(file))]


def _hits(file: str, wanted: bytes, spans: Iterable[Span]) -> Iterator[int]:
    with open(file, "rb", buffering=0) as opened:
        for start, end in spans:
            data, position = os.pread(opened.fileno(), end - start, start), -1
            while (position := data.find(wanted, position + 1)) >= 0:
                yield start + position


class Segments:
    """One node's replica of one partition."""

    def __init__(self, log_dirs: list[str], partition: str) -> None:
        self.log_dirs, self.partition = log_dirs, partition
        self.last = Spot("", 0, 0)  # the next look is mostly for the batch after it

    def _entries(self) -> Iterator[os.DirEntry[str]]:
        for log_dir in filter(os.path.isdir, self.log_dirs):
            yield from sorted(os.scandir(log_dir), key=lambda entry: entry.name)

    def _files(self) -> Iterator[list[str]]:
        """While a move between disks ends, only the copy may be there."""
        for entry in self._entries():
            if entry.name == self.partition or entry.name.endswith("-future") \
                    and entry.name.startswith(f"{self.partition}."):
                yield [f"{entry.path}/{name}" for name in sorted(os.listdir(entry))
                       if name.endswith(".log")]

    def all(self) -> set[tuple[int, int]]:
        """Returns the first offset and the checksum of each batch in the segments."""
        return {(spot.offset, checksum) for files in self._files() for file in files
                for spot, checksum in _batches(file, 0)}

    def copies(self, offset: int, producer: bytes,
               spans_of: Callable[[str], list[Span]]) -> Iterator[tuple[Spot, int]]:
        """Yields each copy of this batch with its checksum: in the segments, and then in the
        given spans of the large files beside them, such as a journal."""
        near = [self.last] * (self.last.offset <= offset and os.path.exists(self.last.file))
        yield from (found := [*self._search(near, offset, producer)])
        if not found:
            yield from self._search(self._firsts(offset), offset, producer)
        for entry in self._entries():
            if entry.is_file() and entry.stat().st_size > PAGE_BYTES and entry.stat().st_blocks:
                for hit in _hits(entry.path, producer, spans_of(entry.path)):
                    spot, checksum = next(_batches(entry.path, max(hit - PRODUCER.start, 0)),
                                          (None, 0))
                    if spot and spot.offset == offset:
                        yield spot, checksum
        if found:  # a move between disks has two folders
            yield from self._search(self._firsts(offset), offset, producer)

    def _firsts(self, offset: int) -> Iterator[Spot]:
        for files in self._files():
            yield from [Spot(file, 0, 0) for file in files if int(file[-24:-4]) <= offset][-1:]

    def _search(self, starts: Iterable[Spot], offset: int,
                producer: bytes) -> Iterator[tuple[Spot, int]]:
        for start in starts:
            for spot, checksum in _batches(start.file, start.position):
                if (spot.offset, spot.producer) == (offset, producer):
                    self.last = spot
                    yield spot, checksum
                if spot.offset >= offset:
                    break
