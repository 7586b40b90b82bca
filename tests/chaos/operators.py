"""Operator actions while nodes fail. Replicas and leaderships move. A guest (a broker that is not a
voter) joins with an empty disk, receives replicas, and is drained again."""
import collections
import random
import shutil
import subprocess
import threading
import time

from faults import REPLICAS, Fault
from raw import admin
from raw.wire import Closed

PAUSE_S = (0.5, 4)
DRAIN_S = 15  # a drain that takes longer is canceled
MOVED_MAX = 3  # partitions at a time


class Operators(threading.Thread):
    def __init__(self, cluster, partitions, seed, nemesis):
        """A planned leader change can lose acks=1 records, as a failure can. So these actions are
        also recorded in the history of the nemesis."""
        super().__init__(name="operators", daemon=True)
        self.cluster, self.topics, self.partitions = cluster, nemesis.topics, partitions
        self.random, self.nemesis = random.Random(f"operators {seed}"), nemesis
        self.done = collections.Counter()
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.wait(self.random.uniform(*PAUSE_S)):
            what = self.random.choice((self._move, self._move, self._elect, self._elect,
                                       self._guest))
            with self.nemesis.quiet:
                begin = time.monotonic()
                try:
                    what()
                except (OSError, Closed):
                    pass  # the response is lost, but the request may have taken effect
                self.nemesis.history.append(Fault(what.__name__, None, begin, time.monotonic()))

    def finish(self):
        self.stopping.set()
        self.join()

    def _count(self, what, went_well):
        self.done[what if went_well else f"{what} refused"] += 1

    def _anybody(self):
        return self.cluster.connect(self.random.choice(self.cluster.ids()), timeout_s=5)

    def _move(self):
        """Reassigns partitions to other replicas, or reorders them to prefer another leader."""
        nodes = self.cluster.everyone()
        replicas = {p: self.random.sample(nodes, REPLICAS)
                    for p in self.random.sample(range(self.partitions), MOVED_MAX)}
        with self._anybody() as conn:
            errors = admin.reassign(conn, self.random.choice(self.topics), replicas, 5000)
        self._count("move", not errors)

    def _elect(self):
        with self._anybody() as conn:
            errors = admin.elect_preferred(conn, self.random.choice(self.topics),
                                           list(range(self.partitions)), 5000)
        self._count("elect", 0 in errors.values())

    def _guest(self):
        if self.cluster.guest is None:
            shutil.rmtree(self.cluster.data(self.cluster.spare), ignore_errors=True)
            self.cluster.guest = self.cluster.spare
            self.cluster.spawn(self.cluster.guest)
            self._count("guest", True)
        elif self.random.random() < 0.3:
            self.cluster.kill(self.cluster.guest)
            self.cluster.spawn(self.cluster.guest)
            self._count("kill guest", True)
        else:
            self._count("drain", self._drain(self.cluster.guest))

    def _drain(self, guest):
        """Moves the guest's replicas away and stops it. If the drain fails, the guest stays."""
        drained = self._say("drain", guest)
        if drained:
            self.cluster.stop(guest)
            self.cluster.guest = None
        while not self._say("drain", guest, "--cancel"):  # frees the broker id again
            time.sleep(0.2)
        if not drained:  # the drain may have finished after the command gave up
            self.cluster.kill(guest)
            self.cluster.spawn(guest)
        return drained

    def _say(self, *words):
        properties = self.cluster.dir / f"node-{self.random.choice(self.cluster.ids())}"
        try:
            done = subprocess.run(
                [self.cluster.binary, "cluster", words[0], properties / "server.properties",
                 *map(str, words[1:])], capture_output=True, timeout=DRAIN_S, check=False)
        except subprocess.TimeoutExpired:
            return False
        return done.returncode == 0
