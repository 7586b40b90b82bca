"""Three nodes that only vote, beside three brokers."""
import dataclasses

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
