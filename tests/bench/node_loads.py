"""The loads of one_node. Each makes the command of its client, and reads what that reports."""
import gzip
import json
import random
import struct
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO

import lz4.frame
import snappy
import zstandard
from loads import Figures, Meter, wide_program
from raw import api, records, wire
from targets import build, class_path

TOPIC = "load"
CODECS: dict[str, tuple[int, Callable[[bytes], bytes] | None]] = {
    "none": (0, None), "gzip": (1, gzip.compress), "snappy": (2, snappy.compress),
    "lz4": (3, lambda body: lz4.frame.compress(body, block_linked=False, store_size=False)),
    "zstd": (4, zstandard.compress)}


@dataclass
class Run:
    """One load on one server."""
    address: str
    pids: list[int]
    folder: Path
    warm_up_s: float
    seconds: float
    authority: Path | None = None
    setting: str = ""  # KEY=VALUE for the topic


def line_of(out: IO[str], first_word: str) -> list[float]:
    word, *numbers = out.readline().split() or [""]
    if word != first_word:
        raise RuntimeError("the client failed")
    return [float(each) for each in numbers]


def client_follow(command: list[object], run: Run, units: int, unit_bytes: int) -> Figures:
    """The client prints the lines of wide/main.go. Each thing that it counts has so many units."""
    with subprocess.Popen([str(word) for word in command], stdout=subprocess.PIPE, text=True) as p:
        assert p.stdout
        try:
            line_of(p.stdout, "measuring")
            meter = Meter(run.pids)
            count, seconds = line_of(p.stdout, "acknowledged")
            figures = meter.figures(count * units, seconds, unit_bytes)
            return figures | dict(zip(("p50", "p99"), line_of(p.stdout, "latency")))
        finally:
            p.kill()


def frames_run(run: Run, frames: Iterator[bytes], shape: tuple[int, int, int], units: int,
               unit_bytes: int) -> Figures:
    """`shape` is connections, requests in flight on each, and the position of an answer's error."""
    file = run.folder / "frames"
    file.write_bytes(b"".join(struct.pack(">i", len(frame)) + frame for frame in frames))
    return client_follow([build("frames", "tests/bench/steps.c"), run.address.rpartition(":")[2],
                          *shape, run.warm_up_s, run.seconds, file], run, units, unit_bytes)


def event(rng: random.Random, size: int) -> bytes:
    """JSON that shrinks to about a third, as that of applications does."""
    text = ""
    while len(text) < size:
        text += json.dumps({"order": rng.getrandbits(32), "cents": rng.randrange(100_000),
                            "state": rng.choice(("placed", "paid", "packed", "shipped")),
                            "item": f"sku-{rng.getrandbits(40):x}", "gift": rng.random() < 0.1})
    return text[:size].encode()


@dataclass
class Batches:
    """Prepared Produce requests with one batch each. Their unit is a record."""
    partitions: int = 12
    connections: int = 4
    window: int = 5
    count: int = 16
    size: int = 1024
    codec: str = "none"

    def frames(self) -> Iterator[bytes]:
        rng = random.Random(1)
        number, compress = CODECS[self.codec]
        made = [records.batch([event(rng, self.size) for _ in range(self.count)], codec=number,
                              compress=compress) for _ in range(7)]
        for i in range(max(self.partitions, self.connections)):
            body = api.produce_body(TOPIC, made[i % len(made)], partition=i % self.partitions)
            yield wire.request_frame(wire.PRODUCE, 7, 0, "bench", body)

    def __call__(self, run: Run) -> Figures:
        shape = self.connections, self.window, 22 + len(TOPIC)
        return frames_run(run, self.frames(), shape, self.count, self.size)


@dataclass
class Commits:
    """Each connection commits all offsets of its own group. The unit is a request."""
    partitions: int = 12
    connections: int = 50

    def frames(self) -> Iterator[bytes]:
        for i in range(8 * self.connections):
            w = wire.Writer().string(f"group-{i % self.connections}").i32(-1).string("").i64(-1)
            w.i32(1).string(TOPIC).i32(self.partitions)
            for partition in range(self.partitions):
                w.i32(partition).i64(i).string("")
            yield wire.request_frame(wire.OFFSET_COMMIT, 2, 0, "bench", w.done())

    def __call__(self, run: Run) -> Figures:
        return frames_run(run, self.frames(), (self.connections, 1, 22 + len(TOPIC)), 1,
                          14 * self.partitions)


@dataclass
class Franz:
    """Four producers of franz-go, and one consumer that reads the records as they come. Only this
    load creates its topic itself."""
    partitions: int
    size: int = 1024
    options: dict[str, object] = field(default_factory=dict)

    def __call__(self, run: Run) -> Figures:
        options = {"brokers": run.address, "topic": TOPIC, "partitions": self.partitions,
                   "replicas": 1, "size": self.size, "setting": run.setting,
                   "warm-up": f"{run.warm_up_s}s",
                   "duration": f"{run.seconds}s", "authority": run.authority or "", **self.options}
        return client_follow([wide_program(), *(f"-{k}={v}" for k, v in options.items())], run, 1,
                             self.size)


@dataclass
class Java:
    """kafka-producer-perf-test with the producer's defaults."""
    partitions: int = 12
    size: int = 100

    def __call__(self, run: Run) -> Figures:
        command = ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", class_path(),
                   "org.apache.kafka.tools.ProducerPerformance", f"--topic={TOPIC}",
                   f"--bootstrap-server={run.address}", f"--record-size={self.size}",
                   f"--num-records={1 << 40}", "--throughput=-1", "--reporting-interval=1000"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as p:
            assert p.stdout
            windows = ((int(words[0]), float(words[3])) for words in map(str.split, p.stdout)
                       if words[1:3] == ["records", "sent,"])
            try:
                for _ in range(round(run.warm_up_s) + 5):  # its own JVM has to warm up, too
                    next(windows)
                meter = Meter(run.pids)
                seen = [next(windows) for _ in range(max(round(run.seconds), 1))]
                return meter.figures(sum(count for count, _ in seen),
                                     sum(count / rate for count, rate in seen), self.size)
            except StopIteration:
                raise RuntimeError("the client failed") from None
            finally:
                p.kill()


type Load = Batches | Commits | Franz | Java

LOADS: dict[str, Load] = {
    "lone": Batches(1, 1, 1, 1, 100),
    "connections": Batches(12, 1000, 1, 1, 100),
    "commits": Commits(),
    "batches": Batches(),
    **{codec: Batches(codec=codec) for codec in CODECS if codec != "none"},
    "large/100": Batches(100, window=16, count=64),
    "large/1000": Batches(1000, window=16, count=64),
    **{f"franz/{width}": Franz(width) for width in (1, 100, 1000)},
    "keys": Franz(100, 200, {"keys": "true"}),
    "java": Java(),
}
