"""What a seed draws. A step's number stands for whatever suits the state that it meets."""
import random
from dataclasses import dataclass, replace
from typing import NamedTuple

from plan import draw_rare

LENGTH = 12
SUBJECTS = ("access", "backups", "clients", "nodes", "sites", "tier", "topics")


class Step(NamedTuple):
    number: int
    text: str = ""  # of a step that was written by hand


@dataclass(frozen=True)
class Plan:
    seed: int
    size: int
    steps: tuple[Step, ...]
    subjects: tuple[str, ...] = SUBJECTS
    hardware: str = "nvme"
    rare: tuple[tuple[str, object], ...] = ()  # settings of the nodes
    released = False

    @property
    def acts(self):
        return [self]

    def numbers(self):
        return [step.number for step in self.steps]

    def only(self, numbers):
        return replace(self, steps=tuple(step for step in self.steps if step.number in numbers))


def draw(seed):
    """A seed keeps to a few subjects, so that their steps meet each other."""
    rng = random.Random(seed)
    subjects = {*rng.sample(SUBJECTS, rng.choice((1, 2, 2, 3, len(SUBJECTS)))),
                rng.choice(("backups", "backups", "topics", "clients"))}
    return Plan(seed, 3 if "nodes" in subjects else rng.choice((1, 3)),
                tuple(map(Step, range(1, LENGTH + 1))), ("always", *sorted(subjects)),
                rng.choice(("nvme", "cloud")), tuple(draw_rare(rng).items()))


def written(seed, size, texts):
    return Plan(seed, size, tuple(Step(*each) for each in enumerate(texts.split(), 1)))
