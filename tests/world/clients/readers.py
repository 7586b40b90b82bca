"""Fetch, and the consumers without a group."""
import time
from collections.abc import Callable, Iterable
from struct import pack
from typing import NamedTuple

from . import batches, errors
from .client import Client, Shared
from .history import Partition, Read, Record
from .sessions import Session, Want
from .wire import Api, Lost, Reader, compact_array, compact_numbers, compact_string

FETCH = {False: Api("Fetch", 1, 12, True), True: Api("Fetch", 1, 16, True)}  # by Session.by_id
LIST_OFFSETS = Api("ListOffsets", 2, 2)
FETCH_BYTES = 1 << 20
LATEST = -1


class Fetched(NamedTuple):
    read: Read
    high_watermark: int


class Part(NamedTuple):
    """What the answer to a Fetch says about one partition."""
    error: int
    high_watermark: int
    aborted: list[tuple[int, int]]
    data: bytes


def fetch_body(shared: Shared, session: Session, wants: dict[Partition, Want], wait_s: float,
               is_committed: bool) -> bytes:
    def topics(partitions: list[Partition],
               encode: Callable[[Iterable[Partition]], bytes]) -> bytes:
        return compact_array(
            (shared.topic_ids[topic] if session.by_id else compact_string(topic))
            + encode(p for p in partitions if p.topic == topic)
            for topic in dict.fromkeys(p.topic for p in partitions))

    named, forgotten = session.changes(wants)
    return ((b"" if session.by_id else pack(">i", -1))
            + pack(">iiibii", int(wait_s * 1000), 1, FETCH_BYTES, is_committed, session.id,
                   session.epoch)
            + topics(named, lambda some: compact_array(
                pack(">iiqiqi", p.index, *wants[p], -1, -1, FETCH_BYTES) for p in some))
            + topics(forgotten, lambda some: compact_numbers(p.index for p in some))
            + compact_string(""))


def fetch_result(shared: Shared, session: Session,
                 answer: Reader) -> tuple[int, int, dict[Partition, Part]]:
    """Returns the error code, the session's id, and the partitions."""
    names = {topic_id: name for name, topic_id in shared.topic_ids.items()}
    (error, session_id), parts = answer.take(">4xhi"), {}
    for _ in answer.structures():
        partitions = shared.topics[names[answer.raw(16)] if session.by_id else answer.string()]
        for _ in answer.structures():
            index, code, high_watermark = answer.take(">ihq16x")
            aborted = [(answer.number(">q"), answer.number(">q")) for _ in answer.structures()]
            answer.take(">i")
            parts[partitions[index]] = Part(code, high_watermark, aborted, answer.blob())
    return error, session_id, parts


def _exchange(client: Client, broker: int, session: Session, wants: dict[Partition, Want],
              wait_s: float, timeout_s: float, is_committed: bool) -> dict[Partition, Part]:
    shared, api = client.shared, FETCH[session.by_id]
    is_repeat = session.epoch > 1 and client.takes_chance(0.01)
    session.epoch -= is_repeat
    body = fetch_body(shared, session, wants, wait_s, is_committed)
    news = session.news(shared.brokers[broker]) if session.told else []
    try:
        answer = client.call(broker, api, body, wait_s=wait_s, timeout_s=timeout_s)
    except Lost:
        session.restart(session.id)
        shared.doubt.set()
        return {}
    error, session_id, parts = fetch_result(shared, session, answer)
    client.expect(api, broker, error, errors.NO_FETCH_SESSION if session.epoch > 0 else ())
    if error:
        client.count("fetch sessions lost")
        session.restart(0 if error == errors.FETCH_SESSION_ID_NOT_FOUND else session.id)
        return {}
    client.count("incremental fetches", session.epoch > 0)
    faults = ["accepts an old epoch"] if is_repeat else list(session.faults(wants, news, parts))
    for fault in faults:
        client.report("session", f"broker {broker}, in epoch {session.epoch}, {fault}")
    told = {p: -1 if part.error else part.high_watermark for p, part in parts.items()}
    session.advance(session_id, wants, told, time.monotonic())
    return {p: part for p, part in parts.items() if p in wants}


def fetch(client: Client, broker: int, positions: dict[Partition, int], wait_s: float,
          timeout_s: float = 1.0, session: Session | None = None,
          is_committed: bool = False) -> dict[Partition, Fetched]:
    """Reads from one broker. Leaves out partitions that fail, and in a session those without news.
    Partitions with transactions are always read with read_committed."""
    shared, session = client.shared, session or Session(epoch=-1)
    leaders = {p: shared.leader(p) for p in positions}
    wants = {p: Want(leaders[p].epoch, offset) for p, offset in positions.items()}
    is_committed |= any(p.is_transactional for p in positions)
    results = {}
    for p, part in _exchange(client, broker, session, wants, wait_s, timeout_s,
                             is_committed).items():
        if part.error == errors.CORRUPT_MESSAGE:
            client.report_damage(broker, p, "CORRUPT_MESSAGE")
            continue
        if part.error:
            # A follower may be behind the consumer. A leader has every committed record.
            behind = {errors.OFFSET_OUT_OF_RANGE} if leaders[p].broker != broker else set()
            client.expect(FETCH[session.by_id], broker, part.error, errors.FETCH_AGAIN | behind)
            shared.doubt.set()
            continue
        try:
            records, end_offset = batches.visible(part.data, wants[p].offset, part.aborted, p.times)
        except batches.Damaged as damage:
            client.report_damage(broker, p, str(damage))
            continue
        results[p] = Fetched(Read(wants[p].offset, end_offset, records), part.high_watermark)
        p.note_committed(end_offset)
        if p.is_transactional:
            p.note_stable(end_offset)
    return results


def read_on(client: Client, broker: int, positions: dict[Partition, int], wait_s: float,
            is_committed: bool = False) -> dict[Partition, Read]:
    """Fetches in the client's session with this broker. Notes and returns the reads that get on."""
    if broker not in client.fetch_sessions:
        has_ids = len(client.shared.topic_ids) == len(client.shared.topics)
        client.fetch_sessions[broker] = Session(by_id=has_ids and client.rng.random() < 0.7)
    fetched = fetch(client, broker, positions, wait_s, 1.0, client.fetch_sessions[broker],
                    is_committed)
    reads = {p: read for p, (read, _) in fetched.items() if read.end_offset > read.offset}
    for p, read in reads.items():
        p.reads.append(read)
    return reads


def consume(client: Client, positions: dict[Partition, int],
            wait_s: float) -> dict[Partition, list[Record]]:
    """Fetches once from each leader, and moves the positions."""
    led, got = client.shared.by_leader(positions), {}
    for broker, partitions in led.items():
        wanted = {p: positions[p] for p in partitions}
        for p, read in read_on(client, broker, wanted, wait_s / len(led)).items():
            positions[p], got[p] = read.end_offset, read.records
    return got


class Tail(Client):
    """Reads along at one broker: the partitions that it leads, and now and then some that it
    follows. Without a broker, it goes from replica to replica of the first partition."""

    def __init__(self, shared: Shared, *partitions: Partition, broker: int | None = None) -> None:
        super().__init__(shared, f"reader of {partitions[0]}" if broker is None
                         else f"reader at broker {broker}")
        self.partitions, self.home = partitions, broker
        self.is_committed = any(p.is_transactional for p in partitions)
        self.positions = dict.fromkeys(partitions, 0)

    def work(self) -> None:
        while not self.shared.is_ending:
            broker = self._some_replica() if self.home is None else self.home
            followed = [p for p in self.partitions if self.rng.random() < 0.15]
            # Without a pause, the next Fetch waits at the end, and gets a record at its earliest.
            # Only such a row of requests lets partitions of a session become idle.
            while self._read(broker, followed) and self.takes_chance(0.7):
                pass
            self.pause(self.rng.uniform(0.3, 1.2))

    def _some_replica(self) -> int:
        leader = self.shared.leader(self.partitions[0])
        is_any = leader.replicas and self.rng.random() < 0.25
        return self.rng.choice(leader.replicas) if is_any else leader.broker

    def _read(self, broker: int, followed: list[Partition]) -> bool:
        leaders = {p: self.shared.leader(p) for p in self.partitions}
        if self.home is not None:  # a partition that is new here goes on where the others are
            self.positions = {
                p: self.positions.get(p, p.reads[-1].end_offset if p.reads else 0)
                for p, leader in leaders.items()
                if leader.broker == broker or p in followed and broker in leader.replicas}
        if not self.positions:
            return False
        reads = read_on(self, broker, self.positions, 1.0, self.is_committed)
        for p, read in reads.items():
            self.positions[p] = read.end_offset
            self.count(f"read from {p.topic}", len(read.records))
            if leaders[p].broker == broker:
                p.read_at.append(time.monotonic())
        return bool(reads)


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
