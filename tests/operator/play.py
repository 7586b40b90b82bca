"""Plays an operator on real nodes, and compares them with the promises after each step."""
import argparse
import collections
import dataclasses
import importlib
import itertools
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

from compare import compare
from model import World
from sites import Finding, Refused, expect
from steps import STEPS, possible
from steps_clients import finish_jobs
from steps_nodes import try_each_leader
from steps_schemas import register_next

for module in sorted(pathlib.Path(__file__).parent.glob("steps_*.py")):
    importlib.import_module(module.stem)

SUBJECTS = sorted({step.subject for step in STEPS.values()} - {"always", "schemas"})


def name_of(text):
    return text.split(":")[0]


def drawn(seed, length):
    """A seed keeps to a few subjects, so that their steps meet each other. It prefers steps that
    it has not taken yet. Steps with schemas are quick, so every seed has some in between."""
    def plan(world):
        chance, aside = random.Random(seed), random.Random(f"schemas {seed}")
        subjects = {"always", *chance.sample(SUBJECTS, chance.choice((2, 3, 3, 4, len(SUBJECTS))))}
        yield f"begin:{3 if subjects & {'nodes', 'backups'} else chance.choice((1, 3))}"
        taken = []
        for _ in range(length):
            names = [name for name, step in sorted(STEPS.items()) if step.subject in subjects and
                     possible(world, name)] if world.has_topics() else ["create"]
            weights = [STEPS[name].weight / 4 ** taken.count(name) for name in names]
            taken.append(last := chance.choices(names, weights)[0])
            yield chance.choice(sorted(possible(world, last)))
            if STEPS[last].lingers and chance.random() < 0.7:
                yield "rest"
            changes = sorted(text for name, step in STEPS.items() if step.subject == "schemas"
                             for text in possible(world, name))
            if changes and aside.random() < 0.3:
                yield aside.choice(changes)
    return plan


def given(texts, may_skip=False):
    def plan(world):
        for text in texts:
            if text in possible(world, name_of(text)):
                yield text
            elif not may_skip:
                raise Finding("steps", f"{text} is not possible here")
    return plan


@dataclasses.dataclass
class Run:
    steps: list = dataclasses.field(default_factory=list)
    refused: dict = dataclasses.field(default_factory=dict)  # reasons, by position in `steps`
    finding: Finding | None = None

    def done(self):
        return [name_of(text) for at, text in enumerate(self.steps) if at not in self.refused]


def take_steps(world, plan, run, verbose):
    for text in plan(world):
        began, name = time.monotonic(), name_of(text)
        run.steps.append(text)
        world.refusals = set()
        try:
            STEPS[name].run(world, *possible(world, name)[text])
        except Refused as reason:
            expect(any(words in str(reason) for words in world.refusals), "refused", reason)
            run.refused[len(run.steps) - 1] = reason
        world.site.settle()
        compare(world.site, world.promises)
        register_next(world)
        if verbose:
            print(f"  {time.monotonic() - began:4.1f} s  {text}")
    try_each_leader(world)
    finish_jobs(world)
    if world.copy:
        compare(world.copy, world.promises, is_copy=True)


def play(plan, options):
    run = Run()
    world = World(pathlib.Path(tempfile.mkdtemp(prefix="operator-")))
    try:
        take_steps(world, plan, run, options.verbose)
    except Finding as finding:
        run.finding = finding
    finally:
        for site in world.sites():
            site.end()
        if run.finding and options.keep:
            print(f"  The nodes' files are in {world.folder}")
        else:
            shutil.rmtree(world.folder)
    return run


def shorten(run, options):
    """Leaves out ever smaller pieces, as long as a finding of the same kind remains."""
    deadline = time.monotonic() + 60 * options.shorten
    size = len(run.steps)
    while size > 1:
        size = max(size // 3, 1)
        end = len(run.steps)
        while end > 1 and time.monotonic() < deadline:
            at = max(end - size, 1)
            shorter = play(given(run.steps[:at] + run.steps[end:], may_skip=True), options)
            if shorter.finding and shorter.finding.kind == run.finding.kind:
                run = shorter
            end = min(at, len(run.steps))
    return run


def tell_coverage(runs, verbose):
    """A pair is covered if one run did both steps in that order, and neither was refused."""
    names = sorted(STEPS.keys() - {"begin", "rest"})
    done = [[name for name in run.done() if name in names] for run in runs]
    pairs = {pair for steps in done for pair in itertools.combinations(steps, 2)}
    adjacent = {pair for steps in done for pair in itertools.pairwise(steps)}
    counts = collections.Counter(itertools.chain(*done))
    print(f"{len(runs)} runs, {counts.total()} steps. Of {len(names) ** 2} pairs of steps, "
          f"{len(pairs)} are covered (+), {len(adjacent)} of them directly in sequence (#).")
    for first in names if verbose else ():
        marks = (".+#"[((first, then) in pairs) + ((first, then) in adjacent)] for then in names)
        print(f"  {first:20}{counts[first]:4}  {' '.join(marks)}")


def plans(options):
    for text in options.steps:
        yield "steps", given(text.split())
    for seed in options.seeds:
        yield f"seed {seed}", drawn(seed, options.length)
    deadline = time.monotonic() + 60 * options.minutes
    while time.monotonic() < deadline:
        seed = random.randrange(10 ** 9)
        yield f"seed {seed}", drawn(seed, options.length)


def arguments():
    parser = argparse.ArgumentParser(prog="tests/operator/run", description=__doc__)
    add = parser.add_argument
    add("seeds", type=int, nargs="*")
    add("--minutes", type=float, default=0, help="begin fresh seeds for so long")
    add("--steps", action="append", default=[], help="play these steps, as a finding prints them")
    add("--length", type=int, default=12, help="steps of a seed (default: 12)")
    add("--shorten", type=float, default=10, metavar="MINUTES", help="for a finding (default: 10)")
    add("--keep", action="store_true", help="keep the nodes' files after a finding")
    add("-v", "--verbose", action="store_true", help="print each step")
    options = parser.parse_args()
    if not (options.seeds or options.minutes or options.steps):
        parser.error("name seeds, --minutes or --steps")
    for text in options.steps:
        if not text.startswith("begin:") or not set(map(name_of, text.split())) <= STEPS.keys():
            parser.error(f"the first step is begin, and the others are {', '.join(STEPS)}")
    return options


def main():
    options, runs = arguments(), []
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for title, plan in plans(options):
        began = time.monotonic()
        runs.append(run := play(plan, options))
        print(f"{title}, {time.monotonic() - began:.0f} s: {' '.join(run.steps)}")
        for at, reason in run.refused.items():
            print(f"  {run.steps[at]} was refused: {reason}")
        if run.finding:
            print(f"  FINDING {run.finding}")
        if run.finding and options.shorten:
            short = shorten(run, options)
            print(f"  Shortened: --steps '{' '.join(short.steps)}'\n  {short.finding}")
    tell_coverage(runs, len(runs) > 1)
    return any(run.finding for run in runs)


if __name__ == "__main__":
    sys.exit(main())
