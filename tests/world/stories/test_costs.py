"""A full disk, a one-way link or a slow disk costs the writers at most 5 s.

These use the cluster, the harms, the clients and all checks of a seed, with a plan of their own.
"""
import dataclasses
import itertools
import re
import time

import pytest

from clients import ClientPlan
from hardware import HARDWARE
from judge import ONE_HARM_S, RECOVERY_S
from nodes import Programs
from plan import EVERYBODY, LINKS, WHILE_WORK_LASTS, Act, Step, draw_usual
from play import Play

LASTS_S = 12
SLOWEST = 0.999  # as a harm's choice: a sync takes 64 ms
QUICK_S = 0.05  # a write that waits for the harmed node takes longer
PAUSE_S_MAX = 1  # of a writer that nothing holds up
PLAN = dataclasses.replace(
    draw_usual(1), nodes=3, voters=3, disks=1, hardware="cloud", settings={}, released=(),
    clients=ClientPlan(replicas=3, min_isr=2, partitions=3), acts=(Act("one harm", (), 0),))


class OneHarm(Play):
    kind, is_controller, after_s, lasts_s = "", False, 0, LASTS_S

    def _play(self, act):
        time.sleep(self.after_s)
        controller = self.watch.latest.controller
        first, second = (node for node in self.cluster.members if node != controller)
        victim = self.cluster.nodes[controller if self.is_controller else first]
        with self.harms.doing(self.kind, victim, second, SLOWEST):
            time.sleep(self.lasts_s)


def cost_s(writes, harm):
    """The time until one partition takes all its writes quickly again."""
    held_up_until = last = harm.began_at
    for write in (write for write in writes if harm.began_at < write.acked_at < harm.ended_at):
        if write.acked_at - write.sent_at > QUICK_S or write.acked_at - last > PAUSE_S_MAX:
            held_up_until = write.acked_at
        last = write.acked_at
    return (harm.ended_at if harm.ended_at - last > PAUSE_S_MAX else held_up_until) - harm.began_at


@pytest.mark.parametrize("victim", ["controller", "broker"])
@pytest.mark.parametrize("kind", ["full", "oneway", "slow"])
def test_harm_costs_at_most_five_seconds(request, kind, victim):
    binary = request.config.option.binary
    play = OneHarm(PLAN, Programs(binary, binary, {}, lambda node, pid: None))
    play.kind, play.is_controller = kind, victim == "controller"
    play.run()
    print(*play.story.lines, sep="\n")
    assert not play.story.findings
    harm, = play.story.harms
    costs = [cost_s([write for write in play.clients.writes
                     if (write.topic, write.partition) == ("idempotent", partition)], harm)
             for partition in range(PLAN.clients.partitions)]
    assert max(costs) <= ONE_HARM_S
    logs = "".join(node.log.read_text() for node in play.cluster.nodes.values())
    assert re.search("(demoting|fencing) a broker", logs), "the harm had no effect"


@pytest.mark.parametrize("victim", ["controller", "broker"])
@pytest.mark.parametrize("kind", LINKS)
def test_transactions_groups_and_queues_go_on_beside_a_bad_link(request, kind, victim):
    """The limit is longer, because these clients also pause by themselves, for up to 7 s. Copiers
    also wait for each other, so only the seed's rule, which knows their pauses, judges them."""
    binary = request.config.option.binary
    play = OneHarm(PLAN, Programs(binary, binary, {}, lambda node, pid: None))
    play.kind, play.is_controller = kind, victim == "controller"
    play.after_s, play.lasts_s = 4, RECOVERY_S + 5
    play.run()
    assert not play.story.findings
    harm, = play.story.harms
    gaps = {work.name: max(b - a for a, b in itertools.pairwise(sorted(
        [harm.began_at, harm.ended_at, *(at for at in work.steps if harm.overlaps(at, at))])))
        for work in play.clients.works() if "copier" not in work.name}
    assert len(gaps) == 9 and max(gaps.values()) <= RECOVERY_S, gaps


@pytest.mark.parametrize("after_s", [0.5, 1.5])
@pytest.mark.parametrize("threads", [2, 32])
def test_slow_disk_that_must_stay_in_sync_and_has_no_journal_yet(request, monkeypatch, threads,
                                                                 after_s):
    """It does one sync at a time, and all logs roll. Only a journal can keep up with that."""
    monkeypatch.setitem(HARDWARE, "spinning", HARDWARE["spinning"]._replace(sync_ms=1))
    plan = dataclasses.replace(
        PLAN, hardware="spinning", settings={"num.flush.threads": threads, "log.roll.ms": 3000},
        clients=ClientPlan(replicas=2, min_isr=1, partitions=3,
                           kinds=("idempotent", "acks1", "compacted", "transactions")))
    binary = request.config.option.binary
    play = OneHarm(plan, Programs(binary, binary, {}, lambda node, pid: None))
    play.kind, play.after_s = "slow", after_s
    play.run()
    assert not play.story.findings
    harm, = play.story.harms
    begun, = re.findall(r"T00:(\S+)Z .* journal begun",
                        play.cluster.nodes[harm.node].log.read_text())
    assert begun > play.story.clock(harm.began_at)


@pytest.mark.parametrize("threads, files", [(1, 8), (1, 32), (32, 8)])
def test_slow_disks_with_few_open_files_take_writes_while_all_logs_roll(request, threads, files):
    """They do one sync at a time. Without the journal, each new segment would need five."""
    plan = dataclasses.replace(
        PLAN, hardware="spinning", acts=(Act("slow", (Step("slow", EVERYBODY, 0, 30, 0.8),), 0),),
        settings={"num.flush.threads": threads, "log.open.files.max": files, "log.roll.ms": 3000,
                  "log.journal.after.flushes": 16},
        clients=dataclasses.replace(
            PLAN.clients, kinds=("idempotent", "acks1", "compacted", "transactions", "queue")))
    binary = request.config.option.binary
    play = Play(plan, Programs(binary, binary, {}, lambda node, pid: None))
    play.run()
    print(*play.story.lines, sep="\n")
    assert not play.story.findings


def test_follower_catches_up_with_one_flush_thread_and_few_open_files(request):
    """All logs roll, and each batch of the backlog waits for a flush of every other partition. Most
    files are synced when they are closed, so the flush thread must not spend its time on them."""
    steps = (Step("kill", 0, 0, 3, 0), Step("burst", 0, 0.5, 0, 0),
             Step("slow", 0, 2.5, WHILE_WORK_LASTS, SLOWEST))
    plan = dataclasses.replace(
        PLAN, acts=(Act("backlog", steps, 0),),
        settings={"num.flush.threads": 1, "log.journal.bytes": 0, "log.open.files.max": 8,
                  "log.roll.ms": 3000, "replica.fetch.response.max.bytes": 64 << 10},
        clients=ClientPlan(replicas=2, min_isr=1, partitions=3,
                           kinds=("idempotent", "acks1", "queue", "transactions")))
    binary = request.config.option.binary
    play = Play(plan, Programs(binary, binary, {}, lambda node, pid: None))
    play.run()
    print(*play.story.lines, sep="\n")
    assert not play.story.findings


class MoveToSlowDisk(Play):
    def _play(self, act):
        *others, victim = sorted(self.cluster.members,
                                 key=lambda node: node != self.watch.latest.controller)

        def move(*to):
            self.operator.command("move", "start", "idempotent:0", "--yes", "--wait",
                                  "--to", ",".join(map(str, to)))

        move(*others)
        with self.harms.doing("slow", self.cluster.nodes[victim], 0, SLOWEST):
            time.sleep(8)
            move(*others[1:], victim)


@pytest.mark.parametrize("threads, replicas", [(2, 3), (32, 2)])
def test_move_to_a_slow_disk_ends_while_all_logs_roll_without_a_journal(request, threads, replicas):
    """It does one sync at a time, and the new segments of 3 s would need more than 3 s."""
    plan = dataclasses.replace(
        PLAN, nodes=replicas + 1, hardware="spinning",
        settings={"num.flush.threads": threads, "log.journal.bytes": 0, "log.roll.ms": 3000,
                  "auto.balance": "false"},
        clients=ClientPlan(replicas=replicas, min_isr=replicas - 1, partitions=3,
                           kinds=("idempotent", "acks1", "compacted", "transactions")))
    binary = request.config.option.binary
    play = MoveToSlowDisk(plan, Programs(binary, binary, {}, lambda node, pid: None))
    play.run()
    print(*play.story.lines, sep="\n")
    assert not play.story.findings


@pytest.mark.parametrize("name, value", [("connection.max.in.flight", 1),
                                         ("max.incremental.fetch.session.cache.slots", 0)])
def test_limit_for_clients_does_not_hold_up_followers(request, name, value):
    binary = request.config.option.binary
    play = OneHarm(dataclasses.replace(PLAN, settings={name: value}),
                   Programs(binary, binary, {}, lambda node, pid: None))
    play.kind = "clock"  # it costs nothing
    play.run()
    assert not play.story.findings
    harm, = play.story.harms
    assert cost_s([write for write in play.clients.writes if write.topic == "idempotent"],
                  harm) == 0
