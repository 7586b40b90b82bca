#!/usr/bin/env python3
"""deploy/install without apt or with old tools, and libraft from its source. Only the Debian mirror
is contacted."""
import functools
import http.server
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

import roots
from roots import TOP, output

SKIPPED = 77
LIBRAFT = TOP / "deploy/libraft"


def gcc(version):
    """A line of the shell that runs this machine's GCC under another version."""
    return f'exec {shutil.which("gcc")} -U__GNUC__ -D__GNUC__={version} "$@"'


def clang(version):
    return f"{gcc(4)} -D__clang_major__={version}"


class Install(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.archive = roots.raft_archive(cls.work / "raft.tar.gz")
        cls.other = cls.work / "other.tar.gz"
        cls.other.write_bytes(cls.archive.read_bytes() + b"\0")

    def without(self, *programs):
        """Returns a PATH that has all programs of this machine but these."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.work))
        found = {program.name: program for program in pathlib.Path("/usr/bin").iterdir()}
        found |= {name: shutil.which(name) for name in ("cc", "cmake")}
        for name in found.keys() - programs:
            (folder / name).symlink_to(found[name])
        return str(folder)

    def with_scripts(self, **scripts):
        """Returns a PATH in which these programs are lines of the shell, or None: missing."""
        path = self.without("apt-get", *scripts)
        for name, line in scripts.items():
            if line is not None:
                pathlib.Path(path, name).write_text(f"#!/bin/sh\n{line}\n")
                pathlib.Path(path, name).chmod(0o755)
        return path

    def attempt(self, *command, **variables):
        done = subprocess.run(command, capture_output=True, text=True, check=False,
                              env={**roots.NO_UPSTREAM, **variables})
        return done.returncode, done.stderr

    def test_quickstart_names_each_old_tool_and_how_to_get_it_before_it_does_anything(self):
        compiler = "Millrace needs GCC 16 or clang 22, or newer. cc is {}.\n.*apt install clang-22"
        cmake = "Millrace needs CMake 4.4 or newer. cmake is {}.\n.*pipx install cmake"
        clone = self.work / "clone"
        shutil.copytree(TOP / "deploy", clone / "deploy")
        acts = dict.fromkeys(("apt-get", "dpkg-query", "sudo", "ninja"), f"touch {clone}/acted")
        for cc, version, wanted in (
                (gcc(15), "4.4.0", [compiler.format("GCC 15")]),
                (clang(21), "4.10.0", [compiler.format("clang 21")]),
                (gcc(16), "4.3.9", [cmake.format("4.3.9")]),
                (clang(22), "3.31.6", [cmake.format("3.31.6")]),
                (None, None, [compiler.format("missing"), cmake.format("missing")])):
            with self.subTest(cc=cc, cmake=version):
                path = self.with_scripts(cc=cc, cmake=version and f"echo cmake version {version}",
                                         **acts)
                status, said = self.attempt(clone / "deploy/quickstart", PATH=path, CC="")
                self.assertEqual((status, said.count("Millrace needs")), (1, len(wanted)), said)
                self.assertRegex(said, "(?s)^" + ".*".join(wanted))
                self.assertEqual(os.listdir(clone), ["deploy"])

    def test_the_compiler_that_cc_names_is_the_one_that_is_checked(self):
        path = self.with_scripts(cc=gcc(12), newer=gcc(17))
        self.assertEqual(self.attempt(TOP / "deploy/install", PATH=path, CC="newer"), (0, ""))

    def test_cmake_refuses_an_old_compiler(self):
        status, said = self.attempt("cmake", "-S", TOP, "-B", self.work / "old", CC="old",
                                    PATH=self.with_scripts(old=gcc(15)))
        self.assertEqual(status, 1)
        self.assertRegex(" ".join(said.split()), "needs GCC 16 or clang 22.*/old is GNU 15")

    def test_without_apt_it_names_what_is_missing_and_stops(self):
        modules = self.work / "modules"
        modules.mkdir()
        for folder in output("pkg-config", "--variable=pc_path", "pkg-config").strip().split(":"):
            for module in pathlib.Path(folder).glob("*.pc"):
                if module.stem not in ("libuv", "sqlite3"):
                    shutil.copy(module, modules)
        status, said = self.attempt(TOP / "deploy/install", PATH=self.without("apt-get", "ninja"),
                                    PKG_CONFIG_LIBDIR=str(modules))
        self.assertEqual((status, said.splitlines()[1:]), (1, [
            "  the program ninja (in Debian: ninja-build)",
            "  the library libuv (in Debian: libuv1-dev)",
            "  the library sqlite3 (in Debian: libsqlite3-dev)"]))

    def test_without_apt_it_goes_on_if_nothing_is_missing(self):
        self.assertEqual(self.attempt(TOP / "deploy/install", "kcat", PATH=self.without("apt-get")),
                         (0, "This system has no apt. Not checked: kcat\n"))

    def test_a_named_file_with_another_checksum_is_refused(self):
        status, said = self.attempt(LIBRAFT, self.work / "refused", LIBRAFT_ARCHIVE=str(self.other))
        self.assertEqual(status, 1)
        self.assertIn("other.tar.gz is not the archive of libraft 0.22.1", said)
        self.assertFalse((self.work / "refused").exists())

    def test_without_a_mirror_the_archive_comes_from_upstream_and_is_checked(self):
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=self.work)
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        fetched, path = self.work / "fetched", self.without("apt-get")

        def fetch(name):
            return self.attempt(LIBRAFT, "--fetch", fetched, PATH=path, no_proxy="*",
                                LIBRAFT_UPSTREAM=f"http://127.0.0.1:{server.server_port}/{name}")

        for name, cause in (("none", "404"), (self.other.name, "its SHA-256 is")):
            status, said = fetch(name)
            self.assertEqual((status, fetched.exists()), (1, False))
            self.assertRegex(said, f"(?s){cause}.*LIBRAFT_ARCHIVE=FILE")
        self.assertEqual(fetch(self.archive.name), (0, ""))
        self.assertEqual(fetched.read_bytes(), self.archive.read_bytes())

    def test_the_program_has_the_built_libraft_inside_and_serves(self):
        prefix, build = self.work / "prefix", self.work / "build"
        output(LIBRAFT, prefix,
               env={**roots.NO_UPSTREAM, "LIBRAFT_ARCHIVE": str(self.archive), "CFLAGS": "-O0 -g"})
        output("cmake", "-S", TOP, "-B", build, "-G", "Ninja", "-DTESTS=OFF",
               f"-DCMAKE_C_COMPILER_LAUNCHER={TOP}/tests/package/reuse",
               env={**os.environ, "PKG_CONFIG_PATH": str(prefix / "lib/pkgconfig")})
        output("ninja", "-C", build, "millrace")
        self.assertTrue(b"libraft/src" in (build / "millrace").read_bytes(), "another libraft")
        self.assertNotIn("libraft", output("ldd", build / "millrace"))
        said = output(TOP / "tests/lib/own_network", "bash", "-ec",
                      roots.NODE + "start millrace dev" + roots.ROUND_TRIP + "stop", cwd=self.work,
                      env={"PATH": f"{build}:/usr/bin", "HOME": str(self.work)})
        self.assertEqual(said, "hello\n")


if __name__ == "__main__":
    if shutil.which("apt-get") is None or not roots.are_possible():
        print("skipped: it needs apt and namespaces")
        sys.exit(SKIPPED)
    unittest.main()
