"""The table of steps. A step is written as its name and arguments, such as `elect:orders:2`."""
import dataclasses
from collections.abc import Callable

STEPS = {}


@dataclasses.dataclass
class Step:
    run: Callable  # changes the sites, then the promises; it may raise Refused in between
    choices: Callable  # the arguments that are possible now, as tuples
    subject: str
    weight: float
    lingers: bool  # it has effects in the background, so a rest often follows


def step(subject, choices, weight=1, lingers=False):
    def register(run):
        STEPS[run.__name__.replace("_", "-")] = Step(run, choices, subject, weight, lingers)
        return run
    return register


def possible(world, name):
    """The arguments by the step's text."""
    return {":".join(map(str, (name, *args))): args for args in STEPS[name].choices(world)}


def when(holds, *variants):
    return lambda w: ([(v,) for v in variants] or [()]) if holds(w) else []


def topics(holds=lambda topic: True, *variants):
    return lambda w: [(name, *rest) for name, topic in w.topics.items() if holds(topic)
                      for rest in [(v,) for v in variants] or [()]]
