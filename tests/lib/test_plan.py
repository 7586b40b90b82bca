#!/usr/bin/env python3
"""What tests/run chooses from the tests of a build: test_plan.py BUILD_DIR"""
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

import plan
import sanitized
import summary
from ctests import Test, adding, names_of
from places import cost_of, placing

GCC = pathlib.Path(sys.argv.pop(1)).resolve()
PLACES = 4  # on two cores
MAIN_S_MAX = 6 * 60  # what ten minutes leave after installing and building


class Plan(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.build = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (cls.build / "gcc").mkdir()
        (cls.build / "gcc/CTestTestfile.cmake").write_text(f'subdirs("{GCC}")\n')
        cls.plain, added = plan.all_tests(cls.build)
        cls.tests = [test for test in cls.plain + added if "long" not in test.labels]

    def chosen(self, scope, *arguments):
        """Returns the tests that ctest then runs, and what they need."""
        needs = subprocess.check_output(
            [sys.executable, "-B", plan.__file__, self.build, scope, *arguments], text=True)
        names = names_of(self.build, ["-L", "^chosen$", *arguments])
        self.builds = {name for name in names if name.startswith("build_")}
        return names - self.builds, needs.split()

    def expected_s(self, tests):
        seconds = plan.expected_s(self.tests)
        return sum(seconds[test.name] * test.properties.get("PROCESSORS", 1)
                   for test in tests) / PLACES

    def test_main_tests_need_one_build_and_few_packages(self):
        names, needs = self.chosen("main")
        self.assertEqual(needs, ["gcc", "python"])
        self.assertLessEqual({test.name for test in self.plain if "unit" in test.labels}, names)
        self.assertNotIn("docker_cluster", names)
        for pattern in plan.MAIN:
            self.assertTrue(any(re.fullmatch(pattern, name) for name in names), pattern)

    def test_all_leaves_out_no_test(self):
        names, needs = self.chosen("all")
        self.assertEqual(needs, ["asan", "clang", "gcc", "python", "tools", "tsan"])
        self.assertLessEqual(names_of(self.build / "gcc", []) | {
            "asan_unit_proto_crc32c", "tsan_cluster_kill", "clang_fuzz_records", "asan_sim_seeds",
            "fuzz_node"}, names)

    def test_long_runs_what_all_leaves_out(self):
        in_ci, long = self.chosen("all")[0], self.chosen("long")[0]
        self.assertEqual(long, names_of(self.build, []) - in_ci - self.builds)
        self.assertLessEqual({"store_garage", "fuzz_node_long", "tsan_cluster_acls",
                              "tsan_unit_replication_journal"}, long)
        for sanitizer, files in sanitized.IN_CI.items():
            self.assertLessEqual({f"{sanitizer}_{file.replace('/', '_')}" for file in files}, in_ci)

    def test_a_name_finds_any_test_and_needs_only_its_build(self):
        for name, needs in (("unit_proto_crc32c", ["gcc"]), ("cluster_rolling", ["gcc", "python"]),
                            ("docker_cluster", ["gcc", "python", "tools"]),
                            ("store_garage", ["gcc", "python", "tools"]),
                            ("tsan_unit_proto_crc32c", ["python", "tools", "tsan"])):
            self.assertEqual(self.chosen("main", "-R", name + "$"), ({name}, needs))

    def test_only_tests_that_need_more_than_the_program_wait_for_a_build(self):
        for name, builds in (("cluster_rolling", []), ("unit_proto_crc32c", ["build_gcc"]),
                             ("tsan_cluster_kill", ["build_tsan"])):
            self.chosen("main", "-R", f"^{name}$")
            self.assertEqual(self.builds, set(builds))

    def test_main_tests_fit_their_time(self):
        self.assertLess(self.expected_s(filter(plan.is_main, self.tests)), MAIN_S_MAX)


class Places(unittest.TestCase):
    def first_started(self, tests, cores, jobs=20):
        """The tests that ctest starts before one has ended."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        tests = [Test(name, ["true"], [name.partition("_")[0]], {"PROCESSORS": count})
                 for name, count in tests.items()]
        for at, test in enumerate(tests):
            test.properties["COST"] = cost_of(test, len(tests) - at)
        (folder / "CTestTestfile.cmake").write_text(
            "".join(map(adding, tests)) + placing(folder, tests, cores))
        output = subprocess.check_output(["ctest", "-j", str(jobs)], cwd=folder, text=True)
        return re.findall(r"Start +\d+: (\w+)", output.partition("Passed")[0])

    def test_tests_that_compute_leave_the_places_of_those_that_wait(self):
        tests = dict.fromkeys(["sim_a", "world_a", "cluster_a", "cluster_b", "cluster_c"], 1)
        self.assertEqual(self.first_started(tests, 1), ["cluster_a", "cluster_b", "sim_a"])

    def test_one_test_computes_beside_clients_and_two_compute_after_them(self):
        sims, clients = {"sim_a": 1, "sim_b": 1, "sim_c": 1}, {"clients_a": 2, "clients_b": 2}
        self.assertEqual(self.first_started(sims | clients, 2, jobs=5), [*clients, "sim_a"])
        self.assertEqual(self.first_started(sims, 2, jobs=5), ["sim_a", "sim_b"])

    def test_nothing_computes_beside_a_test_that_needs_the_machine(self):
        for cores in 1, 2:
            self.assertEqual(self.first_started({"tsan_a": 4, "sim_a": 1, "cluster_a": 1}, cores),
                             ["tsan_a"])


class Summary(unittest.TestCase):
    def lines(self, tests, long_names):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "CTestTestfile.cmake").write_text("".join(map(adding, tests)))
        subprocess.run(["ctest", "-Q", "--output-junit", "results.xml"], cwd=folder, check=False)
        results = ElementTree.parse(folder / "results.xml").findall("testcase")
        return list(summary.summary(results, long_names))

    def test_a_known_fault_is_listed_and_is_red_when_it_changes(self):
        scripts = ("echo seed 0 failed: lost; exit 1", "echo seed 1 failed: twice; exit 1", "true")
        lines = self.lines([Test(f"sim_known_to_fail_{seed}", ["sh", "-c", script], [],
                                 {"PASS_REGULAR_EXPRESSION": "failed: lost"})
                            for seed, script in enumerate(scripts)], set())
        self.assertEqual(lines[0], "known to fail: sim: seed 0 failed: lost")
        self.assertRegex(lines[2], "^no longer fails as listed .*: sim_known_to_fail_2$")
        self.assertEqual(lines[-1], "\nfailed: sim_known_to_fail_1 sim_known_to_fail_2")

    def test_it_names_what_did_not_run_and_ends_with_the_causes_of_failures(self):
        scripts = {"whole": "echo skipped: no root; exit 77",
                   "part": "echo 'SKIPPED [1] a.py:3: no npm'; echo figure: 7",
                   "red": "echo 'E  assert 1 == 2'; printf '\\033\\377'; seq 500; exit 1"}
        tests = [Test(name, ["sh", "-c", script], [], {"SKIP_RETURN_CODE": 77})
                 for name, script in scripts.items()] + [Test("unbuilt", ["./no"], [], {})]
        lines = self.lines(tests, {"part", "slow"})
        self.assertEqual(lines[:4], ["figure: 7", "skipped: whole: no root",
                                     "skipped: part: [1] a.py:3: no npm",
                                     "left out (tests/run --long): slow"])
        self.assertEqual(lines[5:45], ["E  assert 1 == 2", *map(str, range(462, 501))])
        self.assertEqual(lines[-2:], ["red: E  assert 1 == 2", "\nfailed: red unbuilt"])


if __name__ == "__main__":
    unittest.main()
