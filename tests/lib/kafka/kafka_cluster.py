"""A real Apache Kafka on loopback, from Maven Central's artifacts: the reference for our tests.

One to three nodes in KRaft combined mode, started as plain processes with all their state under one
folder. The command line beside this file (`cluster`) takes the commands of `deploy/cluster`, so
that a test or a benchmark can drive either.
"""
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
from ports import port_block  # noqa: E402

ROOT = HERE.parents[2]
CLUSTER_ID = "bWlsbHJhY2UtdGVzdHMtMQ"
START_TIMEOUT_S = 120
QUICK_START = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


def build_dir():
    """Returns the folder for cached artifacts: MILLRACE_BUILD_DIR, else build/ in the tree."""
    path = pathlib.Path(os.environ.get("MILLRACE_BUILD_DIR", ROOT / "build"))
    path.mkdir(parents=True, exist_ok=True)
    return path


def class_path(pom=HERE / "pom.xml", name="kafka", options=()):
    """Returns a project's class path, by default the server's. Maven resolves it once, and it is
    cached in the build folder under `name`."""
    cache = build_dir() / f"{name}-class-path.txt"
    if cache.exists() and cache.stat().st_mtime > pom.stat().st_mtime:
        text = cache.read_text().strip()
        if all(os.path.exists(jar) for jar in text.split(":")):
            return text
    subprocess.run(["mvn", "-q", "-B", "-f", str(pom), *options,
                    "dependency:build-classpath", f"-Dmdep.outputFile={cache}"],
                   check=True, stdout=subprocess.DEVNULL)
    cache.touch()  # Maven does not rewrite the file if nothing changed
    return cache.read_text().strip()


class KafkaCluster:
    """A cluster whose state is a folder: another process can open the same folder and go on."""

    ARTIFACTS = HERE / "pom.xml", "kafka"

    def __init__(self, folder, settings=None, heap="256m"):
        self.folder = pathlib.Path(folder)
        self.heap = heap
        self.settings = dict(settings or {})
        self.state_file = self.folder / "state.json"
        self.state = {}
        if self.state_file.exists():
            self.state = json.loads(self.state_file.read_text())

    def up(self, count=3, port=None):
        """Format the folder if it is new, start every node that does not run, wait for all."""
        if not self.state:
            self._format(count, port)
        for node in self.nodes():
            if not self.is_running(node):
                self.start(node, wait=False)
        deadline = time.monotonic() + START_TIMEOUT_S
        for node in self.nodes():
            self._await_node(node, deadline)
        return self.bootstrap()

    def down(self, wipe=False):
        for node in self.nodes():
            self._signal(node, signal.SIGCONT)
            self._signal(node, signal.SIGKILL)
        for node in self.nodes():
            self._await_end(node)
        if wipe:
            shutil.rmtree(self.folder, ignore_errors=True)

    def start(self, node, wait=True):
        folder = self._node_folder(node)
        command = [*self.prefix(node), "java", f"-Xmx{self.heap}", *QUICK_START,
                   "-cp", self.state["class_path"], "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                   f"-Dlog4j2.configurationFile={HERE}/log4j2.xml",
                   "kafka.Kafka", str(folder / "server.properties")]
        if self.state.get("plain_jvm"):
            command = [w for w in command if w not in QUICK_START]
        with open(folder / "log", "ab") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                       cwd=folder, start_new_session=True)
        (folder / "pid").write_text(str(process.pid))
        if wait:
            self._await_node(node, time.monotonic() + START_TIMEOUT_S)

    def kill(self, node):
        self._signal(node, signal.SIGKILL)
        self._await_end(node)

    def stop(self, node):
        self._signal(node, signal.SIGTERM)
        self._await_end(node)

    def pause(self, node):
        self._signal(node, signal.SIGSTOP)

    def resume(self, node):
        self._signal(node, signal.SIGCONT)

    def bootstrap(self):
        return ",".join(self.address(node) for node in self.nodes())

    @staticmethod
    def host(node):
        """Where this node listens."""
        return "127.0.0.1"

    @staticmethod
    def prefix(node):
        """Returns a prefix for the node's command line."""
        return []

    def address(self, node):
        return f"{self.host(node)}:{self.state['client_ports'][node - 1]}"

    def nodes(self):
        return range(1, self.state.get("count", 0) + 1)

    def pid(self, node):
        path = self._node_folder(node) / "pid"
        return int(path.read_text()) if path.exists() else None

    def is_running(self, node):
        pid = self.pid(node)
        try:
            with open(f"/proc/{pid}/stat", encoding="ascii") as stat:
                return stat.read().rsplit(")", 1)[1].split()[0] != "Z"
        except (OSError, TypeError):
            return False

    def _node_folder(self, node):
        return self.folder / f"node-{node}"

    def _membership(self, node):
        """The settings by which the node finds the others."""
        quorum = {i: f"{self.host(i)}:{p}" for i, p in enumerate(self.state["quorum_ports"], 1)}
        return {"process.roles": "broker,controller",
                "node.id": node,
                "listeners": f"PLAINTEXT://{self.address(node)},CONTROLLER://{quorum[node]}",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{i}@{it}" for i, it in quorum.items())}

    def _format(self, count, port):
        first = port or port_block()  # outside the kernel's range of ephemeral ports
        ports = list(range(first, first + 2 * count))
        self.state = {"count": count, "client_ports": ports[:count], "quorum_ports": ports[count:],
                      "class_path": class_path(*self.ARTIFACTS),
                      "plain_jvm": self.settings.pop("plain.jvm", None)}
        for node in range(1, count + 1):
            folder = self._node_folder(node)
            folder.mkdir(parents=True)
            settings = {
                **self._membership(node),
                "log.dirs": folder / "data",
                "offsets.topic.replication.factor": min(count, 3),
                "offsets.topic.num.partitions": 3,
                "transaction.state.log.replication.factor": min(count, 3),
                "transaction.state.log.num.partitions": 3,
                "share.coordinator.state.topic.replication.factor": min(count, 3),
                **self.settings,
            }
            if "more.listeners" in settings:  # in them, {node} stands for the node's number
                settings["listeners"] += "," + settings.pop("more.listeners").format(node=node)
            text = "".join(f"{key}={value}\n" for key, value in settings.items())
            (folder / "server.properties").write_text(text)
        self._format_storage()
        self.state_file.write_text(json.dumps(self.state))

    def _format_storage(self):
        for node in self.nodes():
            folder = self._node_folder(node)
            with open(folder / "log", "ab") as log:
                subprocess.run(["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp",
                                self.state["class_path"],
                                f"-Dlog4j2.configurationFile={HERE}/log4j2.xml",
                                "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c",
                                str(folder / "server.properties")],
                               check=True, stdout=log, stderr=log)

    def _await_node(self, node, deadline):
        """A node is up once it answers a Metadata request that names every broker."""
        want = self.state["count"]
        while time.monotonic() < deadline:
            if not self.is_running(node):
                break
            if metadata_broker_count(self.address(node)) >= want:
                return
            time.sleep(0.2)
        tail = (self._node_folder(node) / "log").read_text(errors="replace")[-2000:]
        raise RuntimeError(f"Kafka node {node} did not start:\n{tail}")

    def _await_end(self, node):
        deadline = time.monotonic() + 60
        while self.is_running(node) and time.monotonic() < deadline:
            try:
                os.waitpid(self.pid(node), os.WNOHANG)
            except OSError:
                pass
            time.sleep(0.05)

    def _signal(self, node, number):
        pid = self.pid(node)
        if pid is None or not self.is_running(node):
            return
        with open(f"/proc/{pid}/cmdline", "rb") as cmdline:
            if b"kafka.Kafka" in cmdline.read():
                os.kill(pid, number)


def metadata_broker_count(address):
    """Returns the number of brokers in the node's Metadata v1 response, or 0 without one."""
    host, port = address.rsplit(":", 1)
    body = b"\x00\x03\x00\x01\x00\x00\x00\x01\x00\x01w\x00\x00\x00\x00"
    try:
        with socket.create_connection((host, int(port)), timeout=2) as sock:
            sock.sendall(len(body).to_bytes(4, "big") + body)
            answer = sock.makefile("rb").read(12)
            return int.from_bytes(answer[8:12], "big", signed=True)
    except OSError:
        return 0
