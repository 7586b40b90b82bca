"""What seeds of two sites (../sites) would draw only rarely."""
import socket
import subprocess
import time
from dataclasses import replace

import pytest

from commands import BINARY
from model import ANY_PORT, MODEL
from nodes import Programs, in_thread
from sites.plan import draw
from sites.play import Play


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
    binary = request.config.option.binary
    plan = next(plan for plan in map(draw, range(1, 100))
                if all(site.nodes == 1 for site in plan.sites))
    play = Play(replace(plan, acts=()), Programs(binary, binary, {}, lambda host, pid: None))
    play.run()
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
