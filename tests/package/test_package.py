#!/usr/bin/env python3
"""The Debian package, the tarball and `cmake --install`, each used in a clean root."""
import json
import os
import pathlib
import platform
import re
import shutil
import sys
import tempfile
import unittest

import roots
from roots import FIRST_RECORD, NODE, ROUND_TRIP, TOP, Root, output

SKIPPED = 77
QUICKLY = {**os.environ, "CMAKE_C_COMPILER_LAUNCHER": str(TOP / "tests/package/reuse"),
           "DPKG_DEB_COMPRESSOR_TYPE": "none"}

# Edits the package's example configuration as the manual says, but for one node in place of three.
SET_UP = r"""
dpkg -i /shared/millrace_*.deb >&2
millrace secrets ~/secrets 1@localhost >&2
cp ~/secrets/node-1/* /etc/millrace/secrets/
install -D ~/secrets/admin.properties ~/.config/millrace/admin.properties
export MILLRACE_PROFILE=admin
sed -i 's/kafka1.example/localhost/; s/,2@.*//; s/\(factor\|replicas\)=./\1=1/' \
    /etc/millrace/server.properties
command_of() {
    echo setpriv --reuid=millrace --regid=millrace --init-groups
    sed -n '/^ExecStart=/{/\\$/N; s/ExecStart=//; s/\\//; p}' "/usr/lib/systemd/system/$1"
}
"""

# "Three machines" of docs/install.md. Each has a loopback address, and its own secrets and data.
THREE_NODES = r"""
dpkg -i /shared/millrace_*.deb >&2
for n in 1 2 3; do echo "127.0.0.1$n kafka$n.example" >>/etc/hosts; done
millrace secrets ~/secrets 1@kafka1.example 2@kafka2.example 3@kafka3.example >&2
for n in 1 2 3; do
    cp -a /etc/millrace /etc/millrace$n
    cp ~/secrets/node-$n/* /etc/millrace$n/secrets/
    install -d -o millrace /var/lib/millrace$n
    sed -i "s/^node.id=1/node.id=$n/; /^advertised/s/kafka1/kafka$n/
        /^listeners/s|://|&kafka$n.example|g; s|/millrace|&$n|" /etc/millrace$n/server.properties
    exec {said}< <(exec setpriv --reuid=millrace --regid=millrace --init-groups \
        millrace server /etc/millrace$n/server.properties --announce serving)
    nodes[n]=$! announcements[n]=$said
done
for said in "${announcements[@]}"; do read -r -t 60 -u "$said"; done
admin() { millrace "$@" -b kafka2.example:9092 --command-config ~/secrets/admin.properties; }
echo hello | admin produce greetings >&2
admin cluster status --json
kill "${nodes[1]}"
wait "${nodes[1]}"
echo again | admin produce greetings >&2
admin consume greetings --exit | sort
"""


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """The Debian package is built from a git URL, in a clone with a space in its path."""
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.shared = cls.work / "shared"
        cls.plain, cls.source = roots.copy_source(cls.work / "plain"), cls.work / "a clone"
        roots.publish(cls.plain, cls.work / "millrace.git")
        output("git", "clone", "--depth=1", f"file://{cls.work}/millrace.git", cls.source)
        output(cls.source / "deploy/package", cls.shared, env=QUICKLY)
        (deb,) = cls.shared.glob("*.deb")
        cls.with_libraries = roots.assemble(cls.work / "libraries",
                                            output("dpkg-deb", "-f", deb, "Depends").strip())

    def install(self, prefix):
        staged = pathlib.Path(tempfile.mkdtemp(dir=self.work))
        output("cmake", "--install", self.source / "build-package", "--prefix", prefix,
               env={**os.environ, "DESTDIR": str(staged)})
        return staged

    def test_package_keeps_records_and_settings_over_an_upgrade_and_records_over_a_purge(self):
        out = Root(self.work, self.with_libraries).run(NODE + SET_UP + f"""
            start $(command_of millrace.service)
            {ROUND_TRIP}
            dpkg -i /shared/millrace_*.deb >&2
            kill -0 $node && echo "an upgrade stops nothing"
            stop
            start $(command_of millrace.service)
            millrace consume greetings --exit
            install -d -o millrace /var/lib/millrace-snapshot
            $(command_of millrace-snapshot.service)
            stop
            dpkg --purge millrace >&2
            ls /var/lib/millrace
        """)
        self.assertIn("hello\nan upgrade stops nothing\nhello\n", out)
        self.assertIn("written to /var/lib/millrace-snapshot/metadata.sqlite", out)
        self.assertIn("greetings-0", out)

    def test_package_runs_three_nodes_and_serves_without_one(self):
        status, *records = Root(self.work, self.with_libraries).run(THREE_NODES).splitlines()
        states = {broker["id"]: broker["state"] for broker in json.loads(status)["brokers"]}
        self.assertEqual(states, {1: "up", 2: "up", 3: "up"})
        self.assertEqual(records, ["again", "hello"])

    def test_tarball_from_a_copy_without_git_needs_glibc_alone(self):
        output(self.plain / "deploy/package", "--portable", self.shared, env=QUICKLY)
        root = Root(self.work, roots.assemble(self.work / "bare"))
        root.run("mkdir -p /usr/local; tar -C /usr/local --strip-components=1 -xf /shared/*.tar.gz")
        self.assertEqual(root.run(FIRST_RECORD), "hello\n")
        needed = re.findall(r"(\w+)\.so\S* =>", root.run("ldd /usr/local/bin/millrace"))
        self.assertEqual(set(needed) - {"libm"}, {"libc"})
        licenses = root.run("ls /usr/local/share/doc/millrace/licenses").split()
        self.assertLessEqual({"console", "libraft-dev", "libssl-dev", "libuv1-dev"}, set(licenses))

    def test_cmake_installs_the_program_with_its_manual_and_completions(self):
        staged = self.install("/usr/local")
        self.assertEqual(Root(self.work, staged, self.with_libraries).run(FIRST_RECORD), "hello\n")
        share = staged / "usr/local/share"
        self.assertIn("millrace server", (share / "man/man1/millrace.1").read_text())
        for name in ("bash-completion/completions/millrace", "zsh/site-functions/_millrace",
                     "fish/vendor_completions.d/millrace.fish"):
            self.assertIn("__complete", (share / name).read_text())
        for page in (TOP / "docs").rglob("*"):
            self.assertTrue((share / "doc/millrace" / page.relative_to(TOP)).exists(), page)

    @unittest.skipUnless(platform.machine() == "x86_64", "it reads the instructions of x86-64")
    def test_the_packaged_program_is_hardened(self):
        """libraft is hardened by itself, so this looks at the handlers of requests. The package
        has no names of functions; the program from which it was made has."""
        (deb,) = self.shared.glob("*.deb")
        output("dpkg-deb", "-x", deb, self.work / "unpacked")
        program = self.work / "unpacked/usr/bin/millrace"
        headers = output("readelf", "-W", "--program-headers", "--dynamic", program)
        for wanted in r"GNU_RELRO", r"GNU_STACK .* RW ", r"Flags:.* NOW", r"Flags:.* PIE":
            self.assertRegex(headers, wanted)
        code = output("objdump", "-d", "--no-show-raw-insn", program)
        at = dict(re.findall(r"^ *([0-9a-f]+):\t(.*)$", code, re.M))
        symbols = output("nm", "-S", self.source / "build-package/millrace")
        handlers = [[at.get(f"{address:x}", "") for address in
                     range(int(start, 16), int(start, 16) + int(size, 16))]
                    for start, size in re.findall(r"^(\w+) (\w+) T handle_", symbols, re.M)]
        self.assertGreater(len(handlers), 80)
        self.assertEqual({handler[0].strip() for handler in handlers}, {"endbr64"})
        called = set(re.findall(r"<(\w+)@plt>", " ".join(map(" ".join, handlers))))
        self.assertIn("__stack_chk_fail", called)
        self.assertNotIn("snprintf", called)
        self.assertIn("__snprintf_chk", called)
        # A larger frame is taken page by page, so that it cannot jump over the guard page.
        frames = [int(size, 16) for size in re.findall(r"sub +\$0x([0-9a-f]{1,8}),%rsp", code)]
        self.assertEqual(max(frames), 4096)

    @unittest.skipUnless(shutil.which("systemd-analyze"), "systemd is not installed")
    def test_systemd_accepts_the_units_and_finds_the_service_confined(self):
        prefix = self.work / "prefix"
        output("cmake", "--install", self.source / "build-package", "--prefix", prefix)
        units = prefix / "lib/systemd/system"
        output("systemd-analyze", "verify", "--recursive-errors=no", *units.iterdir())
        said = output("systemd-analyze", "security", "--offline=true", units / "millrace.service")
        self.assertLess(float(re.search(r"exposure level.*: ([\d.]+)", said)[1]), 2)


if __name__ == "__main__":
    if not roots.are_possible():
        print("skipped: this machine lets nobody mount an overlay")
        sys.exit(SKIPPED)
    unittest.main(verbosity=2)
