"""Plays an operator, and compares the cluster with the promises after each step."""
import math
import random

from story import Story

from . import steps_backups, steps_sites, steps_topics
from .compare import compare, is_well
from .promises import World
from .sites import Finding, Refused, Site, expect
from .steps import STEPS, possible
from .steps_clients import finish_jobs
from .steps_nodes import try_each_leader
from .steps_schemas import register_next
from .traffic import Traffic

MODULES = steps_backups, steps_sites, steps_topics  # importing them has filled the table


def name_of(text):
    return text.split(":")[0]


class Play:
    def __init__(self, plan, programs):
        self.plan, self.story, self.taken = plan, Story(), []
        self.world = World(lambda name, size: Site(name, size, plan, programs, self.story))

    def run(self):
        w = self.world
        try:
            w.site = w.new_site("east", self.plan.size)
            for step in self.plan.steps:
                for text in [step.text] if step.text else self._draw(step.number):
                    self._take(step.number, text)
            self.story.tell("the last checks")
            try_each_leader(w)
            finish_jobs(w)
            steps_sites.check_copy(w)
            steps_backups.check_stored(w)
        except (Finding, Refused) as problem:
            if not self.story.findings:  # a crash was found first, and is the cause
                self.story.find(getattr(problem, "kind", "refused"), str(problem))

    def summary(self):
        return " ".join(self.taken)

    def nodes(self):
        return [node for site in self.world.sites() for node in site.cluster.nodes.values()]

    def _luck(self, number, what):
        """Each candidate has its own luck, so a step mostly stays if earlier ones are left out."""
        return random.Random(f"{self.plan.seed} {number} {what}").random()

    def _choose(self, number, subjects):
        """Prefers steps that were not taken yet."""
        def rank(name):
            weight = STEPS[name].weight / 4 ** [*map(name_of, self.taken)].count(name)
            return -math.log(self._luck(number, name)) / weight

        names = [name for name, step in STEPS.items()
                 if step.subject in subjects and step.weight and possible(self.world, name)]
        name = min(names, key=rank) if self.world.has_topics() else "create"
        return min(possible(self.world, name), key=lambda text: self._luck(number, f"{text}:"))

    def _draw(self, number):
        yield (text := self._choose(number, self.plan.subjects))
        if STEPS[name_of(text)].lingers and self._luck(number, "a rest") < 0.5:
            yield "rest"
        if self._luck(number, "a schema") < 0.2:
            yield self._choose(number, ["schemas"])

    def _take(self, number, text):
        w, name = self.world, name_of(text)
        expect(text in possible(w, name), "driver", f"{text} is not possible here")
        arguments = possible(w, name)[text]
        self.taken.append(text)
        self.story.tell(f"step {number}: {text}")
        w.refusals, w.rng = set(), random.Random(f"{self.plan.seed} {number} {text}")
        w.traffic = Traffic(w)
        w.traffic.start()
        try:
            STEPS[name].run(w, *arguments)
        except Refused as reason:
            expect(any(words in str(reason) for words in w.refusals), "refused", reason)
            self.story.tell(f"refused: {reason}")
        w.traffic.finish()
        w.site.settle()
        compare(w.site, w.promises)
        w.promises.drop_unsure()
        is_well(w.site, w.lost)
        register_next(w)
