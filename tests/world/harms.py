"""Does the harms to the machines, and undoes them."""
import contextlib
import random
import time
from collections.abc import Iterator

import model
from damage import rot, wipe
from hardware import HARDWARE
from model import MODEL, MS, SECOND
from nodes import BROKER_PORT, Cluster, Node
from plan import DAMAGE, DISKS, DOWN
from story import Harm

CAPACITY_BYTES = 64 << 30
TICK_NS = 100
CLIENTS_DELAY_NS = MS // 5
WRONG_BY_S = (-400 * 86400, -7200, -120, 120, 7200, 400 * 86400)


def between(low: float, high: float, choice: float) -> int:
    """Each doubling is as likely as the next."""
    return round(low * (high / low) ** choice)


def thin_bytes_per_s(choice: float) -> int:
    return between(200_000, 2_500_000, choice)


def slow_sync_ns(choice: float) -> int:
    return between(28 * MS, 64 * MS, choice)


def loses_one_in(choice: float) -> int:
    return between(4, 40, choice)


def failing_syncs(choice: float) -> int:
    return 1 if choice < 0.5 else 1 << 30


class Harms:
    """The links, disks and clocks are always those of the plan, plus the present harms. The links
    between two clusters are left alone."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.story, self.plan = cluster, cluster.story, cluster.plan
        self.full: dict[tuple[int, int], int] = {}  # the capacity of each disk that is full
        MODEL.tick_ns, MODEL.window_bytes = TICK_NS, self.plan.window_bytes
        MODEL.preempts_one_in = self.plan.preempts_one_in
        self.place = cluster.place
        rng = random.Random(f"{self.plan.seed} clocks{self.place.name}")
        self.clock_errors_ns = {n: rng.randrange(-5 * MS, 5 * MS) for n in self.place.ids}
        for n in range(model.HOSTS):
            for client in 0, model.HOSTS - 1:
                MODEL.links[n][client].delay_ns = MODEL.links[client][n].delay_ns = CLIENTS_DELAY_NS
        self._apply()

    def _apply(self) -> None:
        hardware = HARDWARE[self.plan.hardware]
        for n in self.place.ids:
            host = MODEL.hosts[self.place.host(n)]
            host.wall_ahead_ns = model.WALL_AHEAD_NS + self.clock_errors_ns[n]
            for number, disk in enumerate(host.disks):
                hardware.apply_to_disk(disk)
                disk.sync_jitter_ns, disk.cold_one_in = disk.sync_ns // 2, self.plan.cold_one_in
                disk.capacity_bytes = self.full.get((n, number), CAPACITY_BYTES)
                disk.hangs, disk.notes_changes = model.HANGS_NEVER, True
            for other in self.place.ids:
                link = self._link(n, other)
                hardware.apply_to_link(link)
                link.delay_ns *= n != other
                link.jitter_ns = link.delay_ns // 4
                link.bytes_per_s = link.loses_one_in = link.is_cut = link.closed_port = 0
        for harm in self.story.present_harms():
            self._harm_host(harm)
            for other in self.place.ids:
                if other != harm.node:
                    self._harm_links(harm, other)

    def _link(self, node: int, other: int) -> model.Link:
        link: model.Link = MODEL.links[self.place.host(node)][self.place.host(other)]
        return link

    def _harm_host(self, harm: Harm) -> None:
        host = MODEL.hosts[self.place.host(harm.node)]
        if harm.kind == "clock":
            host.wall_ahead_ns += WRONG_BY_S[int(harm.choice * len(WRONG_BY_S))] * SECOND
        elif harm.kind == "slow":
            for disk in host.disks:
                disk.sync_ns = slow_sync_ns(harm.choice)
        elif harm.kind in ("hang", "freeze"):
            hangs = model.HANGS_IN_SYNCS if harm.kind == "hang" else model.HANGS_IN_CHANGES
            host.disks[harm.other].hangs = max(hangs, host.disks[harm.other].hangs)

    def _harm_links(self, harm: Harm, other: int) -> None:
        out, back = self._link(harm.node, other), self._link(other, harm.node)
        if harm.kind == "isolate" or harm.kind == "cut" and other == harm.other:
            out.is_cut = back.is_cut = True
        elif harm.kind == "deaf":
            back.is_cut = True
        elif harm.kind == "mute":
            out.closed_port = model.ANY_PORT
        elif harm.kind == "closed" or harm.kind == "oneway" and other == harm.other:
            back.closed_port = model.ANY_PORT
        elif harm.kind == "unreached":
            back.closed_port = back.closed_port or BROKER_PORT
        for link in out, back:
            if harm.kind == "lossy":
                link.loses_one_in = loses_one_in(harm.choice)
            elif harm.kind == "thin":
                link.bytes_per_s = thin_bytes_per_s(harm.choice)
            elif harm.kind == "far":
                link.delay_ns += between(5 * MS, 40 * MS, harm.choice)

    def _begin(self, harm: Harm, node: Node) -> None:
        if harm.kind == "kill":
            node.kill()
        elif harm.kind == "power":
            node.cut_power()
        elif harm.kind == "stop":
            node.stop()
        elif harm.kind in DAMAGE:
            node.stop() if harm.choice < 0.5 else node.kill()
            wipe(node) if harm.kind == "wipe" else rot(node, harm)
        elif harm.kind == "pause":
            node.pause(True)
        elif harm.kind == "eio":
            node.host.disks[harm.other].failing_syncs = failing_syncs(harm.choice)
        elif harm.kind == "full":
            self.full[node.id, harm.other] = node.host.disks[harm.other].used_bytes

    def _end(self, harm: Harm, node: Node) -> None:
        left = [other for other in self.story.present_harms() if other.node == node.id]
        if harm.kind == "eio":  # the operator repairs the disk, and starts the machine again
            node.host.disks[harm.other].failing_syncs = 0
            node.cut_power() if int(harm.choice * 100) % 2 else node.kill()
        if harm.kind in (*DOWN, *DAMAGE, "eio"):
            node.release()
        elif harm.kind == "pause":
            node.pause(any(other.kind == "pause" for other in left))
        elif harm.kind == "full" and all((o.kind, o.other) != ("full", harm.other) for o in left):
            del self.full[node.id, harm.other]

    @contextlib.contextmanager
    def doing(self, kind: str, node: Node, other_node: int = 0,
              choice: float = 0) -> Iterator[Harm]:
        other = int(choice * 1000) % self.plan.disks if kind in DISKS else other_node
        harm = Harm(kind, node.id, other, choice, time.monotonic())
        self.story.harms.append(harm)
        self.story.tell(f"begins: {describe(harm)}")
        self._begin(harm, node)
        self._apply()
        yield harm
        harm.ended_at = time.monotonic()
        self.story.tell(f"ends: {describe(harm)}")
        self._end(harm, node)
        self._apply()


def describe(harm: Harm) -> str:
    details = {
        "clock": f", {WRONG_BY_S[int(harm.choice * len(WRONG_BY_S))]:+} s",
        "slow": f", {slow_sync_ns(harm.choice) // MS} ms",
        "thin": f", {thin_bytes_per_s(harm.choice) // 1000} kB/s",
        "lossy": f", one packet in {loses_one_in(harm.choice)}",
        "cut": f", to node {harm.other}",
        "oneway": f", from node {harm.other}",
        **dict.fromkeys(DISKS, f", disk {harm.other}")}
    return f"{harm.kind} node {harm.node}{details.get(harm.kind, '')}"
