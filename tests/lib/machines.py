"""Nodes as an operator runs them: each with its own properties file and `millrace secrets`."""
import contextlib
import os
import pathlib
import ssl
import subprocess
from collections.abc import Iterator

from calm import CALM_TIMERS
from cluster_fixtures import show_logs
from millrace_cluster import ROOT, SLOWER, Cluster, until
from ports import port_of
from raw import sasl
from raw.wire import Connection

BINARY = os.environ.get("MILLRACE") or str(ROOT / "build/gcc/millrace")
PORTS = {"PLAINTEXT": 0, "SSL": 6, "SASL_SSL": 12, "CONTROLLER": 1000}


class Machines(Cluster):
    def __init__(self, folder: pathlib.Path, listener: str):
        """The test connects to `listener`, as an administrator."""
        super().__init__(folder)
        self.listener, self.secrets = listener, self.dir / "secrets"
        self.processes: dict[int, subprocess.Popen] = {}
        self.make_secrets(1, 2, 3)
        self.password = (self.secrets / "admin.password").read_text().strip()

    def make_secrets(self, *nodes: int, folder: str = "secrets") -> None:
        subprocess.run([BINARY, "secrets", self.dir / folder, *(f"{n}@127.0.0.1" for n in nodes)],
                       check=True, stdout=subprocess.DEVNULL)

    def file(self, node: int) -> pathlib.Path:
        return self.dir / f"node-{node}" / "server.properties"

    def configure(self, node: int, text: str) -> None:
        """Adds lines to the node's file. Later ones win."""
        self.file(node).parent.mkdir(exist_ok=True)
        with open(self.file(node), "a", encoding="utf-8") as file:
            print(text.replace("/etc/millrace/secrets", f"{self.secrets}/node-{node}"), file=file)

    def place(self, node: int, *listeners: str) -> None:
        """Gives the node its id, its folder, its ports, and the timers of a calm node."""
        self.configure(node, "\n".join(f"{key}={value}" for key, value in CALM_TIMERS.items()))
        told = ",".join(f"{name}://{self.address(node, name)}" for name in listeners)
        quorum = {n: self.address(n, "CONTROLLER") for n in (1, 2, 3)}
        others = "voters=" + ",".join(f"{n}@{at}" for n, at in quorum.items()) if node in quorum \
            else "bootstrap.servers=" + ",".join(quorum.values())
        self.configure(node, f"node.id={node}\nlog.dirs={self.data(node)}\n"
                             f"listeners={told},CONTROLLER://{self.address(node, 'CONTROLLER')}\n"
                             f"advertised.listeners={told}\ncontroller.quorum.{others}")

    def set_password(self, user: str, password: str) -> None:
        subprocess.run([BINARY, "cluster", "user", self.file(self.live()[0]), user], check=True,
                       input=password.encode(), timeout=60 * SLOWER)

    # ---- processes

    def start(self, *nodes: int, binary: str = BINARY) -> None:
        for node in nodes:
            with open(self.file(node).with_name("log"), "ab") as log:
                self.processes[node] = subprocess.Popen(
                    [binary, "server", self.file(node)], stdout=log, stderr=log)
            self.wanted_down.discard(node)
        until(lambda: all(set(nodes) <= self.active(n) for n in nodes), 60, f"nodes {nodes}")

    def stop(self, node: int) -> None:
        self.wanted_down.add(node)
        self.processes[node].terminate()
        assert self.processes[node].wait(60 * SLOWER) == 0

    def kill(self, node: int) -> None:
        self.wanted_down.add(node)
        self.processes[node].kill()
        self.processes[node].wait()

    def pid(self, node: int) -> int | None:
        return self.processes[node].pid if self.processes[node].poll() is None else None

    def ids(self) -> list[int]:
        return sorted(self.processes)

    # ---- clients

    def address(self, node: int, listener: str = "") -> str:
        return f"127.0.0.1:{port_of(self.port, PORTS[listener or self.listener] + node - 1)}"

    def before_login(self, node: int, **fields: object) -> Connection:
        context = None
        if self.listener != "PLAINTEXT":
            context = ssl.create_default_context(cafile=self.secrets / "authority.pem")
            context.verify_flags |= ssl.VERIFY_X509_STRICT
        if self.listener == "SSL":
            context.load_cert_chain(self.secrets / "node-1" / "node.pem")
        return Connection(self.address(node), tls=context, **fields)

    def connect(self, node: int, **fields: object) -> Connection:
        conn = self.before_login(node, **fields)
        if self.listener == "SASL_SSL":
            assert sasl.log_in(conn, "SCRAM-SHA-512", "admin", self.password) == 0
        return conn

    def login(self, user: str, password: str) -> dict[str, str]:
        """Returns the librdkafka settings for this login."""
        return {"security_protocol": "SASL_SSL", "sasl_mechanism": "SCRAM-SHA-512",
                "sasl_username": user, "sasl_password": password,
                "ssl_ca_location": str(self.secrets / "authority.pem")}


@contextlib.contextmanager
def machines(folder: pathlib.Path, listener: str) -> Iterator[Machines]:
    """On exit, checks the nodes for faults and kills them."""
    cluster = Machines(folder, listener)
    Cluster.live_ones.append(cluster)
    try:
        yield cluster
        assert not cluster.faults()
    finally:
        Cluster.live_ones.remove(cluster)
        for node in cluster.ids():
            cluster.kill(node)
        show_logs(cluster)
