"""Three real nodes on the stepped clock."""
import contextlib
import signal
import ssl
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TypeVar

from certificates import Authority
from clock import LIBC, MS, NODES, PATIENCE, SECOND, Clock, Failed, Threads
from models import Model
from ports import port_block
from raw import api, groups
from sockets import Connection, Links

HERE = Path(__file__).resolve().parent
MEMORY = Path("/dev/shm")
HTTP, DETOUR, QUORUM = 10, 500, 1000  # distances from a node's port for clients
PR_SET_PDEATHSIG = 1

Found = TypeVar("Found")


def build_library(folder: Path) -> Path:
    library = folder / "stepped.so"
    subprocess.run(["cc", "-O1", "-Wall", "-Wextra", "-D_GNU_SOURCE", "-shared", "-fPIC",
                    f"-I{HERE.parents[2]}", "-o", library, *sorted(HERE.glob("*.c"))], check=True)
    return library


def tls_settings(authority: Authority, node: int) -> dict[str, object]:
    return {"listener.security.protocol.map": "CLIENTS:SSL,CONTROLLER:SSL",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": authority.sign(f"node-{node}"),
            "ssl.truststore.type": "PEM", "ssl.truststore.location": authority.file}


class Rig:
    """Disks and links take no time until apply() is called."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack, has_tls: bool) -> None:
        self.folder, self.stack, self.port = folder, stack, port_block()
        self.tls, self.tls_settings = None, {node: {} for node in NODES}
        if has_tls:  # before the clock starts, or the certificates would not be valid yet
            authority = Authority(folder / "tls")
            self.tls = ssl.create_default_context(cafile=authority.file)
            self.tls_settings = {node: tls_settings(authority, node) for node in NODES}
        self.clock = stack.enter_context(contextlib.closing(Clock(folder / "shared")))
        self.links = stack.enter_context(contextlib.closing(Links(self.clock)))
        self.disks = self.clock.shared.disks

    def start(self, binary: Path, library: Path, settings: dict[str, str]) -> None:
        for port in self._ports(NODES):
            self.links.listen(port + DETOUR, port)
        for node in NODES:
            file = self.folder / f"{node}.properties"
            lines = self._settings(node) | self.tls_settings[node] | settings
            file.write_text("".join(f"{key}={value}\n" for key, value in lines.items()))
            others = self._ports(tuple(n for n in NODES if n != node))
            env = {"LD_PRELOAD": str(library), "STEPPED_SHARED": str(self.folder / "shared"),
                   "STEPPED_NODE": str(node),
                   **{f"STEPPED_DETOUR_{port}": str(port + DETOUR) for port in others}}
            with (self.folder / f"{node}.log").open("wb") as log:
                process = self.stack.enter_context(subprocess.Popen(
                    [binary, "server", file], stdout=log, stderr=log, env=env,
                    preexec_fn=lambda: LIBC.prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL))))
            self.stack.callback(process.kill)
            self.clock.processes.append(Threads(process.pid))
        self.admins = {n: self.until(lambda n=n: self.connect(n), f"node {n}") for n in NODES}
        self.until(lambda: all(len(api.metadata(conn, []).brokers) == len(NODES)
                               for conn in self.admins.values()), "a cluster of three")

    def _ports(self, nodes: tuple[int, ...]) -> list[int]:
        return [self.port + node + distance for node in nodes for distance in (0, QUORUM)]

    def _settings(self, node: int) -> dict[str, object]:
        port = self.port + node
        return {
            "node.id": node, "log.dirs": self.folder / str(node),
            "listeners": f"CLIENTS://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + QUORUM}",
            "listener.security.protocol.map": "CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name": "CLIENTS", "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": ",".join(
                f"{n}@127.0.0.1:{self.port + n + QUORUM}" for n in NODES),
            "http.listener": f"http://127.0.0.1:{port + HTTP}",
            "min.insync.replicas": 2,
            "num.network.threads": 2}  # the default depends on the machine

    def until(self, look: Callable[[], Found | None], what: str) -> Found:
        for _ in range(PATIENCE // (100 * MS)):
            with contextlib.suppress(ConnectionRefusedError):
                if found := look():
                    return found
            self.clock.run_for(100 * MS)
        raise Failed(f"{what} did not come in {PATIENCE // SECOND} modelled seconds")

    def connect(self, node: int) -> Connection:
        conn = Connection(self.clock, self.port + node, self.tls)
        self.stack.callback(conn.close)
        return conn

    def create_topic(self, name: str, partitions: int, first_leader: int = 1) -> list[int]:
        """Returns the leader of each partition."""
        places = [(p, [NODES[(first_leader - 1 + p + k) % len(NODES)] for k in range(len(NODES))])
                  for p in range(partitions)]
        answer = api.create_topics(self.admins[1], [api.topic_spec(name, -1, -1, places)])[name]
        if answer.error:
            raise Failed(f"the topic {name} was refused: {answer.message}")
        return [replicas[0] for _, replicas in places]

    def controller_last(self) -> list[int]:
        """Returns all nodes, with the active controller at the end."""
        controller = api.metadata(self.admins[1], []).controller
        return sorted(NODES, key=lambda node: node == controller)

    def key_at(self, node: int, kind: int) -> str:
        """Returns a group (kind 0) or a transactional id (1) that this node coordinates."""
        keys = (f"key-{number}" for number in range(1000))
        return next(key for key in keys
                    if groups.find_coordinator(self.admins[node], key, kind=kind).node == node)

    def apply(self, model: Model) -> None:
        self.clock.run_for(self.clock.shared.step_ns)
        self.clock.shared.step_ns = round(model.step_ms * MS)
        self.links.trip_ns = round(model.trip_ms * MS)
        for disk in self.disks:
            disk.sync_ns, disk.mb_s = round(model.sync_ms * MS), model.mb_s
            disk.is_serial = not model.operations
            disk.operation_ns = SECOND // model.operations if model.operations else 0

    def stall(self, node: int, duration: int) -> None:
        """The node's disk finishes no new sync for this time."""
        disk = self.disks[node - 1]
        disk.operations_until_ns = max(disk.operations_until_ns, self.clock.now) + duration

    def logs(self, lines: int | None = None) -> str:
        return "\n".join(f"node {file.stem}: {line}" for file in sorted(self.folder.glob("*.log"))
                         for line in file.read_text(errors="replace").splitlines()[-(lines or 0):])


@contextlib.contextmanager
def running(binary: Path, library: Path, settings: dict[str, str], has_tls: bool) -> Iterator[Rig]:
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="stepped-", dir=MEMORY))
        rig = Rig(Path(folder), stack, has_tls)
        try:
            rig.start(binary, library, settings)
            yield rig
        except Failed as failure:
            raise Failed(f"{failure}\n{rig.logs(5)}") from None
