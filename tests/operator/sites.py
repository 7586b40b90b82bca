"""One cluster as its operator has it: files, processes and the command line."""
import contextlib
import functools
import http.client
import json
import os
import shutil
import subprocess

from calm import CALM
from millrace_cluster import BROKEN, SLOWER
from ports import port_block, port_of
from tiers import tier_settings
from waiting import Late, until

BINARY = os.environ["MILLRACE"]
PATIENCE_S = int(os.environ.get("MILLRACE_PATIENCE_S", "60")) * SLOWER
FINAL = ("crash", "command", "repeats")  # kinds of findings that no waiting mends
SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS", "auto.create.topics.enable": "false",
    "remote.storage.restore.key": "the key of the operator",
    "remote.storage.restore.interval.ms": 700, "remote.log.manager.task.interval.ms": 200,
    "log.retention.check.interval.ms": 200, "log.cleaner.backoff.ms": 300,
    "log.cleaner.dedupe.buffer.size": 1 << 20, "log.roll.ms": 500,
    "group.share.assignment.interval.ms": 0, "num.network.threads": 1,
    **CALM, "auto.balance": "true"}


class Finding(Exception):
    """A promise was broken. A shorter sequence must have a finding of the same kind."""

    def __init__(self, kind, text):
        super().__init__(f"{kind}: {text}")
        self.kind = kind


class Refused(Exception):
    """A command has failed, and has said why."""


def millrace(*words, text=""):
    """Returns the finished process."""
    words = [str(word) for word in words]
    try:
        done = subprocess.run([BINARY, *words], input=text, text=True, capture_output=True,
                              timeout=2 * PATIENCE_S, check=False)
    except subprocess.TimeoutExpired:
        raise Finding("hang", " ".join(words)) from None
    said = (done.stderr or done.stdout).strip()
    if done.returncode not in (0, 1, 3) or (done.returncode and not said):
        raise Finding("command", f"{' '.join(words)}: status {done.returncode}: {said}")
    if done.returncode:
        raise Refused(f"{' '.join(words[:3])}: {said}")
    return done


@functools.cache
def offers(command):
    """Whether this version has the command."""
    done = subprocess.run([BINARY, *command.split(), "--help"], text=True, capture_output=True,
                          check=False)
    return done.stdout.startswith(f"millrace {command} ")


def rows(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


def eventually(attempt):
    """Repeats `attempt` until it raises nothing, and returns its result."""
    problems = []

    def once():
        try:
            return [attempt()]
        except (Finding, Refused) as problem:
            if isinstance(problem, Finding) and problem.kind in FINAL:
                raise
            problems.append(problem if isinstance(problem, Finding) else Finding("stuck", problem))
    try:
        return until(once, PATIENCE_S / SLOWER, pause_s=0.2)[0]
    except Late:
        raise problems[-1] from None


def expect(holds, kind, text):
    if not holds:
        raise Finding(kind, text)


@functools.cache
def ports_of(_name):
    """Each run of this process uses the same ports."""
    return port_block()


class Site:
    def __init__(self, folder, name, size):
        self.name, self.dir, self.size = name, folder / name, size
        self.nodes = list(range(1, size + 1))
        self.running = {}
        self.store = self.dir / "store"
        shutil.rmtree(self.dir, ignore_errors=True)
        self.store.mkdir(parents=True)

    # ---- nodes

    def address(self, node, part=0):
        return f"127.0.0.1:{port_of(ports_of(self.name), part + node)}"

    def bootstrap(self):
        return ",".join(map(self.address, sorted(self.running)))

    def data(self, node):
        return self.dir / "data" / str(node)

    def file(self, node):
        settings = {key.replace("_", "."): v for key, v in tier_settings(self.store).items()}
        settings |= SETTINGS | {
            "node.id": node, "log.dirs": self.data(node),
            "process.roles": "broker,controller" if node <= self.size else "broker",
            "listeners":
                f"PLAINTEXT://{self.address(node)},CONTROLLER://{self.address(node, 1000)}",
            "http.listener": f"http://{self.address(node, 500)}",
            "controller.quorum.voters":
                ",".join(f"{n}@{self.address(n, 1000)}" for n in range(1, self.size + 1)),
            "default.replication.factor": self.size, "min.insync.replicas": min(self.size, 2)}
        if offers("schema list"):
            settings["schema.registry.listener"] = f"http://{self.address(node, 510)}"
        path = self.dir / f"{node}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return path

    def start(self, *nodes):
        for node in nodes:
            if node not in self.running:
                with open(self.dir / f"{node}.log", "ab") as log:
                    self.running[node] = subprocess.Popen(
                        [BINARY, "server", self.file(node)], stdout=log, stderr=log)
        for node in nodes:
            eventually(functools.partial(self._answers, node))

    def _answers(self, node):
        self.check_alive()
        millrace("topic", "list", "-b", self.address(node))

    def kill(self, *nodes):
        for node in nodes:
            self.running[node].kill()
        for node in nodes:
            self.running.pop(node).wait()

    def stop(self, node):
        self.running[node].terminate()
        eventually(lambda: expect(self.running[node].poll() is not None, "hang", "a node's stop"))
        expect(self.running.pop(node).returncode == 0, "crash", f"node {node} did not stop cleanly")

    def end(self):
        self.kill(*self.running)

    def check_alive(self):
        for node, process in self.running.items():
            if process.poll() is not None:
                log = (self.dir / f"{node}.log").read_text(errors="replace")
                found = BROKEN.search(log)
                raise Finding("crash", f"node {node} of {self.name} has ended: " +
                              log[found.start() if found else -600:][:600])

    # ---- commands

    def run(self, *words, text=""):
        self.check_alive()
        return millrace(*words, "--json", "-b", self.bootstrap(), text=text)

    def ask(self, *words, text=""):
        """Runs a command that may be refused. Returns its lines."""
        return rows(self.run(*words, text=text))

    def do(self, *words, text=""):
        """Repeats a command that has to work."""
        return eventually(lambda: self.ask(*words, text=text))

    def registry(self, method, path, body=None, done=()):
        """Repeats a request that has to work. The error codes in `done` say that it did before."""
        def attempt():
            self.check_alive()
            conn = http.client.HTTPConnection(self.address(min(self.running), 510),
                                              timeout=PATIENCE_S)
            try:
                with contextlib.closing(conn):
                    conn.request(method, path, body and json.dumps(body))
                    answer = conn.getresponse()
                    found = json.load(answer)
            except OSError as reason:
                raise Refused(f"{method} {path}: {reason}") from None
            expect(answer.status == 200 or found["error_code"] in done, "schemas",
                   f"{method} {path} in {self.name}: {found}")
            return found
        return eventually(attempt)

    def partitions(self, topic):
        return self.do("topic", "describe", topic)[0]["partitions"]

    def settings(self, kind, name):
        """Those that were set on this topic or group."""
        return {row["key"]: row["value"] for row in self.ask("config", "get", kind, name)
                if row["source"] in (1, 8)}

    def stored(self):
        """The topics that have a tier, or still need its objects."""
        return {row["topic"] for row in self.do("tier", "status")[0]["topics"]}

    def settle(self):
        """Waits until all nodes serve, and all replicas are in sync and in their places."""
        def look():
            status = self.ask("cluster", "status")[0]
            up = {broker["id"] for broker in status["brokers"] if broker["state"] == "up"}
            expect(up == set(self.nodes) and not status["partitions"]["behind"] and
                   not status["partitions"]["offline"] and not self.ask("move", "list"),
                   "stuck", f"{self.name} does not become whole: {status}")
        eventually(look)

    def await_spare(self, node):
        if self.size > 1:
            self.do("cluster", "restart-check", node)

    def rest(self):
        """Waits for a restore point that began after this call. That is longer than the intervals
        of uploads, retention and deletions."""
        seen = set()

        def look():
            seen.add(self.ask("tier", "status")[0].get("restore_point"))
            expect(len(seen - {None}) > 2, "stuck", f"{self.name} writes no restore points")
        eventually(look)
