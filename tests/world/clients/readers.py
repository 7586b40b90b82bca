"""Consumers without a group."""
import time
from struct import pack
from typing import NamedTuple

from . import batches, errors
from .client import Client, Shared
from .history import End, Partition, Read, Record
from .wire import Api, Lost, array, string

FETCH = Api("Fetch", 1, 11)
LIST_OFFSETS = Api("ListOffsets", 2, 2)
FETCH_BYTES = 1 << 20
LATEST = -1


class Fetched(NamedTuple):
    read: Read
    high_watermark: int


def fetch(client: Client, broker: int, positions: dict[Partition, int], wait_s: float,
          timeout_s: float = 1.0) -> dict[Partition, Fetched]:
    """Reads partitions of one topic from one broker. Leaves out those that fail."""
    shared, first = client.shared, next(iter(positions))
    leaders = {p: shared.leader(p) for p in positions}
    wanted = array(pack(">iiqqi", p.index, leaders[p].epoch, offset, -1, FETCH_BYTES)
                   for p, offset in positions.items())
    body = (pack(">iiiibii", -1, int(wait_s * 1000), 1, FETCH_BYTES, first.is_transactional, 0, -1)
            + array([string(first.topic) + wanted]) + array([]) + string(""))
    try:
        answer = client.call(broker, FETCH, body, wait_s=wait_s, timeout_s=timeout_s)
    except Lost:
        shared.doubt.set()
        return {}
    client.expect(FETCH, broker, answer.number(">4xh4x"), ())
    results = {}
    for _ in answer.structures():
        partitions = shared.topics[answer.string()]
        for _ in answer.structures():
            index, error, high_watermark = answer.take(">ihq16x")
            aborted = [(answer.number(">q"), answer.number(">q")) for _ in answer.structures()]
            p, _, data = partitions[index], answer.take(">i"), answer.blob()
            if error == errors.CORRUPT_MESSAGE:
                client.report_damage(broker, p, "CORRUPT_MESSAGE")
                continue
            if error:
                # A follower may be behind the consumer. A leader has every committed record.
                behind = {errors.OFFSET_OUT_OF_RANGE} if leaders[p].broker != broker else set()
                client.expect(FETCH, broker, error, errors.READ_AGAIN | behind)
                shared.doubt.set()
                continue
            try:
                records, end_offset = batches.visible(data, positions[p], aborted)
            except batches.Damaged as damage:
                client.report_damage(broker, p, str(damage))
                continue
            results[p] = Fetched(Read(positions[p], end_offset, records), high_watermark)
            p.note_committed(end_offset)
    return results


def consume(client: Client, positions: dict[Partition, int],
            wait_s: float) -> dict[Partition, list[Record]]:
    """Fetches once from each leader, notes the reads, and moves the positions."""
    led, got = client.shared.by_leader(positions), {}
    for broker, partitions in led.items():
        wanted = {p: positions[p] for p in partitions}
        for p, (read, _) in fetch(client, broker, wanted, wait_s / len(led)).items():
            if read.end_offset > read.offset:
                p.reads.append(read)
                positions[p], got[p] = read.end_offset, read.records
    return got


class Tail(Client):
    """Reads along, sometimes from a follower."""

    def __init__(self, shared: Shared, p: Partition) -> None:
        super().__init__(shared, f"reader of {p}")
        self.p = p

    def work(self) -> None:
        p, offset = self.p, 0
        while not self.shared.is_ending:
            leader = self.shared.leader(p)
            is_any = leader.replicas and self.rng.random() < 0.25
            broker = self.rng.choice(leader.replicas) if is_any else leader.broker
            fetched = fetch(self, broker, {p: offset}, 1.0).get(p)
            if fetched is not None and fetched.read.end_offset > offset:
                p.reads.append(fetched.read)
                offset = fetched.read.end_offset
                self.count(f"read from {p.topic}", len(fetched.read.records))
            # Without a pause, the next Fetch waits at the end, and gets a record at its earliest.
            if fetched is None or self.rng.random() < 0.6:
                self.pause(self.rng.uniform(0.3, 1.2))


class EndWatcher(Client):
    """Asks one broker where the partitions end, whether it leads them or not. So it also asks a
    leader that was replaced, and does not know that yet."""

    def __init__(self, shared: Shared, broker: int, partitions: list[Partition]) -> None:
        super().__init__(shared, f"watcher of broker {broker}")
        self.broker, self.partitions = broker, partitions

    def work(self) -> None:
        wanted = array(pack(">iq", p.index, LATEST) for p in self.partitions)
        body = pack(">ib", -1, 0) + array([string(self.partitions[0].topic) + wanted])
        while not self.shared.is_ending:
            self.pause(self.rng.uniform(0.3, 1.2))
            known, asked_at = [p.committed_end for p in self.partitions], time.monotonic()
            try:
                answer = self.call(self.broker, LIST_OFFSETS, body)
            except Lost:
                continue
            answer.take(">ii"), answer.string()
            for _ in answer.structures():
                index, error, offset = answer.take(">ih8xq")
                self.expect(LIST_OFFSETS, self.broker, error,
                            errors.READ_AGAIN | {errors.REQUEST_TIMED_OUT})
                if not error:
                    end = End(self.broker, offset, known[index], asked_at)
                    self.partitions[index].ends.append(end)
                    self.partitions[index].note_committed(offset)
                    self.count("ends")


class FinalReader(Client):
    """Reads a whole partition. It waits for all that is known to be committed, and for the end of
    every transaction."""

    def __init__(self, shared: Shared, p: Partition) -> None:
        super().__init__(shared, f"final reader of {p}")
        self.p = p

    def work(self) -> None:
        p, offset = self.p, 0
        log: list[Record] = []
        while True:
            broker = self.shared.leader(p).broker
            fetched = fetch(self, broker, {p: offset}, 0.5 if offset else 0, 3.0).get(p)
            if fetched is not None:
                log += fetched.read.records
                had_progress, offset = fetched.read.end_offset > offset, fetched.read.end_offset
                if offset >= fetched.high_watermark:
                    p.log = log  # if it stays too short, the checks name what it lacks
                    if offset >= p.committed_end:
                        return
                self.last_trouble = (f"broker {broker} gives nothing from offset {offset} on; its "
                                     f"end is {fetched.high_watermark}, and {p.committed_end} was "
                                     "known")
                if had_progress:
                    continue
            self.back_off()
