"""One cluster as its operator has it: machines, files and the command line."""
import contextlib
import dataclasses
import http.client
import json
import shutil
import time
from typing import NamedTuple

import model
import plan
from harms import Harms
from hardware import HARDWARE
from model import MODEL, ROOT, Process
from nodes import BROKER_PORT, COMMANDS, OPERATOR_HOST, Cluster, Place

PATIENCE_S = 60
PAUSE_S_MAX = 8
REST_S = 2  # longer than the intervals of uploads, retention and deletions
POINT_S = 8  # each restore point costs 0.2 s of real time for its key
KEY = {"remote.storage.restore.key": "the key of the operator"}
REGISTRY_PORT = 8081
FINAL = ("crash", "command", "repeats", "clients", "driver")  # findings that no waiting mends
PLACES = {"east": Place(range(1, 5), "east"), "west": Place(range(5, 9), "west")}
STORE_DISKS, VAULT_DISK = {"east": 0, "west": 1}, 2  # on the operator's machine
SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS", "auto.create.topics.enable": "false",
    "remote.log.storage.system.enable": "true", "remote.storage.object.bytes": 16384,
    "remote.storage.chunk.bytes": 8192, "remote.storage.upload.interval.ms": 200,
    "remote.storage.delete.delay.ms": 200, "remote.storage.sweep.interval.ms": 2000,
    "remote.storage.restore.interval.ms": 1000 * POINT_S,
    "remote.log.manager.task.interval.ms": 200,
    "log.retention.check.interval.ms": 200, "log.segment.delete.delay.ms": 0,
    "log.cleaner.backoff.ms": 300, "log.cleaner.dedupe.buffer.size": 1 << 20, "log.roll.ms": 500,
    "log.scrub.interval.ms": 10000, "num.network.threads": 1}


class Finding(Exception):
    """A promise was broken. A shorter sequence must have a finding of the same kind."""

    def __init__(self, kind, text):
        super().__init__(text)
        self.kind = kind


class Refused(Exception):
    """A command has failed, and has said why."""


class Interrupted(Exception):
    """A command was killed."""


class Done(NamedTuple):
    stdout: str
    stderr: str

    def rows(self):
        return [json.loads(line) for line in self.stdout.splitlines()]


def eventually(attempt, pause_s=0.05):
    """Repeats `attempt` until it raises nothing, and returns its result. The pauses grow, because
    only the attempts cost real time."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            return attempt()
        except Finding as finding:
            if finding.kind in FINAL or time.monotonic() > deadline:
                raise
        except Refused as reason:
            expect(time.monotonic() <= deadline, "stuck", reason)
        time.sleep(pause_s)
        pause_s = min(1.5 * pause_s, PAUSE_S_MAX)


def expect(holds, kind, text):
    if not holds:
        raise Finding(kind, text)


def operators_disk(number):
    """Returns the disk and its folder."""
    disk = MODEL.hosts[OPERATOR_HOST].disks[number]
    folder = model.disk_folder(OPERATOR_HOST, number)
    HARDWARE["cloud"].apply_to_disk(disk)
    folder.mkdir(parents=True, exist_ok=True)
    return disk, folder


class Site:
    """It runs from the beginning. Its fourth node is no controller, and runs once it is added."""

    def __init__(self, name, size, drawn, programs, story):
        self.name, self.size, self.story, self.place = name, size, story, PLACES[name]
        self.store_disk, stores = operators_disk(STORE_DISKS[name])
        self.vault_disk, vaults = operators_disk(VAULT_DISK)
        self.store, self.vault = stores / "store", vaults / name
        for folder in self.store, self.vault, *(ROOT / str(host) for host in self.place.hosts):
            shutil.rmtree(folder, ignore_errors=True)
        self.store.mkdir()
        settings = SETTINGS | {"remote.storage.url": f"file://{self.store}",
                               "default.replication.factor": size,
                               "min.insync.replicas": min(size, 2)}
        settings = dict(drawn.rare) | settings
        settings |= KEY if "backups" in drawn.subjects else {}
        self.cluster = Cluster(
            dataclasses.replace(plan.draw_usual(drawn.seed), nodes=size, voters=size, disks=1,
                                hardware=drawn.hardware, settings=settings, released=()),
            programs, story.of(name), self.place)
        self.harms = Harms(self.cluster)
        for number in self.place.ids:
            with self.cluster.add(starts=False).file.open("a") as file:
                file.write(f"process.roles={'broker,controller' if number <= size else 'broker'}\n"
                           "schema.registry.listener="
                           f"http://{self.place.address(number)}:{REGISTRY_PORT}\n")
            self.wipe(number)
        self.nodes, self.was_restored = list(range(1, size + 1)), False
        self.has_restored_mirrors = False  # from a restore until the next failback
        self.start(*self.nodes)
        self.settle()

    # ---- nodes

    def node(self, number):
        return self.cluster.nodes[number]

    def running(self):
        return [number for number, node in self.cluster.nodes.items() if not node.holds]

    def addresses(self):
        return {number: (self.place.address(number), BROKER_PORT) for number in self.place.ids}

    def bootstrap(self):
        return self.cluster.brokers(self.running())

    def data(self, number):
        return self.node(number).folders[0] / "logs"

    def file(self, number):
        return self.node(number).file

    def wipe(self, number):
        shutil.rmtree(self.data(number), ignore_errors=True)
        model.recount(self.data(number).parent)

    def start(self, *numbers):
        for number in numbers:
            if self.node(number).holds:
                self.node(number).release()
        for number in numbers:
            eventually(lambda: self.millrace("topic", "list", "-b", self.cluster.brokers([number])))

    def end(self, cuts_power=False):
        for node in map(self.node, self.running()):
            node.cut_power() if cuts_power else node.kill()

    # ---- commands

    def millrace(self, *words, text="", limit_s=None, host=OPERATOR_HOST):
        """Runs a command, and kills it after `limit_s`."""
        expect(not self.story.findings, "crash", "the story has the finding")
        words, name = [*map(str, words)], f"command-{next(COMMANDS)}"
        given, *outputs = (ROOT / f"{name}.{ending}" for ending in ("in", "out", "errors"))
        given.write_text(text)
        process = Process(host, [self.cluster.programs.for_commands, *words], outputs[0],
                          {"TMPDIR": str(ROOT)}, outputs[1], given)
        status = process.wait(limit_s or 2 * PATIENCE_S)
        process.kill()
        done = Done(*(file.read_text(errors="replace") for file in outputs))
        said = (done.stderr + done.stdout).strip()
        if status is None:
            raise Interrupted() if limit_s else Finding("hang", f"{' '.join(words)}: {said}")
        expect(status in (0, 1, 3) and (said or not status), "command",
               f"{' '.join(words)}: status {status}: {said}")
        if status:
            raise Refused(f"{' '.join(words[:3])}: {said}")
        return done

    def run(self, *words, **how):
        return self.millrace(*words, "--json", "-b", self.bootstrap(), **how)

    def ask(self, *words, **how):
        """Runs a command that may be refused. Returns its lines."""
        return self.run(*words, **how).rows()

    def do(self, *words):
        """Repeats a command that has to work."""
        return eventually(lambda: self.ask(*words))

    def complaint(self, *words):
        """Returns what a check has to say, or "" if its status is 0."""
        try:
            self.millrace(*words)
        except Refused as said:
            return str(said)
        return ""

    def doctor(self):
        return self.complaint("doctor", "-b", self.bootstrap())

    def registry(self, method, path, body=None, done=()):
        """Repeats a request that has to work. The error codes in `done` say that it did before."""
        def attempt():
            conn = http.client.HTTPConnection(self.place.address(self.running()[0]), REGISTRY_PORT,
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
        time.sleep(REST_S)

    def await_point(self):
        """Waits for a restore point that began after this call. Returns the time of the call."""
        seen, began_at = set(), time.monotonic()

        def look():
            seen.add(self.ask("tier", "status")[0].get("restore_point"))
            expect(len(seen - {None}) > 2, "stuck", f"{self.name} writes no restore points")
        eventually(look, pause_s=POINT_S)
        return began_at
