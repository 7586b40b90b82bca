"""What a seed draws: the cluster, its clients, and what happens to them. It touches nothing."""
import random
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import NamedTuple

from clients import KINDS, ClientPlan

ACTS = 2
WHILE_WORK_LASTS = 0.0  # as a harm's duration: until the act's tasks have ended
EVERYBODY = -1  # as a step's role

# The harms. README.md says what each does.
DOWN = ("kill", "power", "stop")
DAMAGE = ("wipe", "rot")  # of a node that is down
DISKS = ("hang", "freeze", "full", "eio")
LINKS = ("isolate", "deaf", "mute", "closed", "unreached", "cut", "oneway", "lossy", "thin")
MILD = ("slow", "far", "clock")
PASSING = (*DOWN, "pause", *DISKS, *LINKS, *MILD)
HARMS = (*PASSING, *DAMAGE)
PLAIN = (*DOWN, "pause", "isolate")
TASKS = ("restart", "elect", "move", "move-disk", "add", "drain", "replace", "burst")
RARE_TASKS = ("voters", "replicas", "cancel-move", "cancel-drain", "settings")
UPGRADES = ("upgrade-some", "upgrade")

SETTINGS: dict[str, tuple[object, ...]] = {  # the first value is the usual one
    "num.network.threads": (2, 1, 3),
    "num.replica.fetchers": (0, 1, 2),
    "num.flush.threads": (32, 2),
    "log.journal.after.flushes": (256, 1, 16),
    "log.journal.bytes": (8 << 20, 2 << 20),
    "log.fill.after.flushes": (256, 4),
    "log.segment.bytes": (1 << 30, 1 << 20),
    "log.roll.ms": (604_800_000, 3000),
    "log.index.interval.bytes": (4096, 128),
    "replica.high.watermark.checkpoint.interval.ms": (5000, 500),
    "controller.quorum.snapshot.entries": (4096, 64, 256),
    "leader.imbalance.check.interval.seconds": (300, 5),
}
RARE_SETTINGS: dict[str, tuple[object, ...]] = {  # these take paths that the defaults never do
    "broker.heartbeat.interval.ms": (2000, 50),
    "auto.leader.rebalance.enable": ("false",),
    "compression.type": ("uncompressed",),
    "connection.max.in.flight": (1, 2),
    "connections.max.idle.ms": (5000,),
    "fetch.max.bytes": (16 << 10,),
    "log.flush.interval.messages": (1, 5),
    "log.flush.interval.ms": (0, 500),
    "log.index.size.max.bytes": (64,),
    "log.journal.bytes": (0,),
    "log.message.timestamp.type": ("LogAppendTime",),
    "log.open.files.max": (8, 32),
    "log.preallocate": ("true",),
    "log.retention.check.interval.ms": (500,),
    "log.scrub.interval.ms": (3000,),
    "log.segment.delete.delay.ms": (0, 1000),
    "max.incremental.fetch.session.cache.slots": (0, 1),
    "num.recovery.threads.per.data.dir": (1, 8),
    "queued.max.request.bytes": (1 << 20,),
    "replica.fetch.max.bytes": (4096,),
    "replica.fetch.response.max.bytes": (64 << 10,),
    "replica.fetch.wait.max.ms": (50, 5000),
    "replica.lag.time.max.ms": (10_000,),
    "client.memory.max.bytes": (16 << 20,),
    "controller.quorum.snapshot.entries": (16,),
    "events.max.rows": (100,),
    "log.fill.after.flushes": (0,),
    "log.index.interval.bytes": (0,),
    "log.journal.after.flushes": (0,),
    "log.roll.jitter.ms": (2000,),
    "max.request.partition.size.limit": (2,),
    "num.flush.threads": (1,),
    "replica.move.bytes.per.second": (0,),
}
RARE = 0.1  # the chance of each of those, and of each other departure from the usual cluster
IMPATIENCE = {  # by default these remedies wait for minutes, which no harm lasts
    "controller.quorum.auto.replace.ms": (1000, 3000), "auto.balance.rebuild.after.seconds": (1, 3),
    "auto.balance.check.interval.seconds": (1, 5)}
KAFKAS_TIMES = {"broker.session.timeout.ms": 9000, "broker.heartbeat.interval.ms": 2000,
                "controller.quorum.election.timeout.ms": 1000}
KAFKAS_STRETCH = 4  # with those, the steps of an act take so many times as long
KAFKAS_LATER_S = 10 + 1.75 + 2.25  # the stall time, a heartbeat, and three election timeouts


class Step(NamedTuple):
    """A harm or a task. Its role is a place in the order in which the act lines the nodes up."""
    kind: str
    role: int
    at_s: float
    lasts_s: float = WHILE_WORK_LASTS
    choice: float = 0  # from 0 to 1; decides the details, such as how slow
    number: int = 0

    @property
    def follows_write(self) -> bool:
        return int(self.choice * 10**6) % 3 == 0


class Act(NamedTuple):
    """Its steps overlap. The next act begins when the cluster has recovered."""
    name: str
    steps: tuple[Step, ...]
    choice: float  # decides the order of the nodes


@dataclass(frozen=True)
class Plan:
    seed: int
    nodes: int
    voters: int
    disks: int
    hardware: str
    preempts_one_in: int
    cold_one_in: int
    window_bytes: int
    settings: dict[str, object]
    released: tuple[int, ...]  # these keep the last release longest; none: no node has it
    clients: ClientPlan
    acts: tuple[Act, ...]
    controllers: tuple[int, ...] = ()  # these nodes only vote, and then no other does
    has_metadata_disk: bool = False  # the first disk has the metadata and no records
    racks: int = 0
    is_retuned: bool = False  # each start of a node has other settings

    @property
    def has_write_caching(self) -> bool:
        return self.clients.topic_settings.get("write.caching") == "true"

    @property
    def queues_new_segments(self) -> bool:
        """One thread syncs them one after another, and all writes wait meanwhile."""
        return self.settings.items() >= {("log.journal.bytes", 0), ("log.roll.ms", 3000),
                                         ("num.flush.threads", 1)}

    @property
    def has_kafkas_times(self) -> bool:
        return KAFKAS_TIMES.items() <= self.settings.items()

    @property
    def later_s(self) -> float:
        """How much later than by default a harm may be found."""
        return KAFKAS_LATER_S * self.has_kafkas_times

    @property
    def nodes_max(self) -> int:
        """Clients know so many addresses, and some of them never get a node."""
        added = sum({"add": 1, "drain": 1, "replace": 3}.get(step.kind, 0)
                    for act in self.acts for step in act.steps)
        return self.nodes + max(added, 4)

    def rack_of(self, node: int) -> int:
        return node % (self.racks or 1)

    def numbers(self) -> list[int]:
        return [step.number for act in self.acts for step in act.steps]

    def only(self, numbers: list[int]) -> "Plan":
        acts = (act._replace(steps=tuple(step for step in act.steps if step.number in numbers))
                for act in self.acts)
        return replace(self, acts=tuple(act for act in acts if act.steps))


class Drawing:
    """The kinds of acts."""

    def __init__(self, rng: random.Random, harms: tuple[str, ...]) -> None:
        self.rng, self.harms = rng, harms

    def step(self, kind: str, role: int, at_s: float, lasts_s: float = WHILE_WORK_LASTS) -> Step:
        return Step(kind, role, round(at_s, 3), round(lasts_s, 3), self.rng.random())

    def harm(self, among: tuple[str, ...] = PASSING) -> str:
        return self.rng.choice([kind for kind in among if kind in self.harms])

    def task(self) -> str:
        return self.rng.choice(TASKS)

    def lone(self) -> list[Step]:
        """One harm, for long enough to see what it costs and who reports it."""
        return [self.step(self.harm(), 0, 0, self.rng.uniform(7, 8))]

    def storm(self) -> list[Step]:
        uniform = self.rng.uniform
        steps = [self.step(self.harm(self.rng.choice([PASSING, DOWN])), self.rng.randrange(4),
                           uniform(0, 5), self.rng.choice([uniform(0.01, 0.5), uniform(0.5, 4)]))
                 for _ in range(self.rng.randint(2, 6))]
        return steps + [self.step(self.task(), self.rng.randrange(4), uniform(0, 4))
                        for _ in range(self.rng.randint(0, 1))]

    def blackout(self) -> list[Step]:
        """All nodes go down within a moment, and some again while they recover."""
        uniform, spread_s = self.rng.uniform, self.rng.choice([0, 0, 0.02, 2])
        kinds = self.rng.choice([("power",), ("power", "kill")])
        steps = [self.step(self.harm(kinds), role, uniform(0, spread_s),
                           spread_s + uniform(0.1, 2)) for role in range(5)]
        return steps + [step._replace(at_s=round(step.at_s + step.lasts_s + uniform(0, 1) ** 3, 3))
                        for step in self.rng.sample(steps, self.rng.randint(0, 2))]

    def outages(self) -> list[Step]:
        """The power fails again and again, also on nodes that are still starting."""
        uniform, at_s, steps = self.rng.uniform, 0.0, []
        for _ in range(self.rng.randint(3, 8)):
            role = self.rng.choice([0, 1, 2, EVERYBODY])
            steps.append(self.step("power", role, at_s, uniform(0.01, 0.3)))
            at_s += uniform(0.3, 2)
        return steps

    def work(self) -> list[Step]:
        """Planned work, beside a mild harm that stays until the work is done."""
        steps = [self.step(self.task(), 1, self.rng.choice([0, 6]))]
        if self.rng.random() < 0.7 and "slow" in self.harms:
            role = self.rng.choice([0, 0, EVERYBODY])
            steps.append(self.step("slow" if role else self.rng.choice(["slow", *MILD]), role, 0))
        return steps

    def backlog(self) -> list[Step]:
        """A node returns to records that it has missed, by a hard way. Most thin links are so thin
        that one answer takes several seconds."""
        away = [self.step(self.harm(DOWN), 0, 0, 3), self.step("burst", 0, 0.5)]
        way = self.step(self.harm(("thin", "thin", "slow", "far")), 0, 2.5)
        return [*away, way._replace(choice=way.choice ** 3) if way.kind == "thin" else way]

    def relapse(self) -> list[Step]:
        """A node has the same harm again and again. Soon after the last time, another one fails."""
        kind, times = self.harm(("hang", "full", "pause", "unreached")), self.rng.randint(1, 3)
        starts = [0, 9, 23][:times]  # each when the demotion before it has just ended
        soon_s = self.rng.choice([0.5, 3, 6.5, 6.5])
        return [*(self.step(kind, 0, at_s, 3.2) for at_s in starts),
                self.step(self.harm(DOWN), 1, starts[-1] + 3.2 + soon_s, 11)]

    def meanwhile(self) -> list[Step]:
        """One node stays harmed, while others fail for a moment. Replicas may move before that."""
        at_s, lasts_s = self.rng.uniform(3, 5), self.rng.uniform(0.5, 4)
        kind = self.harm(self.rng.choice([PLAIN, ("pause",)]))
        lasting = self.harm(self.rng.choice([PASSING, PASSING, ("unreached", "pause")]))
        return [self.step(lasting, 0, 0, at_s + lasts_s + 11),
                *(self.step(kind, role, at_s, lasts_s) for role in (1, 2)[:self.rng.randint(1, 2)]),
                *(self.step(task, 3, at_s - self.rng.uniform(0, 2))
                  for task in self.rng.choice([(), (), ("move",), ("drain",)]))]

    def everywhere(self) -> list[Step]:
        kind = self.harm(("full", "hang", "pause", "isolate", "stop"))
        return [self.step(kind, EVERYBODY, 0, self.rng.uniform(1, 6))]

    def damage(self) -> list[Step]:
        return [self.step(self.harm(DAMAGE), 0, 0, self.rng.uniform(0.1, 3))]

    def act(self, among: tuple[str, ...] = ()) -> Act:
        weights: dict[Callable[[], list[Step]], int] = {
            self.lone: 6, self.storm: 6, self.blackout: 2, self.outages: 2, self.work: 5,
            self.backlog: 1 * ("thin" in self.harms),
            self.relapse: 1, self.meanwhile: 2, self.everywhere: 1,
            self.damage: 2 * ("rot" in self.harms)}
        weights = {kind: weight for kind, weight in weights.items()
                   if kind.__name__ in among or not among}
        kind = self.rng.choices(list(weights), list(weights.values()))[0]
        return Act(kind.__name__, tuple(kind()), self.rng.random())


def _one_at_most(act: Act, kinds: tuple[str, ...]) -> Act:
    """Keeps the first step of these kinds. Beyond that, guarantees.md promises nothing."""
    more = [step for step in act.steps if step.kind in kinds][1:]
    return act._replace(steps=tuple(step._replace(role=max(step.role, 0)) if step.kind in kinds
                                    else step for step in act.steps if step not in more))


def _draw_acts(rng: random.Random, has_released: bool, replicas: int, min_isr: int,
               has_write_caching: bool) -> tuple[Act, ...]:
    # Only one copy may be damaged, and it must not be the only one. A failed sync damages a copy,
    # and so does a power cut under write.caching.
    too_much = ("eio", *DAMAGE) if has_write_caching else DAMAGE if min_isr == 1 else ()
    harms = tuple(kind for kind in HARMS if kind not in too_much)
    # The rules on reports and on progress beside a harm count on a second replica.
    names = [("outages",), ("outages", "storm", "work")] if replicas == 1 else [()] * ACTS
    acts = [Drawing(rng, harms).act(among) for among in names[has_released:]]
    if has_released:  # it cannot be mended, so it meets only the harms that it handles well
        before = Drawing(rng, PLAIN)
        some, rest = (Act(kind, (before.step(kind, 0, 0),), 0) for kind in UPGRADES)
        acts[:0] = [some, before.act(names[-1]), rest]
    for kinds in ("clock",), ("power",) if has_write_caching else ("eio",):
        acts = [_one_at_most(act, kinds) for act in acts]
    numbers = iter(range(1, 1000))
    return tuple(act._replace(steps=tuple(step._replace(number=next(numbers))
                                          for step in sorted(act.steps, key=lambda s: s.at_s)))
                 for act in acts)


def _stretched(act: Act) -> Act:
    return act._replace(steps=tuple(
        step._replace(at_s=step.at_s * KAFKAS_STRETCH, lasts_s=step.lasts_s * KAFKAS_STRETCH)
        for step in act.steps))


def draw_rare(rng: random.Random) -> dict[str, object]:
    return {name: rng.choice(values) for name, values in RARE_SETTINGS.items()
            if rng.random() < RARE}


def draw_tuning(rng: random.Random) -> dict[str, object]:
    """Leaves out the settings that the rules depend on."""
    drawn = {name: rng.choice(values) for name, values in SETTINGS.items()} | draw_rare(rng)
    return {name: value for name, value in drawn.items() if name not in KAFKAS_TIMES}


def _with_rare_task(rng: random.Random, act: Act, number: int) -> Act:
    if act.name == "lone" or any(step.kind in TASKS for step in act.steps):
        return act
    at_s = max(0, rng.choice(act.steps).at_s + rng.uniform(-0.5, 1))
    task = Drawing(rng, ()).step(rng.choice(RARE_TASKS), 0, at_s)._replace(number=number)
    return act._replace(steps=tuple(sorted((*act.steps, task), key=lambda step: step.at_s)))


def draw(seed: int) -> Plan:
    plan, rng = draw_usual(seed), random.Random(f"{seed} rare")
    if plan.released:  # it cannot be mended
        return plan
    if rng.random() < 2 * RARE:  # as most users have it
        return replace(plan, settings={name: value for name, value in plan.settings.items()
                                       if name not in SETTINGS})
    plan = replace(plan, settings=plan.settings | draw_rare(rng))
    if rng.random() < RARE:
        plan = replace(plan, settings=plan.settings | KAFKAS_TIMES,
                       acts=tuple(map(_stretched, plan.acts)))
    if rng.random() < RARE:
        plan = replace(plan, nodes=6, voters=3, controllers=(1, 2, 3))
    if rng.random() < RARE:
        plan = replace(plan, has_metadata_disk=True, disks=max(plan.disks, 2))
    if rng.random() < RARE:
        plan = replace(plan, racks=rng.choice([2, 3]))
    if rng.random() < RARE:
        plan = replace(plan, nodes=max(plan.nodes, 4), settings=plan.settings | {
            name: rng.choice(values) for name, values in IMPATIENCE.items()})
    if rng.random() < RARE:
        plan = replace(plan, is_retuned=True)
    if rng.random() < 2 * RARE:
        plan = replace(plan, acts=tuple(_with_rare_task(rng, act, max(plan.numbers()) + place)
                                        for place, act in enumerate(plan.acts, 1)))
    if random.Random(f"{seed} logins").random() < 2 * RARE:
        plan = replace(plan, clients=replace(plan.clients, has_logins=True))
    return plan


def draw_usual(seed: int) -> Plan:
    rng = random.Random(seed)
    nodes = rng.choice([3, 3, 3, 4, 4, 5])
    replicas, min_isr = rng.choice([(3, 2), (3, 2), (3, 2), (3, 1), (2, 1), (2, 2), (1, 1)])
    has_write_caching = (replicas, min_isr) == (3, 2) and rng.random() < 0.15
    released = tuple(rng.sample(range(1, nodes + 1), rng.randint(1, nodes) * (rng.random() < 0.1)))
    kinds = ("idempotent", "acks1", *rng.sample([kind for kind in KINDS
                                                 if kind not in ("idempotent", "acks1")], 2))
    acts = _draw_acts(rng, bool(released), replicas, min_isr, has_write_caching)
    has_rot = any(step.kind == "rot" for act in acts for step in act.steps)
    settings = {name: rng.choice([values[0], *values]) for name, values in SETTINGS.items()}
    if replicas == 1 and rng.random() < 0.7:  # so that the power fails beside new segments
        settings["log.roll.ms"] = 3000
    return Plan(
        seed=seed, nodes=nodes, voters=5 if nodes == 5 and rng.random() < 0.5 else 3,
        disks=rng.choice([1, 1, 2, 3]),
        hardware=rng.choice(["nvme", "nvme", "cloud", "cloud125", "spinning", "sites"]),
        preempts_one_in=rng.choice([16, 64, 256]), cold_one_in=rng.choice([0, 0, 4, 32]),
        window_bytes=rng.choice([4 << 20, 4 << 20, 128 << 10]),
        settings=settings | ({"log.scrub.interval.ms": 3000} if has_rot else {}),
        released=released,
        clients=ClientPlan(replicas=replicas, min_isr=min_isr, partitions=3, kinds=kinds,
                           topic_settings={"write.caching": "true"} if has_write_caching else {},
                           repeats_deletions=not released),  # it cannot be mended
        acts=acts)
