"""What a seed of two sites draws. It touches nothing."""
import random
from dataclasses import dataclass, replace
from typing import NamedTuple

import plan as cluster
from clients import ClientPlan

PLAIN, TRIMMED, RENEWED, COMPACTED = "idempotent", "trimmed", "renewed", "compacted"
TIERABLE = (PLAIN, TRIMMED, COMPACTED, "jobs", "copies", "compacted-copies")
WORK = ("compacted", "transactions", "classic_group", "consumer_group", "queue")

OF_A_NODE = (*cluster.DOWN, "pause", "hang", "slow")
AMONG_NODES = ("isolate", "deaf", "unreached")
BETWEEN_SITES = ("apart", "unheard", "narrow", "flaky")
DISASTERS = ("blackout", "crash", "split", "false-alarm")
ACTIVE, COPY, LINK = "active", "copy", "link"  # as they are when the act begins

TIER_SETTINGS = {
    "remote.log.storage.system.enable": "true", "remote.storage.upload.interval.ms": 1000,
    "remote.storage.delete.delay.ms": 3000, "remote.log.manager.task.interval.ms": 500,
    "log.retention.check.interval.ms": 1000, "log.roll.ms": 2000}


class Step(NamedTuple):
    """A harm, a task of the operator, or the act's change of sides."""
    kind: str
    phase: str  # the part of the act in which it begins
    where: str = ACTIVE
    at_s: float = 0
    lasts_s: float = 0
    choice: float = 0  # from 0 to 1; decides the details
    number: int = 0


class Act(NamedTuple):
    name: str
    steps: tuple[Step, ...]

    def of(self, phase: str) -> list[Step]:
        return [step for step in self.steps if step.phase == phase]


@dataclass(frozen=True)
class Plan:
    seed: int
    sites: tuple[cluster.Plan, cluster.Plan]  # of east, which begins, and of west
    has_store: tuple[bool, bool]
    tiered: tuple[str, ...]
    work: tuple[str, ...]
    is_consistent: bool
    distance_ms: float
    acts: tuple[Act, ...]
    released = ()

    def numbers(self) -> list[int]:
        return [step.number for act in self.acts for step in act.steps]

    def only(self, numbers: list[int]) -> "Plan":
        acts = (act._replace(steps=tuple(step for step in act.steps if step.number in numbers))
                for act in self.acts)
        return replace(self, acts=tuple(act for act in acts if act.steps))


class Drawing:
    """The kinds of acts."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng

    def step(self, kind: str, phase: str, where: str = ACTIVE, at_s: float = 0,
             lasts_s: float = 0) -> Step:
        return Step(kind, phase, where, round(at_s, 3), round(lasts_s, 3), self.rng.random())

    def maybe(self, chance: float, kind: str, phase: str, where: str = ACTIVE) -> list[Step]:
        return [self.step(kind, phase, where)] if self.rng.random() < chance else []

    def harms(self, phase: str, within_s: float, counts: tuple[int, ...]) -> list[Step]:
        rng, steps = self.rng, []
        for _ in range(rng.choice(counts)):
            where = rng.choice([ACTIVE, COPY, LINK])
            kinds = BETWEEN_SITES if where == LINK else rng.choice([cluster.DOWN,
                                                                    OF_A_NODE + AMONG_NODES])
            steps.append(self.step(rng.choice(kinds), phase, where, rng.uniform(0, within_s),
                                   rng.choice([rng.uniform(0.01, 0.5), rng.uniform(0.5, 4)])))
        return steps

    def switch(self) -> list[Step]:
        return [*self.maybe(0.2, "trim", "first"), *self.harms("before", 3, (0, 0, 1, 2)),
                self.step("reverse", "change", at_s=self.rng.uniform(0, 3)),
                *self.harms("during", self.rng.choice([0.3, 1.5]), (0, 1, 1, 2)),
                *(step._replace(lasts_s=9) for step in self.maybe(0.15, "slow", "during"))]

    def disaster(self) -> list[Step]:
        return [*self.maybe(0.1, "trim", "first"), *self.maybe(0.15, "renew", "first"),
                *self.harms("before", 4, (0, 1, 2, 3)),
                self.step(self.rng.choice(DISASTERS), "change", at_s=self.rng.uniform(1, 5)),
                *(step._replace(where=COPY) for step in self.harms("during", 0.1, (0, 0, 1))
                  if step.where != LINK),
                *self.maybe(0.3, "trim", "away", COPY), *self.maybe(0.1, "renew", "away", COPY),
                *self.maybe(0.3, "trim", "back"), *self.maybe(0.4, "forget", "back"),
                *self.maybe(0.3, "two-writers", "back"),
                *self.harms("failback", self.rng.choice([0.3, 1.5]), (0, 0, 1, 2))]

    def outage(self) -> list[Step]:
        """The copy is cut off until it has said so."""
        return [self.step(self.rng.choice(BETWEEN_SITES[:2]), "change", LINK)]

    def act(self) -> Act:
        kind = self.rng.choices([self.switch, self.disaster, self.outage], [8, 11, 1])[0]
        return Act(kind.__name__, tuple(kind()))


def _draw_site(rng: random.Random, seed: int, nodes: int, common: cluster.Plan) -> cluster.Plan:
    """`common` has what a world has only once."""
    drawn, min_isr = cluster.draw_usual(rng.getrandbits(48)), min(nodes, 2)
    settings = {name: value for name, value in drawn.settings.items() if name in cluster.SETTINGS}
    settings |= cluster.draw_rare(random.Random(f"{drawn.seed} rare"))
    return replace(
        drawn, seed=seed, nodes=nodes, voters=nodes, disks=min(drawn.disks, 2), released=(),
        acts=(), hardware=rng.choice(["nvme", "nvme", "cloud"]), window_bytes=common.window_bytes,
        preempts_one_in=common.preempts_one_in, clients=ClientPlan(nodes, min_isr, 2),
        settings=settings | {"default.replication.factor": nodes, "min.insync.replicas": min_isr,
                             "auto.create.topics.enable": "false"})


def draw(seed: int) -> Plan:
    rng = random.Random(f"{seed} sites")
    sizes = rng.choices([(1, 1), (1, 3), (3, 1), (3, 3)], [14, 3, 3, 1])[0]
    east, west = (_draw_site(rng, seed, nodes, cluster.draw_usual(seed)) for nodes in sizes)
    has_store = rng.choices([(True, True), (True, False), (False, False)], [6, 1, 3])[0]
    numbers = iter(range(1, 1000))
    acts = [Drawing(rng).act()
            for _ in range(2 if sum(sizes) == 2 else rng.randint(1, 2))]
    return Plan(
        seed=seed, sites=(east, west), has_store=has_store,
        tiered=tuple(name for name in TIERABLE if has_store[0] and rng.random() < 0.5),
        work=tuple(rng.sample(WORK, rng.choice([2, 3]))), is_consistent=rng.random() < 0.5,
        distance_ms=rng.choice([1, 5, 20, 40]),
        acts=tuple(act._replace(steps=tuple(step._replace(number=next(numbers))
                                            for step in act.steps)) for act in acts))
