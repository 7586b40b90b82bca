"""Decides which tests may run at the same time, for plan.py.

Most tests wait for their nodes more than they compute, and the others only compute. Each kind has
places of its own, so that the processors have work while nodes wait.
"""
import json
import pathlib

from ctests import Test, quoted, setting

WAITING_PER_CORE = 2
NEVER_WAIT = {"build", "sim", "world", "tidy", "log", "clang"}  # labels


def places_of(test: Test, cores: int) -> dict[str, int]:
    """A test that counts for all the waiting places of a core has that core to itself."""
    if NEVER_WAIT & set(test.labels):
        return {"computing": 1}
    waiting = min(test.properties.get("PROCESSORS", 1), WAITING_PER_CORE * cores)
    return {"waiting": waiting, "computing": waiting // WAITING_PER_CORE}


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
