"""Runs seeds, each in a world of its own, and shortens those that have findings."""
import argparse
import concurrent.futures
import functools
import itertools
import json
import os
import queue
import shlex
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from kinds import KINDS, draw

HERE = Path(__file__).resolve().parent
BUILD = Path(os.environ.get("MILLRACE_BUILD_DIR", HERE.parents[1] / "build")).resolve()
SKIPPED = 77
REAL_S_MAX = 900  # a seed takes seconds; by now a thread spins, or waits in a way that is unknown


class Result(NamedTuple):
    seed: int
    only: list[int] | None
    findings: list[tuple[str, str]]
    story: list[str] = []
    trace: str = ""
    turns: int = 0
    seconds: float = 0
    work: object = None

    def rules(self) -> list[str]:
        return sorted({rule for rule, _ in self.findings})


@functools.cache
def last_release() -> str:
    built = subprocess.run([HERE.parent / "upgrade" / "build"], stdout=subprocess.PIPE, text=True)
    if built.returncode != 0:
        sys.exit(built.returncode)
    return built.stdout.strip()


class Runner:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.cores: queue.SimpleQueue[str] = queue.SimpleQueue()
        allowed = sorted(os.sched_getaffinity(0))
        for core in itertools.islice(itertools.cycle(allowed), options.jobs):
            self.cores.put(str(core) if options.jobs >= len(allowed) else "")

    def folder(self, seed: int, only: list[int] | None) -> Path:
        kind = f"{self.options.kind}-" * (self.options.kind != KINDS[0])
        return self.options.logs.resolve() / f"{kind}{seed}{'-shortened' * (only is not None)}"

    def play(self, seed: int, only: list[int] | None) -> Result:
        options = self.options
        given = {"kind": options.kind, "seed": seed, "only": only,
                 "today": str(options.binary.resolve()),
                 "commands": str((options.commands or options.binary).resolve()),
                 "released": last_release() if draw(options.kind, seed).released else "",
                 "variables": dict(each.split("=", 1) for each in options.variable),
                 "gdb": options.gdb, "gdb_words": shlex.split(options.gdb_options),
                 "keeps": options.verbose, "stops": options.stop,
                 "folder": str(self.folder(seed, only))}
        core = self.cores.get()
        try:
            ended = subprocess.run(
                [HERE / "enter", str(seed), HERE / "play.py", json.dumps(given)], text=True,
                stdout=subprocess.PIPE,
                env=os.environ | {"WORLD_CORE": core, "WORLD_PYTHON": sys.executable},
                timeout=None if options.gdb else REAL_S_MAX)
        except subprocess.TimeoutExpired:
            return Result(seed, only, [("endless", f"it did not end in {REAL_S_MAX} real seconds")])
        finally:
            self.cores.put(core)
        if ended.returncode == SKIPPED:
            sys.exit(SKIPPED)
        if ended.returncode != 0:
            return Result(seed, only, [("driver", f"it ended with status {ended.returncode}")])
        return Result(seed, only, **json.loads(ended.stdout))

    def shorten(self, result: Result) -> Result:
        """Leaves out whole acts, and then single steps, as long as the same rule is broken."""
        plan, rule = draw(self.options.kind, result.seed), result.findings[0][0]
        numbers = plan.numbers() if result.only is None else result.only
        acts = [[step.number for step in act.steps] for act in plan.acts]
        for left_out in [*acts[::-1], *([n] for act in acts if len(act) > 1 for n in act)]:
            fewer = [number for number in numbers if number not in left_out]
            if fewer != numbers and rule in (tried := self.play(result.seed, fewer)).rules():
                numbers, result = fewer, tried
        # Other tries may have overwritten its logs.
        return result if result.only is None else self.play(result.seed, numbers)

    def command(self, result: Result) -> str:
        words = ["tests/world/run", str(result.seed), "--binary", str(self.options.binary),
                 *(f"--variable={each}" for each in self.options.variable)]
        if self.options.commands:
            words.append(f"--commands={self.options.commands}")
        if self.options.kind != KINDS[0]:
            words.append(f"--kind={self.options.kind}")
        if result.only is not None:
            words.append("--only=" + ",".join(map(str, result.only)))
        return shlex.join(words)

    def report(self, result: Result) -> str:
        lines = [f"seed {result.seed}: {' '.join(result.rules()) or 'no finding'} "
                 f"({result.seconds:.0f} s, {result.turns} turns, trace {result.trace})"]
        if result.findings or self.options.verbose:
            lines += [f"    {line}" for line in result.story]
            lines += [f"  {rule}: {text}" for rule, text in result.findings[:5]]
            lines += [f"  the clients: {result.work}"] * self.options.verbose
            lines += [f"  logs: {self.folder(result.seed, result.only)}",
                      f"  replay: {self.command(result)}    # add --gdb NODE for a debugger"]
        return "\n".join(lines)

    def judge(self, seed: int) -> Result:
        result = self.play(seed, self.options.only)
        if self.options.twice and (again := self.play(seed, result.only)).trace != result.trace:
            result.findings.append(("replay", f"the second run has the trace {again.trace}"))
        elif result.findings and self.options.shorten and "endless" not in result.rules():
            result = self.shorten(result)
        print(self.report(result), flush=True)
        return result

    def judge_all(self, seeds: Iterator[int]) -> list[Result]:
        def work() -> list[Result]:
            results = []
            while time.monotonic() < end and (seed := next(seeds, None)) is not None:
                results.append(self.judge(seed))
            return results

        end = time.monotonic() + (self.options.hours or 1e6) * 3600
        with concurrent.futures.ThreadPoolExecutor(self.options.jobs) as pool:
            jobs = [pool.submit(work) for _ in range(self.options.jobs)]
            return [result for job in jobs for result in job.result()]


def numbers(text: str) -> list[int]:
    """Reads "3,7-9"."""
    ranges = [part.split("-") for part in text.split(",") if part]
    if any(len(ends) > 2 or int(ends[0]) > int(ends[-1]) for ends in ranges):
        raise ValueError(text)
    return [number for ends in ranges for number in range(int(ends[0]), int(ends[-1]) + 1)]


def parse(words: Iterable[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/world/run", description=__doc__)
    add = parser.add_argument
    add("seeds", nargs="?", type=numbers, help="such as 3,7-9")
    add("--kind", choices=KINDS, default=KINDS[0], help="what the seeds play")
    add("--fresh", type=int, metavar="COUNT", help="run so many new seeds")
    add("--hours", type=float, help="run new seeds for so long")
    add("--jobs", type=int, default=0, help="default: 1, and with new seeds one for each core")
    add("--binary", type=Path, default=os.environ.get("MILLRACE", "build/gcc/millrace"))
    add("--commands", type=Path, metavar="BINARY", help="for the operator, if --binary is older")
    add("--variable", action="append", default=[], metavar="NAME=VALUE", help="for the nodes")
    add("--only", type=numbers, metavar="STEPS", help="leave out all other harms and tasks")
    add("--shorten", action=argparse.BooleanOptionalAction,
        help="find the steps that matter; default: unless a seed is replayed")
    add("--twice", action="store_true", help="run each seed twice, and compare the traces")
    add("--gdb", type=int, default=0, metavar="NODE", help="attach gdb at each start of this node")
    add("--gdb-options", default="", metavar="WORDS")
    add("--stop", action="store_true", help="stop the nodes cleanly at the end")
    add("--verbose", action="store_true", help="tell each story, and keep all logs")
    add("--logs", type=Path, default=BUILD / "world", metavar="FOLDER")
    options = parser.parse_args(list(words))
    if [options.seeds, options.fresh, options.hours].count(None) != 2:
        parser.error("give seeds, --fresh or --hours")
    if not options.seeds and (options.fresh or options.hours or 0) <= 0:
        parser.error("that is no seed to run")
    for seed in options.seeds or []:
        if missing := set(options.only or []) - set(draw(options.kind, seed).numbers()):
            parser.error(f"seed {seed} has no step {min(missing)}")
    if not all("=" in each for each in options.variable):
        parser.error("--variable takes NAME=VALUE")
    if not os.access(options.binary, os.X_OK):
        parser.error(f"{options.binary} is no program; build it, or name one with --binary")
    options.jobs = options.jobs or (1 if options.seeds else len(os.sched_getaffinity(0)))
    if options.shorten is None:
        options.shorten = len(options.seeds or []) != 1
    return options


def main() -> int:
    options = parse(sys.argv[1:])
    first = int(time.time()) * 100_000
    fresh = range(first, first + (options.fresh or 100_000))
    results = Runner(options).judge_all(iter(options.seeds or fresh))
    failed = sorted(result.seed for result in results if result.findings)
    print(f"seeds: {len(results)}; with findings: {','.join(map(str, failed)) or 'none'}; "
          f"simulated: {sum(result.seconds for result in results):.0f} s; "
          f"CPU: {sum(os.times()[:4]):.0f} s")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
