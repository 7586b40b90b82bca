#!/usr/bin/env python3
"""deploy/install and a build on clean systems that have no libraft 0.22.1. Minutes each."""
import os
import pathlib
import sys
import tempfile
import unittest

import roots
from roots import FIRST_RECORD, Root

SKIPPED = 77
UBUNTU_KEYS = "/usr/share/keyrings/ubuntu-archive-keyring.gpg"
# Not optimized, which is three times as quick.
BUILD = """
    cmake -S /shared/source -B /build -G Ninja -DCMAKE_BUILD_TYPE=None -DWERROR=ON >&2
    cmake --build /build >&2
    BUILD=/build /shared/source/deploy/package /packages >&2
    dpkg -i /packages/*.deb >&2
    rm -r /usr/local/lib/libraft.a /build
"""
APT_SOURCES = "cat /etc/apt/sources.list; ls /etc/apt/sources.list.d"


class Systems(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        roots.copy_source(self.work / "shared/source")
        self.tools = roots.build_tools(self.work / "tools")

    def assert_builds_and_serves(self, root):
        root.run(BUILD)
        self.assertNotIn("libraft", root.run("ldd /usr/bin/millrace; dpkg-query -s millrace"))
        self.assertIn("LGPL", root.run("cat /usr/share/doc/millrace/licenses/libraft-dev"))
        self.assertEqual(root.run(FIRST_RECORD), "hello\n")

    def test_debian_12_without_backports_takes_debians_source_package(self):
        root = Root(self.work, self.tools, roots.bootstrap("bookworm"))
        sources = root.run(APT_SOURCES)
        self.assertNotIn("backports", sources)
        said = root.run("/shared/source/deploy/install dpkg-dev", online=True)
        self.assertIn("the source is the distribution's source package", said)
        self.assertEqual(root.run(APT_SOURCES), sources)
        self.assertEqual(root.run("/shared/source/deploy/install"), "")  # again, without a network
        self.assert_builds_and_serves(root)

    def test_ubuntu_24_04_takes_a_named_file_beside_its_older_libraft(self):
        if not os.path.exists(UBUNTU_KEYS):
            self.skipTest("Ubuntu's keys are missing: deploy/install ubuntu-keyring")
        root = Root(self.work, self.tools, roots.bootstrap("noble"))
        roots.raft_archive(self.work / "shared/raft.tar.gz")
        said = root.run("LIBRAFT_ARCHIVE=/shared/raft.tar.gz "
                        "/shared/source/deploy/install dpkg-dev libraft-dev", online=True)
        self.assertIn("the source is /shared/raft.tar.gz", said)
        self.assert_builds_and_serves(root)


if __name__ == "__main__":
    if not roots.are_possible():
        print("skipped: this machine lets nobody mount an overlay")
        sys.exit(SKIPPED)
    unittest.main(verbosity=2)
