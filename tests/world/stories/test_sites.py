"""What seeds of two sites (../sites) would draw only rarely."""
import re
import socket
import subprocess
import time
from dataclasses import replace

import pytest

from commands import BINARY
from model import ANY_PORT, MODEL
from nodes import Programs, in_thread
from sites.plan import PLAIN, draw
from sites.play import Play
from watch import until


def following(request, **changes):
    """Returns two sites of one node. West is the copy, and clients work in east."""
    binary = request.config.option.binary
    plan = next(plan for plan in map(draw, range(1, 100))
                if all(site.nodes == 1 for site in plan.sites))
    play = Play(replace(plan, work=("classic_group",), **changes),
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
