"""Three nodes that only vote, beside three brokers."""
import dataclasses
import re
import time

import pytest

from plan import draw_usual
from watch import until

PLAN = dataclasses.replace(draw_usual(1), nodes=6, voters=3, controllers=(1, 2, 3), settings={},
                           disks=1, hardware="cloud", released=())


def reports(play):
    return [play.cluster.run(*command.split(), at=[4]) for command in ("cluster status", "doctor")]


def await_voters(play, wanted):
    until(lambda: play.watch.is_whole() and set(play.watch.voters) == wanted, 20)
    assert set(play.watch.voters) == wanted  # as DescribeQuorum says


def retire(play, node):
    play.cluster.controllers.remove(node)
    play.operator.command("cluster", "drain", node)
    play.cluster.nodes[node].stop()


@pytest.mark.parametrize("victim", PLAN.controllers)
def test_a_voter_that_hangs_is_named_at_once(playing, victim):
    with playing(PLAN) as play, play.harms.doing("pause", play.cluster.nodes[victim]):
        for status, text in reports(play):
            assert status == 1 and f"node {victim} is a voter, and does not answer" in text
    assert sorted(play.watch.voters) == [1, 2, 3]


def test_so_is_a_spare_controller_but_no_restart_waits_for_it(playing):
    with playing(PLAN) as play:
        spare = play.cluster.add(only_votes=True)
        time.sleep(3)
        with play.harms.doing("pause", spare):
            for status, text in reports(play):
                assert status == 1 and "node 7 is a standby, and does not answer" in text
            assert play.cluster.run("cluster", "restart-check", 1, at=[4]).status == 0


def test_doctor_checks_the_clocks_of_the_brokers(playing):
    with playing(PLAN) as play, play.harms.doing("clock", play.cluster.nodes[5], 0, 0.3):
        _, doctor = reports(play)
        assert doctor.status == 1 and "the time on broker 5" in doctor.text


@pytest.mark.parametrize("victim, is_dead", [(1, False), (2, False), (3, False), (2, True)])
def test_a_drained_controller_leaves_its_vote_to_a_spare_one(playing, victim, is_dead):
    with playing(PLAN) as play:
        play.cluster.add(only_votes=True)
        if is_dead:
            play.cluster.nodes[victim].kill()
        time.sleep(3)
        retire(play, victim)
        time.sleep(20)  # a trouble would be reported by now
    assert set(play.watch.voters) == {1, 2, 3, 7} - {victim}


def test_a_controller_gets_the_vote_of_a_broker_by_way_of_five_voters(playing):
    with playing(PLAN) as play:
        retire(play, 2)
        await_voters(play, {1, 3, 4})
        play.cluster.add(only_votes=True)
        time.sleep(3)
        await_voters(play, {1, 3, 4})
        for voters in {1, 3, 4, 5, 7}, {1, 3, 7}:
            play.operator.command("cluster", "voters", len(voters))
            await_voters(play, voters)


def test_a_spare_controller_whose_disk_hangs_does_not_hold_up_a_drain(playing):
    with playing(PLAN) as play:
        spare = play.cluster.add(only_votes=True)
        time.sleep(3)
        with play.harms.doing("hang", spare):
            time.sleep(6)
            assert play.cluster.run("cluster", "drain", 2, at=[4], limit_s=5).status == 0
        await_voters(play, {1, 3, 4})
        assert "2 (no broker, being drained)" in play.cluster.run(
            "cluster", "status", "--full", at=[4]).text


def test_a_hung_metadata_log_stays_a_trouble_when_the_whole_quorum_thread_hangs(playing):
    """That thread stores a new term itself."""
    with playing(PLAN) as play:
        spare = play.cluster.add(only_votes=True)
        time.sleep(3)
        with play.harms.doing("hang", spare):
            time.sleep(6)
            for voter in play.nodes()[:3]:  # one of them leads
                with play.harms.doing("stop", voter):
                    time.sleep(2)
            time.sleep(20)
            told = re.findall(r"a trouble (\w+) kind=metadata_log", spare.log.read_text())
            assert told == ["lasts"]


def test_why_does_not_let_a_drained_controller_stop_while_it_votes(playing):
    with playing(PLAN) as play:
        play.operator.command("cluster", "voters", 5)
        await_voters(play, {1, 2, 3, 4, 5})
        assert "is not being drained" in play.cluster.run("why", "drain", 2, at=[4]).text
        with play.harms.doing("hang", play.cluster.nodes[6]):
            assert play.cluster.run("cluster", "drain", 2, at=[4], limit_s=1).status is None
            assert "still a voter" in play.cluster.run("why", "drain", 2, at=[4]).text
