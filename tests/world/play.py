"""Plays one seed. `enter` starts this with the options as JSON, and it prints its result so."""
import functools
import gc
import hashlib
import itertools
import json
import os
import random
import shutil
import sys
import threading
import time
from pathlib import Path
from typing import Any

import complaints
import judge
import kinds
import model
import progress
import truth
from clients import Clients
from copies import Copies
from hardware import HARDWARE
from harms import Harms, thin_bytes_per_s
from nodes import BROKER_PORT, IDS, Cluster, Node, Programs, in_thread
from plan import EVERYBODY, HARMS, LINKS, WHILE_WORK_LASTS, Act, Plan, Step
from story import Story
from tasks import BURST_BYTES, Operator
from watch import Watch, until

FORMED_S = 30
WHOLE_S = 120  # the third demotion in a row lasts 20 s, and the fifth 80 s
WARM_UP_S = 1.0
AIM_S = 0.05
CATCH_UP_S = 15  # beside the time that a thin link needs for the bytes
OVERLOAD_S = 30  # it ends by itself, because guarantees.md lets a move wait for it


class Play:
    def __init__(self, plan: Plan, programs: Programs) -> None:
        self.plan, self.story = plan, Story()
        self.cluster = Cluster(plan, programs, self.story)
        self.harms, self.watch = Harms(self.cluster), Watch(self.cluster)
        self.clients = Clients(random.Random(f"{plan.seed} clients"),
                               {n: (model.address(n), BROKER_PORT) for n in IDS[:plan.nodes_max]},
                               plan.clients)
        self.copies = Copies(self.cluster)
        self.clients.tell_writes(self.copies.on_write)
        self.operator = Operator(self.cluster, self.harms, self.watch, self.clients)

    def run(self) -> None:
        if not self.begin():
            return
        is_whole = self.await_whole(FORMED_S)
        for act in self.plan.acts:
            if is_whole and not self.story.findings:
                self._play(act)
                is_whole = self.await_whole()
        self.finish(is_whole)

    def begin(self) -> bool:
        for _ in range(self.plan.nodes):
            self.cluster.add()
        if not self.await_whole(FORMED_S):
            return False
        self.clients.create()
        self.clients.start()
        in_thread(self.story, self.watch.follow)
        time.sleep(WARM_UP_S)
        return True

    def finish(self, is_whole: bool) -> None:
        self.story.tell("the clients end")
        plan, story, clients, now = self.plan, self.story, self.clients, time.monotonic()
        findings = [*judge.stalls(plan, story, clients.writes, now),
                    *progress.read_stalls(plan, story, clients.writes, clients.reads(), now),
                    *progress.work_stalls(plan, story, clients.works(), clients.slow_writes, now)]
        findings += clients.finish(functools.partial(progress.rights_lag_s, plan, story))
        findings += judge.needless_losses(plan, story, clients.lost_acks1)
        findings += self.copies.findings()
        findings += complaints.needless_damage(plan, story)
        story.findings += findings
        if is_whole:
            truth.check_all_well(self.cluster)

    def summary(self) -> object:
        return self.clients.summary()

    def nodes(self) -> list[Node]:
        return list(self.cluster.nodes.values())

    def await_whole(self, limit_s: float = WHOLE_S) -> bool:
        # TCP repeats a lost packet after a pause, so a link is silent for longer than its harm.
        time.sleep(max([0, *(harm.ended_at + judge.NOTICED_S - time.monotonic()
                             for harm in self.story.harms if harm.kind in LINKS)]))
        if not (is_whole := until(self.watch.is_whole, limit_s, 0.25)):
            self.story.find("not-whole", f"{limit_s} s after the last harm: {self.watch.trouble()}")
        return is_whole

    def _play(self, act: Act) -> None:
        """The controller comes first more often than by chance."""
        if act.name == "lone":  # so that all that is reported comes from its harm
            truth.await_no_reports(self.cluster)
        rng = random.Random(act.choice)
        order = rng.sample(everybody := self.cluster.everybody(), len(everybody))
        if rng.random() < 0.3:
            order.sort(key=lambda node: node != self.watch.latest.controller)
        self.story.tell(f"act \"{act.name}\"; the controller is {self.watch.latest.controller}")
        began_at, work_done = time.monotonic(), threading.Event()
        tasks, harms = [], []
        for at_s, together in itertools.groupby(act.steps, lambda step: step.at_s):
            steps = list(together)
            time.sleep(max(0, began_at + at_s - time.monotonic()))
            self._aim(order[steps[0].role % len(order)], steps[0])
            for step in steps:
                for node, other in self._cast(act, step, order):
                    if step.kind in HARMS:
                        harms.append(self._in_thread(self._harm, act, step, node, other, work_done))
                    else:
                        tasks.append(self._in_thread(self.operator.do, step.kind, node))
        for thread in tasks:
            thread.join()
        work_done.set()
        for thread in harms:
            thread.join()

    def _aim(self, node: int, step: Step) -> None:
        """Most of the time a node is idle. So most steps wait for a moment at which much is at
        stake: a write was just acknowledged, or one of the node's syncs is under way."""
        if step.follows_write:
            writes, known = self.clients.writes, len(self.clients.writes)
            until(lambda: any(write.acks != 1 for write in writes[known:]), 4 * AIM_S, 0.0005)
            return
        rng = random.Random(step.choice)
        for _ in range(rng.choice([0, 1, 1, 2, 5])):
            model.await_sync(node, AIM_S)
        hardware = HARDWARE[self.plan.hardware]
        time.sleep(rng.uniform(0, hardware.sync_ms + rng.choice([0, 0, hardware.trip_ms])) / 1000)

    def _cast(self, act: Act, step: Step, order: list[int]) -> list[tuple[Node, Node]]:
        """Returns the nodes of a step, each with the other end of a link."""
        if act.name == "blackout" and step.role >= len(order):
            return []
        nodes = [self.cluster.nodes[number] for number in order]
        return [(nodes[role % len(nodes)], nodes[(role + 1) % len(nodes)])
                for role in (range(len(nodes)) if step.role == EVERYBODY else [step.role])]

    def _in_thread(self, work: Any, *arguments: object) -> threading.Thread:
        return in_thread(self.story, lambda: work(*arguments))

    def _harm(self, act: Act, step: Step, node: Node, other: Node,
              work_done: threading.Event) -> None:
        if node.id not in self.cluster.everybody():
            return
        with self.harms.doing(step.kind, node, other.id, step.choice) as harm:
            if act.name == "lone":
                truth.check_reported(self.cluster, self.watch, harm)
            time.sleep(max(0, harm.began_at + step.lasts_s - time.monotonic()))
            if step.lasts_s == WHILE_WORK_LASTS:
                is_overload = step.kind == "slow" and self.plan.queues_new_segments
                work_done.wait(OVERLOAD_S if is_overload else None)
            if act.name == "backlog" and step.lasts_s == WHILE_WORK_LASTS:
                self._await_catch_up(node, step)

    def _await_catch_up(self, node: Node, step: Step) -> None:
        """Every follower that gets bytes catches up."""
        limit_s = CATCH_UP_S + (step.kind == "thin") * (
            2 * BURST_BYTES / thin_bytes_per_s(step.choice))
        sizes = self.watch.sizes("idempotent")
        if not until(lambda: self.watch.has_caught_up(node.id, sizes), limit_s):
            self.story.find("catch-up", f"node {node.id} has not caught up in {limit_s:.0f} s")


def debugger(node_to_debug: int, commands: list[str]) -> Any:
    """Returns what attaches gdb to each process of a node, before its first turn."""
    def on_start(node: int, pid: int) -> None:
        if node == node_to_debug:
            words = ["gdb", "-q", "-p", str(pid), "-ex", "set print thread-events off", *commands]
            os.posix_spawnp("gdb", words, {name: os.environ[name] for name in ("PATH", "TERM")},
                            file_actions=[(os.POSIX_SPAWN_DUP2, 2, 1)])
            while "TracerPid:\t0" in Path(f"/proc/{pid}/status").read_text():
                model.stand_still(0.05)
    return on_start


def main() -> None:
    gc.disable()  # it would close forgotten sockets at moments that the seed does not decide
    options = json.loads(sys.argv[1])
    plan = kinds.draw(options["kind"], options["seed"])
    plan = plan if options["only"] is None else plan.only(options["only"])
    model.begin()
    on_start = debugger(options["gdb"], options["gdb_words"])
    play = kinds.module(options["kind"], "play").Play(
        plan, Programs(Path(options["today"]), Path(options["released"]), options["variables"],
                       on_start, Path(options["commands"])))
    in_thread(play.story, play.run).join()
    story, trace = play.story, f"{model.MODEL.trace % 2**64:016x}"
    logs = sorted(model.ROOT.glob("*.log"))
    if story.findings or options["keeps"]:
        folder = Path(options["folder"])
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        (folder / "story").write_text("\n".join([repr(plan), *story.lines, ""]))
        for file in [*logs, *model.ROOT.glob("*.properties")]:
            shutil.copy(file, folder)
    print(json.dumps({
        "findings": story.findings, "story": story.lines, "turns": model.MODEL.turns,
        "trace": trace + hashlib.sha1(b"".join(map(Path.read_bytes, logs))).hexdigest()[:16],
        "seconds": time.monotonic() - story.began_at, "work": play.summary()}), flush=True)
    for node in play.nodes():
        # A build that counts its lines writes them when it ends.
        node.stop() if options["stops"] else node.kill()
    os._exit(0)


if __name__ == "__main__":
    main()
