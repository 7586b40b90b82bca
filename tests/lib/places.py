"""Decides which tests may run at the same time, for plan.py.

Most tests wait for their nodes more than they compute, and the others only compute. Each kind has
places of its own, so that the processors have work while nodes wait. tests/run allows fewer
tests than there are places, and those that wait go first. So the computing lasts the whole run, and
has all cores only at its end.
"""
import json
import pathlib

from ctests import Test, quoted, setting

WAITING_PER_CORE = 2
AHEAD = 10000  # more seconds than any test takes
NEVER_WAIT = {"build", "sim", "world", "tidy", "log", "clang"}  # labels


def only_computes(test: Test) -> bool:
    return bool(NEVER_WAIT & set(test.labels))


def cost_of(test: Test, seconds: float) -> float:
    """ctest starts the highest cost first, so that no long test is left for the end."""
    return seconds if only_computes(test) else AHEAD + seconds


def places_of(test: Test, cores: int) -> dict[str, int]:
    """A test that needs the waiting places of several cores has those cores to itself."""
    if only_computes(test):
        return {"computing": 1}
    wanted = test.properties.get("PROCESSORS", 1)
    waiting = min(wanted, WAITING_PER_CORE * cores)
    return {"waiting": waiting,
            "computing": waiting // WAITING_PER_CORE if wanted > WAITING_PER_CORE else 0}


def placing(folder: pathlib.Path, tests: list[Test], cores: int) -> str:
    """Writes the machine's places into the folder, and returns the lines for ctest."""
    file = folder / "places.json"
    counts = {"waiting": WAITING_PER_CORE * cores, "computing": cores}
    file.write_text(json.dumps({
        "version": {"major": 1, "minor": 0},
        "local": [{kind: [{"id": "0", "slots": count}] for kind, count in counts.items()}]}))
    lines = [f"set(CTEST_RESOURCE_SPEC_FILE {quoted(file)})\n"]
    for test in tests:
        taken = (f"{kind}:{count}" for kind, count in places_of(test, cores).items() if count)
        lines.append(setting(test.name, {"RESOURCE_GROUPS": ",".join(taken)}))
    return "".join(lines)
