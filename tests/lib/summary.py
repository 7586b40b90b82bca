"""Prints the end of tests/run: figures, what did not run, known faults, and why tests failed.

    summary.py BUILD_DIR

It reads ctest's results.xml there. Failures come last, because CI may cut the middle of its log.
"""
import pathlib
import re
import sys
import textwrap
from xml.etree import ElementTree

from ctests import names_of

LINES_MAX, CAUSES_MAX, COLUMNS_MAX = 40, 30, 200
LAST_MAX = 18  # the causes of all failures stand once more in so many lines at the end
KNOWN = "_known_to_fail_"  # in a test's name, between the simulation and the seed
# How pytest and unittest name a case that they have skipped.
SKIPPED_CASE = re.compile(r"(?m)^SKIPPED (.*)|^(.* \.\.\. skipped .*)")
# How pytest, unittest, cmocka, the sanitizers and our own programs name a failure. The nodes' logs
# often follow it, so the last lines alone would not show it.
CAUSE = re.compile(r"^(E +\S|> |_+ \w.* _+$|\S+\.py:\d+: |FAIL|ERROR|\w*Error\b|failed: |"
                   r"\[ +(ERROR|LINE|FAILED) +\])|Sanitizer|runtime error|check failed|FINDING|"
                   r"^ +#[0-3] ")


def telling_lines(output):
    """The first lines that name a cause, and then the last lines."""
    lines = [line[:COLUMNS_MAX] for line in output.splitlines() if line.strip()]
    causes = [at for at, line in enumerate(lines) if CAUSE.search(line)][:CAUSES_MAX]
    others = [at for at in range(len(lines)) if at not in causes]
    return [lines[at] for at in sorted(causes + others[len(causes) - LINES_MAX:])]


def output_of(test):
    return test.findtext("system-out", "")


def is_skipped(test):
    """ctest also calls a test skipped if its program is missing. That one has failed."""
    return any(each.get("message").startswith("SKIP_") for each in test.iter("skipped"))


def skips(test):
    reasons = ["".join(groups) for groups in SKIPPED_CASE.findall(output_of(test))]
    if is_skipped(test) and not reasons:
        return output_of(test).strip().splitlines()[-1:] or ["it gave no reason"]
    return reasons


def known_fault(test):
    """Such a test passes as long as its seed fails as tests/sim/CMakeLists.txt says."""
    if test.get("status") != "run":
        return f"no longer fails as listed in tests/sim/CMakeLists.txt: {test.get('name')}"
    program = test.get("name").partition(KNOWN)[0]
    return f"known to fail: {program}: {output_of(test).splitlines()[0]}"


def left_out(names):
    plain = sorted(name for name in names if not name.startswith(("asan_", "tsan_")))
    more = len(names) - len(plain)
    words = plain + [f"{more} tests under a sanitizer"] * (more > 0)
    return textwrap.fill("left out (tests/run --long): " + ", ".join(words), 100,
                         subsequent_indent="    ")


def summary(tests, long_names):
    for test in tests:
        yield from re.findall(r"(?m)^figure: .*", output_of(test))
    for test in tests:
        yield from (f"skipped: {test.get('name')}: {reason.removeprefix('skipped: ')}"
                    for reason in skips(test))
    if names := long_names - {test.get("name") for test in tests}:
        yield left_out(names)
    yield from (known_fault(test) for test in tests if KNOWN in test.get("name"))
    failed = [test for test in tests if test.get("status") != "run" and not is_skipped(test)]
    # If a build has failed, the tests that waited for it have nothing to tell.
    failed = [test for test in failed if test.get("name").startswith("build_")] or failed
    for test in failed:
        yield f"\n---- {test.get('name')} failed after {float(test.get('time')):.0f} s"
        yield from telling_lines(output_of(test))
    for test in failed:
        causes = [line for line in telling_lines(output_of(test)) if CAUSE.search(line)]
        yield from (f"{test.get('name')}: {line}" for line in causes[:LAST_MAX // len(failed)])
    if failed:
        yield "\nfailed: " + " ".join(test.get("name") for test in failed)


def main():
    build = pathlib.Path(sys.argv[1])
    tests = ElementTree.parse(build / "results.xml").findall("testcase")
    print(*summary(tests, names_of(build, ["-L", "^long$"])), sep="\n")


if __name__ == "__main__":
    main()
