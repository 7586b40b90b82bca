"""Runs cells of the matrix of harms and victims, each on a new cluster."""
import argparse
import concurrent.futures
import fnmatch
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time

from cells import CELLS
from surroundings import disks_work

HERE = pathlib.Path(__file__).resolve().parent
OWN_NETWORK = HERE.parent / "lib" / "own_network"
ROUTINE = re.compile(r"Z INFO |WARN descriptors: fewer|manual=docs/security\.md")
LOG_LINES = 10  # of each node; CI cuts a long output


def lacking():
    needs = {"loop mounts": disks_work(), "FUSE": os.path.exists("/dev/fuse"),
             "nft in network namespaces": subprocess.run(
                 [OWN_NETWORK, "nft", "add table ip probe"], check=False).returncode == 0}
    return [what for what, there in needs.items() if not there]


def sample(names, seed):
    """Draws one cell of each harm. A cell without a choice of victims always runs."""
    drawn = {name: name for name in names if ":" not in name}
    names = [name for name in names if name not in drawn]
    for name in random.Random(seed).sample(names, len(names)):
        drawn.setdefault(name.partition(":")[0], name)
    return list(drawn.values())


def warnings_of(folder):
    """Returns the last warnings and errors of each node, without those that every start logs."""
    text = ""
    for log in sorted(folder.glob("node-*/log")):
        lines = [line for line in log.read_text(errors="replace").splitlines()
                 if not ROUTINE.search(line)]
        text += "".join(f"    {log.parent.name}: {line}\n" for line in lines[-LOG_LINES:])
    return text


def passes(name, args):
    folder, begin_s = pathlib.Path(tempfile.mkdtemp(prefix="harms-")), time.monotonic()
    done = subprocess.run(
        [OWN_NETWORK, sys.executable, HERE / "cells.py", args.binary, folder, name], text=True,
        stdout=subprocess.PIPE if args.jobs > 1 else None, stderr=subprocess.STDOUT, check=False)
    result = f"{name} {'FAILED' if done.returncode else 'passed'}"
    result += f" in {time.monotonic() - begin_s:.0f} s"
    if done.returncode or args.keep:
        warnings = warnings_of(folder) if done.returncode else ""
        result = f"{done.stdout or ''}{warnings}{result}; the logs are {folder}/node-*/log\n"
    else:
        shutil.rmtree(folder)
    print(f"{result}\n", end="", flush=True)
    return done.returncode == 0


def main():
    parser = argparse.ArgumentParser(prog="run", description=__doc__)
    parser.add_argument("cells", nargs="*", default=["*"], help="such as full:broker or 'hang:*'")
    parser.add_argument("--list", action="store_true", help="only print the cells' names")
    parser.add_argument("--sample", action="store_true", help="each harm once; the seed draws")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=1, help="cells at a time")
    parser.add_argument("--keep", action="store_true", help="keep steps and logs of passed cells")
    parser.add_argument("--binary", required=True)
    args = parser.parse_args()
    names = [name for pattern in args.cells
             for name in fnmatch.filter(CELLS, pattern) or parser.error(f"no cell is {pattern}")]
    if args.sample:
        names = sample(names, args.seed)
        print(f"seed {args.seed}", flush=True)
    if args.list:
        print("\n".join(names))
        return 0
    if missing := lacking():
        print(f"skipped: this machine has no {' and no '.join(missing)}")
        return 77
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        results = list(pool.map(lambda name: passes(name, args), names))
    failed = [name for name, passed in zip(names, results) if not passed]
    print(f"{len(failed)} of {len(names)} cells failed", *failed)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
