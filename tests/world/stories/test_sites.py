"""What seeds of two sites (../sites) would draw only rarely."""
import re
import socket
import subprocess
import time
from dataclasses import replace

import pytest

from clients.workload import JOBS
from commands import BINARY
from model import ANY_PORT, MODEL, MS
from nodes import Programs, in_thread
from raw import groups
from raw.wire import Connection
from sites import commands, rules
from sites.plan import PLAIN, draw
from sites.play import Play
from sites.shift import Shift, survey_all
from sites.survey import QUEUE
from watch import until

SNAPSHOT_ENTRIES = 64


def following(request, nodes=(1, 1), work="classic_group", in_west=None, **changes):
    """Returns two sites with so many nodes. West is the copy, and clients work in east. `in_west`
    has changes of its plan."""
    binary = request.config.option.binary
    plan = next(plan for plan in map(draw, range(1, 100))
                if tuple(site.nodes for site in plan.sites) == nodes)
    for site in plan.sites:
        site.settings["controller.quorum.snapshot.entries"] = SNAPSHOT_ENTRIES
    sites = plan.sites[0], replace(plan.sites[1], **in_west or {})
    play = Play(replace(plan, sites=sites, work=(work,), **changes),
                Programs(binary, binary, {}, lambda host, pid: None))
    play.set_up()
    return play


def point_age_s(site):
    return float(re.search(r"point is ([\d.]+) s old", site.run("mirror", "status").text)[1])


@pytest.mark.parametrize("returns, limit_s", [(True, 4), (False, 31)])
def test_a_command_ends_soon_after_its_broker_has_lost_its_power(make_cluster, returns, limit_s):
    """The broker waits for a silent source meanwhile, so no packet is on its way."""
    cluster = make_cluster(1)
    with socket.create_server(("127.0.1.0", 9092)) as source:
        command = subprocess.Popen([BINARY, "mirror", "check", "--source", "127.0.1.0:9092",
                                    "-b", cluster.address(1)], text=True)
        with command, source.accept()[0]:
            MODEL.hosts[1].is_off = True
            cluster.kill(1)
            time.sleep(1)
            MODEL.hosts[1].is_off = not returns
            assert "did not answer" in command.communicate(timeout=limit_s)[1]
            assert command.returncode == 3


def test_a_reversal_does_not_wait_for_an_answer_that_a_power_cut_has_taken(request):
    """West cannot reach east, so it takes its time for the comparison that east has asked for.
    East runs one such command at a time."""
    play = following(request)
    east, west = play.pair.sites
    node, outcomes = west.cluster.nodes[1], []
    MODEL.links[node.at][east.cluster.nodes[1].at].closed_port = ANY_PORT
    command = in_thread(play.story, lambda: outcomes.append(
        east.run("mirror", "reverse", "west", "--source", west.address(), "--dry-run")))
    time.sleep(2)
    assert not outcomes
    with west.harms.doing("power", node):
        time.sleep(1)
    command.join(4)
    assert [outcome.status for outcome in outcomes] == [1]
    assert not play.story.findings, "\n".join(play.story.lines)


def test_a_failover_succeeds_while_a_newer_point_is_stored(request):
    """The sites are far apart, so the failover needs a second for the last offsets. Uploads must
    not pass the point that it goes back to meanwhile."""
    def taken_at():
        return -point_age_s(west) + time.monotonic()

    def await_next_point():
        last = taken_at()
        while taken_at() < last + 1:
            time.sleep(1)
        return taken_at()

    play = following(request, is_consistent=True, has_store=(True, True), tiered=(PLAIN,),
                     distance_ms=80)
    west = play.pair.copy
    play.following.await_point()
    first_at, second_at = await_next_point(), await_next_point()
    time.sleep(2 * second_at - first_at - 0.1 - time.monotonic())
    outcome = west.run("mirror", "failover", "east", "--consistent", "--yes")
    assert outcome.status == 0, outcome.text


def test_a_point_that_had_to_wait_is_replaced_when_the_copy_has_caught_up(request):
    """The source may have compacted its records away meanwhile. Here the copy is slow for a time,
    while the questions for a point are answered."""
    play = following(request, is_consistent=True, distance_ms=1)
    west = play.pair.copy
    play.following.await_point()
    assert west.run("mirror", "set", "east", "--rate", 1).status == 0
    assert until(lambda: point_age_s(west) > 13, 60, 1)
    assert west.run("mirror", "set", "east", "--rate", "").status == 0
    last_s = 0
    while last_s <= (now_s := point_age_s(west)) < 60:
        last_s = now_s
        time.sleep(0.5)
    assert now_s < 2


def move_consumers(play, site):
    play.shift.consumers.halt(leaves=True)
    play.shift.start_consumers(site)


def broken_rules(play):
    """Ends the shift, and judges it by what the copy has."""
    play.shift.halt()
    play.following.await_caught_up(play.topics)
    finished = {(index, offset) for index, start in play.shift.base.queue.items()
                for offset in range(start)}
    return list(rules.of_shift(play.shift, survey_all(play.pair.copy, play.plan), finished, None))


@pytest.mark.parametrize("work, done", [("classic_group", "read by classic_group"),
                                        ("queue", "jobs delivered")])
@pytest.mark.parametrize("reads_more", [False, True])
def test_a_group_waits_for_its_offsets_if_a_failback_has_deleted_its_topic(request, work, done,
                                                                           reads_more):
    """The group has had members in east. Until the topic is back, it has no offsets there, or just
    those of a topic that only east has."""
    play = following(request, work=work, has_store=(True, True), tiered=(JOBS,))
    east, west = play.pair.sites
    commands.do(play.pair, west, "mirror", "failover", "east", "--accept=torn-transactions", "-y")
    time.sleep(8)  # east uploads what west lacks
    play.shift.halt(leaves=True)
    if reads_more:
        commands.do(play.pair, east, "topic", "create", "local")
        words = ("queue", "reset", QUEUE) if work == "queue" else ("group", "reset", work)
        assert until(lambda: east.run(*words, "--topic", "local", "--to", "beginning",
                                      "-y").status == 0, 60, 1)
    play.pair.turn()
    play.shift = Shift(play.plan, survey_all(west, play.plan), play.shift)
    play.shift.start(west)
    time.sleep(4)
    failback = commands.do(play.pair, east, "mirror", "failback", "west", "--source",
                           west.address(), "-y")
    assert f"Topic {JOBS} is copied anew" in failback[-1].text
    move_consumers(play, east)
    before = play.shift.counts[done]
    assert until(lambda: play.shift.counts[done] > before + 10, 60, 0.5), play.shift.counts
    assert broken_rules(play) == []


@pytest.mark.parametrize("node", [1, 2, 3])
def test_a_coordinator_that_starts_with_old_metadata_sets_no_queue_back(request, node):
    """Its snapshot is from before the workers came, and its slots are not taken from it yet."""
    play = following(request, nodes=(1, 3), work="queue", distance_ms=0.1)
    west = play.pair.copy
    time.sleep(SNAPSHOT_ENTRIES)  # the queue's start is copied every second
    move_consumers(play, west)
    before = play.shift.counts["jobs delivered"]
    assert until(lambda: play.shift.counts["jobs delivered"] > before + 3, 60, 0.01)
    with west.harms.doing("power", west.cluster.nodes[node]):
        time.sleep(0.1)
    time.sleep(10)
    assert broken_rules(play) == []


def test_a_failover_does_not_count_as_missing_what_arrives_before_the_promotion(request):
    """The source is only believed to be lost, and the copy catches up while its disk is slow."""
    play = following(request, is_consistent=False, distance_ms=1)
    east, west = play.pair.sites
    assert west.run("mirror", "set", "east", "--rate", 1).status == 0
    time.sleep(10)
    play.shift.halt()
    assert west.run("mirror", "set", "east", "--rate", 2000).status == 0
    assert until(lambda: any(topic["lag"] for topic in commands.status(west)[0]["topics"]),
                 20, 0.05)
    for disk in MODEL.hosts[west.cluster.nodes[1].at].disks:
        disk.sync_ns = 400 * MS
    failover = play.following.fail_over(False, {})
    play.pair.turn()
    ends, source_ends = play.following.mirror_ends(), survey_all(east, play.plan).ends
    first, *_, last = map(int, re.findall(r"(\d+) are known to be missing", failover.text * 2))
    assert last <= sum(source_ends[name] - end for name, end in ends.items()) < first, failover.text


def test_a_copy_whose_controller_is_no_broker_is_promoted(request):
    """That node never has a lease, and no offsets to copy."""
    play = following(request, in_west={"nodes": 2, "controllers": (1,)})
    play.shift.halt(leaves=True)
    outcome = play.pair.copy.run("mirror", "promote", "east", "--yes", "--timeout", 10000)
    assert outcome.status == 0, outcome.text


def join(site, group, limit_s, **fields):
    """Returns the id of the group's only member, or None if it has to wait for longer."""
    with Connection(site.address()) as conn:
        deadline = time.monotonic() + limit_s
        while (me := groups.join_fully(conn, group, session_ms=60000, **fields)).error:
            if time.monotonic() > deadline:
                return None
            time.sleep(0.1)
        assert groups.sync_group(conn, group, me.generation, me.member).error == 0
    return me.member


def leave(site, group, member):
    with Connection(site.address()) as conn:
        assert groups.leave_group(conn, group, member) == 0


def test_a_group_that_never_commits_joins_again_although_the_source_has_its_name(request):
    """Each site has its own workers of Kafka Connect, and those in west all restart."""
    east, west = following(request).pair.sites
    first = join(west, "connect", 5, kind="connect")
    for group in "connect", "only in east":
        assert join(east, group, 5, kind="connect")
    leave(west, "connect", first)
    time.sleep(35)  # the gate forgets whom it has let in
    assert join(west, "connect", 5, kind="connect")
    assert not join(west, "only in east", 5, kind="connect")


def test_a_former_coordinator_does_not_let_a_group_in_when_it_returns(request):
    east, west = following(request, nodes=(1, 3)).pair.sites
    assert join(east, "moving", 5)

    def knock():
        """Returns the coordinator, which must hold the group."""
        errors = {}
        for node in west.cluster.well():
            with Connection(west.cluster.brokers([node])) as conn:
                errors[west.cluster.nodes[node]] = groups.join_group(conn, "moving").error
        assert set(errors.values()) <= {14, 16}
        return next(node for node, error in errors.items() if error == 14)

    for _ in range(4):
        with west.harms.doing("stop", knock()):
            time.sleep(2)
            knock()
        time.sleep(5)
