"""The systems that are measured. Each is servers on loopback, usually three, and a load program."""
import ctypes
import os
import subprocess
import time
from pathlib import Path

from targets import ROOT, Cluster, build, build_dir, port_block

from certificates import Authority  # targets has put its folder on the path

NODES = (1, 2, 3)
CLONE_NEWNET = 0x40000000
ERLANG = ("base crypto eldap inets mnesia os-mon parsetools public-key runtime-tools ssl "
          "syntax-tools tools xmerl")


def listens(port: int) -> bool:
    """It does not connect, because a server of the floor takes one connection only."""
    return f"0100007F:{port:04X} 00000000:0000 0A" in Path("/proc/net/tcp").read_text()


def network_leave() -> bool:
    """Moves this process and its later children to a network namespace with only a loopback."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        return False
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    return True


class System:
    """The constructor builds what the servers need, so that start() can be timed."""

    consumes = True

    def __init__(self, name: str, folder: Path) -> None:
        self.name, self.folder = name, folder
        self.port = port_block()
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self) -> None:
        raise NotImplementedError

    def load(self) -> list[str]:
        """The command of one load, up to and including ADDRESSES (steps.h)."""
        raise NotImplementedError

    def pids(self) -> list[int]:
        return [process.pid for process in self.processes]

    def stop(self) -> None:
        while self.processes:
            process = self.processes.pop()
            process.kill()
            process.wait()

    def addresses(self) -> str:
        return ",".join(f"127.0.0.1:{self.port + node}" for node in NODES)

    def spawn(self, port: int, *command: object, **variables: object) -> None:
        """Starts a server, and waits until it listens on this port."""
        log = self.folder / f"{port}.log"
        with log.open("wb") as out:
            self.processes.append(subprocess.Popen(
                [str(word) for word in command], cwd=self.folder, stdin=subprocess.DEVNULL,
                stdout=out, stderr=out, env=os.environ | {k: str(v) for k, v in variables.items()}))
        deadline = time.monotonic() + 180
        while not listens(port):
            if self.processes[-1].poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"{command[0]} did not start: {log.read_text()[-2000:]}")
            time.sleep(0.01)


class Floor(System):
    def __init__(self, name: str, folder: Path) -> None:
        super().__init__(name, folder)
        self.program = build("floor", "tests/bench/steps.c")
        self.spread = (1, 1)  # partitions, and the records that each gets at a time

    def start(self) -> None:
        promise = "cached" if self.name.endswith("-cached") else "synced"
        for node in reversed(NODES):
            followers = [self.port + 2, self.port + 3] if node == 1 else []
            self.spawn(self.port + node, self.program, promise, *self.spread,
                       f"{node}-{time.monotonic_ns()}", self.port + node, *followers)

    def load(self) -> list[str]:
        self.stop()  # a server of the floor handles only one load
        self.start()
        return [str(self.program), self.addresses()]


class Brokers(System):
    """Millrace or Apache Kafka. With `-tls`: SASL_SSL, ACLs, and TLS between the brokers.
    With `-single`: one node. `NAME@FILE` runs that binary of Millrace."""

    def __init__(self, name: str, folder: Path) -> None:
        super().__init__(name, folder)
        name, _, binary = name.partition("@")
        self.nodes = 1 if "-single" in name else 3
        self.cluster = Cluster(name.removesuffix("-tls").replace("-single", ""), folder)
        self.authority: Path | None = None
        if binary:
            self.cluster.command[:0] = ["env", f"MILLRACE={binary}"]
        self.set({"default.replication.factor": self.nodes,
                  "min.insync.replicas": min(self.nodes, 2)})
        if name.endswith("-tls"):
            self.secure()

    def set(self, settings: dict[str, object]) -> None:
        self.cluster.command += [f"--set={key}={value}" for key, value in settings.items()]

    def secure(self) -> None:
        self.set({
            "allow.everyone.if.no.acl.found": "true",  # the load makes its topic's ACL itself
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl_ssl.plain.sasl.jaas.config":
                'org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b";'})
        if self.name.startswith("millrace"):
            self.cluster.command.append("--secure")
            self.authority = self.folder / "state/certificates/authority.pem"
            self.port = self.cluster.port + 1499
            return
        authority = Authority(self.folder / "certificates")
        self.authority = authority.file
        tens = self.port // 10
        self.set({
            "more.listeners":
                f"SASL_SSL://127.0.0.1:{tens}{{node}},SSL://127.0.0.1:{tens + 1}{{node}}",
            "listener.security.protocol.map":
                "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,SSL:SSL,SASL_SSL:SASL_SSL",
            "inter.broker.listener.name": "SSL", "ssl.client.auth": "required",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": authority.sign("node"),
            "ssl.truststore.type": "PEM", "ssl.truststore.location": authority.file,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:CN=node"})

    def start(self) -> None:
        self.cluster.do("up", str(self.nodes))

    def load(self) -> list[str]:
        program = build("load", "tests/bench/steps.c")
        if self.authority is None:
            return [str(program), self.cluster.do("bootstrap")]
        return ["env", "CLIENT_SETTINGS=security.protocol=SASL_SSL sasl.mechanism=PLAIN "
                f"sasl.username=a sasl.password=b ssl.ca.location={self.authority}",
                str(program), self.addresses()]

    def pids(self) -> list[int]:
        return self.cluster.pids(self.nodes)

    def stop(self) -> None:
        subprocess.run([*self.cluster.command, "down"], capture_output=True, check=False)


def go_programs() -> Path:
    """The folder with nats-server, and with the load for NATS and RabbitMQ."""
    folder = build_dir() / "others"
    subprocess.run(["go", "build", "-buildvcs=false", "-o", f"{folder}/", ".", "tool"],
                   cwd=ROOT / "tests/bench/others", check=True)
    return folder


class Nats(System):
    def __init__(self, name: str, folder: Path) -> None:
        super().__init__(name, folder)
        self.programs = go_programs()

    def start(self) -> None:
        routes = ",".join(f'"nats://127.0.0.1:{self.port + 10 + node}"' for node in NODES)
        sync = ", sync_interval: always" if self.name.endswith("-synced") else ""
        for node in NODES:
            (self.folder / f"{node}.conf").write_text(
                f"server_name: n{node}\nlisten: 127.0.0.1:{self.port + node}\n"
                f'jetstream {{ store_dir: "{self.folder}/{node}"{sync} }}\n'
                f'cluster {{ name: bench, listen: "127.0.0.1:{self.port + 10 + node}", '
                f"routes: [{routes}] }}\n")
            self.spawn(self.port + node, self.programs / "nats-server", "-c", f"{node}.conf")

    def load(self) -> list[str]:
        return [str(self.programs / "others"), "nats", self.addresses()]


class Rabbit(System):
    consumes = False  # this client stalls when it reads the large load from RabbitMQ 3.10

    def __init__(self, name: str, folder: Path, streams: bool = True) -> None:
        """It listens for the stream protocol, or else for AMQP."""
        super().__init__(name, folder)
        self.streams = streams
        if streams:
            self.programs = go_programs()
        subprocess.run([ROOT / "deploy/install", *(f"erlang-{p}" for p in ERLANG.split())],
                       check=True)
        root = Path(subprocess.check_output([ROOT / "tests/lib/unpacked", "rabbitmq-server"],
                                            text=True).strip())
        self.home = next(root.glob("usr/lib/rabbitmq/lib/*"))

    def start(self) -> None:
        self.spawn(self.port, "epmd", "-port", self.port, "-address", "127.0.0.1")
        (self.folder / "plugins").write_text("[rabbitmq_stream]." if self.streams else "[].")
        # Replicas of a stream find each other by the machine's name.
        (self.folder / "inetrc").write_text(
            f'{{host,{{127,0,0,1}},["localhost","{os.uname().nodename}"]}}.\n'
            '{hosts_file,""}.\n{lookup,[file]}.\n')
        for node in NODES:
            listener = f"listeners.tcp.1 = 127.0.0.1:{self.port + node}\n"
            if self.streams:
                listener = (f"listeners.tcp = none\nstream.{listener}"
                            "stream.advertised_host = 127.0.0.1\n")
            (self.folder / f"{node}.conf").write_text(
                f"{listener}cluster_formation.classic_config.nodes.1 = r1@localhost\n")
            self.spawn(
                self.port + node, self.home / "sbin/rabbitmq-server", HOME=self.folder,
                ERL_EPMD_PORT=self.port, ERL_INETRC=self.folder / "inetrc",
                RABBITMQ_NODENAME=f"r{node}@localhost", RABBITMQ_DIST_PORT=self.port + 10 + node,
                RABBITMQ_CONFIG_FILE=self.folder / f"{node}.conf",
                RABBITMQ_ENABLED_PLUGINS_FILE=self.folder / "plugins",
                RABBITMQ_PLUGINS_DIR=self.home / "plugins", RABBITMQ_MNESIA_BASE=self.folder,
                RABBITMQ_LOG_BASE=self.folder, RUNNING_UNDER_SYSTEMD="true")  # no shell around it

    def load(self) -> list[str]:
        return [str(self.programs / "others"), "rabbitmq", self.addresses()]


def system_new(name: str, folder: Path) -> System:
    kinds = {"floor": Floor, "nats": Nats, "rabbitmq": Rabbit}
    return kinds.get(name.split("-")[0], Brokers)(name, folder)
