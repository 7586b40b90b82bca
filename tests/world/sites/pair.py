"""The two sites, the link between them, and the harms of both."""
import contextlib
import math
import random
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import model
from clients import batches
from harms import Harms, between
from model import MODEL, MS
from nodes import BROKER_PORT, OPERATOR_HOST, Cluster, Outcome, Place, Programs
from plan import MILD
from story import Harm, Story
from watch import Watch, until

from .plan import AMONG_NODES, TIER_SETTINGS, Plan, Step

PLACES = Place(range(1, 4), "east"), Place(range(4, 7), "west")
WHOLE_S = 120
COMMAND_S = 20  # then the operator interrupts a command, which only a harm excuses


class GaveUp(Exception):
    """The play cannot go on. The story has the finding."""


class Site:
    def __init__(self, plan: Plan, index: int, programs: Programs, story: Story) -> None:
        own, place = plan.sites[index], PLACES[index]
        if plan.has_store[index]:
            store = model.disk_folder(OPERATOR_HOST, index) / "store"
            store.mkdir(parents=True)
            own = replace(own, settings=own.settings | TIER_SETTINGS
                          | {"remote.storage.url": f"file://{store}"})
        self.name, self.plan, self.story = place.name, own, story.of(place.name)
        self.cluster = Cluster(own, programs, self.story, place)
        self.harms, self.watch = Harms(self.cluster), Watch(self.cluster)
        self.brokers = {n: (place.address(n), BROKER_PORT) for n in range(1, own.nodes + 1)
                        if n not in own.controllers}
        self.rng = random.Random(f"{plan.seed} {self.name}")
        self._known_strays: set[Path] = set()
        # What the model expects here.
        self.trimmed_to = 0
        self.renewals = 0  # how often the topic that it has under that name was created anew

    def give_up(self, rule: str, text: str) -> GaveUp:
        self.story.find(rule, text)
        return GaveUp()

    def await_whole(self) -> None:
        if not until(self.watch.is_whole, WHOLE_S, 0.25):
            raise self.give_up("not-whole", f"after {WHOLE_S} s: {self.watch.trouble()}")

    def address(self) -> str:
        return self.cluster.brokers(self.cluster.members)

    def run(self, *words: object) -> Outcome:
        members = self.cluster.members
        return self.cluster.run(*words, at=self.rng.sample(members, len(members)),
                                limit_s=COMMAND_S)

    def forget_strays(self) -> None:
        self._known_strays = set(self._strays("*"))

    def _strays(self, pattern: str) -> list[Path]:
        return sorted(path for node in self.cluster.nodes.values() for folder in node.folders
                      for path in folder.glob(f"logs/{pattern}.*-stray"))

    def set_aside(self, topic: str, index: int) -> list[batches.Batch]:
        """Returns what any replica has set aside since `forget_strays`."""
        found = []
        for folder in self._strays(f"{topic}-{index}"):
            files = sorted([*folder.glob("*.log"), *folder.glob("*.rest")])
            for file in [] if folder in self._known_strays else files:
                with contextlib.suppress(batches.Damaged):  # zeros follow the last batch
                    for batch in batches.read(file.read_bytes()):
                        found.append(batch)
        return found


class Pair:
    def __init__(self, plan: Plan, programs: Programs, story: Story) -> None:
        self.plan, self.story = plan, story
        self.sites = [Site(plan, index, programs, story) for index in (0, 1)]
        self.active, self.copy = self.sites
        self.link_harms: list[Harm] = []
        self.well_at = 0.0  # when both sites were last seen whole and equal
        self._apply()

    def turn(self) -> None:
        self.active, self.copy = self.copy, self.active

    def _apply(self) -> None:
        """The node of a link's harm is the index of the site that was the copy."""
        for index, (here, there) in enumerate([PLACES, PLACES[::-1]]):
            for link in (MODEL.links[a][b] for a in here.hosts for b in there.hosts):
                link.delay_ns = round(self.plan.distance_ms * MS)
                link.jitter_ns = link.delay_ns // 4
                link.bytes_per_s = link.loses_one_in = link.is_cut = link.closed_port = 0
                for harm in (each for each in self.link_harms if each.ended_at == math.inf):
                    if harm.kind == "apart" or harm.kind == "unheard" and harm.node != index:
                        link.is_cut = True
                    elif harm.kind == "narrow":
                        link.bytes_per_s = between(500, 20_000, harm.choice)
                    elif harm.kind == "flaky":
                        link.loses_one_in = between(4, 40, harm.choice)

    @contextlib.contextmanager
    def harming_link(self, kind: str, choice: float = 0) -> Iterator[None]:
        harm = Harm(kind, self.sites.index(self.copy), 0, choice, time.monotonic())
        self.link_harms.append(harm)
        self.story.tell(f"begins: the link is {kind}")
        self._apply()
        yield
        harm.ended_at = time.monotonic()
        self.story.tell(f"ends: the link is {kind}")
        self._apply()

    def harm(self, step: Step, site: Site | None) -> None:
        """Does one harm, from its beginning to its end. Without a site, it is that of the link."""
        time.sleep(step.at_s)
        if site is None:
            doing = self.harming_link(step.kind, step.choice)
        else:
            nodes = list(site.cluster.nodes.values())
            kind = "pause" if step.kind in AMONG_NODES and len(nodes) == 1 else step.kind
            doing = site.harms.doing(kind, nodes[int(step.choice * 10**5) % len(nodes)], 0,
                                     step.choice)
        with doing:
            time.sleep(step.lasts_s)

    def was_disturbed(self, since: float, alone: Site | None = None) -> bool:
        harms = alone.story.harms if alone else [
            *self.link_harms, *(harm for site in self.sites for harm in site.story.harms)]
        return any(harm.kind not in MILD and harm.overlaps(since, math.inf) for harm in harms)
