"""The tests that run in the sanitizer builds, for plan.py.

They are the unit tests, the simulation, the fuzz targets, and the tests with nodes in IN_CI. All
other tests with nodes are long tests there, and so are the unit tests under ThreadSanitizer.
"""
import pathlib
import re

from ctests import Test, commands_of

HERE = pathlib.Path(__file__).resolve().parent
ENVIRONMENT = {
    "asan": "ASAN_OPTIONS=abort_on_error=0:detect_leaks=1;UBSAN_OPTIONS=print_stacktrace=1;"
            f"LSAN_OPTIONS=suppressions={HERE}/lsan.suppressions:print_suppressions=0",
    "clang": "ASAN_OPTIONS=detect_leaks=0", # libFuzzer looks for leaks itself
    # With a short history the stack of an earlier access is lost, and no suppression matches it.
    "tsan": f"TSAN_OPTIONS=halt_on_error=1:history_size=7:suppressions={HERE}/tsan.suppressions",
}
WANTED = {"asan": ["unit", "sim_seeds"], "tsan": ["unit"], "clang": ["fuzz"]}
# Slow unit tests in which ThreadSanitizer has nothing to find. They have one thread, or repeat with
# many faults what unit_coord_quorum, unit_coord_quorum_log and unit_replication_replicas do.
LEFT_OUT = re.compile(
    "tsan_unit_(.*_one_failure.*|proto_messages|broker_authorizer|"
    "replication_(every_bit|opening|comparison|tier_index|compact|share_partition|ranges)|"
    "coord_(balance|database|database_faults|metadata_random|group_.*|streams_.*))")
# These take the longest under AddressSanitizer, because they repeat one path with many faults.
LONG_UNITS = re.compile("asan_unit_(.*_one_failure.*|replication_(every_bit|journal)|"
                        "coord_quorum_moved)")
# A node that finds itself in the wrong cluster exits at once, without joining its threads.
# Some tests preload a library, for a wrong clock or a slow disk.
NODES = {"asan": ENVIRONMENT["asan"].replace("=", "=verify_asan_link_order=0:", 1),
         "tsan": ENVIRONMENT["tsan"] + ":report_thread_leaks=0"}
FOLDERS = ("cluster", "txn", "power")
# Log and replication tests have priority. Each takes half of the machine, or all of it.
# ThreadSanitizer needs all, so it has one test, for the threads of replication and groups.
IN_CI = {"asan": ("cluster/abuse", "cluster/compaction", "cluster/recovery",
                  "cluster/log_dirs", "cluster/retention", "cluster/scrub", "cluster/tiers",
                  "cluster/letters", "cluster/registry", "power/power"),
         "tsan": ("cluster/kill",)}
# For how many usual tests one counts. Nodes under ThreadSanitizer and their load need two cores.
PLACES = {"asan": 2, "tsan": 4}
CTEST_NAMES = {"cluster": "cluster", "txn": "transactions", "power": "disk"}


def without_nodes(build, name, plain):
    """The tests are known before their build exists, so that only needed builds are made."""
    built = commands_of(build / name)
    for test in plain:
        if LEFT_OUT.fullmatch(f"{name}_{test.name}"):
            continue
        if {test.name, *test.labels} & set(WANTED[name]):
            command = built.get(test.name) or [build / name / "not-built"]
            is_long = name == "tsan" or LONG_UNITS.fullmatch(f"{name}_{test.name}")
            labels = [name, "long"] if is_long else [name]
            places = 2 if "sim" in test.labels else 1  # it needs most of a core to end in time
            yield Test(f"{name}_{test.name}", command, labels,
                       {"PROCESSORS": places, "TIMEOUT": 300, "ENVIRONMENT": ENVIRONMENT[name]},
                       name, test.name)


def with_nodes(build, name):
    files = [(folder, path.stem.removeprefix("test_")) for folder in FOLDERS
             for path in sorted((HERE.parent / folder).rglob("test_*.py"))]
    environment = [NODES[name], f"MILLRACE={build}/{name}/millrace",
                   f"MILLRACE_BUILD_DIR={build}/gcc/clients", "MILLRACE_TEST_SLOWER=3",
                   "MILLRACE_KILL_ROUNDS=2"]
    for folder, file in files:
        labels = [name] if f"{folder}/{file}" in IN_CI[name] else [name, "long"]
        yield Test(f"{name}_{folder}_{file}",
                   [HERE.parent / folder / "run", "-q", f"test_{file}.py"], labels,
                   {"PROCESSORS": PLACES[name], "TIMEOUT": 600, "SKIP_RETURN_CODE": 77,
                    "ENVIRONMENT": environment}, name, f"{CTEST_NAMES[folder]}_{file}")


def fuzz_node(build):
    """Random requests to a node that has both AddressSanitizer and UndefinedBehaviorSanitizer."""
    kinds = [("fuzz_node", [], "fuzz", 300),
             ("fuzz_node_long", ["--seconds", "20", "--minutes", "5"], "long", 1800)]
    environment = [f"MILLRACE={build}/asan/millrace", f"MILLRACE_BUILD_DIR={build}/gcc/clients"]
    for name, arguments, label, timeout_s in kinds:
        yield Test(name, [HERE.parent / "fuzz/run", *arguments], [label],
                   {"PROCESSORS": 2, "TIMEOUT": timeout_s, "ENVIRONMENT": environment}, "asan")


def tests(build, plain):
    """`plain` has the tests of build/gcc."""
    for name in ENVIRONMENT:
        yield from without_nodes(build, name, plain)
    for name in IN_CI:
        yield from with_nodes(build, name)
    yield from fuzz_node(build)
