"""Checks places.toml against the source, and that each of its tests notices a missing sync.

    places.py table
    places.py simulated SIM_OUTAGES [PLACE ...]
    places.py stories MILLRACE_MUTANTS [PLACE ...]
"""
import os
import re
import subprocess
import sys
import tomllib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
TABLE = tomllib.loads((HERE / "places.toml").read_text())
SEEDS_MAX = 3000
SKIPPED = 77
# These only sync what they are given. So each call of one is a place, and what it calls is not.
WRAPPERS = {"real_sync", "real_sync_dir", "disk_sync", "disk_sync_dir", "fs_sync_path", "file_sync",
            "folder_sync", "index_sync", "sync_in", "sync_names"}
CALL = re.compile(r"(?:[>.]sync(?:_dir)?|\b(?:fsync|fdatasync|syncfs|msync|{}))\(".format(
    "|".join(sorted(WRAPPERS))))
PLACE = re.compile(r"\bSYNC\(\s*(\w+),")
FUNCTION = re.compile(r"^\w[^;{}]*?(\w+)\([^;{}]*\n\{\n(.*?)^\}", re.MULTILINE | re.DOTALL)


def calls_without_a_place(source: str) -> Iterator[str]:
    """Yields the function of each."""
    for function in FUNCTION.finditer(re.sub(r"/\*.*?\*/", "", source, flags=re.DOTALL)):
        for call in CALL.finditer(function[2]):
            has_place = re.search(r"\bSYNC\(\s*\w+,\s*[\w>.-]*$", function[2][:call.start()])
            if not has_place and function[1] not in WRAPPERS:
                yield function[1]


def check_table() -> Iterator[str]:
    sample = "int f(void)\n{\n    SYNC(A, fsync(1));\n    a->sync(2);\n}"
    if [*calls_without_a_place(sample)] != ["f"]:
        yield "this check does not find a sync without a place"
    used: Counter[str] = Counter()
    for file in sorted(file for top in ("broker", "cli", "coord", "proto", "replication")
                       for file in (ROOT / top).rglob("*.c")):
        used.update(PLACE.findall(source := file.read_text()))
        for function in calls_without_a_place(source):
            yield f"{file.relative_to(ROOT)}: {function}() syncs outside of SYNC()"
    listed = Counter(place for part in TABLE.values() for place in part)
    for place in sorted(used | listed):
        if (used[place], listed[place]) != (1, 1):
            yield f"{place} is {used[place]} times in the source, and {listed[place]} in the table"


def check_simulated(program: str, *places: str) -> Iterator[str]:
    for place in places or TABLE["simulated"]:
        words = [program, "--without-sync", place, "--seeds", "1", str(SEEDS_MAX)]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        print(place, done.stdout.partition("\n")[0], flush=True)
        if done.returncode != 0:
            yield f"no seed notices that {place} is left out"


def check_stories(program: str, *places: str) -> Iterator[str]:
    for place in places or TABLE["stories"]:
        words = [ROOT / "tests/world/stories/run", "test_outages.py", "-k", TABLE["stories"][place]]
        done = subprocess.run(words, capture_output=True, text=True, check=False,
                              env=os.environ | {"MILLRACE": program, "WITHOUT_SYNC": place})
        if done.returncode == SKIPPED:
            sys.exit(SKIPPED)
        print(place, *re.findall(r"^E  .*", done.stdout, re.MULTILINE)[:1], flush=True)
        if not re.search(r"^1 (failed|passed, 1 error)", done.stdout, re.MULTILINE):
            yield f"its story does not notice that {place} is left out:\n{done.stdout}{done.stderr}"


def main() -> int:
    match sys.argv[1:]:
        case ["table"]:
            faults = list(check_table())
        case ["simulated", program, *places]:
            faults = list(check_simulated(program, *places))
        case ["stories", program, *places]:
            faults = list(check_stories(program, *places))
        case _:
            faults = [__doc__]
    print(*faults, sep="\n")
    return bool(faults)


if __name__ == "__main__":
    sys.exit(main())
