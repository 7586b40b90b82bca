#!/usr/bin/env python3
"""Whole builds on clean Debians, which get their packages from the mirror. Minutes each.

    tests/package/test_builds.py [-k Debian13.test_clang_Release]
"""
import functools
import pathlib
import sys
import tempfile
import unittest

import roots
from roots import FIRST_RECORD, ROUND_TRIP, Root

SKIPPED = 77
COPY = "cp -a /shared/source /src; cd /src\n"


class Builds:
    def shortDescription(self):
        return None  # the test names are enough

    @classmethod
    def setUpClass(cls):
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        roots.publish(roots.copy_source(cls.work / "shared/source"), cls.work / "shared/source.git")
        cls.tools = roots.build_tools(cls.work / "tools")

    @classmethod
    def clean(cls, suite=None):
        return Root(cls.work, roots.bootstrap(suite or cls.suite))

    @classmethod
    def with_compiler(cls):
        return Root(cls.work, cls.tools, roots.bootstrap(cls.suite))

    @classmethod
    @functools.cache
    def with_tools(cls, packages):
        root = cls.with_compiler()
        root.run(f"/shared/source/deploy/install {packages}", online=True)
        return root

    def build(self, compiler, kind):
        root = self.with_tools("" if compiler == "gcc" else compiler).copy()
        said = root.run(COPY + f"""
            CC={compiler} cmake -S . -B build -DCMAKE_BUILD_TYPE={kind}
            cmake --build build 2>&1
            cmake --install build""")
        print(*(line for line in said.splitlines() if "warning:" in line), sep="\n")
        self.assertEqual(root.run(FIRST_RECORD), "hello\n")

    def test_quickstart_from_a_git_url(self):
        """The packages are installed first, because the nodes run without the machine's network."""
        said = self.with_tools("git kcat").copy().run("""
            git clone -q file:///shared/source.git /src; cd /src
            deploy/quickstart >&2
            PATH=$PWD/build:$PATH""" + ROUND_TRIP)
        self.assertEqual(said, "hello\n")

    def test_package_installs_here_and_on_another_machine(self):
        here, other = self.with_compiler(), self.clean()
        here.run(COPY + "deploy/package --install /shared", online=True)
        other.run("apt-get update -qq; apt-get install -y /shared/millrace_*.deb", online=True)
        self.assertEqual([here.run(FIRST_RECORD), other.run(FIRST_RECORD)], ["hello\n"] * 2)

    def test_tarball_runs_on_the_newest_debian(self):
        self.with_tools("").copy().run(COPY + "deploy/package --portable /shared")
        unpack = "tar -C /usr/local --strip-components=1 -xf /shared/*.tar.gz"
        self.assertEqual(self.clean("trixie").run(unpack + FIRST_RECORD), "hello\n")


class Debian12(Builds, unittest.TestCase):
    suite = "bookworm"


class Debian13(Builds, unittest.TestCase):
    suite = "trixie"


# Debian 12 has clang 22 only among its security updates, which these roots lack.
for kind in "Debug", "Release", "RelWithDebInfo", "MinSizeRel":
    setattr(Builds, f"test_gcc_{kind}", functools.partialmethod(Builds.build, "gcc", kind))
    setattr(Debian13, f"test_clang_{kind}", functools.partialmethod(Builds.build, "clang-22", kind))


if __name__ == "__main__":
    if not roots.are_possible():
        print("skipped: this machine lets nobody mount an overlay")
        sys.exit(SKIPPED)
    unittest.main(verbosity=2)
