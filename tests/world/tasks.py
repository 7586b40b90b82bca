"""The operator's planned work, done with the commands of the manual."""
import json
import random
import re
import time
from collections.abc import Callable, Sequence

from clients import Clients
from harms import Harms
from model import ROOT
from nodes import IDS, Cluster, Node, Outcome
from plan import MILD
from watch import Watch, probe, until

WORK_S = 60  # for one command, after the last harm that may hold it up
AGAIN_S = 1.0
BURST_BYTES = 4 << 20
TOPIC_SETTINGS = {"segment.ms": 1000, "segment.bytes": 1 << 20, "segment.index.bytes": 64,
                  "index.interval.bytes": 0, "preallocate": "true", "flush.messages": 1,
                  "message.timestamp.type": "LogAppendTime", "file.delete.delay.ms": 0}


class GaveUp(Exception):
    """A command did not succeed. The story has the finding."""


class Operator:
    def __init__(self, cluster: Cluster, harms: Harms, watch: Watch, clients: Clients) -> None:
        self.cluster, self.harms, self.watch, self.clients = cluster, harms, watch, clients
        self.story, self.plan = cluster.story, cluster.plan
        self.rng = random.Random(f"{self.plan.seed} operator")

    def do(self, kind: str, node: Node) -> None:
        work = {"restart": self.restart, "elect": self.elect, "move": self.move,
                "move-disk": self.move_disk, "add": self.add, "drain": self.drain,
                "replace": self.replace, "burst": self.burst, "upgrade": self.upgrade,
                "upgrade-some": self.upgrade_some, "voters": self.voters,
                "replicas": self.replicas, "cancel-move": self.cancel_move,
                "cancel-drain": self.cancel_drain, "settings": self.settings}[kind]
        if node.only_votes and kind not in ("restart", "drain", "cancel-drain"):
            node = self.cluster.nodes[self.rng.choice(self.cluster.members)]
        try:
            work(node)
        except GaveUp:
            pass

    def _was_disturbed(self, since: float) -> bool:
        """A node may need some seconds after a harm until it serves again."""
        whole_at = max(moment for moment in self.story.whole_at if moment <= since)
        start = max(whole_at, since - 10 - self.plan.later_s)
        return any(harm.kind not in MILD and harm.overlaps(start, float("inf"))
                   for harm in self.story.harms)

    def command(self, *words: object,
                is_right_refusal: Callable[[str], bool] = lambda text: False) -> Outcome:
        """A command that fails beside a harm is given again, as an operator would."""
        line, first_at = " ".join(map(str, words)), time.monotonic()
        self.story.tell(f"millrace {line}")
        while True:
            began_at = time.monotonic()
            at = self.rng.sample(self.cluster.members, len(self.cluster.members))
            outcome = self.cluster.run(*words, at=at, limit_s=WORK_S)
            if outcome.status == 0:
                self.story.tell(f"done: millrace {line}")
                return outcome
            said = " / ".join(outcome.text.splitlines()[-3:])
            self.story.tell(f"status {outcome.status}: {said}")
            if outcome.status == 1 and is_right_refusal(outcome.text):
                return outcome
            if not self._was_disturbed(began_at) or time.monotonic() > first_at + 3 * WORK_S:
                how = f"did not end in {WORK_S} s" if outcome.status is None else "failed"
                self.story.find("work", f"`millrace {line}` {how}: {said}")
                raise GaveUp()
            time.sleep(AGAIN_S)

    def restart(self, node: Node) -> None:
        # With no replica to spare, the check rightly never allows it.
        if self.plan.clients.replicas > self.plan.clients.min_isr:
            self.command("cluster", "restart-check", node.id, "--wait")
        with self.harms.doing("stop", node):
            time.sleep(self.rng.random())

    def elect(self, node: Node) -> None:
        """First another node becomes the preferred leader, so that there is something to do."""
        topic, index = self._partition()
        replicas = self.watch.latest.partitions[topic, index].replicas[::-1]
        self._move(topic, index, self._spread(replicas, self.plan.clients.replicas))
        began_at = time.monotonic()
        self.command("leader", "elect", "--yes",
                     is_right_refusal=lambda text: self._names_only_unfit_leaders(text, began_at))

    def _names_only_unfit_leaders(self, text: str, began_at: float) -> bool:
        """A preferred leader may be demoted after a harm, or still copy a replica that moves. That
        move may have ended before the command has."""
        harmed = {node for harm in self.story.harms if harm.kind not in ("far", "clock")
                  for node in harm.nodes()}
        any(self.watch.view(node) for node in self.cluster.well())

        def is_unfit(line: str) -> bool:
            named = re.search(r"preferred leader was not available for (\S+)-(\d+)", line)
            if not named or (key := (named[1], int(named[2]))) not in self.watch.latest.partitions:
                return False
            replicas = self.watch.latest.partitions[key].replicas
            return (replicas[0] in harmed or len(replicas) > self.plan.clients.replicas
                    or self.story.placements[key][-1].seen_at >= began_at)

        return all(is_unfit(line) for line in text.splitlines() if not line.startswith("elected"))

    def _partition(self) -> tuple[str, int]:
        topic = self.rng.choice(["acks1", "idempotent", *self.clients.topics])
        return topic, self.rng.choice([index for name, index in self.watch.latest.partitions
                                       if name == topic])

    def _spread(self, nodes: Sequence[int], count: int) -> tuple[int, ...]:
        """The racks take turns, as `doctor` asks."""
        racks = [self.plan.rack_of(node) for node in nodes]
        places = sorted(range(len(nodes)), key=lambda at: racks[:at].count(racks[at]))
        return tuple(nodes[at] for at in places[:count])

    def _some_brokers(self, count: int) -> tuple[int, ...]:
        return self._spread(self.rng.sample(self.cluster.members, len(self.cluster.members)), count)

    def _move(self, topic: str, index: int, to: tuple[int, ...]) -> None:
        # The last release may still show the replicas of a move that has just ended.
        is_mixed = any(node.program != self.cluster.programs.today
                       for node in self.cluster.nodes.values())
        words = ("move", "start", f"{topic}:{index}", "--to", ",".join(map(str, to)), "--yes",
                 "--wait")
        if is_mixed or self.command(*words, is_right_refusal=self._meets_balancing).status != 0:
            self.command(*words, "--replicas", len(to))

    def _meets_balancing(self, text: str) -> bool:
        """The cluster moves replicas by itself once it has grown."""
        return "is moving already" in text and len(self.cluster.nodes) > self.plan.nodes

    def move(self, node: Node) -> None:
        for _ in range(3):
            self._move(*self._partition(), self._some_brokers(self.plan.clients.replicas))

    def move_disk(self, node: Node) -> None:
        moves = [{"topic": topic, "partition": index, "replicas": state.replicas,
                  "log_dirs": [self.rng.choice(node.log_dirs) if n == node.id else "any"
                               for n in state.replicas]}
                 for (topic, index), state in self.watch.latest.partitions.items()
                 if topic in self.clients.topics and node.id in state.replicas
                 and len(state.replicas) == self.plan.clients.replicas]
        if moves:
            (ROOT / "plan.json").write_text(json.dumps({"partitions": moves}))
            self.command("move", "start", "--plan", ROOT / "plan.json", "--yes", "--wait")

    def add(self, node: Node) -> None:
        if len(self.cluster.nodes) == len(IDS):
            return
        added = self.cluster.add(only_votes=node.only_votes)
        self.story.tell(f"node {added.id} is added")
        if not until(lambda: self._has_joined(added), 2 * WORK_S):
            self.story.find("work", f"node {added.id} did not join: {added.last_words()}")
            raise GaveUp()

    def _has_joined(self, node: Node) -> bool:
        if node.only_votes:
            return probe(self.cluster.place.address(node.id), "readyz") == 200
        return node.id in self.watch.latest.brokers

    def drain(self, node: Node) -> None:
        if len(self.cluster.kin(node)) <= self.plan.voters:
            self.add(node)
        self.story.regrouped_at = min(self.story.regrouped_at, time.monotonic())
        self.command("cluster", "drain", node.id)
        self.cluster.kin(node).remove(node.id)
        node.stop()

    def replace(self, node: Node) -> None:
        """Moves to new machines, which no harm of this act touches."""
        for _ in range(min(len(self.cluster.members), 3)):
            self.add(node)
        self.drain(node)

    def voters(self, node: Node) -> None:
        """Raises their number to five, and lowers it again."""
        self.story.regrouped_at = min(self.story.regrouped_at, time.monotonic())
        for count in 5, self.plan.voters:
            self.command("cluster", "voters", count)
            time.sleep(2 * self.rng.random())

    def replicas(self, node: Node) -> None:
        """Gives a partition a replica on each broker, and then as many as before."""
        name, members = "{}:{}".format(*self._partition()), self.cluster.members
        for count in len(members), self.plan.clients.replicas:
            self.command("move", "start", name, "--replicas", count, "--yes", "--wait",
                         "--to", ",".join(map(str, self._some_brokers(count))))

    def cancel_move(self, node: Node) -> None:
        """Gives a partition one or two targets, and cancels. That may leave it more replicas, so a
        last move follows. It also leaves the throttle, if balancing moves another partition."""
        topic, index = self._partition()
        name, count = f"{topic}:{index}", self.plan.clients.replicas

        def start(*words: object) -> None:
            self.command("move", "start", name, "--replicas", count, "--yes", *words,
                         "--to", ",".join(map(str, self._some_brokers(count))))

        for _ in range(3):
            for _ in range(self.rng.randint(1, 2)):
                start(*self.rng.choice([(), ("--throttle", 1000)]))
                time.sleep(self.rng.random() ** 3)
            self.command("move", "cancel", name, "--yes")
        self.command("topic", "set", topic, "leader.replication.throttled.replicas=",
                     "follower.replication.throttled.replicas=")
        start("--wait")

    def cancel_drain(self, node: Node) -> None:
        """Interrupts a drain, which may just have ended. The node stays."""
        if len(self.cluster.kin(node)) <= self.plan.voters:
            self.add(node)
        self.story.regrouped_at = min(self.story.regrouped_at, time.monotonic())
        limit_s = self.rng.uniform(0, 5)
        self.story.tell(f"millrace cluster drain {node.id}, for at most {limit_s:.1f} s")
        self.cluster.run("cluster", "drain", node.id, at=self.cluster.members, limit_s=limit_s)
        self.command("cluster", "drain", node.id, "--cancel")

    def settings(self, node: Node) -> None:
        """Changes how a topic is stored, back and forth."""
        topic = self._partition()[0]
        for _ in range(4):
            self.command("topic", "set", topic, *(f"{name}={self.rng.choice([value, ''])}"
                                                  for name, value in TOPIC_SETTINGS.items()))
            time.sleep(2 * self.rng.random())

    def burst(self, node: Node) -> None:
        self.story.tell(f"{BURST_BYTES >> 20} MiB are written")
        self.clients.burst(BURST_BYTES)

    def _upgrade_all_but(self, kept: tuple[int, ...]) -> None:
        for node in [self.cluster.nodes[n] for n in self.cluster.members if n not in kept]:
            if node.program != self.cluster.programs.today:
                node.program = self.cluster.programs.today
                self.restart(node)
                until(self.watch.is_whole, WORK_S)

    def upgrade_some(self, node: Node) -> None:
        self._upgrade_all_but(self.plan.released)

    def upgrade(self, node: Node) -> None:
        self._upgrade_all_but(())
        self.command("cluster", "upgrade", "--yes")
