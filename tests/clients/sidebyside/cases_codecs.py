"""Compressed batches whose headers are unusual. What Apache Kafka cannot read, its Java consumers
cannot read either, so one such batch in a log would stop them all."""
import gzip
import struct
import zlib

import lz4.frame
import snappy
import zstandard

from cases_admin import newest
from cases_records import records

SKIPPABLE = struct.pack("<II", 0x184D2A50, 2) + b"xx"  # a frame of LZ4 and zstd without content
EMPTY_BLOCK = struct.pack("<I", 1 << 31)  # of LZ4


def gzip_with(flags, fields=b"", checksum=0):
    def compress(body):
        whole = gzip.compress(body, mtime=0)
        head = whole[:3] + bytes([flags]) + whole[4:10] + fields
        if flags & 0x02:
            head += struct.pack("<H", (zlib.crc32(head) ^ checksum) & 0xffff)
        return head + whole[10:]
    return compress


def xerial(body, version=1, compatible=1):
    block = snappy.compress(body)
    return b"\x82SNAPPY\0" + struct.pack(">iii", version, compatible, len(block)) + block


def lz4_with(flags=0x60, sizes=0x40, fields=b""):
    """Returns a function that makes a frame with this header and the right checksum for it."""
    def is_checksum(head):
        try:
            lz4.frame.get_frame_info(head + bytes(16))
        except RuntimeError as error:
            return "headerChecksum" not in str(error)
        return True

    head = struct.pack("<IBB", 0x184D2204, flags, sizes) + fields
    head = next(head + bytes([n]) for n in range(256) if is_checksum(head + bytes([n])))
    return lambda body: head + struct.pack("<I", len(body) | 1 << 31) + body + bytes(4)


def lz4_of(**options):
    return lambda body: lz4.frame.compress(body, block_linked=False, **options)


def zstd_with(descriptor, fields):
    """Returns a function that makes a frame with this header and one uncompressed block."""
    head = struct.pack("<IB", 0xFD2FB528, descriptor) + fields
    return lambda body: head + (len(body) << 3 | 1).to_bytes(3, "little") + body


def halves(first, second=None, between=b""):
    return lambda body: first(body[:4]) + between + (second or first)(body[4:])


def around(compress, before=b"", after=b""):
    return lambda body: before + compress(body) + after


GZIP, LZ4, ZSTD = gzip_with(0), lz4_with(), zstd_with(0, b"\0")
VARIANTS = {
    1: {"plain": GZIP, "text": gzip_with(0x01), "header checksum": gzip_with(0x02),
        "wrong header checksum": gzip_with(0x02, checksum=1),
        "extra field": gzip_with(0x04, b"\x02\0xx"), "name": gzip_with(0x08, b"name\0"),
        "comment": gzip_with(0x10, b"comment\0"), "reserved flag": gzip_with(0x20),
        "two members": halves(GZIP), "empty member first": around(GZIP, before=GZIP(b"")),
        "bytes behind": around(GZIP, after=b"xx"), "zlib": zlib.compress},
    2: {"raw": snappy.compress, "xerial": xerial,
        "version 0": lambda body: xerial(body, version=0),
        "version -1": lambda body: xerial(body, version=-1),
        "version 2": lambda body: xerial(body, version=2),
        "compatible 0": lambda body: xerial(body, compatible=0),
        "compatible 2": lambda body: xerial(body, 2, 2),
        "little-endian versions": lambda body: xerial(body, 1 << 24, 1 << 24),
        "two streams": halves(xerial),
        "second stream of version 0": halves(xerial, lambda body: xerial(body, version=0)),
        "second stream of version 2": halves(xerial, lambda body: xerial(body, 2, 2)),
        "empty stream first": around(xerial, before=xerial(b"")),
        "header alone first": around(xerial, before=xerial(b"")[:16]),
        "framed": lambda body: snappy.StreamCompressor().compress(body)},
    3: {"plain": LZ4, "dictionary id": lz4_with(0x61, fields=struct.pack("<I", 7)),
        "dictionary id 0": lz4_with(0x61, fields=bytes(4)), "linked blocks": lz4_with(0x40),
        "reserved flag": lz4_with(0x62), "version 2": lz4_with(0xA0),
        "blocks of 4 MB": lz4_with(sizes=0x70), "blocks of 16 KB": lz4_with(sizes=0x30),
        "content size": lz4_of(store_size=True), "block checksums": lz4_of(block_checksum=True),
        "content checksum": lz4_of(content_checksum=True),
        "content size 0": lz4_with(0x68, fields=bytes(8)),
        "empty block first": lambda body: LZ4(body)[:7] + EMPTY_BLOCK + LZ4(body)[7:],
        "empty block last": lambda body: LZ4(body)[:-4] + EMPTY_BLOCK + bytes(4),
        "empty compressed block": lambda body: LZ4(body)[:7] + b"\1\0\0\0\0" + LZ4(body)[7:],
        "two frames": halves(LZ4), "skippable frame first": around(LZ4, before=SKIPPABLE)},
    4: {"plain": ZSTD, "checksum": zstandard.ZstdCompressor(write_checksum=True).compress,
        "no content size": zstandard.ZstdCompressor(write_content_size=False).compress,
        "window of 128 MB": zstd_with(0, bytes([17 << 3])),
        "window of 256 MB": zstd_with(0, bytes([18 << 3])),
        "window of 256 MB and content size": lambda body: zstd_with(
            0x80, bytes([18 << 3]) + struct.pack("<I", len(body)))(body),
        "dictionary id": zstd_with(0x01, b"\0\x07"), "dictionary id 0": zstd_with(0x01, b"\0\0"),
        "unused flag": zstd_with(0x10, b"\0"), "reserved flag": zstd_with(0x08, b"\0"),
        "two frames": halves(ZSTD), "empty frame first": around(ZSTD, before=ZSTD(b"")),
        "skippable frame first": around(ZSTD, before=SKIPPABLE),
        "skippable frame between": halves(ZSTD, between=SKIPPABLE),
        "skippable frame last": around(ZSTD, after=SKIPPABLE)},
}


@newest("Produce")
def codec_headers(side, _):
    """Only whether the batch is taken is compared: Kafka's error is mostly an internal one."""
    topic = side.topic()
    for codec, variants in VARIANTS.items():
        for name, compress in variants.items():
            data = records(b"a", b"b" * 100, codec=codec, compress=compress)
            answer = side.call(1, "Produce", 9, acks=-1, timeout_ms=10000, topic_data=[
                {"name": topic, "partition_data": [{"index": 0, "records": data}]}])
            error = answer["responses"][0]["partition_responses"][0]["error_code"]
            yield {f"codec {codec}, {name}": "refused" if error else "taken"}
