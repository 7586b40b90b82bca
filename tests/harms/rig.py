"""Three nodes with default timeouts, on disks and links that can be harmed, and those harms."""
import contextlib
import dataclasses
import functools
import json
import re
import subprocess
import typing

import harms
from commands import await_voters
from harms import links_from, links_to
from nodes import CLIENT_PORT, QUORUM_PORT, Nodes
from slow_disk import SlowDisk

DISK_MB = 512
DEMOTED, WELL = "demoting a broker", "a demoted broker is well again"
FENCED = "this broker is fenced"


class Rig(Nodes):
    def __init__(self, folder, network, binary, two_disks=False, named=False):
        """With `named`, nodes and clients find the nodes through a name server."""
        # As with deploy/cluster, setsid gives each node a share of the CPU of its own.
        super().__init__(folder, network, binary, lambda node: ["setsid", *harms.UNPRIVILEGED])
        self.settings = {"default.replication.factor": 3, "min.insync.replicas": 2}
        self.two_disks, self.named = two_disks, named
        self.disks = {}  # by node: that of its last log folder
        self.parts = contextlib.ExitStack()

    def log_dirs(self, node):
        return [self.data(node), *([self.data(node).with_name("second")] * self.two_disks)]

    def up(self, count=None):
        for node in self.ids():
            for folder in self.log_dirs(node):
                self.disks[node] = SlowDisk(folder.parent, folder, DISK_MB, 4096)
                self.parts.callback(self.disks[node].unmount)
        if self.named:
            self.names = self.parts.enter_context(harms.names_served(self.dir, self.ids()))
        super().up()
        await_voters(self, 3)
        return self

    def end(self):
        super().end()
        self.parts.close()

    def plain_brokers(self):
        return sorted(set(self.ids()) - {self.controller()})

    def cli(self, node, *words):
        return subprocess.run([self.binary, *words, "-b", self.address(node)], text=True,
                              capture_output=True, timeout=120, check=False)

    def doctor(self, node):
        """Returns the problems that it finds."""
        done = self.cli(node, "doctor", "--json")
        found = [it["text"].replace(str(self.dir), "")
                 for it in map(json.loads, done.stdout.splitlines()) if it["finding"] == "bad"]
        return found or ([f"status {done.returncode}"] if done.returncode else [])

    def logged(self, event):
        """Returns the lines of all nodes that match, in the order of their times."""
        return sorted(line for node in self.ids() for line in self.log(node).splitlines()
                      if re.search(event, line))


@dataclasses.dataclass
class Harm:
    on: typing.Callable  # (rig, node) -> what a `with` takes
    cause: str  # what `doctor` says, as a pattern
    victims: tuple = ("broker", "controller")
    follows: bool = False  # the node may stay in the ISRs
    fatal: bool = False  # the node stops if the harm hits its metadata
    mutual: bool = False  # it is between the node and its `partner`, and either may give way
    named: bool = False
    by_chance: bool = False  # luck, or the load of the machine, decides when the node is demoted


@functools.cache  # the controller may change between the cell's question and the harm's
def partner(rig, node):
    return next(other for other in rig.plain_brokers() if other != node)


def cut(links, port):
    return lambda rig, node: harms.port_cut(links(node, rig.ids()), port)


def killed_with_bad_names(**how):
    @contextlib.contextmanager
    def harm(rig, node):
        with harms.bad_names(rig.names, rig.ids(), **how):
            rig.kill(node)
            yield
    return harm


ALL = ("broker", "controller", "disk")
HUNG, SLOW, UNREACHED = r"\bhang|\bhung", "slow", "reach|connect|answer"
HARMS = {
    "hang": Harm(lambda rig, n: rig.disks[n].waiting(), HUNG, ALL),
    "frozen": Harm(lambda rig, n: harms.frozen(rig.disks[n]), HUNG, ALL),
    "slow-500": Harm(lambda rig, n: rig.disks[n].slow(0.5), f"{SLOW}|{HUNG}", ALL),
    "slow-50": Harm(lambda rig, n: rig.disks[n].slow(0.05), SLOW, ALL, by_chance=True),
    "full": Harm(lambda rig, n: harms.full(rig.disks[n]), r"\bfull|no space", ALL),
    "read-only": Harm(lambda rig, n: harms.read_only(rig.disks[n], lambda: rig.kill(n)),
                      "read-only|input/output", ALL, fatal=True),
    "owner": Harm(lambda rig, n: harms.wrong_owner(rig.disks[n].mount_point),
                  "permission|owner", ALL, fatal=True),
    # The pause and the 2 s until a hang is noticed must be well below a demotion's 5 s.
    "flapping": Harm(lambda rig, n: harms.on_and_off(rig.disks[n].waiting, 4, 1),
                     f"{SLOW}|{HUNG}", ALL),
    "broker-port-in": Harm(cut(links_to, CLIENT_PORT), UNREACHED, follows=True),
    "broker-port-out": Harm(cut(links_from, CLIENT_PORT), UNREACHED),
    "controller-port-in": Harm(cut(links_to, QUORUM_PORT), UNREACHED),
    "controller-port-out": Harm(cut(links_from, QUORUM_PORT), UNREACHED),
    "one-way": Harm(lambda rig, n: harms.dropped([(n, partner(rig, n))]), UNREACHED, mutual=True),
    "loss": Harm(lambda rig, n: harms.lossy(n, rig.ids()), f"{UNREACHED}|{SLOW}|packets",
                 by_chance=True),
    "dns-slow": Harm(killed_with_bad_names(delay_s=2), UNREACHED, ("controller",), named=True),
    "dns-fails": Harm(killed_with_bad_names(fails=True), UNREACHED, ("controller",), named=True),
}
