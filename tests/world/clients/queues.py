"""Members of a share group. They accept, release, reject and forget jobs."""
import time
from struct import pack

from . import batches, errors
from .client import GROUP, Client, Shared
from .groups import FENCED, HEARTBEAT_MS, heartbeat_result
from .history import Delivery, Outcome, Partition, Queue, Read, Verdict
from .wire import (NULL, Api, Lost, Reader, compact_array, compact_blob, compact_numbers,
                   compact_string)

SHARE_HEARTBEAT = Api("ShareGroupHeartbeat", 76, 1, True)
SHARE_FETCH = Api("ShareFetch", 78, 1, True)
SHARE_ACKNOWLEDGE = Api("ShareAcknowledge", 79, 1, True)
DESCRIBE_OFFSETS = Api("DescribeShareGroupOffsets", 90, 0, True)
ACCEPT, RELEASE, REJECT = 1, 2, 3
LOCK_MS = 2000
NO_SESSION = frozenset({errors.SHARE_SESSION_NOT_FOUND, errors.INVALID_SHARE_SESSION_EPOCH})
FETCH_AGAIN = errors.NO_LEADER | {errors.FENCED_LEADER_EPOCH, errors.UNKNOWN_TOPIC_ID}
# Java's consumer hands the error of an acknowledgement to the application, and goes on.
ACKNOWLEDGE_FAILED = (FETCH_AGAIN | errors.NO_COORDINATOR | errors.WRITE_AGAIN
                      | {errors.INVALID_RECORD_STATE})
# A session may outlive a leader epoch and its locks. If the job is then beyond all that the queue
# remembers, the error is another one, as in Kafka.
LOCK_FORGOTTEN = errors.INVALID_REQUEST, "The offset was not handed out by this leader."

Acknowledgements = dict[int, dict[int, int]]  # for each partition and offset, one of the types


class Worker(Client):
    def __init__(self, shared: Shared, queue: Queue, number: int, jobs: list[Partition]) -> None:
        super().__init__(shared, f"{queue.name} {number}")
        self.queue, self.jobs, self.key = queue, jobs, (GROUP, queue.name)
        self.identity = compact_string(queue.name) + compact_string(self.name)
        self.team, self.epoch = queue.name, 0
        self.assigned: list[Partition] = []
        self.sessions: dict[int, tuple[int, list[Partition]]] = {}  # the next epoch, by broker

    def work(self) -> None:
        while not (self.shared.has_all_jobs and self._is_empty()):
            due = time.monotonic() + HEARTBEAT_MS / 1000 * self.rng.uniform(0.8, 1.2)
            self._heartbeat(self.epoch)
            for broker, partitions in self.shared.by_leader(self.assigned).items():
                self._work_at(broker, partitions)
            if self.takes_chance(0.02):
                self.disconnect(*self.connections)
                self.dawdle(self.rng.uniform(0, 4))
            self.pause(max(due - time.monotonic(), 0.01))
        self._heartbeat(-1)

    def disconnect(self, *brokers: int) -> None:
        super().disconnect(*brokers)
        for broker in brokers:
            self.sessions.pop(broker, None)

    def _heartbeat(self, epoch: int) -> None:
        topics = compact_array([compact_string(self.jobs[0].topic)], b"")
        result = self.try_coordinator(self.key, SHARE_HEARTBEAT,
                                      self.identity + pack(">i", epoch) + NULL + topics,
                                      heartbeat_result, FENCED)
        if result is not None and result[0]:
            self.epoch, self.assigned = 0, []
        elif result is not None:
            self.epoch, assigned = result[1]
            if assigned is not None:
                self.assigned = [self.jobs[index] for index in assigned]

    def _work_at(self, broker: int, partitions: list[Partition]) -> None:
        if self.sessions.get(broker, (0, []))[1] != partitions:
            self.sessions[broker] = 0, partitions
        held = self._request(broker, SHARE_FETCH, {})
        while held:
            if self.takes_chance(0.02):
                self.dawdle(LOCK_MS / 1000 * self.rng.uniform(0.8, 1.3))
            acknowledgements: Acknowledgements = {}
            for index, offset in held:
                if not self.takes_chance(0.02):
                    kind = (RELEASE if self.takes_chance(0.1) else
                            REJECT if self.takes_chance(0.1) else ACCEPT)
                    acknowledgements.setdefault(index, {})[offset] = kind
            api = self.rng.choice((SHARE_FETCH, SHARE_ACKNOWLEDGE))
            held = self._request(broker, api, acknowledgements) if acknowledgements else []

    def _body(self, broker: int, api: Api, acknowledgements: Acknowledgements) -> bytes:
        epoch, partitions = self.sessions[broker]
        named = [p.index for p in partitions] if epoch == 0 else sorted(acknowledgements)
        topic = self.shared.topic_ids[self.jobs[0].topic] + compact_array(
            pack(">i", index) + compact_array(
                pack(">qq", offset, offset) + compact_blob(bytes([kind]))
                for offset, kind in sorted(acknowledgements.get(index, {}).items()))
            for index in named)
        head, topics = self.identity + pack(">i", epoch), compact_array([topic] if named else [])
        if api == SHARE_ACKNOWLEDGE:
            return head + topics
        return head + pack(">iiiii", 100, 1, 1 << 20, 50, 50) + topics + compact_array([])

    def _request(self, broker: int, api: Api,
                 acknowledgements: Acknowledgements) -> list[tuple[int, int]]:
        """Returns the partition and the offset of each job that it has acquired."""
        asked_at, (epoch, partitions) = time.monotonic(), self.sessions[broker]
        outcomes: dict[int, Outcome] = {}
        try:
            answer = self.call(broker, api, self._body(broker, api, acknowledgements),
                               wait_s=0.1, timeout_s=2, led=partitions[0])
            error, _ = answer.number(">4xh"), answer.string()
            self.expect(api, broker, error, NO_SESSION)
            if error:
                del self.sessions[broker]
                return []
            self.sessions[broker] = epoch + 1, partitions
            return self._read_partitions(broker, api, answer, asked_at, outcomes)
        except Lost:
            self.shared.doubt.set()
            return []
        finally:
            self._note(acknowledgements, outcomes)

    def _read_partitions(self, broker: int, api: Api, answer: Reader, asked_at: float,
                         outcomes: dict[int, Outcome]) -> list[tuple[int, int]]:
        held = []
        answer.take(">i" if api == SHARE_FETCH else "")
        for _ in answer.structures():
            answer.raw(16)
            for _ in answer.structures():
                index, fetch_error = answer.number(">i"), 0
                if api == SHARE_FETCH:
                    fetch_error, _ = answer.number(">h"), answer.string()
                error, reason, _ = answer.number(">h"), answer.string(), answer.take(">ii")
                answer.tags()
                if (error, reason) == LOCK_FORGOTTEN:
                    error = errors.INVALID_RECORD_STATE
                if fetch_error == errors.CORRUPT_MESSAGE:
                    self.report_damage(broker, self.jobs[index], "CORRUPT_MESSAGE")
                else:
                    self.expect(api, broker, fetch_error, FETCH_AGAIN)
                self.expect(SHARE_ACKNOWLEDGE, broker, error, ACKNOWLEDGE_FAILED)
                if fetch_error or error in FETCH_AGAIN:
                    self.shared.doubt.set()
                outcomes[index] = ("done" if not error else
                                   "refused" if error == errors.INVALID_RECORD_STATE else "unknown")
                if api == SHARE_FETCH:
                    held += self._acquired(broker, self.jobs[index], answer)
        self.queue.deliveries += [Delivery(index, offset, asked_at) for index, offset in held]
        self.count("jobs delivered", len(held))
        return held

    def _acquired(self, broker: int, p: Partition, answer: Reader) -> list[tuple[int, int]]:
        data = answer.blob()
        ranges = [answer.take(">qq2x") for _ in answer.structures()]
        try:
            records, _ = batches.visible(data, 0, [])
        except batches.Damaged as damage:
            self.report_damage(broker, p, str(damage))
            return []  # their locks expire
        p.reads += [Read(first, last + 1, [r for r in records if first <= r.offset <= last])
                    for first, last in ranges]
        return [(p.index, offset) for first, last in ranges for offset in range(first, last + 1)]

    def _note(self, acknowledgements: Acknowledgements, outcomes: dict[int, Outcome]) -> None:
        for index, kinds in acknowledgements.items():
            outcome = outcomes.get(index, "unknown")
            verdicts = [Verdict(index, offset, kind == ACCEPT, time.monotonic(), outcome)
                        for offset, kind in kinds.items() if kind != RELEASE]
            self.queue.verdicts += verdicts
            self.count(f"verdicts {outcome}", len(verdicts))

    def _is_empty(self) -> bool:
        topic = compact_string(self.jobs[0].topic) + compact_numbers(p.index for p in self.jobs)
        body = compact_array([compact_string(self.queue.name) + compact_array([topic])])
        result = self.try_coordinator(self.key, DESCRIBE_OFFSETS, body, start_offsets)
        if result is None:
            return False
        ends = {p.index: p.committed_end for p in self.jobs}
        self.last_trouble = f"the queue starts at {result[1]}, and the jobs end at {ends}"
        return all(result[1].get(index, 0) >= end for index, end in ends.items())


def start_offsets(answer: Reader) -> tuple[int, dict[int, int]]:
    starts = {}
    answer.take(">i"), answer.size(), answer.string()
    for _ in answer.structures():
        answer.string(), answer.raw(16)
        for _ in answer.structures():
            index, offset, error = answer.take(">iq4xh")
            answer.string()
            starts[index] = 0 if error else max(offset, 0)
    return answer.number(">h"), starts
