"""What must hold in each cell of the matrix. matrix.py runs this under own_network:

    cells.py BINARY FOLDER CELL
"""
import contextlib
import datetime
import functools
import os
import pathlib
import re
import signal
import sys
import time
import traceback

import last_machine
import newcomers
from millrace_cluster import SLOWER
from network import Network
from raw.wire import Closed
from rig import DEMOTED, FENCED, HARMS, WELL, Rig, partner
from traffic import ATOMIC, GROUP, PLAIN, TRANSACTION, Traffic, coordinator

# Writes should go on within 5 s. Real time cannot hold that here, because the gap includes every
# stall of a machine that runs other tests, and the clients' own backoff. world_costs holds the 5 s
# in simulated time, and tests/bench/failover measures them on a quiet machine. This limit is below
# replica.lag.time.max.ms, so it shows that the harm was noticed, and not merely outlasted.
GAP_S = 20
HOLD_S = 8  # a harm lasts so long after the roles moved, which is more than the first wait
HEAL_S = 90
CELL_S = 420


def say(text):
    now = f"{datetime.datetime.now(datetime.timezone.utc):%T.%f}"[:-3]
    print(f"  {now} {text}\n", end="", flush=True)


class Cell:
    def __init__(self, rig, victim):
        self.rig, self.findings = rig, []
        self.node = rig.controller() if victim == "controller" else rig.plain_brokers()[0]
        self.partner = partner(rig, self.node)
        self.witness, = set(rig.ids()) - {self.node, self.partner}
        self.traffic = Traffic(rig, self.node)
        self.harmed = [name for name in self.partitions()
                       if (rig.disks[self.node].mount_point / name).exists()]
        self.led = self.leads(self.node)
        assert self.led, f"node {self.node} leads nothing on the disk"
        assert not rig.logged(DEMOTED), "a broker was demoted before any harm"
        say(f"the victim is node {self.node}, the controller node {rig.controller()}")

    def expect(self, claim, objection, timeout_s=0):
        """Waits until objection() returns nothing. If it does not, the cell fails, but goes on."""
        begin_s = time.monotonic()
        while True:
            try:
                found = objection()
            except (OSError, Closed) as e:
                found = repr(e)
            waited_s = time.monotonic() - begin_s
            if not found:
                say(f"{claim} ({waited_s:.1f} s)")
                return True
            if waited_s >= timeout_s * SLOWER:
                say(f"NOT TRUE: {claim}: {found}")
                self.findings.append(claim)
                return False
            time.sleep(0.2)

    def watch(self, claim, objection, seconds):
        """objection() must return nothing all that time."""
        end_s = time.monotonic() + seconds
        while not (found := objection()) and time.monotonic() < end_s:
            time.sleep(0.2)
        self.expect(claim, lambda: found)

    def partitions(self):
        return {f"{topic.name}-{number}": p
                for topic in self.rig.metadata(self.witness, [PLAIN, ATOMIC]).topics
                for number, p in topic.partitions.items()}

    def leads(self, node):
        return [name for name, p in self.partitions().items()
                if name in self.harmed and p.leader == node]

    def short_isrs(self, size=3):
        return {name: p.isr for name, p in self.partitions().items() if len(p.isr) < size}

    def roles(self, node, may_follow=False):
        """With one good disk, the node may keep what does not need the other."""
        found = {"leads": self.leads(node)}
        if not may_follow:
            found["follows"] = [name for name, p in self.partitions().items()
                                if name in self.harmed and node in p.isr]
        if not self.rig.two_disks:
            keys = (self.traffic.reader.key, GROUP), (self.traffic.atomic.key, TRANSACTION)
            found["coordinates"] = [key for key in keys
                                    if coordinator(self.rig, self.witness, *key) == node]
        return {role: what for role, what in found.items() if what}

    def clients_go_on(self, timeout_s=GAP_S):
        now_s = time.monotonic()
        self.expect("all clients go on", lambda: self.traffic.stuck(now_s), timeout_s)
        self.expect("the coordinator returns the new offsets", self.traffic.reader.unconfirmed,
                    timeout_s)

    def untold(self, nodes, harm):
        """A node that has stopped can tell the cause only in its log."""
        cause, problems = harm.cause, self.rig.doctor(self.witness)
        if not self.rig.pid(self.node):
            if harm.fatal and not re.search(f" ERROR .*({cause})", self.rig.log(self.node), re.I):
                return "the node stopped, and its log does not say why"
            cause = "down|fenced|reach"
        who = rf"\b(broker|node)s? ({'|'.join(map(str, nodes))})\b"
        told = [it for it in problems if re.search(who, it, re.I) and re.search(cause, it, re.I)]
        if told:
            say(f"doctor: {told[0]}")
            return None
        return problems or "it finds no problem"

    def heals(self):
        def leads_missing():
            self.rig.cli(self.witness, "leader", "elect")
            return set(self.led) - set(self.leads(self.node))
        if self.expect("all replicas are in sync again", self.short_isrs, HEAL_S):
            self.expect("the node leads again", leads_missing, HEAL_S)
            self.expect("doctor finds nothing", lambda: self.rig.doctor(self.witness), HEAL_S)
        self.clients_go_on(HEAL_S)
        self.traffic.finish()
        self.expect("no node failed", self.rig.faults)
        return self.findings


def harmed(harm, victim, new_rig):
    rig = new_rig(two_disks=victim == "disk", named=harm.named)
    cell = Cell(rig, victim)
    blamed = [cell.node, cell.partner] if harm.mutual else [cell.node]
    if harm.fatal and victim != "disk":
        rig.wanted_down.add(cell.node)

    def roles():
        # Lost packets may first look like a closed port, and such a broker may follow (demotion.h).
        follows = harm.follows or (harm.by_chance and rig.logged(f"{DEMOTED} .*kind=unreached"))
        return min((cell.roles(node, follows) for node in blamed), key=len)
    begin_s = time.monotonic()
    with harm.on(rig, cell.node):
        say("the harm has begun")
        # 50 ms stand out only while the other disks are quick, which a busy machine does not
        # promise, and a lossy link fails at random. So the time until the demotion is not judged.
        # The clients' gaps below still count from the beginning of the harm.
        if harm.by_chance:
            cell.expect("the node is demoted", lambda: not rig.logged(DEMOTED), HEAL_S)
        cell.expect("the roles move", roles, GAP_S)
        cell.watch("the roles stay away", roles, HOLD_S)
        cell.clients_go_on()
        cell.expect("doctor names node and cause", lambda: cell.untold(blamed, harm), 10)
        gaps = cell.traffic.gaps(begin_s, time.monotonic())
        say("gaps: " + ", ".join(f"{name} {gap:.1f} s" for name, gap in gaps.items()))
        cell.expect("no client waited long", lambda: max(gaps.values()) > GAP_S * SLOWER)
    say("the harm has ended")
    if cell.node in rig.wanted_down and not rig.pid(cell.node):
        say("the node is started again")
        rig.start(cell.node)
    rig.wanted_down.clear()
    cell.heals()
    healthy = "|".join(str(node) for node in rig.ids() if node not in blamed)
    cell.expect("no healthy node lost its roles",
                lambda: rig.logged(rf"({DEMOTED}|{FENCED}) node_id=({healthy})\b"))
    return cell.findings


CELLS = {f"{name}:{victim}": functools.partial(harmed, harm, victim)
         for name, harm in HARMS.items() for victim in harm.victims}
CELLS["newcomers"] = newcomers.stuck
CELLS["last-machine"] = last_machine.ended


def run(binary, folder, name):
    with contextlib.ExitStack() as stack:
        def new_rig(**how):
            rig = stack.enter_context(Rig(pathlib.Path(folder), Network((1, 2, 3)), binary, **how))
            rig.up()
            stack.callback(lambda: [print("   ", it) for it in rig.logged(f"{DEMOTED}|{WELL}")])
            return rig
        return CELLS[name](new_rig)


def main():
    # A cell must end its harm itself: nobody can kill a node that waits for a frozen disk.
    for number in (signal.SIGALRM, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    signal.alarm(CELL_S * SLOWER)
    # The load is light. If other tests took its CPU, all disks would be slow, and none stand out.
    with contextlib.suppress(PermissionError):
        os.nice(-5)
    status = 1
    try:
        status = int(bool(run(*sys.argv[1:])))
    except BaseException:
        traceback.print_exc()
    sys.stdout.flush()
    os._exit(status)  # librdkafka would wait for the nodes


if __name__ == "__main__":
    main()
