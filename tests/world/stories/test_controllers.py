"""Three nodes that only vote, beside three brokers."""
import dataclasses
import time

import pytest

from nodes import Programs
from plan import Act, draw_usual
from play import Play

PLAN = dataclasses.replace(draw_usual(1), nodes=6, voters=3, controllers=(1, 2, 3), settings={},
                           hardware="cloud", released=(), acts=(Act("by hand", (), 0),))


class Asking(Play):
    kind, victim = "", 0

    def _play(self, act):
        with self.harms.doing(self.kind, self.cluster.nodes[self.victim], 0, 0.3):
            self.said = [self.cluster.run(*command.split(), at=[4])
                         for command in ("cluster status", "doctor")]


def said_beside(request, kind, victim):
    binary = request.config.option.binary
    play = Asking(PLAN, Programs(binary, binary, {}, lambda node, pid: None))
    play.kind, play.victim = kind, victim
    play.run()
    assert not play.story.findings
    assert sorted(play.watch.voters) == [1, 2, 3]  # as DescribeQuorum says
    return play.said


@pytest.mark.parametrize("victim", PLAN.controllers)
def test_a_voter_that_hangs_is_named_at_once(request, victim):
    for status, text in said_beside(request, "pause", victim):
        assert status == 1 and f"node {victim} is a voter, and does not answer" in text


def test_doctor_checks_the_clocks_of_the_brokers(request):
    _, doctor = said_beside(request, "clock", 5)
    assert doctor.status == 1 and "the time on broker 5" in doctor.text


class Replacing(Play):
    victim, is_dead = 0, False

    def _play(self, act):
        cluster = self.cluster
        cluster.plan = dataclasses.replace(PLAN, controllers=tuple({1, 2, 3, 7} - {self.victim}))
        cluster.add()
        if self.is_dead:
            cluster.nodes[self.victim].kill()
        time.sleep(3)
        self.operator.command("cluster", "drain", self.victim)
        cluster.nodes[self.victim].stop()
        time.sleep(20)  # a trouble would be reported by now


@pytest.mark.parametrize("victim, is_dead", [(1, False), (2, False), (3, False), (2, True)])
def test_a_drained_controller_leaves_its_vote_to_a_spare_one(request, victim, is_dead):
    binary = request.config.option.binary
    play = Replacing(PLAN, Programs(binary, binary, {}, lambda node, pid: None))
    play.victim, play.is_dead = victim, is_dead
    play.run()
    assert not play.story.findings
    assert set(play.watch.voters) == {1, 2, 3, 7} - {victim}
