"""Builds and reads record batches.

Python has no CRC-32C, and a loop over megabytes would take seconds. So every large batch ends with
the same filler, in a header of its last record, and the filler's checksum is computed once.
"""
import functools
import random
import struct
import time
import zlib
from collections.abc import Iterator, Sequence
from compression import zstd
from typing import NamedTuple

from .history import Content, Record
from .wire import Reader, unsigned

FILLER_BYTES = 1 << 18
TRANSACTIONAL, CONTROL, APPEND_TIME, CODECS = 16, 32, 8, 7
GZIP, ZSTD = 1, 4
GZIP_FRAME = 31  # as zlib's wbits
LINGER_MS = 300
HEADER = struct.Struct(">qiibIhiqqqhii")
CHECKED_FROM = 21
POLYNOMIAL, ALL_ONES = 0x82F63B78, 0xFFFFFFFF


class Damaged(Exception):
    """A batch is cut, has a wrong checksum, or cannot be unpacked."""


class Producer(NamedTuple):
    id: int = -1
    epoch: int = -1


class Batch(NamedTuple):
    offset: int
    end_offset: int
    attributes: int
    producer_id: int
    records: list[Record]
    times_ms: tuple[int, ...] = ()  # of the records


def _times_x(value: int, power: int) -> int:
    for _ in range(power):
        value = value >> 1 ^ (POLYNOMIAL if value & 1 else 0)
    return value


TABLE = [_times_x(byte, 8) for byte in range(256)]


def _multiply(a: int, b: int) -> int:
    """Multiplies polynomials modulo that of the checksum. The highest bit stands for 1."""
    product = 0
    for bit in range(31, -1, -1):
        product ^= b if a >> bit & 1 else 0
        b = _times_x(b, 1)
    return product


def bytewise_crc32c(data: bytes) -> int:
    crc, table = ALL_ONES, TABLE
    for byte in data:
        crc = table[crc & 255 ^ byte] ^ crc >> 8
    return crc ^ ALL_ONES


@functools.cache
def _filler() -> tuple[bytes, int, int]:
    """Returns the filler, its checksum, and the factor that moves a checksum past it."""
    data, factor = random.Random(0).randbytes(FILLER_BYTES), _times_x(1 << 31, 8)
    for _ in range(FILLER_BYTES.bit_length() - 1):
        factor = _multiply(factor, factor)
    return data, bytewise_crc32c(data), factor


def crc32c(data: bytes) -> int:
    if len(data) > FILLER_BYTES:
        filler, crc, factor = _filler()
        if data.endswith(filler):
            return _multiply(bytewise_crc32c(data[:-FILLER_BYTES]), factor) ^ crc
    return bytewise_crc32c(data)


def _field(data: bytes | None) -> bytes:
    return b"\1" if data is None else unsigned(2 * len(data)) + data


def _packed(data: bytes, codec: int) -> bytes:
    if codec == GZIP:
        return zlib.compress(data, wbits=GZIP_FRAME)
    return zstd.compress(data) if codec == ZSTD else data


def _unpacked(data: bytes, codec: int) -> bytes:
    if codec not in (0, GZIP, ZSTD):
        raise Damaged(f"a batch has the codec {codec}")
    try:
        if codec == GZIP:
            return zlib.decompress(data, wbits=GZIP_FRAME)
        return zstd.decompress(data) if codec == ZSTD else data
    except (zlib.error, zstd.ZstdError) as error:
        raise Damaged(f"a batch cannot be unpacked: {error}") from error


def build(contents: Sequence[Content], producer: Producer = Producer(), sequence: int = -1,
          attributes: int = 0, is_large: bool = False, rng: random.Random | None = None) -> bytes:
    """`rng` chooses a codec, and ages for the records, so that their times are out of order."""
    records, now_ms = [], int(time.time() * 1000)
    times_ms = [now_ms - (rng.randrange(LINGER_MS) if rng else 0) for _ in contents]
    if rng and not is_large:
        attributes |= rng.choice((0, 0, GZIP, ZSTD))
    for index, (key, value) in enumerate(contents):
        has_filler = is_large and index == len(contents) - 1
        headers = b"\2" + _field(b"filler") + _field(_filler()[0]) if has_filler else b"\0"
        delta_ms = times_ms[index] - times_ms[0]
        records.append(_field(b"\0" + unsigned(2 * abs(delta_ms) - (delta_ms < 0))
                              + unsigned(2 * index) + _field(key.encode())
                              + _field(None if value is None else value.encode()) + headers))
    checked = struct.pack(">hiqqqhii", attributes, len(records) - 1, times_ms[0], max(times_ms),
                          *producer, sequence, len(records))
    checked += _packed(b"".join(records), attributes & CODECS)
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def _record(reader: Reader, base_offset: int) -> tuple[Record, int]:
    """Also returns the difference of its time to the batch's base."""
    size = reader.signed()
    end = reader.at + size
    reader.at += 1
    delta_ms = reader.signed()
    offset = base_offset + reader.signed()
    key = reader.raw(reader.signed()).decode("latin1")
    size = reader.signed()
    value = None if size < 0 else reader.raw(size).decode("latin1")
    reader.at = end
    return Record(offset, key, value), delta_ms


def read(data: bytes) -> Iterator[Batch]:
    at = 0
    while at < len(data):
        if at + HEADER.size > len(data):
            raise Damaged("the last batch is cut")
        offset, size, _, _, crc, attributes, last, base_ms, max_ms, producer_id, _, _, count = \
            HEADER.unpack_from(data, at)
        end = at + 12 + size
        if not at + HEADER.size <= end <= len(data):
            raise Damaged(f"the batch at offset {offset} has a wrong length")
        if crc32c(data[at + CHECKED_FROM:end]) != crc:
            raise Damaged(f"the batch at offset {offset} has a wrong checksum")
        codec = attributes & CODECS if count else 0  # compaction may leave an empty batch
        reader = Reader(_unpacked(data[at + HEADER.size:end], codec))
        found = [_record(reader, offset) for _ in range(count)]
        yield Batch(offset, offset + last + 1, attributes, producer_id, [one for one, _ in found],
                    tuple(max_ms if attributes & APPEND_TIME else base_ms + delta_ms
                          for _, delta_ms in found))
        at = end


def visible(data: bytes, offset: int, aborted: list[tuple[int, int]],
            times: dict[int, int] | None = None) -> tuple[list[Record], int]:
    """Returns the records that a consumer at `offset` takes from a Fetch, and its next offset.
    `aborted` has the producer id and the first offset of each aborted transaction. `times` gets the
    timestamp of each offset."""
    records: list[Record] = []
    ahead, aborting = sorted(aborted, key=lambda one: -one[1]), set()
    for batch in read(data):
        if times is not None:
            times.update(zip((record.offset for record in batch.records), batch.times_ms))
        while ahead and ahead[-1][1] < batch.end_offset:
            aborting.add(ahead.pop()[0])
        if batch.attributes & CONTROL:
            if batch.records and batch.records[0].key == "\0\0\0\0":  # an abort marker
                aborting.discard(batch.producer_id)
        elif not (batch.attributes & TRANSACTIONAL and batch.producer_id in aborting):
            records += [record for record in batch.records if record.offset >= offset]
        offset = max(offset, batch.end_offset)
    return records, offset
