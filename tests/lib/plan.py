"""Decides which tests tests/run runs, and in which order.

    plan.py BUILD_DIR main|all|long [arguments of ctest]

It writes one ctest file for the tests of all builds, and gives the chosen ones the label `chosen`.
It prints what they need: their builds, `python` for tests/requirements.txt, and `tools` for the
packages of `deploy/install --tests`.

Only the program is built before the first test. The rest of each build is a test, `build_NAME`, for
which the others wait. So the compiler works while tests with nodes wait for their timers.
"""
import os
import pathlib
import re
import sys

import long_tests
import sanitized
from ctests import Test, adding, names_of, setting, tests_of
from places import cost_of, placing

# The main tests. Any other test runs only with --all, or when it is asked for.
MAIN = ("unit_.*", "sim(_[a-z]+)?_seeds", "sim_files", "sim.*_(found|known_to_fail)_.*",
        "clients_main", "sidebyside", "transactions", "disk_power", "cluster_acls",
        "cluster_compaction", "cluster_consumer_groups", "cluster_coordinators", "cluster_damage",
        "cluster_first_start", "cluster_following", "cluster_kill", "cluster_recovery",
        "cluster_retention", "cluster_rolling", "cluster_voters")
# ctest's options that ask for certain tests.
ASKING = re.compile(r"-[RL](?!E$)|--(tests-regex|label-regex|rerun-failed)")
COMPUTING = {"unit", "sim"}  # labels of tests that are one program of the build
ONLY_NODES = {"cluster", "chaos", "docker"}  # labels of tests that need only the program
TARGETS = {"gcc": "all unit_tests", "asan": "sim millrace", "tsan": "millrace",
           "clang": "millrace fuzz_targets"}
TIMES = pathlib.Path(__file__).resolve().parents[1] / "times.txt"


def all_tests(build):
    plain = list(tests_of(build / "gcc"))
    return plain, [*long_tests.tests(build), *sanitized.tests(build, plain)]


def is_main(test):
    return any(re.fullmatch(pattern, test.name) for pattern in MAIN)


def expected_s(tests):
    """By name. A test that times.txt does not list is taken for a usual one of its kind."""
    lines = (line.split() for line in TIMES.read_text().splitlines() if line[:1] not in "#")
    known = {name: int(seconds) for name, seconds in lines}
    found = {}
    for test in tests:
        guess = 0.3 if re.search("(^|_)(unit|sim)_", test.name) else 20
        found[test.name] = known.get(test.name, found.get(test.twin, guess))
    return found


def builds_for(build, waiting):
    """The tests that finish the builds, one at a time. Their compilers let other tests go first."""
    for order, (name, targets) in enumerate(TARGETS.items()):
        if any(test.name.startswith(f"{name}_unit_") for test in waiting):
            targets += " unit_tests"
        if any(test.build == name for test in waiting):
            command = ["nice", "-n", "5", "ninja", "-C", build / name, *targets.split()]
            yield Test(f"build_{name}", command, ["build"],
                       {"FIXTURES_SETUP": name, "RESOURCE_LOCK": "compiler", "TIMEOUT": 3600,
                        "COST": 100000 - order})


def choose(build, scope, arguments, tests):
    selected = names_of(build, arguments)
    matching = [test for test in tests if test.name in selected]
    long = [test for test in matching if "long" in test.labels]
    matching = [test for test in matching if "long" not in test.labels]
    is_asked = any(ASKING.match(word) for word in arguments)
    if scope == "long" or (is_asked and not matching):
        return long
    if scope == "all":
        return matching
    if is_asked:
        return [test for test in matching if test.twin not in selected]
    return [test for test in matching if is_main(test)]


def needs(chosen):
    found = {test.build for test in chosen}
    for test in chosen:
        if not COMPUTING & set(test.labels):
            found |= {"python"} if is_main(test) else {"python", "tools"}
    return sorted(found)


def main():
    build, scope, arguments = pathlib.Path(sys.argv[1]), sys.argv[2], sys.argv[3:]
    plain, added = all_tests(build)
    tests = plain + added
    file = build / "CTestTestfile.cmake"
    costs = expected_s(tests)
    text = "".join([f'subdirs("{build}/gcc")\n', *map(adding, added),
                    *(setting(test.name, {"COST": cost_of(test, costs[test.name])})
                      for test in tests)])
    file.write_text(text)
    chosen = choose(build, scope, arguments, tests)
    waiting = [test for test in chosen if test.build != "gcc" or not ONLY_NODES & {*test.labels}]
    builds = list(builds_for(build, waiting))
    file.write_text("".join([
        text, *map(adding, builds),
        *(setting(test.name, {"FIXTURES_REQUIRED": test.build}) for test in waiting),
        *(setting(test.name, {"LABELS": "chosen"}) for test in chosen),
        placing(build, builds + chosen, len(os.sched_getaffinity(0)))]))
    print(*needs(chosen))


if __name__ == "__main__":
    main()
