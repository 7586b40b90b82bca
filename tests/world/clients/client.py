"""What all clients share: the leaders that they know, their connections, and their retries."""
import random
import threading
import time
from collections import Counter
from collections.abc import Callable, Container, Iterable
from struct import pack
from typing import NamedTuple, TypeVar

from . import errors
from .findings import Finding
from .history import Partition, Write
from .sessions import Session
from .wire import Address, Api, Connection, Lost, Reader, string

FIND_COORDINATOR = Api("FindCoordinator", 10, 2)
REQUEST_S = 3.0
BACKOFF_S, BACKOFF_S_MAX = 0.05, 0.4
SILENT_S = 2.0  # how long a broker that did not answer is avoided, where any broker will do
SLOW_WRITE_S = 0.5
GROUP, TRANSACTION = 0, 1  # kinds of coordinators

T = TypeVar("T")


class Halted(Exception):
    """Ends a client's thread."""


class Leader(NamedTuple):
    broker: int = -1
    epoch: int = -1
    replicas: tuple[int, ...] = ()


class Shared:
    """The state of one run that all clients see."""

    def __init__(self, rng: random.Random, brokers: dict[int, Address]) -> None:
        self.rng, self.brokers = rng, brokers
        self.topics: dict[str, list[Partition]] = {}
        self.topic_ids: dict[str, bytes] = {}
        self.leaders: dict[Partition, Leader] = {}
        self.doubt = threading.Event()  # set by whoever wants new metadata
        self.silent_until = dict.fromkeys(sorted(brokers), 0.0)
        self.writes: list[Write] = []
        self.on_write: Callable[[Write, bytes], None] = lambda *_: None  # also gets the batch
        self.findings: list[Finding] = []
        self.counts: Counter[str] = Counter()
        self.dismissals: Container[int] = ()  # with these errors, the cluster sends a client away
        self.rests: dict[str, list[tuple[float, float]]] = {}  # when each team dawdled
        self.slow_writes: list[float] = []  # when a Produce ended that took SLOW_WRITE_S or more
        self.varies_batches = False  # in their compression, and in the ages of their records
        self.is_ending = False  # the faults are over, so clients finish their work
        self.has_all_jobs = False  # the writers have ended

    def leader(self, p: Partition) -> Leader:
        return self.leaders.get(p, Leader())

    def by_leader(self, partitions: Iterable[Partition]) -> dict[int, list[Partition]]:
        led: dict[int, list[Partition]] = {}
        for p in partitions:
            led.setdefault(self.leader(p).broker, []).append(p)
        return led

    def answering(self) -> list[int]:
        now = time.monotonic()
        return [b for b, until in self.silent_until.items() if until <= now] or sorted(self.brokers)


class Client:
    """One thread with its own connections and its own source of chance."""

    def __init__(self, shared: Shared, name: str) -> None:
        self.shared, self.name = shared, name
        self.rng = random.Random(shared.rng.getrandbits(64))
        self.connections: dict[int, Connection] = {}
        self.coordinators: dict[tuple[int, str], int] = {}
        self.fetch_sessions: dict[int, Session] = {}  # by broker
        self.team = name  # the clients that it can hold up have the same
        self.failures = 0  # in a row
        self.was_put_off = False  # the coordinator has said that it is busy, and has done nothing
        self.last_trouble = "none"
        self.is_halted = self.is_done = False
        self.thread = threading.Thread(target=self._run, name=name, daemon=True)

    def work(self) -> None:
        raise NotImplementedError

    def _run(self) -> None:
        try:
            self.work()
            self.is_done = True
        except Halted:
            pass
        except Exception as error:
            import traceback  # only now, because it takes long to load
            place = traceback.extract_tb(error.__traceback__)[-1]
            self.report("exception", f"{error!r} in {place.name}, line {place.lineno}")
        finally:
            self.disconnect(*self.connections)

    def report(self, rule: str, text: str) -> None:
        self.shared.findings.append(Finding(rule, f"{self.name} at {time.monotonic():.3f}: {text}"))

    def count(self, what: str, number: int = 1) -> None:
        self.shared.counts[what] += number

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)
        if self.is_halted:
            raise Halted()

    def dawdle(self, seconds: float) -> None:
        """Pauses on purpose, while its team may have to wait."""
        now = time.monotonic()
        self.shared.rests.setdefault(self.team, []).append((now, now + seconds))
        self.pause(seconds)

    def back_off(self) -> None:
        self.failures += 1
        seconds = min(BACKOFF_S * 2 ** min(self.failures - 1, 8), BACKOFF_S_MAX)
        self.pause(seconds * self.rng.uniform(0.8, 1.2))

    def batch_rng(self) -> random.Random | None:
        return self.rng if self.shared.varies_batches else None

    def takes_chance(self, probability: float) -> bool:
        """Decides whether to misbehave. Nobody does once the run is ending."""
        return not self.shared.is_ending and self.rng.random() < probability

    def expect(self, api: Api, broker: int, error: int, allowed: Container[int]) -> None:
        """Reports an error code that a correct broker does not give here."""
        if error:
            self.last_trouble = f"broker {broker} answered {api.name} with error {error}"
            if error in self.shared.dismissals:
                raise Halted()
            if error not in allowed:
                self.report("error-code", self.last_trouble)

    def report_damage(self, broker: int, p: Partition, damage: str) -> None:
        self.last_trouble = f"broker {broker} served {p} with damage: {damage}"
        self.shared.doubt.set()
        self.report("damaged", self.last_trouble)

    def disconnect(self, *brokers: int) -> None:
        for broker in brokers:
            if broker in self.connections:
                self.connections.pop(broker).close()

    def call_all(self, broker: int, api: Api, bodies: list[bytes],
                 on_answer: Callable[[Reader], None], *, wait_s: float = 0,
                 timeout_s: float = REQUEST_S, led: Partition | None = None,
                 gap_s: float = 0) -> None:
        """Sends all requests before it reads an answer. The broker may hold one for `wait_s`. They
        are given up after `timeout_s` more, or when another broker leads the partition `led`."""
        due = time.monotonic() + wait_s

        def on_silence() -> None:
            late_s = time.monotonic() - due
            if late_s > 0 and led is not None:
                self.shared.doubt.set()
            if late_s > timeout_s or self.is_halted or (
                    led is not None and self.shared.leader(led).broker != broker):
                raise Lost()

        try:
            if broker not in self.shared.brokers:
                raise Lost()
            if broker in self.connections and self.connections[broker].has_ended():
                self.connections.pop(broker).close()  # real clients notice that while idle
            if broker not in self.connections:
                self.connections[broker] = Connection(self.shared.brokers[broker], self.name)
            connection = self.connections[broker]
            self.count("requests", len(bodies))
            for place, body in enumerate(bodies):
                if place and gap_s:
                    time.sleep(gap_s)
                connection.send(api, body, on_silence)
            for _ in bodies:
                on_answer(connection.receive(api, on_silence))
        except Lost:
            self.last_trouble = (f"broker {broker} did not answer {api.name}" if broker >= 0
                                 else f"there was no broker for {api.name}")
            self.disconnect(broker)
            raise
        finally:
            if api.name == "Produce" and time.monotonic() - due >= SLOW_WRITE_S:
                self.shared.slow_writes.append(time.monotonic())

    def call(self, broker: int, api: Api, body: bytes, *, wait_s: float = 0,
             timeout_s: float = REQUEST_S, led: Partition | None = None) -> Reader:
        answers: list[Reader] = []
        self.call_all(broker, api, [body], answers.append, wait_s=wait_s, timeout_s=timeout_s,
                      led=led)
        return answers[0]

    def call_any(self, api: Api, body: bytes, timeout_s: float = REQUEST_S) -> tuple[int, Reader]:
        broker = self.rng.choice(self.shared.answering())
        try:
            return broker, self.call(broker, api, body, timeout_s=timeout_s)
        except Lost:
            self.shared.silent_until[broker] = time.monotonic() + SILENT_S
            raise

    def _coordinator(self, key: tuple[int, str]) -> int:
        if key not in self.coordinators:
            broker, answer = self.call_any(FIND_COORDINATOR, string(key[1]) + pack(">b", key[0]), 1)
            error = answer.number(">4xh")
            self.expect(FIND_COORDINATOR, broker, error, {errors.COORDINATOR_NOT_AVAILABLE})
            if error:
                raise Lost()
            answer.string()
            self.coordinators[key] = answer.number(">i")
        return self.coordinators[key]

    def try_coordinator(self, key: tuple[int, str], api: Api, body: bytes,
                        parse: Callable[[Reader], tuple[int, T]], allowed: Container[int] = (),
                        wait_s: float = 0) -> tuple[int, T] | None:
        """Sends a request once. Returns the error code, which is 0 or `allowed`, and what else
        `parse` found. Returns None, after a back-off, if the request should be sent again."""
        self.was_put_off = False
        try:
            broker = self._coordinator(key)
            error, result = parse(self.call(broker, api, body, wait_s=wait_s))
        except Lost:
            lost = self.coordinators.get(key)  # as real clients, it then doubts all its roles
            self.coordinators = {k: n for k, n in self.coordinators.items() if n != lost}
        else:
            if not error or error in allowed:
                self.expect(api, broker, error, allowed)
                self.failures = 0
                return error, result
            self.expect(api, broker, error, errors.ask_again(api.name))
            self.was_put_off = error in errors.COORDINATOR_BUSY
            if not self.was_put_off:
                self.coordinators.pop(key, None)
                self.disconnect(broker)
        self.back_off()
        return None

    def ask_coordinator(self, key: tuple[int, str], api: Api, body: bytes,
                        parse: Callable[[Reader], tuple[int, T]], allowed: Container[int] = (),
                        wait_s: float = 0) -> tuple[int, T]:
        while (result := self.try_coordinator(key, api, body, parse, allowed, wait_s)) is None:
            pass
        return result


def only_error(answer: Reader) -> tuple[int, None]:
    """Parses an answer that begins with the throttle time and an error code."""
    return answer.number(">4xh"), None


def partition_errors(answer: Reader) -> tuple[int, None]:
    """Parses an answer with an error code for each partition. Returns the first real error."""
    codes = []
    answer.take(">i")
    for _ in answer.structures():
        answer.string()
        codes += [answer.number(">4xh") for _ in answer.structures()]
    return next((code for code in codes if code and code != errors.OPERATION_NOT_ATTEMPTED),
                max(codes)), None
