"""Asks the nodes where the replicas are, which are in sync, and who votes."""
import socket
import threading
import time
from collections.abc import Callable
from struct import pack
from typing import NamedTuple, TypeVar

from clients.wire import Api, Connection, Lost, Reader, compact_array, compact_string
from nodes import BROKER_PORT, HTTP_PORT, Cluster
from story import Partition

METADATA = Api("Metadata", 3, 5)
DESCRIBE_QUORUM = Api("DescribeQuorum", 55, 0, True)
QUORUM = compact_array([compact_string("__cluster_metadata") + compact_array([pack(">i", 0)])])
LOOK_S = 0.5

Found = TypeVar("Found")


class State(NamedTuple):
    leader: int
    replicas: tuple[int, ...]
    in_sync: tuple[int, ...]


class View(NamedTuple):
    brokers: list[int]
    controller: int
    partitions: dict[Partition, State]

    def behind(self) -> dict[Partition, State]:
        return {name: state for name, state in self.partitions.items()
                if state.leader < 0 or sorted(state.in_sync) != sorted(state.replicas)}


def until(look: Callable[[], Found], limit_s: float, every_s: float = LOOK_S) -> Found:
    """Returns the first result that is true, or the last one."""
    end = time.monotonic() + limit_s
    while not (found := look()) and time.monotonic() < end:
        time.sleep(every_s)
    return found


def probe(address: str, name: str) -> int | None:
    try:
        with socket.socket() as sock:
            sock.settimeout(1)
            sock.connect((address, HTTP_PORT))
            sock.sendall(f"GET /{name} HTTP/1.0\r\nHost: {address}\r\n\r\n".encode())
            return int(sock.recv(4096)[9:12] or 0)
    except OSError:
        return None


def _give_up() -> None:
    raise Lost()


def _read(answer: Reader) -> View:
    answer.take(">i")
    brokers = [(answer.number(">i"), answer.string(), answer.take(">i"), answer.string())[0]
               for _ in answer.structures()]
    answer.string()
    controller, partitions = answer.number(">i"), {}
    for _ in answer.structures():
        _, topic, _ = answer.take(">h"), answer.string(), answer.take(">b")
        for _ in answer.structures():
            index, leader = answer.take(">2xii")
            partitions[topic, index] = State(leader, tuple(answer.numbers()),
                                             tuple(answer.numbers()))
            answer.numbers()
    return View(sorted(brokers), controller, partitions)


def _read_voters(answer: Reader) -> list[int]:
    answer.take(">h")
    for _ in answer.structures():
        answer.string()
        for _ in answer.structures():
            answer.take(">ihiiq")
            return [answer.take(">iq")[0] for _ in answer.structures()]
    return []


class Watch:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.story = cluster, cluster.story
        self.connections: dict[int, Connection] = {}
        self.views: dict[bytes, View] = {}  # most answers are the same
        self.latest = View([], -1, {})
        self.voters: list[int] | None = None  # they are asked for when all else is whole
        self.unready: list[int] = []  # of the nodes that only vote
        self.lock = threading.Lock()

    def _ask(self, node: int, api: Api, body: bytes) -> Reader | None:
        with self.lock:
            try:
                if node not in self.connections:
                    address = self.cluster.place.address(node), BROKER_PORT
                    self.connections[node] = Connection(address, "watch")
                self.connections[node].send(api, body, _give_up)
                return self.connections[node].receive(api, _give_up)
            except Lost:
                if node in self.connections:
                    self.connections.pop(node).close()
                return None

    def view(self, node: int) -> View | None:
        if not (answer := self._ask(node, METADATA, pack(">ib", -1, 0))):
            return None
        if (data := answer.data[answer.at:]) not in self.views:
            self.views[data] = _read(answer)
        self.latest = self.views[data]
        for name, state in self.latest.partitions.items():
            self.story.place(name, state.replicas)
        return self.latest

    def follow(self) -> None:
        """Keeps the story's placements up to date."""
        while True:
            any(self.view(node) for node in self.cluster.well())
            time.sleep(LOOK_S)

    def is_whole(self) -> bool:
        members = sorted(self.cluster.members)
        self.voters, self.unready = None, []
        for node in members:
            view = self.view(node)
            if not view or view.brokers != members or view.behind():
                return False
        # A node that has lost its disks gets its vote back last. Until it has joined again, the
        # quorum lists its former self.
        self.unready = [node for node in self.cluster.controllers
                        if probe(self.cluster.place.address(node), "readyz") != 200]
        if self.unready:
            return False
        answer = self._ask(members[0], DESCRIBE_QUORUM, QUORUM)
        self.voters = voters = _read_voters(answer) if answer else []
        if len(voters) < self.cluster.plan.voters:
            return False
        self.story.whole_at.append(time.monotonic())
        return True

    def _size(self, node: int, partition: Partition) -> int:
        """The bytes of a replica's log, without the space that is reserved behind them."""
        return sum(len(file.read_bytes().rstrip(b"\0"))
                   for folder in self.cluster.nodes[node].folders
                   for file in folder.glob("logs/{}-{}/*.log".format(*partition)))

    def sizes(self, topic: str) -> dict[Partition, int]:
        return {name: max(self._size(node, name) for node in state.replicas)
                for name, state in self.latest.partitions.items() if name[0] == topic}

    def has_caught_up(self, node: int, sizes: dict[Partition, int]) -> bool:
        """A slow node may have all records, and still be kept out of the ISR."""
        states = self.latest.partitions
        return all(node not in states[name].replicas or self._size(node, name) >= size
                   for name, size in sizes.items())

    def trouble(self) -> str:
        if self.unready:
            return f"the nodes {self.unready} are not ready"
        if self.voters is not None:
            return f"only the nodes {self.voters} vote" if self.voters else "no voter answers"
        behind = [f"{topic}-{index} has {state}"
                  for (topic, index), state in self.latest.behind().items()]
        return (f"brokers {self.latest.brokers} of {sorted(self.cluster.members)}; "
                + "; ".join(behind[:3]))
