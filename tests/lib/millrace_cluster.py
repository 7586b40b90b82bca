"""A Millrace cluster for a test. Runs deploy/cluster as a user does, and queries the nodes."""
import contextlib
import functools
import os
import pathlib
import re
import select
import signal
import ssl
import subprocess
import sys

import pidfds
import waiting
from calm import CALM
from ports import port_block
from raw import api, groups
from raw.records import batch
from raw.wire import AWAIT_IMAGE, Closed, Connection, Writer
from waiting import SLOWER

ROOT = pathlib.Path(__file__).resolve().parents[2]
SCRIPT = str(ROOT / "deploy" / "cluster")
os.environ.setdefault("MILLRACE_TEST_WAITS", "1")  # nodes check proto/base/waiting.h
os.environ.setdefault("MILLRACE_TEST_INVARIANTS", "1")  # see proto/base/under_test.h
METRICS_PASSWORD = "for-the-metrics-only"  # a secured node that a test scrapes needs it
BROKEN = re.compile(r"Sanitizer:|runtime error:|broken invariant")


def no_node_has_ended(what):
    ended = [f"node {n} of {c.dir}" for c in Cluster.live_ones for n in c.ended_unasked()]
    assert not ended, f"waiting for {what}, and {ended} ended"


waiting.WATCHES.append(no_node_has_ended)
until = functools.partial(waiting.until, passing=(OSError, Closed))  # nodes come and go


class ScriptFailed(Exception):
    """deploy/cluster failed. The message is its output."""


class Cluster:
    profile = CALM  # `settings` win over it
    live_ones = []
    is_configured_by_env = False
    marks = {}  # node -> where its log is read from

    def __init__(self, folder, **settings):
        self.dir = pathlib.Path(folder)
        self.port = port_block()
        self.settings = {key.replace("_", "."): value for key, value in settings.items()}
        self.wanted_down = set()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.end()

    @staticmethod
    def replicas_of(words):
        """A test's cluster keeps the numbers that it begins with, also with a released program."""
        if words[-2:-1] != ("up",):
            return {}
        replicas, in_sync = (3, 2) if int(words[-1]) >= 3 else (1, 1)
        return {"default.replication.factor": replicas, "min.insync.replicas": in_sync}

    def run(self, *words, timeout_s=120, env=None):
        """Runs the script and returns its output. `env` adds variables for nodes it starts."""
        self.is_configured_by_env |= any(name.startswith("KAFKA_") for name in env or ())
        settings = self.profile | self.replicas_of(words) | self.settings
        sets = [w for k, v in settings.items() for w in ("--set", f"{k}={v}")]
        done = subprocess.run(  # the python3 of PATH may be a wrapper that is slow to start
            [sys.executable, "-S", SCRIPT, "--dir", str(self.dir), "--port", str(self.port), *sets,
             *map(str, words)],
            capture_output=True, text=True, timeout=timeout_s * SLOWER, check=False,
            env={**os.environ, **(env or {})})
        if done.returncode:
            raise ScriptFailed(done.stdout + done.stderr)
        return done.stdout.strip()

    # ---- nodes

    def up(self, count=3, secure=False):
        self.run(*["--secure"] * secure, "up", count)
        Cluster.live_ones.append(self)
        self.settle_if_known()
        return self

    def kill(self, node):
        self.wanted_down.add(node)
        self.run("kill", node)

    def stop(self, node):
        self.wanted_down.add(node)
        self.run("stop", node)

    def up_again(self):
        """Starts all nodes that are not running."""
        self.run("up")
        self.wanted_down.clear()
        self.settle_if_known()

    def start(self, node, env=None):
        self.run("start", node, env=env)
        self.wanted_down.discard(node)
        self.settle_if_known(node)

    def start_only(self, node, env=None):
        """Start it without waiting until it serves."""
        with contextlib.suppress(ScriptFailed):  # the script reports that the node is not ready
            self.run("--timeout", 0, "start", node, env=env)
        self.wanted_down.discard(node)

    def pause(self, node):
        self.run("pause", node)

    def resume(self, node):
        self.run("resume", node)

    def settle(self, witness=None):
        """The barrier: waits until every running broker that `witness` takes for live has applied
        the newest metadata that any of them has now."""
        def applied(node):
            with self.connect_as_node(node) as conn:
                answer = conn.call(AWAIT_IMAGE, 0, Writer(True).i64(0).tags().done())
            return answer.i64() if answer.i16() == 0 else -1

        def indexes():
            running = [node for node in self.live() if self.state(node) == "running"]
            with self.connect_as_node(witness or running[0]) as conn:
                active = api.describe_cluster(conn).brokers
            return [applied(node) for node in running if node in active]

        newest = max(until(indexes, what="a live broker"))
        until(lambda: min(indexes(), default=-1) >= max(newest, 0),
              what="the same metadata on all nodes")

    def settle_if_known(self, witness=None):
        """Variables may have given a node other ports and keys than its file names. A single node
        that is closed to strangers is left alone, because its tests count logins and refusals."""
        if not self.is_configured_by_env and (len(self.ids()) > 1 or not self.is_closed()):
            self.settle(witness)

    def is_closed(self):
        text = "".join(path.read_text() for path in self.dir.glob("node-*/server.properties"))
        return re.search(r"(?m)^(authorizer|listener\.|inter\.broker)|SSL|SASL", text)

    def connect_as_node(self, node):
        """Only nodes may ask for the barrier. In a cluster with logins or ACLs, that takes the
        CONTROLLER port and, if it has TLS, the node's own certificate."""
        if not self.is_closed():
            return self.connect(node, timeout_s=5)
        text = (self.dir / f"node-{node}" / "server.properties").read_text()
        keys, tls = dict(re.findall(r"(?m)^([^#=\n]+)=(.*)", text)), None
        if "CONTROLLER:SSL" in keys.get("listener.security.protocol.map", ""):
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            tls.load_verify_locations(keys["ssl.truststore.location"])
            tls.load_cert_chain(keys["ssl.keystore.location"])
        address = re.search(r"CONTROLLER://([^,]*)", keys["listeners"])[1]
        return Connection(address, timeout_s=5, tls=tls)

    def end(self):
        """Kills all running nodes."""
        Cluster.live_ones = [c for c in Cluster.live_ones if c is not self]
        for node in self.ids():
            self.wanted_down.add(node)
            process = self._process(node)
            if process is not None:
                pidfds.send(process, signal.SIGKILL)
                select.select([process], [], [], 30)
                os.close(process)

    def _process(self, node):
        """Returns a pidfd of the node's process, or None. Checks the recorded start time."""
        try:
            pid, start = (self.dir / f"node-{node}" / "pid").read_text().split()
            handle = pidfds.of(int(pid))
            stat = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        except (OSError, ValueError):
            return None
        if stat[19] == start and stat[0] not in "ZX":
            return handle
        os.close(handle)
        return None

    def ids(self):
        return sorted(int(p.name.removeprefix("node-")) for p in self.dir.glob("node-*"))

    def pid(self, node):
        process = self._process(node)
        if process is None:
            return None
        os.close(process)
        return int((self.dir / f"node-{node}" / "pid").read_text().split()[0])

    def state(self, node):
        pid = self.pid(node)
        if pid is None:
            return "stopped"
        stat = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        return "paused" if stat[0] in "Tt" else "running"

    def log(self, node):
        """What the node has logged since the last mark()."""
        return self.whole_log(node, self.marks.get(node, 0))

    def whole_log(self, node, start=0):
        return (self.dir / f"node-{node}" / "log").read_bytes()[start:].decode(errors="replace")

    def mark(self):
        """From now on, log() leaves out what was logged before."""
        self.marks = {int(path.parent.name.removeprefix("node-")): path.stat().st_size
                      for path in self.dir.glob("node-*/log")}

    def data(self, node):
        return self.dir / f"node-{node}" / "data"

    def ended_unasked(self):
        return [n for n in self.ids() if n not in self.wanted_down and not self.pid(n)]

    def faults(self):
        """Lists nodes that exited unexpectedly, sanitizer reports and failed checks."""
        out = [f"node {n} ended" for n in self.ended_unasked()]
        for node in self.ids():
            found = BROKEN.search(self.whole_log(node))
            if found:
                start = max(found.start() - 200, 0)
                out.append(f"node {node} said: {self.whole_log(node)[start:][:3000]}")
        return out

    # ---- queries

    def address(self, node):
        return f"127.0.0.1:{self.port + node - 1}"

    def http_address(self, node):
        return f"127.0.0.1:{self.port + 500 + node - 1}"

    def bootstrap(self):
        return ",".join(self.address(node) for node in self.ids())

    def connect(self, node, **fields):
        return Connection(self.address(node), **fields)

    def metadata(self, node, topics=None, version=9):
        with self.connect(node, timeout_s=5) as conn:
            return api.metadata(conn, topics, version)

    def active(self, node):
        """Returns the unfenced brokers as this node sees them. Metadata would also list brokers
        that left a moment ago."""
        with self.connect(node, timeout_s=5) as conn:
            return set(api.describe_cluster(conn).brokers)

    def live(self):
        return [n for n in self.ids() if n not in self.wanted_down]

    def is_live(self, node):
        return node in self.live()

    def seen_by(self, node, topic):
        """Returns the topic's partitions by number as this node reports them; {} if unknown."""
        return self.metadata(node, [topic]).topics[0].partitions

    def partition(self, topic, partition=0, node=None):
        """One partition with a live leader, as `node` (else the first live one) sees it."""
        def look():
            p = self.seen_by(node or self.live()[0], topic).get(partition)
            return p if p and p.error == 0 and p.leader >= 0 else None
        return until(look, what=f"{topic}-{partition} with a leader")

    def leader(self, topic, partition=0):
        return self.partition(topic, partition).leader

    def await_leader(self, topic, partition=0, node=None, other_than=None, timeout_s=20):
        def look():
            p = self.seen_by(node or self.live()[0], topic).get(partition)
            return p if p and p.error == 0 and p.leader not in (-1, other_than) else None
        return until(look, timeout_s, f"a leader of {topic}-{partition}").leader

    def await_isr(self, topic, size, timeout_s=30):
        """Waits until every live node reports a leader and an ISR of `size` for each partition."""
        for node in self.live():
            until(lambda: self._has_isr(node, topic, size), timeout_s,
                  f"{topic} with an ISR of {size} in the eyes of node {node}")

    def _has_isr(self, node, topic, size):
        found = self.seen_by(node, topic)
        return found and all(p.error == 0 and p.leader >= 0 and len(p.isr) == size
                             for p in found.values())

    def controller(self):
        """Returns the active controller: a live node that also names itself as the controller."""
        def look():
            named = self.metadata(self.live()[0], []).controller
            if named not in self.live():
                return None
            return named if self.metadata(named, []).controller == named else None
        return until(look, what="an active controller")

    def coordinator(self, group):
        def look():
            with self.connect(self.live()[0], timeout_s=5) as conn:
                found = groups.find_coordinator(conn, group)
            return found if found.error == 0 and self.is_live(found.node) else None
        return until(look, what=f"a coordinator of {group}").node

    def create_topic(self, name, partitions=1, replicas=3, **configs):
        """Creates the topic, and waits until every node reports leaders and full ISRs."""
        return self._create(name, replicas, configs, partitions, replicas)

    def create_on(self, name, *replicas, **configs):
        """The same, with a list of nodes for each partition. The first of each list leads."""
        return self._create(name, len(replicas[0]), configs, -1, -1,
                            assignments=list(enumerate(replicas)))

    def _create(self, name, isr_size, configs, *counts, **places):
        configs = {key.replace("_", "."): value for key, value in configs.items()}
        spec = api.topic_spec(name, *counts, configs=configs, **places)
        with self.connect(self.live()[0]) as conn:
            answer = api.create_topics(conn, [spec])[name]
        assert answer.error == 0, f"CreateTopics {name}: {answer.error} {answer.message}"
        self.await_isr(name, isr_size)
        return name

    def write(self, topic, values, partition=0, **fields):
        """Appends one batch with acks=all. `fields` are those of `batch`, such as keys."""
        with self.connect(self.leader(topic, partition)) as conn:
            assert api.produce(conn, topic, batch(values, **fields), partition=partition).error == 0

    def commit(self, group, topic, offset):
        """Commits as a consumer that is no member, and repeats that until it is acknowledged."""
        def attempt():
            with self.connect(self.coordinator(group), timeout_s=5) as conn:
                return groups.offset_commit(conn, group, topic, offset) == 0
        until(attempt, what=f"a commit of {group}")


class Production(Cluster):
    """A cluster with production's settings, for what measures or harms real time and disks."""
    profile = {}
