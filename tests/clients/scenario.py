"""The sample records and codecs that all Python clients use."""
import os
import random
import time

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
BIG = 1_000_000


def sample_records(seed, count=40, big=False):
    """Returns (key, value, headers, timestamp_ms) tuples, some with empty or null fields."""
    rng = random.Random(seed)
    base = int(time.time() * 1000) - 1000
    out = []
    for index in range(count):
        key = (None, b"", b"key-%d" % (index % 7))[min(index % 5, 2)]
        value = (b"", b"v" * rng.randrange(2000), rng.randbytes(rng.randrange(1, 500)))[index % 3]
        if index % 11 == 10:
            value = None
        headers = [("h", b"%d" % index), ("h", b"again"), ("none", None)][:index % 4]
        out.append((key, value, headers, base + index))
    if big:
        out.append((b"big", os.urandom(BIG // 2) + b"z" * (BIG // 2), [], base + count))
    return out


def records_for(seed, **fields):
    """Returns the sample records without null headers, and without those whose key and value are
    both null. aiokafka and kafka-python cannot send them."""
    return [(key, value, [h for h in headers if h[1] is not None], timestamp)
            for key, value, headers, timestamp in sample_records(seed, **fields)
            if (key, value) != (None, None)]
