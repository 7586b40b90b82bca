"""Measure how long real nodes wait, on modelled disks and links and a stepped clock.

Computing takes no time on this clock, so the load of this machine does not show in the figures.
Prints a table in Markdown. The status is 1 if a case failed or cannot be trusted, and 77 if this
machine lacks something. A missed aim is no failure. stepping/README.md explains the method.
"""
import argparse
import fnmatch
import json
import math
import os
import subprocess
import sys
import time
from pathlib import Path

from cases import CASES, Aim, Figures
from hardware import HARDWARE

HERE = Path(__file__).resolve().parent
COLUMNS = {"case": 29, "build": 5, "p50 ms": 7, "p99 ms": 7, "MB/s": 5, "read": 5, "syncs/s": 7,
           "written": 7, "aim": 32, "real s": 6}
SKIPPED = 77


def setting(text: str) -> tuple[str, str]:
    key, equals, value = text.partition("=")
    if not key or not equals:
        raise argparse.ArgumentTypeError(f"{text} is not KEY=VALUE")
    return key, value


def positive(text: str) -> float:
    if not 0 < float(text) < 1e6:
        raise argparse.ArgumentTypeError(f"{text} is not a number of seconds above 0")
    return float(text)


def arguments() -> argparse.Namespace:
    lists = ["cases:", *(f"  {name:18} {case.model}: {case.what}" for name, case in CASES.items()),
             "", "models (R is a round trip between nodes, S a sync):",
             *(f"  {name:18} {model}" for name, model in HARDWARE.items())]
    parser = argparse.ArgumentParser(prog="stepped", description=__doc__, epilog="\n".join(lists),
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--binary", type=Path, action="append", metavar="PATH",
        help="a build of millrace; repeat it to compare (default: $MILLRACE, or that in build/gcc)")
    add("--only", default="*", metavar="CASES", help="names or patterns, such as 'stall,sites-*'")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE",
        help="a setting of all nodes; may be repeated")
    add("--model", choices=HARDWARE, metavar="NAME", help="use this model, and judge no aim")
    add("--consumers", type=int, default=0, metavar="N", help="each reads all of the load")
    add("--tls", action="store_true", help="for clients and between nodes")
    add("--seconds", type=positive, metavar="S", help="measure for so many modelled seconds")
    add("--drains", action="store_true",
        help="use a journal of 16 MiB, so that it is drained during a short run")
    add("--seed", type=int, default=1, help="decides the order of threads that wake together")
    add("--logs", action="store_true", help="print the nodes' logs after each case")
    args = parser.parse_args()
    if args.consumers < 0:
        parser.error("--consumers is below 0")
    default = Path(os.environ.get("MILLRACE") or HERE.parents[2] / "build" / "gcc" / "millrace")
    args.binary = [path.resolve() for path in args.binary or [default]]
    for path in args.binary:
        if not path.is_file() or not os.access(path, os.X_OK):
            parser.error(f"{path} is no program; name one with --binary")
    patterns = args.only.split(",")
    for pattern in patterns:
        if not fnmatch.filter(CASES, pattern):
            parser.error(f"no case is called {pattern}; --help lists them")
    args.only = [name for name in CASES if any(fnmatch.fnmatch(name, p) for p in patterns)]
    args.set = ({"log.journal.bytes": str(16 << 20)} if args.drains else {}) | dict(args.set)
    return args


def carries(figures: Figures) -> bool:
    return (figures.mb_s or 0) >= 0.9 * (figures.usual_mb_s or 0)


def verdict(aim: Aim, figures: Figures) -> str:
    if aim.figure == "MB/s":
        text, is_met = f"MB/s ≥ {aim.bound}", figures.mb_s >= aim.bound
    elif aim.figure == "written":
        text, is_met = f"written ≤ {aim.bound}", figures.written <= aim.bound
    elif aim.figure == "p50":
        text, is_met = f"p50 ≤ {aim.bound}", round(figures.p50, 1) <= aim.bound
    else:
        times = figures.p50 / figures.usual_p50
        text = f"{times:.2f} times {figures.usual_p50:.1f} ≤ {aim.bound}"
        is_met = times <= aim.bound
    if not carries(figures):
        text, is_met = "it carries less", False
    return f"{'met' if is_met else 'MISSED'}: {text}"


def print_row(*cells: object) -> None:
    print("|", " | ".join(f"{cell:{'<' if name in ('case', 'aim') else '>'}{width}}"
                          for cell, (name, width) in zip(cells, COLUMNS.items())), "|", flush=True)


def measure(case: str, binary: Path, settings: dict[str, str], args: argparse.Namespace) -> Figures:
    given = {"case": case, "binary": str(binary), "settings": settings, "model": args.model,
             "consumers": args.consumers, "tls": args.tls, "seconds": args.seconds,
             "logs": args.logs}
    return Figures(**json.loads(subprocess.check_output(
        [HERE.parents[1] / "world" / "enter", str(args.seed), HERE / "row.py", json.dumps(given)])))


def report(name: str, build: int, args: argparse.Namespace) -> None:
    case, binary, best_p50 = CASES[name], args.binary[build - 1], math.inf
    always = binary.parent / "tests" / "bench" / "millrace_always"
    rows = [(name, binary, args.set, None if args.model else case.aim)]
    if case.compared_mb_s and always.exists():
        rows.insert(0, (f"{name}, always", always, args.set, None))
    if case.compared_mb_s:
        rows.insert(0, (f"{name}, never", binary, args.set | {"log.journal.bytes": "0"}, None))
    for label, program, settings, aim in rows:
        began_s = time.monotonic()
        f = measure(name, program, settings, args)
        f.usual_p50, f.usual_mb_s = f.usual_p50 or best_p50, case.compared_mb_s
        best_p50 = min(best_p50, f.p50 if carries(f) else math.inf)
        numbers = ((f.p50, 1), (f.p99, 1), (f.mb_s, 1), (f.read_mb_s, 1), (f.syncs, 0),
                   (f.written, 2))
        print_row(label, build, *("" if n is None else f"{n:.{digits}f}" for n, digits in numbers),
                  verdict(aim, f) if aim else "", f"{time.monotonic() - began_s:.1f}")


def main() -> int:
    args, status = arguments(), 0
    print("These figures are modelled: real nodes on a stepped clock, without real disks or links.")
    for build, binary in enumerate(args.binary, 1):
        print(f"Build {build} is {binary}.")
    print()
    print_row(*COLUMNS)
    print_row(*("-" * width for width in COLUMNS.values()))
    for name in args.only:
        for build in range(1, len(args.binary) + 1):
            try:
                report(name, build, args)
            except subprocess.CalledProcessError as failure:
                if failure.returncode == SKIPPED:
                    return SKIPPED
                print(f"{name}, build {build}: it has no figures", file=sys.stderr)
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
