"""Faults of the nodes' surroundings (surroundings.py): disks, links, names and clocks."""
import random
import threading
import time

import harms
from disks import freeze
from nodes import CLIENT_PORT, QUORUM_PORT

HARM_TIMES = 2  # a harm lasts longer than other faults, so that the node is often demoted
SLOW_BYTES = 200 << 10  # per second
LATE_S = (0.01, 0.15)
JUMPS_S = (-3000, -5, 5, 3600, 86400)
STARTS_S = (-3000, 30 * 86400, 3650 * 86400)  # ahead by more than any topic's retention


class Mishaps:
    def __init__(self, cluster, surroundings, seed):
        self.cluster, self.around = cluster, surroundings
        self.random = random.Random(f"mishaps {seed}")
        self.lock = threading.Lock()  # two faults may want the same disk
        self.full = set()

    def kinds(self):
        names = {"disks": ("power", "dark", "full disk", "slow disk", "frozen", "read only",
                           "wrong owner"),
                 "syncs": ("hung syncs", "slow syncs", "fitful syncs"),
                 "filters": ("port", "port", "loss"), "dns": ("no names",),
                 "wires": ("late", "hold", "break"), "clocks": ("clock", "clock", "wrong start")}
        return [kind for name in sorted(self.around.names & set(names)) for kind in names[name]]

    def do(self, kind, victim, length_s):
        getattr(self, "_" + kind.replace(" ", "_"))(victim, length_s)

    def heal(self):
        for node in self.around.wires:
            self.around.tell_wire(node, "flow")
        for node in list(self.full):
            self._make_room(node)

    @staticmethod
    def _suffer(harm, length_s):
        with harm:
            time.sleep(HARM_TIMES * length_s)

    # ---- disks

    def _cut_power(self, nodes, length_s):
        """Drops all unsynced data. After a while the nodes restart on the same disks."""
        with self.lock:
            for node in nodes:
                self.cluster.wanted_down.add(node)
                if self.cluster.processes[node].poll() is None:
                    freeze(self.cluster.processes[node].pid)
                self.around.disks[node].cut_power()
            for node in nodes:
                self.cluster.kill(node)
            time.sleep(length_s / 4)
            for node in nodes:
                self.around.disks[node].unmount()
                self.around.disks[node].mount()
                (self.around.disks[node].mount_point / "filler").unlink(missing_ok=True)
                self.full.discard(node)
        for node in nodes:
            self.cluster.spawn(node)

    def _power(self, victim, length_s):
        self._cut_power([victim], length_s)

    def _dark(self, _victim, length_s):
        self._cut_power(self.cluster.ids(), length_s)

    def _full_disk(self, victim, length_s):
        with self.lock:
            self.around.disks[victim].fill()
            self.full.add(victim)
        time.sleep(length_s)
        self._make_room(victim)

    def _make_room(self, node):
        with self.lock:
            if node in self.full:
                self.around.disks[node].make_room()
                self.full.discard(node)

    def _slow_disk(self, victim, length_s):
        with self.lock:
            self.around.throttle(victim, SLOW_BYTES)
            time.sleep(length_s)
            self.around.throttle(victim, 0)

    def _frozen(self, victim, length_s):
        self._suffer(harms.frozen(self.around.disks[victim]), length_s)

    def _hung_syncs(self, victim, length_s):
        self._suffer(self.around.disks[victim].waiting(), length_s)

    def _slow_syncs(self, victim, length_s):
        self._suffer(self.around.disks[victim].slow(self.random.choice((0.05, 0.5))), length_s)

    def _fitful_syncs(self, victim, length_s):
        self._suffer(harms.on_and_off(self.around.disks[victim].waiting, length_s, length_s / 2),
                     2 * length_s)

    def _lose_folder(self, victim, harm, length_s):
        """The node may stop, because the folder has its metadata."""
        self.cluster.wanted_down.add(victim)
        self._suffer(harm, length_s)
        self.cluster.kill(victim)
        self.cluster.spawn(victim)

    def _read_only(self, victim, length_s):
        harm = harms.read_only(self.around.disks[victim], lambda: self.cluster.kill(victim))
        self._lose_folder(victim, harm, length_s)

    def _wrong_owner(self, victim, length_s):
        self._lose_folder(victim, harms.wrong_owner(self.cluster.data(victim)), length_s)

    # ---- filters and names

    def _port(self, victim, length_s):
        links = self.random.choice((harms.links_to, harms.links_from))(victim, self.cluster.ids())
        port = self.random.choice((CLIENT_PORT, QUORUM_PORT))
        self._suffer(harms.port_cut(links, port), length_s)

    def _loss(self, victim, length_s):
        self._suffer(harms.lossy(victim, self.cluster.ids()), length_s)

    def _no_names(self, victim, length_s):
        how = self.random.choice(({"delay_s": 2}, {"fails": True}))
        with harms.bad_names(self.around.name_server, self.cluster.ids(), **how):
            self.cluster.kill(victim)
            time.sleep(HARM_TIMES * length_s)
        self.cluster.spawn(victim)

    # ---- wires

    def _wire(self, victim, words, length_s):
        self.around.tell_wire(victim, words)
        time.sleep(length_s)
        self.around.tell_wire(victim, "flow")

    def _late(self, victim, length_s):
        self._wire(victim, f"late {self.random.uniform(*LATE_S):.3f}", length_s)

    def _hold(self, victim, length_s):
        self._wire(victim, "hold " + self.random.choice(("in", "out")), length_s)

    def _break(self, victim, length_s):
        self._wire(victim, "break", length_s / 4)

    # ---- clocks

    def _clock(self, victim, length_s):
        """The clock stays wrong until a later clock fault happens to reset it."""
        self.around.set_clock(victim, self.random.choice((0, *JUMPS_S)))
        time.sleep(length_s)

    def _wrong_start(self, victim, length_s):
        """The node starts with a wrong clock, which is set right while it runs."""
        if self.cluster.pid(victim):
            self.cluster.kill(victim)
        self.around.set_clock(victim, self.random.choice(STARTS_S))
        self.cluster.spawn(victim)
        time.sleep(2 * length_s)
        self.around.set_clock(victim, 0)
